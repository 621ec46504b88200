//! The findings in the status of the resource. Every condition that reports a problem is one, also
//! if this release of the plugin does not know its type.

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use xmpp_doctor::Severity;

use super::{Finding, moment, snake};
use crate::model::condition::{Effect, Subject, table};
use crate::model::is_problem;
use crate::plugin::picture::Picture;

/// Whether a finding is part of normal operation, so that it does not change the exit code.
pub(super) fn is_notice(finding: &Finding) -> bool {
    finding.severity == Severity::Notice && finding.code.starts_with("condition_")
}

/// The conditions that usually repeat the problem of a pod, a member or another condition.
const SUMMARIES: [&str; 5] = [
    "CapacityAvailable",
    "Degraded",
    "ErasurePending",
    "Ready",
    "StoreReady",
];

pub(super) fn findings(picture: &Picture) -> Vec<Finding> {
    let specific = problems(picture).filter(|it| !SUMMARIES.contains(&it.type_.as_str()));
    specific
        .map(|it| finding(picture, it))
        .chain(unhandled(picture))
        .collect()
}

/// Adds the summaries that the other findings do not explain.
pub(super) fn add_summaries(picture: &Picture, found: &mut Vec<Finding>) {
    for summary in problems(picture).filter(|it| SUMMARIES.contains(&it.type_.as_str())) {
        let reason = snake(&summary.reason);
        let explains = |it: &Finding| match summary.type_.as_str() {
            _ if it.code.ends_with(&reason) => true,
            "CapacityAvailable" => it.code.ends_with("_nearly_full"),
            "ErasurePending" => it.code == "erasure_pending" && reason == "erasure_scheduled",
            "Ready" => it.severity == Severity::Fault,
            _ => false,
        };
        if !found.iter().any(explains) {
            found.push(finding(picture, summary));
        }
    }
}

fn problems(picture: &Picture) -> impl Iterator<Item = &Condition> {
    let all = picture.resource.status.iter().flat_map(|it| &it.conditions);
    all.filter(|it| is_problem(it))
}

/// What a running operator would have reported.
fn unhandled(picture: &Picture) -> Option<Finding> {
    let (code, what) = match &picture.resource.status {
        None => (
            "not_handled",
            "no operator has processed this resource yet".to_owned(),
        ),
        Some(status) => {
            let deadline: Timestamp = status.backup.as_ref()?.deadline.as_ref()?.parse().ok()?;
            if picture.now <= deadline || problems(picture).any(|it| it.type_ == "BackupsReady") {
                return None;
            }
            (
                "backup_overdue",
                format!("a backup was due by {deadline}, and the operator has reported none"),
            )
        }
    };

    Some(Finding {
        code: code.to_owned(),
        severity: Severity::Fault,
        what,
        object: format!("XmppCluster {}", picture.cluster.names.cluster),
        evidence: Vec::new(),
        fix: "check that the operator is running and that watchNamespaces includes this namespace"
            .to_owned(),
        since: None,
    })
}

fn finding(picture: &Picture, condition: &Condition) -> Finding {
    let Condition {
        type_,
        status,
        reason,
        message,
        ..
    } = condition;
    let name = &picture.cluster.names.cluster;
    let code = format!("condition_{}", snake(reason));

    Finding {
        severity: severity(picture, condition),
        code,
        what: format!("{reason}: {message}"),
        object: format!("XmppCluster {name}"),
        evidence: vec![format!("condition {type_} is {status}")],
        fix: fix(type_, reason).replace("NAME", name),
        since: moment(&condition.last_transition_time.0.to_string()),
    }
}

fn severity(picture: &Picture, condition: &Condition) -> Severity {
    let effect = Subject::Cluster.effect(condition);
    let stalls = effect.grace().is_some() && picture.condition("Stalled").is_some();
    let row = table::row(Subject::Cluster, &condition.type_);
    // Isolation is the purpose of a drill. A copy of the volumes may be meant to take over.
    let is_intended = matches!(condition.reason.as_str(), "Drill" | "Isolated")
        && problems(picture).any(|it| it.reason == "Drill");

    if effect == Effect::Notice {
        Severity::Notice
    } else if (row.is_minor && !stalls) || is_intended || condition.status != row.bad {
        Severity::Warning
    } else {
        Severity::Fault
    }
}

/// The remedy beside the one in the message.
fn fix(kind: &str, reason: &str) -> &'static str {
    match kind {
        _ if table::ends_by_itself(reason) => "wait; this ends by itself",
        _ if kind == "Isolated" || reason == "Isolated" => {
            "none if this cluster is a test; take over only if the original is permanently gone"
        }
        "Available" => {
            "follow the advice in the message, or restore a majority of the members: `kubectl xmpp status NAME` shows which ones are missing"
        }
        "CertificatesReady" => {
            "fix the object referenced by spec.tls or spec.clients.clientCA; the change takes effect immediately"
        }
        "BridgesReady" => {
            "fix the bridge or its Secret; to find the Secret, run `kubectl xmpp bridge secret NAME \
         <bridge>`"
        }
        "UsersReady" => "fix the usersFrom Secret; the change takes effect immediately",
        "RouteReady" => "fix spec.clients.webSocket, or the Secret or Gateway that it names",
        "Conflict" => "stop the program named in the message from modifying the object",
        "VolumesReady" => "fix the PersistentVolumeClaim or its StorageClass",
        "MembersSpread" => "move a member to another Kubernetes node",
        "DnsPublished" => {
            "add the records in status.dns.zone to your DNS zone; to list them, run `kubectl get xmc \
         NAME -o jsonpath='{.status.dns.zone}'`"
        }
        "Reconciled" => "fix the object named in the message; the operator retries automatically",
        "BackupsReady" => {
            "fix the problem described in the message, then start a backup: `kubectl xmpp backup add`"
        }
        "BackupsVerified" => {
            "fix the problem described in the message: delete a damaged file if it is in a bucket, and \
             set spec.backup.verify.identityRef if a backup has no checksums; then run \
             `kubectl xmpp backup add`, and after that \
             `kubectl create job NAME-verify-now --from=cronjob/NAME-verify`"
        }
        "ErasurePending" => "to keep the data, revert the edit",
        "Ready" => "`kubectl xmpp plan NAME` shows what the operator is waiting for",
        "RecordsRestored" | "SecretsRestored" => "follow the advice in the message",
        "Restored" if reason == "HasData" => "if no restore is intended, remove spec.restoreFrom",
        _ => "fix the problem described in the message; the operator retries automatically",
    }
}
