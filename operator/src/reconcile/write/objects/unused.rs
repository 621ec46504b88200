//! Deletes the objects that the spec no longer needs. Generated Secrets first stay for the
//! [grace period](crate::model::grace).
//!
//! An object that only has the cluster's labels is not the operator's: `kubectl expose` copies them
//! from a pod.

use jiff::Timestamp;
use serde_json::json;

use super::retention::{application_of, bridge_of};
use crate::api::Object;
use crate::api::needs::Needs;
use crate::keyring::{self, Secrets};
use crate::model::cluster::Cluster;
use crate::model::grace::{Fate, Grace, UNUSED_SINCE};
use crate::model::names::is_variant;
use crate::plan::revision::Revisions;
use crate::reconcile::{ReconcileContext, Reconciler, Result};

impl Reconciler {
    /// *Writes.* Marks or deletes what the spec no longer needs, and unmarks what it needs again.
    pub(in crate::reconcile) async fn delete_unneeded(
        &self,
        ctx: &ReconcileContext<'_>,
        desired: &[Object],
        revisions: &Revisions,
    ) -> Result<()> {
        let namespace = ctx.cluster.names.namespace.as_str();
        let template = ctx
            .observed
            .stateful_set(ctx.cluster)
            .and_then(Object::pod_spec);
        let pods = ctx.observed.pods.iter().filter_map(|it| it.spec.as_ref());
        let needs: Vec<Needs> = pods.chain(template).map(Needs::of).collect();

        for ((kind, name), object) in &ctx.observed.objects {
            let is_read = || {
                matches!(kind.as_str(), "ConfigMap" | "Secret") && revisions.depend_on(name)
                    || needs.iter().any(|it| it.contains(kind, name))
            };
            let since = match fate(ctx.cluster, &ctx.observed.secrets, object, desired, ctx.now) {
                Fate::Keep => continue,
                Fate::Mark => Some(format!("{:.0}", ctx.now)),
                Fate::Unmark => None,
                Fate::Delete if is_read() => continue,
                Fate::Delete => {
                    self.forget_writes(ctx.cluster, object);
                    self.access
                        .delete(kind, namespace, name, object.uid())
                        .await?;
                    continue;
                }
            };

            let patch = json!({ "metadata": { "annotations": { UNUSED_SINCE: since } } });
            self.access
                .patch((kind, namespace, name), object.uid(), patch)
                .await?;
        }
        Ok(())
    }
}

fn fate(
    cluster: &Cluster,
    secrets: &Secrets,
    object: &Object,
    desired: &[Object],
    now: Timestamp,
) -> Fate {
    let at_once = |is_unused| if is_unused { Fate::Delete } else { Fate::Keep };
    let is_left_over = || {
        let is_ours = object.owners().iter().any(|it| it.uid == cluster.uid);
        let is_same = |it: &Object| it.kind() == object.kind() && it.name() == object.name();
        is_ours && !desired.iter().any(is_same)
    };
    let (name, keys) = (object.name(), cluster.names.client_keys());

    match object.kind() {
        _ if object.is_terminating() => Fate::Keep,
        // A Service or policy that stayed would keep its ports open.
        "Service" | "NetworkPolicy" => at_once(is_left_over()),
        "ConfigMap" if is_variant(name, &cluster.names.config()) => at_once(is_left_over()),
        // A revert copies the owner's keys again. An old copy could bring a withdrawn key back.
        "Secret" if name == keys || (is_variant(name, &keys) && is_left_over()) => {
            let has_keys = cluster.spec.token().is_some() || !cluster.spec.relays().is_empty();
            at_once(!has_keys || name != keyring::client_keys(cluster, secrets).name)
        }
        "Secret" => is_used(cluster, secrets, object).map_or(Fate::Keep, |is_used| {
            // The spec may refer to a generated Secret, for example for a renamed bridge.
            let is_used = is_used || secrets.given.contains_key(object.name());
            let since = object.annotation(UNUSED_SINCE);
            Grace::of(&cluster.spec).fate(is_used, since, now)
        }),
        _ => Fate::Keep,
    }
}

/// Whether a generated Secret is needed; `None` if the operator never deletes this Secret.
fn is_used(cluster: &Cluster, secrets: &Secrets, secret: &Object) -> Option<bool> {
    let names = &cluster.names;
    let spec = &cluster.spec;
    if secret.name() == names.user_record() {
        return Some(keyring::needs_user_record(cluster, secrets));
    }
    if secret.name() == names.backup_certificate() {
        return Some(spec.uses_backups());
    }
    if let Some(name) = application_of(cluster, secret) {
        return Some(spec.application(name).is_some());
    }

    let bridge = bridge_of(cluster, secret)?;
    let mut bridges = spec.bridges.iter();
    Some(bridges.any(|it| it.name == bridge && it.secret_ref.is_none()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::build::tests::cluster;
    use crate::model::names::BRIDGE;

    #[test]
    fn only_what_belongs_to_the_resource_is_deleted() {
        let (cluster, mut secrets) = (cluster("small"), Secrets::default());
        secrets.given.insert("xmpp-bridge-renamed".to_owned(), None);
        let desired = [json!({ "kind": "Service", "metadata": { "name": "xmpp" } })];
        let desired = desired.map(Object::from_json);
        let uid = cluster.uid.as_str();
        for (kind, name, owner, expected) in [
            ("Service", "xmpp", uid, Fate::Keep),
            ("Service", "xmpp-0-outside", uid, Fate::Delete),
            ("Service", "debug", "a pod", Fate::Keep),
            ("Secret", "xmpp-bridge-gone", "", Fate::Mark),
            ("Secret", "xmpp-bridge-renamed", "", Fate::Keep),
            ("Secret", "copy", "", Fate::Keep),
            ("Secret", "xmpp-user-record", "", Fate::Mark),
            ("Secret", "xmpp-backup-certificate", uid, Fate::Mark),
            ("Secret", "xmpp-client-keys", uid, Fate::Delete),
            ("Secret", "xmpp-internal-ca", "", Fate::Keep),
            ("ConfigMap", "mine", "", Fate::Keep),
            ("ConfigMap", "xmpp-config-0123456789", uid, Fate::Delete),
            ("ConfigMap", "xmpp-config-copy", "", Fate::Keep),
            ("Secret", "xmpp-client-keys-0123456789", uid, Fate::Delete),
        ] {
            let bridge = name.strip_prefix("xmpp-bridge-").unwrap_or("gone");
            let labels = json!({ "app.kubernetes.io/instance": "xmpp", BRIDGE: bridge });
            let object = Object::from_json(json!({ "kind": kind, "metadata": {
                "name": name, "labels": labels, "ownerReferences": [{ "uid": owner }],
            } }));
            let found = fate(&cluster, &secrets, &object, &desired, Timestamp::UNIX_EPOCH);
            assert_eq!(found, expected, "{name}");
        }
    }
}
