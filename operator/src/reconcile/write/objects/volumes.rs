//! The step *grow*: brings claims and their template in line with the spec, and finds volumes that
//! are missing or differ from it.

use xmpp_node_api::shell::word;

use super::build::Built;
use crate::api::{ApiError, Object, hash, quantity, to_json};
use crate::build::volumes::{self, Desired, capacity, class, is_blank, request};
use crate::build::{self, ClaimTemplate};
use crate::crd::TemplateMetadata;
use crate::keyring;
use crate::members::view::View;
use crate::model::cluster::Cluster;
use crate::model::names::REPLACE;
use crate::model::{Problem, Record};
use crate::observe::Observed;
use crate::reconcile::{ReconcileContext, Reconciler, Result};

/// Annotation of the StatefulSet: the template of claims with which it was created. A webhook that
/// changes it would otherwise have it created again and again.
const CLAIMS: &str = "xmppcluster.dev/claims";
/// Reasons of a pod's trouble that concern its volume.
const WITHOUT_VOLUME: [&str; 2] = ["VolumePending", "VolumeLost"];

impl Reconciler {
    /// *Writes.* Requests the size of the spec for volumes that are smaller. Returns a claim that
    /// the API server does not let grow.
    pub(in crate::reconcile) async fn grow_volumes(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<Option<Problem>> {
        let spec = &ctx.cluster.spec;
        let namespace = &ctx.cluster.names.namespace;
        let claims = ctx.observed.claims.iter();
        let claims = claims.map(|claim| (Desired::of_members(spec), claim));

        let mut problem = None;
        for (desired, claim) in claims.chain(backup_claim(ctx)) {
            if !desired.resizes(claim) {
                continue;
            }
            let name = claim.name();
            match self.access.grow_claim(namespace, name, desired.size).await {
                Err(ApiError::Kube { error, .. }) if refuses(&error) => {
                    problem = problem.or_else(|| Some(refused(claim, &desired, &error)));
                }
                other => other?,
            }
        }
        Ok(problem)
    }

    /// *Writes.* Deletes what Kubernetes cannot change, so that it is created from the present
    /// spec: the StatefulSet, without its pods, for its template of claims, and claims that
    /// never got a volume. Returns whether the members' objects have changed.
    pub(in crate::reconcile) async fn renew_claims(
        &self,
        ctx: &ReconcileContext<'_>,
        built: &Built,
    ) -> Result<bool> {
        let cluster = ctx.cluster;
        let view = &ctx.view;
        let namespace = &cluster.names.namespace;

        if let Some((desired, claim)) = backup_claim(ctx)
            && is_blank(claim)
            && (desired.has_other_class(claim)
                || quantity(request(claim)) != quantity(desired.size))
        {
            self.access.delete_claim(namespace, claim).await?;
        }

        let Some(set) = ctx.observed.stateful_set(cluster) else {
            return Ok(false);
        };
        if set.is_terminating() {
            return Ok(true);
        }

        if is_template_outdated(cluster, &ctx.observed) {
            // The new StatefulSet has the replicas of the spec, and starts pods as this operator
            // does.
            let update_waits = matches!(built.update, Some(Some(_)));
            let may = view.replicas == view.desired && !update_waits;
            let Some(next) = next_stateful_set(ctx, built).filter(|_| may) else {
                return Ok(false);
            };

            self.access.check_replacement(&next, None).await?;
            self.forget_writes(cluster, set);
            self.access.orphan(namespace, set).await?;
            return Ok(true);
        }

        let mut changed = false;
        for pod in view.pods.iter().filter(|pod| pod.diagnosis.is_some()) {
            let name = cluster.names.claim(pod.ordinal);
            let mut claims = ctx.observed.claims.iter();
            let claim = claims.find(|it| it.name() == name && is_blank(it));
            if let Some(claim) = claim.filter(|it| it.created() < set.created()) {
                if self.check_restart(ctx, &pod.name).await?.is_some() {
                    continue;
                }
                self.access.delete_claim(namespace, claim).await?;
                self.access
                    .delete_pod(namespace, &pod.name, &pod.uid)
                    .await?;
                changed = true;
            }
        }
        Ok(changed)
    }
}

/// The StatefulSet that the next reconciliation would create, if it can build one. Without one,
/// nothing would replace a pod that ends.
fn next_stateful_set(ctx: &ReconcileContext<'_>, built: &Built) -> Option<Object> {
    let cluster = ctx.cluster;
    let observed = &ctx.observed;
    let can_build = built.refused.is_none()
        && ctx.view.record != Record::Lost
        && observed.cas(cluster).are_known()
        && !keyring::client_keys(cluster, &observed.secrets).lacking;

    let mut objects = built.objects.iter().filter(|_| can_build);
    let mut set = objects.find(|it| it.kind() == "StatefulSet")?.clone();
    let template = volumes::template(cluster, &observed.claims);
    set.set_claim_template(to_json(&build::claim(cluster, template)));
    Some(set)
}

fn backup_claim<'a>(ctx: &'a ReconcileContext<'_>) -> Option<(Desired<'a>, &'a Object)> {
    Desired::of_backups(&ctx.cluster.spec).zip(ctx.backup_jobs.claim.as_ref())
}

