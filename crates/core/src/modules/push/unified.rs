//! UnifiedPush for domains that federate only for push.
//!
//! An app registers at a *provider*, which then sends each push to the app in an IQ. The cluster
//! notes the providers that have accepted a user, and admits only their pushes and the answers to
//! them. A provider cannot register a user by itself.
//!
//! Bounds: a user has [`MAX_PROVIDERS`]; a further one replaces the one that expires first.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::THIS;
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Envelope, Outcome};
use crate::modules::federation::{self, Access};
use crate::router::{ChecksumHasher, ChecksumInput, Effects, Level, Router, checksum};
use crate::stanza::{Kind, RoutedStanza};

const UNIFIED_PUSH: &str = "http://gultsch.de/xmpp/drafts/unified-push";

/// One user at one provider. Times are in milliseconds since 1970.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Provider {
    /// The hash of the `id` of the user's last request, until that is accepted.
    request: Option<u64>,
    expires: u64,
    /// The start of a period, and the number of pushes in it.
    pushes: (u64, u32),
}

impl ChecksumInput for Provider {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(self.request.unwrap_or(0) ^ self.expires ^ u64::from(self.pushes.1));
    }
}

/// Whether a stanza from another server is a push for a user who has registered there.
pub(crate) fn is_expected_push(router: &Router, stanza: &RoutedStanza, now: u64) -> bool {
    let provider = || of(router, &key(&stanza.to()?, &stanza.from()?));
    is_request(stanza, "push") && provider().is_some_and(|it| now < it.expires)
}

/// Whether a stanza answers an IQ of a provider, in the name of a user who has registered there.
pub(crate) fn is_answer_to_provider(router: &Router, stanza: &RoutedStanza) -> bool {
    let provider = || of(router, &key(&stanza.from()?, &stanza.to()?));
    stanza.kind == Kind::Iq && !stanza.answerable && provider().is_some()
}

/// Whether a user of a local domain has registered at a remote one.
pub(crate) fn is_provider(router: &Router, local: &str, remote: &str) -> bool {
    let end = format!("@{local} {remote}");
    let mut all = router.state(THIS).providers.iter();
    all.any(|(key, it)| it.expires > 0 && key.ends_with(&end))
}

/// Notes registrations, and refuses the pushes that exceed a limit.
pub(super) fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
    let stanza = envelope.stanza;
    if cx.level() < Level::UNIFIED_PUSH {
        None
    } else if envelope.origin.is_client() {
        if is_request(stanza, "register") && cx.is_remote(envelope.domain) {
            note_request(cx, stanza);
        }
        None
    } else if envelope.origin.is_route() && !cx.state(THIS).providers.is_empty() {
        receive(cx, envelope.domain, stanza)
    } else {
        None
    }
}

fn note_request(cx: &mut Effects<'_>, request: &RoutedStanza) -> Option<()> {
    let (from, to) = request.parties()?;
    let is_open = federation::access(cx, from.domain(), to.as_str()) != Access::Closed;
    let user = from.entity().filter(|it| !cx.is_anonymous(*it));
    let user = user.filter(|_| is_open && to.as_str() == to.domain())?;

    let key = key(from.as_str(), to.as_str());
    let others = Vec::from_iter(of_user(cx, user).filter(|(other, _)| **other != key));
    let first = others.iter().min_by_key(|(_, it)| it.expires);
    if let Some(replaced) = first
        .filter(|_| others.len() >= MAX_PROVIDERS)
        .map(|it| it.0.clone())
    {
        set(cx, replaced, None);
    }

    let mut provider = of(cx, &key).unwrap_or_default();
    provider.request = Some(checksum(&*request.id()?));
    set(cx, key, Some(provider));
    Some(())
}

fn receive(cx: &mut Effects<'_>, local: &str, stanza: &RoutedStanza) -> Option<Outcome> {
    let (now, remote) = (cx.now(), stanza.from()?);
    let key = key(&stanza.to()?, &remote);
    let mut provider = of(cx, &key)?;

    let id = checksum(&*stanza.id()?);
    if stanza.stanza_type()? == "result" && provider.request == Some(id) {
        let given = stanza.payload_attribute("expiration");
        let given = given.and_then(|it| it.parse::<Timestamp>().ok());
        let given = given.and_then(|it| u64::try_from(it.as_millisecond()).ok());
        let expires = given.unwrap_or(u64::MAX).min(now + MAX_LIFETIME);
        (provider.request, provider.expires) = (None, expires.max(provider.expires));
    } else if is_request(stanza, "push") && federation::access(cx, local, &remote) == Access::Push {
        provider.pushes = match provider.pushes {
            (since, count) if now < since + PUSH_WINDOW => (since, count + 1),
            _ => (now, 1),
        };
        if stanza.bytes.len() > MAX_BYTES {
            let text = "The stanza of a push can have at most 8 KiB";
            return Some(Outcome::Explained(StanzaCondition::NotAcceptable, text));
        }
        if provider.pushes.1 > MAX_PUSHES_PER_WINDOW {
            let text = "This user gets at most 60 pushes per minute";
            return Some(Outcome::Explained(
                StanzaCondition::ResourceConstraint,
                text,
            ));
        }
    }
    set(cx, key, Some(provider));
    None
}

pub(super) fn forget_user(cx: &mut Effects<'_>, user: BareJid<'_>) {
    for key in Vec::from_iter(of_user(cx, user).map(|(key, _)| key.clone())) {
        set(cx, key, None);
    }
}

/// Ends the registrations at blocked domains, so that unblocking revives none.
pub(super) fn forget_blocked(cx: &mut Effects<'_>) {
    let is_blocked = |key: &&String| {
        let remote = key.rsplit(' ').next();
        remote.is_some_and(|it| federation::is_blocked(cx, it))
    };
    let keys = cx.state(THIS).providers.iter().map(|(key, _)| key);
    for key in Vec::from_iter(keys.filter(is_blocked).cloned()) {
        set(cx, key, None);
    }
}

fn is_request(stanza: &RoutedStanza, name: &str) -> bool {
    stanza.kind == Kind::Iq && stanza.answerable && stanza.has_child(name, UNIFIED_PUSH)
}

/// The bare JID of a client, and the provider. No bare JID has a space.
fn key(client: &str, provider: &str) -> String {
    let user = client.split('/').next().unwrap_or(client);
    format!("{user} {provider}")
}

fn of(router: &Router, key: &str) -> Option<Provider> {
    router.state(THIS).providers.get(key).copied()
}

fn of_user<'a>(
    router: &'a Router,
    user: BareJid<'_>,
) -> impl Iterator<Item = (&'a String, &'a Provider)> {
    let start = key(user.as_str(), "");
    let later = router.state(THIS).providers.after(start.as_str());
    later.take_while(move |(key, _)| key.starts_with(&start))
}

fn set(cx: &mut Effects<'_>, key: String, provider: Option<Provider>) {
    let level = cx.level();
    cx.change_state(THIS, |it| {
        let all = it.providers.get_mut(level)?;
        match provider {
            Some(provider) => all.insert(key, provider),
            None => all.remove(&key),
        }
    });
}

const MAX_PROVIDERS: usize = 4;
/// Apps renew a registration before the time that the provider has named.
const MAX_LIFETIME: u64 = 90 * 86_400_000;
/// Enough for 4096 bytes in Base64, and the addresses.
const MAX_BYTES: usize = 8 << 10;
const MAX_PUSHES_PER_WINDOW: u32 = 60;
const PUSH_WINDOW: u64 = 60_000;
