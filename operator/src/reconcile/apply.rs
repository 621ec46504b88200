//! The step *apply*: brings the cluster's objects into the state that was built, the StatefulSet included. No other step writes a
//! StatefulSet, except that *retain* corrects its owners.
//!
//! An object that the API server refuses, or that another program keeps changing, holds back only what depends on it.

use serde_json::Value;
use tokio::time::Instant;

use super::conflicts::stands_back;
use super::retention::bridge_of;
use super::{ReconcileContext, Reconciler, Result};
use crate::api::{Object, is_applied};
use crate::model::Conflict;
use crate::model::cluster::Cluster;
use crate::plan::update;

/// The objects after this step.
#[derive(Default)]
pub(super) struct Applied {
    /// An object was changed on which the plan stands.
    pub(super) changed: bool,
    /// Kubernetes' controllers will create, remove or outdate pods because of such a change.
    pub(super) affects_pods: bool,
    /// Why the API server refuses an object: a reason in one word, and a message.
    pub(super) refused: Option<(String, String)>,
    /// Objects that other programs keep changing.
    pub(super) conflicts: Vec<Conflict>,
}

impl Reconciler {
    /// *Writes.* Applies the objects that differ from those that were built.
    pub(super) async fn apply(
        &self,
        ctx: &ReconcileContext<'_>,
        objects: &[Value],
    ) -> Result<Applied> {
        let mut applied = Applied::default();
        let conflicts = || {
            self.memory.of(ctx.cluster, |memory| {
                memory.writes.conflicts(Instant::now())
            })
        };
        let back = stands_back(ctx.cluster, &conflicts());
        let mut incomplete = false;
        for object in objects {
            let kind = object["kind"].as_str().unwrap_or_default();
            // Pods mount ConfigMaps and Secrets, which must be the right ones.
            if (kind == "StatefulSet" && incomplete) || (kind != "StatefulSet" && back) {
                continue;
            }
            let name = object["metadata"]["name"].as_str().unwrap_or_default();
            let found = ctx.observed.object(kind, name);
            if found.is_some_and(|found| is_applied(object, found)) {
                continue;
            }
            let now = Instant::now();
            let may_write = self.memory.of(ctx.cluster, |memory| {
                memory.writes.may_write(object, found, now)
            });
            if !may_write {
                continue;
            }
            match self.access.apply(object, found).await {
                Ok(changed) => {
                    applied.changed |= changed;
                    applied.affects_pods |= changed
                        && kind == "StatefulSet"
                        && !found.is_some_and(|found| update::has_same_pods(object, found));
                }
                Err(error) if error.is_refusal() => {
                    incomplete |= matches!(kind, "ConfigMap" | "Secret");
                    let refused = (error.reason().to_owned(), error.to_string());
                    applied.refused.get_or_insert(refused);
                }
                Err(error) => return Err(error.into()),
            }
        }
        applied.conflicts = conflicts();
        Ok(applied)
    }

    /// *Writes.* Renews the certificates of a paused cluster. Members whose certificates have expired could not connect to each other.
    pub(super) async fn renew_certificates(
        &self,
        ctx: &ReconcileContext<'_>,
        renewed: &[Value],
    ) -> Result<()> {
        let names = &ctx.cluster.names;
        for name in [
            names.node_certificates(),
            names.certificate(),
            names.backup_certificate(),
        ] {
            let mut renewed = renewed.iter();
            let due = renewed.find(|one| one["metadata"]["name"] == *name);
            if let (Some(secret), Some(found)) = (due, ctx.observed.object("Secret", &name)) {
                self.access.apply(secret, Some(found)).await?;
            }
        }
        Ok(())
    }

    /// *Writes.* Deletes what the resource no longer asks for.
    pub(super) async fn delete_unneeded(
        &self,
        ctx: &ReconcileContext<'_>,
        wanted: &[Value],
    ) -> Result<()> {
        let namespace = &ctx.cluster.names.namespace;
        for ((kind, name), object) in &ctx.observed.objects {
            let is_wanted = || {
                let mut wanted = wanted.iter();
                wanted.any(|one| one["kind"] == **kind && one["metadata"]["name"] == **name)
            };
            let lasts = object.0["metadata"]["deletionTimestamp"].is_null();
            if lasts && is_unneeded(ctx.cluster, object, is_wanted) {
                self.access
                    .delete(kind, namespace, name, object.uid())
                    .await?;
            }
        }
        Ok(())
    }
}

/// Whether the resource no longer asks for an object that the operator made for it: a Service for bridges outside, the record of users,
/// the certificate for backups, keys for clients, or the generated Secret of a bridge. An object that only bears the cluster's labels is somebody else's:
/// `kubectl expose` copies them from a pod.
fn is_unneeded(cluster: &Cluster, object: &Object, is_wanted: impl Fn() -> bool) -> bool {
    let meta = &object.0["metadata"];
    match object.0["kind"].as_str() {
        Some("Service") => {
            let mut owners = meta["ownerReferences"].as_array().into_iter().flatten();
            owners.any(|owner| owner["uid"] == *cluster.uid) && !is_wanted()
        }
        Some("Secret") if object.name() == cluster.names.user_record() => {
            !cluster.spec.manages_users()
        }
        Some("Secret") if object.name() == cluster.names.backup_certificate() => {
            !cluster.spec.uses_backups()
        }
        Some("Secret") if object.name() == cluster.names.client_keys() => {
            cluster.spec.token().is_none() && cluster.spec.relays().is_empty()
        }
        Some("Secret") => bridge_of(cluster, object).is_some_and(|bridge| {
            let mut bridges = cluster.spec.bridges.iter();
            !bridges.any(|spec| spec.name == bridge && spec.secret_ref.is_none())
        }),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::build::tests::cluster;
    use crate::model::names::BRIDGE;
    use serde_json::json;

    #[test]
    fn only_what_belongs_to_the_resource_is_deleted() {
        let cluster = cluster("small");
        let object = |kind: &str, name: &str, owner: &str| {
            let labels = json!({ "app.kubernetes.io/instance": "xmpp", BRIDGE: "gone" });
            Object(json!({ "kind": kind, "metadata": {
                "name": name, "labels": labels, "ownerReferences": [{ "uid": owner }],
            } }))
        };
        let uid = cluster.uid.as_str();
        for (kind, name, owner, unneeded) in [
            ("Service", "xmpp-0-outside", uid, true),
            ("Service", "debug", "a pod", false),
            ("Secret", "xmpp-bridge-gone", "", true),
            ("Secret", "copy", "", false),
            ("Secret", "xmpp-user-record", "", true),
            ("Secret", "xmpp-internal-ca", "", false),
            ("ConfigMap", "mine", "", false),
        ] {
            let object = object(kind, name, owner);
            let found = is_unneeded(&cluster, &object, || false);
            assert_eq!(found, unneeded, "{name}");
        }
        assert!(!is_unneeded(
            &cluster,
            &object("Service", "xmpp", uid),
            || true
        ));
    }
}
