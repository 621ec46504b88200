//! Tigase's extensions of `<enable/>`: encryption, priority, calls and two filters.
//!
//! Siskin asks for encryption only if the server has both filters and the priority, and it rings
//! only with encryption.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::content::Content;
use super::encryption::{ENCRYPT, Encryption};
use super::{InvalidRequest, PUSH};
use crate::modules::muc;
use crate::tag::Child;

pub(super) const PRIORITY: &str = "tigase:push:priority:0";
pub(super) const JINGLE: &str = "tigase:push:jingle:0";
const MUTED: &str = "tigase:push:filter:muted:0";
const GROUPCHAT: &str = "tigase:push:filter:groupchat:0";
/// The features of an account, from level 6 on.
pub(super) const FEATURES: &[&str] = &[
    PUSH,
    ENCRYPT,
    "tigase:push:encrypt:aes-128-gcm",
    GROUPCHAT,
    MUTED,
    JINGLE,
    PRIORITY,
];
/// The bytes that an entry of a filter counts for, besides its texts.
const ENTRY_BYTES: usize = 64;

/// What a client has asked for.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Extensions {
    pub(super) encryption: Option<Encryption>,
    pub(super) has_priority: bool,
    pub(super) has_calls: bool,
    /// The bare JIDs whose direct messages cause no notification.
    muted: BTreeSet<String>,
    /// If set, the rooms that cause notifications; `silenced` decides about others. A room with a
    /// nick causes them only for messages that mention it.
    rooms: Option<BTreeMap<String, Option<String>>>,
}

impl Extensions {
    /// Reads the children of `<enable/>`.
    pub(super) fn read(enable: &Child<'_>) -> Result<Self, InvalidRequest> {
        let jid = |it: &Child<'_>| Some(muc::bare_address(&it.value("jid")?)?.to_string());
        let rule = |room: Child<'_>| {
            let nick = match &*room.value("allow")? {
                "always" => None,
                "mentioned" => Some(room.value("nick")?.into_owned()),
                _ => return None,
            };
            Some((jid(&room)?, nick))
        };
        let mut all = Self::default();
        for child in enable.children() {
            match (child.namespace(), child.name) {
                (Some(ENCRYPT), "encrypt") => all.encryption = Some(Encryption::read(&child)?),
                (Some(PRIORITY), "priority") => all.has_priority = true,
                (Some(JINGLE), "jingle") => all.has_calls = true,
                (Some(MUTED), "muted") => {
                    all.muted = child.children().filter_map(|it| jid(&it)).collect();
                }
                (Some(GROUPCHAT), "groupchat") => {
                    all.rooms = Some(child.children().filter_map(rule).collect());
                }
                _ => {}
            }
        }
        Ok(all)
    }

    pub(super) fn listed_rooms(&self) -> impl Iterator<Item = &str> {
        self.rooms.iter().flatten().map(|(room, _)| room.as_str())
    }

    /// Whether there is a filter for rooms that lacks this one.
    pub(super) fn omits(&self, room: &str) -> bool {
        self.rooms.as_ref().is_some_and(|it| !it.contains_key(room))
    }

    /// Whether a message passes the filters. `is_silenced` judges a room that they omit.
    pub(super) fn admits(&self, message: &Content, is_silenced: impl Fn(&str) -> bool) -> bool {
        let (sender, _) = message.sender();
        if !message.is_groupchat {
            return !self.muted.contains(sender);
        }
        let mentions = |nick: &String| message.is_readable && message.text.contains(nick);
        self.rooms
            .as_ref()
            .is_none_or(|rooms| match rooms.get(sender) {
                Some(nick) => nick.as_ref().is_none_or(mentions),
                None => !is_silenced(sender),
            })
    }

    /// The bytes that the filters count for.
    pub(super) fn size(&self) -> u64 {
        let rooms = self.rooms.iter().flatten();
        let rooms = rooms.map(|(room, nick)| room.len() + nick.as_ref().map_or(0, String::len));
        let entries = self.muted.iter().map(String::len).chain(rooms);
        entries.map(|it| (ENTRY_BYTES + it) as u64).sum()
    }
}
