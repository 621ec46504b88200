//! Limits the commands in flight that cause many stanzas in large rooms.
//!
//! A node does nothing else while it applies an entry. One entry has space for hundreds of
//! messages, and in a room of a thousand occupants these would take so long that other members
//! declare the node down. So the commands of one node that are not applied yet may together cause
//! at most [`MAX_FAN_OUT`] stanzas ([`Router::fan_out`](xmpp_core::router::Router::fan_out)). A
//! stream whose next command would exceed that waits for a [`Reservation`], and is not read
//! meanwhile. A command that exceeds it by itself is under way alone. Nothing is refused, and other
//! streams do not wait.
//!
//! Rooms are served fairly: of the streams that wait for one room, only the first is in the node's
//! queue. So somebody who enters a small conference does not wait behind the hundreds who enter a
//! large one. Their presences get only half of [`MAX_FAN_OUT`], so other rooms usually find space
//! at once, and fewer deliveries precede theirs.

use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use tokio::sync::{Mutex, Semaphore};
use xmpp_base::system::HashMap;
use xmpp_core::stanza::Kind;
use xmpp_replication::meter::{Claim, Permits};
use xmpp_replication::proposals::MAX_FAN_OUT;

use super::flood::Flood;

/// A command with this fan-out or less needs no reservation: the size of an entry bounds it well
/// enough.
const SMALL_FAN_OUT: usize = 32;
/// The rooms share this many queues by a hash of their JIDs, so that no queue has to be created or
/// removed.
const QUEUES: usize = 1024;
/// The part of [`MAX_FAN_OUT`] that the presences of one room can have.
const MAX_PRESENCE_FAN_OUT: usize = MAX_FAN_OUT / 2;

/// What is left of [`MAX_FAN_OUT`], and who waits for it.
#[derive(Debug)]
pub struct FanOutLimiter {
    available: Arc<Semaphore>,
    queues: Box<[RoomQueue]>,
    /// What authors without a session have sent to each room.
    pub(super) floods: parking_lot::Mutex<HashMap<String, Flood>>,
}

#[derive(Debug)]
struct RoomQueue {
    first: Mutex<()>,
    presences: Arc<Semaphore>,
}

impl Default for FanOutLimiter {
    fn default() -> Self {
        let queue = |_| RoomQueue {
            first: Mutex::default(),
            presences: Arc::new(Semaphore::new(MAX_PRESENCE_FAN_OUT)),
        };
        Self {
            available: Arc::new(Semaphore::new(MAX_FAN_OUT)),
            queues: (0..QUEUES).map(queue).collect(),
            floods: parking_lot::Mutex::default(),
        }
    }
}

impl FanOutLimiter {
    /// Waits for a part of [`MAX_FAN_OUT`], if the command needs one.
    async fn acquire(self: Arc<Self>, queue: usize, kind: Kind, fan_out: usize) -> Permits {
        let queue = &self.queues[queue];
        let mut permits = Permits::default();
        if !is_large(fan_out) {
            return permits;
        }

        let take = |window: &Arc<Semaphore>, size: usize| {
            Arc::clone(window).acquire_many_owned(fan_out.min(size) as u32)
        };
        if kind == Kind::Presence {
            permits.extend(take(&queue.presences, MAX_PRESENCE_FAN_OUT).await.ok());
        }
        let _first = queue.first.lock().await;
        permits.extend(take(&self.available, MAX_FAN_OUT).await.ok());
        permits
    }
}

pub(super) const fn is_large(fan_out: usize) -> bool {
    fan_out > SMALL_FAN_OUT
}

/// The permits that a stream needs before it proposes its next command.
pub(crate) enum Reservation {
    /// The stream holds them.
    Granted(Permits),
    /// Other streams, or its own earlier commands, come first.
    Pending(BoxFuture<'static, Permits>),
}

impl Default for Reservation {
    fn default() -> Self {
        Self::Granted(Permits::default())
    }
}

impl Reservation {
    /// Requests permits for a command in a room, and for the `claim` of its sender; `None` if it
    /// needs no reservation.
    pub(super) fn request(
        limiter: &Arc<FanOutLimiter>,
        room: &str,
        kind: Kind,
        fan_out: usize,
        claim: Option<Claim>,
    ) -> Option<Self> {
        if !is_large(fan_out)
            && let Some(permits) = claim.as_ref()?.try_acquire()
        {
            return Some(Self::Granted(permits));
        }

        let limiter = Arc::clone(limiter);
        let queue = crc32fast::hash(room.as_bytes()) as usize % QUEUES;
        let room = move || Arc::clone(&limiter).acquire(queue, kind, fan_out);
        let mut permits = match claim {
            Some(claim) => claim.acquire(queue, room).boxed(),
            None => room().boxed(),
        };
        Some(
            (&mut permits)
                .now_or_never()
                .map_or_else(|| Self::Pending(permits), Self::Granted),
        )
    }

    pub(crate) fn is_pending(&self) -> bool {
        matches!(self, Self::Pending(_))
    }

    /// Waits until the permits are granted. Cancel-safe: the stream keeps its position in the
    /// queue.
    pub(crate) async fn wait(&mut self) {
        if let Self::Pending(share) = self {
            *self = Self::Granted(share.await);
        }
    }

    /// Takes the granted permits, or cancels the request for them.
    pub(crate) fn take(&mut self) -> Permits {
        match std::mem::take(self) {
            Self::Granted(permits) => permits,
            Self::Pending(_) => Permits::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_granted(reservation: &mut Reservation) -> bool {
        reservation.wait().now_or_never().is_some()
    }

    #[test]
    fn large_commands_wait_in_order_and_small_ones_never() {
        let limiter = Arc::default();
        let large = |stanzas| {
            Reservation::request(&limiter, "hall", Kind::Message, stanzas, None).expect("large")
        };
        let mut first = large(1000);
        let mut huge = large(10 * MAX_FAN_OUT);
        assert!(is_granted(&mut first) && !is_granted(&mut huge));
        let mut last = large(1000);
        assert!(
            !is_granted(&mut last)
                && Reservation::request(&limiter, "hall", Kind::Message, SMALL_FAN_OUT, None)
                    .is_none()
        );
        drop(first.take());
        assert!(!is_granted(&mut last) && is_granted(&mut huge));
        drop(huge);
        assert!(is_granted(&mut last));
    }

    #[test]
    fn a_crowd_that_enters_leaves_space_for_other_rooms_and_for_messages() {
        let limiter = Arc::default();
        let ask =
            |room, kind| Reservation::request(&limiter, room, kind, 1000, None).expect("large");
        let crowd = ["hall"; 100].map(|room| ask(room, Kind::Presence));
        assert_eq!(crowd.iter().filter(|it| !it.is_pending()).count(), 2);

        let others = [ask("office", Kind::Presence), ask("hall", Kind::Message)];
        assert!(!others.iter().any(Reservation::is_pending));
    }

    #[test]
    fn another_room_waits_behind_one_of_a_crowd() {
        let limiter = Arc::default();
        let wait = |room| {
            let mut reservation =
                Reservation::request(&limiter, room, Kind::Message, MAX_FAN_OUT, None)
                    .expect("large");
            is_granted(&mut reservation);
            reservation
        };
        let [first, mut second, mut third] = ["hall"; 3].map(wait);
        let mut other = wait("office");
        drop(first);
        assert!(is_granted(&mut second) && !is_granted(&mut third));
        drop(second);
        assert!(!is_granted(&mut third) && is_granted(&mut other));
        drop(other);
        assert!(is_granted(&mut third));
    }
}
