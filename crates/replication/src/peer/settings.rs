//! Times and sizes of the transport.

use std::time::Duration;

use super::pipe::MAX_QUEUE_BYTES;

/// Times and sizes. A link adds two round trips to `silent_after` and to the timeouts of its
/// attempts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// A ping is sent when nothing was written to a peer for this long, or nothing on one of its
    /// connections for three times as long. Default 100 ms: a silence of 300 ms is then three
    /// missed pings.
    pub ping_after: Duration,
    /// A connection on which nothing was heard for this long is given up and dialled anew, because
    /// TCP's own retries become slower with each loss. Default 1 s, noticed up to one `ping_after`
    /// later. While the peer is heard on another connection, the time is 1 s at most.
    pub silent_after: Duration,
    /// The timeout for one TCP connection attempt. Default 500 ms: less than TCP needs for its
    /// first repeat. Every fourth attempt gets four times as long.
    pub connect_timeout: Duration,
    /// For resolving a name, and for TLS and both hellos. Default 2 s.
    pub handshake_timeout: Duration,
    /// First pause between attempts. Default 10 ms.
    pub retry_first: Duration,
    /// Longest pause between attempts; pauses double. Default 500 ms.
    pub retry_max: Duration,
    /// Pause after a refusal, which only a person or a join can change. Default 2 s.
    pub refused_retry: Duration,
    /// Bytes that wait in front of one link. Default [`MAX_QUEUE_BYTES`].
    pub queue_bytes: usize,
    /// In a pod of the operator: what follows the pod's name in its own address. Other pods are
    /// dialled with this suffix, whichever namespace or DNS domain the stored addresses have.
    pub pod_suffix: Option<String>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            ping_after: Duration::from_millis(100),
            silent_after: Duration::from_secs(1),
            connect_timeout: Duration::from_millis(500),
            handshake_timeout: Duration::from_secs(2),
            retry_first: Duration::from_millis(10),
            retry_max: Duration::from_millis(500),
            refused_retry: Duration::from_secs(2),
            queue_bytes: MAX_QUEUE_BYTES,
            pod_suffix: None,
        }
    }
}
