//! The step *reconcile*, for bridges: brings the cluster's bridges in line with `spec.bridges` and
//! with the `XmppBridge`s that refer to it.
//!
//! The [holders](crate::settings::bridges::holders) are recorded before any Secret or request
//! depends on them, so a reconciliation may end after any write.

mod bindings;
mod claims;
mod moving;
mod postponed;
mod requests;
mod revocation;
mod rotations;
mod status;
mod unclaimed;

use std::collections::BTreeMap;

use jiff::Timestamp;

use self::claims::{NOT_WRITTEN, Namespaces};
use self::requests::Requests;
use self::revocation::Revoked;
use super::settings::Driver;
use crate::crd::{BridgeLimitsSpec, XmppBridge};
use crate::keyring;
use crate::model::Problem;
use crate::reconcile::write::objects::retention::bridge_of;
use crate::reconcile::{Done, ReconcileContext, ReconcileError, Reconciler, Result};
use crate::report::claims::ClaimFindings;
use crate::settings::bridges::Desired;
use crate::settings::bridges::holders::{Holder, Holders};
use crate::settings::records::BRIDGES;

/// Most characters of a claim's problem. It may quote the claim, and goes into the cluster's
/// status.
const MAX_PROBLEM_CHARS: usize = 400;

/// The state of the cluster's bridges after this step.
#[derive(Default)]
pub(in crate::reconcile) struct BridgesResult {
    /// Why the cluster cannot accept a bridge of the spec, by the bridge's name.
    pub(in crate::reconcile) problems: BTreeMap<String, String>,
    /// Bridges with two accepted secrets, each with the time since when.
    pub(in crate::reconcile) rotating: BTreeMap<String, Timestamp>,
    /// The state of the `XmppBridge`s.
    pub(in crate::reconcile) claims: ClaimFindings,
    /// A revoked secret was discarded.
    pub(in crate::reconcile) changed: bool,
}

/// What the parts of this step hand to each other.
#[derive(Default)]
struct Pass {
    holders: Holders,
    /// The holders as the record has them.
    recorded: Holders,
    desired: BTreeMap<String, Desired>,
    /// The problems of the bridges that namespaces hold.
    problems: BTreeMap<String, Problem>,
    /// The leader has been sent all changes.
    is_applied: bool,
    result: BridgesResult,
}

impl Reconciler {
    /// *Writes.* Decides who holds each name, and adds, changes or removes bridges accordingly.
    pub(super) async fn reconcile_bridges(
        &self,
        ctx: &ReconcileContext<'_>,
        done: &mut Done,
    ) -> Result<BridgesResult> {
        let mut pass = Pass::new(ctx);

        // Without a record, a decision would not last. Such a cluster does not count as started.
        let read = match ctx
            .observed
            .object("ConfigMap", &ctx.cluster.names.record())
        {
            Some(_) => self.read_claims(ctx, &pass.holders).await,
            None => Namespaces::default(),
        };
        if ctx.awaits_records() || ctx.awaits_secrets() {
            return Ok(self.postpone_claims(ctx, &read).await);
        }

        pass.holders
            .recognize(&read.claims, |it| read.binding(it).is_some());
        let decision = pass.holders.decide(&read.spec(ctx), &read.claims, ctx.now);
        let revoked = revocation::revoked(ctx, &read, &decision.granted, &pass.holders);
        for name in revoked.keys() {
            let holder = pass.holder(name);
            holder.generation = None;
            holder.has_moved = false;
        }
        self.record_holders(ctx, &mut pass).await?;

        pass.want_those_of_spec(ctx);
        pass.keep_those_of_namespaces();
        for claim in &decision.granted {
            if !revoked.contains_key(claim.key().1) {
                self.want_claim(ctx, &read, claim, &mut pass).await;
            }
        }
        pass.desired.retain(|name, _| !revoked.contains_key(name));

        Driver::new(self, ctx, done)
            .drive(Some(Requests::new(&mut pass)))
            .await?;
        self.record_holders(ctx, &mut pass).await?;
        self.forget_claimed(ctx, &pass).await?;
        if pass.is_applied {
            self.discard_all(&revoked, &mut pass).await;
        }

        pass.result.claims = self.report_claims(ctx, &read, &decision, &pass).await;
        Ok(pass.result)
    }

    async fn record_holders(&self, ctx: &ReconcileContext<'_>, pass: &mut Pass) -> Result<()> {
        let is_needed = pass.holders.had_claims;
        if pass.holders == pass.recorded || !(is_needed || ctx.started_leader().is_some()) {
            return Ok(());
        }

        match self.write_note(ctx, BRIDGES, Some(&pass.holders)).await {
            // The bridges of the spec alone can do without the record.
            Err(ReconcileError::Api(error)) if error.is_refusal() && !is_needed => {}
            other => other?,
        }
        pass.recorded.clone_from(&pass.holders);
        Ok(())
    }

