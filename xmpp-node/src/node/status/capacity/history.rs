//! What a node remembers of its capacities across restarts, and the estimate of the days left.
//! Pure.
//!
//! A sample is what was free of each resource, once a day. The growth is the mean of the daily
//! changes without their highest and lowest quarter. So an import, an erasure or a larger limit
//! does not count as growth, and does not hide it either.
//!
//! Bounds: [`MAX_SAMPLES`] samples, each with one number for each capacity.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use xmpp_node_api::status::{BackupResults, BackupVolume, Capacity, Resource};
use xmpp_node_api::time::Timestamp;

/// See the module documentation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct History {
    /// The oldest first.
    samples: Vec<Sample>,
    backup_volume: Option<BackupVolume>,
    pub(super) backups: Option<BackupResults>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Sample {
    time: Timestamp,
    /// What is free, by [`key`].
    free: BTreeMap<String, u64>,
}

impl History {
    /// Continues the history of an earlier run.
    pub(super) fn resume(&mut self, stored: Self) {
        self.samples = stored.samples;
        self.backup_volume = self.backup_volume.or(stored.backup_volume);
        self.backups = self.backups.max(stored.backups);
    }

    /// Whether it is time for a sample. It also is after the clock was set back by more than a day.
    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        let last = self.samples.last();
        last.is_none_or(|it| distance(it.time, now) >= DAY_MS)
    }

    /// Adds a sample.
    pub(super) fn record(&mut self, now: Timestamp, capacities: &[Capacity]) {
        self.samples.retain(|it| it.time < now);
        // The journal and the routes fill and empty within minutes.
        let slow = capacities.iter();
        let slow = slow.filter(|it| !matches!(it.resource, Resource::Journal | Resource::Routes));
        let free = slow.map(|it| (key(it), it.free())).collect();
        self.samples.push(Sample { time: now, free });
        let surplus = self.samples.len().saturating_sub(MAX_SAMPLES);
        self.samples.drain(..surplus);
    }

    /// The days until a resource is full, if it grows. One whose data expires after `retention`
    /// days may level off below its limit.
    pub(super) fn days_left(
        &self,
        capacity: &Capacity,
        retention: Option<u32>,
        now: Timestamp,
    ) -> Option<u32> {
        let growth = self.daily_growth(&key(capacity), now)?;
        let levels_off =
            retention.is_some_and(|days| growth * f64::from(days) < capacity.limit as f64);
        let days = capacity.free() as f64 / growth;
        (growth > 0.0 && !levels_off && days <= MAX_DAYS).then_some(days as u32)
    }

    fn daily_growth(&self, key: &str, now: Timestamp) -> Option<f64> {
        let recent = self.samples.iter();
        let recent = recent.filter(|it| distance(it.time, now) <= MAX_SAMPLE_AGE_MS);
        let points: Vec<(Timestamp, f64)> = recent
            .filter_map(|it| Some((it.time, *it.free.get(key)? as f64)))
            .collect();
        let pairs = points.iter().zip(points.iter().skip(1));
        let mut changes: Vec<f64> = pairs
            .map(|((from, before), (to, after))| {
                (before - after) * DAY_MS as f64 / distance(*from, *to).max(DAY_MS) as f64
            })
            .collect();
        if changes.len() < MIN_CHANGES {
            return None;
        }
        changes.sort_by(f64::total_cmp);
        let quarter = changes.len().div_ceil(4);
        let middle = &changes[quarter..changes.len() - quarter];
        Some(middle.iter().sum::<f64>() / middle.len() as f64)
    }

    /// The newest report on the backup volume. It expires, since backups may go to a bucket by now.
    pub(super) fn backup_volume(&self, now: Timestamp) -> Option<BackupVolume> {
        let report = self.backup_volume;
        report.filter(|it| is_current(it, now))
    }

    /// Takes a new report. It replaces the last one also if the member that got that one has a
    /// clock that is ahead.
    pub(super) fn report(&mut self, now: Timestamp, needed_bytes: u64, available_bytes: u64) {
        let last = self.backup_volume(now);
        let after_last = last.map(|it| Timestamp::from_unix_ms(it.reported.unix_ms() + 1));
        self.backup_volume = Some(BackupVolume {
            reported: after_last.unwrap_or(now).max(now),
            needed_bytes,
            available_bytes,
        });
    }

    /// Takes the report that another member has, if it is newer. One from a clock that is far ahead
    /// would hide all later ones.
    pub(super) fn adopt(&mut self, report: BackupVolume, now: Timestamp) {
        if is_current(&report, now) {
            self.backup_volume = self.backup_volume(now).max(Some(report));
        }
    }
}

