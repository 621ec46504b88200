//! The status of a bridge: its state, counters and events, for the command line and the web page.
//!
//! ```text
//! Resolving ─► Connecting ─► Tls ─► Authenticating ─► Registered
//!     ▲            ▲          │           │               │ lost: at once to another server
//!     └── WaitingToRetry ◄────┴───────────┴───────────────┘
//! ```

use std::fmt;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use serde::Serialize;
use xmpp_admin::text::age;

use crate::config::HostPort;
use crate::error::Failure;

/// The state of a bridge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
pub enum State {
    /// Asking DNS.
    Resolving,
    /// Opening a TCP connection.
    Connecting,
    /// Negotiating TLS.
    Tls,
    /// Exchanging headers, handshake, and binding or resuming.
    Authenticating,
    /// Registered: stanzas can be sent and received.
    Registered,
    /// Waiting for the next round of attempts.
    WaitingToRetry,
    /// Stopped.
    Stopped,
}

/// A server.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Server {
    /// Host and port from DNS or the configuration.
    pub target: HostPort,
    /// The server's IP address and port.
    pub address: SocketAddr,
}

/// The last failure.
#[derive(Debug, Clone)]
pub struct LastFailure {
    /// The failure.
    pub failure: Failure,
    /// The server, if one was known.
    pub server: Option<Server>,
    /// Time of the failure.
    pub at: SystemTime,
}

/// The state of a bridge at one moment.
#[derive(Debug, Clone)]
pub struct Status {
    /// The XMPP domain.
    pub domain: String,
    /// The present state.
    pub state: State,
    /// Time of the last change of `state`.
    pub since: SystemTime,
    /// The server that it is connected to or connects to.
    pub server: Option<Server>,
    /// Whether the connection uses TLS.
    pub secure: bool,
    /// Whether the server acknowledges (XEP-0198).
    pub managed: bool,
    /// Whether the present stream continues a previous session.
    pub resumed: bool,
    /// The last failure, kept after the bridge has recovered.
    pub last_failure: Option<LastFailure>,
    /// Longest time without a registered stream, after the first one.
    pub longest_gap: Duration,
    /// Whether the local component of the side-car answers no pings, so that it may not have read
    /// every stanza.
    pub unconfirmed: bool,
}

impl Status {
    pub(crate) fn new(domain: &str, now: SystemTime) -> Self {
        Self {
            domain: domain.to_owned(),
            state: State::Resolving,
            since: now,
            server: None,
            secure: false,
            managed: false,
            resumed: false,
            last_failure: None,
            longest_gap: Duration::ZERO,
            unconfirmed: false,
        }
    }

    /// The state in one line, e.g. `connected to n1.example.test (secure) for 2 days, 3 hours`.
    pub fn line(&self, now: SystemTime) -> String {
        let host = |server: &Option<Server>| match server {
            Some(server) => server.target.host.clone(),
            None => self.domain.clone(),
        };
        let ago = |since: SystemTime| HumanDuration(now.duration_since(since).unwrap_or_default());
        match (self.state, &self.last_failure) {
            (State::Registered, _) => {
                let secure = if self.secure { " (secure)" } else { "" };
                format!(
                    "connected to {}{secure} for {}",
                    host(&self.server),
                    ago(self.since)
                )
            }
            (State::Stopped, _) => "stopped".to_owned(),
            (_, Some(last)) => {
                let reason = last.failure.reason();
                format!(
                    "failed to connect to {} due to {reason} ({} ago)",
                    host(&last.server),
                    ago(last.at)
                )
            }
            (_, None) => format!(
                "connecting to {} for {}",
                host(&self.server),
                ago(self.since)
            ),
        }
    }

    /// State and counters as a JSON object, without secrets.
    pub fn to_json(&self, counters: Counters, now: SystemTime) -> serde_json::Value {
        serde_json::json!({
            "state": self.state,
            "for_ms": now.duration_since(self.since).unwrap_or_default().as_millis() as u64,
            "line": self.line(now),
            "server": self.server.as_ref().map(|server| server.target.to_string()),
            "address": self.server.as_ref().map(|server| server.address.to_string()),
            "secure": self.secure,
            "managed": self.managed,
            "resumed": self.resumed,
            "unconfirmed": self.unconfirmed,
            "last_error": self.last_failure.as_ref().map(|last| serde_json::json!({
                "reason": last.failure.reason(),
                "detail": last.failure.to_string(),
                "fix": last.failure.fix(),
                "server": last.server.as_ref().map(|server| server.target.to_string()),
                "ago_ms": now.duration_since(last.at).unwrap_or_default().as_millis() as u64,
            })),
            "longest_gap_ms": self.longest_gap.as_millis() as u64,
            "counters": counters,
        })
    }
}

