//! The steps that a plan can name, and the reasons to wait.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Deref;

use xmpp_node_api::status::NodeId;

/// The decision of one reconciliation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// Number of pods that the StatefulSet should have now.
    pub replicas: i32,
    /// The one step to take.
    pub step: Step,
    /// Why this step is due, or what the cluster waits for: shown in status and events.
    pub why: Why,
}

/// The explanation of a [`Plan`]. It reads as its text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Why {
    /// The planner has found nothing to do or to wait for.
    AsDesired,
    /// Any other explanation.
    Text(String),
}

impl From<String> for Why {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl Deref for Why {
    type Target = str;

    fn deref(&self) -> &str {
        match self {
            Self::AsDesired => "the cluster is in the desired state",
            Self::Text(text) => text,
        }
    }
}

impl fmt::Display for Why {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self)
    }
}

/// One step. At most one is taken in a reconciliation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// The cluster is as desired.
    Rest,
    /// The operator cannot go on before something else happens.
    Wait(Waiting),
    /// Initialise the cluster with this one empty member.
    Initialize {
        /// The member's pod.
        pod: String,
    },
    /// Create the Job that restores a backup at this one empty member.
    Restore {
        /// The member's pod.
        pod: String,
    },
    /// Let this member go on without the others, whose volumes are lost. An administrator has
    /// accepted what is lost with them.
    Recover {
        /// The member's pod.
        pod: String,
    },
    /// Record that the cluster of this id has been started.
    Record {
        /// The id.
        id: String,
    },
    /// Record a new cluster id, since all data of the old cluster is lost and an administrator has
    /// accepted that.
    StartAnew,
    /// Make the next write by which the cluster goes back to a backup.
    GoBack,
    /// Let an empty or partly joined member become a voter.
    Join {
        /// The member's pod.
        pod: String,
        /// The member through which it joins.
        through: String,
    },
    /// Remove a member from the group for good. The leader does it.
    Remove {
        /// The member's name, for status and events.
        name: String,
        /// The member's Raft identity.
        id: NodeId,
    },
    /// Make exactly these members the voters, in one joint change. The leader does it.
    ChangeVoters {
        /// The voters' Raft identities.
        ids: BTreeSet<NodeId>,
    },
    /// Transfer leadership. The leader does it.
    Transfer {
        /// The member that is to lead.
        to: String,
    },
    /// Take a pod that is about to be deleted out of the Services, so that bridges no longer find
    /// it.
    Drain {
        /// The pod.
        pod: String,
        /// The pod's unique id.
        uid: String,
    },
    /// Put a drained pod that is to stay back into the Services.
    Serve {
        /// The pod.
        pod: String,
        /// The pod's unique id.
        uid: String,
    },
    /// Lower the StatefulSet's number of replicas. The members of the surplus pods have left the
    /// group.
    Shrink,
    /// Delete the volume of a member that has left the group.
    DeleteVolume {
        /// The pod that the member had.
        pod: String,
        /// The claim of the volume.
        claim: String,
        /// The unique id of the volume's claim.
        uid: String,
    },
    /// Delete a pod, so that the StatefulSet's controller creates it from the current template.
    Restart {
        /// The pod.
        pod: String,
        /// The pod's unique id.
        uid: String,
        /// The pod runs, so the leader must agree that it may stop now.
        ask: bool,
    },
    /// Delete a pod together with its volume. The new pod joins as a new member.
    Replace {
        /// The pod.
        pod: String,
        /// The pod's unique id.
        uid: String,
    },
}

/// The event for which a cluster waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Waiting {
    /// `spec.paused` becomes false.
    Paused,
    /// `spec.hibernated` becomes false.
    Hibernated,
    /// Kubernetes' controllers observe the latest changes.
    Controllers,
    /// Missing pods are created, or silent ones answer.
    Pods,
    /// A majority of the members elects a leader.
    Quorum,
    /// Members become reachable or catch up.
    Members,
    /// The stores of members become complete.
    Stores,
    /// Name servers stop returning a pod that is about to be deleted.
    Drain,
    /// An administrator confirms that all volumes are empty for good.
    Confirmation,
    /// An administrator corrects a pod whose volume belongs to another cluster.
    ForeignVolume,
    /// A Job, pod or volume ends, so that the cluster can go back to a backup.
    GoingBack,
    /// Members that are too old for a rolling update stop.
    JointRestart,
    /// A Job restores a backup.
    Restore,
    /// Something is corrected that keeps a backup from being restored.
    RestoreFailed,
    /// An administrator confirms that the cluster goes on with one member, since a majority has
    /// lost its volumes.
    Recovery,
    /// The pods end that were restored from another `XmppCluster`.
    Separation,
    /// An administrator takes the step without which a restored copy cannot start.
    Copy,
}

impl Step {
    /// The pod or member that the step concerns, if it concerns a single one.
    pub fn pod(&self) -> Option<&str> {
        match self {
            Self::Initialize { pod }
            | Self::Restore { pod }
            | Self::Recover { pod }
            | Self::Join { pod, .. }
            | Self::Drain { pod, .. }
            | Self::Serve { pod, .. }
            | Self::DeleteVolume { pod, .. }
            | Self::Restart { pod, .. }
            | Self::Replace { pod, .. }
            | Self::Remove { name: pod, .. }
            | Self::Transfer { to: pod } => Some(pod),
            Self::Rest
            | Self::Wait(_)
            | Self::Record { .. }
            | Self::StartAnew
            | Self::GoBack
            | Self::ChangeVoters { .. }
            | Self::Shrink => None,
        }
    }

    /// The step in one word, as status, events and metrics name it.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Rest => "Rest",
            Self::Wait(_) => "Wait",
            Self::Initialize { .. } => "Initialize",
            Self::Restore { .. } => "Restore",
            Self::Recover { .. } => "Recover",
            Self::Record { .. } => "Record",
            Self::StartAnew => "StartAnew",
            Self::GoBack => "GoBack",
            Self::Join { .. } => "Join",
            Self::Remove { .. } => "RemoveMember",
            Self::ChangeVoters { .. } => "ChangeVoters",
            Self::Transfer { .. } => "TransferLeader",
            Self::Drain { .. } => "DrainPod",
            Self::Serve { .. } => "ServePod",
            Self::Shrink => "Shrink",
            Self::DeleteVolume { .. } => "DeleteVolume",
            Self::Restart { .. } => "RestartPod",
            Self::Replace { .. } => "ReplaceMember",
        }
    }
}
