//! Turns the findings of a reconciliation into the status of the resource, and into events. Pure.
//!
//! Nothing in the status changes by itself, so a cluster at rest causes no writes.

use std::collections::BTreeMap;

use jiff::Timestamp;
use xmpp_node_api::status::NodeRole;

use crate::build::zone_lines;
use crate::crd::status::{
    BackupStatus, DnsStatus, FederationStatus, JitsiStatus, MemberStatus, PlanStatus,
    XmppClusterStatus,
};
use crate::members::view::{Group, Pod, View};
use crate::model::Verdict;
use crate::model::cluster::Cluster;
use crate::model::condition::table::row;
use crate::model::condition::{Effect, Subject};
use crate::model::{Conflict, Plan};
use crate::model::{ExternalAddress, Problem};
use crate::plan::update::{Update, WaitsFor};
use crate::report::dns::DnsFinding;
use crate::report::refusals::Refused;

/// The reasons of `JitsiReady` that concern Jitsi's chart.
const OF_CHART: [&str; 4] = [
    "ChartIncomplete",
    "ChartNotApplied",
    "DiffersFromChart",
    "UnsupportedInChart",
];

/// Whether a problem of a domain or of Jitsi leaves `Ready` true. See
/// [`Findings::jitsi_predates_chart`].
pub(crate) fn is_tolerated(reason: &str, jitsi_predates_chart: bool) -> bool {
    row(Subject::Cluster, "JitsiReady").effect("False", reason) == Effect::Warning
        || (jitsi_predates_chart && OF_CHART.contains(&reason))
}

/// The findings of a reconciliation. A problem is a pair of a reason in one word and a message.
#[derive(Clone, Debug)]
pub struct Findings<'a> {
    /// The cluster.
    pub cluster: &'a Cluster,
    /// The cluster's members.
    pub view: &'a View,
    /// The next step.
    pub plan: &'a Plan,
    /// Why the API server refuses an object of the cluster.
    pub refused_object: Option<(String, String)>,
    /// Objects that other programs keep changing.
    pub conflicts: Vec<Conflict>,
    /// The problem of a certificate or CA that the resource names.
    pub certificate: Option<Problem>,
    /// The dates of all certificates, and the replacement of a CA.
    pub certificates: crate::keyring::Survey,
    /// A warning that a member has not loaded its renewed certificate.
    pub certificate_ends: Option<String>,
    /// Why the cluster cannot accept a bridge, by the bridge's name.
    pub bridge_problems: BTreeMap<String, String>,
    /// The state of the `XmppBridge`s.
    pub claims: claims::ClaimFindings,
    /// The state of the users.
    pub users: UsersState,
    /// Bridges that members refuse, by name.
    pub refused: BTreeMap<String, Refused>,
    /// The problem of a volume.
    pub volumes: Option<Problem>,
    /// The state of the SRV records, if they were looked up.
    pub dns: Option<DnsFinding>,
    /// The update of the pods that waits for the owner. It is not known while the cluster is
    /// paused, or its spec is not valid.
    pub update: Option<Option<Update>>,
    /// The pods that do not have the newest revision.
    pub lagging: Vec<String>,
    /// Bridges with two accepted secrets, each with the time since when.
    pub rotating: BTreeMap<String, Timestamp>,
    /// The state of backups, and the conditions of all optional features.
    pub backup_findings: BackupFindings,
    /// Jitsi runs as the spec says, and as it was set up by release 0.3.0, which ignored the
    /// settings of its chart.
    pub jitsi_predates_chart: bool,
    /// The addresses at which bridges outside the Kubernetes network reach the members.
    pub outside: Vec<ExternalAddress>,
    /// The time of the reconciliation, for conditions that change.
    pub now: Timestamp,
}

