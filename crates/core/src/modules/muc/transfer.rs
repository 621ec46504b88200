//! Imports and exports a room.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::commands::{RoomChange, put_room};
use super::history::{HistoryEntry, MAX_HISTORY_MESSAGES};
use super::{Affiliation, Room, RoomSettings, THIS, change_room, find_room};
use crate::jid::BareJid;
use crate::module::Event;
use crate::modules::presence::MAX_PRESENCE_BYTES;
use crate::ns;
use crate::router::{ConfigureError, Effects, Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::element;

/// A room as other servers have it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomData {
    /// The room's settings.
    pub settings: RoomSettings,
    /// The affiliations by bare JIDs.
    pub affiliations: BTreeMap<String, Affiliation>,
    /// The reserved nicks by bare JIDs.
    pub nicks: BTreeMap<String, String>,
    /// The room's subject.
    pub subject: String,
    /// The nick of who has set that; empty if it is not known.
    pub subject_by: String,
}

impl RoomData {
    fn room(&self) -> Room {
        let affiliations = self.affiliations.iter().map(|(jid, it)| (jid.clone(), *it));
        Room {
            settings: self.settings.clone(),
            affiliations: affiliations.collect(),
            ..Room::default()
        }
    }

    pub(in crate::modules) fn validation_error(&self) -> Option<&'static str> {
        if self.room().has_too_many_affiliations(Level::NEWEST) {
            return Some(xmpp_rules::wire_text::TOO_MANY_AFFILIATIONS);
        }
        (self.subject.len() > MAX_PRESENCE_BYTES)
            .then_some(xmpp_rules::wire_text::SUBJECT_TOO_LARGE)
    }

    pub(in crate::modules) fn cost(&self) -> u64 {
        self.room().bytes() + self.subject.len() as u64
    }
}

/// Creates a room.
pub(in crate::modules) fn import(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    new: RoomData,
) -> Result<(), ConfigureError> {
    let change = RoomChange {
        expected: None,
        settings: new.settings,
        affiliations: new.affiliations.into_iter().collect(),
    };
    put_room(cx, room.as_str(), &change)?;
    let from = if new.subject_by.is_empty() {
        room.to_string()
    } else {
        format!("{room}/{}", new.subject_by)
    };
    let subject = (!new.subject.is_empty()).then(|| HistoryEntry {
        stanza: RoutedStanza::made(
            Kind::Message,
            &[("from", &from), ("type", "groupchat")],
            &element("subject").text(&new.subject),
        ),
        stamp: cx.now(),
        position: cx.reserve(1),
    });

    // The members from groups get their affiliations later.
    let awaits_groups = cx.level() >= Level::GROUP_SOURCES;
    change_room(cx, room, |room| {
        room.subject = subject;
        for (jid, nick) in &new.nicks {
            if room
                .affiliations
                .get(jid)
                .map_or(awaits_groups, |it| *it >= Affiliation::Member)
            {
                room.reserve(nick, jid);
            }
        }
    });
    Ok(())
}

/// Changes an existing room. `nicks` has the new reserved nick of each bare JID, or an empty one.
pub(in crate::modules) fn update(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    mut change: RoomChange,
    nicks: &BTreeMap<String, String>,
) -> Result<(), ConfigureError> {
    let done = put_room(cx, room.as_str(), &change);
    if done.is_err() {
        // A lack of space must not keep a right from being revoked. New bans need space too, so
        // they are tried separately.
        let known = find_room(cx, room).map(|it| &it.affiliations);
        let (old, mut new): (Vec<_>, Vec<_>) = std::mem::take(&mut change.affiliations)
            .into_iter()
            .partition(|(jid, _)| known.is_some_and(|it| it.contains_key(jid)));
        change.affiliations = old;
        put_room(cx, room.as_str(), &change)?;
        new.retain(|it| it.1 == Affiliation::Outcast);
        (change.expected, change.affiliations) = (Some(change.settings.clone()), new);
        put_room(cx, room.as_str(), &change)?;
    }
    change_room(cx, room, |room| {
        for jid in nicks.keys() {
            room.reserve("", jid);
        }
        for (jid, nick) in nicks {
            if room.affiliations.get(jid) >= Some(&Affiliation::Member)
                && !room.keeps_nick_from(nick, jid)
            {
                room.reserve(nick, jid);
            }
        }
    });
    done
}

/// Releases the nick that an import has reserved for somebody who has not become a member.
pub(in crate::modules) fn release_nick(cx: &mut Effects<'_>, room: BareJid<'_>, address: &str) {
    let is_left_over = find_room(cx, room).is_some_and(|it| {
        !it.affiliations.contains_key(address) && it.reserved_nicks.values().any(|it| it == address)
    });
    if is_left_over {
        change_room(cx, room, |room| room.reserve("", address));
    }
}

/// Replaces [`Room::bookmark`].
pub(in crate::modules) fn set_bookmark(cx: &mut Effects<'_>, room: BareJid<'_>, new: Option<bool>) {
    let level = cx.level();
    change_room(cx, room, |room| {
        if let Some(stored) = room.extras.bookmark.get_mut(level) {
            *stored = new;
        }
    });
    cx.emit(Event::RoomAdministered {
        room,
        newcomers: &[],
        sets_bookmark: true,
    });
}

/// Lets newcomers see the last of these messages, each of which has its time, as far as the history
/// has no later ones.
pub(in crate::modules) fn import_history(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    messages: &[(u64, RoutedStanza)],
) {
    for (stamp, stanza) in &messages[messages.len().saturating_sub(MAX_HISTORY_MESSAGES)..] {
        let is_latest =
            find_room(cx, room).is_some_and(|it| it.history.iter().all(|it| it.stamp <= *stamp));
        if is_latest
            && stanza.has_plain_child("body")
            && cx.budget(THIS).used < cx.budget(THIS).limit / 2
        {
            let stanza = stanza
                .clone()
                .without_child("x", ns::MUC_USER)
                .without_child("delay", ns::DELAY);
            let said = HistoryEntry {
                stanza,
                stamp: *stamp,
                position: cx.reserve(1),
            };
            change_room(cx, room, |room| room.history.push(said));
        }
    }
}

/// A room as an import compares it: without the memberships that groups have given.
pub(in crate::modules) fn compared(router: &Router, name: BareJid<'_>) -> Option<RoomData> {
    let room = find_room(router, name)?;
    let mut data = export(router, name)?;
    if router.level() >= Level::GROUP_SOURCES {
        data.affiliations
            .retain(|jid, _| !room.is_group_member(jid));
    }
    Some(data)
}

pub(in crate::modules) fn export(router: &Router, room: BareJid<'_>) -> Option<RoomData> {
    let room = find_room(router, room)?;
    let subject = room.subject.as_ref().map(|it| &it.stanza);
    let by = || Some(subject?.from()?.split_once('/')?.1.to_owned());
    Some(RoomData {
        settings: room.settings.clone(),
        affiliations: (*room.affiliations).clone(),
        nicks: room
            .reserved_nicks
            .iter()
            .map(|(nick, jid)| (jid.clone(), nick.clone()))
            .collect(),
        subject: subject
            .and_then(|it| it.children().find(|it| it.is_plain("subject")))
            .map(|it| it.text())
            .unwrap_or_default(),
        subject_by: by().unwrap_or_default(),
    })
}
