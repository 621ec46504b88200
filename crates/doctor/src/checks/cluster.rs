//! Checks that compare the nodes: links between them, membership, and whether they form one
//! cluster.

mod differences;
mod releases;

use std::collections::BTreeMap;

use xmpp_node_api::shell::word;
use xmpp_node_api::status::{LinkCause, MemberRole, NodeId, NodeRole, NodeStatus, PeerStatus};

use self::differences::differences;
use crate::code::Code;
use crate::facts::Facts;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::setup::add_host;
use crate::status::{reached_again, reason, without_link};
use crate::steps::{PLAN, replace_volume, rescue_pod};

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let all: Vec<&NodeStatus> = facts.statuses().collect();
    let mut found = links(&all);
    found.extend(all.iter().flat_map(|status| duplicates(status)));
    found.extend(all.iter().flat_map(|status| learners(status)));
    found.extend(outsiders(&all));
    found.extend(clusters(facts, &all));
    found.extend(size(&all));
    if is_quorum_lost(&all) {
        // Each of these is fixed by a change of the members, which a cluster without a quorum
        // refuses.
        let changes = [
            Code::DuplicateMember,
            Code::LearnerIdle,
            Code::LearnerBehind,
            Code::NotAMember,
            Code::FewMembers,
        ]
        .map(Code::text);
        for finding in found.iter_mut().filter(|it| changes.contains(&&*it.code)) {
            finding.fix = Fix::new(
                "first restore the quorum (see the finding `quorum_lost`), then run `xmpp doctor` \
                 again",
            );
        }
    }
    found.extend(releases::skew(&all));
    found.extend(differences(&all));
    found
}

/// Whether members were asked, and none of them has a quorum.
fn is_quorum_lost(all: &[&NodeStatus]) -> bool {
    let mut members = all.iter().filter(|status| is_member(status)).peekable();
    members.peek().is_some() && members.all(|status| !status.has_quorum())
}

fn cluster(status: &NodeStatus) -> String {
    format!(
        "cluster {}",
        status.cluster_id.as_deref().unwrap_or("without id")
    )
}

/// Finds unreachable members, and cut links between live ones. If the quorum is lost, another
/// finding covers this.
fn links(all: &[&NodeStatus]) -> Vec<Finding> {
    let whole = all.iter().filter(|status| status.has_quorum());
    let views: Vec<(&NodeStatus, &PeerStatus)> = whole
        .flat_map(|status| status.peers.iter().map(move |peer| (*status, peer)))
        .collect();
    let lives = |id: NodeId| {
        all.iter().any(|status| status.id == id)
            || views
                .iter()
                .any(|(_, peer)| peer.id == id && peer.reachable)
    };
    // A node that lost its disk has another finding, since it is no member any more.
    let anew = |peer: &PeerStatus| {
        let same = |status: &&NodeStatus| status.name == peer.name && status.id != peer.id;
        all.iter().any(same)
    };
    let lost = views
        .iter()
        .filter(|(_, peer)| !peer.reachable && !anew(peer));
    lost.map(|(status, peer)| {
        let from = &status.name;
        let to = &peer.name;
        let address = &peer.address;
        let since = peer.since.shown();
        let line = format!(
            "{from}: no connection with {to} at {address} since {since}{}",
            reason(peer)
        );
        // A node names a leader that it does not reach only while it hears from it.
        let leads = |it: &&NodeStatus| it.id == peer.id && it.role == NodeRole::Leader;
        let leads = peer.leader || all.iter().any(leads);
        let mut finding = match leads || lives(peer.id) {
            true => {
                let (one, two) = if from < to { (from, to) } else { (to, from) };
                let what = format!("{one} and {two} are running but cannot reach each other");
                let object = format!("link {one} - {two}");
                let finding = Finding::new(Code::LinkDown, without_link(leads), object, what);
                // One of the two may know the cause when the other only sees that nobody answers.
                let back = views
                    .iter()
                    .find(|(other, back)| other.id == peer.id && back.id == status.id);
                let here = [(*status, *peer)];
                let known = here.iter().chain(back).find(|(_, peer)| {
                    let failure = peer.failure.as_ref();
                    failure.is_some_and(|failure| failure.cause != LinkCause::NoAnswer)
                });
                finding.with_fix(match known {
                    Some((status, peer)) => reached_again(peer, status),
                    None => Fix::either(
                        format!(
                            "open TCP port {} between {one} and {two} in both directions",
                            address.port()
                        ),
                        format!(
                            "check the network between the Kubernetes nodes of {one} and {two}, \
                             and that no NetworkPolicy blocks TCP port {}",
                            address.port()
                        ),
                    ),
                })
            }
            false => {
                let what = format!("{to} is unreachable from the other members");
                let object = node_object(to);
                let finding =
                    Finding::new(Code::MemberUnreachable, Severity::Warning, object, what);
                finding.with_fix(reached_again(peer, status))
            }
        };
        finding = finding.with_evidence_line(line);
        finding.since = Some(peer.since);
        finding
    })
    .collect()
}

