//! Sends the leader the requests that add, change and remove bridges.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use jiff::Timestamp;
use xmpp_node_api::admin::{AdminError, ErrorCode, Request, Response, call};
use xmpp_node_api::status::NodeStatus;
use xmpp_node_client::admin::ClientError;

use super::Pass;
use crate::api::NewEvent;
use crate::crd::XmppCluster;
use crate::reconcile::memory::Remembered;
use crate::reconcile::{ReconcileContext, ReconcileError, Reconciler, Result};
use crate::settings::bridges::{Wanted, changes};

impl Reconciler {
    /// *Writes.* Makes the cluster's bridges the wanted ones, and notes their generations.
    pub(super) async fn send_bridges(
        &self,
        ctx: &ReconcileContext<'_>,
        pass: &mut Pass,
    ) -> Result<()> {
        let Some(leader) = ctx.started_leader() else {
            return Ok(());
        };
        let both = hash(&pass.wanted, leader);
        let known = |memory: &mut Remembered| memory.reconciled_bridges == Some(both);
        if self.memory.of(ctx.cluster, known) {
            pass.is_applied = true;
            return Ok(());
        }

        // The hash does not cover what this step changes, so an edit that is reverted at once would
        // look as if nothing had changed.
        self.memory
            .of(ctx.cluster, |memory| memory.reconciled_bridges = None);
        let held = ctx
            .request(&leader.name, call::ListBridges { reveal: true })
            .await?;
        let changes = changes(&pass.wanted, &held, &rotating(ctx.resource), ctx.now);
        // A leader that is still replaying its log shows secrets that it has long replaced.
        if changes.replaces && !leader.ready.ok {
            return Ok(());
        }

        for request in &changes.requests {
            self.send_bridge(ctx, leader, request, pass).await?;
        }
        pass.is_applied = true;

        for (name, generation) in changes.generations {
            pass.holder(&name).generation = Some(generation);
            pass.wanted
                .entry(name)
                .and_modify(|it| it.own_from = generation);
        }
        if changes.requests.is_empty() && changes.rotating.is_empty() {
            let both = hash(&pass.wanted, leader);
            self.memory
                .of(ctx.cluster, |memory| memory.reconciled_bridges = Some(both));
        }
        pass.result.rotating = changes.rotating;
        Ok(())
    }

    async fn send_bridge(
        &self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        request: &Request,
        pass: &mut Pass,
    ) -> Result<()> {
        let name = bridge_of(request);
        let Err(failure) = ctx.ask(&leader.name, request).await else {
            pass.result.changed = true;
            self.access
                .publish(ctx.resource, event_of(request.name(), name))
                .await;
            return Ok(());
        };

        // What an application asks for must not fail the cluster's reconciliation.
        let is_asked =
            pass.is_of_namespace(&name) && !matches!(request, Request::RemoveBridge { .. });
        match &failure {
            ReconcileError::Member {
                error: ClientError::Refused(error),
                ..
            } if is_of_bridge(error) || (is_asked && !failure.is_race()) => {
                pass.fault(&name, ("ClusterRefused", error.to_string()));
                Ok(())
            }
            _ => Err(failure),
        }
    }
}

async fn send(run: &mut Run<'_>, request: &Request, pass: &mut Pass) -> Result<()> {
    let name = bridge_of(request);
    let failure = match run.ctx.ask(&run.leader.name, request).await {
        Err(failure) => failure,
        Ok(response) => {
            // The next reconciliation may be unable to read the secret, and must not doubt it.
            if let Response::Bridge(bridge) = response
                && let Some(new) = bridge.secrets.last()
            {
                let own = pass.holder(&name).generation.get_or_insert(new.generation);
                *own = new.generation.min(*own);
            }
            run.changed = true;
            run.events.push(event_of(request.name(), name));
            return Ok(());
        }
    };

    // What an application asks for must not fail the cluster's reconciliation.
    let is_asked = pass.is_of_namespace(&name) && !matches!(request, Request::RemoveBridge { .. });
    match &failure {
        ReconcileError::Member {
            error: ClientError::Refused(error),
            ..
        } if is_of_bridge(error) || (is_asked && !failure.is_race()) => {
            pass.fault(&name, ("ClusterRefused", error.to_string()));
            Ok(())
        }
        _ => Err(failure),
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
