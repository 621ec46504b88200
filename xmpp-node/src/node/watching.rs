//! Notices events of the cluster, for the log, by comparing the cluster as this node sees it now
//! with the cluster as it saw it before.
//!
//! It compares every 50 to 100 ms, and whenever leadership changes. One pure function finds all
//! events. A change that is undone between two comparisons causes no event. Bounds: one entry for
//! each member.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_node_api::status::NodeId;
use xmpp_observability::events::Event;

use super::{Node, WELCOME_PERIOD};

impl Node {
    /// Logs each change: changes of leadership at once, others at the next check.
    pub(crate) async fn log_changes(self: Arc<Self>) {
        let mut leadership = self.consensus.leadership();
        let mut known = Known::default();
        loop {
            for event in known.observe(self.sight(), Instant::now()) {
                event.tell();
            }
            tokio::select! {
                // The sender lives as long as this does.
                _ = leadership.changed() => {}
                _ = self.consensus.next_tick(WELCOME_PERIOD) => {}
            }
        }
    }

    fn sight(&self) -> ClusterState {
        let voters = self.consensus.voters();
        let own = self.consensus.local.id;
        let members = self.consensus.members().into_iter().map(|(id, member)| {
            let seen = Seen {
                name: member.name,
                address: member.peer,
                votes: voters.contains(&id),
                reachable: id == own || self.peers.connected(id),
            };
            (id, seen)
        });
        let leader = self.leader().map(|id| (id, self.consensus.term()));
        ClusterState {
            own,
            members: members.collect(),
            leader,
        }
    }
}

/// The cluster as this node sees it at one moment.
#[derive(Clone, Debug, Default)]
struct ClusterState {
    own: u64,
    members: BTreeMap<u64, Seen>,
    /// The leader's id, and the term.
    leader: Option<(u64, u64)>,
}

#[derive(Clone, Debug)]
struct Seen {
    name: String,
    address: String,
    votes: bool,
    reachable: bool,
}

/// The cluster at the last check, and the times of changes.
#[derive(Debug, Default)]
struct Known {
    members: BTreeMap<u64, Seen>,
    /// When a member was last reachable, or was first seen as unreachable.
    away_since: BTreeMap<u64, Instant>,
    leader: Option<(u64, u64)>,
    /// The name of the last leader.
    led: Option<String>,
    quorum: bool,
}

impl Known {
    fn observe(&mut self, sight: ClusterState, now: Instant) -> Vec<Event> {
        let mut events = Vec::new();
        let is_member = sight.members.contains_key(&sight.own);
        if is_member && !self.members.contains_key(&sight.own) {
            // This node has just become a member, so no other one counts as reachable yet.
            *self = Self::default();
            events.push(Event::Member {
                members: names(sight.members.values()),
                needed: sight.needed(),
            });
            for (id, seen) in &sight.members {
                let away = Seen {
                    reachable: *id == sight.own,
                    ..seen.clone()
                };
                self.members.insert(*id, away);
            }
        } else if is_member {
            self.membership(&sight, &mut events);
        }
        if is_member {
            self.reach(&sight, now, &mut events);
            self.lead(&sight, &mut events);
            self.count(&sight, &mut events);
        }
        self.members = sight.members;
        events
    }

    fn membership(&mut self, sight: &ClusterState, events: &mut Vec<Event>) {
        for (id, seen) in &self.members {
            if !sight.members.contains_key(id) {
                self.away_since.remove(id);
                events.push(Event::Removed {
                    name: seen.name.clone(),
                    id: NodeId(*id),
                });
            }
        }
        for (id, seen) in &sight.members {
            let before = self.members.get(id);
            if before.is_none() {
                events.push(Event::Joined {
                    name: seen.name.clone(),
                    id: NodeId(*id),
                });
            }
            if before.is_some_and(|before| before.address != seen.address) {
                events.push(Event::Moved {
                    name: seen.name.clone(),
                    address: seen.address.clone(),
                });
            }
            if seen.votes && !before.is_some_and(|before| before.votes) {
                events.push(Event::Votes {
                    name: seen.name.clone(),
                });
            }
        }
    }

    fn reach(&mut self, sight: &ClusterState, now: Instant, events: &mut Vec<Event>) {
        for (id, seen) in &sight.members {
            let before = self.members.get(id).is_some_and(|before| before.reachable);
            match (before, seen.reachable) {
                (true, false) => {
                    self.away_since.insert(*id, now);
                    let name = seen.name.clone();
                    let address = seen.address.clone();
                    events.push(Event::Unreachable { name, address });
                }
                (false, true) => {
                    let after = self
                        .away_since
                        .remove(id)
                        .map_or(Duration::ZERO, |since| now.saturating_duration_since(since));
                    events.push(Event::Reachable {
                        name: seen.name.clone(),
                        after,
                    });
                }
                (false, false) => {
                    self.away_since.entry(*id).or_insert(now);
                }
                (true, true) => {}
            }
        }
    }

