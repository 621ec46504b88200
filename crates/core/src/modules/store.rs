//! The replicated side of the *store*, which holds what grows for years: messages, items of PEP,
//! and files. `apply` never reads it.
//!
//! - Modules append numbered [`Record`]s to the *journal*. Each node's store takes them in order,
//!   and remembers the last number, its *cursor*. The leader trims the journal up to what enough
//!   stores have synced. So each record is in the journal or in a store.
//! - A module that needs rows begins a [`Lookup`]. The node of the client that has asked reads a
//!   store and proposes the answer, which the module gets as [`Event::Answered`]. The first answer
//!   counts. Rows that a module only passes on to a client stay out of the log: see [`Deferred`].
//!   Rows that return to the state are fetched by [`load`].
//!
//! Bounds: the budget of this module bounds the journal. Lookups have bounds of their own, so that
//! they keep no message out: [`MAX_LOOKUPS`] and [`LOOKUP_LIMITS`].

mod access;
mod deferred;
pub mod disabled_chat;
mod eras;
mod loads;
mod owners;
mod unwritten;

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};
use siphasher::sip128::SipHasher24;
pub use xmpp_rules::rows::{
    Answer, Change, Collection, Content, Data, Failure, MAX_PAGE_ROWS, Model, PAGE_BYTES, Page,
    Query, Record, Row, RowId, era_of, id_time, time_of_day,
};

pub(super) use self::access::{
    append, append_if_spare, claim, has_space_for_file, is_on, last_row, look_up, new_collection,
    replace, reply, row_data, row_id, secret, within_quota,
};
pub(super) use self::deferred::defer;
pub use self::deferred::{Completion, Deferred, Rows, outline};
use self::disabled_chat::Selection;
pub(super) use self::eras::{admit, advance, time_of_day_at};
pub use self::eras::{era, first_kept};
pub(super) use self::loads::{load, loads};
pub use self::owners::Owners;
use crate::module::{Event, Module, Stored};
use crate::router::{
    Budget, ConfigureError, Digest, Effects, Level, Merged, Router, SessionId, checksum_numbers,
    levels,
};
use crate::stanza::{Kind, RoutedStanza};

/// The most lookups of one session. A client that starts asks for the avatars and keys of all its
/// contacts at once.
const MAX_LOOKUPS: usize = 1024;
/// The bytes that a lookup counts for, besides its request.
const LOOKUP_BYTES: u64 = 256;
/// The bytes of lookups that a session may always have, that it may have at most, and from which on
/// all may only have the first amount.
const LOOKUP_LIMITS: [u64; 3] = [32 << 10, 1 << 20, 16 << 20];

/// More records and collections than a lost majority can have had beyond its survivor.
const RECOVERY_SKIP: u64 = 1 << 32;

#[derive(Clone, Copy)]
pub(crate) struct Store(());

const THIS: Store = Store(());

/// The settings of the store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// A random number, which makes ids unpredictable.
    pub key: u128,
    /// Where the rows are, in a form that only nodes read; empty for the embedded store of each
    /// node.
    pub backend: Vec<u8>,
}

impl Settings {
    /// The command that drops the records up to this number, unless the rows have moved by then.
    pub fn trim(backend: &[u8], last: u64) -> Command {
        match backend {
            [] => Command::Trim(last),
            _ => Command::TrimFor(SipHasher24::new().hash(backend).as_u128(), last),
        }
    }
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Switches the store on, for ever, with this key. It has no effect on a cluster that has a
    /// store.
    Start(u128),
    /// Replaces [`Settings::backend`], if that still is the first of these.
    SetBackend(Vec<u8>, Vec<u8>),
    /// Drops the records up to this number from the journal, while [`Settings::backend`] is empty.
    Trim(u64),
    /// Ends the lookup of a session that has this number.
    Answer(SessionId, u64, Answer),
    /// As [`Self::Trim`], while [`Settings::backend`] has this hash. What one database has synced,
    /// the next one may lack.
    TrimFor(u128, u64),
    /// As [`Self::SetBackend`], for a database with this cursor. It is refused if the journal has
    /// dropped more.
    Switch(Vec<u8>, Vec<u8>, u64),
    /// As [`Self::Answer`], with the [`outline`] of a page whose rows the node keeps.
    Defer(SessionId, u64, Page),
}

levels!(Command {
    Start | SetBackend | Trim | Answer | TrimFor | Switch => Level::STORE,
    Defer => Level::DEFERRED_REPLIES,
});

/// A request of a client that waits for rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lookup {
    /// The session that has asked. Its node answers.
    pub session: SessionId,
    /// The cursor that a store needs to answer.
    pub cursor: u64,
    /// The rows that are wanted.
    pub query: Query,
    request: (u32, Data),
}

