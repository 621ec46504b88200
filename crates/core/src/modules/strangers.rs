//! Protects users from senders at other servers.
//!
//! A remote JID is a *stranger* to a user unless it is in the user's roster, a client of the user
//! has sent it directed presence (as to a room that it has joined), or the user has lately sent it
//! a message or an IQ `set`. New JIDs cost nothing, so limits count domains, each with its
//! subdomains.
//!
//! | From a stranger | Outcome |
//! |---|---|
//! | a message for the offline queue | `resource-constraint` beyond the [share](DOMAIN_SHARE) of its domain, or if the queue is half full |
//! | a message, or an IQ `set` to a client, if the user's domain refuses strangers | an error, unless it is a contact's invitation to a room |
//! | an error for a client that has no session, if the user's domain refuses strangers | discarded |
//!
//! Subscription requests always pass, within the limits of `roster`, and end by `expiry`. Anonymous
//! users get nothing from other servers. The stanzas of those who are no strangers are charged
//! apart, in all shares and quotas.
//!
//! Bounds: for each user, the hashes of [`MAX_ADDRESSED_JIDS`] JIDs and the sums of [`MAX_DOMAINS`]
//! domains.

mod expiry;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{blocking, federation, presence, roster};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Envelope, Event, Module, NoCommand, Outcome, Stored};
use crate::ns;
use crate::router::{Effects, Level, Router, Shared, User, checksum, checksum_numbers};
use crate::stanza::{Kind, RoutedStanza};

const MAX_ADDRESSED_JIDS: usize = 128;
/// The strangers of one domain may take this part of a user's offline queue.
const DOMAIN_SHARE: u64 = 40;
/// The maximum number of domains that are counted separately. All further ones have one share
/// together.
const MAX_DOMAINS: usize = 128;
const REFUSED: &str =
    "The recipient accepts this only from contacts. Send a subscription request first";

#[derive(Clone, Copy)]
pub(crate) struct Strangers(());

const THIS: Strangers = Strangers(());

/// What is known of the remote JIDs outside a user's roster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record(Option<Shared<Details>>);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Details {
    /// The hashes of the bare JIDs that the user has addressed, most recent last.
    addressed: Vec<u64>,
    /// The number and the bytes of the messages of strangers since the offline queue was last
    /// empty, by the hash of their domain.
    offline: BTreeMap<u64, (u64, u64)>,
    requests: expiry::Times,
}

impl Stored for Record {
    /// [`MAX_ADDRESSED_JIDS`], [`MAX_DOMAINS`] and the roster bound it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.0.as_ref().map_or(0, |it| {
            let last = it.addressed.last().copied().unwrap_or(0);
            let bytes = it.offline.values().map(|(_, bytes)| bytes).sum();
            let times = it
                .requests
                .values()
                .fold(0, |sum: u64, it| sum.wrapping_add(*it));
            checksum_numbers([it.addressed.len() as u64, last, bytes]) ^ times
        })
    }
}

impl Module for Strangers {
    const SINCE: Level = Level::STRANGERS;

    type State = expiry::Sweep;
    type User = Record;
    type Session = ();
    type Command = NoCommand;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        if envelope.origin.is_client() && !envelope.to_service && cx.is_remote(envelope.domain) {
            remember_recipient(cx, envelope.stanza);
        } else if envelope.origin.is_route() {
            cx.identify_contact(envelope.stanza);
        }
        None
    }

    /// The outcome does not depend on whether the user exists.
    fn inbound(
        cx: &mut Effects<'_>,
        envelope: &Envelope<'_>,
        to: &Jid,
        user: BareJid<'_>,
    ) -> Option<Outcome> {
        let stanza = envelope.stanza;
        if !envelope.origin.is_route() {
            return None;
        }
        // Not even an error may leave in the name of an anonymous user.
        if cx.is_anonymous(user) {
            return Some(Outcome::Discarded);
        }
        let kind = stanza.stanza_type();
        if roster::Subscription::of(stanza) == Some(roster::Subscription::Subscribe)
            && let Some((from, _)) = stanza.parties()
        {
            expiry::renew(cx, user, from.bare_str());
        }
        let is_for_user = match stanza.kind {
            Kind::Message => true,
            Kind::Iq => !to.is_bare() && kind.as_deref() == Some("set"),
            Kind::Presence => false,
        };
        if !is_for_user {
            return None;
        }
        if !stanza.answerable {
            let client = cx.account(user).zip(to.resource());
            let is_bound = client.is_some_and(|(it, resource)| it.sessions.get(resource).is_some());
            return (!is_bound && is_refused(cx, user, stanza)).then_some(Outcome::Discarded);
        }
        if imitates_server(stanza)
            || blocking::is_used(cx)
                && inviter(stanza)
                    .is_some_and(|it| blocking::has_blocked(cx, user.as_str(), it.as_str()))
        {
            return Some(Outcome::Error(StanzaCondition::ServiceUnavailable));
        }
        if !is_refused(cx, user, stanza) {
            return None;
        }
        let is_invited =
            inviter(stanza).is_some_and(|it| roster::is_listed(cx, user, it.bare_str()));
        match kind.as_deref() {
            _ if is_invited => None,
            // A room removes an occupant for this error.
            Some("groupchat") => Some(Outcome::Error(StanzaCondition::ServiceUnavailable)),
            Some("headline") => Some(Outcome::Discarded),
            _ => Some(Outcome::Explained(
                StanzaCondition::PolicyViolation,
                REFUSED,
            )),
        }
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Unavailable(session, _) = event
            && federation::is_enabled(cx)
            && let Some(client) = cx.jid_of(session)
            && let Some(user) = client.entity()
        {
            forget_delivered(cx, user);
        } else if matches!(event, Event::Tick) {
            expiry::tick(cx);
        }
    }

    fn remote_contact(router: &Router, user: BareJid<'_>, remote: &Jid) -> Option<Jid> {
        (!is_stranger(router, user, remote.bare_str())).then(|| remote.bare())
    }

    fn expiry(sweep: &expiry::Sweep) -> Option<u64> {
        sweep.deadline()
    }
}