    fn lead(&mut self, sight: &ClusterState, events: &mut Vec<Event>) {
        if sight.leader == self.leader {
            return;
        }
        self.leader = sight.leader;
        if let Some((id, term)) = sight.leader {
            let name = sight.name(id);
            self.led = Some(name.clone());
            events.push(Event::Leads {
                name,
                term,
                here: id == sight.own,
            });
        } else if let Some(last) = &self.led {
            events.push(Event::NoLeader { last: last.clone() });
        }
    }

    /// Compares whether a quorum is connected. It can be lost only if it was there before.
    fn count(&mut self, sight: &ClusterState, events: &mut Vec<Event>) {
        let seen = sight.voters(true).count();
        let needed = sight.needed();
        let quorum = seen >= needed;
        if quorum == self.quorum {
            return;
        }
        self.quorum = quorum;
        events.push(match quorum {
            true => Event::QuorumRegained { seen, needed },
            false => {
                let away = names(sight.voters(false));
                Event::QuorumLost { seen, needed, away }
            }
        });
    }
}

impl ClusterState {
    fn voters(&self, reachable: bool) -> impl Iterator<Item = &Seen> {
        let members = self.members.values();
        members.filter(move |seen| seen.votes && seen.reachable == reachable)
    }

    fn needed(&self) -> usize {
        self.members.values().filter(|seen| seen.votes).count() / 2 + 1
    }

    fn name(&self, id: u64) -> String {
        let seen = self.members.get(&id);
        seen.map_or_else(|| NodeId(id).to_string(), |seen| seen.name.clone())
    }
}

fn names<'a>(members: impl Iterator<Item = &'a Seen>) -> Vec<String> {
    let mut names: Vec<String> = members.map(|seen| seen.name.clone()).collect();
    names.sort_unstable();
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Node 1 of the members that are given, each by number, `!` behind those that cannot be
    /// reached, `?` behind learners.
    fn sight(members: &str, leader: Option<(u64, u64)>) -> ClusterState {
        let seen = members.split_whitespace().map(|word| {
            let number = word.trim_end_matches(['!', '?']);
            let seen = Seen {
                name: format!("xmpp{number}"),
                address: format!("xmpp{number}:7222"),
                votes: !word.contains('?'),
                reachable: !word.contains('!'),
            };
            (number.parse().expect("a number"), seen)
        });
        ClusterState {
            own: 1,
            members: seen.collect(),
            leader,
        }
    }

    #[test]
    fn each_change_is_told_once_in_order() {
        let start = Instant::now();
        let mut known = Known::default();
        let mut at = 0;
        let mut told = |members, leader| {
            at += 1;
            let events = known.observe(sight(members, leader), start + Duration::from_secs(at));
            events.iter().map(ToString::to_string).collect::<Vec<_>>()
        };
        assert_eq!(told("", None), Vec::<String>::new());
        assert_eq!(
            told("1 2! 3!", None),
            ["a member of a cluster of 3: xmpp1, xmpp2, xmpp3; quorum of 2"]
        );
        assert_eq!(
            told("1 2 3!", Some((2, 5))),
            [
                "xmpp2 is reachable",
                "xmpp2 leads in term 5",
                "quorum regained: votes here 2, needed 2"
            ]
        );
        assert_eq!(told("1 2 3", Some((2, 5))), ["xmpp3 is reachable"]);
        assert_eq!(told("1 2 3", Some((2, 5))), Vec::<String>::new());
        assert_eq!(
            told("1 2! 3", Some((1, 6))),
            ["xmpp2 is unreachable", "this node leads in term 6"]
        );
        assert_eq!(
            told("1 2! 3!", None),
            [
                "xmpp3 is unreachable",
                "nobody leads; xmpp1 led last",
                "quorum lost: votes here 1, needed 2; unreachable: xmpp2, xmpp3"
            ]
        );
        assert_eq!(
            told("1 2 3!", Some((2, 7))),
            [
                "xmpp2 is reachable",
                "xmpp2 leads in term 7",
                "quorum regained: votes here 2, needed 2"
            ]
        );
        // A member that comes back under a new id, as a learner at first.
        assert_eq!(
            told("1 2 4?", Some((2, 7))),
            [
                "xmpp3 was removed from the cluster",
                "xmpp4 joined the cluster",
                "xmpp4 is reachable"
            ]
        );
        assert_eq!(told("1 2 4", Some((2, 7))), ["xmpp4 votes"]);
    }

    #[test]
    fn a_member_that_comes_back_was_away_since_it_went() {
        let start = Instant::now();
        let mut known = Known::default();
        for (at, members) in ["1 2", "1 2!", "1 2!"].into_iter().enumerate() {
            known.observe(sight(members, None), start + Duration::from_secs(at as u64));
        }
        let events = known.observe(sight("1 2", None), start + Duration::from_secs(10));
        let after = Duration::from_secs(9);
        assert!(
            events.contains(&Event::Reachable {
                name: "xmpp2".to_owned(),
                after
            }),
            "{events:?}"
        );
    }

    #[test]
    fn a_node_that_is_removed_and_joins_again_begins_anew() {
        let mut known = Known::default();
        let now = Instant::now();
        known.observe(sight("1", Some((1, 1))), now);
        assert_eq!(known.observe(sight("", None), now), []);
        let events = known.observe(sight("1 2!", None), now);
        assert_eq!(events.len(), 1, "{events:?}");
    }
}
