//! The owner's labels and annotations: `spec.commonMetadata`, and the templates of Secrets and
//! PersistentVolumeClaims.
//!
//! The operator does not apply Secrets, claims and the cluster's record as a whole, so server-side
//! apply cannot remove a key that has left the spec. Instead, an annotation of each such object
//! lists the keys that it got.

use anyhow::ensure;
use kube::api::ObjectMeta;
use serde_json::{Value, json};

use super::parts::StringMap;
use super::template::{is_reserved, merge_entries};
use crate::api::{Object, to_json};
use crate::crd::{ObjectTemplate, TemplateMetadata};
use crate::model::cluster::Cluster;

/// The annotation that lists the keys of the labels from a template.
const LABEL_KEYS: &str = "xmppcluster.dev/template-labels";
/// The annotation that lists the keys of the annotations from a template.
const ANNOTATION_KEYS: &str = "xmppcluster.dev/template-annotations";
const NAME_RULE: &str =
    "use at most 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends";

/// *Pure.* The content of `spec.commonMetadata`.
///
/// # Errors
/// A key is reserved, or Kubernetes would refuse a key or value.
pub fn common(cluster: &Cluster) -> anyhow::Result<TemplateMetadata> {
    let mut all = cluster.spec.common_metadata.clone().unwrap_or_default();
    check(cluster, &all, "spec.commonMetadata")?;
    all.annotations
        .retain(|key, _| !cluster.withholds_annotation(key));
    Ok(all)
}

/// *Pure.* The labels and annotations of Secrets.
///
/// # Errors
/// As for [`common`].
pub fn of_secrets(cluster: &Cluster) -> anyhow::Result<TemplateMetadata> {
    let template = cluster.spec.secret_template.as_ref();
    over_common(cluster, template, "spec.secretTemplate.metadata")
}

/// *Pure.* The labels and annotations of claims.
///
/// # Errors
/// As for [`common`].
pub fn of_claims(cluster: &Cluster) -> anyhow::Result<TemplateMetadata> {
    let template = cluster.spec.volume_claim_template.as_ref();
    over_common(cluster, template, "spec.volumeClaimTemplate.metadata")
}

/// *Pure.* Adds the owner's metadata to each object, since an admission policy may demand labels
/// from the first write on. An invalid template is left out: it must not stop a renewal.
pub fn decorate<'a>(cluster: &Cluster, objects: impl IntoIterator<Item = &'a mut Object>) {
    for object in objects {
        match template_for(cluster, object) {
            Some(template) => add(object.meta_mut(), &template),
            None => add_common(cluster, object.meta_mut()),
        }
    }
}

/// *Pure.* Adds the valid entries of `spec.commonMetadata` whose keys are not set yet.
pub fn add_common(cluster: &Cluster, metadata: &mut ObjectMeta) {
    let Some(given) = &cluster.spec.common_metadata else {
        return;
    };

    let labels = given.labels.iter().filter(|(_, value)| is_value(value));
    for (key, value) in labels.filter(|(key, _)| is_key(key) && !is_reserved(key)) {
        let labels = metadata.labels.get_or_insert_default();
        labels.entry(key.clone()).or_insert_with(|| value.clone());
    }
    for (key, value) in &given.annotations {
        if is_key(key) && !is_reserved(key) && !cluster.withholds_annotation(key) {
            let annotations = metadata.annotations.get_or_insert_default();
            annotations
                .entry(key.clone())
                .or_insert_with(|| value.clone());
        }
    }
}

/// *Pure.* The merge patch that brings a Secret, a claim or the record in line with the spec, if it
/// differs.
pub fn correction(cluster: &Cluster, object: &Object) -> Option<Value> {
    let desired = template_for(cluster, object)?;
    let found = object.meta();
    if added(found) == desired {
        return None;
    }

    let mut metadata = ObjectMeta::default();
    add(&mut metadata, &desired);
    let mut patch = to_json(&metadata);

    // `null` removes what only the previous template had.
    let mut remove_unless_set = |field: &str, key: &str| {
        if patch[field].get(key).is_none() {
            patch[field][key] = Value::Null;
        }
    };
    for (field, list) in [("labels", LABEL_KEYS), ("annotations", ANNOTATION_KEYS)] {
        for key in listed(found, list) {
            remove_unless_set(field, key);
        }
        remove_unless_set("annotations", list);
    }
    Some(json!({ "metadata": patch }))
}

