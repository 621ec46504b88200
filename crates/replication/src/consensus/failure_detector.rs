//! Which members the leader takes for silent, and which for down.
//!
//! | The member | Is | Its sessions |
//! |---|---|---|
//! | is not heard for `silence`, or its link has closed | silent | stay, unless other streams claim them; routes and shared bridges move |
//! | has a closed port, so its process has ended | down | are detached |
//! | stays silent for the [grace](super::Times::session_grace) | down | are detached |
//!
//! Below [`Level::SILENT_MEMBERS`], a silent member is down at once, because no stream could claim
//! its sessions.
//!
//! The leader's own view is not enough: the fault may be the leader's, or that of one link. It asks
//! the other members, and waits until a majority has answered and none of them still hears the
//! member. After the grace it waits no longer, since a member that was without its leader for so
//! long closes its streams by itself.
//!
//! Bounds: one entry for each member.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use tokio::time::Instant;
use xmpp_base::system::HashMap;
use xmpp_core::router::{Command, Level, NodeRecord, NodeRun, Router, Session};

use super::{Consensus, rpc};

/// A member is lost if its link was closed and not opened again for so long, or if it was silent
/// for `silence`.
pub(super) const CLOSED_TIMEOUT: Duration = Duration::from_millis(20);
/// How long another member may take to say whether it hears the lost one.
const TIMEOUT: Duration = Duration::from_millis(100);

/// See the module documentation.
#[derive(Debug, Default)]
pub(super) struct FailureDetector {
    /// The first check since the last interruption. Before it, this node did not lead, or was
    /// paused or cut off itself.
    started: Option<Instant>,
    last_check: Option<Instant>,
    lost: HashMap<u64, Lost>,
    undecided: bool,
    vacated: Vacated,
}

/// What the leader takes a member for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Verdict {
    Silent,
    Down,
}

impl Verdict {
    pub(super) fn command(self, NodeRun { node, run }: NodeRun) -> Command<'static> {
        match self {
            Self::Silent => Command::NodeSilent { node, run },
            Self::Down => Command::NodeDown { node, run },
        }
    }
}

/// A member that this leader does not hear.
#[derive(Debug, Clone, Copy)]
struct Lost {
    noticed: Instant,
    grace_end: Instant,
}

impl Lost {
    fn new(consensus: &Consensus, id: u64, started: Instant, now: Instant) -> Self {
        let silence = consensus.peers.last_heard(id).unwrap_or(Duration::MAX);
        let grace = consensus.times().session_grace();
        Self {
            noticed: now,
            grace_end: now + grace.saturating_sub(silence.min(now - started)),
        }
    }
}

/// The lost runs that were found without sessions, each with its last request at that time. Only a
/// further request can give it one, so the sessions need not be searched at each tick.
#[derive(Debug, Default)]
struct Vacated(HashMap<u64, (u64, u64)>);

impl Vacated {
    /// The run of `node`, if `search` finds something of it in the state.
    fn occupied(
        &mut self,
        router: &Router,
        node: u64,
        search: impl FnOnce(&Router, NodeRun) -> bool,
    ) -> Option<NodeRun> {
        let record = router.node(node)?;
        let run = record.run;
        let last = (record.run, record.last_request);
        if self.0.get(&node) == Some(&last) {
            return None;
        }

        let at = NodeRun { node, run };
        if search(router, at) {
            return Some(at);
        }

        // A bridge that waits for its name gets a session without a further request.
        let mut waiting = router
            .contested()
            .filter_map(|(id, ..)| router.session(id)?.newcomer);
        if waiting.all(|it| it.at != at) {
            self.0.insert(node, last);
        }
        None
    }
}

fn has_sessions(router: &Router, at: NodeRun) -> bool {
    let receives = |it: &Session| it.route().is_some_and(|it| it.receiver == Some(at));
    let mut sessions = router.sessions();
    sessions.any(|(_, it)| it.attached == Some(at) || receives(it))
}

impl FailureDetector {
    /// Whether a link had closed so lately at the last check that it could still be opened again.
    pub(super) fn is_undecided(&self) -> bool {
        self.undecided
    }

    /// This node cannot tell who is silent until its next check.
    pub(super) fn interrupt(&mut self) {
        self.started = None;
        self.undecided = false;
    }

    /// Extends each grace by the length of an interruption. If they began anew, a leader that
    /// stalls every few seconds would never detach the sessions of a dead member.
    fn resume(&mut self, consensus: &Consensus, now: Instant) {
        let blind = now - self.last_check.unwrap_or(now);
        self.lost.retain(|id, lost| {
            lost.grace_end += blind;
            let silence = consensus.peers.last_heard(*id);
            silence.is_none_or(|it| it >= now - lost.noticed)
        });
    }

