//! Limits the connections of one listener, so that idle connections keep nobody out.
//!
//! A connection is *idle* while no request is in progress: from its start, including the TLS
//! handshake, to the end of its first header, from the start of most responses, and between two
//! requests. If all permits are taken, the connection that has been idle longest is closed. If none
//! is idle, the newcomer waits, and later ones wait in the kernel's bounded backlog.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;

/// The permits of a listener. Clones share them.
#[derive(Debug, Clone)]
pub(crate) struct ConnectionLimiter {
    free: Arc<Semaphore>,
    idle: Arc<Mutex<IdleConnections>>,
}

/// The idle connections, in the order in which they became idle.
#[derive(Debug, Default)]
struct IdleConnections {
    next: u64,
    connections: BTreeMap<u64, CancellationToken>,
}

impl ConnectionLimiter {
    pub(crate) fn new(permits: usize) -> Self {
        Self {
            free: Arc::new(Semaphore::new(permits)),
            idle: Arc::default(),
        }
    }

    /// Takes a permit for an idle connection. Cancel safe.
    pub(crate) async fn take(&self) -> ConnectionPermit {
        let free = Arc::clone(&self.free);
        let acquired = match Arc::clone(&free).try_acquire_owned() {
            Ok(permit) => Some(permit),
            Err(_) => {
                let longest = self.idle.lock().connections.pop_first();
                longest.inspect(|(_, evicted)| evicted.cancel());
                free.acquire_owned().await.ok()
            }
        };
        let permit = ConnectionPermit {
            idle: Arc::clone(&self.idle),
            number: Mutex::new(0),
            evicted: CancellationToken::new(),
            _permit: acquired,
        };
        permit.mark_idle();
        permit
    }
}

/// The permit of a connection. Dropping it admits another connection.
#[derive(Debug)]
pub(crate) struct ConnectionPermit {
    idle: Arc<Mutex<IdleConnections>>,
    /// The connection's number among the idle connections, while it is idle.
    number: Mutex<u64>,
    evicted: CancellationToken,
    /// Always a permit, since the semaphore is never closed.
    _permit: Option<OwnedSemaphorePermit>,
}

impl ConnectionPermit {
    /// Marks the connection as busy, since a request has arrived.
    pub(crate) fn mark_busy(&self) {
        self.idle.lock().connections.remove(&self.number.lock());
    }

    /// Marks the connection as idle, since the request is answered.
    pub(crate) fn mark_idle(&self) {
        let mut idle = self.idle.lock();
        idle.next += 1;
        let number = idle.next;
        idle.connections.insert(number, self.evicted.clone());
        *self.number.lock() = number;
    }

    /// Waits until another connection needs the permit. Then this one must end. Cancel safe.
    pub(crate) async fn evicted(&self) {
        self.evicted.cancelled().await;
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.mark_busy();
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    fn take(permits: &ConnectionLimiter) -> Option<ConnectionPermit> {
        permits.take().now_or_never()
    }

    fn is_evicted(permit: &ConnectionPermit) -> bool {
        permit.evicted().now_or_never().is_some()
    }

    #[test]
    fn the_longest_idle_connection_is_evicted() {
        let permits = ConnectionLimiter::new(3);
        let [one, two, three] = [(); 3].map(|()| take(&permits).expect("there is room"));
        one.mark_busy();
        two.mark_busy();
        two.mark_idle();
        // One connection is busy, and two became idle last.
        let mut next = std::pin::pin!(permits.take());
        assert!(next.as_mut().now_or_never().is_none());
        assert_eq!([&one, &two, &three].map(is_evicted), [false, false, true]);
        drop(three);
        let four = next.now_or_never().expect("there is room");
        assert!(!is_evicted(&four));
    }

    #[test]
    fn a_busy_connection_keeps_its_permit_and_the_next_waits() {
        let permits = ConnectionLimiter::new(1);
        let one = take(&permits).expect("there is room");
        one.mark_busy();
        assert!(take(&permits).is_none());
        assert!(!is_evicted(&one));
        one.mark_idle();
        assert!(take(&permits).is_none());
        assert!(is_evicted(&one));
        drop(one);
        assert!(take(&permits).is_some());
        assert!(permits.idle.lock().connections.is_empty());
    }
}
