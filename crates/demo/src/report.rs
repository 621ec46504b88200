//! The figures of a demo, as `-o json` prints them.

use std::time::Duration;

use serde::Serialize;

use super::delivery_log::Totals;

/// The object that `-o json` prints. Gaps are in milliseconds, rounded up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Report {
    /// Messages submitted.
    pub sent: u64,
    /// Messages received, each once.
    pub delivered: u64,
    /// Messages answered by an error.
    pub errors: u64,
    /// Further arrivals of the same message.
    pub duplicates: u64,
    /// Messages received after a later one of the same sender to the same recipient.
    pub out_of_order: u64,
    /// Messages neither received nor answered.
    pub unaccounted: u64,
    /// Nodes killed, by the demo or anyone else.
    pub faults: u64,
    /// Number of changes of leadership.
    pub leader_changes: u64,
    /// Longest time without a delivery between any two bridges.
    pub longest_gap_ms: u64,
    /// The longest time without a delivery, for each fault.
    pub gap_ms_by_fault: Vec<u64>,
    /// The time from submission to receipt.
    pub latency_us: Latency,
}

/// Quantiles in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Latency {
    /// Median.
    pub p50: u64,
    /// 99 %.
    pub p99: u64,
}

impl Report {
    /// The report of a run.
    pub fn new(totals: &Totals, faults: u64, leader_changes: u64) -> Self {
        Self {
            sent: totals.sent,
            delivered: totals.delivered,
            errors: totals.errors,
            duplicates: totals.duplicates,
            out_of_order: totals.out_of_order,
            unaccounted: totals.unaccounted,
            faults,
            leader_changes,
            longest_gap_ms: milliseconds(totals.longest_gap),
            gap_ms_by_fault: totals
                .gap_by_fault
                .iter()
                .copied()
                .map(milliseconds)
                .collect(),
            latency_us: Latency {
                p50: totals.latency_p50_us,
                p99: totals.latency_p99_us,
            },
        }
    }
}

fn milliseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros().div_ceil(1000)).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_object_has_exactly_the_documented_keys() {
        let totals = Totals {
            sent: 5,
            delivered: 4,
            longest_gap: Duration::from_micros(30_001),
            gap_by_fault: vec![Duration::from_millis(7)],
            latency_p50_us: 900,
            latency_p99_us: 4000,
            unaccounted: 1,
            ..Totals::default()
        };
        let report = Report::new(&totals, 1, 2);
        assert_eq!(
            serde_json::to_string(&report).expect("plain data"),
            r#"{"sent":5,"delivered":4,"errors":0,"duplicates":0,"out_of_order":0,"unaccounted":1,"#
                .to_owned()
                + r#""faults":1,"leader_changes":2,"longest_gap_ms":31,"gap_ms_by_fault":[7],"#
                + r#""latency_us":{"p50":900,"p99":4000}}"#
        );
        assert_eq!(totals.complaints(), ["1 messages are unaccounted for"]);
    }
}