impl Findings<'_> {
    /// Whether an update begins by itself at some later time.
    pub fn waits_for_time(&self) -> bool {
        let update = self.update.as_ref().and_then(Option::as_ref);
        update.is_some_and(|update| matches!(update.waits, WaitsFor::Time(_)))
    }

    /// The first condition by which a domain, a room service, chat, a limit or Jitsi is not as the
    /// spec says.
    pub fn unserved(&self) -> Option<&Verdict> {
        self.backup_findings.conditions.iter().find(|verdict| {
            let row = row(Subject::Cluster, verdict.kind);
            row.is_service
                && verdict.holds == Some(false)
                && row.effect("False", &verdict.reason) != Effect::Warning
                && !self.excuses(&verdict.reason)
        })
    }

    /// Whether only an upgrade of the operator has made this reason a problem.
    fn excuses(&self, reason: &str) -> bool {
        self.jitsi_predates_chart && OF_CHART.contains(&reason)
    }

    /// Why there is no leader, in one word and in a sentence.
    fn leaderless(&self) -> (&'static str, &'static str) {
        if self.cluster.spec.hibernated {
            ("Hibernated", "spec.hibernated is true")
        } else {
            ("NoQuorum", "the cluster has no leader")
        }
    }
}

/// The state of backups, and the conditions of all optional features.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BackupFindings {
    /// The last backup, if the spec asks for any.
    pub last: Option<BackupStatus>,
    /// A Job is unfinished, or a backup is nearly overdue.
    pub may_change: bool,
    /// Conditions about what the spec asks for.
    pub conditions: Vec<Verdict>,
}

/// The state of the users in the Secrets that the fields `usersFrom` name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum UsersState {
    /// The resource names no Secret.
    #[default]
    NotAsked,
    /// The cluster is paused, so the users were not compared.
    Paused,
    /// The cluster has no leader, so the users were not compared.
    NoQuorum,
    /// Some users were changed, and others are left for later reconciliations.
    Changing {
        /// Number of users that are left.
        left: usize,
    },
    /// The cluster has exactly these users.
    Settled {
        /// Names of the Secrets.
        secret: String,
        /// Number of users.
        count: usize,
        /// The users who have left a Secret, and stay because the operator did not create them.
        spared: Vec<String>,
    },
    /// The Secret or one of its users is faulty.
    Faulty {
        /// The reason in one word.
        reason: &'static str,
        /// The message, with Secret, key, problem and remedy.
        message: String,
    },
}

impl UsersState {
    /// The reason if only single entries of a Secret are faulty.
    pub const USER_FAULTY: &str = "UserFaulty";

    /// Whether a fault keeps a whole Secret from being applied.
    pub fn is_blocked(&self) -> bool {
        matches!(self, Self::Faulty { reason, .. } if *reason != Self::USER_FAULTY)
    }
}

/// *Pure.* The status of the resource. `before` is its last one.
pub fn status(found: &Findings<'_>, before: Option<&XmppClusterStatus>) -> XmppClusterStatus {
    let group = found.view.group();
    let members = members(found, group.as_ref());
    let bridges = bridges::all(found);
    let good = members
        .iter()
        .filter(|member| member.ready && votes(&member.role))
        .count();
    let registered = bridges
        .iter()
        .filter(|bridge| bridge.state == "Registered")
        .count();

    let names = &found.cluster.names;
    XmppClusterStatus {
        observed_generation: Some(found.cluster.generation),
        replicas: found.plan.replicas,
        selector: names.selector_text(),
        votes: format!("{good}/{}", found.cluster.spec.replicas),
        leader: group.as_ref().map(|group| group.leader.clone()),
        registered: format!("{registered}/{}", bridges.len()),
        cluster_id: found.view.record.id().map(str::to_owned),
        level: found
            .view
            .leader()
            .and_then(|node| Some(node.level.as_ref()?.current.into())),
        conditions: conditions::all(found, group.as_ref(), good, before),
        plan: Some(PlanStatus {
            step: found.plan.step.name().to_owned(),
            message: found.plan.why.to_string(),
        }),
        backup: found.backup_findings.last.clone(),
        jitsi: jitsi(found),
        federation: federation(found),
        certificates: found.certificates.list.clone(),
        members,
        bridges,
        refused_bridges: found.claims.refused.clone(),
        dns: DnsStatus {
            srv: names.srv(),
            zone: zone_lines(found.cluster, &found.outside),
        },
    }
}

