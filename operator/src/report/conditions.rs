//! The conditions of a cluster. Each has a reason in one word, and a message that names the object
//! to correct.

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::{Findings, UsersState};
use crate::crd::status::XmppClusterStatus;
use crate::members::view::Group;
use crate::model::cluster::Cluster;
use crate::model::condition::summary::{DERIVED, Mode};
use crate::model::condition::table::{SPEC_NOT_APPLIED, STARTING, rows};
use crate::model::condition::{Conditions, Subject};
use crate::model::{Problem, Step, Waiting, pod_message};
use crate::plan::disruption::first_obstacle;
use crate::plan::state_differs;
use crate::settings::chat::lasting_store_problem;

mod capacity;
mod spread;
mod starting;
mod updates;
mod users;

/// All conditions, sorted by type. `good` is the number of members that are ready and vote.
pub(super) fn all(
    found: &Findings<'_>,
    group: Option<&Group>,
    good: usize,
    before: Option<&XmppClusterStatus>,
) -> Vec<Condition> {
    let mut conditions = begin(found.cluster, before, found.now);

    match &found.refused_object {
        Some((reason, message)) => conditions.set("Reconciled", Some(false), reason, message),
        None => conditions.set(
            "Reconciled",
            Some(true),
            "Reconciled",
            "the last reconciliation succeeded",
        ),
    }

    // A second operator explains the other conflicts, which look like those of a webhook.
    let of_operator = found.conflicts.iter().find(|one| one.operator.is_some());
    match of_operator.or_else(|| found.conflicts.first()) {
        Some(conflict) => {
            conditions.set("Conflict", Some(true), "ChangedByOthers", &conflict.message);
        }
        None => conditions.set(
            "Conflict",
            Some(false),
            "NoConflict",
            "no other program changes the cluster's objects",
        ),
    }

    let (progress, reason) = match found.plan.step {
        Step::Wait(Waiting::Hibernated) if !found.view.pods.is_empty() => (true, "Hibernating"),
        _ => progress(&found.plan.step),
    };
    let why = &*found.plan.why;
    conditions.set("Progressing", Some(progress), reason, why);

    match group {
        Some(group) => {
            let message = format!("{} is the leader and has a quorum", group.leader);
            conditions.set("Available", Some(true), "QuorumHolds", &message);
        }
        None => conditions.set("Available", Some(false), found.leaderless().0, why),
    }

    certificates(found, &mut conditions);
    bridges(found, group, &mut conditions);
    if let Some(it) = &found.claims.verdict {
        conditions.set(it.kind, it.holds, &it.reason, &it.message);
    }
    users::set_condition(found, &mut conditions);
    volumes(found, &mut conditions);
    dns(found, &mut conditions);
    spread::set_condition(found, &mut conditions);
    capacity::set_condition(found, &mut conditions);
    updates::set_condition(found, &mut conditions);
    for verdict in &found.backup_findings.conditions {
        conditions.set(
            verdict.kind,
            verdict.holds,
            &verdict.reason,
            &verdict.message,
        );
    }
    starting::excuse_missed_jobs(&mut conditions);

    let trouble = trouble(found);
    match &trouble {
        Some((reason, message)) if starting::explains(reason, &conditions) => {
            conditions.set("Degraded", Some(false), STARTING, message);
        }
        Some((reason, message)) => conditions.set("Degraded", Some(true), reason, message),
        None => conditions.set(
            "Degraded",
            Some(false),
            "NoTrouble",
            "no member has a problem",
        ),
    }
    ready(found, good, trouble, &mut conditions);

    finish(found.cluster, conditions, |it| !found.excuses(&it.reason))
}

/// The conditions after a failed reconciliation. The cluster is not as its resource says, whatever
/// state its members are in.
pub(super) fn of_failure(
    cluster: &Cluster,
    now: Timestamp,
    reason: &str,
    message: &str,
    before: Option<&XmppClusterStatus>,
) -> Vec<Condition> {
    let mut conditions = begin(cluster, before, now);

    conditions.set("Reconciled", Some(false), reason, message);
    conditions.set("Ready", Some(false), reason, message);
    conditions.set("Progressing", Some(true), reason, message);
    // The members may fail at any time, and the operator would not notice.
    let unknown = "the last reconciliation failed before it could report the state of the members";
    conditions.set("Available", None, "NotKnown", unknown);

    for row in rows(Subject::Cluster) {
        if DERIVED.contains(&row.name) || conditions.get(row.name).is_some() {
            continue;
        }
        match conditions
            .old(row.name)
            .filter(|it| it.reason != SPEC_NOT_APPLIED)
        {
            Some(old) => conditions.keep(old.clone()),
            None if row.is_permanent => conditions.set(row.name, None, "NotKnown", unknown),
            None => {}
        }
    }

    // What was not checked again may have been corrected, so it cannot begin to stall the cluster.
    let was_stalled = conditions.was_true("Stalled");
    finish(cluster, conditions, |it| {
        let blocks = Subject::Cluster.effect(it).grace().is_some();
        let is_current = was_stalled && it.observed_generation == Some(cluster.generation);
        it.type_ == "Reconciled" || !blocks || is_current
    })
}

