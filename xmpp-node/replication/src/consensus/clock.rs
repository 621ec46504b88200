//! The time of day by which a leader stamps entries.
//!
//! These stamps erase what has expired, and ids never go back behind them. So one wrong clock must
//! not set them: members tell each other their time with their health, and a leader whose clock is
//! far from the median of all takes that.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::time::Instant;
use xmpp_base::system;

/// How far the own clock may be from the median, in milliseconds.
const TOLERANCE: u64 = 60_000;

/// The time that each other member has told last, and when.
#[derive(Debug, Default)]
pub(super) struct Clocks(Mutex<BTreeMap<u64, (u64, Instant)>>);

impl Clocks {
    /// Notes the time of a member, or that it tells none.
    pub(super) fn note(&self, id: u64, time: Option<u64>) {
        match time {
            Some(time) => self.0.lock().insert(id, (time, Instant::now())),
            None => self.0.lock().remove(&id),
        };
    }

    /// Forgets all but these members.
    pub(super) fn retain(&self, members: &[u64]) {
        self.0.lock().retain(|id, _| members.contains(id));
    }

    /// In milliseconds since 1970.
    pub(super) fn now(&self) -> u64 {
        let told = self.0.lock();
        let now = Instant::now();
        let others = told
            .values()
            .map(|(time, at)| time.saturating_add((now - *at).as_millis() as u64));
        agreed(system::now().unix_ms(), others)
    }
}

/// Of two medians the earlier one counts, since a time that is behind erases nothing.
fn agreed(own: u64, others: impl Iterator<Item = u64>) -> u64 {
    let mut all: Vec<u64> = others.chain([own]).collect();
    all.sort_unstable();
    let median = all[(all.len() - 1) / 2];
    if own.abs_diff(median) > TOLERANCE {
        median
    } else {
        own
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_wrong_clock_does_not_count() {
        let right = 1_000_000;
        let ahead = 9_000_000;
        let behind = 5;
        for (own, others, expected) in [
            (ahead, &[][..], ahead),
            (right + 900, &[right, right], right + 900),
            (ahead, &[right, right + 1], right + 1),
            (behind, &[right, right + 1], right),
            (right, &[ahead, right + 1], right),
            (right, &[behind, right + 1], right),
            (ahead, &[right], right),
            (right, &[ahead], right),
        ] {
            assert_eq!(
                agreed(own, others.iter().copied()),
                expected,
                "{own} {others:?}"
            );
        }
    }
}