/// Finds two members with the same name or address, of which one is stale.
fn duplicates(status: &NodeStatus) -> Vec<Finding> {
    let mut seen: BTreeMap<(String, String), Vec<String>> = BTreeMap::new();
    let own = (&status.name, &status.address, status.id);
    let peers = status
        .peers
        .iter()
        .map(|peer| (&peer.name, &peer.address, peer.id));
    for (name, address, id) in peers.chain([own]) {
        let line = format!("{name}, id {id}, at {address}");
        let by_name = (format!("name {name}"), node_object(name));
        let by_address = (format!("address {address}"), format!("address {address}"));
        for key in [by_name, by_address] {
            seen.entry(key).or_default().push(line.clone());
        }
    }
    let twice = seen.into_iter().filter(|(_, members)| members.len() > 1);
    twice
        .map(|((shared, object), members)| {
            let what = format!("two members have the {shared}");
            let finding = Finding::new(Code::DuplicateMember, Severity::Fault, object, what);
            finding.with_evidence(members).with_fix(Fix::either(
                "give each node a unique name and peer.advertise; to remove an obsolete member, \
                 run `xmpp rescue <file>` on that member, then `xmpp cluster remove <name>`",
                format!("the operator removes an obsolete member: {PLAN}"),
            ))
        })
        .collect()
}

fn learners(status: &NodeStatus) -> Vec<Finding> {
    let Some(now) = status.now else {
        return Vec::new();
    };
    let learning = status.peers.iter().filter(|peer| {
        let long = now.unix_ms().saturating_sub(peer.since.unix_ms()) >= MAX_LEARNING_MS;
        peer.role == MemberRole::Learner && peer.reachable && long
    });
    learning
        .filter(|peer| peer.caught_up.is_some())
        .map(|peer| {
            let name = &peer.name;
            if peer.caught_up == Some(true) {
                let what = format!("{name} has caught up with the Raft log but is not a voter");
                let finding = Finding::new(
                    Code::LearnerIdle,
                    Severity::Warning,
                    node_object(name),
                    what,
                );
                return finding
                    .with_evidence_line(format!(
                        "{}: {name} is a learner at {}",
                        status.name, peer.address
                    ))
                    .with_fix(Fix::either(
                        format!("on {name}: xmpp cluster join {}", word(&status.address)),
                        PLAN,
                    ));
            }
            let what = format!(
                "{name} has been receiving the Raft log since {} and has not caught up",
                peer.since.shown()
            );
            let object = node_object(name);
            let finding = Finding::new(Code::LearnerBehind, Severity::Warning, object, what);
            finding
                .with_evidence_line(format!(
                    "{}: {name} is a learner at {}",
                    status.name, peer.address
                ))
                .with_fix(
                    Fix::new(format!(
                        "check the log, disk and network of {name}, which must replicate entries \
                         faster than the cluster writes them"
                    ))
                    .then("to start over, run ")
                    .and(Fix::either(
                        format!(
                            "`xmpp rescue <file>` on that node, then `xmpp cluster remove {name}`, \
                             and finally `xmpp cluster join {}` on that node",
                            word(&status.address),
                            name = word(name)
                        ),
                        format!("{}, then {}", rescue_pod(name), replace_volume(name)),
                    )),
                )
        })
        .collect()
}

/// Finds running nodes that no member knows.
fn outsiders(all: &[&NodeStatus]) -> Vec<Finding> {
    let members: Vec<&&NodeStatus> = all.iter().filter(|status| is_member(status)).collect();
    let strangers = all.iter().filter(|status| {
        let same = |member: &&&&NodeStatus| {
            status.cluster_id.is_none() || member.cluster_id == status.cluster_id
        };
        let others: Vec<&&&NodeStatus> = members
            .iter()
            .filter(same)
            .filter(|member| member.id != status.id)
            .collect();
        // The member with the newest state counts, since others may have outdated views.
        let newest = others.iter().max_by_key(|member| member.applied);
        // Two members that do not know each other belong to two clusters.
        newest.is_some_and(|member| {
            !knows(member, status) && (!is_member(status) || knows(status, member))
        })
    });
    strangers
        .map(|status| {
            let name = &status.name;
            let leader = members
                .iter()
                .find(|member| member.role == NodeRole::Leader);
            let leader = leader
                .or_else(|| members.first())
                .map(|member| &member.address);
            let at = leader.map(ToString::to_string).unwrap_or_default();
            let mut listed = members.iter().flat_map(|member| &member.peers);
            let former = listed.find(|peer| peer.name == *name && peer.id != status.id);
            let how = match former {
                Some(_) => "it lost its data or was reset while it was a member",
                None => "it was removed, or never joined",
            };
            let what = format!("{name} is running but is not a member of the cluster: {how}");
            let object = node_object(name);
            let finding = Finding::new(Code::NotAMember, Severity::Warning, object, what);
            let mut lines = vec![format!(
                "{name}: id {}, state {}",
                status.id,
                status.role.shown()
            )];
            lines.extend(members.iter().map(|member| {
                let shown =
                    |peer: &PeerStatus| match former.is_some_and(|former| former.id == peer.id) {
                        true => format!("{} with the id {}", peer.name, peer.id),
                        false => peer.name.clone(),
                    };
                let names: Vec<String> = member.peers.iter().map(shown).collect();
                format!("{} lists {}", member.name, names.join(", "))
            }));
            finding.with_evidence(lines).with_fix(Fix::either(
                format!(
                    "on {name}: xmpp cluster join {at}; if the node is no longer needed, stop it",
                    at = word(&at)
                ),
                PLAN,
            ))
        })
        .collect()
}