fn progress(step: &Step) -> (bool, &'static str) {
    match step {
        Step::Rest => (false, "AsDesired"),
        Step::Wait(Waiting::Paused) => (false, "Paused"),
        Step::Wait(Waiting::Hibernated) => (false, "Hibernated"),
        Step::Wait(waiting) => (true, waiting_reason(*waiting)),
        step => (true, step.name()),
    }
}

const fn waiting_reason(waiting: Waiting) -> &'static str {
    match waiting {
        Waiting::Paused => "Paused",
        Waiting::Controllers => "WaitingForControllers",
        Waiting::Pods => "WaitingForPods",
        Waiting::Quorum => "NoQuorum",
        Waiting::Members => "WaitingForMembers",
        Waiting::Stores => "WaitingForStores",
        Waiting::Drain => "Draining",
        Waiting::Confirmation => "AllVolumesEmpty",
        Waiting::ForeignVolume => "ForeignVolume",
        Waiting::Hibernated => "Hibernated",
        Waiting::GoingBack => "GoingBack",
        Waiting::JointRestart => "JointRestart",
        Waiting::Restore => "Restoring",
        Waiting::RestoreFailed => "RestoreFailed",
        Waiting::Recovery => "MajorityLost",
        Waiting::Separation => "SeparatingCopy",
        Waiting::Copy => "RestoredCopy",
    }
}

fn certificates(found: &Findings<'_>, conditions: &mut Conditions<'_>) {
    let (holds, reason, message) = match (&found.certificate, &found.certificate_ends) {
        (Some(it), _) => (false, it.reason, it.message.as_str()),
        (None, Some(message)) => (true, "ExpiresSoon", message.as_str()),
        (None, None) => match (&found.certificates.progress, &found.certificates.warning) {
            (Some(message), _) => (true, "ReplacingCa", message.as_str()),
            (None, Some(it)) => (true, it.reason, it.message.as_str()),
            (None, None) => (true, "Valid", "all certificates are valid"),
        },
    };
    conditions.set("CertificatesReady", Some(holds), reason, message);
}

fn bridges(found: &Findings<'_>, group: Option<&Group>, conditions: &mut Conditions<'_>) {
    let refused = found.refused.iter().find(|(_, refused)| refused.keeps_out);
    let (holds, reason, message) = match (found.bridge_problems.values().next(), refused) {
        (Some(problem), _) => (Some(false), "BridgeFaulty", problem.clone()),
        _ if group.is_none() => {
            let (reason, message) = found.leaderless();
            (None, reason, message.to_owned())
        }
        (None, Some((name, refused))) => {
            let message = format!("bridge {name}: {}", refused.message);
            (Some(false), refused.reason, message)
        }
        (None, None) => {
            let message = "all bridges in the spec are configured, and no bridge is being rejected";
            (Some(true), "Accepted", message.to_owned())
        }
    };
    conditions.set("BridgesReady", holds, reason, &message);
}

fn volumes(found: &Findings<'_>, conditions: &mut Conditions<'_>) {
    match &found.volumes {
        Some(it) => conditions.set("VolumesReady", Some(false), it.reason, &it.message),
        None => conditions.set(
            "VolumesReady",
            Some(true),
            "AsDesired",
            "all volumes exist and have the requested size",
        ),
    }
}

/// The SRV records are looked up only while the cluster is at rest. Until then the last condition
/// stays.
fn dns(found: &Findings<'_>, conditions: &mut Conditions<'_>) {
    let kind = "DnsPublished";
    if found.cluster.spec.hibernated {
        let (reason, message) = found.leaderless();
        return conditions.set(kind, None, reason, message);
    }

    let old = conditions.old(kind).cloned();
    match (&found.dns, old) {
        (Some(dns), Some(old)) if dns.holds.is_none() && old.status != "Unknown" => {
            // A name server that does not answer once is no reason to doubt the records.
            conditions.keep(old);
        }
        (Some(dns), _) => conditions.set(kind, dns.holds, dns.reason, &dns.message),
        (None, Some(old)) => conditions.keep(old),
        (None, None) => conditions.set(
            kind,
            None,
            "NotAsked",
            "the SRV records will be checked when no cluster change is in progress",
        ),
    }
}

