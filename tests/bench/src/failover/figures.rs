//! Groups the gaps by kind of fault and by whether it hit a node of the pair, and reports them.

use std::time::Duration;

use serde::Serialize;
use xmpp_demo::delivery_log::Totals;

use super::{Kind, PAIRS, Plan};
use crate::measure::load_average;
use crate::report::{Aim, Findings, aims, milliseconds, quantile, table};

/// The gap of one pair for one fault.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sample {
    pub(super) kind: Kind,
    pub(super) place: Where,
    pub(super) gap: Duration,
}

/// The position of a pair's bridges when a fault happened.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Where {
    /// At least one bridge was on the node of the fault.
    On,
    /// Both bridges were on other nodes.
    Elsewhere,
}

impl Where {
    const fn text(self) -> &'static str {
        match self {
            Self::On => "a bridge on that node",
            Self::Elsewhere => "bridges on others only",
        }
    }
}

/// All results. Gaps are in milliseconds.
#[derive(Debug, Clone, Serialize)]
pub struct Report {
    /// Messages a second over all pairs.
    pub rate: u32,
    /// The round trip that was added between the nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub round_trip_ms: Option<f64>,
    /// With a round trip: median and 99th percentile of the latency before the first fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub latency_ms: Option<[f64; 2]>,
    /// Number of faults.
    pub faults: usize,
    /// Duration of all faults in seconds.
    pub seconds: f64,
    /// Gaps by kind of fault and position of the pair.
    pub groups: Vec<Group>,
    /// Median, 99th percentile and maximum of the longest gap of each fault.
    pub longest_ms: [f64; 3],
    /// Messages submitted.
    pub sent: u64,
    /// Messages received, each once.
    pub delivered: u64,
    /// Messages answered by an error.
    pub errors: u64,
    /// Messages neither received nor answered.
    pub unaccounted: u64,
    /// Further arrivals of the same message.
    pub duplicates: u64,
    /// Messages received after a later one of their pair and direction.
    pub out_of_order: u64,
    /// Load average of the last minute, at the end.
    pub load_average: f64,
    /// The aims, met or not. Each applies to both groups of its kind.
    pub aims: Vec<Aim>,
    /// Descriptions of all failures.
    pub complaints: Vec<String>,
}

/// The gaps of one group.
#[derive(Debug, Clone, Serialize)]
pub struct Group {
    /// Kind of fault.
    pub fault: String,
    /// Position of the pairs.
    pub pairs: &'static str,
    /// Number of gaps, one for each pair and fault.
    pub gaps: usize,
    /// Median.
    pub p50_ms: f64,
    /// 99th percentile (nearest rank).
    pub p99_ms: f64,
    /// The longest gap.
    pub max_ms: f64,
}

impl Report {
    pub(super) fn new(
        samples: &[Sample],
        totals: &Totals,
        plan: &Plan,
        complaints: Vec<String>,
    ) -> Self {
        let (mut groups, mut aims) = (Vec::new(), Vec::new());
        for &kind in &plan.kinds {
            for place in [Where::On, Where::Elsewhere] {
                let alike = samples.iter();
                let alike = alike.filter(|sample| sample.kind == kind && sample.place == place);
                let mut gaps: Vec<Duration> = alike.map(|sample| sample.gap).collect();
                gaps.sort_unstable();
                let group = Group::new(kind, place, &gaps);
                // The aims are for nodes side by side.
                if plan.round_trip.is_none() {
                    aims.extend(judge(kind, place, &group));
                }
                groups.push(group);
            }
        }
        let faults = samples.chunks(PAIRS.len());
        let mut longest: Vec<_> = faults
            .filter_map(|fault| fault.iter().map(|sample| sample.gap).max())
            .collect();
        longest.sort_unstable();
        Self {
            rate: plan.rate,
            round_trip_ms: plan.round_trip.map(milliseconds),
            latency_ms: None,
            faults: 0,
            seconds: 0.0,
            groups,
            longest_ms: [0.5, 0.99, 1.0].map(|share| milliseconds(quantile(&longest, share))),
            sent: totals.sent,
            delivered: totals.delivered,
            errors: totals.errors,
            unaccounted: totals.unaccounted,
            duplicates: totals.duplicates,
            out_of_order: totals.out_of_order,
            load_average: load_average().unwrap_or_default(),
            aims,
            complaints,
        }
    }
}

impl Findings for Report {
    fn complaints(&self) -> Vec<String> {
        self.complaints.clone()
    }

