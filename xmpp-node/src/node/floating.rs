//! Decides whether this host may hold the floating addresses. keepalived asks once per second, and
//! moves them if it may not.
//!
//! Moving an address resets all connections to it, and loses what is under way on them. So the
//! addresses stay during an election, and leave only after the node has closed its streams.
//! [`crate::ports::floating`] has the listeners.
//!
//! Because keepalived moves the addresses, the node needs no privileges.

use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::{sleep, timeout};
use tracing::warn;
use xmpp_node_api::status::FloatingStatus;

use super::Node;
use crate::connection::StreamGate;

/// How long a stopping node waits for keepalived, which needs about a second.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(3);
const RELEASE_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// keepalived counts as stopped after this many seconds without a check.
const UNCHECKED_SECONDS: u64 = 5;

/// What the node remembers of earlier checks.
#[derive(Debug, Default)]
pub(super) struct Checks {
    /// Whether a check has found the node ready.
    was_ready: AtomicBool,
    /// The node's uptime at the last one, in seconds.
    last: AtomicU64,
}

impl Node {
    /// Answers the health check.
    pub(crate) fn check_floating(&self) -> FloatingStatus {
        let uptime = self.started.elapsed().as_secs();
        self.floating.last.store(uptime, Ordering::Relaxed);
        self.floating_status().unwrap_or_default()
    }

    /// `None` if the node has no floating address.
    pub(crate) fn floating_status(&self) -> Option<FloatingStatus> {
        let addresses = &self.settings.listen.floating;
        (!addresses.is_empty()).then(|| FloatingStatus {
            addresses: addresses.clone(),
            held: held(addresses),
            may_hold: self.may_hold_addresses(),
            is_checked: self.started.elapsed().as_secs()
                <= self.floating.last.load(Ordering::Relaxed) + UNCHECKED_SECONDS,
        })
    }

    fn may_hold_addresses(&self) -> bool {
        if self.readiness().is_ok() {
            self.floating.was_ready.store(true, Ordering::Relaxed);
        }

        let stream_gate = *self.streams.stream_gate.borrow();
        let is_serving = match stream_gate {
            StreamGate::Open => true,
            // Without a quorum, nothing that the streams still read could be accepted.
            StreamGate::Shut => self.open_streams() > 0 && self.streams.contact.is_open(),
        };
        is_serving && self.floating.was_ready.load(Ordering::Relaxed)
    }

    pub(super) fn holds_floating_address(&self) -> bool {
        let addresses = &self.settings.listen.floating;
        !addresses.is_empty() && !held(addresses).is_empty()
    }

    /// Waits until the host has given the addresses up. Once the process has ended, the kernel
    /// would refuse connections to them.
    pub(super) async fn await_address_release(&self) {
        let addresses = &self.settings.listen.floating;
        if addresses.is_empty() {
            return;
        }

        let released = async {
            while !held(addresses).is_empty() {
                sleep(RELEASE_POLL_INTERVAL).await;
            }
        };
        if timeout(RELEASE_TIMEOUT, released).await.is_err() {
            warn!("the node stops, but its host still holds a floating address; check keepalived");
        }
    }
}

/// The `addresses` that an interface of this host has.
fn held(addresses: &[IpAddr]) -> Vec<IpAddr> {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    let is_held = |address: &IpAddr| interfaces.iter().any(|it| it.ip() == *address);
    addresses.iter().copied().filter(is_held).collect()
}
