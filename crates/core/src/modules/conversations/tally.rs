//! Finds the last message of one conversation and counts the unread ones, from the newest row
//! backwards. Has no side effects.
//!
//! A conversation is read up to the latest of three points: the user's own message, the target of
//! the user's `<displayed/>` (XEP-0333), and the read marker (XEP-0490). Apps differ in which
//! marker they send.
//!
//! Bounds: [`MAX_UNREAD`] messages and [`MAX_ROWS`] rows.

use std::collections::{BTreeMap, BTreeSet};

use super::mentions::mentions;
use super::{Markers, marked, room_of};
use crate::jid::Jid;
use crate::modules::archive::activity::{self, Purpose};
use crate::modules::archive::{self, FoundMessage};
use crate::modules::muc;
use crate::modules::store::{Collection, Row, RowId, time_of_day};
use crate::ns;
use crate::router::Router;
use crate::tag::{Child, checked, parsed};

/// A direct chat or a room, as one user sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conversation {
    /// The present address of the contact, the room or the occupant.
    pub with: String,
    /// Whether `last` is from the archive of a room.
    pub is_room: bool,
    /// The number of unread messages.
    pub unread: u32,
    /// If false, there may be more unread messages.
    pub is_exact: bool,
    /// In a room, how many of the unread messages mention the user.
    pub mentions: u32,
    /// The last message, or its latest correction.
    pub last: FoundMessage,
}

pub(super) struct Tally {
    pub(super) with: String,
    /// The number of rows that it has taken.
    pub(super) rows: usize,
    user: Jid,
    party: Party,
    marked: Option<RowId>,
    /// Messages up to this time of day may have been read.
    unknown_until: Option<u64>,
    /// The ids that the user's `<displayed/>` have named.
    displayed: BTreeSet<String>,
    deleted: Option<Deleted>,
    /// The latest correction for each author and id, until the last message is found.
    corrections: BTreeMap<(String, String), Row>,
    /// The time of the last message, and its latest version.
    last: Option<(u64, Row)>,
    /// The row at which it has given up without finding a message.
    given_up_at: Option<Row>,
    unread: u32,
    mentions: u32,
    count: Count,
}

/// A direct message that has lost its ids by an administrator's deletion. It counts as the target
/// of a later `<displayed/>` that names no other message.
struct Deleted {
    /// The number of unread messages after it.
    unread: u32,
    /// The targets that have not been found yet.
    missing: BTreeSet<String>,
}

