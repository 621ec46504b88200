//! Why a link has failed, when the next attempt begins, and when a route gives up.
//!
//! | Cause | A server that was reached or heard in the last 24 hours | Any other server |
//! |---|---|---|
//! | a refused address, a bad certificate | gives up at once | gives up at once |
//! | no DNS record | after a minute | at once |
//! | the server confirms nothing | after a minute | after the second attempt |
//! | the server refuses us | after 10 minutes | after the second attempt |
//! | all others | after an hour | after the second attempt |
//!
//! Another node makes the second attempt, so one node without a way out bounces nothing. A server
//! that confirms nothing may get a duplicate on each link. Such a link lasts at least 30 s, so
//! there are at most three.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{HOUR, MINUTE, REMEMBERED_PERIOD, Route, SECOND};
use crate::backoff;
use crate::error::{StanzaCondition, StanzaError};
use crate::router::Level;

/// The back-off after the second failure. The first one is retried at once.
const MIN_BACKOFF: Duration = Duration::from_secs(1);
const MAX_BACKOFF: Duration = Duration::from_secs(30);
/// After a longer pause, a failure begins a new series. So an outage of this cluster does not count
/// as one of the remote server.
const SERIES_TIMEOUT: u64 = 5 * MINUTE;
/// The maximum length of [`LinkFailure::detail`].
const MAX_DETAIL_BYTES: usize = 200;

/// Why a link has failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkFailureKind {
    /// DNS has no address for the domain, or says that it has no XMPP server.
    NotFound,
    /// DNS gave no answer.
    Dns,
    /// The domain has only addresses to which nodes may not connect.
    Forbidden,
    /// No connection could be opened, or the server did not answer in time.
    Connect,
    /// The server offers no TLS, or the handshake failed.
    Tls,
    /// The certificate of the server is not valid for its domain, or the local domain has none.
    Certificate,
    /// The server does not serve the domain, or did not accept our authentication.
    Refused,
    /// An established link ended or stalled.
    Lost,
    /// The server ended the link with a stream error that a stanza can cause.
    Rejected,
    /// Stanzas were written, but the server neither answered a ping nor closed the stream.
    Unconfirmed,
}

/// The last of a series of failures. Times are in milliseconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkFailure {
    /// The cause.
    pub cause: LinkFailureKind,
    /// What the node has seen, for administrators. It may quote the remote server.
    pub detail: String,
    /// The number of failures in the series.
    pub attempts: u32,
    /// When the series began.
    pub since: u64,
    /// When this failure happened.
    pub at: u64,
    /// When the next attempt may begin.
    pub retry_at: u64,
    /// The node that has made the attempt.
    pub node: u64,
    /// Whether the queue was bounced.
    pub has_given_up: bool,
    /// Since when all failures had this cause.
    cause_since: u64,
}

impl LinkFailureKind {
    /// All causes, in the order of their declaration.
    pub const ALL: [Self; 10] = [
        Self::NotFound,
        Self::Dns,
        Self::Forbidden,
        Self::Connect,
        Self::Tls,
        Self::Certificate,
        Self::Refused,
        Self::Lost,
        Self::Rejected,
        Self::Unconfirmed,
    ];

    /// The failure's name in status and metrics.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::NotFound => "not_found",
            Self::Dns => "dns",
            Self::Forbidden => "forbidden",
            Self::Connect => "connect",
            Self::Tls => "tls",
            Self::Certificate => "certificate",
            Self::Refused => "refused",
            Self::Lost => "lost",
            Self::Rejected => "rejected",
            Self::Unconfirmed => "unconfirmed",
        }
    }

    /// The failure's description in stanza errors.
    pub const fn text(self) -> &'static str {
        match self {
            Self::NotFound => "DNS has no XMPP server for the domain",
            Self::Dns => "the DNS lookup failed",
            Self::Forbidden => "connections to the address of the server are not allowed",
            Self::Connect => "the connection to the server failed",
            Self::Tls => "the TLS handshake failed",
            Self::Certificate => "a certificate is missing or not valid",
            Self::Refused => "the server refused the domain or its authentication",
            Self::Lost => "the connection to the server was lost",
            Self::Rejected => "the server closed the stream with an error",
            Self::Unconfirmed => {
                "the server did not confirm the delivery, which may still have succeeded"
            }
        }
    }

    /// The error for a stanza that has waited in vain (RFC 6120, 10.4.3).
    pub(super) fn error(self, level: Level) -> StanzaError {
        match self {
            Self::NotFound | Self::Forbidden => StanzaCondition::RemoteServerNotFound.into(),
            // The server exists, and its administrator can renew a certificate or end a fault.
            Self::Tls | Self::Certificate | Self::Refused => {
                level.temporary_error(StanzaCondition::RemoteServerNotFound)
            }
            Self::Dns | Self::Connect | Self::Lost | Self::Rejected | Self::Unconfirmed => {
                StanzaCondition::RemoteServerTimeout.into()
            }
        }
    }

    /// How long a route waits for a known server, and how many attempts it makes for any other.
    const fn retry_limits(self) -> (u64, u32) {
        match self {
            Self::Forbidden | Self::Certificate => (0, 1),
            Self::NotFound => (MINUTE, 1),
            Self::Unconfirmed => (MINUTE, 2),
            Self::Refused => (10 * MINUTE, 2),
            Self::Dns | Self::Connect | Self::Tls | Self::Lost | Self::Rejected => (HOUR, 2),
        }
    }
}

impl Route {
    /// Records a failure, and returns whether the route gives up.
    pub(super) fn fail(
        &mut self,
        cause: LinkFailureKind,
        detail: &str,
        node: u64,
        now: u64,
    ) -> bool {
        let last = self
            .failure
            .take()
            .filter(|it| now < it.at + SERIES_TIMEOUT);
        let attempts = last.as_ref().map_or(1, |it| it.attempts.saturating_add(1));
        let since = last.as_ref().map_or(now, |it| it.since);
        let same = last.filter(|it| it.cause == cause);
        let cause_since = same.map_or(now, |it| it.cause_since);
        let (wait, tries) = cause.retry_limits();
        let seen = self.reached.max(self.heard);
        let has_given_up = if seen.is_some_and(|it| since < it + REMEMBERED_PERIOD) {
            now >= since + HOUR || now >= cause_since + wait
        } else {
            attempts >= tries
        };
        if has_given_up {
            self.reached = None;
            self.heard = None;
        }
        let backoff = match attempts {
            1 => 0,
            _ => backoff::delay(MIN_BACKOFF, MAX_BACKOFF, attempts - 2).as_secs() * SECOND,
        };
        let end = (0..=MAX_DETAIL_BYTES).rfind(|it| detail.is_char_boundary(*it));
        self.failure = Some(LinkFailure {
            cause,
            detail: detail[..end.unwrap_or(0)].replace(char::is_control, " "),
            attempts,
            since,
            at: now,
            retry_at: now + backoff,
            node,
            has_given_up,
            cause_since,
        });
        has_given_up
    }

    /// Shortens the back-off, because the cause may be gone. A second remains, so that nobody can
    /// make nodes dial in a loop.
    pub(super) fn retry_soon(&mut self) {
        if let Some(failure) = &mut self.failure {
            failure.retry_at = failure.retry_at.min(failure.at + SECOND);
        }
    }
}