/// Whether a new member would get another claim than it should.
fn is_template_outdated(cluster: &Cluster, observed: &Observed) -> bool {
    let desired = volumes::template(cluster, &observed.claims);
    let differs = observed.claim_template(cluster).is_some_and(|found| {
        found.class != desired.class
            || found.metadata != desired.metadata
            || quantity(&found.size) != quantity(&desired.size)
    });
    differs && created_for(cluster, observed) != Some(describe(&desired))
}

/// The value of [`CLAIMS`] that the StatefulSet has, or gets when it is created.
fn created_for(cluster: &Cluster, observed: &Observed) -> Option<String> {
    let Some(set) = observed.stateful_set(cluster) else {
        return Some(describe(&volumes::template(cluster, &observed.claims)));
    };
    let noted = set.annotation(CLAIMS);
    noted.map(str::to_owned)
}

fn describe(template: &ClaimTemplate) -> String {
    let class = template.class.as_deref().unwrap_or_default();
    let volume = format!("{}/{class}", template.size);
    if template.metadata == TemplateMetadata::default() {
        volume
    } else {
        format!("{volume}/{}", hash(&to_json(&template.metadata)))
    }
}

/// *Pure.* Gives the StatefulSet the annotation [`CLAIMS`].
pub(in crate::reconcile) fn note_claim_template(
    ctx: &ReconcileContext<'_>,
    objects: &mut [Object],
) {
    if let Some(set) = objects.iter_mut().find(|it| it.kind() == "StatefulSet")
        && let Some(noted) = created_for(ctx.cluster, &ctx.observed)
    {
        set.annotate(CLAIMS, &noted);
    }
}

/// *Pure.* Finds a claim of a member that was deleted or has no volume, or whose class or size
/// differs from the spec.
pub(in crate::reconcile) fn problem(
    cluster: &Cluster,
    observed: &Observed,
    view: &View,
) -> Option<Problem> {
    let without = view.pods.iter().find_map(|pod| {
        let diagnosis = pod.diagnosis.as_ref()?;
        let mut reasons = WITHOUT_VOLUME.into_iter();
        let reason = reasons.find(|one| *one == diagnosis.reason)?;
        Some(Problem::new(reason, &diagnosis.message))
    });
    let desired = Desired::of_members(&cluster.spec);
    without
        .or_else(|| deleted(cluster, view))
        .or_else(|| other_class(cluster, observed))
        .or_else(|| {
            observed
                .claims
                .iter()
                .find_map(|it| desired.size_problem(it))
        })
}

/// *Pure.* The same for the claim for backups.
pub(in crate::reconcile) fn backup_problem(ctx: &ReconcileContext<'_>) -> Option<Problem> {
    let (desired, claim) = backup_claim(ctx)?;
    if !desired.has_other_class(claim) {
        return desired.size_problem(claim);
    }
    let message = format!(
        "claim {} has storage class {}, but spec.backup.volume.storageClassName is {}: the class of a claim \
         is immutable, so create another claim and set spec.backup.volume.claimName",
        claim.name(),
        class(claim).unwrap_or("(none)"),
        desired.class.unwrap_or_default(),
    );
    Some(Problem::new("StorageClassDiffers", message))
}

/// Volumes move to another class only on request: a mistyped class would cost the cluster a member.
fn other_class(cluster: &Cluster, observed: &Observed) -> Option<Problem> {
    let names = &cluster.names;
    let desired = Desired::of_members(&cluster.spec);
    let claims = observed.claims.iter();
    let claims = claims.filter(|it| capacity(it).is_some() && desired.has_other_class(it));
    let ordinals = claims.filter_map(|it| names.ordinal_of_claim(it.name()));
    let pods: Vec<String> = ordinals.map(|it| names.pod(it)).collect();
    if pods.is_empty() {
        return None;
    }

    let pods = pods.join(" ");
    let fix = if is_template_outdated(cluster, observed) {
        "new volumes will use the new class after any pending update (condition UpdateAvailable) or change \
         of spec.replicas has finished".to_owned()
    } else if cluster.spec.replicas == 1 {
        "the only member of a cluster cannot be replaced, so set spec.replicas to 3 first"
            .to_owned()
    } else {
        format!(
            "to replace the volumes one at a time, run `kubectl annotate pod {pods} -n {} \
             {REPLACE}=volume`",
            word(&names.namespace)
        )
    };

    let message = format!(
        "spec.storage.storageClassName is {}, and the volumes of {pods} have another class: {fix}",
        desired.class?
    );
    Some(Problem::new("StorageClassDiffers", message))
}

