//! Finds the fields that an older CRD has pruned from a resource.
//!
//! The API server drops fields that its CRD lacks whenever it reads a resource, and the next write
//! makes that permanent. Only an edit removes a field from `metadata.managedFields`. So a field
//! that has a manager but no value was pruned, whatever has happened since, and even if no operator
//! was running. Kubernetes does not track the fields inside an atomic list.
//!
//! A write erases all managed fields if a value has a type that the CRD does not allow, such as
//! `cpu: 1` under that of 0.5.0. For that case, the operator lists the fields that are at risk in
//! [`NEWER_FIELDS`]. The list counts only once the annotation has lost its own manager.

use std::collections::BTreeSet;

use kube::api::ObjectMeta;
use serde_json::{Map, Value, json};

use super::XmppCluster;
use super::released::{RELEASES, Schema};

/// Annotation: the unique id of the resource, and those of its fields that a released CRD lacks.
pub const NEWER_FIELDS: &str = "xmppcluster.dev/newer-fields";

/// Annotation by which the owner gives up the pruned fields. Its value is the generation, so that
/// it does not cover a later loss if it stays in a manifest.
pub const ACCEPT_PRUNED: &str = "xmppcluster.dev/accept-pruned";

/// Whether the resource has a current [`ACCEPT_PRUNED`].
pub fn accepts_pruned(meta: &ObjectMeta) -> bool {
    let given = meta
        .annotations
        .as_ref()
        .and_then(|it| it.get(ACCEPT_PRUNED));
    given.is_some_and(|it| *it == meta.generation.unwrap_or_default().to_string())
}

/// The value that [`NEWER_FIELDS`] should have next.
pub fn newer_fields(cluster: &XmppCluster) -> Option<String> {
    let resource = json!(cluster);
    if unmanaged_list(&resource).is_some() {
        // Only a change gives the annotation a manager again.
        return None;
    }

    let misfits = RELEASES.into_iter().flat_map(|release| {
        Schema::of(release).fit("XmppCluster", "spec", &mut resource["spec"].clone())
    });
    let fields: BTreeSet<_> = misfits.filter(|it| has(&resource, it)).collect();
    let uid = cluster.metadata.uid.as_ref()?;
    (!fields.is_empty()).then(|| format!("{uid} {}", Vec::from_iter(fields).join(" ")))
}

/// The fields in [`NEWER_FIELDS`], if the managed fields were erased after it was written.
fn unmanaged_list(resource: &Value) -> Option<&str> {
    let meta = &resource["metadata"];
    let (uid, list) = meta["annotations"][NEWER_FIELDS]
        .as_str()?
        .split_once(' ')?;

    // Kubernetes invents this manager for whatever it finds without one.
    let managers = meta["managedFields"].as_array().into_iter().flatten();
    let mut managers = managers.filter(|it| it["manager"] != "before-first-apply");
    let key = format!("f:{NEWER_FIELDS}");
    let is_managed =
        managers.any(|it| it["fieldsV1"]["f:metadata"]["f:annotations"][&key].is_object());
    (meta["uid"] == uid && !is_managed).then_some(list)
}

fn has(resource: &Value, field: &str) -> bool {
    let pointer = format!("/{}", field.replace(['.', '['], "/").replace(']', ""));
    resource.pointer(&pointer).is_some()
}

/// Removes the pruned fields from the managed fields of a resource, and returns their paths.
pub(super) fn take(kind: &str, resource: &mut Value) -> BTreeSet<String> {
    let listed = unmanaged_list(resource)
        .unwrap_or_default()
        .split_whitespace();
    let mut pruned: BTreeSet<_> = listed
        .filter(|it| !has(resource, it))
        .map(str::to_owned)
        .collect();

    let spec = resource["spec"].clone();
    let managers = resource.pointer_mut("/metadata/managedFields");
    for manager in managers.and_then(Value::as_array_mut).into_iter().flatten() {
        if let Some(managed) = manager.pointer_mut("/fieldsV1/f:spec") {
            take_below(managed, &spec, "spec", &mut pruned);
        }
    }
    pruned.retain(|it| is_at_risk(kind, it));
    pruned
}

/// Whether a CRD may lack the field. Mutating webhooks and Velero's resource modifiers also remove
/// values and leave their managers.
fn is_at_risk(kind: &str, field: &str) -> bool {
    let mut schemas = RELEASES.into_iter().map(Schema::of);
    let name = field.rsplit('.').next().unwrap_or_default();
    VITAL.contains(&name) || schemas.any(|it| it.has(kind, "spec") && !it.has(kind, field))
}

/// Fields whose loss removes users, rooms or bridges. CRDs before [`RELEASES`] may lack them.
const VITAL: [&str; 7] = [
    "bridges",
    "chat",
    "clients",
    "domains",
    "jitsi",
    "roomServices",
    "usersFrom",
];

fn take_below(managed: &mut Value, value: &Value, path: &str, pruned: &mut BTreeSet<String>) {
    let Some(managed) = managed.as_object_mut() else {
        return;
    };

    managed.retain(|key, inner| {
        match (key.split_once(':'), value) {
            (Some(("f", name)), Value::Object(fields)) => {
                let path = format!("{path}.{name}");
                let Some(field) = fields.get(name) else {
                    pruned.insert(path);
                    return false;
                };
                take_below(inner, field, &path, pruned);
            }
            // No CRD prunes an item: if one is missing, the list was applied again without it.
            (Some(("k", keys)), Value::Array(items)) => {
                let keys: Map<String, Value> = serde_json::from_str(keys).unwrap_or_default();
                let is_meant = |item: &Value| keys.iter().all(|(key, it)| item[key] == *it);
                if let Some(index) = items.iter().position(is_meant) {
                    take_below(inner, &items[index], &format!("{path}[{index}]"), pruned);
                }
            }
            _ => {}
        }
        true
    });
}