    /// The runs that are lost to this leader, and still have sessions, or answer the lookups of
    /// routes.
    pub(super) fn suspects(
        &mut self,
        consensus: &Consensus,
        now: Instant,
    ) -> Vec<(NodeRun, Verdict)> {
        // During an interruption this node could not hear anybody, so that time must not count
        // against the members.
        if self.started.is_none() {
            self.resume(consensus, now);
        }
        self.last_check = Some(now);
        let started = *self.started.get_or_insert(now);

        let members = consensus.members().into_iter().map(|(id, _)| id);
        let lost = members.filter(|id| *id != consensus.local.id && !consensus.hears(*id));

        // A member that is still lost keeps its entry, so that its grace does not begin anew.
        let entry = |id| {
            let known = self.lost.get(&id).copied();
            (
                id,
                known.unwrap_or_else(|| Lost::new(consensus, id, started, now)),
            )
        };
        self.lost = lost.map(entry).collect();
        self.undecided = self
            .lost
            .values()
            .any(|it| now - it.noticed < CLOSED_TIMEOUT);
        self.vacated.0.retain(|id, _| self.lost.contains_key(id));

        let suspect = |(&node, lost): (&u64, &Lost)| {
            // A closed link may be opened again at once, so it counts only after `CLOSED_TIMEOUT`.
            // A silent member has had its timeout already.
            let over = consensus.is_silent(node) || now - lost.noticed >= CLOSED_TIMEOUT;
            let router = over.then(|| consensus.applied.router())?;

            // A paused process may come back and keep its sessions. A closed port shows that it has
            // ended.
            let may_be_paused = now < lost.grace_end && !consensus.peers.is_port_closed(node);
            let verdict = if !may_be_paused || router.level() < Level::SILENT_MEMBERS {
                Verdict::Down
            } else if *router.node(node)?.is_silent {
                // The state has this verdict already, so another command would change nothing.
                return None;
            } else {
                Verdict::Silent
            };

            // The first verdict fences off the work of any run. Apart from that, a run without
            // sessions has nothing to lose, and needs no command.
            let record = router.node(node);
            let unfenced = record.filter(|it| router.level() >= Level::FENCES && !*it.is_silent);
            let at = match unfenced {
                Some(NodeRecord { run, .. }) => NodeRun { node, run },
                None => self.vacated.occupied(&router, node, has_sessions)?,
            };
            Some((at, verdict))
        };
        self.lost.iter().filter_map(suspect).collect()
    }

    /// Whether the verdict on a suspect holds.
    pub(super) async fn confirms(&self, consensus: &Consensus, node: u64) -> bool {
        let now = Instant::now();
        if self.lost.get(&node).is_some_and(|it| now >= it.grace_end) {
            return true;
        }

        let members = consensus.members().into_iter();
        let others = members.filter(|(id, _)| *id != node && consensus.hears(*id));
        let answers = join_all(others.map(async |(id, _)| {
            let link = consensus.peers.link(id)?;
            let question = vec![rpc::encode(&node)];
            let answer = link.request(rpc::HEARS, question, TIMEOUT).await.ok()?;
            let hears = rpc::decode("whether it hears", &answer).ok()?;
            Some((id, hears))
        }));
        let answers: HashMap<u64, bool> = answers.await.into_iter().flatten().collect();

        // A leader that is cut off gets no answers, and may have its quorum back a moment later.
        let has_answered = |id| id == consensus.local.id || answers.contains_key(&id);
        consensus.is_quorum(has_answered) && answers.values().all(|hears| !hears)
    }
}

/// Answers whether this node hears a member.
pub(super) fn answer(consensus: &Consensus, body: &[u8]) -> Option<Bytes> {
    let node: u64 = rpc::decode("id", body).ok()?;
    Some(rpc::encode(&consensus.hears(node)))
}

impl Consensus {
    /// Ends this node's silence in the state, so that it can defend its sessions again. Any request
    /// does that, but an idle node has none.
    pub(super) fn announce_return(&self) {
        let is_silent = self.applied.router().is_silent(self.applied.run());
        if is_silent && self.proposals.waiting().0 == 0 {
            self.proposals.propose(&Command::NodeUp);
        }
    }

    /// Whether this node has a link to a member, and has heard it lately.
    pub(super) fn hears(&self, id: u64) -> bool {
        self.peers.connected(id) && !self.is_silent(id)
    }

    fn is_silent(&self, id: u64) -> bool {
        let last = self.peers.last_heard(id);
        last.is_none_or(|age| age > self.contact.silence())
    }
}

#[cfg(test)]
mod tests {
    use xmpp_core::router::{BatchBuilder, ChunkHeader};

    use super::*;

    #[test]
    fn a_member_without_sessions_is_searched_again_only_after_a_further_request() {
        let mut router = Router::new();
        let mut vacated = Vacated::default();
        for (index, (run, first)) in (1..).zip([(1, 1), (1, 2), (2, 1)]) {
            let header = ChunkHeader {
                node: 7,
                run,
                first,
                count: 1,
            };
            let mut batch = BatchBuilder::new(0, 64);
            batch.chunk(header, &[Command::NodeUp.encode()]);
            router
                .apply(index, &batch.finish(), &mut Vec::new())
                .expect("readable");

            let at = Some(NodeRun { node: 7, run });
            assert_eq!(vacated.occupied(&router, 7, |_, _| true), at);
            assert_eq!(vacated.occupied(&router, 7, has_sessions), None);
            assert_eq!(vacated.occupied(&router, 7, |_, _| true), None);
        }
    }
}
