//! The status of an `XmppBridge`, and what its cluster's status says about it. Pure.

use std::collections::BTreeSet;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

use super::refusals::Refused;
use crate::crd::status::BridgeStatus;
use crate::crd::{RefusedBridge, XmppBridge, XmppBridgeStatus, XmppClusterSpec};
use crate::model::Verdict;
use crate::settings::bridges::holders::Refusal;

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
}

/// The cluster's condition. `trouble` says why an allowed namespace cannot be read.
#[must_use]
pub fn verdict(
    spec: &XmppClusterSpec,
    bridges: &[BridgeStatus],
    trouble: Option<&Refusal>,
) -> Option<Verdict> {
    let assigned = spec.bridge_resources.as_ref()?.assignments.iter();
    let unused = assigned.filter(|it| bridges.iter().all(|bridge| bridge.name != it.name));
    let unused: Vec<String> = unused
        .map(|it| format!("{}/{}", it.namespace, it.name))
        .collect();

    let good = "the operator serves the XmppBridges of all allowed namespaces";
    let (reason, message) = match trouble {
        Some(trouble) => trouble.clone(),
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
#[must_use]
pub fn without_bridge(claim: &XmppBridge, why: &Refusal, now: Timestamp) -> XmppBridgeStatus {
    XmppBridgeStatus {
        observed_generation: claim.metadata.generation,
        conditions: vec![condition(claim, "Ready", why, now)],
        ..XmppBridgeStatus::default()
    }
}

/// The status of a claim that holds its name.
#[must_use]
pub fn with_bridge(
    claim: &XmppBridge,
    (bridge, domain): (&BridgeStatus, &str),
    problem: Option<&Refusal>,
    refused: Option<&Refused>,
    now: Timestamp,
) -> XmppBridgeStatus {
    let accepted = format!(
        "the bridge can connect with the settings in Secret {}",
        bridge.secret_name
    );
    let accepted = ("Accepted", accepted);
    let ready = problem.unwrap_or(&accepted);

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

    XmppBridgeStatus {
        observed_generation: claim.metadata.generation,
        conditions: vec![
            condition(claim, "Ready", ready, now),
            condition(claim, "Connected", &connected, now),
        ],
        address: Some(format!("{}.{domain}", bridge.name)),
        secret_name: Some(bridge.secret_name.clone()),
        connections: bridge.connections,
        rotating_since: bridge.rotating_since.clone(),
    }
}

fn condition(
    claim: &XmppBridge,
    kind: &str,
    (reason, message): &Refusal,
    now: Timestamp,
) -> Condition {
    let status = match *reason {
        "Accepted" | "Registered" => "True",
        CLUSTER_PAUSED | CLUSTER_UNAVAILABLE => "Unknown",
        _ => "False",
    };
    let observed = claim
        .status
        .iter()
        .filter(|it| it.observed_generation.is_some());
    let mut before = observed.flat_map(|it| &it.conditions);
    let before = before.find(|it| it.type_ == kind && it.status == status);

    Condition {
        type_: kind.to_owned(),
        status: status.to_owned(),
        reason: (*reason).to_owned(),
        message: message.clone(),
        observed_generation: claim.metadata.generation,
        last_transition_time: before.map_or(Time(now), |it| it.last_transition_time.clone()),
    }
}

/// Reason of a claim whose cluster is paused.
pub const CLUSTER_PAUSED: &str = "ClusterPaused";
/// Reason of a claim whose cluster has no leader.
pub const CLUSTER_UNAVAILABLE: &str = "ClusterUnavailable";
