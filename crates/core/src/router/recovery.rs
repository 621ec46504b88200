//! Disaster recovery: one copy of the state becomes a cluster of one node.
//!
//! - A *recovered* cluster goes on with what one of its members had. The other members are left
//!   behind for good: their commands have no effect, and they are told so when they come back.
//! - A *restored* cluster is a new one, with the content of a backup.
//!
//! Bridges and clients may have confirmed more stanzas than this copy knows of, and their count
//! would confirm new ones that they never got. So no session can be resumed, unless the copy is
//! that of the last leader. What waits for a bridge, a user or another server still waits.
//!
//! No entry of the log makes these changes, since there is no other member that would have to
//! decide alike.

use super::{Command, Context, Level, NodeRun, Queue, Router, SessionId};
use crate::module::{Event, Module as _};
use crate::modules::{erasure, references, store};

/// Stands for the last run of a node that was left behind. No node counts so many starts.
const LEFT_BEHIND: u64 = u64::MAX;
/// How long restored stanzas wait for their bridge. An administrator must first add members and
/// correct DNS.
const RESTORED_SECONDS: u32 = 3600;
/// The generation of the configuration is a multiple of this from a restore to the take-over. A
/// backup keeps its level, and that number is the one place that the state of every level has for
/// this, together with a command that changes it.
const RESTORED_GENERATION: u64 = 1 << 32;

impl Router {
    /// Goes on without the other nodes, as of the entry `index` at the time `stamp`. `keeper` is
    /// the node that has this copy, `led` says whether it led to the end, and `members` are all
    /// members that there were.
    pub fn recover(
        &mut self,
        keeper: u64,
        led: bool,
        members: impl IntoIterator<Item = u64>,
        index: u64,
        stamp: u64,
    ) {
        // Ending the streams can append records and events, which need unused numbers.
        let mut context = Context::new(index, stamp, Vec::new());
        store::skip_ahead(&mut self.effects(&mut context));
        self.emit(Event::Rewound, &mut context);

        self.end_streams(led, index, stamp);
        erasure::restart(&mut self.effects(&mut context));
        let known = std::mem::take(&mut self.nodes).into_keys();
        for node in known.chain(members).filter(|node| *node != keeper) {
            self.remember_removed(NodeRun {
                node,
                run: LEFT_BEHIND,
            });
        }
    }

    /// Whether the cluster was recovered without this node, which was a member before.
    pub fn was_left_behind(&self, node: u64) -> bool {
        let gone = NodeRun {
            node,
            run: LEFT_BEHIND,
        };
        self.removed_nodes.contains(&gone)
    }

    /// Becomes the state of the new cluster `cluster`, as of the entry `index` at the time `stamp`.
    ///
    /// A recipient may have got a waiting stanza from the former cluster, and knows it by its id.
    /// Only the state of [`Level::RESTORED_IDS`] has a place for such ids, so the level rises
    /// to that if anything waits.
    pub fn restore(&mut self, cluster: &str, index: u64, stamp: u64) {
        let former = std::mem::replace(&mut self.cluster, cluster.to_owned());
        self.emit(Event::Rewound, &mut Context::new(index, stamp, Vec::new()));
        self.end_streams(false, index, stamp);
        erasure::restart(&mut self.effects(&mut Context::new(index, stamp, Vec::new())));
        self.emit(Event::Restored, &mut Context::new(index, stamp, Vec::new()));
        self.release_routes();
        self.retry_routes();
        self.configuration_generation =
            (self.configuration_generation + 1).next_multiple_of(RESTORED_GENERATION);
        self.former.push((former, index));
        self.forget_unused_ids();
        if !self.former.is_empty() {
            self.level = self.level.max(Level::RESTORED_IDS);
        }
        // Only bridges and routes have sessions now. Lower levels have no place for the time.
        let bridges = self.sessions.values_mut().filter(|it| it.route.is_none());
        let waiting = bridges.filter(|it| !it.queue.is_empty());
        for session in waiting.filter(|_| self.level >= Level::DEVICES) {
            session.detach_seconds = RESTORED_SECONDS;
        }
        self.nodes.clear();
        self.removed_nodes.clear();
    }

    /// Whether this cluster was restored, and has not been told that it replaces its original.
    pub fn awaits_takeover(&self) -> bool {
        let generation = self.configuration_generation;
        generation > 0 && generation.is_multiple_of(RESTORED_GENERATION)
    }

    /// The command that ends [`Self::awaits_takeover`], and changes nothing else.
    pub fn takeover(&self) -> Command<'_> {
        Command::Configure {
            cluster: &self.cluster,
            domain: &self.domain,
            limits: self.limits,
            expected: self.configuration_generation,
        }
    }

    /// Says where the store's rows are, in a copy of the state from which a cluster will begin.
    pub fn set_store_backend(&mut self, backend: Vec<u8>) {
        let old = store::journal(self).settings().map(|it| it.backend.clone());
        let command = store::Command::SetBackend(old.unwrap_or_default(), backend);
        // Only a cluster without a store refuses it.
        let _ = store::Store::command(
            &mut self.effects(&mut Context::new(0, 0, Vec::new())),
            command,
        );
    }

    /// Lets the index of references begin again, in a copy of the state whose store may lack rows.
    pub fn restart_index(&mut self) {
        if references::indexed_through(self).is_some() {
            references::restart(&mut self.effects(&mut Context::new(0, 0, Vec::new())));
        }
    }

    /// Forgets the former clusters of which no stanza waits.
    fn forget_unused_ids(&mut self) {
        let sessions = self.sessions.values().map(|session| &session.queue);
        let queues = sessions.chain(self.users.values().map(|user| &*user.offline));
        let mut start = 0;
        self.former.retain(|(_, end)| {
            let entries = std::mem::replace(&mut start, *end)..*end;
            let mut items = queues.clone().flat_map(Queue::items);
            items.any(|item| entries.contains(&item.index))
                || self
                    .users
                    .values()
                    .any(|it| it.offline_backlog().overlaps(&entries))
        });
    }

    /// Ends all streams, and each session that cannot be resumed, as if all nodes had failed.
    /// `complete` says whether the counters are complete; otherwise no session can be resumed.
    fn end_streams(&mut self, complete: bool, index: u64, stamp: u64) {
        let mut context = Context::new(index, stamp, Vec::new());
        self.forget_receivers(|_| true);
        for id in std::mem::take(&mut self.contested) {
            if let Some(session) = self.sessions.get_mut(&id) {
                session.newcomer = None;
            }
        }
        for session in self.sessions.values_mut() {
            session.managed &= complete;
        }
        // A session of a shared bridge hands its queue to those that are left, so those that can be
        // resumed come last.
        let mut ending: Vec<(bool, SessionId)> = self
            .sessions
            .iter()
            .filter(|(_, session)| session.attached.is_some() || !session.managed)
            .map(|(id, session)| (session.managed, *id))
            .collect();
        ending.sort_unstable();
        for (_, id) in ending {
            self.lose_stream(id, &mut context);
        }
    }
}
