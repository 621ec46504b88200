//! What a reconciliation knows about a cluster's members: their pods as the API server has them,
//! and the status that each node reports.
//!
//! These are plain values. Everything here was read in the same reconciliation; if a node did not
//! answer, its status is absent.

use std::time::Duration;

use xmpp_node_api::status::{Health, MemberRole, NodeId, NodeRole, NodeStatus};

use crate::model::{Diagnosis, Failures, Record, Restoring, Step, SurvivingMembers, Waiting};

mod judge;
mod releases;
mod store;

pub use self::judge::judge;
pub use self::releases::Releases;

/// The members of a cluster, as one reconciliation sees them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct View {
    /// Number of members in the spec.
    pub desired: i32,
    /// `spec.replicas` of the StatefulSet; 0 before it exists.
    pub replicas: i32,
    /// The StatefulSet's controller has not observed the latest template yet, so it is not known
    /// which pods are outdated.
    pub unobserved: bool,
    /// The label of the pods that the StatefulSet creates now, if that is known.
    pub revision: Option<String>,
    /// Why no pod may be restarted for an update now.
    pub restarts_wait: Option<String>,
    /// `spec.paused`: the operator must not change anything.
    pub paused: bool,
    /// `spec.hibernated`: there are to be no pods.
    pub hibernated: bool,
    /// The operator's record of the cluster.
    pub record: Record,
    /// The id that the resource itself has noted when the cluster was started.
    pub noted_id: Option<String>,
    /// An administrator confirmed, by typing this cluster's id, that it may start anew with empty
    /// volumes.
    pub start_empty: bool,
    /// The pods, by ordinal.
    pub pods: Vec<Pod>,
    /// The releases that the members run.
    pub releases: Releases,
    /// The volumes of present and former members, by ordinal.
    pub volumes: Vec<Volume>,
    /// Why the StatefulSet's controller cannot create a missing pod, according to its events.
    pub creation_diagnosis: Option<Diagnosis>,
    /// The update replaces pods although a member has none, because they may keep it out.
    pub makes_room: bool,
    /// The progress of `spec.restoreFrom`.
    pub restoring: Option<Restoring>,
    /// The next step of going back to a backup, with an explanation.
    pub going_back: Option<(Step, String)>,
    /// A backup is about to replace the data, so there are to be no pods.
    pub is_replaced: bool,
    /// What is left of a cluster that cannot get its majority back.
    pub surviving: Option<SurvivingMembers>,
    /// What holds back the members of a restored copy, with an explanation.
    pub copy_waits: Option<(Waiting, String)>,
    /// The steps that have failed in the last reconciliations.
    pub failures: Failures,
}

/// A member's volume, by its claim. It stays when its pod is deleted, and when the StatefulSet gets
/// fewer replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Volume {
    /// The ordinal of the pods that use it.
    pub ordinal: i32,
    /// Name of the claim.
    pub claim: String,
    /// Unique id of the claim.
    pub uid: String,
}

/// A member's pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pod {
    /// The pod's ordinal in the StatefulSet.
    pub ordinal: i32,
    /// The pod's name, which is the member's.
    pub name: String,
    /// The pod's unique id, which differs from that of an earlier pod of the same name.
    pub uid: String,
    /// The machine to which it is scheduled.
    pub machine: Option<String>,
    /// The zone of the pod's machine, if it is known.
    pub zone: Option<String>,
    /// The time since its creation.
    pub age: Duration,
    /// The pod's label `controller-revision-hash`, which names its template.
    pub revision: Option<String>,
    /// The StatefulSet's template has changed since this pod was created.
    pub outdated: bool,
    /// The pod has a deletion timestamp.
    pub terminating: bool,
    /// The pod has the label by which the Services for bridges select it.
    pub serving: bool,
    /// The pod left the Services so long ago that name servers no longer return it.
    pub drained: bool,
    /// The pod's container runs.
    pub running: bool,
    /// Whether the pod's containers, including those of the owner, fail.
    pub containers: Containers,
    /// The most restarts of any of its containers.
    pub restarts: u32,
    /// For how long its containers have run since the last restart of one.
    pub since_restart: Option<Duration>,
    /// For how long it has not been ready; zero if it is.
    pub unready_for: Duration,
    /// Kubernetes counts it as ready, so that the Services include it. Its node knows that
    /// earlier, as it answers the probe.
    pub ready: bool,
    /// An administrator asked for its member to be replaced and its volume to be deleted: by
    /// annotation, or by deleting its claim.
    pub replace: bool,
    /// An administrator confirmed that the stanzas of its member are saved, which a member whose
    /// state differs needs.
    pub rescued: bool,
    /// The pod's claim was deleted, so its volume lasts only as long as this pod.
    pub claim_deleted: bool,
    /// Why the pod does not run or is not ready, according to the API server.
    pub diagnosis: Option<Diagnosis>,
    /// The status that its node reported, if it answered.
    pub node: Option<NodeStatus>,
    /// Why the pod's node did not answer.
    pub silence: Option<String>,
}

