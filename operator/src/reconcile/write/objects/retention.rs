//! The step *retain*: keeps the garbage collector and other tools from deleting what the cluster
//! cannot do without.
//!
//! These objects are the cluster's PVCs, its record, its CAs, the secrets of its bridges and the
//! record of its users. Their owner is the `XmppCluster` if `storage.whenDeleted` is `Delete`, and
//! otherwise nobody; never a StatefulSet or a pod, which anybody may delete. Each reconciliation
//! corrects the owner references: the field may have changed, and objects that come from a backup
//! name owners that no longer exist, for which Kubernetes deletes them.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::api::ObjectMeta;
use serde_json::json;

use crate::api::Object;
use crate::build::parts::{StringMap, string_map};
use crate::crd::Retention;
use crate::model::Record;
use crate::model::cluster::Cluster;
use crate::model::names::{APPLICATION, BRIDGE, CLUSTER_ID, NOT_PRUNED};
use crate::plan::origin::HOME;
use crate::plan::revision::Revision;
use crate::plan::update;
use crate::reconcile::{Done, ReconcileContext, ReconcileError, Reconciler, Result};

/// Key of the cluster's record: its level.
pub(super) const LEVEL: &str = "level";

impl Reconciler {
    /// *Writes.* Corrects owners and annotations of the cluster's objects, and notes in the
    /// resource and in the record what a later resource of the same name has to know.
    pub(in crate::reconcile) async fn reconcile_retention(
        &self,
        ctx: &ReconcileContext<'_>,
        done: &mut Done,
    ) -> Result<()> {
        let ReconcileContext {
            cluster, observed, ..
        } = ctx;
        let namespace = cluster.names.namespace.as_str();
        for object in observed.objects.values().chain(&observed.claims) {
            if let Some(metadata) = correction(cluster, object) {
                let kind = object.kind();
                let what = (kind, namespace, object.name());
                let patch = json!({ "metadata": metadata });
                let patched = self.access.patch(what, object.uid(), patch).await;
                done.note(patched.map_err(ReconcileError::Api))?;
            }
        }
        done.note(self.keep_record(ctx).await)?;
        Ok(())
    }

    async fn keep_record(&self, ctx: &ReconcileContext<'_>) -> Result<()> {
        let cluster = ctx.cluster;
        let observed = &ctx.observed;
        let namespace = cluster.names.namespace.as_str();
        let Record::Started(id) = &ctx.view.record else {
            return Ok(());
        };

        let record = observed.object("ConfigMap", &cluster.names.record());
        if record.is_some_and(|record| record.text(Record::DOMAIN_KEY).is_none()) {
            self.write_record(ctx, id, true).await?;
        }

        if cluster.annotations.get(CLUSTER_ID) != Some(id) {
            let what = ("XmppCluster", namespace, cluster.names.cluster());
            let metadata = json!({ "annotations": { CLUSTER_ID: id } });
            self.access
                .patch(what, &cluster.uid, json!({ "metadata": metadata }))
                .await?;
        }

        if let Some(record) = record {
            let mut data = release(ctx);
            data.insert(HOME.to_owned(), cluster.names.resource());
            data.extend(ctx.lineage());
            data.retain(|key, value| record.text(key) != Some(value));
            if !data.is_empty() {
                let what = ("ConfigMap", namespace, record.name());
                self.access
                    .patch(what, record.uid(), json!({ "data": data }))
                    .await?;
            }
        }
        Ok(())
    }
}

/// The image, the release and the level of the members, as far as they are known now. The record
/// has them for times without a StatefulSet or without pods, in which the members must not get
/// another release by accident either.
fn release(ctx: &ReconcileContext<'_>) -> StringMap {
    let set = ctx.observed.stateful_set(ctx.cluster);
    let working = ctx.revisions.reached().and_then(Revision::image);
    let image = working.or_else(|| Some(update::image(set?.pod_spec())));
    let image = image.map(str::to_owned);
    let level = ctx.view.leader().and_then(|node| node.level.as_ref());
    let level = level.map(|level| i32::from(level.current).to_string());
    let release = image.as_ref().and_then(|image| {
        let release = ctx.view.releases.reported.get(image)?;
        Some(format!("{release} {image}"))
    });

    let known = [
        (Record::IMAGE_KEY, image),
        (Record::RELEASE_KEY, release),
        (LEVEL, level),
    ];
    known
        .into_iter()
        .filter_map(|(key, value)| Some((key.to_owned(), value?)))
        .collect()
}

/// Whether the cluster cannot do without the object, even if its resource is deleted and created
/// anew.
fn is_kept(cluster: &Cluster, object: &Object) -> bool {
    let names = &cluster.names;
    let name = object.name();
    match object.kind() {
        "PersistentVolumeClaim" => names.ordinal_of_claim(name).is_some(),
        "ConfigMap" => name == names.record(),
        "Secret" => {
            let own = [
                names.internal_ca(),
                names.public_ca(),
                names.restored_secrets(),
                names.user_record(),
            ];
            own.iter().any(|own| own == name)
                || bridge_of(cluster, object).is_some()
                || application_of(cluster, object).is_some()
        }
        _ => false,
    }
}

/// The bridge for which the operator made a Secret. A copy by hand has the label too, but another
/// name.
pub(in crate::reconcile) fn bridge_of<'a>(
    cluster: &Cluster,
    secret: &'a Object,
) -> Option<&'a str> {
    let bridge = secret.label(BRIDGE)?;
    (cluster.names.bridge(bridge) == secret.name()).then_some(bridge)
}

