//! Sends the leader the requests that add, change and remove bridges.

use xmpp_admin::connection::ClientError;
use xmpp_node_api::admin::{AdminError, ErrorCode, Request, Response, call};
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

use super::Pass;
use super::rotations::{NOTE, Rotations};
use crate::api::NewEvent;
use crate::model::Problem;
use crate::reconcile::write::settings::{Results, Run, Setting, State, hash};
use crate::reconcile::{ReconcileContext, ReconcileError, Result};
use crate::settings::bridges::changes;

/// Makes the cluster's bridges the wanted ones, and notes their generations.
pub(super) struct Requests<'a> {
    pass: &'a mut Pass,
    is_postponed: bool,
}

impl<'a> Requests<'a> {
    pub(super) const fn new(pass: &'a mut Pass) -> Self {
        Self {
            pass,
            is_postponed: false,
        }
    }
}

impl Setting for Requests<'_> {
    const NAME: &'static str = "bridges";
    const LEVEL: Level = Level::OLDEST;

    fn inputs(&self, _: &ReconcileContext<'_>, _: &NodeStatus) -> Option<u64> {
        Some(hash(&self.pass.desired))
    }

    async fn apply(&mut self, run: &mut Run<'_>) -> Result<()> {
        let ctx = run.ctx;
        let pass = &mut *self.pass;
        let actual = run.request(call::ListBridges { reveal: true }).await?;
        let rotations = Rotations::known(ctx).of(&actual, ctx.now);
        let starts = rotations.starts();
        let changes = changes(&pass.desired, &actual, &starts, ctx.now);
        run.is_unfinished = !changes.requests.is_empty() || !changes.rotating.is_empty();

        // A leader that is still replaying its log shows secrets that it has long replaced.
        if changes.replaces && !run.leader.ready.ok {
            self.is_postponed = true;
            run.is_unfinished = true;
            return Ok(());
        }
        for request in &changes.requests {
            send(run, request, pass).await?;
        }

        for (name, generation) in changes.generations {
            let before = pass.holder(&name).generation.replace(generation);
            run.is_unfinished |= before != Some(generation);
        }
        pass.result.rotating = changes.rotating;
        if run.leader.ready.ok {
            run.note(NOTE, (!starts.is_empty()).then_some(&rotations))
                .await?;
        }
        Ok(())
    }

    fn report(self, ctx: &ReconcileContext<'_>, state: State<'_>, _: &mut Results) {
        self.pass.is_applied =
            matches!(state, State::Changed | State::Unchanged) && !self.is_postponed;
        if !self.pass.is_applied {
            self.pass.result.rotating = Rotations::known(ctx).starts();
        }
    }
}

async fn send(run: &mut Run<'_>, request: &Request, pass: &mut Pass) -> Result<()> {
    let name = bridge_of(request);

    if matches!(request, Request::SetGateway { .. })
        && let Err(problem) = run.require_level("spec.bridges[].gateway", Level::GATEWAYS)
    {
        pass.problem(&name, problem.at(&format!("bridge {name}")));
        return Ok(());
    }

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
            run.events.push(event_of(request, name));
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
            pass.problem(&name, Problem::new("ClusterRefused", error.to_string()));
            Ok(())
        }
        _ => Err(failure),
    }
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
        | Request::SetGateway { name, .. }
        | Request::RemoveBridge { name } => name.clone(),
        _ => String::new(),
    }
}

fn event_of(request: &Request, bridge: String) -> NewEvent {
    let reason = match request {
        Request::PutBridge { .. } => "BridgeAdded",
        Request::RotateBridge { .. } => "SecretRotated",
        Request::RetireSecret { .. } => "SecretRetired",
        Request::LimitBridge { .. } => "BridgeLimited",
        Request::ShareBridge { .. } => "BridgeShared",
        Request::SetGateway { .. } => "GatewayChanged",
        _ => "BridgeRemoved",
    };
    NewEvent {
        warning: false,
        reason: reason.to_owned(),
        note: format!("bridge {bridge}: {}", request.name()),
        subject: bridge,
    }
}
