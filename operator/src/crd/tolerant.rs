//! Reads resources that were stored under the CRD of another release.
//!
//! A strict list or watch fails as a whole if one resource has an unknown field. [`Tolerant`] omits
//! what it cannot read instead, and marks the spec with a [`Gap`], so that nobody takes the rest
//! for what the owner wants. The status is determined anew anyway, so it never causes a gap.

use std::borrow::Cow;
use std::collections::BTreeSet;

use kube::api::ObjectMeta;
use kube::{Resource, ResourceExt as _};
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};
use serde_path_to_error::Segment;
use xmpp_node_api::shell::word;

use super::pruned::{self, ACCEPT_PRUNED, accepts_pruned};
use super::{XmppBridge, XmppCluster};

/// A resource as far as this release can read it. Its managed fields lack those that were pruned.
#[derive(Clone, Debug)]
pub struct Tolerant<K>(pub K);

/// Why a spec lacks something that its owner has written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// [`Self::UNREADABLE`] or [`Self::PRUNED`].
    pub reason: &'static str,
    /// The paths of the fields.
    pub fields: String,
    /// The fields, the consequence and the remedy.
    pub message: String,
}

/// A kind whose spec can have a [`Gap`].
pub trait OwnKind: Resource<DynamicType = ()> + DeserializeOwned {
    /// Stands in for a spec of which not even the required fields can be read.
    fn empty_spec() -> Value;
    /// How the owner gives up pruned fields.
    fn how_to_give_up(&self) -> String;
    /// Marks the spec.
    fn set_gap(&mut self, gap: Gap);
}

impl OwnKind for XmppCluster {
    fn empty_spec() -> Value {
        json!({ "domain": "" })
    }

    fn how_to_give_up(&self) -> String {
        format!(
            "run `kubectl annotate xmc {} -n {} --overwrite {ACCEPT_PRUNED}={}`",
            word(self.name_any()),
            word(self.namespace().unwrap_or_default()),
            word(self.metadata.generation.unwrap_or_default())
        )
    }

    fn set_gap(&mut self, gap: Gap) {
        self.spec.gap = Some(gap);
    }
}

impl OwnKind for XmppBridge {
    fn empty_spec() -> Value {
        json!({ "clusterRef": { "name": "" } })
    }

    fn how_to_give_up(&self) -> String {
        "recreate this XmppBridge".to_owned()
    }

    fn set_gap(&mut self, gap: Gap) {
        self.spec.gap = Some(gap);
    }
}

impl Gap {
    /// The CRD is newer than this program.
    pub const UNREADABLE: &str = "Unreadable";
    /// The CRD is or was older than the resource.
    pub const PRUNED: &str = "FieldsPruned";

    fn unreadable(paths: &BTreeSet<String>) -> Self {
        let fields = listed(paths);
        Self {
            reason: Self::UNREADABLE,
            message: format!(
                "operator {} cannot read {fields}, so it applies no changes: upgrade the operator \
                 to the release of the CRD, or remove the newer fields and values",
                env!("CARGO_PKG_VERSION")
            ),
            fields,
        }
    }

    fn pruned(paths: &BTreeSet<String>, give_up: &str) -> Self {
        let fields = listed(paths);
        Self {
            reason: Self::PRUNED,
            message: format!(
                "an older CRD has pruned {fields}, so the operator applies no changes: install the \
                 newer CRD, then apply the manifest again with `kubectl apply`; to give these \
                 fields up instead, {give_up}"
            ),
            fields,
        }
    }
}

fn listed(paths: &BTreeSet<String>) -> String {
    let first: Vec<&str> = paths.iter().take(MAX_LISTED).map(String::as_str).collect();
    match paths.len() - first.len() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

impl<'de, K: OwnKind> Deserialize<'de> for Tolerant<K> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut value = Value::Object(Deserialize::deserialize(deserializer)?);
        let pruned = pruned::take(&K::kind(&()), &mut value);
        let (mut resource, unread) = read::<K>(value).map_err(D::Error::custom)?;

        if !unread.is_empty() {
            resource.set_gap(Gap::unreadable(&unread));
        } else if !pruned.is_empty() && !accepts_pruned(resource.meta()) {
            let gap = Gap::pruned(&pruned, &resource.how_to_give_up());
            resource.set_gap(gap);
        }
        Ok(Self(resource))
    }
}

/// Omits one part after another until the rest can be read. Also returns their paths in the spec.
fn read<K: OwnKind>(mut value: Value) -> serde_json::Result<(K, BTreeSet<String>)> {
    let mut unread = BTreeSet::<String>::new();
    for _ in 0..MAX_OMITTED {
        let error = match serde_path_to_error::deserialize(&value) {
            Ok(resource) => return Ok((resource, unread)),
            Err(error) => error,
        };

        let path = error.path().to_string();
        if path == "spec" || !omit(&mut value, &Vec::from_iter(error.path())) {
            break;
        }

        // An object that fails because its required field was omitted is no further finding.
        if path.starts_with("spec") && !unread.iter().any(|it| it.starts_with(&format!("{path}.")))
        {
            unread.insert(path);
        }
    }

    value["spec"] = K::empty_spec();
    if serde_path_to_error::deserialize::<_, K>(&value).is_err() {
        value["status"] = Value::Null;
    }
    if unread.is_empty() {
        unread.insert("spec".to_owned());
    }
    let resource = serde_path_to_error::deserialize(&value);
    Ok((
        resource.map_err(serde_path_to_error::Error::into_inner)?,
        unread,
    ))
}