/// Lets `store` put the accepted message into the offline queue of a user, unless it exceeds the
/// share of strangers.
pub(super) fn within_share(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    message: &RoutedStanza,
    store: impl FnOnce(&mut Effects<'_>) -> Outcome,
) -> Outcome {
    if !cx.sender().is_some_and(|it| cx.is_route(it)) || !is_from_stranger(cx, user, message) {
        return store(cx);
    }
    let domain = checksum(cx.payer().name());
    forget_delivered(cx, user);
    let sums = details(cx, user).map(|it| &it.offline);
    let is_separate = sums.is_none_or(|it| it.len() < MAX_DOMAINS || it.contains_key(&domain));
    let key = if is_separate { domain } else { 0 };
    let (count, bytes) = sums.and_then(|it| it.get(&key)).copied().unwrap_or((0, 0));
    let limits = cx.limits();
    let exceeds = |part: u64, (count, bytes): (u64, u64)| {
        count > 0
            && (count * part >= u64::from(limits.queue_stanzas)
                || bytes * part >= limits.queue_bytes)
    };
    if exceeds(DOMAIN_SHARE, (count, bytes)) || exceeds(2, cx.account(user).map_or((0, 0), load)) {
        return Outcome::Error(
            cx.exceeds("The share of strangers in the offline queue of the recipient is used up"),
        );
    }
    let outcome = store(cx);
    if matches!(outcome, Outcome::Queued) {
        let sums = (count + 1, bytes + message.bytes.len() as u64);
        change(cx, user, |it| {
            it.offline.insert(key, sums);
        });
    }
    outcome
}

/// The number and the bytes of a user's offline messages.
fn load(user: &User) -> (u64, u64) {
    let bytes = user.offline.cost() + user.offline_backlog().load().bytes;
    (user.offline_messages(), bytes)
}

fn forget_delivered(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if details(cx, user).is_some_and(|it| !it.offline.is_empty())
        && cx
            .account(user)
            .is_some_and(|it| it.offline_messages() == 0)
    {
        change(cx, user, |it| it.offline.clear());
    }
}

fn is_refused(router: &Router, user: BareJid<'_>, stanza: &RoutedStanza) -> bool {
    federation::policy(router, user.domain()).is_some_and(|it| it.refuses_strangers)
        && is_from_stranger(router, user, stanza)
}

fn is_from_stranger(router: &Router, user: BareJid<'_>, stanza: &RoutedStanza) -> bool {
    let from = stanza.from().unwrap_or_default();
    is_stranger(router, user, from.split('/').next().unwrap_or_default())
}

fn is_stranger(router: &Router, user: BareJid<'_>, bare: &str) -> bool {
    !roster::is_listed(router, user, bare)
        && presence::directed_to(router, user, bare).next().is_none()
        && details(router, user).is_none_or(|it| !it.addressed.contains(&checksum(bare)))
}

/// Who has sent this invitation through a room (XEP-0045, 7.8.2), as the room tells it.
fn inviter(message: &RoutedStanza) -> Option<Jid> {
    let x = message.children().find(|it| it.is("x", ns::MUC_USER))?;
    Jid::from_normalized(&x.child("invite")?.value("from")?).ok()
}

/// Whether this is a push of the roster or the blocklist, which only the user's own server may send
/// (RFC 6121, 2.1.6).
fn imitates_server(stanza: &RoutedStanza) -> bool {
    stanza.kind == Kind::Iq
        && stanza.payload().is_some_and(|(_, namespace)| {
            matches!(namespace.as_deref(), Some(ns::ROSTER | ns::BLOCKING))
        })
}

/// Notes the remote recipient of a client's stanza, so that its answers pass.
fn remember_recipient(cx: &mut Effects<'_>, stanza: &RoutedStanza) -> Option<()> {
    let (from, to) = stanza.parties().filter(|_| is_deliberate(stanza))?;
    let user = from.entity()?;
    let hash = checksum(to.bare_str());
    let is_last = details(cx, user).is_some_and(|it| it.addressed.last() == Some(&hash));
    if !is_last && !roster::is_listed(cx, user, to.bare_str()) {
        change(cx, user, |Details { addressed, .. }| {
            addressed.retain(|it| *it != hash);
            addressed.drain(..addressed.len().saturating_sub(MAX_ADDRESSED_JIDS - 1));
            addressed.push(hash);
        });
    }
    Some(())
}

/// Clients send receipts, requests for avatars and the like to anybody, without their users.
fn is_deliberate(stanza: &RoutedStanza) -> bool {
    match (stanza.kind, stanza.stanza_type().as_deref()) {
        (Kind::Iq, kind) => kind == Some("set"),
        (Kind::Presence, _) | (Kind::Message, Some("error" | "groupchat")) => false,
        (Kind::Message, _) => stanza.children().any(|it| match it.name {
            "body" | "propose" => true,
            "encrypted" => it.child("payload").is_some(),
            _ => false,
        }),
    }
}

fn details<'a>(router: &'a Router, user: BareJid<'_>) -> Option<&'a Details> {
    router.user_state(THIS, user)?.0.as_deref()
}

fn change(cx: &mut Effects<'_>, user: BareJid<'_>, change: impl FnOnce(&mut Details)) {
    cx.change_user(THIS, user, |Record(details)| {
        change(details.get_or_insert_default().to_mut());
        details.take_if(|it| **it == Details::default());
    });
}
