//! One page of a user's conversations, newest first. Has no side effects.
//!
//! The router knows the time of each room's last message, so only the rooms of the page are read.
//! Direct chats come from a scan of the user's archive, which ends when the page is certain.
//!
//! Bounds: a page ends early after a scan of [`MAX_SCAN_ROWS`] rows, or after [`MAX_ROWS`] rows or
//! [`MAX_CANDIDATES`] conversations in all.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use super::listed::Listed;
use super::reader::Reader;
use super::scan::Scan;
use super::tally::Tally;
use super::{Conversation, Markers, collection};
use crate::jid::{BareJid, Jid};
use crate::modules::archive::activity;
use crate::modules::store::{Page, Query, RowId};
use crate::modules::{muc, pep};
use crate::router::Router;

/// The work for one page. The caller answers each [`Self::query`] with [`Self::read`].
pub struct Listing {
    user: Jid,
    markers: Markers,
    limit: usize,
    /// Where the previous page has ended.
    start: Option<Position>,
    /// All conversations down to here have been examined.
    end: Option<Position>,
    scan: Scan,
    /// `None` for the first page.
    listed: Option<Listed>,
    candidates: BTreeSet<Position>,
    reader: Option<Reader>,
    examined: usize,
    rows: usize,
    found: Vec<Conversation>,
}

/// A place in the list. It names no row, so it stays valid when messages expire.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    pub(super) time: u64,
    pub(super) with: String,
}

impl Listing {
    /// Up to `limit` conversations that are older than `start`. Rooms are included if `covers`
    /// accepts their domain.
    pub fn page(
        router: &Router,
        user: &Jid,
        markers: Markers,
        (start, limit): (Option<Position>, usize),
        covers: &dyn Fn(&str) -> bool,
    ) -> Self {
        let archive = collection(router, user, user.as_str());
        Self {
            scan: Scan::new(
                archive,
                start.as_ref().map_or(u64::MAX, Position::next_time),
            ),
            listed: archive
                .zip(start.clone())
                .map(|(archive, start)| Listed::new(archive, start)),
            candidates: newest_rooms(router, user, start.as_ref(), covers),
            start,
            limit,
            ..Self::empty(user, markers)
        }
    }

    /// Only the conversation with this [address](super::address).
    pub fn one(router: &Router, user: &Jid, markers: Markers, with: &str) -> Self {
        let mut listing = Self::empty(user, markers);
        listing.reader = listing.reader_for(router, with);
        listing
    }

    /// What the store must answer next; `None` when the page is complete.
    pub fn query(&mut self, router: &Router) -> Option<Query> {
        loop {
            if let Some(reader) = self.reader.take() {
                if self.was_listed(&reader.tally) {
                    if let Some(listed) = &mut self.listed {
                        listed.note_wasted_query();
                    }
                } else if let Some(query) = reader.query().cloned() {
                    self.reader = Some(reader);
                    return Some(query);
                } else {
                    self.found.extend(reader.tally.finish(reader.collection));
                }
            }

            if self.found.len() >= self.limit
                || self.examined >= MAX_CANDIDATES
                || self.rows >= MAX_ROWS
            {
                return None;
            }
            if let Some(query) = self.listed.as_ref().and_then(Listed::query) {
                return Some(query.clone());
            }
            if self.scans_on() {
                return self.scan.query.clone();
            }
            if !self
                .candidates
                .last()
                .is_some_and(|it| self.scan.has_passed(it))
            {
                self.end = Some(Position::above(self.scan.time));
                return None;
            }

            let next = self.candidates.pop_last()?;
            self.examined += 1;
            self.reader = self.reader_for(router, &next.with);
            self.end = Some(next);
        }
    }

    /// Takes the answer to the last query. It is empty if that query named an expired row.
    pub fn read(&mut self, router: &Router, page: Page) {
        if let Some(reader) = &mut self.reader {
            self.rows += page.rows.len();
            return reader.read(router, page);
        }

        if let Some(listed) = self.listed.as_mut().filter(|it| it.query().is_some()) {
            let chats = listed.read(router, &page);
            self.candidates.retain(|it| !chats.contains(&it.with));
            for with in chats {
                self.scan.skip(with);
            }
            return;
        }

        let mut found = self.scan.read(router, &self.user, &self.markers, &page);
        found.retain(|it| self.start.as_ref().is_none_or(|start| it < start));
        self.candidates.extend(found);
    }