impl Lookup {
    /// The IQ of the client.
    pub(super) fn request(&self) -> RoutedStanza {
        RoutedStanza::restored(Kind::Iq, self.request.0, self.request.1.0.to_vec())
    }

    fn size(&self) -> u64 {
        LOOKUP_BYTES + 2 * self.request.1.0.len() as u64
    }
}

/// The journal, and the lookups that wait.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Journal {
    settings: Option<Settings>,
    trimmed: u64,
    last: u64,
    erased_at: u64,
    records: VecDeque<Record>,
    lookups: BTreeMap<(SessionId, u64), Lookup>,
    /// The last numbers that a collection and a lookup have got.
    counters: (u64, u64),
    /// The highest time in an id. The clock of a new leader may be behind.
    time: u64,
    bytes: u64,
    lookup_bytes: u64,
    checksum: u64,
    pub(crate) disabled_chat: Merged<Selection>,
    era_ends: eras::Ends,
}

/// The journal.
pub fn journal(router: &Router) -> &Journal {
    router.state(THIS)
}

/// How full the journal is.
pub fn budget(router: &Router) -> Budget {
    router.budget(THIS)
}

impl Journal {
    /// The settings; `None` if the cluster has no store.
    pub fn settings(&self) -> Option<&Settings> {
        self.settings.as_ref()
    }

    /// The number of the last record that was dropped. A store with a lower cursor has a gap.
    pub fn trimmed(&self) -> u64 {
        self.trimmed
    }

    /// The number of the last record. The first one is 1. After a recovery, many numbers are left
    /// out.
    pub fn last(&self) -> u64 {
        self.last
    }

    /// The index of the entry at which the journal last dropped the erasure of a whole collection,
    /// and with it the rows.
    pub fn erased_at(&self) -> u64 {
        self.erased_at
    }

    /// The time of day of the last id, in milliseconds since 1970.
    pub const fn last_time(&self) -> u64 {
        time_of_day(self.time)
    }

    /// The records after a cursor that the journal still has.
    pub fn after(&self, cursor: u64) -> impl Iterator<Item = &Record> {
        self.records
            .range(self.records.partition_point(|it| it.number <= cursor)..)
    }

    /// The lookups that wait, with their numbers.
    pub fn lookups(&self) -> impl ExactSizeIterator<Item = (u64, &Lookup)> {
        self.lookups
            .iter()
            .map(|((_, number), lookup)| (*number, lookup))
    }

    /// The number of the last lookup that has begun.
    pub fn lookups_begun(&self) -> u64 {
        self.counters.1
    }

    /// The sessions that have lookups.
    pub fn asking(&self) -> impl Iterator<Item = SessionId> {
        let first = self.lookups.keys().next();
        let next = |(session, _): &&(SessionId, u64)| {
            self.lookups
                .range((*session, u64::MAX)..)
                .next()
                .map(|(key, _)| key)
        };
        std::iter::successors(first, next).map(|(session, _)| *session)
    }

    /// The first lookup of a session that has a higher number than `after`, with its number.
    pub fn next_lookup(&self, session: SessionId, after: u64) -> Option<(u64, &Lookup)> {
        let mut later = self
            .lookups
            .range((session, after + 1)..=(session, u64::MAX));
        later.next().map(|((_, number), lookup)| (*number, lookup))
    }

    fn lookups_of(&self, session: SessionId) -> impl Iterator<Item = (u64, &Lookup)> {
        self.lookups
            .range((session, 0)..=(session, u64::MAX))
            .map(|((_, number), lookup)| (*number, lookup))
    }

    fn end_lookup(&mut self, session: SessionId, number: u64) -> Option<Lookup> {
        let lookup = self.lookups.remove(&(session, number))?;
        self.lookup_bytes -= lookup.size();
        Some(lookup)
    }
}

impl Stored for Journal {
    fn size(&self) -> u64 {
        self.bytes
    }

    fn checksum(&self) -> u64 {
        let (collections, lookups) = self.counters;
        self.settings.as_ref().map_or(0, |_| {
            checksum_numbers([
                self.trimmed,
                self.last,
                self.erased_at,
                collections,
                lookups,
                self.era_ends
                    .iter()
                    .fold(self.time, |sum, end| sum.wrapping_add(*end)),
                self.bytes,
                self.lookup_bytes,
                self.checksum,
            ])
        })
    }
}

impl Module for Store {
    const SINCE: Level = Level::STORE;
    const HAS_BUDGET: bool = true;
    const HAS_RESERVE: bool = true;

