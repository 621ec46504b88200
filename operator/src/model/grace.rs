//! Decides how long the operator keeps what the spec no longer names, so that a revert restores it.
//!
//! Keeping something grants no access: the steps that remove it from the members do not wait.

use jiff::Timestamp;

use crate::crd::XmppClusterSpec;

/// Annotation of a generated object: since when the spec has not needed it, in RFC 3339.
pub const UNUSED_SINCE: &str = "xmppcluster.dev/unused-since";
/// The default grace period, seven days, in seconds.
pub const DEFAULT_GRACE_SECONDS: u64 = 7 * 86_400;

/// The grace period of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Grace {
    /// The length of the period.
    pub seconds: u64,
}

/// What to do with a generated object, or with an entry of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// Nothing.
    Keep,
    /// Note the present time, because it has just become unused.
    Mark,
    /// Remove the noted time, because it is used again.
    Unmark,
    /// Delete it.
    Delete,
}

impl Grace {
    /// The grace period that a spec asks for.
    pub fn of(spec: &XmppClusterSpec) -> Self {
        let asked = spec.erasure_grace_period_seconds;
        let asked = asked.and_then(|it| u64::try_from(it).ok());
        let seconds = asked.unwrap_or(DEFAULT_GRACE_SECONDS);
        Self { seconds }
    }

    /// Whether a grace period that began at `since` is over.
    pub fn has_ended(self, since: Timestamp, now: Timestamp) -> bool {
        u64::try_from(now.duration_since(since).as_secs()).unwrap_or(0) >= self.seconds
    }

    /// The fate of something that is marked as unused `since` this time. A mark that cannot be read
    /// starts the grace period again.
    pub fn fate(self, is_used: bool, since: Option<&str>, now: Timestamp) -> Fate {
        if is_used {
            return since.map_or(Fate::Keep, |_| Fate::Unmark);
        }

        let since = since.and_then(|it| it.parse().ok());
        match since {
            _ if self.has_ended(since.unwrap_or(now), now) => Fate::Delete,
            Some(_) => Fate::Keep,
            None => Fate::Mark,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_unused_for_the_whole_period_is_deleted() {
        let now = "2026-03-01T12:01:00Z".parse().expect("a time");
        let minute_ago = Some("2026-03-01T12:00:00Z");
        for (seconds, is_used, since, fate) in [
            (0, true, None, Fate::Keep),
            (60, true, minute_ago, Fate::Unmark),
            (60, false, None, Fate::Mark),
            (60, false, Some("yesterday"), Fate::Mark),
            (60, false, Some("2027-01-01T00:00:00Z"), Fate::Keep),
            (61, false, minute_ago, Fate::Keep),
            (60, false, minute_ago, Fate::Delete),
            (0, false, None, Fate::Delete),
        ] {
            let found = Grace { seconds }.fate(is_used, since, now);
            assert_eq!(found, fate, "{seconds} {is_used} {since:?}");
        }
    }
}