    fn text(&self) -> String {
        let mut text = format!(
            "{} messages/s over 6 pairs of bridges, {} faults in {:.0} s, load average {:.2}\n\n",
            self.rate, self.faults, self.seconds, self.load_average
        );
        if let (Some(round_trip), Some([p50, p99])) = (self.round_trip_ms, self.latency_ms) {
            text.push_str(&format!(
                "round trip {round_trip} ms; latency without a fault: p50 {p50:.1} ms, p99 {p99:.1} ms\n\n"
            ));
        }
        let head = ["gaps of pairs with", "count", "p50 ms", "p99 ms", "max ms"];
        let mut rows = vec![head.map(str::to_owned)];
        rows.extend(self.groups.iter().map(|group| {
            [
                format!("{}, {}", group.fault, group.pairs),
                group.gaps.to_string(),
                format!("{:.1}", group.p50_ms),
                format!("{:.1}", group.p99_ms),
                format!("{:.1}", group.max_ms),
            ]
        }));
        text.push_str(&table(&rows));
        text.push_str(&format!(
            "\n{} sent, {} delivered, {} errors, {} unaccounted for, {} duplicates, {} out of order\n\n",
            self.sent,
            self.delivered,
            self.errors,
            self.unaccounted,
            self.duplicates,
            self.out_of_order
        ));
        text.push_str(&aims(&self.aims));
        text
    }
}

impl Group {
    fn new(kind: Kind, place: Where, sorted: &[Duration]) -> Self {
        let at = |share| milliseconds(quantile(sorted, share));
        Self {
            fault: kind.to_string(),
            pairs: place.text(),
            gaps: sorted.len(),
            p50_ms: at(0.5),
            p99_ms: at(0.99),
            max_ms: at(1.0),
        }
    }
}

/// The aims of a group; none without gaps.
fn judge(kind: Kind, place: Where, group: &Group) -> Vec<Aim> {
    let median = |below| ("median", group.p50_ms, below);
    let p99 = |below| ("p99", group.p99_ms, below);
    let figures = match (kind, place) {
        _ if group.gaps == 0 => vec![],
        (Kind::Leader, _) => vec![median(100.0), p99(400.0)],
        (Kind::Follower, _) => vec![median(80.0)],
        (Kind::Freeze | Kind::Silent, Where::On) => vec![p99(2500.0)],
        (Kind::Freeze | Kind::Silent, Where::Elsewhere) => vec![p99(1000.0)],
    };
    let aim = |(figure, seen, below)| {
        let what = format!("{kind}, {}: {figure} ms", place.text());
        Aim::new(what, seen, below)
    };
    figures.into_iter().map(aim).collect()
}

/// The gaps of one fault in one line.
pub(super) fn line(samples: &[Sample]) -> String {
    let of = |place| {
        let alike = samples.iter().filter(|sample| sample.place == place);
        let gaps = alike.map(|sample| format!("{:.0}", milliseconds(sample.gap)));
        gaps.collect::<Vec<_>>().join(" ")
    };
    format!(
        "pairs on it {} ms, others {} ms",
        of(Where::On),
        of(Where::Elsewhere)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn sample(kind: Kind, place: Where, ms: u64) -> Sample {
        let gap = Duration::from_millis(ms);
        Sample { kind, place, gap }
    }

    #[test]
    fn every_group_has_its_own_gaps_and_aims() {
        use Kind::{Follower, Freeze, Leader};
        use Where::{Elsewhere, On};
        let samples = [
            sample(Leader, On, 90),
            sample(Leader, On, 500),
            sample(Leader, On, 80),
            sample(Leader, Elsewhere, 20),
            sample(Follower, On, 80),
            sample(Freeze, On, 2499),
            sample(Freeze, Elsewhere, 1001),
        ];
        let plan = Plan {
            kinds: vec![Leader, Follower, Freeze],
            round_trip: None,
            each: 1,
            rate: 1000,
            freeze: Duration::ZERO,
            within: Duration::ZERO,
        };
        let report = Report::new(&samples, &Totals::default(), &plan, Vec::new());
        let counts: Vec<_> = report.groups.iter().map(|group| group.gaps).collect();
        assert_eq!(counts, [3, 1, 1, 0, 1, 1]);
        let first = &report.groups[0];
        assert_eq!(
            (first.p50_ms, first.p99_ms, first.max_ms),
            (90.0, 500.0, 500.0)
        );
        let met: Vec<_> = report.aims.iter().map(|aim| aim.met).collect();
        // Leader on: median, p99; leader elsewhere: both; follower on: median of 80 is not below;
        // freeze on, elsewhere.
        assert_eq!(met, [true, false, true, true, false, true, false]);
        let text = report.text();
        assert!(
            text.contains("leader killed, a bridge on that node"),
            "{text}"
        );
        assert!(text.contains("MISSED"), "{text}");
    }
}