    type State = Journal;
    type User = ();
    type Session = ();
    type Command = Command;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Unavailable(session, None) | Event::RouteEnded(session) => {
                let numbers = journal(cx).lookups_of(session).map(|(number, _)| number);
                for number in numbers.collect::<Vec<_>>() {
                    end_lookup(cx, session, number);
                }
            }
            Event::BridgeGone(_) => end_orphans(cx),
            Event::Tick => eras::tick(cx),
            _ => {}
        }
    }

    fn session_of(command: &Command) -> Option<SessionId> {
        match command {
            Command::Answer(session, ..) | Command::Defer(session, ..) => Some(*session),
            _ => None,
        }
    }

    fn fallback(command: Command) -> Option<Command> {
        let (Command::Answer(session, number, _) | Command::Defer(session, number, _)) = command
        else {
            return None;
        };
        Some(Command::Answer(session, number, Err(Failure::Unavailable)))
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Start(_) if is_on(cx) => {}
            Command::Start(key) => {
                let backend = Vec::new();
                cx.change_state(THIS, |it| it.settings = Some(Settings { key, backend }));
                cx.emit(Event::StoreStarted);
            }
            Command::Switch(_, _, cursor) if cursor < journal(cx).trimmed => {
                return Err(ConfigureError::Changed);
            }
            Command::Trim(last) | Command::TrimFor(_, last)
                if journal(cx)
                    .settings
                    .as_ref()
                    .is_some_and(|it| Settings::trim(&it.backend, last) != command) => {}
            Command::SetBackend(expected, new) | Command::Switch(expected, new, _) => cx
                .change_state(THIS, |it| {
                    let settings = it.settings.as_mut().filter(|it| it.backend == expected);
                    settings
                        .map(|it| it.backend = new)
                        .ok_or(ConfigureError::Changed)
                })?,
            Command::Trim(last) | Command::TrimFor(_, last) => {
                end_orphans(cx);
                cx.change_usage(|it| it.journal.remove_through(last));
                let (index, _) = cx.position();
                cx.change_state(THIS, |it| {
                    it.trimmed = last.clamp(it.trimmed, it.last);
                    while let Some(record) = it.records.pop_front_if(|record| record.number <= last)
                    {
                        it.bytes -= record.size();
                        if let Change::EraseAll(_) = record.change {
                            it.erased_at = index;
                        }
                    }
                    // A backlog does not keep its memory.
                    it.records.shrink_to(2 * it.records.len() + 1024);
                });
            }
            Command::Answer(session, number, answer) => {
                if let Some(lookup) = end_lookup(cx, session, number) {
                    let event = match lookup.is_load() {
                        true => Event::Loaded(&lookup, &answer),
                        false => Event::Answered(&lookup, &answer),
                    };
                    continue_lookup(cx, &lookup, event);
                }
            }
            // The lookup stays, so its node answers it again.
            Command::Defer(session, ..) if !deferred::may_defer(cx, session) => {}
            Command::Defer(session, number, outline) => {
                if let Some(lookup) = end_lookup(cx, session, number) {
                    let event = Event::Deferred(&lookup, number, &outline);
                    continue_lookup(cx, &lookup, event);
                }
            }
        }
        Ok(())
    }

    fn digest_configuration(journal: &Journal, digest: &mut Digest) {
        journal.settings.iter().for_each(|it| digest.add(it));
    }
}

/// The cluster goes on with one copy of the state. A store may have later records, so their numbers
/// and collections are not used again.
pub(crate) fn skip_ahead(cx: &mut Effects<'_>) {
    if is_on(cx) {
        cx.change_state(THIS, |it| {
            it.last += RECOVERY_SKIP;
            it.counters.0 += RECOVERY_SKIP;
        });
    }
}

/// Ends the lookups of sessions that have ended. No event tells of the end of one session of a
/// shared bridge.
fn end_orphans(cx: &mut Effects<'_>) {
    let all = journal(cx).lookups.keys().copied();
    for (session, number) in all
        .filter(|(session, _)| cx.session(*session).is_none())
        .collect::<Vec<_>>()
    {
        end_lookup(cx, session, number);
    }
}

/// Announces the answer to a lookup, at the expense of whoever has asked.
fn continue_lookup(cx: &mut Effects<'_>, lookup: &Lookup, event: Event<'_>) {
    cx.on_behalf_of(lookup.session, |cx| {
        if !lookup.is_load() && cx.is_route(lookup.session) {
            cx.identify_contact(&lookup.request());
        }
        cx.emit(event);
    });
}

fn end_lookup(cx: &mut Effects<'_>, session: SessionId, number: u64) -> Option<Lookup> {
    let lookup = cx.change_state(THIS, |it| it.end_lookup(session, number))?;
    cx.change_usage(|it| it.lookups.remove(number));
    Some(lookup)
}
