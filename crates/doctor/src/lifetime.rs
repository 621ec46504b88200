//! When the end of a certificate is near. The thresholds are shares of its lifetime, because CAs
//! issue ever shorter certificates.

use xmpp_node_api::time::Timestamp;

/// The time that a certificate has left, and its whole lifetime if the node reports that.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lifetime {
    pub(crate) left_ms: u64,
    seconds: Option<u64>,
}

impl Lifetime {
    pub(crate) fn new(end: Timestamp, seconds: Option<u64>, now: Timestamp) -> Self {
        let left_ms = end.unix_ms().saturating_sub(now.unix_ms());
        Self { left_ms, seconds }
    }

    /// Whether a renewal is overdue. certbot and cert-manager renew when a third is left, and three
    /// weeks suffice to do it by hand.
    pub(crate) fn ends_soon(self) -> bool {
        self.is_within(4, 21)
    }

    /// Whether a renewal that fails must be repaired at once.
    pub(crate) fn is_urgent(self) -> bool {
        self.is_within(8, 7)
    }

    /// The time that is left, such as `3 days`.
    pub(crate) fn left(self) -> String {
        match (self.left_ms / DAY_MS, self.left_ms / HOUR_MS) {
            (days @ 2.., _) => format!("{days} days"),
            (_, hours @ 2..) => format!("{hours} hours"),
            _ => "less than two hours".to_owned(),
        }
    }

    fn is_within(self, divisor: u64, max_days: u64) -> bool {
        let share = self.seconds.map(|it| it.saturating_mul(1000) / divisor);
        self.left_ms <= share.unwrap_or(u64::MAX) && self.left_ms < max_days * DAY_MS
    }
}

const HOUR_MS: u64 = 3_600_000;
pub(crate) const DAY_MS: u64 = 24 * HOUR_MS;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_that_is_renewed_in_time_never_warns() {
        // The lifetime, and the hours that are left at the last warning and at the last urgent one.
        for (hours, warns, urgent) in [
            (Some(160), 40, 20),
            (Some(45 * 24), 270, 135),
            (Some(90 * 24), 503, 167),
            (Some(3650 * 24), 503, 167),
            (None, 503, 167),
            (Some(0), 0, 0),
        ] {
            let with = |left: u64| Lifetime {
                left_ms: left * HOUR_MS,
                seconds: hours.map(|it: u64| it * 3600),
            };
            assert!(with(warns).ends_soon() && !with(warns + 1).ends_soon());
            assert!(with(urgent).is_urgent() && !with(urgent + 1).is_urgent());
        }
    }
}