    /// The conversations, and the start of the next page if there may be one.
    pub fn finish(self) -> (Vec<Conversation>, Option<Position>) {
        let has_more = self.scan.query.is_some() || !self.candidates.is_empty();
        (self.found, self.end.filter(|_| has_more))
    }

    fn empty(user: &Jid, markers: Markers) -> Self {
        Self {
            user: user.clone(),
            markers,
            limit: 1,
            start: None,
            end: None,
            scan: Scan::default(),
            listed: None,
            candidates: BTreeSet::new(),
            reader: None,
            examined: 0,
            rows: 0,
            found: Vec::new(),
        }
    }

    fn scans_on(&self) -> bool {
        // The next page must begin at an earlier time, however many rows have the same one.
        let has_advanced = self
            .start
            .as_ref()
            .is_none_or(|it| self.scan.time < it.next_time());
        if self.scan.query.is_none() || self.scan.rows >= MAX_SCAN_ROWS && has_advanced {
            return false;
        }

        let missing = self.limit - self.found.len();
        let newest = self.candidates.iter().rev().take(missing);
        let certain: Vec<_> = newest.filter(|it| self.scan.has_passed(it)).collect();
        certain.len() < missing || self.start.is_none() && self.scan.is_dense(&certain)
    }

    fn reader_for(&mut self, router: &Router, with: &str) -> Option<Reader> {
        let collection = collection(router, &self.user, with)?;

        // The scan for a later page has missed the newer markers and corrections.
        let scanned = self.scan.hand_over(router, with, collection);
        scanned.filter(|_| self.start.is_none()).or_else(|| {
            let tally = Tally::new(router, &self.user, with, &self.markers);
            Some(Reader::new(router, tally, collection, &[]))
        })
    }

    /// Whether a direct chat has a newer message, which belongs to an earlier page.
    fn was_listed(&self, tally: &Tally) -> bool {
        let known = self.start.as_ref().zip(tally.time());
        !tally.is_room() && known.is_some_and(|(start, time)| !start.exceeds(time, &tally.with))
    }
}

impl Position {
    /// The place before all conversations of this time.
    const fn above(time: u64) -> Self {
        Self {
            time: time.saturating_add(1),
            with: String::new(),
        }
    }

    /// The latest time of a conversation that follows.
    fn next_time(&self) -> u64 {
        self.time.saturating_sub(self.with.is_empty().into())
    }

    pub(super) fn exceeds(&self, time: u64, with: &str) -> bool {
        (time, with) < (self.time, self.with.as_str())
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}:{}", self.time, self.with)
    }
}

impl FromStr for Position {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (time, with) = text.split_once(':').ok_or(())?;
        let time = u64::from_str_radix(time, 16).ok();
        Ok(Self {
            time: time.filter(|it| *it <= RowId::ANY_TIME).ok_or(())?,
            with: with.to_owned(),
        })
    }
}

/// The user's newest rooms after `start`: one more than a page examines, so that it knows of the
/// next page.
fn newest_rooms(
    router: &Router,
    user: &Jid,
    start: Option<&Position>,
    covers: &dyn Fn(&str) -> bool,
) -> BTreeSet<Position> {
    let bookmarked = user.entity().map(|it| pep::bookmarks::rooms(router, it));
    let bookmarked = bookmarked.unwrap_or_default();
    let mut all: Vec<&str> = bookmarked.iter().map(AsRef::as_ref).collect();
    all.extend(muc::affiliations_of(router, user.as_str()).map(Jid::as_str));

    let mut rooms: Vec<(u64, &str)> = all
        .into_iter()
        .filter_map(|room| Some((activity::last_message(router, room)?, room)))
        .filter(|(time, room)| start.is_none_or(|it| it.exceeds(*time, room)))
        .collect();
    rooms.sort_unstable();
    rooms.dedup();

    let is_open =
        |room: BareJid<'_>| covers(room.domain()) && muc::may_read(router, user, room).is_ok();
    rooms
        .into_iter()
        .rev()
        .filter(|(_, room)| BareJid::of(room).is_some_and(is_open))
        .take(MAX_CANDIDATES + 1)
        .map(|(time, room)| Position {
            time,
            with: room.to_owned(),
        })
        .collect()
}

const MAX_SCAN_ROWS: usize = 5000;
const MAX_ROWS: usize = 20_000;
const MAX_CANDIDATES: usize = 300;
