//! Checks whether this node is still a member, and whether its persistent state has everything that
//! it once acknowledged.
//!
//! Raft relies on the persistent state of its members. A member whose directory was restored from
//! an older copy has lost votes and entries. That member could elect a leader that lacks accepted
//! stanzas, and they would be lost. So each member reports its run and the end of its log to the
//! others every half second ([`super::member_reports`]), and they answer with its earlier report.
//! The state of a member is *outdated* if
//! - a later run of it is known, from a report or from the log: the copy was made before that run;
//! - one of its runs is known with another process than it had ([`super::runs`]): the copy was
//!   started several times;
//! - its log ends before an entry that it once held: the copy was made during that run, or a
//!   virtual machine was reverted;
//! - the cluster was recovered without this member ([`super::recovery`]);
//! - another process answers as this member: both have the same directory.
//!
//! An outdated member does not vote, append or replicate, and serves no streams. As soon as the
//! others have a leader without it, it rejoins as a new member. Until then it keeps its data, which
//! may be the best copy that is left. An ordinary restart is never taken for an old copy: a member
//! reports only entries that are committed and synced.
//!
//! A member that was offline for long may not know the present voters. So it appends entries as
//! soon as the members that it reaches have no objection, and votes once a quorum has confirmed it.
//!
//! A starting member counts no confirmation from a release that is too old to work with it. While
//! it reaches such members and has no quorum of others, it takes no part, and they keep serving.
//! A member that already takes part is never stopped for this.
//!
//! With each request the member also compares its state with the others' ([`super::comparison`]).
//! Answers of a member whose state has diverged are ignored: they concern an abandoned history.
//!
//! An answer covers only what happened before the request, and the member compares the answer with
//! its own state on arrival. So commands and entries in flight cannot make a member look outdated.
//!
//! An old copy goes unnoticed in two cases: all members that know of the newer state are offline;
//! or the copy was made from a running member that afterwards only acknowledged entries, and only
//! in the last half second before it stopped.

mod memory;
mod unknown_peers;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{join_all, join4};
use openraft::async_runtime::WatchReceiver as _;
use xmpp_base::error;
use xmpp_base::runtime::pod_address::PodAddress;

use self::memory::{Answer, LEFT_BEHIND, Memory, Question};
pub(super) use self::unknown_peers::UnknownPeers;
use super::levels::Build;
use super::member_reports::{LogPosition, MemberReport};
use super::types::Member;
use super::{Consensus, rpc};
use crate::peer::{Hello, Link};

/// How long another member may take to answer.
pub(super) const REPLY_TIMEOUT: Duration = Duration::from_millis(500);
/// How long a process may take to answer that seems to be the same member.
const DUPLICATE_TIMEOUT: Duration = Duration::from_millis(150);
/// How long a starting member waits for silent members, which may know more than those that answer.
const GRACE_PERIOD: Duration = Duration::from_secs(1);
/// How long a member waits for silent members at the first start of a copied cluster, and whenever
/// the operator starts all members. Their volumes may have different ages, and their pods start at
/// different times.
const COPY_GRACE_PERIOD: Duration = Duration::from_secs(180);
/// How long a member that knows no others waits for [`UnknownPeers`]: they dial it twice a second,
/// and ask as often.
const ALONE_TIMEOUT: Duration = Duration::from_millis(1250);

/// How far this node takes part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Participation {
    /// The node has not asked the others yet, has an old copy of its directory, or its state has
    /// diverged.
    Nothing,
    /// The node appends entries, which it may need to learn the present voters.
    Follows,
    /// The node also votes, leads and proposes.
    Votes,
}

/// This node's membership according to the others.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MembershipState {
    /// A quorum confirms that the node is a member.
    Member,
    /// A quorum says that the node was removed while it was offline.
    Removed,
    /// The node's persistent state is outdated.
    Outdated {
        /// The evidence.
        why: String,
        /// The address of a member that has a leader and a quorum.
        through: Option<String>,
        /// Whether the cluster was recovered without this node, so that its history is abandoned.
        left_behind: bool,
    },
    /// Too few voters answer, or its state differs from theirs.
    Unknown,
}

/// What another member has answered.
struct Reply<'a> {
    id: u64,
    member: &'a Member,
    answer: Answer,
}

/// What a starting member waits for, apart from a quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum WaitReason {
    /// Members that are silent, and may have newer volumes.
    SilentMembers,
    /// The upgrade of members whose release is too old. The text names one of them.
    Upgrade(String),
}

