//! The step *apply*: brings the cluster's objects into the state that was built, the StatefulSet
//! included. No other step writes a StatefulSet, except that *retain* corrects its owners.
//!
//! An object that the API server refuses, or that another program keeps changing, holds back only
//! what depends on it.

use tokio::time::Instant;
use xmpp_node_api::shell::word;

use super::conflicts::defers_to_other_operator;
use crate::api::{ApiError, Object, is_applied};
use crate::model::Conflict;
use crate::model::cluster::Cluster;
use crate::plan::update;
use crate::reconcile::{ReconcileContext, Reconciler, Result};

/// The objects after this step.
#[derive(Default)]
pub(in crate::reconcile) struct Applied {
    /// An object was changed on which the plan was based.
    pub(in crate::reconcile) changed: bool,
    /// Kubernetes' controllers will create, remove or outdate pods because of such a change.
    pub(in crate::reconcile) affects_pods: bool,
    /// Why the API server refuses objects: for each a reason in one word, and a message.
    pub(in crate::reconcile) refusals: Vec<(String, String)>,
    /// Objects that other programs keep changing.
    pub(in crate::reconcile) conflicts: Vec<Conflict>,
}

impl Reconciler {
    /// *Writes.* Applies the objects that differ from those that were built.
    pub(in crate::reconcile) async fn apply(
        &self,
        ctx: &ReconcileContext<'_>,
        objects: &[Object],
    ) -> Result<Applied> {
        let mut applied = Applied::default();
        let conflicts = || {
            self.memory.of(ctx.cluster, |memory| {
                memory.writes.conflicts(Instant::now())
            })
        };
        let defers = defers_to_other_operator(ctx.cluster, &conflicts());

        let mut incomplete = false;
        for object in objects {
            let kind = object.kind();
            // Pods mount ConfigMaps and Secrets, which must be the right ones.
            if (kind == "StatefulSet" && incomplete) || (kind != "StatefulSet" && defers) {
                continue;
            }

            let name = object.name();
            let found = ctx.observed.object(kind, name);
            if found.is_some_and(|found| is_applied(object, found)) {
                continue;
            }

            match self.write_object(ctx.cluster, object, found).await {
                Ok(changed) => {
                    applied.changed |= changed;
                    applied.affects_pods |= changed
                        && kind == "StatefulSet"
                        && !found.is_some_and(|found| update::has_same_pods(object, found));
                }
                Err(error) if error.is_refusal() => {
                    incomplete |= matches!(kind, "ConfigMap" | "Secret");
                    applied.refusals.push(refusal(ctx.cluster, name, &error));
                }
                Err(error) => return Err(error.into()),
            }
        }

        applied.conflicts = conflicts();
        Ok(applied)
    }

    /// *Writes.* Applies an object that is not as wanted, unless another program keeps undoing
    /// that. Returns whether the object has changed.
    pub(in crate::reconcile) async fn write_object(
        &self,
        cluster: &Cluster,
        object: &Object,
        found: Option<&Object>,
    ) -> Result<bool, ApiError> {
        let may_write = self.memory.of(cluster, |memory| {
            memory.writes.may_write(object, found, Instant::now())
        });
        if !may_write {
            return Ok(false);
        }

        let result = self.access.apply(object, found).await;
        if result.is_err() {
            self.forget_writes(cluster, object);
        }
        result
    }

    /// Notes that no other program is the reason why an object needs another write: the last one
    /// has failed, or the operator itself has deleted the object.
    pub(in crate::reconcile) fn forget_writes(&self, cluster: &Cluster, object: &Object) {
        self.memory
            .of(cluster, |memory| memory.writes.forget(object));
    }

    /// *Writes.* Renews the certificates of a paused cluster. Members whose certificates have
    /// expired could not connect to each other.
    pub(in crate::reconcile) async fn renew_certificates(
        &self,
        ctx: &ReconcileContext<'_>,
        renewed: &[Object],
    ) -> Result<()> {
        let names = &ctx.cluster.names;
        for name in [
            names.node_certificates(),
            names.certificate(),
            names.backup_certificate(),
        ] {
            let mut renewed = renewed.iter();
            let due = renewed.find(|one| one.name() == name);
            if let (Some(secret), Some(found)) = (due, ctx.observed.object("Secret", &name)) {
                self.access.apply(secret, Some(found)).await?;
            }
        }
        Ok(())
    }
}

/// The reason and the message for the refusal of the object `name`.
fn refusal(cluster: &Cluster, name: &str, error: &ApiError) -> (String, String) {
    let mut message = error.to_string();
    // The operator does not replace a load balancer by itself: no revert would restore its address.
    if message.contains("spec.loadBalancerClass") {
        message = format!(
            "{message}: revert loadBalancerClass in spec.expose, or replace the load balancer and \
             its address with `kubectl delete service {name} -n {}`",
            word(&cluster.names.namespace),
            name = word(name)
        );
    } else if message.contains(".nodePort") {
        message += ": choose another number in the nodePorts of spec.expose";
    }
    (error.reason().to_owned(), message)
}
