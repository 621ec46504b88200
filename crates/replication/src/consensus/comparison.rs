//! Members compare their states with each other, twice a second and before they take part.
//!
//! Raft keeps states equal unless a member forgets ([`super::membership_check`]), a disk or memory
//! changes data unnoticed, or `apply` has a defect. Each node therefore asks all others for two
//! things that it has too:
//! - the digest after one entry ([`samples`]), which shows any difference between members that are
//!   up to date;
//! - the term of the last entry that both have applied ([`terms`]), which shows another log however
//!   far they are apart. So a member that returns with such a log stops before entries or a
//!   snapshot of the others change its state.
//!
//! | The [`verdict`] | The node |
//! |---|---|
//! | no majority of the voters can have its state | stops for good, see [`super::divergence`] |
//! | a voter differs, and no majority has either state yet | stops after [`UNDECIDED_TIMEOUT`], for as long as that is so |
//! | otherwise | goes on |
//!
//! Only two values for the same entry are ever compared. A member that is away, is behind, or
//! computes another version of the digest, counts neither for a node nor against it.

mod samples;
mod terms;
mod verdict;

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::time::Instant;
use xmpp_base::{info, system, warn};
use xmpp_core::router::Router;
use xmpp_node_api::status::Divergence;
use xmpp_observability::events::Event;

pub(super) use self::samples::Samples;
use self::verdict::{Answer, Point, Question, Relation, Verdict};
use super::divergence::Record;
use super::membership_check::REPLY_TIMEOUT;
use super::state_machine::run_blocking;
use super::{Consensus, rescue, rpc};

/// What this node knows from comparing. See the module documentation.
#[derive(Debug)]
pub(super) struct Comparison {
    dir: PathBuf,
    samples: Arc<Samples>,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    /// The applied index at the last comparison; none before the first.
    asked_at: Option<u64>,
    /// The applied index at the last comparison that found nothing against this node.
    intact: u64,
    /// The point at which the verdict is undecided, and since when. It is asked again until that
    /// changes.
    undecided: Option<(Point, Instant)>,
    /// No member answered, so the next entries may be those of another log.
    isolated: bool,
    /// Members that differ or have stopped, as of their last answer.
    missing: BTreeSet<u64>,
    /// Leaders whose appends would have replaced committed entries.
    refused: BTreeSet<u64>,
    /// The leader whose snapshot may replace the state, and the index of that state.
    snapshot: Option<(u64, u64)>,
    /// Why this node has stopped.
    record: Option<Record>,
}

/// A member's answer, and how it compares.
struct Reply {
    id: u64,
    name: String,
    answer: Answer,
    relation: Relation,
}

impl Comparison {
    /// A comparison with what the node has kept in `dir`.
    pub(super) fn open(dir: &Path, node: u64, samples: Arc<Samples>) -> Self {
        let known = Known {
            intact: samples.index(),
            record: Record::read(dir).filter(|record| record.node == node),
            ..Known::default()
        };
        Self {
            dir: dir.to_owned(),
            samples,
            known: Mutex::new(known),
        }
    }

    /// Whether this node must not begin to take part.
    pub(super) fn holds_back(&self) -> bool {
        let known = self.known.lock();
        known.record.is_some() || known.undecided.is_some()
    }

    /// Whether the log may drop entries. It must keep those from before a difference, for
    /// [`rescue`].
    pub(super) fn may_compact(&self) -> bool {
        let applied = self.samples.index();
        let known = self.known.lock();
        // What an isolated node has applied since its last comparison may belong to another log.
        let uncompared = known.isolated && applied > known.intact;
        drop(known);
        !uncompared && !self.holds_back()
    }

    /// This leader lacks entries that this node knows to be committed.
    pub(super) fn refuse(&self, leader: u64) {
        self.known.lock().refused.insert(leader);
    }

    fn question(&self) -> Question {
        let applied = self.samples.index();
        let mut known = self.known.lock();
        // Under traffic, the others have had the time since the last comparison to reach a point
        // before it.
        let before = known.asked_at.replace(applied).filter(|at| *at < applied);
        let undecided = known.undecided.map(|(point, _)| point);
        let point = undecided.or_else(|| self.samples.point_upto(before?));
        Question {
            version: Router::DIGEST_VERSION,
            point: point.unwrap_or_else(|| Point {
                index: applied,
                turn: system::now().unix_ms() / 1000,
            }),
            applied,
        }
    }
}

impl Consensus {
    /// Why this node has stopped, if its state differs from that of other members.
    pub fn divergence(&self) -> Option<Divergence> {
        let known = self.comparison.known.lock();
        known.record.as_ref().map(|it| it.divergence.clone())
    }

    /// Whether the state of another member differs from this node's, or that member says that it
    /// has stopped for a difference.
    pub fn differs(&self, id: u64) -> bool {
        self.comparison.known.lock().missing.contains(&id)
    }

    /// Compares this node's state with those of all other members, and stops the node or lets it go
    /// on. Returns the members that differ from it or have stopped for good.
    pub(super) async fn compare(&self) -> BTreeSet<u64> {
        let question = self.comparison.question();
        let replies = self.ask_states(&question).await;
        let voters = self.voters();
        let of_voters = replies.iter().filter(|reply| voters.contains(&reply.id));
        let of_voters: Vec<_> = of_voters
            .map(|reply| (reply.relation, reply.answer.decided))
            .collect();
        let verdict = Verdict::of(voters.len(), voters.contains(&self.local.id), &of_voters);
        self.note_replies(&replies);
        match verdict {
            Verdict::Confirmed | Verdict::Unknown => self.go_on(verdict, &question).await,
            Verdict::Undecided | Verdict::Outvoted => self.stop(verdict, &question, &replies),
        }
        let apart = |reply: &&Reply| reply.relation.differs() || reply.answer.decided;
        replies.iter().filter(apart).map(|reply| reply.id).collect()
    }

