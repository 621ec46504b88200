//! Finds the running original of a backup that is about to be restored. Pure.
//!
//! A backup of any release names the id of its cluster. Each restore gives a cluster a new id, so
//! its record keeps a *lineage*: the ids that it has had, and those whose backups it has restored.
//! A lineage can be lost with its namespace, so the location of the backups counts too.

use serde_json::Value;
use xmpp_node_api::wire_text::BACKUP_MAKER;

use crate::api::Object;
use crate::build::parts::{config_map, string_map};
use crate::crd::RestoreSpec;
use crate::model::Record;
use crate::model::cluster::Cluster;
use crate::model::names::Names;
use crate::plan::origin::{DRILL_OF, ORIGINAL, TAKEN_OVER};

/// Key of the cluster's record: its lineage, oldest first, separated by spaces.
pub(crate) const LINEAGE: &str = "lineage";
/// Key of the cluster's record: the part of its lineage that it has had itself.
pub(crate) const OWN_IDS: &str = "ownIds";
/// Key of the cluster's record: present once it has had data as a drill.
pub(crate) const RAN_AS_DRILL: &str = "ranAsDrill";
/// Key of the cluster's record: a hash of the restore for which the original was looked for.
pub(crate) const DECIDED: &str = "drillDecision";
/// The most ids in a lineage.
const MAX_IDS: usize = 200;

/// Another running `XmppCluster` with the same domain.
pub(crate) struct Neighbor {
    pub(crate) names: Names,
    pub(crate) resource: Object,
    pub(crate) record: Object,
}

/// Whether another cluster is the original of a backup.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Original {
    /// This one is, as `<namespace>/<name>`.
    Runs(String),
    /// The original is gone, hibernated, not visible, or the restored cluster itself.
    Absent,
    /// Only the id in the backup can tell.
    Unknown,
}

/// Whether `other` runs beside `cluster`, and could have made a backup that `cluster` accepts.
pub(crate) fn is_neighbor(cluster: &Cluster, other: &Object) -> bool {
    let names = &cluster.names;
    let spec = &other.dynamic().data["spec"];

    (other.namespace(), other.name()) != (names.namespace.as_str(), names.cluster())
        && spec["domain"] == cluster.spec.domain.as_str()
        && spec["hibernated"] != true
        && !other.is_terminating()
}

/// Stands for the lost record of a cluster, which may run nevertheless.
pub(crate) fn record_from_status(resource: &Object) -> Option<Object> {
    let id = resource.dynamic().data["status"]["clusterId"].as_str()?;
    let data = string_map(&[(Record::ID_KEY, id), (Record::STARTED_KEY, "true")]);
    Some(config_map(resource.meta().clone(), data))
}

/// The original of the backup that a cluster in `namespace` restores. `own` is that cluster's
/// lineage, and `maker` the id in the backup, if it is known.
pub(crate) fn original(
    namespace: &str,
    restore: &RestoreSpec,
    own: Option<&str>,
    neighbors: &[Neighbor],
    maker: Option<&str>,
) -> Original {
    let active = || neighbors.iter().filter(|it| it.is_active());
    let mut writers = active().filter(|it| it.backs_up_to(namespace, restore));

    let found = match maker {
        _ if neighbors.is_empty() => None,
        Some(id) if contains(own, id) => active().find(|it| it.has_id(id)),
        Some(id) => neighbors
            .iter()
            .find(|it| it.has_id(id))
            .or_else(|| active().find(|it| it.succeeds(id, namespace, restore)))
            .or_else(|| writers.find(|it| own.is_none() && it.is_restored())),
        // A restore without a name accepts only a location with the backups of one cluster.
        None => match writers.next() {
            Some(writer) if own.is_none() && restore.name.is_none() => Some(writer),
            _ => return Original::Unknown,
        },
    };
    found.map_or(Original::Absent, |it| Original::Runs(it.names.resource()))
}

