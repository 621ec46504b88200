//! The options for chat, claims and captions, and the limits on what participants store, learn and
//! send outside of conferences.
//!
//! Jitsi's Prosody has neither archives nor offline messages. A cluster may also serve chat, even
//! at the domain of participants, so the limits apply only to *conference users*: anonymous
//! participants, and all users of the domains that were created for Jitsi.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::notice::Rejection;
use super::{Site, THIS, conference};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Envelope, Outcome};
use crate::modules::muc;
use crate::router::{Effects, Level, Router};
use crate::stanza::Kind;

/// The options that need level 9. One without a value has the behaviour of earlier levels, unless
/// that discloses more than its default.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see `JitsiFeatures` of the admin API")]
pub struct Options {
    pub message_moderation: Option<bool>,
    pub filter_direct_messages: Option<bool>,
    pub store_messages: Option<bool>,
    pub presence_identity: Option<bool>,
    pub async_transcription: Option<bool>,
    /// The domains of users that were created for Jitsi.
    pub own_domains: BTreeSet<String>,
}

impl Options {
    /// Whether the chat of conferences can enter archives and offline queues.
    pub fn stores_messages(&self, level: Level) -> bool {
        self.store_messages
            .unwrap_or(level < Level::CHOSEN_DISCLOSURES)
    }

    /// Whether the presence of a participant has the claims of its token.
    pub fn shows_claims(&self, level: Level) -> bool {
        self.presence_identity
            .unwrap_or(level < Level::CHOSEN_DISCLOSURES)
    }
}

/// The options in force.
pub fn options(router: &Router) -> &Options {
    &router.state(THIS).options
}

pub(super) fn set(cx: &mut Effects<'_>, new: Options) {
    let level = cx.level();
    cx.change_state(THIS, |all| all.options.get_mut(level).map(|it| *it = new));
}

/// Whether the messages between a user and a peer must not be stored.
pub(super) fn is_unstored(router: &Router, site: &Site, user: BareJid<'_>, peer: &str) -> bool {
    let is_of_jitsi = |it: BareJid<'_>| {
        is_conference_user(router, site, it) || site.service_at(router, it.domain()).is_some()
    };
    !options(router).stores_messages(router.level())
        && (is_conference_user(router, site, user) || BareJid::of(peer).is_some_and(is_of_jitsi))
}

/// Refuses the message of a participant to an account, which would bypass the rules of the room. An
/// anonymous participant cannot ask for the profile or the last activity of a host either.
pub(super) fn filter_direct(
    router: &Router,
    site: &Site,
    envelope: &Envelope<'_>,
) -> Option<Outcome> {
    if options(router).filter_direct_messages != Some(true) || envelope.author.is_some() {
        return None;
    }

    let stanza = envelope.stanza;
    let from = envelope
        .client(router)
        .filter(|it| site.has_participants_at(it.domain()) && !site.is_admin(router, it))?;
    let to = Jid::from_normalized(&stanza.to()?).ok()?;
    let recipient = to
        .entity()
        .filter(|it| router.is_local(it.domain()) && it.as_str() != from.bare_str())?;

    match stanza.kind {
        Kind::Message => {
            let is_refused = is_conference_user(router, site, from.entity()?)
                || is_conference_user(router, site, recipient)
                || muc::places(router, from).any(|(room, _)| conference(router, room).is_some());
            let text = "Participants can send messages only through the conference";
            is_refused.then(|| Rejection::not_allowed(text, None).answer(stanza))
        }
        Kind::Iq => {
            let is_refused = stanza.answerable
                && to.is_bare()
                && site.has_participants_at(to.domain())
                && router.is_temporary(envelope.sender);
            is_refused.then_some(Outcome::Error(StanzaCondition::ServiceUnavailable))
        }
        Kind::Presence => None,
    }
}

fn is_conference_user(router: &Router, site: &Site, user: BareJid<'_>) -> bool {
    let domain = user.domain();
    options(router).own_domains.contains(domain)
        || site.guests.as_deref() == Some(domain)
        || domain == site.domain && router.is_anonymous(user)
}