    /// Whether a snapshot of this leader may replace the state. Afterwards nothing would show that
    /// the two had differed.
    pub(super) async fn admits_snapshot(&self, leader: u64) -> bool {
        let offer = Some((leader, self.comparison.samples.index()));
        if self.comparison.known.lock().snapshot != offer {
            if self.compare().await.contains(&leader) {
                return false;
            }
            self.comparison.known.lock().snapshot = offer;
        }
        !self.comparison.holds_back()
    }

    async fn ask_states(&self, question: &Question) -> Vec<Reply> {
        let samples = &self.comparison.samples;
        let body = rpc::encode(question);
        let members = self.members().into_iter();
        let others: Vec<_> = members.filter(|(id, _)| *id != self.local.id).collect();
        if others.is_empty() {
            return Vec::new();
        }

        let digest = samples.digest(question.point);
        let replies = join_all(others.into_iter().map(async |(id, member)| {
            let link = self.peers.link(id)?;
            let answer = link.request(rpc::COMPARE, vec![body.clone()], REPLY_TIMEOUT);
            // A member that has failed to answer counts as one that knows nothing.
            let answer = rpc::decode("comparison", &answer.await.ok()?).unwrap_or_default();
            let term_at = |index| samples.term_at(index);
            let relation = match Relation::of(question, digest.as_deref(), term_at, &answer) {
                Relation::Unknown if self.comparison.known.lock().refused.contains(&id) => {
                    Relation::OtherLog
                }
                relation => relation,
            };
            let name = member.name;
            Some(Reply {
                id,
                name,
                answer,
                relation,
            })
        }));
        replies.await.into_iter().flatten().collect()
    }

    fn note_replies(&self, replies: &[Reply]) {
        let members: BTreeSet<u64> = self.members().into_iter().map(|(id, _)| id).collect();
        let mut known = self.comparison.known.lock();
        known.isolated = replies.is_empty() && members.len() > 1 && !self.contact.is_open();
        for reply in replies {
            if reply.relation.differs() || reply.answer.stopped {
                known.missing.insert(reply.id)
            } else {
                known.missing.remove(&reply.id)
            };
        }
        known.missing.retain(|id| members.contains(id));
        known.refused.retain(|id| members.contains(id));
    }

    fn stop(&self, verdict: Verdict, question: &Question, replies: &[Reply]) {
        let decided = verdict == Verdict::Outvoted;
        let mut known = self.comparison.known.lock();
        let (_, since) = *known
            .undecided
            .get_or_insert_with(|| (question.point, Instant::now()));
        let is_news = |record: &Record| decided && !record.divergence.decided;
        if !known.record.as_ref().is_none_or(is_news)
            || (!decided && since.elapsed() < UNDECIDED_TIMEOUT)
        {
            return;
        }

        let differing = replies.iter().filter(|reply| reply.relation.differs());
        let mut from: Vec<String> = differing.map(|reply| reply.name.clone()).collect();
        from.sort();
        let record = Record {
            node: self.local.id,
            intact: known.record.as_ref().map_or(known.intact, |it| it.intact),
            divergence: Divergence {
                from,
                index: question.applied,
                since: system::now(),
                decided,
            },
        };
        known.record = Some(record.clone());
        drop(known);

        self.suspend();
        if let Err(error) = record.write(&self.comparison.dir) {
            warn!(%error, "cannot save the divergence marker; it will be lost on restart");
        }
        Event::Differs(record.divergence).tell();
    }

    /// Nothing speaks against this node's state, so it goes on unless it has stopped for good.
    async fn go_on(&self, verdict: Verdict, question: &Question) {
        let undecided = |known: &Known| known.record.as_ref().map(|it| !it.divergence.decided);
        {
            let mut known = self.comparison.known.lock();
            known.undecided = None;
            match undecided(&known) {
                None => return known.intact = question.applied,
                Some(false) => return,
                Some(true) => {}
            }
        }

        let mut ended = Ok(());
        // The member that differed is merely gone, so another log than this node's may still win.
        if verdict != Verdict::Confirmed {
            let dir = self.comparison.dir.clone();
            let node = self.local.id;
            ended = run_blocking(move || rescue::keep(&dir, node).map(drop)).await;
        }

        let mut known = self.comparison.known.lock();
        if undecided(&known) != Some(true) {
            return;
        }
        match ended.and_then(|()| Record::delete(&self.comparison.dir).map_err(io::Error::other)) {
            Ok(()) => {
                known.record = None;
                info!("the state divergence is resolved; this node resumes operation");
            }
            Err(error) => warn!(%error, "this node cannot resume operation yet"),
        }
    }
}

/// Answers with what this node has at the point that a member asks for.
pub(super) fn answer(consensus: &Consensus, body: &[u8]) -> Option<Bytes> {
    let question: Question = rpc::decode("question", body).ok()?;
    let samples = &consensus.comparison.samples;
    let comparable = question.version == Router::DIGEST_VERSION;
    let common = question.applied.min(samples.index());
    let divergence = consensus.divergence();
    Some(rpc::encode(&Answer {
        digest: comparable.then(|| samples.digest(question.point)).flatten(),
        common: samples.term_at(common).map(|term| (common, term)),
        stopped: divergence.is_some(),
        decided: divergence.is_some_and(|divergence| divergence.decided),
    }))
}

/// A node goes on for so long while the verdict is undecided. The member that differs needs one or
/// two comparisons to find that out itself, and a slow answer of the third must not close the
/// streams of a healthy node.
const UNDECIDED_TIMEOUT: Duration = Duration::from_secs(3);
