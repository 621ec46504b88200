//! Findings about nodes that accept no stanzas. The advice follows the cause.

use xmpp_node_api::shell::word;
use xmpp_node_api::status::{MemberRole, NodeRole, NodeStatus, OUTDATED, reason};
use xmpp_node_api::version::TooOld;

use super::{latency, reached_again};
use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::steps::{PLAN, config_key};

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
    let object = node_object(&status.name);
    let mut finding = Finding::new(Code::NotReady, Severity::Fault, object, what);
    finding.since = Some(status.last_state_change);
    let state = format!("state {}, term {}", status.role.shown(), status.term);
    let closed = status.refuses_connections.then(|| {
        "its ports for clients, bridges and browsers are closed, so that they try another member"
            .to_owned()
    });
    let evidence = std::iter::once(state).chain(closed);
    Some(finding.with_evidence(evidence).with_fix(advice(status)))
}

fn advice(status: &NodeStatus) -> Fix {
    let why = status.ready.reason.as_str();
    let away = || status.peers.iter().filter(|peer| !peer.reachable);
    let mut healths = status.peers.iter().filter_map(|peer| peer.health.as_ref());
    match status.role {
        NodeRole::Uninitialized => Fix::either(
            "run `xmpp cluster initialize` on the first node, and `xmpp cluster join <first node>` \
             on the others",
            PLAN,
        ),
        _ if status.draining => Fix::either(
            "wait until the node has stopped or left the cluster, or cancel draining with the \
             admin request `drain`",
            format!("wait until the pod has stopped; {PLAN}"),
        ),
        _ if why == reason::PORT_CLOSED => {
            Fix::new("stop the program that has taken the port, which the node's log names")
                .then("the node then resumes automatically")
        }
        _ if why == reason::TOO_OLD => Fix::new(TooOld::FIX),
        _ if why == OUTDATED => Fix::new(
            "start the members that were running most recently: after they elect a leader, this \
             node automatically rejoins as a new member",
        ),
        _ if why == reason::DISK_HANGS || status.health().hanging().is_some() => Fix::either(
            "repair the disk of node.dir (check `dmesg` for the cause)",
            format!(
                "repair the volume or the Kubernetes node of {}",
                status.name
            ),
        )
        .then("the node then resumes automatically"),
        _ if !status.has_quorum() => Fix::either(
            "run `xmpp cluster status` on each node to see which members are unreachable",
            "run `kubectl xmpp status <cluster>` to see which members are unreachable",
        ),
        _ if let Some(cause) = status.slow_cause(&status.name) => {
            latency::repair(&status.name, cause)
        }
        _ if status
            .too_far()
            .any(|(it, _)| status.slow_cause(&it.name).is_none()) =>
        {
            Fix::new("raise ")
                .and(config_key("timing.quorum_grace"))
                .then("see the finding `round_trip_too_long`")
        }
        _ if why == reason::NO_COMMIT || healths.any(|it| it.hanging().is_some()) => {
            Fix::new("repair the disks of the other members, and start any members that are down")
                .then("run ")
                .and(Fix::either(
                    "`xmpp cluster status`",
                    "`kubectl xmpp status <cluster>`",
                ))
                .and(" to list the affected members")
        }
        // With a quorum, only the link to the leader matters, and a node without that link may not
        // know who leads.
        _ if away()
            .any(|peer| peer.leader || status.leader.is_none() || why == reason::NO_LINK) =>
        {
            away()
                .map(|peer| reached_again(peer, status))
                .fold(Fix::default(), Fix::below)
        }
        _ if why == reason::NO_PROGRESS => Fix::new("check the leader's log and load")
            .then("to move leadership to another member, run ")
            .and(Fix::either(
                "`xmpp cluster transfer-leader`",
                "`kubectl xmpp transfer-leader <cluster>`",
            )),
        _ if why == reason::NO_CONTACT || why == reason::NOT_REACHED => {
            let host = status.address.host();
            let port = status.address.port();
            Fix::new("the node can reach a majority, so check again in a few seconds")
                .then("if the problem persists, incoming connections may be blocked: ")
                .and(Fix::either(
                    format!("open TCP port {port} to {host}"),
                    format!(
                        "check that no NetworkPolicy blocks TCP port {port} between the members"
                    ),
                ))
        }
        _ => {
            Fix::new("check again in a few seconds; if the problem persists, check the node's log")
        }
    }
}

/// The other voters that answer and are not ready. A lost quorum, a hanging disk and slowness have
/// findings of their own.
fn others(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    let voters = status
        .peers
        .iter()
        .filter(|it| it.role == MemberRole::Voter);
    voters.filter_map(|peer| {
        let health = peer.health.as_ref()?;
        let is_explained =
            health.hanging().is_some() || health.ready.reason == reason::LATE || peer.differs;
        if health.ready.ok || is_explained || !status.has_quorum() {
            return None;
        }
        let name = &peer.name;
        let what =
            format!("{name} is reachable from the other members, but does not accept stanzas");
        let object = node_object(name);
        let finding = Finding::new(Code::MemberNotReady, Severity::Warning, object, what);
        Some(
            finding
                .with_evidence_line(format!(
                    "{name} reports: {}",
                    reason::explained(&health.ready.reason)
                ))
                .with_fix(
                    Fix::new("keep all other members running")
                        .then("run ")
                        .and(Fix::either(
                            format!("`xmpp doctor` on {name}"),
                            format!("`kubectl exec {name} -- xmpp doctor`", name = word(name)),
                        ))
                        .and(" for instructions"),
                ),
        )
    })
}
