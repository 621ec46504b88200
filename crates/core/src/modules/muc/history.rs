//! The last messages of a room, and which of them a newcomer wants to read (XEP-0045, 7.2.13 and
//! 7.2.14).

use std::collections::VecDeque;

use jiff::Timestamp;

use crate::jid::BareJid;
use crate::modules::erasure;
use crate::ns;
use crate::router::{Effects, Level, checksum_numbers};
use crate::stanza::RoutedStanza;
use crate::tag::Child;
use crate::xml::element;

/// The most messages that a room keeps.
pub(crate) const MAX_HISTORY_MESSAGES: usize = 50;
/// The most bytes of the messages that a room keeps.
pub(crate) const MAX_HISTORY_BYTES: u64 = 64 << 10;
/// The bytes that a message counts for in addition to its text.
const OVERHEAD: u64 = 96;

/// A message that was said in a room, as its occupants got it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HistoryEntry {
    pub(crate) stanza: RoutedStanza,
    /// When the message was said, in milliseconds since 1970.
    pub(crate) stamp: u64,
    /// The message's position in the log, which determines its text.
    pub(crate) position: (u64, u32),
}

impl HistoryEntry {
    pub(super) fn cost(&self) -> u64 {
        self.stanza.bytes.len() as u64 + OVERHEAD
    }

    pub(super) fn checksum(&self) -> u64 {
        let (index, offset) = self.position;
        checksum_numbers([index, u64::from(offset), self.stamp, self.cost()])
    }

    /// The message for somebody who was not there when it was said (XEP-0203).
    pub(super) fn with_delay(&self, room: BareJid<'_>) -> RoutedStanza {
        let stamp = i64::try_from(self.stamp).ok();
        let stamp = stamp.and_then(|stamp| Timestamp::from_millisecond(stamp).ok());
        let delay = element("delay")
            .ns(ns::DELAY)
            .attr("from", room)
            .attr("stamp", format_args!("{:.3}", stamp.unwrap_or_default()));
        self.stanza.with(None, &delay.empty())
    }
}

/// The last messages of a room, in the order in which they were said. After a wrong clock, that is
/// not the order of their times.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct History {
    entries: VecDeque<HistoryEntry>,
    bytes: u64,
}

impl History {
    /// The bytes that all messages count for.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn checksum(&self) -> u64 {
        let sum = |sum: u64, entry: &HistoryEntry| checksum_numbers([sum, entry.checksum()]);
        self.entries.iter().fold(0, sum)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &HistoryEntry> {
        self.entries.iter()
    }

    /// Adds a message. The oldest ones make space for it.
    pub(crate) fn push(&mut self, entry: HistoryEntry) {
        self.push_within(entry, MAX_HISTORY_BYTES);
    }

    /// Adds a message, and drops the oldest ones until the history fits into this many bytes.
    pub(super) fn push_within(&mut self, entry: HistoryEntry, max: u64) {
        if entry.cost() > max {
            return;
        }
        self.bytes += entry.cost();
        self.entries.push_back(entry);
        while self.entries.len() > MAX_HISTORY_MESSAGES || self.bytes > max {
            let oldest = self.entries.pop_front();
            self.bytes -= oldest.map_or(0, |oldest| oldest.cost());
        }
    }

    pub(super) fn retain(&mut self, is_kept: impl Fn(&HistoryEntry) -> bool) {
        self.entries.retain(is_kept);
        self.bytes = self.entries.iter().map(HistoryEntry::cost).sum();
    }

    /// Whether a newcomer also wants messages up to this time, which are not in memory.
    pub(super) fn lacks(&self, by: &HistoryRequest, time: u64) -> bool {
        let later = self.entries.iter().filter(|it| it.stamp > time);
        let bytes: usize = later.clone().map(|it| it.stanza.bytes.len()).sum();
        time >= by.since
            && later.count() < by.messages.min(MAX_HISTORY_MESSAGES)
            && bytes < by.characters
    }

    /// The messages that a newcomer asked for.
    pub(super) fn wanted(
        &self,
        level: Level,
        by: &HistoryRequest,
    ) -> impl Iterator<Item = &HistoryEntry> {
        let is_recent = |entry: &&HistoryEntry| entry.stamp >= by.since;
        let newest = self.entries.iter().rev();
        let searched = newest.take_while(|it| level >= Level::UNSORTED_HISTORY || is_recent(it));

        let mut bytes = 0;
        let recent = searched.filter(is_recent).take(by.messages);
        let fitting = recent.take_while(|entry| {
            bytes += entry.stanza.bytes.len();
            bytes <= by.characters
        });
        Vec::from_iter(fitting).into_iter().rev()
    }
}

/// What a newcomer wants to read of the history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct HistoryRequest {
    messages: usize,
    /// The most characters. They are counted in bytes, so the newcomer may get fewer.
    characters: usize,
    /// The earliest time, in milliseconds since 1970.
    since: u64,
}

impl From<HistoryRequest> for (usize, usize, u64) {
    fn from(wanted: HistoryRequest) -> Self {
        (wanted.messages, wanted.characters, wanted.since)
    }
}

impl From<(usize, usize, u64)> for HistoryRequest {
    fn from((messages, characters, since): (usize, usize, u64)) -> Self {
        Self {
            messages,
            characters,
            since,
        }
    }
}

impl HistoryRequest {
    /// Reads `<x xmlns='http://jabber.org/protocol/muc'/>`. Without a request, or where one cannot
    /// be read, the newcomer gets all that is in service.
    pub(super) fn read(x: &Child<'_>, cx: &Effects<'_>, room: BareJid<'_>) -> Self {
        let now = cx.now();
        let asked = x.child("history");
        let attribute = |name: &str| asked.as_ref()?.value(name);
        let number = |name: &str| attribute(name)?.parse::<usize>().ok();
        let seconds = number("seconds").map(|seconds| (seconds as u64).saturating_mul(1000));
        let seconds = seconds.map_or(0, |before| now.saturating_sub(before));
        let since = attribute("since").and_then(|since| since.parse::<Timestamp>().ok());
        let since = since.map_or(0, |since| since.as_millisecond().max(0).cast_unsigned());
        Self {
            messages: number("maxstanzas").unwrap_or(usize::MAX),
            characters: number("maxchars").unwrap_or(usize::MAX),
            since: seconds
                .max(since)
                .max(erasure::hidden_before(cx, room, now)),
        }
    }
}
