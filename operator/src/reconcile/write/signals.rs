//! Asks members to hold logins, or to wait for each other at their start.
//!
//! Each request is a key in the ConfigMap of their configuration. That is applied before the
//! StatefulSet, and only its configuration files restart pods.
//!
//! | Key | Added | Removed |
//! |---|---|---|
//! | [`HOLD_LOGINS`] | before a backup is restored, or members start on other volumes | when the present credentials are applied |
//! | [`START_TOGETHER`] | before the operator starts all members, or they start on other volumes | when there is a leader |

use serde_json::json;
use xmpp_node_api::wire_text::{HOLD_LOGINS, START_TOGETHER};

use crate::api::Object;
use crate::build::parts;
use crate::members::view::Pod;
use crate::model::{Plan, Record, Step, Waiting};
use crate::reconcile::align::timeline::RecordState;
use crate::reconcile::{Done, ReconcileContext, Reconciler, Result};
use crate::settings::records::TIMELINE;

/// *Pure.* Adds the requests to the built ConfigMap.
pub(super) fn add(ctx: &ReconcileContext<'_>, objects: &mut [Object]) {
    let name = ctx.cluster.names.config();
    let is_config = |it: &&mut Object| it.kind() == "ConfigMap" && it.name() == name;
    let Some(map) = objects.iter_mut().find(is_config) else {
        return;
    };

    let mut files = map.config_map_data().cloned().unwrap_or_default();
    if needs_hold(ctx) {
        files.insert(HOLD_LOGINS.to_owned(), "true".to_owned());
    }
    files.extend(joint_start(ctx).map(|it| (START_TOGETHER.to_owned(), it)));
    *map = parts::config_map(map.meta().clone(), files);
}

/// *Pure.* Keeps the data of a backup from members that would admit its credentials, and the
/// cluster from becoming ready before logins work.
pub(in crate::reconcile) fn guard(ctx: &ReconcileContext<'_>, plan: Plan) -> Plan {
    let is_held = needs_hold(ctx);
    let holds = |pod: &str| ctx.view.named(pod).and_then(Pod::holds_logins);
    let mut pods = ctx.view.pods.iter();
    let holding = pods.find(|it| it.holds_logins() == Some(true));

    let why = match (&plan.step, holding) {
        (Step::Restore { pod }, _) if holds(pod) != Some(true) => {
            format!("the backup is restored once {pod} holds logins")
        }
        (Step::Join { pod, .. } | Step::Serve { pod, .. }, _)
            if is_held && holds(pod) != Some(true) =>
        {
            HELD.to_owned()
        }
        (Step::Rest, _) if is_held => HELD.to_owned(),
        (Step::Wait(Waiting::Paused), Some(_)) if is_held => {
            format!("{HELD_WHILE_PAUSED}; {}", plan.why)
        }
        (Step::Rest | Step::Wait(Waiting::Paused), Some(pod)) => format!(
            "{} holds logins until its kubelet has updated the ConfigMap {}",
            pod.name,
            ctx.cluster.names.config()
        ),
        _ => return plan,
    };

    Plan {
        step: Step::Wait(Waiting::Restore),
        why: why.into(),
        ..plan
    }
}

impl Reconciler {
    /// *Writes.* Ends the hold if `done`, the result of bridges and settings, shows that nothing is
    /// left to apply. Otherwise it hurries the kubelets of members that have yet to follow.
    pub(super) async fn follow_hold(
        &self,
        ctx: &ReconcileContext<'_>,
        done: &mut Done,
    ) -> Result<()> {
        let namespace = ctx.cluster.names.namespace.as_str();
        let requesting = config(ctx).filter(|it| it.text(HOLD_LOGINS).is_some());

        if let Some(map) = requesting.filter(|_| are_credentials_applied(ctx, done)) {
            let what = ("ConfigMap", namespace, map.name());
            let patch = json!({ "data": { HOLD_LOGINS: null } });
            self.access.patch(what, map.uid(), patch).await?;
            done.applied.changed = true;
            return Ok(());
        }

        // A member that has data begins no hold.
        let lags = |pod: &&Pod| match requesting {
            Some(_) => pod.holds_logins() == Some(false) && pod.is_empty(),
            None => pod.holds_logins() == Some(true),
        };
        for pod in ctx.view.pods.iter().filter(lags) {
            self.access
                .refresh_mounts(namespace, &pod.name, &pod.uid, ctx.now)
                .await?;
        }
        Ok(())
    }
}

/// A faulty entry of the spec does not prolong the hold, which would lock out all others. A missing
/// Secret of users does, because it may just not have been restored yet.
fn are_credentials_applied(ctx: &ReconcileContext<'_>, done: &Done) -> bool {
    let has_compared = matches!(ctx.records, RecordState::Local | RecordState::Replicated)
        && ctx.started_leader().is_some()
        && !ctx.awaits_secrets();
    let has_changed = done.bridges.changed || done.settings.changed;

    has_compared && !has_changed && done.refused.is_none() && !done.settings.users.is_blocked()
}

fn needs_hold(ctx: &ReconcileContext<'_>) -> bool {
    let restores =
        matches!(ctx.view.record, Record::New(_)) && ctx.cluster.spec.restore_from.is_some();
    restores || starts_on_other_volumes(ctx) || requested(ctx, HOLD_LOGINS).is_some()
}

/// The name of the start that is due or under way. A member waits only once for each name.
fn joint_start(ctx: &ReconcileContext<'_>) -> Option<String> {
    let view = &ctx.view;
    let has_several = view.pods_for_all_volumes().max(view.desired) > 1;
    if !has_several || matches!(view.record, Record::New(_)) || view.group().is_some() {
        return None;
    }

    // After a crash, the StatefulSet keeps its replicas and its volumes.
    let begins = (view.replicas == 0 && is_down(ctx)) || starts_on_other_volumes(ctx);
    let under_way = requested(ctx, START_TOGETHER).map(str::to_owned);
    under_way.or_else(|| begins.then(|| ctx.now.to_string()))
}

/// Whether no member runs, and most PVCs are missing or were recreated, as from snapshots.
fn starts_on_other_volumes(ctx: &ReconcileContext<'_>) -> bool {
    let noted = ctx.noted(TIMELINE).unwrap_or_default().volumes;
    let volumes = ctx.view.volumes.iter();
    let kept = volumes.filter(|it| noted.values().any(|uid| *uid == it.uid));

    // The note may still list the volumes of members that have left.
    let members = usize::try_from(ctx.view.desired).map_or(0, |it| it.min(noted.len()));
    // Without the record, nothing tells where the volumes come from.
    is_down(ctx) && (ctx.view.record == Record::Lost || 2 * kept.count() < members)
}

fn is_down(ctx: &ReconcileContext<'_>) -> bool {
    ctx.view.pods.iter().all(|it| !it.running)
}

fn requested<'a>(ctx: &'a ReconcileContext<'_>, key: &str) -> Option<&'a str> {
    config(ctx)?.text(key)
}

fn config<'a>(ctx: &'a ReconcileContext<'_>) -> Option<&'a Object> {
    ctx.observed
        .object("ConfigMap", &ctx.cluster.names.config())
}

const HELD: &str = "logins are held until the present credentials are applied to the restored \
     data; if this lasts, see the conditions UsersReady and Reconciled";
const HELD_WHILE_PAUSED: &str = "logins are held until the restore is complete";
