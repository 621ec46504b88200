//! Knows what must hold, and panics if it does not.

use std::collections::{BTreeMap, BTreeSet};

use xmpp_core::router::Item;
use xmpp_node::node::Node;

use super::host::Host;

/// A stanza's position in the log.
type LogPosition = (u64, u32);

/// See the module documentation.
#[derive(Default)]
pub(super) struct Oracle {
    /// The digest after each entry, and the node that had it first.
    digests: BTreeMap<u64, (String, String)>,
    /// The leader of each term.
    leaders: BTreeMap<u64, u64>,
    /// The last entry that each node was seen with, by its name.
    seen: BTreeMap<String, (u64, u64)>,
    numbers: u64,
    /// Where each stanza that was read stands in the log.
    positions: BTreeMap<u64, LogPosition>,
    /// The last stanza of each sender to each recipient.
    last: BTreeMap<(String, &'static str), (LogPosition, u64)>,
    /// What a bridge had read when its present session began: it may read that again.
    again: BTreeMap<&'static str, LogPosition>,
    newest: BTreeMap<&'static str, LogPosition>,
    confirmed: BTreeSet<u64>,
    /// The last committed entry that each member has confirmed to a leader.
    promised: BTreeMap<u64, u64>,
    returned: BTreeSet<u64>,
}

impl Oracle {
    /// A number for the next stanza.
    pub(super) fn next_number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    /// Stanzas that were read.
    pub(super) fn stanzas_read(&self) -> usize {
        self.positions.len()
    }

    /// The sender knows that the cluster has accepted the stanza.
    pub(super) fn confirmed(&mut self, number: u64) {
        self.confirmed.insert(number);
    }

    /// A bridge begins a new session, and may read again what it had not confirmed in the last one.
    pub(super) fn new_session(&mut self, bridge: &'static str) {
        let newest = self.newest.get(bridge).copied().unwrap_or_default();
        self.again.insert(bridge, newest);
    }

    /// A bridge reads a stanza.
    pub(super) fn read(&mut self, bridge: &'static str, item: &Item) {
        let id = item.stanza.id().expect("all have one");
        let number: u64 = id.parse().expect("a number");
        if !item.stanza.answerable {
            self.returned.insert(number);
            return;
        }
        let text = String::from_utf8_lossy(&item.stanza.bytes);
        let sent = format!("><body>{}</body></message>", body(number));
        assert!(text.ends_with(&sent), "stanza {number} has changed: {text}");

        let position = (item.index, item.offset);
        if let Some(before) = self.positions.insert(number, position) {
            assert_eq!(before, position, "stanza {number} was applied twice");
            let again = self.again.get(bridge).copied().unwrap_or_default();
            assert!(position <= again, "{bridge} reads stanza {number} twice");
            return;
        }
        self.newest.insert(bridge, position);
        let from = item.stanza.from().expect("all have one").into_owned();
        let last = self.last.insert((from, bridge), (position, number));
        assert!(
            last.is_none_or(|last| last < (position, number) && last.1 < number),
            "{bridge} reads {number} at {position:?} after {last:?}"
        );
    }

    /// Looks at a node. `newest` is the highest level of its build.
    pub(super) fn observe(&mut self, host: &Host, node: &Node) {
        let leadership = *node.consensus.leadership().borrow();
        if let Some(leader) = leadership.leader {
            let known = *self.leaders.entry(leadership.term).or_insert(leader);
            assert_eq!(known, leader, "term {} has two leaders", leadership.term);
        }
        for (id, index) in node.consensus.promises() {
            let promised = self.promised.entry(id).or_default();
            *promised = index.max(*promised);
        }
        if node.consensus.is_confirmed_member()
            && let Some(promised) = self.promised.get(&node.consensus.local.id)
        {
            assert!(
                node.consensus.would_keep(*promised),
                "{} votes, and has confirmed entry {promised}, which is not on its disk",
                host.name
            );
        }
        let index = *node.streams.applied.index().borrow();
        let at = (node.consensus.local.id, index);
        if self.seen.insert(host.name.clone(), at) == Some(at) || index == 0 {
            return;
        }
        let router = node.streams.applied.router();
        assert!(
            router.level() <= host.newest,
            "{} supports level {}, but the cluster has level {}",
            host.name,
            host.newest,
            router.level()
        );
        assert_eq!(router.unaccounted(), 0, "{} at {index}", host.name);
        let digest = router.digest();
        let (known, first) = self
            .digests
            .entry(index)
            .or_insert_with(|| (digest.clone(), host.name.clone()));
        assert_eq!(
            *known, digest,
            "at {index}, {} has another state than {first}",
            host.name
        );
    }

    /// Everything has come to rest.
    pub(super) fn end(&self) -> String {
        let lost =
            |number: &&u64| !self.positions.contains_key(number) && !self.returned.contains(number);
        let lost: Vec<&u64> = self.confirmed.iter().filter(lost).collect();
        assert!(lost.is_empty(), "accepted and lost: {lost:?}");
        format!(
            "{} stanzas read, {} returned, {} entries, {} leaders, state {}",
            self.positions.len(),
            self.returned.len(),
            self.digests.last_key_value().map_or(0, |(index, _)| *index),
            self.leaders.len(),
            self.digests
                .last_key_value()
                .map_or("", |(_, (digest, _))| digest),
        )
    }
}

/// The body of the stanza with this number.
pub(super) fn body(number: u64) -> String {
    "x".repeat(fastrand::Rng::with_seed(number).usize(0..400))
}
