//! Stanzas that wait in several queues at once, because everybody in a room gets them.
//!
//! The queues share one text. Each session counts the text towards its own limits; otherwise a peer
//! that reads nothing could keep any number of texts in memory. For
//! [`Limits::state_bytes`](crate::router::Limits::state_bytes) the text counts once, since it is in
//! memory once; otherwise one message to a large room could fill the state.

use std::collections::hash_map::Entry;
use std::hash::{BuildHasherDefault, Hasher};

use super::item::Item;
use crate::router::checksum::checksum_numbers;
use crate::stanza::{Kind, RoutedStanza};

/// The number of texts for which memory is kept however few wait.
const KEPT_CAPACITY: usize = 256;

/// The text of an item that other queues may have too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SharedText {
    /// The position in the log, which is the same in all queues.
    pub(crate) position: (u64, u32),
    pub(crate) bytes: u64,
    /// The bytes that each item with this text counts for in addition.
    pub(crate) overhead: u64,
}

/// In how many queues each shared text waits. Follows from the queues.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Copies {
    queues: ByPosition,
    bytes: u64,
}

/// Each copy looks its text up when it enters a queue, and again when it leaves.
#[expect(clippy::disallowed_types, reason = "nothing iterates over it")]
type ByPosition =
    std::collections::HashMap<(u64, u32), Waiting, BuildHasherDefault<PositionHasher>>;

#[derive(Debug, Clone, PartialEq, Eq)]
struct Waiting {
    count: u32,
    /// The text, if it is a presence. Those of occupants enter further queues later.
    presence: Option<RoutedStanza>,
}

impl Copies {
    /// The bytes that all shared texts count for in the state.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The number of items that have the text.
    pub(crate) fn count(&self, position: (u64, u32)) -> u32 {
        self.queues.get(&position).map_or(0, |it| it.count)
    }

    /// The presence that waits with this position in some queue.
    pub(crate) fn presence(&self, position: (u64, u32)) -> Option<&RoutedStanza> {
        self.queues.get(&position)?.presence.as_ref()
    }

    /// Notes that an item entered a queue. Returns the bytes of it that are counted already.
    pub(crate) fn add(&mut self, item: &Item) -> u64 {
        let Some(text) = item.shared_text() else {
            return 0;
        };
        let Waiting { count, .. } = self.queues.entry(text.position).or_insert_with(|| Waiting {
            count: 0,
            presence: (item.stanza.kind == Kind::Presence).then(|| item.stanza.clone()),
        });
        *count += 1;
        let known = if *count > 1 { text.bytes } else { 0 };
        self.bytes += item.cost() - known;
        known
    }

    /// Notes that texts left a queue. Returns the bytes of them that still wait elsewhere.
    pub(crate) fn remove(&mut self, texts: &[SharedText]) -> u64 {
        let mut stay = 0;
        for text in texts {
            self.bytes -= text.overhead;
            match self.queues.entry(text.position) {
                Entry::Occupied(mut waiting) if waiting.get().count > 1 => {
                    waiting.get_mut().count -= 1;
                    stay += text.bytes;
                }
                Entry::Occupied(last) => {
                    last.remove();
                    self.bytes -= text.bytes;
                }
                Entry::Vacant(_) => self.bytes -= text.bytes,
            }
        }

        // A burst does not keep its memory for ever.
        let needed = self.queues.len().max(KEPT_CAPACITY);
        if needed < self.queues.capacity() / 4 {
            self.queues.shrink_to(2 * needed);
        }
        stay
    }
}

/// The log assigns the positions, so their hash needs no secret key.
#[derive(Default)]
struct PositionHasher(u64);

impl Hasher for PositionHasher {
    fn write(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            self.write_u64(byte.into());
        }
    }

    fn write_u32(&mut self, number: u32) {
        self.write_u64(number.into());
    }

    fn write_u64(&mut self, number: u64) {
        self.0 = checksum_numbers([self.0, number]);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
