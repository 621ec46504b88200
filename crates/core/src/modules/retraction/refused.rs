//! Refuses the correction (XEP-0308) of a message that was refused itself. Its recipient would show
//! nothing, while its sender would see it as delivered.
//!
//! Bound: a session remembers its last [`MAX_IDS`] refusals.

use serde::{Deserialize, Serialize};

use super::THIS;
use crate::error::StanzaCondition;
use crate::module::{Envelope, Outcome, Stored};
use crate::router::{Added, Effects, Level, SessionId, checksum};
use crate::stanza::{Kind, RoutedStanza};

const MAX_IDS: usize = 32;

/// The hashes of the ids, the oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Refused(Added<{ Level::REFUSED_CORRECTIONS.0 }, Vec<u64>>);

impl Refused {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Stored for Refused {
    /// [`MAX_IDS`] bounds it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.0.iter().fold(0, |sum, it| sum.rotate_left(1) ^ it)
    }
}

pub(super) fn note(cx: &mut Effects<'_>, sender: SessionId, message: &RoutedStanza) {
    let Some(id) = message.id().map(|it| checksum(&*it)) else {
        return;
    };
    change(cx, sender, |ids| {
        ids.retain(|it| *it != id);
        ids.push(id);
        ids.drain(..ids.len().saturating_sub(MAX_IDS));
    });
}

pub(super) fn check(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
    let message = Some(envelope.stanza).filter(|it| it.kind == Kind::Message)?;
    if !envelope.origin.is_client() || !cx.may_have_refusals(envelope.sender) {
        return None;
    }

    let refused = cx.session_state(THIS, envelope.sender)?;
    let correction = message.child("replace", "urn:xmpp:message-correct:0");
    let original = correction.and_then(|it| it.value("id"));
    if original.is_some_and(|it| refused.0.contains(&checksum(&*it))) {
        let text = "The message that this one corrects was refused. Send it as a new message";
        return Some(Outcome::Explained(StanzaCondition::NotAcceptable, text));
    }

    // An app repeats a message under its id. If it is refused again, that is noted again.
    let id = checksum(&*message.id()?);
    if refused.0.contains(&id) {
        change(cx, envelope.sender, |ids| ids.retain(|it| *it != id));
    }
    None
}

fn change(cx: &mut Effects<'_>, session: SessionId, change: impl FnOnce(&mut Vec<u64>)) {
    let level = cx.level();
    cx.change_session(THIS, session, |it| it.0.get_mut(level).map(change));
}