impl Consensus {
    /// A quorum has confirmed that this node's id is a member, and nobody knows more of it than
    /// itself. So it takes part.
    pub fn confirm_member(&self) {
        self.take_part(Participation::Votes);
    }

    /// This node is empty and has nothing to forget, so it takes entries from the cluster that
    /// makes it a member.
    pub fn follow_anyone(&self) {
        self.take_part(Participation::Follows);
    }

    /// This node takes no part until it is confirmed again.
    pub fn suspend(&self) {
        self.part.send_replace(Participation::Nothing);
    }

    /// Raises the participation to at least this.
    fn take_part(&self, part: Participation) {
        self.part.send_if_modified(|now| {
            let before = *now;
            if !self.comparison.holds_back() {
                *now = before.max(part);
            }
            *now != before
        });
    }

    /// Whether this node votes, leads and proposes.
    pub fn is_confirmed_member(&self) -> bool {
        *self.part.borrow() == Participation::Votes
    }

    /// Whether this node takes entries.
    pub(super) fn follows(&self) -> bool {
        *self.part.borrow() >= Participation::Follows
    }

    /// This node's own report.
    pub(super) fn own_report(&self) -> MemberReport {
        let flushed = self.raft.watch_log_progress().get();
        let flushed = flushed.and_then(|flushed| flushed.last_log_id);
        let committed = self.raft.data_metrics().borrow_watched().local_committed;
        // What is not committed may be replaced, and what is not synced may be lost: neither is a
        // promise. An earlier entry of the same leader is committed too.
        let same_leader = flushed.map(|it| it.leader_id) == committed.map(|it| it.leader_id);
        let holds = committed
            .min(flushed)
            .filter(|_| flushed >= committed || same_leader);
        MemberReport {
            // The runs of an old copy must not count against the newer directory, which may be
            // found again.
            run: self.runs.outdated().map_or(self.peers.local().run, |_| 0),
            process: self.process,
            holds: holds.map(LogPosition::from).unwrap_or_default(),
            address: self.local.advertise.clone(),
        }
    }

    fn memory(&self) -> Memory {
        let snapshot = self.raft.data_metrics().borrow_watched().snapshot;
        let last = self.log.last_log_id().max(snapshot);
        Memory {
            run: self.peers.local().run,
            process: self.process,
            request: self.proposals.left(),
            last: last.map(LogPosition::from).unwrap_or_default(),
        }
    }

