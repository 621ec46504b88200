//! Imports and exports archives.
//!
//! Clients page after the last id that they have seen, so an imported message keeps its id. The tag
//! of its row is the hash of that id, and its text has the id as a `<stanza-id/>`.

use serde::{Deserialize, Serialize};

use super::preferences::{self, Preferences};
use super::{References, entry, of_room, of_user};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::store::{self, Change, Collection, Data, Row, RowId};
use crate::modules::{muc, offload};
use crate::ns;
use crate::router::{ConfigureError, Effects, Level, Priority, Router};
use crate::stanza::{Kind, RoutedStanza, stanza_id};
use crate::tag::{Child, parsed};
use crate::user_list::OVERHEAD;
use crate::xml::{Xml, element};

/// The id under which clients know the message of a row.
pub fn id_of(row: &Row) -> String {
    let message = str::from_utf8(&row.data.0).ok().and_then(parsed);
    let first = message
        .and_then(|it| it.children().next())
        .filter(|it| it.is("stanza-id", ns::STANZA_ID));
    let foreign = first
        .and_then(|it| it.value("id"))
        .filter(|id| RowId::foreign(id).names(row.id));
    foreign.map_or_else(|| row.id.to_string(), String::from)
}

/// Adds the real JID of its author to the message in the row of a room.
pub fn name_author(row: &mut Row, author: &str) {
    let item = element("item").attr("jid", author).empty();
    let named = element("x").ns(ns::MUC_USER).child(item);
    if let Some(start) = row.data.0.strip_suffix(b"</message>") {
        row.data = Data([start, named.as_bytes(), b"</message>"].concat().into());
    }
}

/// A message that a server has stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// The message's id in an archive.
    pub id: String,
    /// When the server has got it, in milliseconds since 1970.
    pub time: u64,
    tag_len: u32,
    text: Data,
}

impl Message {
    /// A message with its id and its time.
    pub fn new(id: String, time: u64, stanza: &RoutedStanza) -> Self {
        Self {
            id,
            time,
            tag_len: stanza.tag_len,
            text: Data(stanza.bytes.clone()),
        }
    }

    /// The message itself.
    pub fn stanza(&self) -> RoutedStanza {
        RoutedStanza {
            kind: Kind::Message,
            answerable: true,
            tag_len: self.tag_len,
            bytes: self.text.0.clone(),
        }
    }

    /// About the bytes that it takes in a queue or a store.
    pub fn size(&self) -> u64 {
        (self.id.len() + self.text.0.len()) as u64 + 2 * OVERHEAD
    }

    /// The id of its row in an archive. A message that a cluster like this one has exported gets
    /// the one that it had.
    pub fn row_id(&self, level: Level) -> RowId {
        let own = self
            .id
            .parse()
            .ok()
            .filter(|it: &RowId| store::time_of_day_at(level, it.time) == self.time);
        own.unwrap_or_else(|| RowId {
            time: self.time,
            ..RowId::foreign(&self.id)
        })
    }
}

/// Appends messages, all or none, to the archive of a user or a room.
pub(in crate::modules) fn import(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    messages: &[Message],
) -> Result<(), ConfigureError> {
    let bytes = messages.iter().map(Message::size).sum::<u64>();
    if !store::is_on(cx) || store::claim(cx, bytes as usize, Priority::Normal).is_err() {
        return Err(ConfigureError::Full);
    }
    let shows_addresses = muc::find_room(cx, owner).map(|it| it.settings.shows_addresses);
    let collection = match shows_addresses {
        Some(_) => entry::open_for_room(cx, owner),
        None => entry::open_for_user(cx, owner),
    };
    let mut history = Vec::new();
    for message in messages {
        let mut stanza = message.stanza();
        let id = message.row_id(cx.level());
        store::admit(cx, id.time);
        super::activity::note_imported(cx, owner, id.time, &stanza);
        // Other servers store the real JID of each sender, and hide it when they answer.
        if shows_addresses == Some(false) {
            stanza = hide_author(cx, owner, id.time, &stanza);
        }
        if shows_addresses.is_some() || RowId::foreign(&message.id).names(id) {
            stanza = stanza.with(None, &stanza_id(&message.id, owner));
        }
        let from = stanza.from().unwrap_or_default();
        let is_sent = shows_addresses.is_none() && BareJid::of(&from) == Some(owner);
        let peer = stanza.to().filter(|_| is_sent).unwrap_or(from).into_owned();
        let data = Data(String::from(stanza.forwarded(&Xml::default())).into());
        store::append(cx, Change::Put(collection, Row { id, peer, data }));
        history.extend(shows_addresses.map(|_| (message.time, stanza)));
    }
    muc::transfer::import_history(cx, owner, &history);
    if !history.is_empty() {
        offload::schedule(cx, owner, 0);
    }
    Ok(())
}

/// Replaces the real JID in a message of a room by the author's occupant id.
fn hide_author(
    router: &Router,
    room: BareJid<'_>,
    time: u64,
    message: &RoutedStanza,
) -> RoutedStanza {
    let hidden = message.clone().without_child("x", ns::MUC_USER);
    if router.level() < Level::KNOWN_AUTHORS {
        return hidden;
    }

    let references = References::of(&message.bytes);
    let id = match (references.real_jid, references.occupant_id) {
        (Some(jid), _) => muc::imported_occupant_id(
            router,
            room,
            jid.split('/').next().unwrap_or_default(),
            time,
        ),
        // The occupant id is another cluster's, and must not count as that of a known author.
        (None, Some(id)) if muc::is_own_occupant_id(&id) => format!("imported-{id}"),
        (None, _) => return hidden,
    };
    let id = element("occupant-id").ns(ns::OCCUPANT_ID).attr("id", id);
    hidden
        .without_child("occupant-id", ns::OCCUPANT_ID)
        .with(None, &id.empty())
}

pub(in crate::modules) fn collection(router: &Router, owner: BareJid<'_>) -> Option<Collection> {
    of_user(router, owner).or_else(|| of_room(router, owner))
}

pub(in crate::modules) fn validate_preferences(prefs: &Child<'_>) -> Option<&'static str> {
    Preferences::read(prefs)
        .err()
        .map(|_| xmpp_rules::wire_text::INVALID_ARCHIVE_PREFERENCES)
}

/// Stores the preferences of a user. Existing ones are overwritten only if `replaces` is set.
pub(in crate::modules) fn import_preferences(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    prefs: &Child<'_>,
    replaces: bool,
) -> Result<(), StanzaCondition> {
    if replaces || preferences::of(cx, user).is_none() {
        preferences::set(cx, user, prefs)
    } else {
        Ok(())
    }
}

pub(in crate::modules) fn export_preferences(router: &Router, user: BareJid<'_>) -> Option<String> {
    preferences::of(router, user).map(|it| it.xml().into())
}
