//! Tells the messages that apps show from those that only refer to others, and remembers when each
//! room had the last one. A user's rooms can then be sorted without reading their archives.

use super::{RoomArchive, THIS};
use crate::jid::BareJid;
use crate::modules::{muc, store};
use crate::ns;
use crate::router::{Effects, Level, Router};
use crate::stanza::RoutedStanza;
use crate::tag::Child;

/// What an archived message is for.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::modules) enum Purpose {
    /// A text, an encrypted message, a call, an invitation, or an application's own element.
    Shown,
    /// The message replaces the one with this id (XEP-0308).
    Correction(String),
    /// The message's sender has read the message with this id (XEP-0333).
    Displayed(String),
    Tombstone,
    /// A receipt, a reaction, a retraction, a subject and the like.
    Other,
}

/// The purpose of a message with these children.
pub(in crate::modules) fn purpose<'a>(children: impl Iterator<Item = Child<'a>>) -> Purpose {
    let mut has_content = false;
    let mut has_custom_element = false;
    let mut notice = None;

    for child in children {
        let id = || child.value("id").unwrap_or_default().into_owned();
        match (child.namespace(), child.name) {
            // The body of these is a fallback, or replaces another.
            (Some("urn:xmpp:message-correct:0"), "replace") => return Purpose::Correction(id()),
            (Some(ns::REACTIONS | ns::FASTEN), _) => return Purpose::Other,
            (Some(it), "retract") if ns::RETRACT.contains(&it) => return Purpose::Other,

            (None, "body") => has_content |= !child.inner().is_empty(),
            (Some(_), "encrypted") => has_content |= child.child("payload").is_some(),
            (Some("urn:xmpp:openpgp:0" | "jabber:x:oob" | ns::CONFERENCE), _)
            | (Some("urn:xmpp:jingle-message:0"), "propose") => has_content = true,

            (Some(ns::CHAT_MARKERS), "displayed" | "acknowledged") => {
                notice = Some(Purpose::Displayed(id()))
            }
            (Some(ns::CHAT_MARKERS | ns::RECEIPTS), "received") => {
                notice = notice.or(Some(Purpose::Other))
            }
            (Some(_), "retracted") => notice = Some(Purpose::Tombstone),
            (Some(it), _) => {
                has_custom_element |= !STANDARD.iter().any(|start| it.starts_with(start))
            }
            (None, _) => {}
        }
    }

    match has_content || has_custom_element && notice.is_none() {
        true => Purpose::Shown,
        false => notice.unwrap_or(Purpose::Other),
    }
}

/// The time in the id of a room's last message; `None` if it has no archive.
pub(in crate::modules) fn last_message(router: &Router, room: &str) -> Option<u64> {
    match router.state(THIS).rooms.get(room)?.activity() {
        // All its messages were imported below `Level::CONVERSATIONS`.
        0 => Some(muc::find_room(router, BareJid::of(room)?)?.created),
        time => Some(time),
    }
}

/// Notes an imported message, if its owner is a room.
pub(super) fn note_imported(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    time: u64,
    message: &RoutedStanza,
) {
    if cx.level() >= Level::CONVERSATIONS
        && let Some(mut archive) = cx.state(THIS).rooms.get(owner.as_str()).copied()
    {
        // A wrong date must not keep the room at the top.
        let now = store::id_time(store::era(cx), cx.now());
        archive.note(cx.level(), time.min(now), message);
        cx.change_state(THIS, |it| it.rooms.insert(owner.to_string(), archive));
    }
}

impl RoomArchive {
    /// Must be called before `self.time` advances.
    pub(super) fn note(&mut self, level: Level, time: u64, message: &RoutedStanza) {
        let before = self.activity();
        if let Some(shown) = self.shown.get_mut(level) {
            *shown = match purpose(message.children()) {
                Purpose::Shown => time.max(before),
                _ => before,
            };
        }
    }

    fn activity(&self) -> u64 {
        if *self.shown == 0 {
            self.time
        } else {
            *self.shown
        }
    }
}

/// How the namespaces of XEPs begin.
const STANDARD: [&str; 3] = ["urn:xmpp:", "jabber:", "http://jabber.org/"];
