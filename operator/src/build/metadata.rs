//! The owner's labels and annotations of Secrets and PersistentVolumeClaims.
//!
//! The operator does not apply these objects as a whole, so server-side apply cannot remove a key
//! that has left a template. Instead, an annotation of each object lists the keys that it got.

use anyhow::ensure;
use serde_json::{Value, json};

use super::template::merge_metadata;
use crate::crd::{ObjectTemplate, TemplateMetadata};
use crate::model::cluster::Cluster;

/// For labels and for annotations, the annotation that lists the keys from a template.
const LISTS: [(&str, &str); 2] = [
    ("labels", "xmppcluster.dev/template-labels"),
    ("annotations", "xmppcluster.dev/template-annotations"),
];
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
pub fn decorate<'a>(cluster: &Cluster, objects: impl IntoIterator<Item = &'a mut Value>) {
    for object in objects {
        if let Some(template) = template_for(cluster, object) {
            add(&mut object["metadata"], &template);
        }
    }
}

/// *Pure.* The merge patch that brings a Secret or claim in line with its template, if it differs.
#[must_use]
pub fn correction(cluster: &Cluster, object: &Value) -> Option<Value> {
    let wanted = template_for(cluster, object)?;
    let found = &object["metadata"];
    if added(found) == wanted {
        return None;
    }

    let mut metadata = json!({});
    for (field, list) in LISTS {
        for key in listed(found, list) {
            metadata[field][key] = Value::Null;
        }
        metadata["annotations"][list] = Value::Null;
    }
    add(&mut metadata, &wanted);
    Some(json!({ "metadata": metadata }))
}

/// *Pure.* The part of an object's metadata that is from a template.
#[must_use]
pub fn added(metadata: &Value) -> TemplateMetadata {
    let [labels, annotations] = LISTS.map(|(field, list)| {
        let entry = |key: &str| Some((key.to_owned(), metadata[field][key].as_str()?.to_owned()));
        listed(metadata, list).filter_map(entry).collect()
    });
    TemplateMetadata {
        labels,
        annotations,
    }
}

pub(super) fn add(metadata: &mut Value, template: &TemplateMetadata) {
    let parts = [&template.labels, &template.annotations];
    for ((field, list), entries) in LISTS.into_iter().zip(parts) {
        for (key, value) in entries {
            metadata[field][key] = value.as_str().into();
        }

        let keys: Vec<&str> = entries.keys().map(String::as_str).collect();
        if !keys.is_empty() {
            metadata["annotations"][list] = keys.join(",").into();
        }
    }
}

fn listed<'a>(metadata: &'a Value, list: &str) -> impl Iterator<Item = &'a str> {
    let keys = metadata["annotations"][list].as_str().unwrap_or_default();
    keys.split_terminator(',')
}

fn template_for(cluster: &Cluster, object: &Value) -> Option<TemplateMetadata> {
    match object["kind"].as_str()? {
        "Secret" => of_secrets(cluster).ok(),
        "PersistentVolumeClaim" => of_claims(cluster).ok(),
        _ => None,
    }
}

/// Kubernetes would notice a fault in a claim's template only when a member needs a new volume.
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
