//! Whether a cluster is whole: one node leads, all others vote and hold the log, and all accept
//! stanzas.

use xmpp_node_api::status::{MemberRole, NodeRole, NodeStatus};

/// The index of the leader if the cluster is whole. `statuses` has one entry for each node, `None`
/// if it does not answer.
///
/// # Errors
/// A description of what is missing.
pub fn settled(statuses: &[Option<NodeStatus>]) -> Result<usize, String> {
    let mut leader = None;
    for (index, status) in statuses.iter().enumerate() {
        let Some(status) = status else {
            return Err(format!("xmpp{} does not answer", index + 1));
        };
        if status.cluster_id.is_none() {
            return Err(format!("{} has not joined", status.name));
        }
        if !status.ready.ok {
            return Err(format!("{}: {}", status.name, status.ready.reason));
        }
        if status.role == NodeRole::Leader && leader.replace((index, status)).is_some() {
            return Err("two nodes claim to be the leader".to_owned());
        }
    }
    let (index, status) = leader.ok_or("there is no leader")?;
    let peers = status.peers.iter().filter(|peer| peer.id != status.id);
    let mut others = 0;
    for peer in peers {
        others += 1;
        let missing = match peer {
            _ if !peer.reachable => "is not reachable",
            _ if peer.role != MemberRole::Voter => "is not a voter yet",
            _ if peer.caught_up != Some(true) => "has not caught up",
            _ => continue,
        };
        return Err(format!("{} {missing}", peer.name));
    }
    if others + 1 != statuses.len() {
        let members = others + 1;
        return Err(format!("{members} of {} nodes are members", statuses.len()));
    }
    let follows = |status: &Option<NodeStatus>| {
        let known = status.as_ref().and_then(|status| status.leader.as_ref());
        known.map(|leader| leader.id)
    };
    if statuses
        .iter()
        .any(|other| follows(other) != Some(status.id))
    {
        return Err(format!("not all nodes follow {} yet", status.name));
    }
    Ok(index)
}

/// Term and index of the leader, from the node with the newest term.
pub fn leader(statuses: &[Option<NodeStatus>]) -> Option<(u64, usize)> {
    let known = statuses.iter().flatten();
    let newest = known
        .filter(|status| status.leader.is_some())
        .max_by_key(|status| status.term)?;
    let id = newest.leader.as_ref()?.id;
    let index = statuses
        .iter()
        .position(|status| status.as_ref().is_some_and(|status| status.id == id));
    // The name identifies a leader that does not answer.
    let named = || {
        let name = &newest.leader.as_ref()?.name;
        name.strip_prefix("xmpp")?
            .parse::<usize>()
            .ok()?
            .checked_sub(1)
    };
    // A node that joined from outside has no entry in `statuses`.
    let index = index.or_else(named).filter(|at| *at < statuses.len())?;
    Some((newest.term, index))
}

/// The role as `demo.json` has it.
pub const fn role_text(role: NodeRole) -> &'static str {
    match role {
        NodeRole::Leader => "leader",
        NodeRole::Follower => "follower",
        NodeRole::Candidate => "candidate",
        NodeRole::Learner => "learner",
        NodeRole::Uninitialized => "uninitialized",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use xmpp_node_api::status::{Leader, NodeId, Readiness};
    use xmpp_node_api::testing::sample;

    fn all() -> Vec<Option<NodeStatus>> {
        (1..=3).map(|number| Some(sample(number))).collect()
    }

    #[test]
    fn a_whole_cluster_names_its_leader() {
        assert_eq!(settled(&all()), Ok(0));
        assert_eq!(leader(&all()), Some((3, 0)));
    }

    #[test]
    fn everything_that_is_missing_is_told() {
        type Damage = fn(&mut Vec<Option<NodeStatus>>);
        fn at(nodes: &mut [Option<NodeStatus>], index: usize) -> &mut NodeStatus {
            nodes[index].as_mut().expect("all are there")
        }
        let cases: [(&str, Damage); 8] = [
            ("xmpp2 does not answer", |nodes| nodes[1] = None),
            ("xmpp3 has not joined", |nodes| {
                at(nodes, 2).cluster_id = None
            }),
            ("xmpp3: no leader", |nodes| {
                at(nodes, 2).ready = Readiness {
                    ok: false,
                    reason: "no leader".to_owned(),
                };
            }),
            ("there is no leader", |nodes| {
                at(nodes, 0).role = NodeRole::Candidate
            }),
            ("xmpp2 has not caught up", |nodes| {
                at(nodes, 0).peers[0].caught_up = Some(false);
            }),
            ("xmpp3 is not a voter yet", |nodes| {
                at(nodes, 0).peers[1].role = MemberRole::Learner;
            }),
            ("2 of 3 nodes are members", |nodes| {
                at(nodes, 0).peers.pop();
            }),
            ("not all nodes follow xmpp1 yet", |nodes| {
                at(nodes, 1).leader = None
            }),
        ];
        for (reason, damage) in cases {
            let mut nodes = all();
            damage(&mut nodes);
            assert_eq!(settled(&nodes), Err(reason.to_owned()));
        }
    }

    #[test]
    fn the_newest_term_says_who_leads_even_if_the_leader_is_silent() {
        let mut nodes = all();
        let newer = nodes[2].as_mut().expect("all are there");
        newer.term = 4;
        newer.leader = Some(Leader {
            id: NodeId(2),
            name: "xmpp2".to_owned(),
            address: None,
        });
        assert_eq!(leader(&nodes), Some((4, 1)));
        nodes[1] = None;
        assert_eq!(leader(&nodes), Some((4, 1)));
        let newer = nodes[2].as_mut().expect("it is there");
        newer.leader = Some(Leader {
            id: NodeId(9),
            name: "xmpp4".to_owned(),
            address: None,
        });
        assert_eq!(leader(&nodes), None, "it is none of these");
    }
}
