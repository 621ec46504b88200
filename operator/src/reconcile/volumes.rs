//! The step *grow*: lets volumes grow, and finds those that are missing or too small.

use super::{ReconcileContext, Reconciler, Result};
use crate::api::{ApiError, Object, quantity};
use crate::cluster::Cluster;
use crate::observe::Observed;
use crate::view::View;

/// The fault of a volume: a reason in one word, and a message that names the claim and the remedy.
pub(super) type VolumeFault = (&'static str, String);

/// Reasons of a pod's trouble that concern its volume.
const WITHOUT_VOLUME: [&str; 2] = ["VolumePending", "VolumeLost"];

impl Reconciler {
    /// *Writes.* Requests larger volumes where the spec asks for more than they have. Returns a claim that the API server does not let
    /// grow.
    pub(super) async fn grow_volumes(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<Option<VolumeFault>> {
        let size = ctx.cluster.spec.volume_size();
        let namespace = &ctx.cluster.names.namespace;
        let mut fault = None;
        for claim in &ctx.observed.claims {
            let has = claim.0["spec"]["resources"]["requests"]["storage"].as_str();
            // Only a claim with a volume can grow.
            if claim.0["status"]["phase"] != "Bound" || has.and_then(quantity) >= quantity(size) {
                continue;
            }
            match self.access.grow_claim(namespace, claim.name(), size).await {
                Err(ApiError::Kube { error, .. }) if refuses(&error) => {
                    let class = claim.0["spec"]["storageClassName"].as_str();
                    fault = fault.or_else(|| Some(refused(claim, has, size, class, &error)));
                }
                other => other?,
            }
        }
        Ok(fault)
    }
}

/// *Pure.* Finds a claim that was deleted or has no volume, a storage class that came too late, or a volume that is still growing.
pub(super) fn fault(cluster: &Cluster, observed: &Observed, view: &View) -> Option<VolumeFault> {
    let without = view.pods.iter().find_map(|pod| {
        let trouble = pod.trouble.as_ref()?;
        let mut reasons = WITHOUT_VOLUME.into_iter();
        let reason = reasons.find(|one| *one == trouble.reason)?;
        Some((reason, trouble.message.clone()))
    });
    let fixed = || {
        let asked = cluster
            .spec
            .storage
            .as_ref()?
            .storage_class_name
            .as_deref()?;
        let class = observed.claim_template(cluster)?.class;
        (class.as_deref() != Some(asked)).then(|| {
            let class = match class {
                Some(class) => format!("storage class {class}"),
                None => "the default storage class".to_owned(),
            };
            let message = format!(
                "spec.storage.storageClassName is {asked}, and the volumes are of {class}, which cannot be changed: remove the field"
            );
            ("StorageClassFixed", message)
        })
    };
    let wanted = quantity(cluster.spec.volume_size());
    let growing = |claim: &Object| {
        let has = claim.0["status"]["capacity"]["storage"].as_str();
        let asked = claim.0["spec"]["resources"]["requests"]["storage"].as_str();
        let grows = has.and_then(quantity) < wanted && asked.and_then(quantity) >= wanted;
        (claim.0["status"]["phase"] == "Bound" && grows).then(|| growing_claim(claim, has, asked))
    };
    without
        .or_else(|| deleted(cluster, view))
        .or_else(fixed)
        .or_else(|| observed.claims.iter().find_map(growing))
}

/// Claims that Kubernetes keeps only until their pods end.
fn deleted(cluster: &Cluster, view: &View) -> Option<VolumeFault> {
    // The operator itself deletes the claim of a pod that it replaces.
    let mut pods = view.pods.iter().filter(|pod| !pod.terminating);
    let pod = pods.find(|pod| pod.claim_deleted)?;
    let remedy = match view.wanted {
        1 => "set spec.replicas to 3, so that other members take over its data",
        _ => {
            "do not delete the pod: the operator gives the member a new volume while the others keep the data"
        }
    };
    let message = format!(
        "claim {} was deleted, and its volume goes when {} ends: {remedy}",
        cluster.names.claim(pod.ordinal),
        pod.name
    );
    Some(("VolumeDeleted", message))
}

fn growing_claim(claim: &Object, has: Option<&str>, asked: Option<&str>) -> VolumeFault {
    let conditions = claim.0["status"]["conditions"].as_array();
    let said = conditions.into_iter().flatten().find_map(|condition| {
        let message = condition["message"].as_str()?;
        (!message.is_empty()).then(|| message.to_owned())
    });
    let message = format!(
        "claim {} has {} and should have {}: {}",
        claim.name(),
        has.unwrap_or("nothing"),
        asked.unwrap_or_default(),
        said.unwrap_or_else(|| "its volume is growing".to_owned())
    );
    ("VolumeGrowing", message)
}

/// Whether the API server refuses to let a volume grow. It answers 403 if the storage class does not allow that.
fn refuses(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if matches!(status.code, 403 | 422))
}

fn refused(
    claim: &Object,
    has: Option<&str>,
    size: &str,
    class: Option<&str>,
    error: &kube::Error,
) -> VolumeFault {
    let said = match error {
        kube::Error::Api(status) => status.message.clone(),
        other => other.to_string(),
    };
    let message = format!(
        "claim {} stays at {}, though spec.storage.size is {size}: {said}: set allowVolumeExpansion: true in storage class {}, \
         if its provisioner supports that",
        claim.name(),
        has.unwrap_or("nothing"),
        class.unwrap_or("(none)"),
    );
    ("VolumeNotGrown", message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::build::tests::cluster;
    use serde_json::json;

    #[test]
    fn a_claim_that_was_deleted_under_its_pod_is_told_of() {
        let claim = json!({ "metadata": { "name": "data-xmpp-0", "deletionTimestamp": "2026-03-01T12:00:00Z" } });
        let pod = json!({ "metadata": { "name": "xmpp-0" } });
        let observed = Observed {
            claims: vec![Object(claim)],
            pods: vec![serde_json::from_value(pod).expect("a pod")],
            ..Observed::default()
        };
        let (cluster, answers) = (cluster("small"), crate::members::Answers::new());
        let view = crate::view::judge(&cluster, &observed, &answers, jiff::Timestamp::now());
        assert!(view.pods[0].replace);
        let (reason, message) = fault(&cluster, &observed, &view).expect("it is told of");
        assert_eq!(reason, "VolumeDeleted");
        assert!(message.contains("data-xmpp-0"), "{message}");
    }

    #[test]
    fn a_storage_class_that_was_added_later_is_told_of() {
        let template = |class: Option<&str>| {
            json!({ "spec": {
                "storageClassName": class, "resources": { "requests": { "storage": "2Gi" } },
            } })
        };
        let told = |class: Option<&str>| {
            let set = json!({ "spec": { "volumeClaimTemplates": [template(class)] } });
            let mut observed = Observed::default();
            let key = ("StatefulSet".to_owned(), "xmpp".to_owned());
            observed.objects.insert(key, Object(set));
            fault(&cluster("full"), &observed, &View::default()).map(|(reason, _)| reason)
        };
        assert_eq!(told(None), Some("StorageClassFixed"));
        assert_eq!(told(Some("slow")), Some("StorageClassFixed"));
        assert_eq!(told(Some("fast")), None);
    }

    #[test]
    fn a_volume_that_is_asked_to_grow_is_told_of_until_it_has() {
        let claim = |has: &str| {
            Object(json!({
                "metadata": { "name": "data-xmpp-0" },
                "spec": { "resources": { "requests": { "storage": "2Gi" } } },
                "status": { "phase": "Bound", "capacity": { "storage": has } },
            }))
        };
        let told = |has: &str| {
            let observed = Observed {
                claims: vec![claim(has)],
                ..Observed::default()
            };
            fault(&cluster("full"), &observed, &View::default())
        };
        let (reason, message) = told("1Gi").expect("it is smaller");
        assert_eq!(reason, "VolumeGrowing");
        assert!(
            message.contains("data-xmpp-0 has 1Gi and should have 2Gi"),
            "{message}"
        );
        assert_eq!(told("2048Mi"), None);
    }
}