/// Removes the deepest part on the path that exists, and returns whether there was one.
fn omit(value: &mut Value, path: &[&Segment]) -> bool {
    match (value, path) {
        (Value::Object(fields), [Segment::Map { key }, rest @ ..]) => {
            fields.get_mut(key).is_some_and(|it| omit(it, rest)) || fields.remove(key).is_some()
        }
        (Value::Array(items), [Segment::Seq { index }, rest @ ..]) if *index < items.len() => {
            if !omit(&mut items[*index], rest) {
                items.remove(*index);
            }
            true
        }
        _ => false,
    }
}

impl<K: OwnKind> Resource for Tolerant<K> {
    type DynamicType = ();
    type Scope = K::Scope;

    fn kind((): &()) -> Cow<'_, str> {
        K::kind(&())
    }

    fn group((): &()) -> Cow<'_, str> {
        K::group(&())
    }

    fn version((): &()) -> Cow<'_, str> {
        K::version(&())
    }

    fn plural((): &()) -> Cow<'_, str> {
        K::plural(&())
    }

    fn meta(&self) -> &ObjectMeta {
        self.0.meta()
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        self.0.meta_mut()
    }
}

/// Most fields that a message names.
const MAX_LISTED: usize = 12;
/// Most parts that are omitted one by one; each costs another attempt to read the resource.
const MAX_OMITTED: usize = 1024;

#[cfg(test)]
mod tests {
    use super::*;

    fn gap(mut resource: Value) -> Option<(&'static str, String)> {
        resource["metadata"]["name"] = "xmpp".into();
        let read: Tolerant<XmppCluster> = serde_json::from_value(resource).expect("never fails");
        read.0.spec.gap.map(|it| (it.reason, it.fields))
    }

    #[test]
    fn each_unreadable_part_of_a_spec_is_named() {
        for (key, value, fields) in [
            ("next", json!(true), "spec.next"),
            (
                "chat",
                json!({ "a": 1, "b": {} }),
                "spec.chat.a, spec.chat.b",
            ),
            ("updatePolicy", json!("Next"), "spec.updatePolicy"),
            ("replicas", json!("auto"), "spec.replicas"),
            (
                "bridges",
                json!([{ "name": "a" }, { "name": 1 }]),
                "spec.bridges[1].name",
            ),
            ("bridges", json!([{}]), "spec.bridges[0]"),
            ("domain", json!(["a.test"]), "spec.domain"),
        ] {
            let mut resource = json!({ "spec": { "domain": "a.test" } });
            resource["spec"][key] = value;
            assert_eq!(gap(resource), Some((Gap::UNREADABLE, fields.to_owned())));
        }
        assert_eq!(gap(json!({})), Some((Gap::UNREADABLE, "spec".to_owned())));
    }

    #[test]
    fn the_annotation_names_pruned_fields_once_the_managed_fields_are_erased() {
        let spec = json!({ "domain": "a.test", "bridges": [{ "name": "a", "gateway": true }], "networkPolicy": {} });
        let mut resource = json!({ "metadata": { "uid": "1" }, "spec": spec });
        let cluster = serde_json::from_value(resource.clone()).expect("a resource");
        let key = pruned::NEWER_FIELDS;
        resource["metadata"]["annotations"][key] = pruned::newer_fields(&cluster).into();
        resource["spec"]["bridges"] = json!([{ "name": "a" }]);

        let managed = json!({ "f:metadata": { "f:annotations": { format!("f:{key}"): {} } } });
        for (uid, manager, is_pruned) in [
            ("1", None, true),
            ("1", Some("before-first-apply"), true),
            ("1", Some("operator"), false),
            ("of a copy", None, false),
        ] {
            let managers = manager.map(|it| json!([{ "manager": it, "fieldsV1": managed }]));
            resource["metadata"]["managedFields"] = managers.into();
            resource["metadata"]["uid"] = uid.into();
            let expected = is_pruned.then(|| (Gap::PRUNED, "spec.bridges[0].gateway".to_owned()));
            assert_eq!(gap(resource.clone()), expected);
        }
    }

    #[test]
    fn a_newer_status_is_no_obstacle() {
        let status = json!({ "next": 1, "votes": { "ready": 3 } });
        let resource = json!({ "spec": { "domain": "a.test" }, "status": status });
        assert_eq!(gap(resource), None);
    }

    #[test]
    fn a_field_with_a_manager_and_without_a_value_was_pruned() {
        let spec = json!({
            "domain": "a.test", "chat": {}, "web": null, "bridges": [{ "name": "a" }],
        });
        for (managed, fields) in [
            (json!({ ".": {}, "f:domain": {}, "f:web": {} }), None),
            (
                json!({ "f:backup": {}, "f:chat": { "f:upload": {} } }),
                None,
            ),
            (
                json!({ "f:bridges": { r#"k:{"name":"a"}"#: { "f:shared": {} } } }),
                None,
            ),
            (json!({ "f:groups": {} }), Some("spec.groups")),
            (
                json!({ "f:chat": { "f:next": {} } }),
                Some("spec.chat.next"),
            ),
            (
                json!({ "f:bridges": { r#"k:{"name":"a"}"#: { "f:gateway": {} } } }),
                Some("spec.bridges[0].gateway"),
            ),
            (
                json!({ "f:bridges": { r#"k:{"name":"b"}"#: { "f:name": {} } } }),
                None,
            ),
        ] {
            let managed = json!({ "f:spec": managed, "f:status": { "f:next": {} } });
            let metadata = json!({ "managedFields": [{}, { "fieldsV1": managed }] });
            let found = gap(json!({ "metadata": metadata, "spec": spec }));
            assert_eq!(found, fields.map(|it| (Gap::PRUNED, it.to_owned())));
        }
    }
}