    /// Asks the other members whether this node still is one, and whether its state is outdated.
    pub async fn check_membership(&self) -> MembershipState {
        let members = self.members();
        let others = members.iter().filter(|(id, _)| *id != self.local.id);

        // Until this node is confirmed, the others look for a twin of it, and it needs their
        // releases to judge their answers.
        let starts = !self.is_confirmed_member();
        let question = rpc::encode(&Question {
            report: self.own_report(),
            starts,
        });
        let replies = join_all(others.map(async |(id, member)| {
            let answer = ask(&self.peers.link(*id)?, &question).await?;
            Some(Reply {
                id: *id,
                member,
                answer,
            })
        }));
        let builds = async {
            match starts {
                true => self.ask_builds().await,
                false => BTreeMap::new(),
            }
        };

        // All questions go out together, so that the timeouts of silent members do not add up.
        let (replies, mut through, apart, builds) = join4(
            replies,
            self.ask_unknown_peers(&question),
            self.compare(),
            builds,
        )
        .await;
        let replies: Vec<Reply> = replies.into_iter().flatten().collect();
        if let Some(why) = self.own_evidence() {
            self.runs.condemn(&why);
        }

        let voters = self.voters();
        let mut yes = usize::from(voters.contains(&self.local.id));
        let mut no = 0;
        let mut left_behind = false;
        for Reply { id, member, answer } in &replies {
            // A member whose state differs remembers another history, so what it knows of this node
            // proves nothing.
            let is_apart = apart.contains(id);
            if !is_apart {
                left_behind |= answer.logged == Some(LEFT_BEHIND);
                self.hear(*id, &member.name, answer);

                // An outdated node can rejoin only through a member that has a leader.
                if answer.settled {
                    through.get_or_insert_with(|| answer.report.address.clone());
                }
            }

            // A starting node must not work with a release that is too old or unknown, so such a
            // member cannot confirm it. Any voter can still say that it was removed.
            let is_supported = |build: &Build| build.too_old(&member.name).is_none();
            let may_confirm = !is_apart && (!starts || builds.get(id).is_some_and(is_supported));
            if voters.contains(id) {
                yes += usize::from(answer.member && may_confirm);
                no += usize::from(!answer.member);
            }
        }

        let needed = voters.len() / 2 + 1;
        let mut too_old = members
            .iter()
            .filter_map(|(id, member)| builds.get(id)?.too_old(&member.name));
        // After a joint start or in a new copy, the volumes may differ in age, and a silent member
        // may have the newest. So the node waits much longer, unless others already have a leader.
        let awaits_members = (self.is_joint_start || self.is_new_copy(&members))
            && through.is_none()
            && !self.is_confirmed_member()
            && self.started.elapsed() < COPY_GRACE_PERIOD
            && replies.len() + 1 < members.len();
        // Members that are too old matter only while there is no quorum without them.
        let awaited = match too_old.next() {
            Some(reason) if yes < needed => Some(WaitReason::Upgrade(reason)),
            _ => awaits_members.then_some(WaitReason::SilentMembers),
        };
        let is_waiting = awaited.is_some();
        self.note_awaited(awaited);

        // A silent member may be the only one to know that this node is outdated. So the check is
        // complete only when all have answered, or have had time to.
        let complete = match members.len() {
            _ if is_waiting => false,
            // A node that has dialled may be far away, and needs further round trips to ask.
            1 if self.peers.was_dialled() => {
                self.started.elapsed() >= ALONE_TIMEOUT + 4 * self.longest_round_trip()
            }
            // A node that knows no others can only learn of them when they dial it.
            1 => self.started.elapsed() >= ALONE_TIMEOUT,
            all if replies.len() + 1 >= all => true,
            _ => self.started.elapsed() >= self.times().scaled_timeout(GRACE_PERIOD),
        };
        let why = self.runs.outdated();

        // Following needs no quorum, because the node may need entries to learn who the voters are.
        if why.is_none() && complete {
            self.take_part(Participation::Follows);
        }

        if no >= needed {
            MembershipState::Removed
        } else if self.comparison.holds_back() && !left_behind {
            // The node gives up its data only if an administrator has decided so.
            MembershipState::Unknown
        } else if let Some(why) = why {
            MembershipState::Outdated {
                why,
                through,
                left_behind,
            }
        } else if voters.is_empty() || (yes >= needed && (complete || self.is_confirmed_member())) {
            // A node that already takes part does not wait for silent members again.
            MembershipState::Member
        } else {
            MembershipState::Unknown
        }
    }

    /// Why this node takes no part yet, if a quorum is not all that it lacks.
    pub(super) fn awaited(&self) -> Option<WaitReason> {
        self.awaited.lock().clone()
    }

    fn note_awaited(&self, awaited: Option<WaitReason>) {
        let mut known = self.awaited.lock();
        if let Some(WaitReason::Upgrade(reason)) = &awaited
            && *known != awaited
        {
            error!(reason, "this node takes no part in the cluster");
        }
        *known = awaited;
    }

    /// Whether the membership still places this node in another `XmppCluster`. The first leader of
    /// a copy corrects that.
    fn is_new_copy(&self, members: &[(u64, Member)]) -> bool {
        let own = members.iter().find(|(id, _)| *id == self.local.id);
        let recorded = own.and_then(|(_, member)| PodAddress::parse(&member.peer));
        recorded
            .zip(PodAddress::parse(&self.local.advertise))
            .is_some_and(|(recorded, present)| recorded.namespace != present.namespace)
    }

    /// The ids of nodes that take this one for a member, and that it does not know.
    pub fn unknown_peers(&self) -> Vec<u64> {
        self.unknown_peers
            .recent()
            .into_iter()
            .map(|(id, _)| id)
            .collect()
    }

    /// A link to each of the [`UnknownPeers`] that can be reached, with its address.
    pub(super) async fn reach_unknown_peers(&self) -> Vec<(Arc<Hello>, Link, String)> {
        let recent = self.unknown_peers.recent().into_iter();
        let reached = recent.map(async |(id, address)| {
            let dialled = self.peers.dial_once(&address).await;
            let (hello, link) = dialled.ok().filter(|(it, _)| it.node_id == id)?;
            Some((hello, link, address))
        });
        join_all(reached).await.into_iter().flatten().collect()
    }

    /// Asks the [`UnknownPeers`]. Returns the address of one that has a leader.
    async fn ask_unknown_peers(&self, question: &Bytes) -> Option<String> {
        let reached = self.reach_unknown_peers().await.into_iter();
        let asked = reached.map(async |(hello, link, address)| {
            let answer = ask(&link, question).await?;
            self.hear(hello.node_id, &hello.name, &answer);
            answer.settled.then_some(address)
        });
        join_all(asked).await.into_iter().flatten().next()
    }

