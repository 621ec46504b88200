//! Decides whether a series of daily figures still grows in its second half.
//!
//! The first half is ignored, because caches and the allocator fill during it. The third quarter is
//! compared with the fourth by their medians, which single days cannot move.

use serde::Serialize;

/// The second half of a series.
#[derive(Debug, Clone, Copy, Serialize)]
pub(super) struct Trend {
    /// The median of the third quarter.
    pub(super) earlier: f64,
    /// The median of the fourth quarter.
    pub(super) later: f64,
    /// The highest value of `later` that is still noise.
    pub(super) limit: f64,
}

impl Trend {
    /// `None` for fewer than [`MIN_DAYS`].
    pub(super) fn of(days: &[f64], tolerance: Tolerance) -> Option<Self> {
        if days.len() < MIN_DAYS {
            return None;
        }

        let half = &days[days.len() / 2..];
        let (third, fourth) = half.split_at(half.len() / 2);
        let earlier = median(third);
        let limit = match tolerance {
            Tolerance::Share(share) => earlier * (1.0 + share),
            Tolerance::Amount(amount) => earlier + amount,
        };
        Some(Self {
            earlier,
            later: median(fourth),
            limit,
        })
    }

    /// Raises the limit for a series of so many `days` that is expected to gain `daily` on each.
    pub(super) fn expecting(self, daily: f64, days: usize) -> Self {
        let between_medians = days as f64 / 4.0;
        Self {
            limit: self.limit + daily * between_medians,
            ..self
        }
    }

    pub(super) fn grows(self) -> bool {
        self.later > self.limit
    }
}

/// The rise from one quarter to the next that counts as noise.
#[derive(Debug, Clone, Copy)]
pub(super) enum Tolerance {
    /// A share of the earlier value.
    Share(f64),
    /// An amount in the unit of the series.
    Amount(f64),
}

fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted[sorted.len() / 2]
}

/// A median needs five days to ignore two unusual ones.
pub(super) const MIN_DAYS: usize = 20;

#[cfg(test)]
mod tests {
    use super::*;

    const SHARE: Tolerance = Tolerance::Share(0.02);
    const AMOUNT: Tolerance = Tolerance::Amount(3.0);

    fn series(value: impl Fn(f64) -> f64) -> Vec<f64> {
        (0..120_u8).map(|day| value(f64::from(day))).collect()
    }

    /// Up to 5 in either direction, which is more than the tolerance.
    fn noise(day: f64) -> f64 {
        day * 7.0 % 11.0 - 5.0
    }

    #[test]
    fn only_a_rise_in_the_second_half_is_growth() {
        let cases = [
            ("flat", series(|_| 100.0), SHARE, false),
            ("zero", series(|_| 0.0), SHARE, false),
            ("noisy flat", series(|day| 100.0 + noise(day)), SHARE, false),
            ("plateau", series(|day| 50.0 + day.min(60.0)), SHARE, false),
            ("falling", series(|day| 200.0 - day), SHARE, false),
            (
                "final spike",
                series(|day| if day > 116.0 { 500.0 } else { 100.0 }),
                SHARE,
                false,
            ),
            (
                "one more file",
                series(|day| 40.0 + (day / 90.0).floor()),
                AMOUNT,
                false,
            ),
            ("slow leak", series(|day| 100.0 + day / 10.0), SHARE, true),
            (
                "noisy leak",
                series(|day| 100.0 + day / 5.0 + noise(day)),
                SHARE,
                true,
            ),
            ("late leak", series(|day| day.max(90.0)), SHARE, true),
            (
                "a file a week",
                series(|day| 40.0 + (day / 7.0).floor()),
                AMOUNT,
                true,
            ),
        ];
        for (name, days, tolerance, grows) in cases {
            let trend = Trend::of(&days, tolerance);
            assert_eq!(trend.map(Trend::grows), Some(grows), "{name}: {trend:?}");
        }
    }

    #[test]
    fn only_a_rise_beyond_the_expected_one_is_growth() {
        let days = series(|day| 100.0 + day);
        let trend = Trend::of(&days, AMOUNT).expect("there are enough days");
        assert!(!trend.expecting(1.0, days.len()).grows());
        assert!(trend.expecting(0.8, days.len()).grows());
    }

    #[test]
    fn a_short_series_has_no_verdict() {
        let days = series(|day| day);
        assert!(Trend::of(&days[..MIN_DAYS - 1], SHARE).is_none());
        assert!(Trend::of(&days[..MIN_DAYS], SHARE).is_some_and(Trend::grows));
    }
}
