//! Dry runs, which ask the API server whether it would accept an object.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Container, Pod, PodSpec, ResourceRequirements};
use kube::api::{ObjectMeta, Patch, PatchParams, PostParams};

use super::error::failed;
use super::{Access, ApiError, Object, identify, quantity};
use crate::model::names::MANAGER;

/// One object, in the unit of [`quantity`].
const ONE_OBJECT: i128 = 1000;

/// Amounts by the name of their resource, such as `limits.memory`.
type Amounts = BTreeMap<String, i128>;

impl Access {
    /// Checks that `new` could be created once the object of the same name is deleted. `old_pod` is
    /// that object, if it is a pod.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn check_replacement(
        &self,
        new: &Object,
        old_pod: Option<&Pod>,
    ) -> Result<(), ApiError> {
        let Err(error) = self.try_create(new).await else {
            return Ok(());
        };

        if let Some(excess) = Excess::of(&error) {
            // Kubernetes says what a pod counts only when it refuses one like it.
            let answer = match old_pod {
                Some(old) => excess.answer(self.try_create(&copy_of(old)).await),
                None => None,
            };
            let old = old_pod.and_then(|it| it.spec.as_ref());
            if excess.fits_without(old, answer.as_ref()) {
                return Ok(());
            }
        }
        let (kind, _, name) = identify(new);
        Err(failed("dry run to create", kind, name)(error))
    }

    async fn try_create(&self, object: &Object) -> kube::Result<()> {
        let (kind, namespace, _) = identify(object);
        let params = PostParams {
            dry_run: true,
            field_manager: Some(MANAGER.to_owned()),
        };
        let api = self.api(kind, namespace, "create");

        match api.create(&params, object.dynamic()).await {
            // The API server looks for the name only after admission.
            Err(kube::Error::Api(it)) if it.is_already_exists() => Ok(()),
            result => result.map(drop),
        }
    }

    /// Checks that an object could be applied.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn check_apply(&self, desired: &Object) -> Result<(), ApiError> {
        let (kind, namespace, name) = identify(desired);
        let params = PatchParams::apply(MANAGER).force().dry_run();
        let api = self.api(kind, namespace, "patch");

        let patched = api
            .patch(name, &params, &Patch::Apply(desired.to_json()))
            .await;
        patched.map_err(failed("dry run to patch", kind, name))?;
        Ok(())
    }
}

/// A pod that exists, without what only the API server may set.
fn copy_of(pod: &Pod) -> Object {
    let found = pod.metadata.clone();
    let metadata = ObjectMeta {
        name: found.name,
        namespace: found.namespace,
        labels: found.labels,
        annotations: found.annotations,
        ..ObjectMeta::default()
    };
    Object::third_party("Pod", metadata, &super::to_json(&pod.spec))
}

/// The resources in which an object would exceed a quota.
#[derive(Debug)]
struct Excess {
    quota: String,
    requested: Amounts,
    used: Amounts,
    limited: Amounts,
}

impl Excess {
    fn of(error: &kube::Error) -> Option<Self> {
        match error {
            kube::Error::Api(it) => Self::parse(&it.message),
            _ => None,
        }
    }

    /// Kubernetes has the amounts only in its message.
    fn parse(message: &str) -> Option<Self> {
        let (_, rest) = message.split_once("exceeded quota: ")?;
        let (quota, rest) = rest.split_once(", requested: ")?;
        let (requested, rest) = rest.split_once(", used: ")?;
        let (used, limited) = rest.split_once(", limited: ")?;
        Some(Self {
            quota: quota.to_owned(),
            requested: amounts(requested)?,
            used: amounts(used)?,
            limited: amounts(limited)?,
        })
    }

    /// The amounts with which another dry run has exceeded this quota, if its result tells that.
    fn answer(&self, result: kube::Result<()>) -> Option<Amounts> {
        let Err(error) = result else {
            return Some(Amounts::new());
        };
        let other = Self::of(&error).filter(|it| it.quota == self.quota);
        Some(other?.requested)
    }

    /// Whether the deletion of the old object would satisfy the quota. `answer` is that for a
    /// second pod like the old one.
    fn fits_without(&self, old_pod: Option<&PodSpec>, answer: Option<&Amounts>) -> bool {
        self.requested.iter().all(|(resource, amount)| {
            let Some((used, limit)) = self.used.get(resource).zip(self.limited.get(resource))
            else {
                return false;
            };
            let computed = match resource == "pods" || resource.starts_with("count/") {
                true => ONE_OBJECT,
                false => old_pod.map_or(0, |it| usage(it, resource)),
            };
            let freed = match answer.map(|it| it.get(resource)) {
                Some(Some(counted)) => *counted,
                // Kubernetes would have refused this amount, so the pod is in another scope.
                Some(None) if used + computed > *limit => 0,
                _ => computed,
            };
            used - freed + amount <= *limit
        })
    }
}

/// Reads a list such as `limits.cpu=2,limits.memory=1Gi`.
fn amounts(list: &str) -> Option<Amounts> {
    let pairs = list.split(',').map(|it| it.split_once('='));
    pairs
        .map(|it| Some((it?.0.to_owned(), quantity(it?.1)?)))
        .collect()
}

