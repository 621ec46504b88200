//! How the applied state wakes a stream.

use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::sync::Notify;
use xmpp_core::router::Refusal;

/// Wakes a stream when its session has changed. The stream reads most changes from the router. A
/// probe and a refusal are events, which the router does not keep, so they are here.
#[derive(Debug, Default)]
pub struct Signal {
    notify: Notify,
    change: AtomicBool,
    pub(super) probe: AtomicBool,
    pub(super) refusal: Mutex<Option<(u64, Refusal)>>,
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

    /// Whether the stream was woken since the last call. Most of its steps are for its socket, and
    /// need no look at the router.
    pub fn take_change(&self) -> bool {
        self.change.swap(false, Ordering::AcqRel)
    }
}
