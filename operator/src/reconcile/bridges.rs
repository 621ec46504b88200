//! The step *reconcile*, for bridges: brings the cluster's bridges in line with the spec.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use jiff::Timestamp;
use xmpp_node_api::admin::{AdminError, ErrorCode, Request, call};
use xmpp_node_api::status::NodeStatus;
use xmpp_node_client::admin::ClientError;

use super::memory::Remembered;
use super::{ReconcileContext, ReconcileError, Reconciler, Result};
use crate::api::NewEvent;
use crate::crd::XmppCluster;
use crate::keyring;
use crate::settings::bridges::{Wanted, changes};

/// The state of the cluster's bridges after this step.
#[derive(Default)]
pub(super) struct BridgesResult {
    /// Why the cluster cannot accept a bridge, by the bridge's name.
    pub(super) faults: BTreeMap<String, String>,
    /// Bridges with two accepted secrets, each with the time since when.
    pub(super) rotating: BTreeMap<String, Timestamp>,
    /// A bridge was added, changed or removed.
    pub(super) changed: bool,
}

impl Reconciler {
    /// *Writes.* Asks the leader to add, change or remove bridges until they are those of the spec, with their secrets.
    pub(super) async fn reconcile_bridges(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<BridgesResult> {
        let (wanted, faults) = wanted(ctx);
        let mut result = BridgesResult {
            faults,
            ..BridgesResult::default()
        };
        let Some(leader) = ctx.started_leader() else {
            return Ok(result);
        };
        let both = hash(&wanted, leader);
        let known = |memory: &mut Remembered| memory.reconciled_bridges == Some(both);
        if self.memory.of(ctx.cluster, known) {
            return Ok(result);
        }
        // The hash does not cover what this step changes, so an edit that is reverted at once would look as if nothing had changed.
        self.memory
            .of(ctx.cluster, |memory| memory.reconciled_bridges = None);

        let held = ctx
            .request(&leader.name, call::ListBridges { reveal: true })
            .await?;
        let changes = changes(&wanted, &held, &rotating(ctx.resource), ctx.now);
        result.rotating = changes.rotating;
        for request in changes.requests {
            let name = bridge_of(&request);
            match ctx.ask(&leader.name, &request).await {
                Ok(_) => {
                    result.changed = true;
                    let event = event_of(request.name(), name);
                    self.access.publish(ctx.resource, event).await;
                }
                Err(ReconcileError::Member {
                    error: ClientError::Refused(error),
                    ..
                }) if is_of_bridge(&error) => {
                    result.faults.insert(name, error.to_string());
                }
                Err(error) => return Err(error),
            }
        }
        if !result.changed && result.rotating.is_empty() && result.faults.is_empty() {
            let learn = |memory: &mut Remembered| memory.reconciled_bridges = Some(both);
            self.memory.of(ctx.cluster, learn);
        }
        Ok(result)
    }
}

/// The bridges of the spec, and the faults of those whose secret is not known.
fn wanted(ctx: &ReconcileContext<'_>) -> (BTreeMap<String, Wanted>, BTreeMap<String, String>) {
    let (mut wanted, mut faults) = (BTreeMap::new(), BTreeMap::new());
    for bridge in &ctx.cluster.spec.bridges {
        let name = &bridge.name;
        let secret = keyring::wanted_secret(ctx.cluster, &ctx.observed.secrets, name);
        let secret = secret.map_err(|fault| faults.insert(name.clone(), fault));
        let mut readings = secret.unwrap_or_default().into_iter();
        let bridge = Wanted {
            secret: readings.next(),
            other_readings: readings.collect(),
            limits: bridge.bounds(),
            shared: bridge.shared,
        };
        wanted.insert(name.clone(), bridge);
    }
    (wanted, faults)
}

/// A hash of the bridges in the spec and of those in the cluster, by which a reconciliation notices that neither has changed.
fn hash(wanted: &BTreeMap<String, Wanted>, leader: &NodeStatus) -> u64 {
    let mut hasher = DefaultHasher::new();
    wanted.hash(&mut hasher);
    for bridge in &leader.bridges {
        (&bridge.name, &bridge.secret_generations, bridge.shared).hash(&mut hasher);
    }
    hasher.finish()
}

/// Since when bridges have two accepted secrets, according to the last status.
fn rotating(resource: &XmppCluster) -> BTreeMap<String, Timestamp> {
    let bridges = resource.status.iter().flat_map(|status| &status.bridges);
    let since = bridges.filter_map(|bridge| {
        let since = bridge.rotating_since.as_ref()?.parse().ok()?;
        Some((bridge.name.clone(), since))
    });
    since.collect()
}

/// Whether an error concerns the bridge alone, and not the whole cluster.
fn is_of_bridge(error: &AdminError) -> bool {
    matches!(
        error.code,
        ErrorCode::Invalid
            | ErrorCode::BridgeExists
            | ErrorCode::UnknownBridge
            | ErrorCode::Conflict
    )
}

fn bridge_of(request: &Request) -> String {
    match request {
        Request::PutBridge { name, .. }
        | Request::RotateBridge { name, .. }
        | Request::RetireSecret { name, .. }
        | Request::LimitBridge { name, .. }
        | Request::ShareBridge { name, .. }
        | Request::RemoveBridge { name } => name.clone(),
        _ => String::new(),
    }
}

fn event_of(request: &str, bridge: String) -> NewEvent {
    let reason = match request {
        "put_bridge" => "BridgeAdded",
        "rotate_bridge" => "SecretRotated",
        "retire_secret" => "SecretRetired",
        "limit_bridge" => "BridgeLimited",
        "share_bridge" => "BridgeShared",
        _ => "BridgeRemoved",
    };
    NewEvent {
        warning: false,
        reason: reason.to_owned(),
        note: format!("bridge {bridge}: {request}"),
        subject: bridge,
    }
}