enum Party {
    Contact,
    Oneself,
    /// With the user's bare JID and occupant ids (XEP-0421).
    Room(Vec<String>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Count {
    Running,
    Exact,
    AtLeast,
}

impl Tally {
    pub(super) fn new(router: &Router, user: &Jid, with: &str, markers: &Markers) -> Self {
        let party = match room_of(router, with) {
            Some(room) => {
                let mut names = muc::occupant_ids(router, room, user.as_str());
                names.push(user.to_string());
                Party::Room(names)
            }
            None if with == user.as_str() => Party::Oneself,
            None => Party::Contact,
        };

        Self {
            with: with.to_owned(),
            rows: 0,
            user: user.clone(),
            party,
            marked: marked(router, markers, with),
            unknown_until: markers.unknown_until(with),
            displayed: BTreeSet::new(),
            deleted: None,
            corrections: BTreeMap::new(),
            last: None,
            given_up_at: None,
            unread: 0,
            mentions: 0,
            count: Count::Running,
        }
    }

    pub(super) const fn is_room(&self) -> bool {
        matches!(self.party, Party::Room(_))
    }

    /// The time in the id of the last message, once that is found.
    pub(super) fn time(&self) -> Option<u64> {
        self.last.as_ref().map(|(time, _)| *time)
    }

    /// Whether the tally needs no older row.
    pub(super) fn is_settled(&self) -> bool {
        let is_counted = self.count != Count::Running && self.deleted.is_none();
        self.last.is_some() && is_counted || self.rows >= MAX_ROWS
    }

    /// Takes the next older row.
    pub(super) fn take(&mut self, row: &Row) {
        if self.is_settled() {
            return;
        }
        self.rows += 1;
        if self.rows == MAX_ROWS && self.is_room() {
            self.given_up_at = Some(row.clone());
        }

        if let Some(element) = parsed(checked(&row.data.0)) {
            let children = element.children().collect();
            self.take_message(&Message {
                row,
                element,
                children,
            });
        }
        if self.rows == MAX_ROWS && self.count == Count::Running {
            self.count = Count::AtLeast;
        }
    }

    pub(super) fn finish(self, collection: Collection) -> Option<Conversation> {
        // A room stays in the list after its newest messages were erased.
        let last = match &self.last {
            Some((_, row)) => FoundMessage::of_row(collection, row)?,
            None => FoundMessage::blank(collection, self.given_up_at.as_ref()?),
        };
        Some(Conversation {
            is_room: self.is_room(),
            with: self.with,
            unread: self.deleted.as_ref().map_or(self.unread, |it| it.unread),
            is_exact: self.count != Count::AtLeast,
            mentions: self.mentions,
            last,
        })
    }

    fn take_message(&mut self, message: &Message<'_>) {
        let purpose = activity::purpose(message.children.iter().cloned());
        if self.count == Count::Running {
            self.count = self.count_at(message, &purpose);
        }
        if self.count == Count::Running && purpose == Purpose::Shown {
            self.unread += 1;
            if self.is_room() && message.children.iter().any(|it| mentions(it, &self.user)) {
                self.mentions += 1;
            }
        }
        self.follow_deletion(message, &purpose);

        match purpose {
            Purpose::Displayed(id) if self.is_own(message) => {
                self.displayed.insert(id);
            }
            Purpose::Correction(id) if self.last.is_none() => {
                let latest = self.latest_version(message);
                let key = (self.author(message), id);
                self.corrections.entry(key).or_insert(latest);
            }
            Purpose::Shown if self.last.is_none() => {
                self.last = Some((message.row.id.time, self.latest_version(message)));
                self.corrections.clear();
            }
            _ => {}
        }
    }

    /// Whether counting ends at this message.
    fn count_at(&self, message: &Message<'_>, purpose: &Purpose) -> Count {
        let id = message.row.id;
        // The marked message may be gone, but its id has its time.
        let is_marked = |at: RowId| at.names(id) || at.time != RowId::ANY_TIME && id.time < at.time;
        let is_unknown = |until| time_of_day(id.time) <= until;

        if self.marked.is_some_and(is_marked)
            || matches!(purpose, Purpose::Shown | Purpose::Tombstone) && self.is_own(message)
            || self.was_displayed(message)
        {
            Count::Exact
        } else if *purpose == Purpose::Shown
            && (self.unread == MAX_UNREAD || self.unknown_until.is_some_and(is_unknown))
        {
            Count::AtLeast
        } else {
            Count::Running
        }
    }

    fn was_displayed(&self, message: &Message<'_>) -> bool {
        if self.displayed.is_empty() {
            return false;
        }
        // In a room, anybody can choose the `id` of another's message.
        if self.is_room() {
            return self.displayed.contains(&archive::id_of(message.row));
        }

        message.ids().iter().any(|it| self.displayed.contains(it)) && !self.is_own(message)
    }

    fn follow_deletion(&mut self, message: &Message<'_>, purpose: &Purpose) {
        if self.displayed.is_empty() || self.is_room() || self.is_own(message) {
            return;
        }

        let ids = message.ids();
        if let Some(deleted) = &mut self.deleted {
            deleted.missing.retain(|it| !ids.contains(it));
            self.deleted.take_if(|it| it.missing.is_empty());
        } else if self.count == Count::Running && *purpose == Purpose::Tombstone && ids.is_empty() {
            self.deleted = Some(Deleted {
                unread: self.unread,
                missing: self.displayed.clone(),
            });
        }
    }

    fn latest_version(&mut self, message: &Message<'_>) -> Row {
        let author = self.author(message);
        let ids = message.ids().into_iter();
        ids.filter_map(|id| self.corrections.remove(&(author.clone(), id)))
            .max_by_key(|it| it.id.time)
            .unwrap_or_else(|| message.row.clone())
    }

    fn is_own(&self, message: &Message<'_>) -> bool {
        match &self.party {
            Party::Oneself => true,
            // The row has the other party, so this also holds after a rename.
            Party::Contact => message.sender() != bare(&message.row.peer),
            // Imported messages have the occupant ids of another server.
            Party::Room(names) => match message.occupant_id() {
                Some(id) if names.contains(&id) => true,
                _ => message.real_jid().is_some_and(|it| names.contains(&it)),
            },
        }
    }

    /// Tells the participants apart, who can correct only their own messages.
    fn author(&self, message: &Message<'_>) -> String {
        match self.is_room() {
            true => message
                .occupant_id()
                .unwrap_or_else(|| message.row.peer.clone()),
            false => message.sender(),
        }
    }
}

/// A row that is parsed once.
struct Message<'a> {
    row: &'a Row,
    element: Child<'a>,
    children: Vec<Child<'a>>,
}

impl Message<'_> {
    fn sender(&self) -> String {
        let from = self.element.value("from");
        bare(from.as_deref().unwrap_or(&self.row.peer)).to_owned()
    }

    /// The ids that its sender has chosen.
    fn ids(&self) -> Vec<String> {
        let id = self.element.value("id").map(String::from);
        id.into_iter()
            .chain(self.id_in("origin-id", ns::STANZA_ID))
            .collect()
    }

    fn occupant_id(&self) -> Option<String> {
        self.id_in("occupant-id", ns::OCCUPANT_ID)
    }

    fn real_jid(&self) -> Option<String> {
        let sender = self.children.iter().find(|it| it.is("x", ns::MUC_USER))?;
        Some(bare(&sender.child("item")?.value("jid")?).to_owned())
    }

    fn id_in(&self, name: &str, namespace: &str) -> Option<String> {
        let child = self.children.iter().find(|it| it.is(name, namespace))?;
        child.value("id").map(String::from)
    }
}

fn bare(jid: &str) -> &str {
    jid.split_once('/').map_or(jid, |(bare, _)| bare)
}

const MAX_UNREAD: u32 = 100;
/// In a large room, each message is followed by the markers of its readers.
const MAX_ROWS: usize = 5000;