/// *Pure.* The status after a failed reconciliation: the last one, with conditions that name the
/// failure.
pub fn failed(
    cluster: &Cluster,
    reason: &str,
    message: &str,
    before: Option<&XmppClusterStatus>,
    now: Timestamp,
) -> XmppClusterStatus {
    let mut status = before.cloned().unwrap_or_default();
    status.observed_generation = Some(cluster.generation);
    status.plan = Some(PlanStatus {
        step: "Wait".to_owned(),
        message: message.to_owned(),
    });
    status.conditions = conditions::of_failure(cluster, now, reason, message, before);
    status
}

fn federation(found: &Findings<'_>) -> Option<FederationStatus> {
    let status = found.view.leader()?.federation.as_ref()?;
    let mut names: Vec<String> = status.names.iter().map(|it| it.name.clone()).collect();
    names.sort();
    Some(FederationStatus { names })
}

fn jitsi(found: &Findings<'_>) -> Option<JitsiStatus> {
    found.cluster.spec.jitsi.as_ref()?;
    let jitsi = found.view.leader()?.jitsi.as_ref()?;
    let connected = jitsi.videobridges.iter().filter(|it| it.connected);
    Some(JitsiStatus {
        domain: jitsi.domain.clone(),
        server: found.cluster.names.jitsi_host(),
        jicofo: jitsi.focus_connected,
        videobridges: connected.count().try_into().unwrap_or(i32::MAX),
    })
}

fn votes(role: &str) -> bool {
    matches!(role, "Leader" | "Follower" | "Candidate")
}

fn members(found: &Findings<'_>, group: Option<&Group>) -> Vec<MemberStatus> {
    let last = found.plan.replicas.max(found.view.replicas);
    let member = |ordinal: i32| {
        let name = found.cluster.names.pod(ordinal);
        let pod = found.view.pod(ordinal);
        let node = pod.and_then(|pod| pod.node.as_ref());
        let role = match node.map(|node| node.role) {
            Some(NodeRole::Leader) => "Leader",
            Some(NodeRole::Follower) => "Follower",
            Some(NodeRole::Candidate) => "Candidate",
            Some(NodeRole::Learner) => "Learner",
            Some(NodeRole::Uninitialized) => "Uninitialized",
            None => "Unreachable",
        };

        let known = group.and_then(|group| group.member(&name));
        let address = found.outside.iter().find(|member| member.pod == name);
        MemberStatus {
            id: node.map(|node| node.id.to_string()),
            role: role.to_owned(),
            caught_up: known.is_some_and(|member| member.caught_up),
            ready: node.is_some_and(|node| node.ready.ok),
            version: node.map(|node| node.version.clone()),
            certificate_serial: node.map(|node| node.certificate.serial.clone()),
            peer_certificate_serial: node.map(|node| node.peer_certificate.serial.clone()),
            address: address.and_then(ExternalAddress::server),
            message: why_not_ready(pod),
            name,
        }
    };
    (0..last).map(member).collect()
}

fn why_not_ready(pod: Option<&Pod>) -> Option<String> {
    let Some(pod) = pod else {
        return Some("its pod does not exist".to_owned());
    };
    if let Some(diagnosis) = &pod.diagnosis {
        return Some(format!("{}: {}", diagnosis.reason, diagnosis.message));
    }
    match &pod.node {
        Some(node) if node.ready.ok => None,
        Some(node) => Some(node.ready.reason.clone()),
        // The exact error differs between attempts, and would change the status each time.
        None => Some("the member does not answer".to_owned()),
    }
}

mod blocked;
mod bridges;
pub mod claims;
mod conditions;
pub mod dns;
mod events;
pub mod refusals;
#[cfg(test)]
mod tests;

pub use self::blocked::name_policy;
pub use self::bridges::bridge_status;
pub use self::events::events;