/// The worst state among the containers of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Containers {
    /// The container runs or starts.
    Sound,
    /// The container has crashed, and the kubelet starts it again at once.
    Crashed,
    /// The container cannot be created, or has crashed repeatedly.
    Failing,
}

/// A member, as the leader reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// The member's name.
    pub name: String,
    /// The member's Raft identity.
    pub id: NodeId,
    /// The member is a voter, not a learner.
    pub votes: bool,
    /// The leader reaches it.
    pub reachable: bool,
    /// The member's log is complete but for the latest entries.
    pub caught_up: bool,
    /// Why the member counts as missing although it is reachable, as words that follow its name:
    /// its disk hangs, or it is not ready.
    pub impairment: Option<&'static str>,
}

impl Member {
    /// Whether the member counts towards a majority if another member stops.
    pub const fn is_healthy(&self) -> bool {
        self.votes && self.reachable && self.caught_up && self.impairment.is_none()
    }

    /// Why the member is not healthy, as words that follow its name.
    pub fn health_problem(&self) -> &'static str {
        self.impairment
            .unwrap_or("is not reachable or has not caught up")
    }
}

/// The Raft group as its leader reports it. A node reports itself as leader only while a quorum
/// confirms it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group {
    /// Name of the leader.
    pub leader: String,
    /// Raft term.
    pub term: u64,
    /// Every member, the leader included, sorted by name.
    pub members: Vec<Member>,
}

impl Group {
    /// The member of that name.
    pub fn member(&self, name: &str) -> Option<&Member> {
        self.members.iter().find(|member| member.name == name)
    }

    /// The member that runs in a pod. A node with an empty volume only has the name of one.
    pub fn member_in(&self, pod: &Pod) -> Option<&Member> {
        match &pod.node {
            Some(node) => self.members.iter().find(|member| member.id == node.id),
            None => self.member(&pod.name),
        }
    }

    /// The members that vote.
    pub fn voters(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|member| member.votes)
    }

    /// Every voter except this one is healthy.
    pub fn others_are_healthy(&self, name: &str) -> bool {
        self.unhealthy_voter_except(name).is_none()
    }

    /// A voter other than this one that is not healthy.
    pub fn unhealthy_voter_except(&self, name: &str) -> Option<&Member> {
        self.voters()
            .find(|member| member.name != name && !member.is_healthy())
    }
}

impl View {
    /// The pod of that ordinal.
    pub fn pod(&self, ordinal: i32) -> Option<&Pod> {
        self.pods.iter().find(|pod| pod.ordinal == ordinal)
    }

    /// The number of replicas that gives every volume a pod.
    pub fn pods_for_all_volumes(&self) -> i32 {
        let ordinals = self.volumes.iter().map(|volume| volume.ordinal);
        ordinals.max().map_or(0, |last| last.saturating_add(1))
    }

    /// The pod of that name.
    pub fn named(&self, name: &str) -> Option<&Pod> {
        self.pods.iter().find(|pod| pod.name == name)
    }

    /// Lets only the chosen pods count as outdated.
    pub fn restart_only(&mut self, is_chosen: impl Fn(&Pod) -> bool) {
        for pod in &mut self.pods {
            pod.outdated &= is_chosen(pod);
        }
    }

    /// Whether the pod of this name belongs to a member, or nobody can tell.
    pub fn may_be_member(&self, name: &str) -> bool {
        if let Some(group) = self.group() {
            return group.member(name).is_some();
        }

        let mut members = self.statuses();
        members.retain(|it| it.cluster_id.is_some());
        let knows = |it: &&NodeStatus| it.name == name || it.peers.iter().any(|it| it.name == name);
        members.is_empty() || members.iter().any(knows)
    }