    /// The log may have reached this node from a leader that does not know that it is outdated.
    fn own_evidence(&self) -> Option<String> {
        let logged = self.applied.router().node(self.local.id)?;
        // Read later, so that it is never behind.
        let Memory { run, request, .. } = self.memory();
        let logged = (logged.run, logged.last_request);
        (logged > (run, request)).then(|| {
            format!(
                "the Raft log contains commands from a later start of this node (run {})",
                logged.0
            )
        })
    }

    /// Takes an answer into account. The member that gave it may know less at the next question, or
    /// be gone.
    fn hear(&self, id: u64, name: &str, answer: &Answer) {
        if let Some(how) = self.memory().outdated(answer, |run| self.runs.process(run)) {
            self.runs.condemn(&format!("{name} knows that {how}"));
        }
        self.record_report(id, &answer.report);
        for (id, report) in &answer.others {
            self.record_report(*id, report);
        }
    }

    fn record_report(&self, id: u64, report: &MemberReport) {
        let is_member = || self.members().iter().any(|(member, _)| *member == id);
        if id != self.local.id && report.is_sound() && is_member() {
            self.member_reports.take(id, report.clone());
        }
    }

    /// Exchanges reports with the node at the other end of a link.
    pub(super) async fn introduce(&self, hello: &Hello, address: &str, link: &Link) {
        let question = rpc::encode(&Question {
            report: self.own_report(),
            starts: !self.is_confirmed_member(),
        });
        match ask(link, &question).await {
            Some(answer) => self.hear(hello.node_id, &hello.name, &answer),
            None => {
                let report = MemberReport {
                    run: hello.run,
                    process: 0,
                    holds: LogPosition::default(),
                    address: address.to_owned(),
                };
                self.record_report(hello.node_id, &report);
            }
        }
    }

    /// What is known of a member: its report, and what it acknowledged to this node as its leader.
    fn known(&self, id: u64) -> Option<MemberReport> {
        let mut known = self.member_reports.of(id)?;
        let metrics = self.raft.data_metrics();
        let metrics = metrics.borrow_watched();
        let confirmed = metrics.replication.as_ref().and_then(|all| *all.get(&id)?);
        let confirmed = confirmed
            .min(metrics.local_committed)
            .map(LogPosition::from);
        known.holds = known.holds.max(confirmed.unwrap_or_default());
        Some(known)
    }

    /// Whether this node's link to a member leads to another process than the one that asks.
    async fn has_duplicate(&self, id: u64, process: u64) -> bool {
        let Some(link) = self.peers.link(id) else {
            return false;
        };
        let answer = link
            .request(rpc::PROCESS, Vec::new(), DUPLICATE_TIMEOUT)
            .await;
        let other = |answer: Bytes| rpc::decode::<u64>("process", &answer).ok();
        answer
            .ok()
            .and_then(other)
            .is_some_and(|other| other != process)
    }
}

async fn ask(link: &Link, question: &Bytes) -> Option<Answer> {
    let answer = link.request(rpc::MEMBERSHIP_CHECK, vec![question.clone()], REPLY_TIMEOUT);
    rpc::decode("standing", &answer.await.ok()?).ok()
}

/// Answers which process this is.
pub(super) fn answer_process(consensus: &Consensus) -> Bytes {
    rpc::encode(&consensus.process)
}

/// Answers a member what is known of it. A node without a cluster cannot tell.
pub(super) async fn answer(consensus: &Consensus, from: &Hello, body: &[u8]) -> Option<Bytes> {
    let Question { report, starts } = rpc::decode("question", body).ok()?;
    let members = consensus.members();
    if members.is_empty() || !report.is_sound() {
        return None;
    }

    let id = from.node_id;
    let is_duplicate = starts && consensus.has_duplicate(id, report.process).await;
    let known = consensus.known(id);
    if !is_duplicate {
        consensus.record_report(id, &report);
    }

    let logged = {
        let router = consensus.applied.router();
        let record = router.node(id);
        let last = record.map(|node| (node.run, node.last_request));
        last.or_else(|| router.was_left_behind(id).then_some(LEFT_BEHIND))
    };

    let member = members.iter().any(|(member, _)| *member == id);
    // A node that was removed or left behind has no say.
    if !member && !consensus.applied.router().was_removed(id) {
        consensus.unknown_peers.note(id, &report.address);
    }

    Some(rpc::encode(&Answer {
        report: consensus.own_report(),
        member,
        known,
        logged,
        is_duplicate,
        settled: consensus.contact.is_open(),
        others: consensus.member_reports.others(id),
    }))
}
