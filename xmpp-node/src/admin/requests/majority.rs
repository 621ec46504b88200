//! Decisions that rely on other members: whether one may restart, stop, lose its vote, or become
//! the leader.
//!
//! Each rests on fresh evidence. The members that it relies on sync their logs and say whether they
//! are ready ([`xmpp_replication::consensus::health`]), and a pure function judges the status
//! with their answers.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::{BoxFuture, join, join_all};
use xmpp_core::modules::store::journal;
use xmpp_node_api::admin::{AdminError, Decision, ErrorCode};
use xmpp_node_api::status::{Health, NodeStatus, Readiness, StoreState};
use xmpp_replication::consensus::Consensus;
use xmpp_replication::consensus::change::{Change, ChangeHooks};

use super::stores;
use crate::node::Node;

impl ChangeHooks for Node {
    fn check<'a>(&'a self, change: &'a Change) -> BoxFuture<'a, Result<(), AdminError>> {
        Box::pin(require_safe(self, change))
    }

    fn drain(&self, member: u64) -> BoxFuture<'_, ()> {
        Box::pin(self.drain_member(member))
    }
}

/// Whether the cluster keeps its quorum when this member stops for a moment.
pub(super) async fn may_restart(node: &Node, id: u64, name: &str) -> Decision {
    let mut others = node.consensus.voters();
    if !others.remove(&id) {
        return Decision {
            allowed: true,
            reason: format!("{name} is not a voter"),
        };
    }
    let status = examined(node, &others).await;
    let verdict = restart(&status, &others, name, node.streams.contact.is_open());
    let verdict = verdict.and_then(|reason| stores::restart(&status, id, &others).map(|()| reason));
    Decision {
        allowed: verdict.is_ok(),
        reason: verdict.unwrap_or_else(|reason| reason),
    }
}

/// Whether the cluster keeps its quorum when this node stops.
pub(super) async fn prepare_stop(node: &Node) -> Decision {
    node.mark_stopping(Duration::ZERO);
    let mut others = node.consensus.voters();
    // A learner that is ready may be getting its vote at this moment.
    let counts = others.remove(&node.consensus.local.id) || node.own_health().ready.ok;
    let needed = others.len().div_ceil(2) + 1;
    // Whoever stops a single node, or a cluster without a quorum, expects no service.
    let is_needed = counts && !others.is_empty() && node.consensus.sees_quorum();

    let mut unable = Vec::new();
    if is_needed {
        unable = unable_to_commit(&examined(node, &others).await, &others);
    }
    let allowed = !is_needed || others.len() - unable.len() >= needed;
    let reason = match allowed {
        true => "no quorum depends on this node".to_owned(),
        false => {
            let causes = unable.iter().map(|it| format!("; {it}"));
            let causes: String = causes.collect();
            format!("the cluster needs {needed} voters, so it stops with this node{causes}")
        }
    };
    Decision { allowed, reason }
}

/// Refuses to take votes away if the next voters would have no majority that can commit. Raft
/// could neither finish such a change nor take it back. Their stores must be complete too.
async fn require_safe(node: &Node, change: &Change) -> Result<(), AdminError> {
    let voters = &change.voters;
    let mut leaving = &node.consensus.voters() - voters;
    // A learner that answers may have been a voter, and have the last complete store.
    leaving.extend(
        change
            .removed
            .iter()
            .filter(|id| node.peers.connected(**id)),
    );
    if leaving.is_empty() {
        return Ok(());
    }

    let status = examined(node, voters).await;
    majority(&status, voters).map_err(|text| {
        AdminError::new(ErrorCode::Unavailable, text).with_fix(
            "repair or remove the listed members first; run `xmpp doctor` for instructions",
        )
    })?;
    stores::leave(&status, &(&leaving - &change.emptied), voters).map_err(|text| {
        AdminError::new(ErrorCode::Unavailable, text)
            .with_fix("wait until the listed stores have caught up, and start a member that has their records; `xmpp store show` on each member shows the progress")
    })
}

/// Refuses a next leader that cannot serve. If none is named, this refreshes what consensus
/// chooses by.
pub(super) async fn require_successor(node: &Node, to: Option<u64>) -> Result<(), AdminError> {
    let mut others = node.consensus.voters();
    others.remove(&node.consensus.local.id);
    if !leads(&node.consensus) || to.is_some_and(|to| !others.contains(&to)) {
        return Ok(());
    }
    let asked = to.map_or_else(|| others.clone(), |to| BTreeSet::from([to]));
    let status = examined(node, &asked).await;
    let verdict = to.map_or(Ok(()), |to| successor(&status, &others, to));
    verdict.map_err(|text| {
        AdminError::new(ErrorCode::Unavailable, text).with_fix(
            "specify another member, or omit the name; run `xmpp doctor` for repair instructions",
        )
    })
}

