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
    let what = format!("the node accepts no stanzas: {}", status.ready.reason);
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
            "xmpp cluster initialize on the first node, xmpp cluster join <first node> on the others"
        }
        _ if status.draining => {
            "wait until the node stopped or left, or end draining by the request `drain`"
        }
        _ if why == OUTDATED => {
            "start the members that ran last: once the others have a leader, it joins them as a new member by itself"
        }
        _ if why == reason::DISK_HANGS || status.health().hanging().is_some() => {
            "repair its disk, that of node.dir (`dmesg` may say why it hangs); the node then goes on by itself"
        }
        _ if !status.has_quorum() => "xmpp cluster status on each node shows who is missing",
        _ if status.too_far().next().is_some() => {
            "raise timing.quorum_grace, as the finding `round_trip_too_long` says"
        }
        _ if why == reason::NO_COMMIT || healths.any(|it| it.hanging().is_some()) => {
            "repair the disks of the other members, and start those that are missing; xmpp cluster status names both"
        }
        // With a quorum, only the link to the leader matters, and a node without that link may not know who leads.
        _ if away()
            .any(|peer| peer.leader || status.leader.is_none() || why == reason::NO_LINK) =>
        {
            let fixes: Vec<String> = away().map(|peer| reached_again(peer, status)).collect();
            return fixes.join("\n");
        }
        _ if why == reason::NO_PROGRESS => {
            "see the log and the load of the leader; xmpp cluster transfer-leader lets another member lead"
        }
        _ if why == reason::NO_CONTACT || why == reason::NOT_REACHED => {
            let (host, port) = (status.address.host(), status.address.port());
            return format!(
                "it reaches a majority, so look again in some seconds; if it stays so, the others may not reach it: open TCP port \
                 {port} to {host}"
            );
        }
        _ => "look again in some seconds; if it stays so, its log says more",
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
        let what = format!("{name} answers the others, but accepts no stanzas");
        let object = format!("node {name}");
        let finding = Finding::new(Code::MemberNotReady, Severity::Warning, object, what);
        Some(
            finding
                .seen(format!("{name} says: {}", health.ready.reason))
                .mended_by(format!(
                    "stop no other member meanwhile; xmpp doctor on {name} says what to do"
                )),
        )
    })
}
