//! Follows single stanzas on their path through the cluster, to find out where their time goes.
//!
//! With `xmpp_node::observability::trace=trace` in the log filter, a node logs a line whenever a
//! stanza that contains [`MARK`] and a number has passed a [`Step`]. The line has that number and
//! nothing else of the stanza. `xmpp-bench --trace` sends such stanzas and joins the lines of all
//! nodes. Without the filter no stanza is searched.

use std::time::UNIX_EPOCH;

use memchr::memmem;
use tracing::{Level, enabled, trace};

use xmpp_base::log_target;
use xmpp_base::system;

/// What stands before the number of a stanza that shall be followed.
pub const MARK: &str = "xmpp-trace-";

/// The ends of the steps in "The path of a stanza" of ARCHITECTURE.md.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// The sender's node has read it from the socket.
    Read,
    /// The stanza is cut out and checked.
    Checked,
    /// The stanza leaves for the leader, in a chunk.
    Forwarded,
    /// The leader has put it into an entry.
    Batched,
    /// This node has the entry on disk.
    Synced,
    /// This node has applied the entry.
    Applied,
    /// The stanza is handed to the recipient's socket.
    Written,
    /// The recipient has confirmed it.
    Confirmed,
}

/// Whether stanzas are followed.
pub fn is_on() -> bool {
    enabled!(target: log_target!(), Level::TRACE)
}

/// The stanzas in these bytes have passed a step.
pub fn passed<B: AsRef<[u8]>>(step: Step, pieces: impl IntoIterator<Item = B>) {
    if !is_on() {
        return;
    }
    let now = system::system_time().duration_since(UNIX_EPOCH);
    let unix_us = now.unwrap_or_default().as_micros();
    for piece in pieces {
        for stanza in numbers(piece.as_ref()) {
            trace!(target: log_target!(), stanza, ?step, unix_us);
        }
    }
}

/// The numbers behind the marks in these bytes.
pub fn numbers(bytes: &[u8]) -> impl Iterator<Item = u64> {
    memmem::find_iter(bytes, MARK).filter_map(|at| {
        let rest = &bytes[at + MARK.len()..];
        let digits = rest.iter().position(|byte| !byte.is_ascii_digit())?;
        str::from_utf8(&rest[..digits]).ok()?.parse().ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_complete_numbers_behind_marks_count() {
        let text = "1 'xmpp-trace-7' xmpp-trace-x xmpp-trace-99999999999999999999 xmpp-trace-80< xmpp-trace-9";
        assert_eq!(numbers(text.as_bytes()).collect::<Vec<_>>(), [7, 80]);
    }
}
