//! Findings about disks that hang or are slow.

use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;

use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::steps::replace_volume;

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
        let finding = Finding::new(Code::DiskHangs, Severity::Fault, node_object(name), what);
        finding.with_evidence_line(pending.to_string()).with_fix(
            Fix::new("keep all other members running")
                .then(Fix::either(
                    format!("repair the disk or volume of node.dir on {name} (check `dmesg`)"),
                    format!("repair the volume or the Kubernetes node of {name}"),
                ))
                .and(", and the node resumes automatically")
                .then("if the disk is permanently lost, run ")
                .and(Fix::either(
                    format!("`xmpp cluster remove {name}`", name = word(name)),
                    replace_volume(name),
                )),
        )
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
    // Longer timeouts suit a cluster of slow disks, but would keep the users on a single one.
    let alternative = match status.slow_cause(&status.name) {
        Some(_) => Fix::default(),
        None => timing(disk.sync_p99_us, times.configured_quorum_grace_ms),
    };
    let ms = |us: u64| us.div_ceil(1_000);
    let finding = Finding::new(
        Code::SlowDisk,
        Severity::Warning,
        node_object(&status.name),
        format!(
            "disk syncs on {} take longer than the heartbeat interval, which can cause unnecessary \
             elections",
            status.name
        ),
    );
    Some(
        finding
            .with_evidence_line(format!(
                "the last {} syncs took {} ms (median) and {} ms (99th percentile); the current \
                 heartbeat interval is {} ms",
                disk.syncs,
                ms(disk.sync_p50_us),
                ms(disk.sync_p99_us),
                ms(heartbeat_us)
            ))
            .with_fix(
                Fix::either(
                    "put node.dir on a faster or dedicated disk",
                    "use a storage class with faster disks (spec.storage.storageClassName), or \
                     stop other programs from writing to these disks",
                )
                .and(alternative),
            ),
    )
}

/// Suggests timeouts for such slow syncs, in the proportions of the defaults and within the valid
/// ranges. The present grace is not lowered, since the round trips may need it.
fn timing(sync_us: u64, grace_ms: u64) -> Fix {
    if sync_us > 500_000 {
        return Fix::default();
    }
    let heartbeat = sync_us.div_ceil(50_000) * 100;
    let election = heartbeat * 3;
    let times = [
        ("heartbeat", heartbeat),
        ("election_min", election),
        ("election_max", election * 2),
        ("silence", election * 2),
        ("quorum_grace", (election * 10).max(5_000).max(grace_ms)),
    ];

    let fix = Fix::new("; alternatively, accept slower failovers: ").and(Fix::either(
        "add this to node.toml on all nodes, and restart them one at a time:\n[timing]",
        "add this to spec.config.timing of XmppCluster <cluster>:",
    ));
    times
        .into_iter()
        .map(|(key, ms)| Fix::either(format!("{key} = \"{ms}ms\""), format!("{key}: {ms}ms")))
        .fold(fix, Fix::below)
}