impl Neighbor {
    /// Whether the neighbor acts as production, or will once it is restored.
    fn is_active(&self) -> bool {
        let text = |key| self.record.text(key);
        let is_isolated = text(ORIGINAL).is_some() && text(TAKEN_OVER) != Some("true");
        let has_begun = text(Record::STARTED_KEY) == Some("true")
            || text(LINEAGE).is_some()
            || text(DECIDED).is_some();
        has_begun && !is_isolated
    }

    /// Whether the id is its own. An isolated copy of volumes only borrows that of its original.
    pub(crate) fn has_id(&self, id: &str) -> bool {
        self.record.text(Record::ID_KEY) == Some(id)
            && (self.is_active() || self.record.text(DRILL_OF).is_some())
    }

    /// Whether the neighbor has had this id, or has taken that cluster's place. One that has merely
    /// restored its backup may be a forgotten test, which must not isolate a real restore.
    fn succeeds(&self, id: &str, namespace: &str, restore: &RestoreSpec) -> bool {
        let text = |key| self.record.text(key);
        let is_heir = text(TAKEN_OVER) == Some("true") || self.backs_up_to(namespace, restore);
        contains(text(OWN_IDS), id) || (is_heir && contains(text(LINEAGE), id))
    }

    fn is_restored(&self) -> bool {
        self.record.text(super::restoring::RESTORED).is_some()
            || self.record.text(DECIDED).is_some()
    }

    fn backs_up_to(&self, namespace: &str, restore: &RestoreSpec) -> bool {
        let backup = &self.resource.dynamic().data["spec"]["backup"];
        if let Some(s3) = &restore.s3 {
            let text = |key: &str| backup["s3"][key].as_str();
            return text("bucket") == Some(s3.bucket.as_str())
                && text("prefix") == s3.prefix.as_deref()
                && text("endpoint") == s3.endpoint.as_deref();
        }

        let created = self.names.backups_claim();
        let claim = backup.get("volume").map(|volume| {
            let named = volume.get("claimName").and_then(Value::as_str);
            named.unwrap_or(&created)
        });
        self.names.namespace == namespace
            && claim == restore.volume.as_ref().map(|it| it.claim_name.as_str())
    }
}

fn contains(lineage: Option<&str>, id: &str) -> bool {
    lineage.is_some_and(|it| it.split(' ').any(|known| known == id))
}

/// The lineage with these further ids.
pub(crate) fn extended<'a>(lineage: &'a str, ids: impl Iterator<Item = &'a str>) -> String {
    let mut all: Vec<&str> = lineage.split_whitespace().collect();
    for id in ids {
        if !all.contains(&id) {
            all.push(id);
        }
    }
    all[all.len().saturating_sub(MAX_IDS)..].join(" ")
}

/// The id of the cluster that made a backup, from the report of a Job or from the file name.
pub(crate) fn maker(text: &str) -> Option<&str> {
    match text.split_once(BACKUP_MAKER) {
        Some((_, rest)) => rest.split(',').next(),
        None => text.split([' ', '/']).find_map(id_in_name),
    }
}

/// Reads `xmpp-<time>-<id>[.after-<time>].backup`, with an id as the operator generates it.
fn id_in_name(name: &str) -> Option<&str> {
    let rest = name.strip_prefix("xmpp-")?.strip_suffix(".backup")?;
    let id = rest.split_once("Z-")?.1.split('.').next()?;
    (id.len() == 16 && id.bytes().all(|it| it.is_ascii_hexdigit())).then_some(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_reports_tell_who_made_a_backup() {
        let id = "0123456789abcdef";
        let name = format!("xmpp-20261221T030000Z-{id}");
        for (text, expected) in [
            (format!("{name}.backup"), Some(id)),
            (format!("{name}.after-20261220T030000Z.backup"), Some(id)),
            (
                format!("1 backup(s) up to {name}.backup can be decrypted"),
                Some(id),
            ),
            (
                format!("/backups/a.backup, created at 03:00 UTC by cluster {id}, has"),
                Some(id),
            ),
            (format!("{name}-copy.backup"), None),
            ("monday.backup".to_owned(), None),
        ] {
            assert_eq!(maker(&text), expected, "{text}");
        }
    }
}