const fn is_current(report: &BackupVolume, now: Timestamp) -> bool {
    distance(report.reported, now) <= MAX_REPORT_AGE_MS
}

/// The key of a capacity, such as `disk` or `budget/pep`.
fn key(capacity: &Capacity) -> String {
    match capacity.name.as_str() {
        "" => capacity.resource.as_str().to_owned(),
        name => format!("{}/{name}", capacity.resource.as_str()),
    }
}

const fn distance(one: Timestamp, other: Timestamp) -> u64 {
    one.unix_ms().abs_diff(other.unix_ms())
}

const DAY_MS: u64 = 86_400_000;
/// Two weeks of changes, so that each day of the week counts alike.
const MAX_SAMPLES: usize = 15;
/// With so many, an import that falls on two days is left out.
const MIN_CHANGES: usize = 5;
const MAX_SAMPLE_AGE_MS: u64 = 30 * DAY_MS;
/// Long enough for weekly backups.
const MAX_REPORT_AGE_MS: u64 = 8 * DAY_MS;
/// An estimate beyond ten years is noise.
const MAX_DAYS: f64 = 3650.0;

#[cfg(test)]
mod tests {
    use super::*;

    const fn day(number: u64) -> Timestamp {
        Timestamp::from_unix_ms((20_000 + number) * DAY_MS)
    }

    fn files(free: u64) -> Capacity {
        Capacity::new(Resource::Files, 1000 - free, 1000)
    }

    /// With one sample each day, and a restart after each.
    fn history(free: &[u64]) -> History {
        let mut history = History::default();
        for (number, free) in (0..).zip(free) {
            assert!(history.is_due(day(number)));
            history.record(day(number), &[files(*free)]);
            assert!(!history.is_due(day(number)));
            let json = serde_json::to_vec(&std::mem::take(&mut history)).expect("plain data");
            history.resume(serde_json::from_slice(&json).expect("what we wrote"));
        }
        history
    }

    #[test]
    fn only_steady_growth_gives_an_estimate() {
        let cases: [(&str, &[u64], Option<u32>); 9] = [
            ("steady", &[250, 240, 230, 220, 210, 200], Some(20)),
            ("too young", &[240, 230, 220, 210, 200], None),
            ("at rest", &[200; 6], None),
            ("shrinking", &[150, 160, 170, 180, 190, 200], None),
            ("import on two days", &[990, 990, 990, 990, 600, 200], None),
            (
                "import and growth",
                &[990, 404, 403, 402, 401, 400],
                Some(400),
            ),
            ("larger limit", &[40, 30, 20, 520, 510, 500], Some(50)),
            ("up and down", &[300, 200, 300, 200, 300, 200, 300], None),
            (
                "weekend",
                &[250, 240, 230, 220, 210, 200, 200, 200],
                Some(20),
            ),
        ];
        for (case, free, days) in cases {
            let now = day(free.len() as u64);
            let last = files(free[free.len() - 1]);
            assert_eq!(history(free).days_left(&last, None, now), days, "{case}");
        }
    }

    #[test]
    fn data_that_expires_in_time_never_fills_its_quota() {
        let history = history(&[1000, 970, 940, 910, 880, 850]);
        assert_eq!(history.days_left(&files(850), Some(30), day(5)), None);
        assert_eq!(history.days_left(&files(850), Some(40), day(5)), Some(28));
    }

    #[test]
    fn the_history_is_bounded_and_survives_pauses_and_wrong_clocks() {
        let mut long = history(&(0..40).map(|it| 900 - it).collect::<Vec<_>>());
        assert_eq!(long.samples.len(), MAX_SAMPLES);
        assert_eq!(long.days_left(&files(800), None, day(40)), Some(800));
        assert_eq!(long.days_left(&files(800), None, day(80)), None);
        assert!(long.is_due(day(3)));
        long.record(day(3), &[files(800)]);
        assert_eq!(long.samples.len(), 1);

        let mut paused = History::default();
        (0..6).for_each(|it| paused.record(day(3 * it), &[files(900 - 30 * it)]));
        assert_eq!(paused.days_left(&files(750), None, day(15)), Some(75));
    }

    #[test]
    fn the_last_report_on_the_backup_volume_wins_until_it_expires() {
        let of_other = |reported| BackupVolume {
            reported,
            needed_bytes: 9,
            available_bytes: 10,
        };
        let mut own = History::default();
        own.adopt(of_other(day(1)), day(0));
        own.report(day(0), 9, 100);
        own.adopt(of_other(day(1)), day(0));
        own.adopt(of_other(day(400)), day(0));
        let available = |now| own.backup_volume(now).map(|it| it.available_bytes);
        assert_eq!((available(day(9)), available(day(10))), (Some(100), None));
    }
}