/// Claims that Kubernetes keeps only until their pods end.
fn deleted(cluster: &Cluster, view: &View) -> Option<Problem> {
    // The operator itself deletes the claim of a pod that it replaces.
    let mut pods = view.pods.iter().filter(|pod| !pod.terminating);
    let pod = pods.find(|pod| pod.claim_deleted)?;
    let remedy = match view.desired {
        1 => "set spec.replicas to 3 so that the data is replicated to other members",
        _ => {
            "do not delete the pod: the operator gives the member a new volume while the others keep the data"
        }
    };
    let message = format!(
        "claim {} was deleted, and its volume will be lost when {} terminates: {remedy}",
        cluster.names.claim(pod.ordinal),
        pod.name
    );
    Some(Problem::new("VolumeDeleted", message))
}

/// Whether the API server refuses to let a volume grow. It answers 403 if the storage class does
/// not allow that.
fn refuses(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if matches!(status.code, 403 | 422))
}

fn refused(claim: &Object, desired: &Desired<'_>, error: &kube::Error) -> Problem {
    let detail = match error {
        kube::Error::Api(status) => status.message.clone(),
        other => other.to_string(),
    };
    let Desired { field, size, .. } = desired;
    let has = capacity(claim).unwrap_or("nothing");
    let fix = if quantity(request(claim)) > quantity(size) {
        "lowering a request requires the Kubernetes feature gate RecoverVolumeExpansionFailure"
            .to_owned()
    } else {
        format!(
            "set allowVolumeExpansion: true in storage class {}, if its provisioner supports that, or set {field}.size to {has}",
            class(claim).unwrap_or("(none)"),
        )
    };

    let name = claim.name();

    let message = format!(
        "claim {name} still has a capacity of {has}, although {field}.size is {size}: {detail}: {fix}"
    );
    Problem::new("VolumeNotGrown", message)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::build::tests::cluster;

    #[test]
    fn a_claim_that_was_deleted_under_its_pod_is_told_of() {
        let claim = json!({ "metadata": { "name": "data-xmpp-0", "deletionTimestamp": "2026-03-01T12:00:00Z" } });
        let pod = json!({ "metadata": { "name": "xmpp-0" } });
        let observed = Observed {
            claims: vec![Object::of_kind("PersistentVolumeClaim", claim)],
            pods: vec![serde_json::from_value(pod).expect("a pod")],
            ..Observed::default()
        };
        let (cluster, answers) = (cluster("small"), crate::members::Answers::new());
        let view =
            crate::members::view::judge(&cluster, &observed, &answers, jiff::Timestamp::now());
        assert!(view.pods[0].replace);
        let Problem { reason, message } =
            problem(&cluster, &observed, &view).expect("it is told of");
        assert_eq!(reason, "VolumeDeleted");
        assert!(message.contains("data-xmpp-0"), "{message}");
    }

    #[test]
    fn another_storage_class_is_reported_with_the_command_once_new_claims_get_it() {
        let claim = |class: &str| {
            json!({
                "metadata": { "name": "data-xmpp-0" },
                "spec": { "storageClassName": class, "resources": { "requests": { "storage": "2Gi" } } },
                "status": { "phase": "Bound", "capacity": { "storage": "2Gi" } },
            })
        };
        let told = |template: &str, existing: &str| {
            let set = json!({ "spec": { "volumeClaimTemplates": [claim(template)] } });
            let mut observed = Observed::default();
            let key = ("StatefulSet".to_owned(), "xmpp".to_owned());
            observed
                .objects
                .insert(key, Object::of_kind("StatefulSet", set));
            observed
                .claims
                .push(Object::of_kind("PersistentVolumeClaim", claim(existing)));
            let mut cluster = cluster("full");
            cluster.spec.volume_claim_template = None;
            cluster.spec.common_metadata = None;
            problem(&cluster, &observed, &View::default()).unwrap_or_default()
        };
        let Problem { reason, message } = told("slow", "slow");
        assert!(reason == "StorageClassDiffers" && !message.contains("kubectl"));
        assert!(told("fast", "slow").message.contains("annotate pod xmpp-0"));
        assert_eq!(told("fast", "fast").reason, "");
    }

    #[test]
    fn a_volume_that_is_asked_to_grow_is_told_of_until_it_has() {
        let claim = |has: &str| {
            Object::of_kind(
                "PersistentVolumeClaim",
                json!({
                    "metadata": { "name": "data-xmpp-0" },
                    "spec": { "resources": { "requests": { "storage": "2Gi" } } },
                    "status": { "phase": "Bound", "capacity": { "storage": has } },
                }),
            )
        };
        let told = |has: &str| {
            let mut claim = claim(has);
            claim.edit(|it| it["spec"]["storageClassName"] = "fast".into());
            let observed = Observed {
                claims: vec![claim],
                ..Observed::default()
            };
            problem(&cluster("full"), &observed, &View::default())
        };
        let Problem { reason, message } = told("1Gi").expect("it is smaller");
        assert_eq!(reason, "VolumeGrowing");
        assert!(
            message.contains("data-xmpp-0 has a capacity of 1Gi, but 2Gi is requested"),
            "{message}"
        );
        assert_eq!(told("2048Mi"), None);
    }
}
