//! The values that the steps of a reconciliation hand to each other. This module imports none of
//! the steps.

mod address;
pub mod cluster;
pub mod condition;
mod exposure;
mod failures;
pub mod grace;
pub mod names;
pub mod origin;
mod problem;
mod quantity;
pub mod release;
mod step;
pub mod users;

use xmpp_admin::text::loss;
use xmpp_node_api::admin::Survivors;

pub use self::address::ExternalAddress;
pub(crate) use self::address::network;
pub use self::condition::{Verdict, is_problem};
pub(crate) use self::condition::{pod_in_message, pod_message};
pub use self::failures::Failures;
pub use self::problem::Problem;
pub use self::quantity::quantity;
pub use self::step::{Plan, Step, Waiting, Why};

/// The operator's record of a cluster, kept in the ConfigMap `<cluster>-cluster`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Record {
    /// There is no record although there are pods or volumes: it was lost.
    #[default]
    Lost,
    /// The cluster has this id, and no member has been initialised yet.
    New(String),
    /// The cluster has this id, and its members hold its state.
    Started(String),
}

impl Record {
    /// Key of the cluster's id.
    pub const ID_KEY: &str = "clusterId";
    /// Key that is `true` once a member has been initialised.
    pub const STARTED_KEY: &str = "started";
    /// Key that exists while the cluster goes back to a backup.
    pub const GOING_BACK_KEY: &str = "goingBack";
    /// Key of the cluster's XMPP domain.
    pub const DOMAIN_KEY: &str = "domain";
    /// Key of the members' image.
    pub const IMAGE_KEY: &str = "image";
    /// Key of the release that members have last reported, followed by a space and their image.
    pub const RELEASE_KEY: &str = "release";

    /// The cluster's id, if it is known.
    pub fn id(&self) -> Option<&str> {
        match self {
            Self::Lost => None,
            Self::New(id) | Self::Started(id) => Some(id),
        }
    }
}

/// Why a pod does not run or is not ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnosis {
    /// The reason in one word, such as `ImagePullBackOff` or `Unschedulable`.
    pub reason: String,
    /// The cause, and what to do about it.
    pub message: String,
}

/// Another program changes an object that the operator applies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conflict {
    /// The object, the field, and who sets it.
    pub message: String,
    /// The other operator, if that program is one.
    pub operator: Option<String>,
}

/// The progress of a restore from a backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Restoring {
    /// The Job is to be created.
    Due,
    /// The Job runs, or has just ended.
    Running(String),
    /// The restore cannot succeed before something is corrected.
    Failed(String),
}

impl Restoring {
    /// The next step, once the first member is empty and answers.
    pub fn next(&self, pod: &str) -> (Step, String) {
        match self {
            Self::Due => (
                Step::Restore {
                    pod: pod.to_owned(),
                },
                format!("the cluster will be restored from a backup; {pod} is empty and reachable"),
            ),
            Self::Running(why) => (Step::Wait(Waiting::Restore), why.clone()),
            Self::Failed(why) => (Step::Wait(Waiting::RestoreFailed), why.clone()),
        }
    }
}

/// The surviving members of a cluster that cannot get its majority back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SurvivingMembers {
    /// What the member with the most up-to-date log has.
    pub survivors: Survivors,
    /// Names of the lost members.
    pub lost: Vec<String>,
    /// The command by which an administrator consents.
    pub command: String,
    /// The consent was given.
    pub confirmed: bool,
}

impl SurvivingMembers {
    /// The next step of a cluster with these survivors.
    pub fn next(&self) -> (Step, String) {
        let Survivors { name, .. } = &self.survivors;
        let lost = self.lost.join(" and ");
        if self.confirmed {
            return (
                Step::Recover { pod: name.clone() },
                format!(
                    "{lost} lost their volumes or have outdated ones, and an administrator confirmed recovery from {name}"
                ),
            );
        }
        let why = format!(
            "{lost} lost their volumes or have outdated ones, so the cluster cannot regain quorum. {}. To recover from {name}, run `{}`",
            loss(&self.survivors),
            self.command
        );
        (Step::Wait(Waiting::Recovery), why)
    }
}