    /// The group as its leader reports it. If several nodes claim to lead, the highest term counts.
    /// `None` without a leader, or if the leader belongs to another cluster.
    pub fn group(&self) -> Option<Group> {
        let leads = |pod: &&Pod| {
            pod.node
                .as_ref()
                .is_some_and(|node| node.role == NodeRole::Leader)
        };
        let pods = self.pods.iter().filter(leads);
        let leader = pods.max_by_key(|pod| pod.node.as_ref().map(|node| node.term))?;
        let node = leader.node.as_ref()?;
        if self
            .record
            .id()
            .is_some_and(|id| node.cluster_id.as_deref() != Some(id))
        {
            return None;
        }

        let own = Member {
            name: node.name.clone(),
            id: node.id,
            votes: true,
            reachable: true,
            caught_up: true,
            impairment: impairment(&node.health()),
        };
        let others = node.peers.iter().map(|peer| Member {
            name: peer.name.clone(),
            id: peer.id,
            votes: peer.role == MemberRole::Voter,
            reachable: peer.reachable,
            caught_up: peer.caught_up == Some(true),
            impairment: {
                // The member's own answer is newer than what it told the leader.
                let own = self.statuses().into_iter().find(|node| node.id == peer.id);
                let health = own.map(NodeStatus::health).or_else(|| peer.health.clone());
                health.as_ref().and_then(impairment)
            },
        });

        let mut members: Vec<Member> = std::iter::once(own).chain(others).collect();
        members.sort_by(|a, b| (&a.name, a.id).cmp(&(&b.name, b.id)));
        Some(Group {
            leader: node.name.clone(),
            term: node.term,
            members,
        })
    }
}

impl View {
    /// The status of the group's leader.
    pub fn leader(&self) -> Option<&NodeStatus> {
        self.named(&self.group()?.leader)?.node.as_ref()
    }

    /// The status of each member that answered.
    pub fn statuses(&self) -> Vec<&NodeStatus> {
        let statuses = self.pods.iter().filter_map(|pod| pod.node.as_ref());
        statuses.collect()
    }
}

/// The words stay the same while the fault lasts, since every difference would be another write of
/// the status.
fn impairment(health: &Health) -> Option<&'static str> {
    match health.hanging() {
        Some(_) => Some("has a stalled disk"),
        None => (!health.ready.ok).then_some("is not ready"),
    }
}

impl Pod {
    /// Whether the pod's node answered, and belongs to no cluster yet.
    pub fn is_empty(&self) -> bool {
        let node = self.node.as_ref();
        node.is_some_and(|node| node.role == NodeRole::Uninitialized && node.cluster_id.is_none())
    }

    /// Whether the pod's node answered, and belongs to a cluster.
    pub fn answers_as_member(&self) -> bool {
        self.cluster_id().is_some()
    }

    /// Whether the pod's member neither runs nor is about to be restarted, so that the deletion of
    /// the pod loses nothing.
    pub fn is_dead(&self) -> bool {
        let will_return = self.running || self.containers == Containers::Crashed;
        // A claim that was deleted would go with the pod.
        !will_return && !self.terminating && self.node.is_none() && !self.claim_deleted
    }

    /// The scheduler has found no Node for it.
    pub const fn is_unschedulable(&self) -> bool {
        self.machine.is_none() && self.diagnosis.is_some()
    }

    /// Whether the pod has no Node for a reason that other pods can cause, in the scheduler's
    /// words.
    pub fn is_crowded_out(&self) -> bool {
        const REASONS: [&str; 5] = [
            "Insufficient",
            "anti-affinity",
            "topology spread",
            "free ports",
            "Too many pods",
        ];
        let diagnosis = self.diagnosis.as_ref().filter(|_| self.is_unschedulable());
        diagnosis.is_some_and(|it| REASONS.iter().any(|reason| it.message.contains(reason)))
    }

    /// Whether the pod's node holds logins; `None` if it did not answer, or its release cannot.
    pub fn holds_logins(&self) -> Option<bool> {
        self.node.as_ref()?.holds_logins
    }

    /// The cluster that its node belongs to.
    pub fn cluster_id(&self) -> Option<&str> {
        self.node.as_ref()?.cluster_id.as_deref()
    }
}
