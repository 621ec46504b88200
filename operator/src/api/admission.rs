//! Dry runs, which ask the API server whether it would accept an object.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Container, PodSpec};
use kube::api::{Patch, PatchParams, PostParams};

use super::error::failed;
use super::{Access, ApiError, Object, identify, quantity};
use crate::model::names::MANAGER;

/// One object, in the unit of [`quantity`].
const ONE_OBJECT: i128 = 1000;

impl Access {
    /// Checks that `new` could be created once the object of the same name is deleted. `old_pod` is
    /// the spec of that object, if it is a pod.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn check_replacement(
        &self,
        new: &Object,
        old_pod: Option<&PodSpec>,
    ) -> Result<(), ApiError> {
        let (kind, namespace, name) = identify(new);
        let params = PostParams {
            dry_run: true,
            field_manager: Some(MANAGER.to_owned()),
        };
        let api = self.api(kind, namespace, "create");

        match api.create(&params, new.dynamic()).await {
            Ok(_) => Ok(()),
            // The API server looks for the name only after admission.
            Err(kube::Error::Api(it)) if it.is_already_exists() => Ok(()),
            Err(kube::Error::Api(it)) if fits_after_deletion(&it.message, old_pod) => Ok(()),
            Err(error) => Err(failed("dry run to create", kind, name)(error)),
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

/// Whether a refusal is that of a quota which the deletion of the old object would satisfy.
/// Kubernetes has the amounts only in its message.
fn fits_after_deletion(message: &str, old_pod: Option<&PodSpec>) -> bool {
    let parsed = || {
        let (_, rest) = message.split_once("exceeded quota: ")?;
        let (_, rest) = rest.split_once(", requested: ")?;
        let (requested, rest) = rest.split_once(", used: ")?;
        let (used, limited) = rest.split_once(", limited: ")?;
        Some([amounts(requested)?, amounts(used)?, amounts(limited)?])
    };

    parsed().is_some_and(|[requested, used, limited]| {
        requested.iter().all(|(resource, amount)| {
            let freed = match *resource == "pods" || resource.starts_with("count/") {
                true => ONE_OBJECT,
                false => old_pod.map_or(0, |it| usage(it, resource)),
            };
            let totals = used.get(resource).zip(limited.get(resource));
            totals.is_some_and(|(used, limit)| used - freed + amount <= *limit)
        })
    })
}

/// Reads a list such as `limits.cpu=2,limits.memory=1Gi`.
fn amounts(list: &str) -> Option<BTreeMap<&str, i128>> {
    let pairs = list.split(',').map(|it| it.split_once('='));
    pairs.map(|it| Some((it?.0, quantity(it?.1)?))).collect()
}

/// What a pod uses of a resource of a quota.
fn usage(pod: &PodSpec, resource: &str) -> i128 {
    let of_container = |container: &Container| {
        let resources = container.resources.as_ref()?;
        let amount = match resource.strip_prefix("limits.") {
            Some(name) => resources.limits.as_ref()?.get(name),
            None => resources
                .requests
                .as_ref()?
                .get(resource.trim_start_matches("requests.")),
        };
        quantity(&amount?.0)
    };

    // Sidecars run beside the containers, and other init containers before them.
    let init = pod.init_containers.iter().flatten();
    let (sidecars, before): (Vec<_>, Vec<_>) = init.partition(|it| it.restart_policy.is_some());
    let lasting = pod.containers.iter().chain(sidecars);
    let lasting = lasting.filter_map(of_container).sum();
    before
        .into_iter()
        .filter_map(of_container)
        .fold(lasting, i128::max)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_quota_counts_without_the_pod_that_is_replaced() {
        let sized = |memory: &str| {
            let amounts = json!({ "memory": memory, "cpu": "500m" });
            json!({ "name": "c", "resources": { "limits": amounts, "requests": amounts } })
        };
        let old = json!({ "containers": [sized("768Mi"), sized("256Mi")], "initContainers": [sized("1Mi")] });
        let old: PodSpec = serde_json::from_value(old).expect("a pod");

        for (requested, used, limited, fits) in [
            (
                "limits.memory=1Gi",
                "limits.memory=3Gi",
                "limits.memory=3Gi",
                true,
            ),
            (
                "limits.memory=1025Mi",
                "limits.memory=3Gi",
                "limits.memory=3Gi",
                false,
            ),
            (
                "limits.memory=512Mi",
                "limits.memory=3Gi",
                "limits.memory=2Gi",
                false,
            ),
            ("cpu=1,pods=1", "cpu=3,pods=3", "cpu=3,pods=3", true),
            (
                "pods=1,requests.cpu=2",
                "pods=3,requests.cpu=3",
                "pods=3,requests.cpu=3",
                false,
            ),
            ("count/pods=1", "count/pods=3", "count/pods=2", false),
        ] {
            let message = format!(
                "pods \"xmpp-2\" is forbidden: exceeded quota: team, requested: {requested}, used: {used}, \
                 limited: {limited}"
            );
            assert_eq!(fits_after_deletion(&message, Some(&old)), fits, "{message}");
        }
        assert!(!fits_after_deletion(
            "failed quota: team: must specify limits.cpu",
            Some(&old)
        ));
    }
}