/// *Pure.* The part of an object's metadata that is from a template.
pub fn added(metadata: &ObjectMeta) -> TemplateMetadata {
    let only_listed = |entries: Option<&StringMap>, list: &str| {
        let mut entries = entries.cloned().unwrap_or_default();
        entries.retain(|key, _| listed(metadata, list).any(|it| it == key));
        entries
    };
    TemplateMetadata {
        labels: only_listed(metadata.labels.as_ref(), LABEL_KEYS),
        annotations: only_listed(metadata.annotations.as_ref(), ANNOTATION_KEYS),
    }
}

pub(super) fn add(metadata: &mut ObjectMeta, template: &TemplateMetadata) {
    let keys = |entries: &StringMap| entries.keys().cloned().collect::<Vec<_>>().join(",");

    if !template.labels.is_empty() {
        let labels = metadata.labels.get_or_insert_default();
        labels.extend(template.labels.clone());
        let annotations = metadata.annotations.get_or_insert_default();
        annotations.insert(LABEL_KEYS.to_owned(), keys(&template.labels));
    }

    if !template.annotations.is_empty() {
        let annotations = metadata.annotations.get_or_insert_default();
        annotations.extend(template.annotations.clone());
        annotations.insert(ANNOTATION_KEYS.to_owned(), keys(&template.annotations));
    }
}

fn listed<'a>(metadata: &'a ObjectMeta, list: &str) -> impl Iterator<Item = &'a str> {
    let keys = metadata.annotations.as_ref().and_then(|it| it.get(list));
    keys.map_or("", String::as_str).split_terminator(',')
}

fn template_for(cluster: &Cluster, object: &Object) -> Option<TemplateMetadata> {
    match object.kind() {
        "Secret" => of_secrets(cluster).ok(),
        "PersistentVolumeClaim" => of_claims(cluster).ok(),
        "ConfigMap" if object.name() == cluster.names.record() => common(cluster).ok(),
        _ => None,
    }
}

fn over_common(
    cluster: &Cluster,
    template: Option<&ObjectTemplate>,
    at: &str,
) -> anyhow::Result<TemplateMetadata> {
    let mut all = common(cluster)?;
    if let Some(given) = template.and_then(|it| it.metadata.as_ref()) {
        check(cluster, given, at)?;
        all.labels.extend(given.labels.clone());
        all.annotations.extend(given.annotations.clone());
    }
    Ok(all)
}

/// Kubernetes would notice a problem in a claim's template only when a member needs a new volume.
fn check(cluster: &Cluster, given: &TemplateMetadata, at: &str) -> anyhow::Result<()> {
    merge_entries(&mut cluster.retained_meta(""), given, at)?;

    for (field, entries) in [
        ("labels", &given.labels),
        ("annotations", &given.annotations),
    ] {
        for key in entries.keys() {
            ensure!(
                is_key(key),
                "{at}.{field}.{key}: invalid key: after an optional lowercase DNS name \
                 and '/', {NAME_RULE}"
            );
        }
    }
    for (key, value) in &given.labels {
        ensure!(
            is_value(value),
            "{at}.labels.{key}: invalid value: {NAME_RULE}"
        );
    }
    Ok(())
}

fn is_value(value: &str) -> bool {
    value.is_empty() || is_name(value)
}

fn is_key(key: &str) -> bool {
    let Some((prefix, name)) = key.split_once('/') else {
        return is_name(key);
    };

    is_name(name)
        && prefix.len() <= 253
        && prefix.split('.').all(is_name)
        && !prefix.contains(|it: char| it == '_' || it.is_ascii_uppercase())
}

fn is_name(text: &str) -> bool {
    let is_plain = |it: char| it.is_ascii_alphanumeric();
    text.len() <= 63
        && text.starts_with(is_plain)
        && text.ends_with(is_plain)
        && text.chars().all(|it| is_plain(it) || "-_.".contains(it))
}
