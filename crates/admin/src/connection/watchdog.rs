//! Distinguishes a slow request from a frozen node.
//!
//! The kernel accepts connections for a stopped process, and a valid request may take a minute. So
//! while a request is pending, the client probes the node on a second connection, with a request
//! that any release answers immediately.

use std::time::Duration;

use http_body_util::Full;
use tokio::time::{sleep, timeout};

use super::{AdminClient, CONNECT_TIMEOUT, ClientError, Obstacle};
use crate::progress::with_wait_notice;

/// Time before each probe.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);

impl AdminClient {
    /// Makes requests fail early if the node stops responding, and reports the wait on a terminal.
    #[must_use]
    pub const fn with_watchdog(mut self) -> Self {
        self.has_watchdog = true;
        self
    }

    /// Returns only when a probe times out.
    pub(super) async fn watchdog(&self) -> ClientError {
        loop {
            sleep(PROBE_INTERVAL).await;
            let probe = timeout(CONNECT_TIMEOUT, self.probe());
            if with_wait_notice("waiting for the node to respond", probe)
                .await
                .is_err()
            {
                return ClientError::Unreachable {
                    at: self.endpoint.name(),
                    reason: format!(
                        "the node has not responded for {} s",
                        CONNECT_TIMEOUT.as_secs()
                    ),
                    obstacle: Obstacle::Unresponsive,
                    may_take_effect: false,
                };
            }
        }
    }

    /// Sends `GET /`. Errors are ignored: if the node has exited, the pending request reports that.
    async fn probe(&self) {
        if let Ok(stream) = self.open().await {
            let _ = self
                .send(stream, hyper::Request::new(Full::default()))
                .await;
        }
    }
}
