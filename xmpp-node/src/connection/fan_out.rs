//! Makes streams take turns if their commands cause many stanzas in large rooms.
//!
//! A node does nothing else while it applies an entry. One entry has space for hundreds of
//! messages, and in a room of a thousand occupants these would take so long that other members
//! declare the node down. So the commands of one node that are not applied yet may together cause
//! at most [`FAN_OUT`] stanzas ([`Router::fan_out`](xmpp_core::router::Router::fan_out)). A stream
//! whose next command would exceed that waits for its turn, and is not read meanwhile. A command
//! that exceeds it by itself is under way alone. Nothing is refused, and other streams do not wait.
//!
//! Rooms take turns too: of the streams that wait for one room, only the first stands in the node's line. So somebody who enters a
//! small conference does not wait behind the hundreds who enter a large one.

use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore};

use crate::proposals::FAN_OUT;

/// A command with this fan-out or less needs no turn: the size of an entry bounds it well enough.
const SMALL: usize = 32;
/// The rooms share so many lines by a hash of their JIDs, so that no line has to be made or forgotten.
const LINES: usize = 1024;

/// What is left of [`FAN_OUT`], and who waits for it.
#[derive(Debug)]
pub struct Turns {
    left: Arc<Semaphore>,
    lines: Box<[Mutex<()>]>,
}

impl Default for Turns {
    fn default() -> Self {
        Self {
            left: Arc::new(Semaphore::new(FAN_OUT)),
            lines: (0..LINES).map(|_| Mutex::default()).collect(),
        }
    }
}

/// A part of [`FAN_OUT`], which is kept until its command is applied.
pub(super) type Share = Option<OwnedSemaphorePermit>;

/// Whether a stream may propose its next command.
pub(super) enum Turn {
    /// It may.
    Now(Share),
    /// Other streams come first.
    Later(BoxFuture<'static, Share>),
}

impl Turn {
    /// Gets in line for a command in a room; `None` if it needs no turn.
    pub(super) fn ask(turns: &Arc<Turns>, room: &str, fan_out: usize) -> Option<Self> {
        if fan_out <= SMALL {
            return None;
        }
        let part = fan_out.min(FAN_OUT) as u32;
        if let Ok(share) = Arc::clone(&turns.left).try_acquire_many_owned(part) {
            return Some(Self::Now(Some(share)));
        }
        let line = crc32fast::hash(room.as_bytes()) as usize % LINES;
        let turns = Arc::clone(turns);
        let share = async move {
            let _first = turns.lines[line].lock().await;
            Arc::clone(&turns.left).acquire_many_owned(part).await.ok()
        };
        Some(Self::Later(share.boxed()))
    }

    pub(super) fn is_later(&self) -> bool {
        matches!(self, Self::Later(_))
    }

    /// Waits for the turn. Cancel-safe: the stream keeps its place in the line.
    pub(super) async fn come(&mut self) {
        if let Self::Later(share) = self {
            *self = Self::Now(share.await);
        }
    }

    /// Ends the turn, or the wait for it.
    pub(super) fn take(&mut self) -> Share {
        match std::mem::replace(self, Self::Now(None)) {
            Self::Now(share) => share,
            Self::Later(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn comes(turn: &mut Turn) -> bool {
        turn.come().now_or_never().is_some()
    }

    #[test]
    fn large_commands_wait_in_order_and_small_ones_never() {
        let turns = Arc::default();
        let large = |stanzas| Turn::ask(&turns, "hall", stanzas).expect("large");
        let (mut first, mut huge) = (large(1000), large(10 * FAN_OUT));
        assert!(comes(&mut first) && !comes(&mut huge));
        let mut last = large(1000);
        assert!(!comes(&mut last) && Turn::ask(&turns, "hall", SMALL).is_none());
        drop(first.take());
        assert!(!comes(&mut last) && comes(&mut huge));
        drop(huge);
        assert!(comes(&mut last));
    }

    #[test]
    fn another_room_waits_behind_one_of_a_crowd() {
        let turns = Arc::default();
        let wait = |room| {
            let mut turn = Turn::ask(&turns, room, FAN_OUT).expect("large");
            comes(&mut turn);
            turn
        };
        let [first, mut second, mut third] = ["hall"; 3].map(wait);
        let mut other = wait("office");
        drop(first);
        assert!(comes(&mut second) && !comes(&mut third));
        drop(second);
        assert!(!comes(&mut third) && comes(&mut other));
        drop(other);
        assert!(comes(&mut third));
    }
}
