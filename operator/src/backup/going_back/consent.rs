//! The annotation that confirms going back: `<name of the backup>:<code>`. Pure.

use xmpp_node_api::shell::word;

use crate::api::{hash, to_json};
use crate::crd::RestoreSpec;
use crate::model::cluster::Cluster;
use crate::model::names::GO_BACK;

/// A copy of the volumes has the same id, but another uid.
fn code(cluster: &Cluster, id: &str) -> String {
    hash(&to_json(&(&cluster.uid, id)))[..8].to_owned()
}

/// *Pure.* The command that takes the cluster with this id back to a backup.
pub(super) fn command(cluster: &Cluster, id: &str, backup: Option<&str>) -> String {
    format!(
        "kubectl annotate xmc {} -n {} --overwrite {GO_BACK}={}:{}",
        word(&cluster.names.cluster),
        word(&cluster.names.namespace),
        word(backup.unwrap_or("BACKUP")),
        word(code(cluster, id))
    )
}

/// The backup that was confirmed for the cluster with this id, or why the confirmation is not
/// enough.
pub(crate) fn confirmed(cluster: &Cluster, id: &str) -> Option<Result<RestoreSpec, String>> {
    let (name, given) = cluster.annotations.get(GO_BACK)?.rsplit_once(':')?;
    (given == code(cluster, id)).then(|| source(cluster, name))
}

fn source(cluster: &Cluster, name: &str) -> Result<RestoreSpec, String> {
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || "._-".contains(it);
    let stem = name.strip_suffix(".backup").unwrap_or_default();
    if stem.is_empty() || name.len() > 255 || !name.chars().all(is_allowed) {
        return Err(format!(
            "annotation {GO_BACK}: the part before the colon must be a name from `kubectl xmpp backup list`"
        ));
    }

    let Some(mut restore) = cluster.spec.restore_from.clone() else {
        return Err(format!(
            "spec.restoreFrom is missing: set it to the location and the key of {name}"
        ));
    };
    match restore.name.replace(name.to_owned()) {
        Some(other) if other != name => Err(format!(
            "spec.restoreFrom.name is {other}, but the annotation confirms {name}: remove the field, or name the same backup"
        )),
        _ => Ok(restore),
    }
}
