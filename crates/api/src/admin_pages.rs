//! The limits and counters of the administration pages, which metrics and `kubectl xmpp` share with
//! them.

/// Counters of a site since its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Counts {
    /// Present sessions.
    pub sessions: u64,
    /// Successful log-ins.
    pub log_ins: u64,
    /// Refused requests, by reason.
    pub refused: [(&'static str, u64); 3],
}

/// Reasons in [`Counts::refused`]: a wrong name or password, an attempt that came too early, a form
/// of another site.
pub const REFUSED: [&str; 3] = ["password", "throttled", "forged"];

/// The most connections of a site.
pub const MAX_CONNECTIONS: usize = 64;

/// The most sessions, more than a cluster has administrators.
pub const MAX_SESSIONS: usize = 64;
