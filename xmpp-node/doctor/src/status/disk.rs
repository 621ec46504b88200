//! Findings about disks that hang or are slow.

use xmpp_node_api::status::NodeStatus;

use crate::code::Code;
use crate::finding::{Finding, Severity};

/// The least number of syncs for a useful 99th percentile.
const ENOUGH_SYNCS: u32 = 20;

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    hanging(status).chain(slow(status))
}

/// The disk of this node, and those of the other members by their own word.
fn hanging(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    let peers = status.peers.iter();
    let peers = peers.filter_map(|peer| Some((&peer.name, peer.health.as_ref()?.hanging()?)));
    let own = status.health().hanging().map(|it| (&status.name, it));
    own.into_iter().chain(peers).map(|(name, pending)| {
        let what = format!("the disk of {name} is stalled, so {name} is treated as unavailable");
        let finding = Finding::new(Code::DiskHangs, Severity::Fault, format!("node {name}"), what);
        finding.seen(pending.to_string()).mended_by(format!(
            "keep all other members running; repair the disk or volume of node.dir on {name} (check `dmesg`), \
             and the node resumes automatically; if the disk is permanently lost, run `xmpp cluster remove \
             {name}`"
        ))
    })
}

fn slow(status: &NodeStatus) -> Option<Finding> {
    let disk = status.disk.as_ref()?;
    // Long round trips make the times longer than configured, which leaves room for the disk too.
    let times = status.timing.unwrap_or_default();
    let heartbeat_us = times
        .heartbeat_ms
        .saturating_mul(1_000)
        .max(disk.heartbeat_us);
    if disk.syncs < ENOUGH_SYNCS || disk.sync_p99_us < heartbeat_us {
        return None;
    }
    let ms = |us: u64| us.div_ceil(1_000);
    let finding = Finding::new(
        Code::SlowDisk,
        Severity::Warning,
        format!("node {}", status.name),
        format!(
            "disk syncs on {} take longer than the heartbeat interval, which can cause unnecessary elections",
            status.name
        ),
    );
    Some(
        finding
            .seen(format!(
                "the last {} syncs took {} ms (median) and {} ms (99th percentile); the current heartbeat \
                 interval is {} ms",
                disk.syncs,
                ms(disk.sync_p50_us),
                ms(disk.sync_p99_us),
                ms(heartbeat_us)
            ))
            .mended_by(format!(
                "put node.dir on a faster or dedicated disk{}",
                timing(disk.sync_p99_us, times.configured_quorum_grace_ms)
            )),
    )
}

/// Suggests timeouts for such slow syncs, in the proportions of the defaults and within the valid ranges. The present
/// grace is not lowered, since the round trips may need it.
fn timing(sync_us: u64, grace_ms: u64) -> String {
    if sync_us > 500_000 {
        return String::new();
    }
    let heartbeat = sync_us.div_ceil(50_000) * 100;
    let election = heartbeat * 3;
    format!(
        "; alternatively, accept slower failovers: add this to node.toml on all nodes, and restart them one \
         at a time:\n[timing]\nheartbeat = \"{heartbeat}ms\"\nelection_min = \"{election}ms\"\nelection_max \
         = \"{}ms\"\nsilence = \"{}ms\"\nquorum_grace = \"{}ms\"",
        election * 2,
        election * 2,
        (election * 10).max(5_000).max(grace_ms)
    )
}
