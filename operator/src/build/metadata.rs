//! The owner's labels and annotations of Secrets and PersistentVolumeClaims.
//!
//! The operator does not apply these objects as a whole, so server-side apply cannot remove a key
//! that has left a template. Instead, an annotation of each object lists the keys that it got.

use anyhow::ensure;
use kube::api::ObjectMeta;
use serde_json::{Value, json};

use super::parts::StringMap;
use super::template::merge_metadata;
use crate::api::{Object, to_json};
use crate::crd::{ObjectTemplate, TemplateMetadata};
use crate::model::cluster::Cluster;

/// The annotation that lists the keys of the labels from a template.
const LABEL_KEYS: &str = "xmppcluster.dev/template-labels";
/// The annotation that lists the keys of the annotations from a template.
const ANNOTATION_KEYS: &str = "xmppcluster.dev/template-annotations";
const NAME_RULE: &str =
    "use at most 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends";

/// *Pure.* The content of `spec.secretTemplate`.
///
/// # Errors
/// A key is reserved, or Kubernetes would refuse a key or value.
pub fn of_secrets(cluster: &Cluster) -> anyhow::Result<TemplateMetadata> {
    let template = cluster.spec.secret_template.as_ref();
    checked(cluster, template, "spec.secretTemplate")
}

/// *Pure.* The content of `spec.volumeClaimTemplate`.
///
/// # Errors
/// As for [`of_secrets`].
pub fn of_claims(cluster: &Cluster) -> anyhow::Result<TemplateMetadata> {
    let template = cluster.spec.volume_claim_template.as_ref();
    checked(cluster, template, "spec.volumeClaimTemplate")
}

/// *Pure.* Adds its template to each Secret and claim, since an admission policy may demand labels
/// from the first write on. An invalid template is left out: it must not stop a renewal.
pub fn decorate<'a>(cluster: &Cluster, objects: impl IntoIterator<Item = &'a mut Object>) {
    for object in objects {
        if let Some(template) = template_for(cluster, object) {
            add(object.meta_mut(), &template);
        }
    }
}

/// *Pure.* The merge patch that brings a Secret or claim in line with its template, if it differs.
pub fn correction(cluster: &Cluster, object: &Object) -> Option<Value> {
    let wanted = template_for(cluster, object)?;
    let found = object.meta();
    if added(found) == wanted {
        return None;
    }

    let mut metadata = ObjectMeta::default();
    add(&mut metadata, &wanted);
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
        _ => None,
    }
}

/// Kubernetes would notice a problem in a claim's template only when a member needs a new volume.
fn checked(
    cluster: &Cluster,
    template: Option<&ObjectTemplate>,
    at: &str,
) -> anyhow::Result<TemplateMetadata> {
    let Some(given) = template.and_then(|it| it.metadata.as_ref()) else {
        return Ok(TemplateMetadata::default());
    };
    merge_metadata(&mut cluster.retained_meta(""), Some(given), at)?;

    for (field, entries) in [
        ("labels", &given.labels),
        ("annotations", &given.annotations),
    ] {
        for key in entries.keys() {
            ensure!(
                is_key(key),
                "{at}.metadata.{field}.{key}: invalid key: after an optional lowercase DNS name \
                 and '/', {NAME_RULE}"
            );
        }
    }
    for (key, value) in &given.labels {
        ensure!(
            value.is_empty() || is_name(value),
            "{at}.metadata.labels.{key}: invalid value: {NAME_RULE}"
        );
    }
    Ok(given.clone())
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
