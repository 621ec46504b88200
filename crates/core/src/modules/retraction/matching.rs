//! Reads a retraction, and decides whose messages it can remove. Has no side effects.
//!
//! Version 0.4 of XEP-0424 names the `id` of the original, or in a room its `stanza-id`. Version
//! 0.3 names its `origin-id`.

use std::sync::LazyLock;

use memchr::memmem::Finder;
use serde::{Deserialize, Serialize};

use super::versions::Version;
use crate::jid::Jid;
use crate::modules::archive::Remover;
use crate::modules::archive::references::is_retraction;
pub(super) use crate::modules::archive::references::{MAX_ID_BYTES, id_of};
use crate::ns;
use crate::router::{Added, Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::{Child, checked, parsed};

/// The request to remove a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Retraction {
    /// An id of the original message.
    pub(super) target: String,
    /// The `id` of the retraction itself.
    pub(super) id: Option<String>,
    pub(super) author: Author,
    /// Set if a moderator or an administrator has removed the message. `target` is its
    /// `stanza-id`.
    pub(super) removed: Added<{ Level::COMPLETE_REMOVAL.0 }, Option<Removed>>,
}

/// A message that is gone already, while its other versions are not.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Removed {
    pub(super) version: Version,
    /// When the message was accepted, in milliseconds since 1970.
    pub(super) time: u64,
    pub(super) by_administrator: bool,
}

/// Whose messages a retraction can remove.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Author {
    /// Any resource of this bare JID.
    User(Jid),
    /// The occupant of this room who has this occupant id (XEP-0421), under any nick.
    Occupant(Jid, String),
    /// This full JID, in a bridge's room that has no occupant ids.
    Nick(Jid),
}

impl Retraction {
    pub(super) fn new(message: &RoutedStanza, target: String, author: Author) -> Self {
        let id = message.id().filter(|it| it.len() <= MAX_ID_BYTES);
        Self {
            target,
            id: id.map(String::from),
            author,
            removed: Added::default(),
        }
    }

    pub(super) fn remover(&self) -> Remover {
        match &*self.removed {
            Some(removed) if removed.by_administrator => Remover::Administrator,
            Some(_) => Remover::Moderator,
            None => Remover::Author,
        }
    }

    /// Whether a message is this retraction.
    pub(super) fn is(&self, message: &Child<'_>) -> bool {
        self.has_same_target(message) && id_of(message) == self.id
    }

    /// Whether a message is another retraction of the same message.
    pub(super) fn repeats(&self, message: &Child<'_>) -> bool {
        self.has_same_target(message) && id_of(message) != self.id
    }

    fn has_same_target(&self, message: &Child<'_>) -> bool {
        let request = message.children().find(is_retraction);
        request.and_then(|it| id_of(&it)).as_ref() == Some(&self.target)
            && self.author.has_written(message)
    }
}

impl Author {
    /// The author of a delivered message; `None` for what a room sends in its own name, such as an
    /// invitation.
    pub(super) fn of(router: &Router, from: &Jid, message: &RoutedStanza) -> Option<Self> {
        let parsed = parsed(checked(&message.bytes))?;
        match id_in(&parsed, "occupant-id", ns::OCCUPANT_ID) {
            Some(id) => Some(Self::Occupant(from.bare(), id)),
            None if router.is_service(from.domain()) => None,
            None if message.has_child("x", ns::MUC_USER) => Some(Self::Nick(from.clone())),
            None => Some(Self::User(from.bare())),
        }
    }

    /// The author of a message in a row with this peer.
    pub(super) fn of_stored(router: &Router, message: &Child<'_>, peer: &str) -> Option<Self> {
        let from = Jid::from_normalized(message.value("from").as_deref().unwrap_or(peer)).ok()?;
        let is_in_room = router.is_service(from.domain())
            || message.children().any(|it| it.is("x", ns::MUC_USER));
        Some(match id_in(message, "occupant-id", ns::OCCUPANT_ID) {
            _ if router.is_local(from.domain()) => Self::User(from.bare()),
            Some(id) => Self::Occupant(from.bare(), id),
            None if is_in_room => Self::Nick(from),
            None => Self::User(from.bare()),
        })
    }

    /// The bare JID from which its messages come.
    pub(super) fn address(&self) -> Jid {
        let (Self::User(jid) | Self::Occupant(jid, _) | Self::Nick(jid)) = self;
        jid.bare()
    }

    pub(super) fn has_written(&self, message: &Child<'_>) -> bool {
        let from = message.value("from").unwrap_or_default();
        let is_at = |bare: &Jid| from.split('/').next() == Some(bare.as_str());
        match self {
            Self::User(user) => is_at(user),
            Self::Occupant(room, id) => {
                is_at(room) && id_in(message, "occupant-id", ns::OCCUPANT_ID).as_ref() == Some(id)
            }
            Self::Nick(jid) => from == jid.as_str(),
        }
    }
}

/// The id that a stanza retracts, if it is a retraction.
pub(super) fn target(stanza: &RoutedStanza) -> Option<String> {
    // Most stanzas do not contain this text, and need not be parsed. Preparing the search takes
    // longer than searching a short message.
    static NAMESPACE: LazyLock<Finder<'static>> =
        LazyLock::new(|| Finder::new("urn:xmpp:message-retract:"));

    if stanza.kind != Kind::Message || !stanza.answerable {
        return None;
    }
    NAMESPACE.find(&stanza.bytes)?;
    id_of(&stanza.children().find(is_retraction)?)
}

/// The attribute `id` of the first child with this name and namespace.
pub(super) fn id_in(message: &Child<'_>, name: &str, namespace: &str) -> Option<String> {
    id_of(&message.children().find(|it| it.is(name, namespace))?)
}

/// Clients that were offline need the retractions and tombstones. Changing a subject needs a right
/// that the author may have lost.
pub(super) fn is_retractable(message: &Child<'_>) -> bool {
    let is_notice = |it: Child<'_>| is_retraction(&it) || it.is("retracted", ns::RETRACT[1]);
    let is_subject = message.child("subject").is_some() && message.child("body").is_none();
    !is_subject && !message.children().any(is_notice)
}
