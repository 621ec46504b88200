//! The status of an `XmppBridge`, and what its cluster's status says about it. Pure.

use std::collections::BTreeSet;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::refusals::Refused;
use crate::crd::status::BridgeStatus;
use crate::crd::{RefusedBridge, XmppBridge, XmppBridgeStatus, XmppClusterSpec};
use crate::model::condition::summary::{DERIVED, Mode, is_timed};
use crate::model::condition::{Conditions, Subject};
use crate::model::{Problem, Verdict};

/// The type of the cluster's condition.
pub const CONDITION: &str = "BridgeResourcesReady";

/// What there is to say about a cluster's `XmppBridge`s. None of it affects the cluster's `Ready`.
#[derive(Clone, Debug, Default)]
pub struct ClaimFindings {
    /// The bridges of namespaces.
    pub bridges: Vec<BridgeStatus>,
    /// Claims of allowed namespaces that did not get their names.
    pub refused: Vec<RefusedBridge>,
    /// The names in `spec.bridges` that namespaces hold.
    pub moved: BTreeSet<String>,
    /// The condition, if the spec has `bridgeResources`.
    pub verdict: Option<Verdict>,
    /// A request has failed or was put off, and no watch will tell when to try again.
    pub is_unfinished: bool,
    /// The grace period of a claim's problem is running.
    pub is_timed: bool,
}

impl ClaimFindings {
    /// Adapts the statuses of claims to a hibernated cluster, and notes their grace periods.
    pub fn conclude(
        &mut self,
        spec: &XmppClusterSpec,
        statuses: &mut [(&XmppBridge, XmppBridgeStatus)],
        now: Timestamp,
    ) {
        for (claim, status) in statuses {
            if spec.hibernated {
                let mut conditions = begin(claim, now);
                let found = status.conditions.iter();
                for condition in found.filter(|it| !DERIVED.contains(&it.type_.as_str())) {
                    conditions.keep(condition.clone());
                }
                status.conditions = conditions.finish(Mode::Hibernated, |_| true);
            }
            self.is_timed |= is_timed(Subject::Bridge, &status.conditions);
        }
    }
}

/// The cluster's condition. `trouble` says why an allowed namespace cannot be read.
pub fn verdict(
    spec: &XmppClusterSpec,
    bridges: &[BridgeStatus],
    trouble: Option<&Problem>,
) -> Option<Verdict> {
    let assigned = spec.bridge_resources.as_ref()?.assignments.iter();
    let unused = assigned.filter(|it| bridges.iter().all(|bridge| bridge.name != it.name));
    let unused: Vec<String> = unused
        .map(|it| format!("{}/{}", it.namespace, it.name))
        .collect();

    let good = "the operator serves the XmppBridges of all allowed namespaces";
    let (reason, message) = match trouble {
        Some(trouble) => (trouble.reason, trouble.message.clone()),
        None if unused.is_empty() => ("Served", good.to_owned()),
        None => (
            "Served",
            format!("{good}; assigned but not in use: {}", unused.join(", ")),
        ),
    };
    Some(Verdict {
        kind: CONDITION,
        holds: Some(trouble.is_none()),
        reason: reason.to_owned(),
        message,
    })
}

/// The status of a claim that is refused or cannot be decided. It tells nothing about the bridge of
/// that name, which may be another namespace's.
pub fn without_bridge(claim: &XmppBridge, why: &Problem, now: Timestamp) -> XmppBridgeStatus {
    XmppBridgeStatus {
        observed_generation: claim.metadata.generation,
        conditions: conditions(claim, &[("Ready", why.reason, &why.message)], now),
        ..XmppBridgeStatus::default()
    }
}

/// The status of a claim that holds its name.
pub fn with_bridge(
    claim: &XmppBridge,
    (bridge, domain): (&BridgeStatus, &str),
    problem: Option<&Problem>,
    refused: Option<&Refused>,
    now: Timestamp,
) -> XmppBridgeStatus {
    let accepted = format!(
        "the bridge can connect with the settings in Secret {}",
        bridge.secret_name
    );
    let ready = problem.map_or(("Accepted", accepted), |it| (it.reason, it.message.clone()));

    let connected = match (&bridge.registered_on, refused) {
        _ if ready.0 == CLUSTER_UNAVAILABLE => ready.clone(),
        (Some(member), None) => ("Registered", format!("connected to {member}")),
        (Some(member), Some(other)) => (
            "Registered",
            format!(
                "connected to {member}; another connection is {}",
                other.message
            ),
        ),
        (None, Some(refused)) => (refused.reason, refused.message.clone()),
        (None, None) => ("NotConnected", "the bridge is not connected".to_owned()),
    };

    let found = [
        ("Ready", ready.0, &*ready.1),
        ("Connected", connected.0, &*connected.1),
    ];
    XmppBridgeStatus {
        observed_generation: claim.metadata.generation,
        conditions: conditions(claim, &found, now),
        address: Some(format!("{}.{domain}", bridge.name)),
        secret_name: Some(bridge.secret_name.clone()),
        connections: bridge.connections,
        rotating_since: bridge.rotating_since.clone(),
    }
}

/// `found` has the type, the reason and the message of each condition.
fn conditions(claim: &XmppBridge, found: &[(&str, &str, &str)], now: Timestamp) -> Vec<Condition> {
    let mut conditions = begin(claim, now);
    for (kind, reason, message) in found {
        let holds = match *reason {
            "Accepted" | "Registered" => Some(true),
            CLUSTER_PAUSED | CLUSTER_UNAVAILABLE => None,
            _ => Some(false),
        };
        conditions.set(kind, holds, reason, message);
    }

    let is_paused = found.iter().any(|(_, reason, _)| *reason == CLUSTER_PAUSED);
    let mode = if is_paused {
        Mode::Paused
    } else {
        Mode::Running
    };
    conditions.finish(mode, |_| true)
}

fn begin(claim: &XmppBridge, now: Timestamp) -> Conditions<'_> {
    let status = claim.status.as_ref();
    let observed = status.filter(|it| it.observed_generation.is_some());
    let before = observed
        .map(|it| it.conditions.as_slice())
        .unwrap_or_default();
    Conditions::new(Subject::Bridge, claim.metadata.generation, before, now)
}

/// Reason of a claim whose cluster is paused.
pub const CLUSTER_PAUSED: &str = "ClusterPaused";
/// Reason of a claim whose cluster has no leader.
pub const CLUSTER_UNAVAILABLE: &str = "ClusterUnavailable";