fn leads(consensus: &Consensus) -> bool {
    consensus.leader() == Some(consensus.local.id)
}

/// The status, after these members were examined.
async fn examined(node: &Node, ids: &BTreeSet<u64>) -> NodeStatus {
    let consensus = &node.consensus;
    let trimmed = journal(&node.streams.applied.router()).trimmed();
    let others = ids.iter().filter(|id| **id != consensus.local.id);
    let others = join_all(others.map(async |id| (*id, consensus.examine(*id).await)));
    let own = async {
        if ids.contains(&consensus.local.id) {
            consensus.examine_self(|| node.own_health()).await;
        }
    };
    let (answers, ()) = join(others, own).await;
    let mut status = node.status_without_digest();
    if node.is_departing() {
        (status.ready, status.draining) = (departing(), false);
    }
    for (id, mut health) in answers {
        if let Some(health) = health.as_mut().filter(|it| it.departing) {
            (health.ready, health.draining) = (departing(), false);
        }
        // A member that still applies old entries does not know yet what its store lacks.
        let store = health.as_mut().and_then(|it| it.store.as_mut());
        if let Some(store) =
            store.filter(|it| it.state == StoreState::Complete && it.cursor < trimmed)
        {
            store.state = StoreState::Filling;
        }
        let peer = status.peers.iter_mut().find(|peer| peer.id.0 == id);
        if let Some(peer) = peer {
            peer.health = health;
        }
    }
    status
}

/// No decision relies on a member that is about to go, although it may still serve.
fn departing() -> Readiness {
    Readiness {
        ok: false,
        reason: "it is about to stop or to leave".to_owned(),
    }
}

/// The members among `ids` that count as missing, each as a sentence that says why, and with its
/// health if it told it.
fn missing(status: &NodeStatus, ids: &BTreeSet<u64>) -> Vec<(String, Option<Health>)> {
    let own = status.health();
    let own = (status.id, &status.name, own.problem(), Some(own));
    let peers = status.peers.iter();
    let peers = peers.map(|peer| (peer.id, &peer.name, peer.problem(), peer.health.clone()));
    let members = peers.chain([own]).filter(|(id, ..)| ids.contains(&id.0));
    members
        .filter_map(|(_, name, problem, health)| Some((format!("{name} {}", problem?), health)))
        .collect()
}

/// Why the voter `name` may stop, or why not. `others` are the other voters.
fn restart(
    status: &NodeStatus,
    others: &BTreeSet<u64>,
    name: &str,
    has_contact: bool,
) -> Result<String, String> {
    let mut peers = status.peers.iter().filter(|it| others.contains(&it.id.0));
    if let Some(peer) = peers.find(|peer| !peer.reachable || peer.caught_up == Some(false))
        && peer.health.as_ref().and_then(Health::hanging).is_none()
    {
        return Err(format!(
            "{} is not reachable or has not caught up",
            peer.name
        ));
    }
    if let Some((why, _)) = missing(status, others).into_iter().next() {
        return Err(why);
    }
    if !has_contact {
        return Err("this node cannot reach a leader that has a quorum".to_owned());
    }
    if status.leader.as_ref().is_some_and(|it| it.name == name) && !others.is_empty() {
        return Err(format!("{name} is the leader: transfer leadership first"));
    }
    Ok(match others.len() + 1 {
        all @ ..3 => {
            format!("the cluster has {all} voter(s) and would be unavailable while {name} restarts")
        }
        _ => "all other voters are reachable and have caught up".to_owned(),
    })
}

/// A sentence for each of these voters that cannot commit. One that merely drains can.
fn unable_to_commit(status: &NodeStatus, voters: &BTreeSet<u64>) -> Vec<String> {
    let drains = |health: &Health| health.draining && health.hanging().is_none();
    let missing = missing(status, voters).into_iter();
    let missing = missing.filter(|(_, health)| !health.as_ref().is_some_and(drains));
    missing.map(|(why, _)| why).collect()
}

/// Whether a majority of these voters can commit.
fn majority(status: &NodeStatus, voters: &BTreeSet<u64>) -> Result<(), String> {
    let missing = unable_to_commit(status, voters);
    if 2 * missing.len() < voters.len() {
        return Ok(());
    }
    Err(format!(
        "the remaining voters would have no majority: {}",
        missing.join("; ")
    ))
}

