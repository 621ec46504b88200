//! Makes streams take turns if their commands cause many stanzas in large rooms.
//!
//! A node does nothing else while it applies an entry. One entry has space for hundreds of
//! messages, and in a room of a thousand occupants these would take so long that other members
//! declare the node down. So the commands of one node that are not applied yet may together cause
//! at most [`FAN_OUT`] stanzas ([`Router::fan_out`](xmpp_core::router::Router::fan_out)). A stream
//! whose next command would exceed that waits for its turn, and is not read meanwhile. A command
//! that exceeds it by itself is under way alone. Nothing is refused, and other streams do not wait.
//!
//! Rooms take turns too: of the streams that wait for one room, only the first stands in the node's
//! line. So somebody who enters a small conference does not wait behind the hundreds who enter a
//! large one. Their presences get only half of [`FAN_OUT`], so other rooms usually find space at
//! once, and fewer deliveries precede theirs.

use std::collections::HashMap;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use tokio::sync::{Mutex, Semaphore};
use xmpp_core::stanza::Kind;
use xmpp_replication::meter::{Claim, Permits};
use xmpp_replication::proposals::FAN_OUT;

use super::flood::Flood;

/// A command with this fan-out or less needs no turn: the size of an entry bounds it well enough.
const SMALL: usize = 32;
/// The rooms share so many lines by a hash of their JIDs, so that no line has to be made or
/// forgotten.
const LINES: usize = 1024;
/// The part of [`FAN_OUT`] that the presences of one room can have.
const PRESENCES: usize = FAN_OUT / 2;

/// What is left of [`FAN_OUT`], and who waits for it.
#[derive(Debug)]
pub struct Turns {
    left: Arc<Semaphore>,
    lines: Box<[Line]>,
    /// What authors without a session have sent to each room.
    pub(super) floods: parking_lot::Mutex<HashMap<String, Flood>>,
}

#[derive(Debug)]
struct Line {
    first: Mutex<()>,
    presences: Arc<Semaphore>,
}

impl Default for Turns {
    fn default() -> Self {
        let line = |_| Line {
            first: Mutex::default(),
            presences: Arc::new(Semaphore::new(PRESENCES)),
        };
        Self {
            left: Arc::new(Semaphore::new(FAN_OUT)),
            lines: (0..LINES).map(line).collect(),
            floods: parking_lot::Mutex::default(),
        }
    }
}

impl Turns {
    /// Waits for a part of [`FAN_OUT`], if the command needs one.
    async fn acquire(self: Arc<Self>, line: usize, kind: Kind, fan_out: usize) -> Permits {
        let line = &self.lines[line];
        let mut permits = Permits::default();
        if !is_large(fan_out) {
            return permits;
        }

        let take = |window: &Arc<Semaphore>, size: usize| {
            Arc::clone(window).acquire_many_owned(fan_out.min(size) as u32)
        };
        if kind == Kind::Presence {
            permits.extend(take(&line.presences, PRESENCES).await.ok());
        }
        let _first = line.first.lock().await;
        permits.extend(take(&self.left, FAN_OUT).await.ok());
        permits
    }
}

pub(super) const fn is_large(fan_out: usize) -> bool {
    fan_out > SMALL
}

/// Whether a stream may propose its next command.
pub(crate) enum Turn {
    /// It may.
    Now(Permits),
    /// Other streams, or its own earlier commands, come first.
    Later(BoxFuture<'static, Permits>),
}

impl Default for Turn {
    fn default() -> Self {
        Self::Now(Permits::default())
    }
}

impl Turn {
    /// Gets in line for a command in a room, and for the `claim` of its sender; `None` if it needs
    /// no turn.
    pub(super) fn ask(
        turns: &Arc<Turns>,
        room: &str,
        kind: Kind,
        fan_out: usize,
        claim: Option<Claim>,
    ) -> Option<Self> {
        if !is_large(fan_out)
            && let Some(permits) = claim.as_ref()?.try_acquire()
        {
            return Some(Self::Now(permits));
        }

        let turns = Arc::clone(turns);
        let line = crc32fast::hash(room.as_bytes()) as usize % LINES;
        let room = move || Arc::clone(&turns).acquire(line, kind, fan_out);
        let mut permits = match claim {
            Some(claim) => claim.acquire(line, room).boxed(),
            None => room().boxed(),
        };
        Some(
            (&mut permits)
                .now_or_never()
                .map_or_else(|| Self::Later(permits), Self::Now),
        )
    }

    pub(crate) fn is_later(&self) -> bool {
        matches!(self, Self::Later(_))
    }

    /// Waits for the turn. Cancel-safe: the stream keeps its place in the line.
    pub(crate) async fn come(&mut self) {
        if let Self::Later(share) = self {
            *self = Self::Now(share.await);
        }
    }

    /// Ends the turn, or the wait for it.
    pub(crate) fn take(&mut self) -> Permits {
        match std::mem::take(self) {
            Self::Now(permits) => permits,
            Self::Later(_) => Permits::default(),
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
        let large =
            |stanzas| Turn::ask(&turns, "hall", Kind::Message, stanzas, None).expect("large");
        let mut first = large(1000);
        let mut huge = large(10 * FAN_OUT);
        assert!(comes(&mut first) && !comes(&mut huge));
        let mut last = large(1000);
        assert!(
            !comes(&mut last) && Turn::ask(&turns, "hall", Kind::Message, SMALL, None).is_none()
        );
        drop(first.take());
        assert!(!comes(&mut last) && comes(&mut huge));
        drop(huge);
        assert!(comes(&mut last));
    }

    #[test]
    fn a_crowd_that_enters_leaves_space_for_other_rooms_and_for_messages() {
        let turns = Arc::default();
        let ask = |room, kind| Turn::ask(&turns, room, kind, 1000, None).expect("large");
        let crowd = ["hall"; 100].map(|room| ask(room, Kind::Presence));
        assert_eq!(crowd.iter().filter(|it| !it.is_later()).count(), 2);

        let others = [ask("office", Kind::Presence), ask("hall", Kind::Message)];
        assert!(!others.iter().any(Turn::is_later));
    }

    #[test]
    fn another_room_waits_behind_one_of_a_crowd() {
        let turns = Arc::default();
        let wait = |room| {
            let mut turn = Turn::ask(&turns, room, Kind::Message, FAN_OUT, None).expect("large");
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