fn is_member(status: &NodeStatus) -> bool {
    status.role != NodeRole::Uninitialized
}

fn knows(member: &NodeStatus, status: &NodeStatus) -> bool {
    member.id == status.id || member.peers.iter().any(|peer| peer.id == status.id)
}

/// Groups the members by cluster. The id is not enough, since two clusters may have been
/// initialised with the same one.
fn by_cluster<'a>(all: &[&'a NodeStatus]) -> Vec<Vec<&'a NodeStatus>> {
    let mut clusters: Vec<Vec<&NodeStatus>> = Vec::new();
    for status in all.iter().filter(|status| is_member(status)) {
        let with = |other: &&NodeStatus| {
            other.cluster_id == status.cluster_id && (knows(other, status) || knows(status, other))
        };
        match clusters.iter_mut().find(|nodes| nodes.iter().any(with)) {
            Some(nodes) => nodes.push(status),
            None => clusters.push(vec![status]),
        }
    }
    clusters
}

fn clusters(facts: &Facts, all: &[&NodeStatus]) -> Option<Finding> {
    let serves = |status: &&NodeStatus| {
        let domain = status.serves.as_ref().map(|serves| &serves.domain);
        domain.is_none() || facts.domain.is_none() || domain == facts.domain.as_ref()
    };
    let all: Vec<&NodeStatus> = all.iter().copied().filter(serves).collect();
    let clusters = by_cluster(&all);
    if clusters.len() < 2 {
        return None;
    }
    let domain = facts.domain.as_deref().unwrap_or("unknown");
    let line = |nodes: &Vec<&NodeStatus>| {
        let named = nodes.iter();
        let named = named.map(|node| format!("{} ({})", node.name, node.address));
        let named: Vec<String> = named.collect();
        let cluster = nodes.first().map(|node| cluster(node));
        format!("{}: {}", cluster.unwrap_or_default(), named.join(", "))
    };
    let finding = Finding::new(
        Code::TwoClusters,
        Severity::Fault,
        format!("domain {domain}"),
        format!(
            "{} clusters serve {domain}: users and bridges on different clusters cannot reach each \
             other",
            clusters.len()
        ),
    );
    Some(
        finding.with_evidence(clusters.iter().map(line)).with_fix(
            Fix::new("choose one cluster and remove the DNS records of the others")
                .then("to move a node to the chosen cluster, ")
                .and(Fix::either(
                    "run `xmpp rescue <file>` and `xmpp reset` on it, and add it with `xmpp invite` \
                     and `xmpp join`, or after a manual setup with `xmpp cluster join <a member>`",
                    format!(
                        "run {}, then {}; {PLAN}",
                        rescue_pod("<pod>"),
                        replace_volume("<pod>")
                    ),
                )),
        ),
    )
}

fn size(all: &[&NodeStatus]) -> Option<Finding> {
    let status = all
        .iter()
        .find(|status| status.role != NodeRole::Uninitialized)?;
    let votes = |peer: &&PeerStatus| peer.role == MemberRole::Voter;
    let own = usize::from(status.role != NodeRole::Learner);
    let voters = status.peers.iter().filter(votes).count() + own;
    let (severity, what) = match voters {
        1 => (
            Severity::Notice,
            "the cluster has only one node: if it fails, the service is unavailable".to_owned(),
        ),
        2 => (
            Severity::Warning,
            "the cluster has two voters: if either fails, the service is unavailable".to_owned(),
        ),
        even if even.is_multiple_of(2) => {
            let what = format!(
                "{even} voters tolerate no more failures than {} voters",
                even - 1
            );
            (Severity::Notice, what)
        }
        _ => return None,
    };
    let finding = Finding::new(Code::FewMembers, severity, cluster(status), what);
    Some(
        finding
            .with_evidence_line(format!(
                "{}: a quorum requires {} votes",
                status.name, status.votes_needed
            ))
            .with_fix(
                Fix::either("add nodes until there are 3, 5 or 7: ", "").and(add_host(status)),
            ),
    )
}

/// The longest time that a learner may need; a snapshot of the largest state takes some seconds.
const MAX_LEARNING_MS: u64 = 60_000;