    async fn want_claim(
        &self,
        ctx: &ReconcileContext<'_>,
        read: &Namespaces,
        claim: &XmppBridge,
        pass: &mut Pass,
    ) {
        let (_, name) = claim.key();
        if let Some(gap) = &claim.spec.gap {
            // The bridge and its Secret stay as they are.
            return pass.problem(name, Problem::new(gap.reason, gap.message.clone()));
        }

        let interpretations = self.write_binding(ctx, read, claim, &pass.holders).await;
        if interpretations.is_ok() {
            // A Secret that has outlasted the backup wins at once, without an overlap.
            if read.binding(claim).is_some()
                && unclaimed::secret(ctx, name, &pass.holders).is_some()
            {
                pass.holder(name).generation = None;
            }

            let holder = pass.holder(name);
            holder.is_moving = false;
            holder.has_moved |= holder.moved_to == holder.namespace;
        }

        pass.want(
            name,
            interpretations,
            claim.spec.limits.as_ref(),
            claim.spec.shared,
        );
    }

    async fn discard_all(&self, revoked: &Revoked<'_>, pass: &mut Pass) {
        for (name, secrets) in revoked {
            let secrets = match secrets {
                Ok(secrets) => secrets,
                Err(advice) => {
                    pass.problem(name, Problem::new("SecretInvalid", advice.clone()));
                    continue;
                }
            };

            match self.discard(secrets).await {
                Ok(()) => {
                    let message = "the secret was revoked, and is being replaced".to_owned();
                    pass.problems
                        .insert(name.clone(), Problem::new("SecretRevoked", message));
                    pass.result.changed = true;
                }
                Err(message) => pass.problem(name, Problem::new(NOT_WRITTEN, message)),
            }
        }
    }
}

impl Pass {
    fn new(ctx: &ReconcileContext<'_>) -> Self {
        let recorded = ctx.noted(BRIDGES).unwrap_or_default();
        let mut holders = recorded.clone();

        // A name may have left the spec before it was recorded.
        let objects = ctx.observed.objects.values();
        let with_secret = objects.filter_map(|it| bridge_of(ctx.cluster, it));
        let reported = ctx.resource.status.iter().flat_map(|it| &it.bridges);
        let reported = reported.filter(|it| it.namespace.is_none());
        for name in with_secret.chain(reported.map(|it| it.name.as_str())) {
            holders.add_of_spec(name);
        }

        Self {
            holders,
            recorded,
            ..Self::default()
        }
    }

    fn want_those_of_spec(&mut self, ctx: &ReconcileContext<'_>) {
        let cluster = ctx.cluster;
        for bridge in &cluster.spec.bridges {
            let name = &bridge.name;
            match self.holder(name).namespace.clone() {
                None => {
                    let interpretations =
                        keyring::desired_secret(cluster, &ctx.observed.secrets, name);
                    let interpretations =
                        interpretations.map_err(|message| Problem::new("BridgeFaulty", message));
                    let desired =
                        self.want(name, interpretations, bridge.limits.as_ref(), bridge.shared);
                    desired.gateway = bridge.gateway;
                }
                Some(_) if cluster.spec.assignee(name).is_some() => {}
                Some(other) => {
                    let message = format!(
                        "bridge {name}: an XmppBridge in namespace {other} claimed this name first: \
                         remove it from spec.bridges, or take it over by assigning it to any other \
                         namespace in spec.bridgeResources.assignments"
                    );
                    self.result.problems.insert(name.clone(), message);
                }
            }
        }
    }

    /// Leaves the bridges of namespaces as they are, until their claims say more.
    fn keep_those_of_namespaces(&mut self) {
        for (name, holder) in &self.holders.names {
            if holder.namespace.is_some() && holder.unused_since.is_none() {
                let desired = Desired {
                    keeps_settings: true,
                    own_from: holder.generation.unwrap_or(u64::MAX),
                    ..Desired::default()
                };
                self.desired.insert(name.clone(), desired);
            }
        }
    }

    fn want(
        &mut self,
        name: &str,
        interpretations: Result<Vec<String>, Problem>,
        limits: Option<&BridgeLimitsSpec>,
        shared: bool,
    ) -> &mut Desired {
        let interpretations = interpretations.map_err(|problem| self.problem(name, problem));
        let mut interpretations = interpretations.unwrap_or_default().into_iter();
        let desired = Desired {
            secret: interpretations.next(),
            other_interpretations: interpretations.collect(),
            limits: limits.map(BridgeLimitsSpec::bounds).unwrap_or_default(),
            shared,
            gateway: false,
            keeps_settings: false,
            own_from: self.holder(name).generation.unwrap_or(u64::MAX),
        };
        let entry = self.desired.entry(name.to_owned()).or_default();
        *entry = desired;
        entry
    }

    /// Notes the first problem of a bridge, for whoever holds its name.
    fn problem(&mut self, name: &str, problem: Problem) {
        if self.is_of_namespace(name) {
            let message = problem.message.chars().take(MAX_PROBLEM_CHARS).collect();
            let problem = Problem { message, ..problem };
            self.problems.entry(name.to_owned()).or_insert(problem);
        } else {
            self.result
                .problems
                .entry(name.to_owned())
                .or_insert(problem.message);
        }
    }

    fn is_of_namespace(&self, name: &str) -> bool {
        let holder = self.holders.names.get(name);
        holder.is_some_and(|it| it.namespace.is_some())
    }

    fn holder(&mut self, name: &str) -> &mut Holder {
        self.holders.names.entry(name.to_owned()).or_default()
    }
}
