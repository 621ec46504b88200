//! Findings about members that are further apart than the configuration allows.

use xmpp_node_api::status::{NodeStatus, TimingStatus};

use super::latency;
use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    status.too_far().filter_map(|(peer, round_trip_us)| {
        let timing = status.timing?;
        let one = (&status.name).min(&peer.name);
        let two = (&status.name).max(&peer.name);
        let ms = round_trip_us.div_ceil(1_000);
        let limit = timing.round_trip_limit_us / 1_000;
        let severity = match status.ready.ok {
            true => Severity::Warning,
            false => Severity::Fault,
        };
        let repair = |name: &String| Some(latency::repair(name, status.slow_cause(name)?));
        let fix = repair(one).or_else(|| repair(two));
        let finding = Finding::new(
            Code::RoundTripTooLong,
            severity,
            format!("link {one} - {two}"),
            format!(
                "the round-trip time between {one} and {two} is {ms} ms, but timing.quorum_grace \
                 allows at most {limit} ms"
            ),
        );
        Some(
            finding
                .with_evidence_line(format!(
                    "{ms} ms to {} at {}; timing.quorum_grace is {} ms",
                    peer.name, peer.address, timing.configured_quorum_grace_ms
                ))
                .with_fix(fix.unwrap_or_else(|| advice(&timing, round_trip_us))),
        )
    })
}

fn advice(timing: &TimingStatus, round_trip_us: u64) -> Fix {
    // A quarter more, since round trips vary.
    let wanted_us = round_trip_us.saturating_add(round_trip_us / 4);
    let grace_ms = timing
        .configured_quorum_grace_ms
        .max(MIN_GRACE_MS)
        .saturating_mul(wanted_us);
    let seconds = grace_ms
        .div_ceil(timing.round_trip_limit_us.max(1))
        .div_ceil(1_000);
    if seconds > MAX_GRACE_SECONDS {
        return Fix::new(
            "no setting supports such a high latency: repair the network, or move the members \
             closer together",
        );
    }
    Fix::either(
        format!(
            "set timing.quorum_grace to \"{seconds}s\" or more in node.toml on all nodes, ensure \
             that every detach_timeout is at least as long, and restart the nodes one at a time"
        ),
        format!(
            "set spec.config.timing.quorum_grace of XmppCluster <cluster> to {seconds}s or more, \
             and ensure that spec.limits.detachTimeoutSeconds and \
             spec.clients.detachTimeoutSeconds are at least as long"
        ),
    )
    .then("or move the members closer together")
}

/// A shorter grace allows the same round trip as this one.
const MIN_GRACE_MS: u64 = 5_000;
/// The highest `timing.quorum_grace` that a configuration may have.
const MAX_GRACE_SECONDS: u64 = 600;