/// Whether `to`, one of the `followers`, may take over. If none of them is ready, the leader may be
/// the cause, and a transfer the cure.
fn successor(status: &NodeStatus, followers: &BTreeSet<u64>, to: u64) -> Result<(), String> {
    let none_is_ready = missing(status, followers).len() == followers.len();
    match missing(status, &BTreeSet::from([to])).pop() {
        Some((_, Some(health))) if none_is_ready && health.hanging().is_none() => Ok(()),
        Some((why, _)) => Err(format!("leadership was not transferred: {why}")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::{DiskFile, DiskStatus, PendingWrite};
    use xmpp_node_api::testing::sample;

    use super::*;

    /// The status of the leader `xmpp1`, with a letter for each of three members: `.` well, `h` its
    /// disk hangs, `s` a sync is under way, `n` not ready, `d` drains, `u` unreachable, `b`
    /// behind, `o` without a report of its health.
    fn status(members: &str) -> NodeStatus {
        let mut status = sample(1);
        let health = |state: char| {
            let mut health = sample(1).health();
            health.ready.ok = !"nd".contains(state);
            health.draining = state == 'd';
            health.pending = "hs".contains(state).then_some(PendingWrite {
                file: DiskFile::Log,
                age_ms: 1,
                hangs: state == 'h',
            });
            health
        };
        let mut states = members.chars();
        let own = health(states.next().expect("the leader"));
        status.ready = own.ready;
        status.draining = own.draining;
        status.disk = Some(DiskStatus {
            pending: own.pending,
            ..DiskStatus::default()
        });
        for (peer, state) in status.peers.iter_mut().zip(states) {
            peer.reachable = state != 'u';
            peer.caught_up = Some(state != 'b');
            peer.health = (!"uo".contains(state)).then(|| health(state));
        }
        status
    }

    #[track_caller]
    fn check<T>(members: &str, verdict: Result<T, String>, refusal: Option<&str>) {
        match (verdict.err(), refusal) {
            (Some(why), Some(words)) => assert!(why.contains(words), "{members}: {why}"),
            (why, words) => assert_eq!(why.as_deref(), words, "{members}"),
        }
    }

    #[test]
    fn a_member_may_restart_only_if_all_others_can_serve() {
        for (members, refusal) in [
            ("...", None),
            ("ss.", None),
            (".o.", None),
            ("..h", None),
            ("..u", None),
            ("h..", Some("xmpp1 has a stalled disk")),
            (".h.", Some("xmpp2 has a stalled disk")),
            ("n..", Some("xmpp1 is not ready")),
            (".n.", Some("xmpp2 is not ready")),
            (".d.", Some("xmpp2 is not ready")),
            (".u.", Some("xmpp2 is not reachable")),
            (".b.", Some("has not caught up")),
        ] {
            let verdict = restart(&status(members), &[1, 2].into(), "xmpp3", true);
            check(members, verdict, refusal);
        }
        let leader = restart(&status("..."), &[2, 3].into(), "xmpp1", true);
        check("the leader", leader, Some("transfer leadership first"));
        let cut_off = restart(&status("..."), &[1, 2].into(), "xmpp3", false);
        check("no contact", cut_off, Some("cannot reach a leader"));
    }

    #[test]
    fn votes_are_taken_away_only_if_a_majority_of_the_rest_can_commit() {
        for (members, voters, refusal) in [
            ("..h", &[1, 2][..], None),
            (".d.", &[1, 2], None),
            (".o.", &[1, 2], None),
            (".h.", &[1, 2, 3], None),
            (".h.", &[1, 2], Some("xmpp2 has a stalled disk")),
            ("h..", &[1, 2], Some("xmpp1 has a stalled disk")),
            (".n.", &[1, 2], Some("xmpp2 is not ready")),
            (".un", &[1, 2, 3], Some("xmpp2 is not reachable; xmpp3")),
        ] {
            let voters = voters.iter().copied().collect();
            check(members, majority(&status(members), &voters), refusal);
        }
    }

    #[test]
    fn leadership_goes_to_a_member_that_is_not_ready_only_if_none_is() {
        for (members, refusal) in [
            ("h.h", None),
            (".o.", None),
            (".nn", None),
            (".n.", Some("xmpp2 is not ready")),
            (".hn", Some("xmpp2 has a stalled disk")),
            (".un", Some("xmpp2 is not reachable")),
        ] {
            let verdict = successor(&status(members), &[2, 3].into(), 2);
            check(members, verdict, refusal);
        }
    }
}
