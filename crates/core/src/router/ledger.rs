//! The ledger: accepted = delivered + bounced + expired + discarded + queued. The sums are the same
//! on every node.

use serde::{Deserialize, Serialize};

/// Counts what became of every accepted stanza since the cluster was initialised.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ledger {
    /// Stanzas accepted from sessions. Replies of the server are not included, except for the
    /// errors that routes return for the messages of users.
    pub accepted: u64,
    /// Stanzas that the recipient confirmed, or that the server itself handled, such as a ping to
    /// its domain.
    pub delivered: u64,
    /// Stanzas that were answered by an error at once.
    pub bounced: u64,
    /// Stanzas that were queued and later answered by an error, because the recipient did not
    /// return within `timing.detach_timeout`, ended its session, or was removed. It includes
    /// offline messages that the retention has ended, which get no error.
    pub expired: u64,
    /// Stanzas that could not be delivered and must not be answered by an error: errors and
    /// results (RFC 6120, 8.3.1), and presences and headlines for users who are away (RFC
    /// 6121, 8.5).
    pub discarded: u64,
    /// Stanzas that the server itself wrote, and further copies of stanzas that went to several
    /// resources.
    pub replies: u64,
    /// The part of `replies` for which there was no recipient or no space.
    pub replies_dropped: u64,
}

impl Ledger {
    /// The difference between accepted stanzas and recorded outcomes, given the number of queued
    /// stanzas. It must be 0.
    pub fn unaccounted(&self, queued: u64) -> i64 {
        let known = self.delivered + self.bounced + self.expired + self.discarded + queued;
        self.accepted.wrapping_sub(known).cast_signed()
    }
}