/// A state that differs, or the trouble of a pod, of pods that cannot be created, or of the whole
/// cluster: the first one found.
fn trouble(found: &Findings<'_>) -> Option<(String, String)> {
    if let Some(advice) = state_differs(&found.cluster.names, found.view) {
        return Some(("StateDiffers".to_owned(), advice));
    }

    let pods = found.view.pods.iter();
    let of_pod = pods
        .filter_map(|pod| Some((pod, pod.diagnosis.as_ref()?)))
        .next();
    if let Some((pod, trouble)) = of_pod {
        let message = pod_message(&pod.name, &trouble.message);
        return Some((trouble.reason.clone(), message));
    }

    let mut nodes = found.view.statuses().into_iter();
    if let Some(node) = nodes.find(|node| node.health().hanging().is_some()) {
        let message = pod_message(
            &node.name,
            "a write to its volume is stalled; check the volume and the Node",
        );
        return Some(("DiskHangs".to_owned(), message));
    }
    if let Some(Problem { reason, message }) =
        lasting_store_problem(&found.cluster.names, found.view)
    {
        return Some((reason.to_owned(), message));
    }

    if let Some(trouble) = &found.view.creation_diagnosis {
        let message = format!(
            "StatefulSet {}: {}",
            found.cluster.names.cluster(),
            trouble.message
        );
        return Some((trouble.reason.clone(), message));
    }

    match &found.plan.step {
        Step::Wait(
            waiting @ (Waiting::Confirmation
            | Waiting::Copy
            | Waiting::ForeignVolume
            | Waiting::Quorum
            | Waiting::RestoreFailed
            | Waiting::Recovery),
        ) => Some((
            waiting_reason(*waiting).to_owned(),
            found.plan.why.to_string(),
        )),
        _ => None,
    }
}

fn ready(
    found: &Findings<'_>,
    good: usize,
    trouble: Option<(String, String)>,
    conditions: &mut Conditions<'_>,
) {
    let desired = found.cluster.spec.replicas;
    let all_good = i32::try_from(good).is_ok_and(|good| good == desired);
    // Whoever waits for the condition connects through the Services next.
    let unready = found
        .view
        .pods
        .iter()
        .find(|pod| !pod.ready || pod.terminating);

    let certificate = found
        .certificate
        .as_ref()
        .map(|it| (it.reason.to_owned(), it.message.clone()));
    let bridge = found.bridge_problems.values().next();
    let users = match &found.users {
        UsersState::Faulty { reason, message } => Some(((*reason).to_owned(), message.clone())),
        _ => None,
    };
    let problem = found
        .refused_object
        .clone()
        .or(certificate)
        .or_else(|| bridge.map(|message| ("BridgeFaulty".to_owned(), message.clone())))
        .or(users)
        .or(trouble);

    let (holds, reason, message) = match (problem, &found.plan.step) {
        (Some((reason, message)), _) => (false, reason, message),
        (None, Step::Rest | Step::Wait(Waiting::Paused)) if all_good => {
            match (unready, first_obstacle(found.view), found.unserved()) {
                (Some(pod), ..) => {
                    let message = format!("the Services do not include {} yet", pod.name);
                    (false, "PodsNotReady".to_owned(), message)
                }
                (None, Some(it), _) => (false, it.reason.to_owned(), it.message),
                (None, None, Some(verdict)) => {
                    (false, verdict.reason.clone(), verdict.message.clone())
                }
                (None, None, None) => {
                    let message = format!("all {desired} members are voters and accept stanzas");
                    (true, "AllMembersReady".to_owned(), message)
                }
            }
        }
        (None, Step::Rest) => {
            let message = format!("{good} of {desired} members are ready");
            (false, "MembersNotReady".to_owned(), message)
        }
        (None, step) => {
            let (_, reason) = progress(step);
            (false, reason.to_owned(), found.plan.why.to_string())
        }
    };
    conditions.set("Ready", Some(holds), &reason, &message);
}

fn begin<'a>(
    cluster: &Cluster,
    before: Option<&'a XmppClusterStatus>,
    now: Timestamp,
) -> Conditions<'a> {
    let before = before
        .map(|it| it.conditions.as_slice())
        .unwrap_or_default();
    Conditions::new(Subject::Cluster, Some(cluster.generation), before, now)
}

fn finish(
    cluster: &Cluster,
    conditions: Conditions<'_>,
    counts: impl Fn(&Condition) -> bool,
) -> Vec<Condition> {
    let mode = match (cluster.spec.paused, cluster.spec.hibernated) {
        (true, _) => Mode::Paused,
        (false, true) => Mode::Hibernated,
        (false, false) => Mode::Running,
    };

    let mut all = conditions.finish(mode, counts);
    all.sort_by(|a, b| a.type_.cmp(&b.type_));
    all
}
