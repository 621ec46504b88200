//! Findings about nodes that accept no stanzas. The advice follows the cause.

use xmpp_node_api::status::{MemberRole, NodeRole, NodeStatus, OUTDATED, reason};

use super::reached_again;
use crate::code::Code;
use crate::finding::{Finding, Severity};

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    own(status).into_iter().chain(others(status))
}

fn own(status: &NodeStatus) -> Option<Finding> {
    if status.ready.ok || status.divergence.is_some() {
        return None;
    }
    let what = format!(
        "the node does not accept stanzas: {}",
        reason::explained(&status.ready.reason)
    );
    let object = format!("node {}", status.name);
    let mut finding = Finding::new(Code::NotReady, Severity::Fault, object, what);
    finding.since = Some(status.last_state_change);
    let state = format!("state {}, term {}", status.role.shown(), status.term);
    Some(finding.seen(state).mended_by(advice(status)))
}

fn advice(status: &NodeStatus) -> String {
    let why = status.ready.reason.as_str();
    let away = || status.peers.iter().filter(|peer| !peer.reachable);
    let mut healths = status.peers.iter().filter_map(|peer| peer.health.as_ref());
    let fix = match status.role {
        NodeRole::Uninitialized => {
            "run `xmpp cluster initialize` on the first node, and `xmpp cluster join <first node>` on the others"
        }
        _ if status.draining => {
            "wait until the node has stopped or left the cluster, or cancel draining with the admin request `drain`"
        }
        _ if why == OUTDATED => {
            "start the members that were running most recently: after they elect a leader, this node automatically rejoins as a new member"
        }
        _ if why == reason::DISK_HANGS || status.health().hanging().is_some() => {
            "repair the disk of node.dir (check `dmesg` for the cause); the node then resumes automatically"
        }
        _ if !status.has_quorum() => {
            "run `xmpp cluster status` on each node to see which members are unreachable"
        }
        _ if status.too_far().next().is_some() => {
            "raise timing.quorum_grace; see the finding `round_trip_too_long`"
        }
        _ if why == reason::NO_COMMIT || healths.any(|it| it.hanging().is_some()) => {
            "repair the disks of the other members, and start any members that are down; run `xmpp cluster \
             status` to list the affected members"
        }
        // With a quorum, only the link to the leader matters, and a node without that link may not know who leads.
        _ if away()
            .any(|peer| peer.leader || status.leader.is_none() || why == reason::NO_LINK) =>
        {
            let fixes: Vec<String> = away().map(|peer| reached_again(peer, status)).collect();
            return fixes.join("\n");
        }
        _ if why == reason::NO_PROGRESS => {
            "check the leader's log and load; to move leadership to another member, run `xmpp cluster transfer-leader`"
        }
        _ if why == reason::NO_CONTACT || why == reason::NOT_REACHED => {
            let (host, port) = (status.address.host(), status.address.port());
            return format!(
                "the node can reach a majority, so check again in a few seconds; if the problem persists, \
                 incoming connections may be blocked: open TCP port {port} to {host}"
            );
        }
        _ => "check again in a few seconds; if the problem persists, check the node's log",
    };
    fix.to_owned()
}

/// The other voters that answer and are not ready. A lost quorum and a hanging disk have findings of their own.
fn others(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    let voters = status
        .peers
        .iter()
        .filter(|it| it.role == MemberRole::Voter);
    voters.filter_map(|peer| {
        let health = peer.health.as_ref()?;
        if health.ready.ok || health.hanging().is_some() || peer.differs || !status.has_quorum() {
            return None;
        }
        let name = &peer.name;
        let what =
            format!("{name} is reachable from the other members, but does not accept stanzas");
        let object = format!("node {name}");
        let finding = Finding::new(Code::MemberNotReady, Severity::Warning, object, what);
        Some(
            finding
                .seen(format!(
                    "{name} reports: {}",
                    reason::explained(&health.ready.reason)
                ))
                .mended_by(format!(
                    "keep all other members running; run `xmpp doctor` on {name} for instructions"
                )),
        )
    })
}
