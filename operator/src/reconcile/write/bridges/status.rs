//! Writes the status of each `XmppBridge`, and collects what the cluster's status says about them.

use tracing::info;

use super::Pass;
use super::claims::{NOT_WRITTEN, Namespaces};
use crate::crd::status::BridgeStatus;
use crate::crd::{RefusedBridge, XmppBridge, XmppBridgeStatus};
use crate::model::Problem;
use crate::model::names;
use crate::reconcile::{ReconcileContext, Reconciler};
use crate::report::claims::{self, CLUSTER_UNAVAILABLE, ClaimFindings};
use crate::report::{bridge_status, refusals};
use crate::settings::bridges::holders::Decision;

impl Reconciler {
    /// *Writes.* Updates the statuses that have changed.
    pub(super) async fn report_claims(
        &self,
        ctx: &ReconcileContext<'_>,
        read: &Namespaces,
        decision: &Decision<'_>,
        pass: &Pass,
    ) -> ClaimFindings {
        let (mut found, mut statuses) = findings(ctx, read, decision, pass);
        statuses.retain(|(claim, status)| claim.status.as_ref() != Some(status));
        found.is_unfinished |= statuses.len() > MAX_WRITES;
        statuses.truncate(MAX_WRITES);

        for (claim, status) in statuses {
            if let Err(error) = self.access.write_bridge_status(claim, &status).await {
                info!(
                    namespace = claim.key().0,
                    %error,
                    "cannot update the XmppBridge status"
                );
                found.is_unfinished = true;
            }
        }
        found
    }
}

fn findings<'a>(
    ctx: &ReconcileContext<'_>,
    read: &'a Namespaces,
    decision: &Decision<'a>,
    pass: &Pass,
) -> (ClaimFindings, Vec<(&'a XmppBridge, XmppBridgeStatus)>) {
    let spec = &ctx.cluster.spec;
    let leader = ctx.started_leader();
    let nodes = ctx.view.statuses();
    let unavailable =
        "the cluster has no ready leader, so changes wait: see the XmppCluster's status";
    let unavailable = (!pass.is_applied).then(|| Problem::new(CLUSTER_UNAVAILABLE, unavailable));

    let mut found = ClaimFindings::default();
    let mut statuses = Vec::new();
    for (name, holder) in pass
        .holders
        .names
        .iter()
        .filter(|it| it.1.namespace.is_some())
    {
        if spec.bridges.iter().any(|it| it.name == *name) {
            found.moved.insert(name.clone());
        }
        if holder.unused_since.is_some() {
            continue;
        }

        // Until a new holder's secret is in place, the members report the previous holder's bridge.
        let leader = leader.filter(|node| {
            let known = node.bridges.iter().find(|it| it.name == *name);
            let newest = known.and_then(|it| it.secret_generations.last().copied());
            holder.generation.is_some() && newest >= holder.generation
        });
        let refused = leader.and_then(|_| refusals::of_claim(name, &nodes, leader, ctx.now));
        let problem = pass.problems.get(name);
        let error = problem
            .map(|it| &it.message)
            .or_else(|| Some(&refused.as_ref()?.message));
        let bridge = BridgeStatus {
            namespace: holder.namespace.clone(),
            secret_name: names::binding(name),
            rotating_since: pass.result.rotating.get(name).map(ToString::to_string),
            last_error: error.cloned(),
            ..bridge_status(name, leader)
        };

        if let Some(claim) = decision.granted.iter().find(|it| it.key().1 == name) {
            let about = (&bridge, spec.domain.as_str());
            let problem = problem.or(unavailable.as_ref());
            let status = claims::with_bridge(claim, about, problem, refused.as_ref(), ctx.now);
            statuses.push((*claim, status));
        }
        found.is_unfinished |= problem.is_some_and(|it| it.reason == NOT_WRITTEN);
        found.bridges.push(bridge);
    }

    for (claim, why) in &decision.refused {
        statuses.push((*claim, claims::without_bridge(claim, why, ctx.now)));
        let (namespace, name) = claim.key();
        if read.allowed.contains(namespace) && found.refused.len() < MAX_LISTED {
            found.refused.push(RefusedBridge {
                namespace: namespace.to_owned(),
                name: name.to_owned(),
                message: why.message.clone(),
            });
        }
    }

    for (claim, why) in &read.unserved {
        statuses.push((claim, claims::without_bridge(claim, why, ctx.now)));
    }

    found.verdict = claims::verdict(spec, &found.bridges, read.trouble.as_ref());
    found.is_unfinished |= read.trouble.is_some();
    found.conclude(spec, &mut statuses, ctx.now);
    (found, statuses)
}

/// Most statuses written in one reconciliation, so that many claims do not delay its other steps.
const MAX_WRITES: usize = 64;
/// Most refused claims in the cluster's status.
const MAX_LISTED: usize = 16;