/// The application for which the operator made a Secret.
pub(super) fn application_of<'a>(cluster: &Cluster, secret: &'a Object) -> Option<&'a str> {
    let name = secret.label(APPLICATION)?;
    (cluster.names.application(name) == secret.name()).then_some(name)
}

/// *Pure.* The metadata to correct, if there is any.
fn correction(cluster: &Cluster, object: &Object) -> Option<ObjectMeta> {
    if object.is_terminating() {
        return None;
    }

    let kept = is_kept(cluster, object);
    let dies_with_resource = kept && cluster.spec.retention() == Retention::Delete;
    let ours = |owner: &OwnerReference| owner.uid == cluster.uid;
    let mut owners = object.owners().to_vec();
    owners.retain(|owner| match owner.kind.as_str() {
        // Another resource of that name is a former one.
        "XmppCluster" => ours(owner) && (dies_with_resource || !kept),
        "StatefulSet" | "Pod" => !kept,
        _ => true,
    });

    if dies_with_resource && !owners.iter().any(ours) {
        let mut owner = cluster.owner();
        // An object can have only one controller.
        owner.controller = Some(!owners.iter().any(|it| it.controller == Some(true)));
        owners.push(owner);
    }

    let (key, value) = NOT_PRUNED;
    let lacks_annotation = kept && object.annotation(key) != Some(value);
    let metadata = ObjectMeta {
        owner_references: (owners != object.owners()).then_some(owners),
        annotations: lacks_annotation.then(|| string_map(&[NOT_PRUNED])),
        ..Default::default()
    };
    (metadata != ObjectMeta::default()).then_some(metadata)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::build::tests::cluster;

    fn owner(kind: &str, uid: &str) -> Value {
        json!({ "apiVersion": "v1", "kind": kind, "name": "xmpp", "uid": uid })
    }

    fn object(kind: &str, name: &str, owners: &[Value]) -> Object {
        let (key, value) = NOT_PRUNED;
        Object::from_json(json!({ "kind": kind, "metadata": {
            "name": name, "ownerReferences": owners, "annotations": { key: value },
        } }))
    }

    /// Kinds and unique ids of the owners that an object gets; `None` if nothing is changed.
    fn corrected(cluster: &Cluster, object: &Object) -> Option<Vec<String>> {
        let metadata = json!(correction(cluster, object)?);
        let owners = metadata["ownerReferences"].as_array().expect("owners");
        let one = |owner: &Value| format!("{} {}", owner["kind"], owner["uid"]).replace('"', "");
        Some(owners.iter().map(one).collect())
    }

    #[test]
    fn data_belongs_to_the_resource_or_to_nobody() {
        let mut cluster = cluster("small");
        cluster.uid = "now".to_owned();
        let (retain, mut delete) = (cluster.clone(), cluster);
        delete.spec.storage = serde_json::from_value(json!({ "whenDeleted": "Delete" })).ok();
        let claim = |owners: &[Value]| object("PersistentVolumeClaim", "data-xmpp-0", owners);
        let ours = || Some(vec!["XmppCluster now".to_owned()]);
        let by_others = [owner("StatefulSet", "s"), owner("Pod", "p")];
        assert_eq!(corrected(&retain, &claim(&[])), None);
        assert_eq!(corrected(&delete, &claim(&[])), ours());
        assert_eq!(corrected(&retain, &claim(&by_others)), Some(vec![]));
        assert_eq!(corrected(&delete, &claim(&by_others)), ours());
        // The field has changed, or the object is from a backup.
        for uid in ["now", "former"] {
            let claim = claim(&[owner("XmppCluster", uid)]);
            assert_eq!(corrected(&retain, &claim), Some(vec![]));
            let expected = ours().filter(|_| uid == "former");
            assert_eq!(corrected(&delete, &claim), expected);
        }
        let backup = [owner("Backup", "b")];
        assert_eq!(corrected(&retain, &claim(&backup)), None);
        let both = vec!["Backup b".to_owned(), "XmppCluster now".to_owned()];
        assert_eq!(corrected(&delete, &claim(&backup)), Some(both));
    }

    #[test]
    fn only_what_the_operator_made_is_kept() {
        let cluster = cluster("small");
        let mut secret = object("Secret", "xmpp-bridge-cb1", &[]);
        secret.edit(|it| it["metadata"]["labels"] = json!({ BRIDGE: "cb1" }));
        assert!(is_kept(&cluster, &secret));
        secret.edit(|it| it["metadata"]["name"] = "copy".into());
        assert!(!is_kept(&cluster, &secret));
        for (kind, name, kept) in [
            ("Secret", "xmpp-internal-ca", true),
            ("Secret", "xmpp-certificate", false),
            ("ConfigMap", "xmpp-cluster", true),
            ("ConfigMap", "xmpp-config", false),
            ("PersistentVolumeClaim", "other", false),
            ("Service", "xmpp", false),
        ] {
            assert_eq!(is_kept(&cluster, &object(kind, name, &[])), kept, "{name}");
        }
        // What dies with the resource only loses a former owner. The step *apply* adds the present
        // one.
        let service = object("Service", "xmpp", &[owner("XmppCluster", "former")]);
        assert_eq!(corrected(&cluster, &service), Some(vec![]));
        let foreign = object("Service", "debug", &[owner("Pod", "p")]);
        assert_eq!(corrected(&cluster, &foreign), None);
    }
}
