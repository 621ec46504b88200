//! How the applied state wakes a stream.

use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;
use xmpp_core::router::Refusal;

use crate::meter::Permits;

/// What must be settled as soon as proposed stanzas are accepted.
#[derive(Debug)]
pub struct InFlight {
    /// When they were proposed, for the metric of their latency.
    pub submitted: Instant,
    /// The stanzas' permits, for which other streams may wait.
    pub permits: Permits,
}

/// Wakes a stream when its session has changed. The stream reads most changes from the router. A
/// probe and a refusal are events, which the router does not keep, so they are here.
#[derive(Debug, Default)]
pub struct Signal {
    notify: Notify,
    change: AtomicBool,
    pub(super) probe: AtomicBool,
    pub(super) refusal: Mutex<Option<(u64, Refusal)>>,
    /// See [`Self::delegate`].
    delegated: Mutex<Option<(u64, InFlight)>>,
}

impl Signal {
    /// Waits until something changed for the session. Cancel-safe.
    pub async fn changed(&self) {
        self.notify.notified().await;
    }

    /// Whether the peer must show that it is alive, since another stream wants its name. It is so
    /// only once for each probe.
    pub fn take_probe(&self) -> bool {
        self.probe.swap(false, Ordering::AcqRel)
    }

    /// Why this node's request for the session was refused, if it was.
    pub fn take_refusal(&self, request: u64) -> Option<Refusal> {
        let refused = self.refusal.lock().take_if(|(of, _)| *of == request);
        refused.map(|(_, refusal)| refusal)
    }

    /// Wakes the stream.
    pub fn wake(&self) {
        self.change.store(true, Ordering::Release);
        self.notify.notify_one();
    }

    /// Lets the applied state settle a request, so that its acceptance does not wake the stream.
    /// The stream must [`reclaim`](Self::reclaim) it before it does anything else.
    pub fn delegate(&self, request: u64, in_flight: InFlight) {
        *self.delegated.lock() = Some((request, in_flight));
    }

    /// Takes a delegated request back, unless it is settled.
    pub fn reclaim(&self) -> Option<InFlight> {
        self.delegated.lock().take().map(|(_, it)| it)
    }

    /// Stanzas were accepted, and this node's requests are applied up to `last_request`. Returns
    /// the delegated request if it is among those, and otherwise wakes the stream.
    pub(super) fn accepted(&self, last_request: u64) -> Option<InFlight> {
        // This comes first, so that a stream which reclaims nothing sees the change.
        self.change.store(true, Ordering::Release);
        let settled = self.delegated.lock().take_if(|it| it.0 <= last_request);
        if settled.is_none() {
            self.notify.notify_one();
        }
        settled.map(|(_, it)| it)
    }

    /// Whether the session has changed since the last call. Most steps of a stream are for its
    /// socket, and need no look at the router.
    pub fn take_change(&self) -> bool {
        self.change.swap(false, Ordering::AcqRel)
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Waker};

    use super::*;

    #[test]
    fn an_acceptance_wakes_the_stream_unless_it_settles_a_delegated_request() {
        for (request, is_reclaimed, wakes) in [(7, false, false), (7, true, true), (8, false, true)]
        {
            let signal = Signal::default();
            let in_flight = InFlight {
                submitted: Instant::now(),
                permits: Permits::default(),
            };
            signal.delegate(request, in_flight);
            if is_reclaimed {
                assert!(signal.reclaim().is_some());
            }

            assert_eq!(signal.accepted(7).is_none(), wakes);
            let woken = pin!(signal.changed()).poll(&mut Context::from_waker(Waker::noop()));
            assert_eq!(woken.is_ready(), wakes);
            assert!(signal.take_change());
            assert_eq!(signal.reclaim().is_some(), request == 8);
        }
    }
}