/// An event of a bridge, for logs and tests.
#[derive(Debug, Clone)]
pub enum Event {
    /// A stream was registered.
    Registered {
        /// The server.
        server: Server,
        /// Whether the stream continues the previous session.
        resumed: bool,
    },
    /// A registered stream was lost.
    Lost {
        /// The server.
        server: Server,
        /// The cause.
        failure: Failure,
    },
    /// The bridge left its server to choose one again, see
    /// [`Bridge::reconnect`](crate::Bridge::reconnect).
    Left {
        /// The server.
        server: Server,
    },
    /// An attempt failed.
    Failed {
        /// The server, if one was known.
        server: Option<Server>,
        /// The cause.
        failure: Failure,
    },
    /// The server no longer knew the previous session. Unacknowledged stanzas are sent again in a
    /// new one. Some may arrive twice if the server did not know its last count.
    ResumptionFailed {
        /// Number of stanzas that are sent again.
        sent_again: usize,
        /// Whether the server knew its last count.
        count_known: bool,
    },
    /// A stanza was given up, since it ended two streams with an error that blames it.
    GivenUp {
        /// The stanza.
        stanza: bytes::Bytes,
        /// The error.
        failure: Failure,
    },
}

/// Counters of a bridge since its start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize)]
pub struct Counters {
    /// Stanzas submitted.
    pub submitted: u64,
    /// Submitted stanzas that a server has accepted (or that were given up, see
    /// [`Event::GivenUp`]).
    pub accepted: u64,
    /// Stanzas written to a stream, including repetitions.
    pub written: u64,
    /// Stanzas received, without repeats.
    pub received: u64,
    /// Dropped repetitions of received stanzas.
    pub repeats: u64,
    /// Registered streams.
    pub streams: u64,
    /// Registered streams that have resumed a session.
    pub resumed: u64,
    /// Failed attempts and lost streams.
    pub failures: u64,
    /// Stanzas given up.
    pub given_up: u64,
}

macro_rules! tally {
    ($($field:ident),*) => {
        /// The running counters.
        #[derive(Debug, Default)]
        pub(crate) struct Tally { $(pub(crate) $field: AtomicU64,)* }

        impl Tally {
            /// The figures now.
            pub(crate) fn read(&self) -> Counters {
                Counters { $($field: self.$field.load(Ordering::Relaxed),)* }
            }
        }
    };
}

tally!(
    submitted, accepted, written, received, repeats, streams, resumed, failures, given_up
);

/// Adds to a counter.
pub(crate) fn count(figure: &AtomicU64, by: u64) {
    figure.fetch_add(by, Ordering::Relaxed);
}

/// A duration in its two largest units, as the status page shows it.
#[derive(Debug, Clone, Copy)]
pub struct HumanDuration(pub Duration);

impl fmt::Display for HumanDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&age(self.0.as_secs()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_read_like_those_of_the_status_page() {
        let start = SystemTime::UNIX_EPOCH;
        let mut status = Status::new("example.test", start);
        let server = Server {
            target: "n1.example.test:5223".parse().expect("a host with a port"),
            address: "127.0.0.1:5223".parse().expect("an address"),
        };
        status.server = Some(server.clone());
        status.state = State::Registered;
        status.secure = true;
        let later = start + Duration::from_secs(2 * 86_400 + 3 * 3600 + 59);
        assert_eq!(
            status.line(later),
            "connected to n1.example.test (secure) for 2 days, 3 hours"
        );
        status.state = State::WaitingToRetry;
        status.last_failure = Some(LastFailure {
            failure: Failure::Authentication,
            server: Some(server),
            at: start,
        });
        let later = start + Duration::from_secs(62);
        assert_eq!(
            status.line(later),
            "failed to connect to n1.example.test due to authentication failure (1 minute, 2 seconds ago)"
        );
    }
}