/// What a pod uses of a resource of a quota, by the rules of Kubernetes.
fn usage(pod: &PodSpec, resource: &str) -> i128 {
    let limit = resource.strip_prefix("limits.");
    let name = limit.unwrap_or_else(|| resource.trim_start_matches("requests."));
    let amount = |resources: &Option<ResourceRequirements>| {
        let resources = resources.as_ref()?;
        let amounts = match limit {
            Some(_) => &resources.limits,
            None => &resources.requests,
        };
        quantity(&amounts.as_ref()?.get(name)?.0)
    };
    let of_container = |container: &Container| amount(&container.resources).unwrap_or(0);

    // An init container runs beside the sidecars before it, and the containers beside all of them.
    let (mut sidecars, mut peak) = (0, 0);
    for container in pod.init_containers.iter().flatten() {
        peak = peak.max(sidecars + of_container(container));
        if container.restart_policy.as_deref() == Some("Always") {
            sidecars += of_container(container);
        }
    }
    let lasting = sidecars + pod.containers.iter().map(of_container).sum::<i128>();
    let total = amount(&pod.resources).unwrap_or_else(|| peak.max(lasting));

    let overhead = pod
        .overhead
        .as_ref()
        .and_then(|it| quantity(&it.get(name)?.0));
    match overhead {
        // A pod without a limit stays without one.
        Some(overhead) if limit.is_none() || total > 0 => total + overhead,
        _ => total,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn sized(memory: &str) -> Value {
        let amounts = json!({ "memory": memory, "cpu": "500m" });
        json!({ "name": "c", "resources": { "limits": amounts, "requests": amounts } })
    }

    fn excess(requested: &str, used: &str, limited: &str) -> Excess {
        let message = format!(
            "pods \"xmpp-2\" is forbidden: exceeded quota: team, requested: {requested}, used: {used}, \
             limited: {limited}"
        );
        Excess::parse(&message).expect("a quota")
    }

    #[test]
    fn a_quota_counts_without_the_pod_that_is_replaced() {
        let old = json!({ "containers": [sized("768Mi"), sized("256Mi")], "initContainers": [sized("1Mi")] });
        let old: PodSpec = serde_json::from_value(old).expect("a pod");
        let memory = |requested: &str, limited: &str| {
            let [requested, used, limited] =
                [requested, "3Gi", limited].map(|it| format!("limits.memory={it}"));
            excess(&requested, &used, &limited)
        };
        let cpu = "pods=3,requests.cpu=3";

        for (excess, answer, fits) in [
            (memory("1Gi", "3Gi"), None, true),
            (memory("1025Mi", "3Gi"), None, false),
            (memory("512Mi", "2Gi"), None, false),
            (
                excess("cpu=1,pods=1", "cpu=3,pods=3", "cpu=3,pods=3"),
                None,
                true,
            ),
            (excess("pods=1,requests.cpu=2", cpu, cpu), None, false),
            (
                excess("count/pods=1", "count/pods=3", "count/pods=2"),
                None,
                false,
            ),
            // Kubernetes counts more than is computed here, or less, or nothing.
            (
                memory("1025Mi", "3Gi"),
                amounts("limits.memory=1025Mi"),
                true,
            ),
            (memory("1Gi", "3Gi"), amounts("limits.memory=1023Mi"), false),
            (memory("1Gi", "3Gi"), Some(Amounts::new()), false),
            // A second old pod would fit, so Kubernetes has not named its amount.
            (memory("2Gi", "4Gi"), Some(Amounts::new()), true),
        ] {
            let found = excess.fits_without(Some(&old), answer.as_ref());
            assert_eq!(found, fits, "{excess:?} {answer:?}");
        }
        assert!(Excess::parse("failed quota: team: must specify limits.cpu").is_none());
    }

    #[test]
    fn a_pod_counts_with_its_overhead_its_own_resources_and_its_peak() {
        let mut sidecar = sized("100Mi");
        sidecar["restartPolicy"] = "Always".into();
        let own = json!({ "limits": { "memory": "900Mi" } });

        for (fields, resource, expected) in [
            (
                json!({ "overhead": { "memory": "120Mi" } }),
                "limits.memory",
                "620Mi",
            ),
            (
                json!({ "overhead": { "memory": "120Mi" } }),
                "memory",
                "620Mi",
            ),
            (
                json!({ "overhead": { "a.test/b": "1" } }),
                "limits.a.test/b",
                "0",
            ),
            (json!({ "resources": own }), "limits.memory", "900Mi"),
            (json!({ "resources": own }), "requests.memory", "500Mi"),
            (json!({ "initContainers": [sidecar] }), "memory", "600Mi"),
            (
                json!({ "initContainers": [sidecar, sized("700Mi")] }),
                "memory",
                "800Mi",
            ),
            (
                json!({ "initContainers": [sized("700Mi"), sidecar] }),
                "memory",
                "700Mi",
            ),
        ] {
            let mut pod = fields.clone();
            pod["containers"] = json!([sized("500Mi")]);
            let pod: PodSpec = serde_json::from_value(pod).expect("a pod");
            assert_eq!(
                Some(usage(&pod, resource)),
                quantity(expected),
                "{fields} {resource}"
            );
        }
    }
}
