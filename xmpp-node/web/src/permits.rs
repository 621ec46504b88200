//! Limits the connections of one listener, so that idle connections keep nobody out.
//!
//! A connection is *idle* while no request is in progress: from its start, including the TLS
//! handshake, to the end of its first header, from the start of most responses, and between two
//! requests. If all places are taken, the connection that has been idle longest is closed. If none
//! is idle, the newcomer waits, and later ones wait in the kernel's bounded backlog.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;

/// The places of a listener. Clones share them.
#[derive(Debug, Clone)]
pub(crate) struct Places {
    free: Arc<Semaphore>,
    resting: Arc<Mutex<Resting>>,
}

/// The idle connections, in the order in which they became idle.
#[derive(Debug, Default)]
struct Resting {
    next: u64,
    connections: BTreeMap<u64, CancellationToken>,
}

impl Places {
    pub(crate) fn new(places: usize) -> Self {
        Self {
            free: Arc::new(Semaphore::new(places)),
            resting: Arc::default(),
        }
    }

    /// Takes a place for an idle connection. Cancel safe.
    pub(crate) async fn take(&self) -> Place {
        let free = Arc::clone(&self.free);
        let permit = match Arc::clone(&free).try_acquire_owned() {
            Ok(permit) => Some(permit),
            Err(_) => {
                let longest = self.resting.lock().connections.pop_first();
                longest.inspect(|(_, displaced)| displaced.cancel());
                free.acquire_owned().await.ok()
            }
        };
        let place = Place {
            resting: Arc::clone(&self.resting),
            number: Mutex::new(0),
            displaced: CancellationToken::new(),
            _permit: permit,
        };
        place.rests();
        place
    }
}

/// The place of a connection. Dropping it frees the place.
#[derive(Debug)]
pub(crate) struct Place {
    resting: Arc<Mutex<Resting>>,
    /// Its number among the idle connections, while it is idle.
    number: Mutex<u64>,
    displaced: CancellationToken,
    /// Always a permit, since the semaphore is never closed.
    _permit: Option<OwnedSemaphorePermit>,
}

impl Place {
    /// Marks the connection as busy, since a request has arrived.
    pub(crate) fn works(&self) {
        self.resting.lock().connections.remove(&self.number.lock());
    }

    /// Marks the connection as idle, since the request is answered.
    pub(crate) fn rests(&self) {
        let mut resting = self.resting.lock();
        resting.next += 1;
        let number = resting.next;
        resting.connections.insert(number, self.displaced.clone());
        *self.number.lock() = number;
    }

    /// Waits until another connection needs the place. Then this one must end. Cancel safe.
    pub(crate) async fn displaced(&self) {
        self.displaced.cancelled().await;
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.works();
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    fn take(places: &Places) -> Option<Place> {
        places.take().now_or_never()
    }

    fn is_displaced(place: &Place) -> bool {
        place.displaced().now_or_never().is_some()
    }

    #[test]
    fn the_one_that_rested_longest_gives_its_place_up() {
        let places = Places::new(3);
        let [one, two, three] = [(); 3].map(|()| take(&places).expect("there is room"));
        one.works();
        two.works();
        two.rests();
        // One connection is busy, and two became idle last.
        let mut next = std::pin::pin!(places.take());
        assert!(next.as_mut().now_or_never().is_none());
        assert_eq!([&one, &two, &three].map(is_displaced), [false, false, true]);
        drop(three);
        let four = next.now_or_never().expect("there is room");
        assert!(!is_displaced(&four));
    }

    #[test]
    fn whoever_works_keeps_its_place_and_the_next_waits() {
        let places = Places::new(1);
        let one = take(&places).expect("there is room");
        one.works();
        assert!(take(&places).is_none());
        assert!(!is_displaced(&one));
        one.rests();
        assert!(take(&places).is_none());
        assert!(is_displaced(&one));
        drop(one);
        assert!(take(&places).is_some());
        assert!(places.resting.lock().connections.is_empty());
    }
}
