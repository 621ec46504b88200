//! The goals of three nodes with TLS, and whether the records meet them.

use super::figure::number;
use super::tables::{Rows, row};
use super::{Figure, Record};
use crate::beside::{Part, case};
use crate::load::Mode::{Rate, Window};
use crate::peers::Peer;
use crate::server::{OURS, Transport};

/// Each goal with its limit, the measured value, the verdict, and the value of the bare log.
pub(super) fn rows(records: &[Record]) -> Rows {
    let part = |part| records.iter().find(|record| record.part == part);
    let ours = |of, mode, figure| part(of)?.value(&case(mode, Transport::Tls), OURS, figure);
    let mut rows = vec![row("Goal", ["at most", "measured", "", "bare log"])];
    let mut with_floor = |what: &str, limit: f64, both: [Option<f64>; 2]| {
        let verdict = match both[0] {
            Some(seen) if seen <= limit => "met",
            Some(_) => "NOT met",
            None => "not measured",
        };
        let [seen, floor] = both.map(|value| value.map(number).unwrap_or_default());
        rows.push(row(what, [&number(limit), &seen, verdict, &floor]));
    };
    let bridges = |server, mode, transport, figure| {
        part(Part::Bridges)?.value(&case(mode, transport), server, figure)
    };
    let both = |mode, figure| {
        [OURS, Peer::BareLog.name()].map(|server| bridges(server, mode, Transport::Tls, figure))
    };
    let theirs =
        |mode, figure| bridges(Peer::EjabberdCluster.name(), mode, Transport::Plain, figure);
    for (mode, limit) in [(Rate(1000), 1.0), (Rate(5000), 0.5), (Window(64), 0.1)] {
        with_floor(
            &format!("CPU time at {mode}, divided by that of ejabberd's cluster"),
            limit,
            both(mode, Figure::CpuUs).map(|seen| Some(seen? / theirs(mode, Figure::CpuUs)?)),
        );
    }
    for (mode, limit) in [(Rate(1000), 0.3), (Rate(5000), 0.4)] {
        with_floor(
            &format!("p50 at {mode}, ms above that of ejabberd's cluster"),
            limit,
            both(mode, Figure::P50Ms).map(|seen| Some(seen? - theirs(mode, Figure::P50Ms)?)),
        );
    }
    with_floor("p99 at rate:5000, ms", 3.0, both(Rate(5000), Figure::P99Ms));
    let mut goal = |what: &str, limit, seen| with_floor(what, limit, [seen, None]);
    let rest =
        part(Part::Rest).and_then(|record| record.value("at rest", OURS, Figure::RestPercent));
    goal("a node at rest, % of a core", 0.5, rest);
    let failover = |figure| ours(Part::Failover, Rate(1000), figure);
    let gap = failover(Figure::P99Ms).filter(|_| failover(Figure::Kills) >= Some(200.0));
    goal(
        "longest gap when the leader dies, p99 of 200 kills, ms",
        100.0,
        gap,
    );
    for talk in ["100x10@1000", "1x500@50"] {
        let ratio = |peer: Peer| part(Part::Rooms)?.ratio(talk, peer.name(), Figure::CpuUs);
        let cluster = ratio(Peer::EjabberdCluster).unwrap_or_default();
        let seen = ratio(Peer::Prosody)
            .zip(ratio(Peer::Ejabberd))
            .map(|(one, other)| one.max(other).max(cluster));
        goal(
            &format!("CPU time in rooms at {talk}, divided by that of the cheapest other server"),
            1.0,
            seen,
        );
    }
    rows
}
