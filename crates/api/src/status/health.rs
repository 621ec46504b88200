//! Whether a member can be relied on. A member that answers may still be of no use to a majority:
//! its disk may hang, or it may not be ready. All programs that count members use this module.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{NodeStatus, PeerStatus, PendingWrite, Readiness};

/// The health that a member reports to its peers.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Health {
    /// Whether the node currently accepts stanzas.
    pub ready: Readiness,
    /// Whether the node is draining and rejects new streams.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub draining: bool,
    /// Whether the node is about to stop or to be removed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub departing: bool,
    /// The disk operation in progress.
    pub pending: Option<PendingWrite>,
    /// The node's store, if the cluster has one. A member with a failed store still serves
    /// connections.
    pub store: Option<super::StoreStatus>,
    /// The latest backup volume report. In a node status, it appears under the capacities instead.
    pub backup_volume: Option<super::BackupVolume>,
    /// When the member last created a backup.
    pub last_backup: Option<crate::time::Timestamp>,
    /// The latest results of backups that the member knows.
    pub backups: Option<super::BackupResults>,
    /// The member's floating addresses, if it has any.
    pub floating: Option<super::FloatingStatus>,
    /// The memory that is available to the member.
    pub memory_bytes: Option<u64>,
}

impl Health {
    /// The hung write, if any.
    #[must_use]
    pub fn hanging(&self) -> Option<PendingWrite> {
        self.pending.filter(|pending| pending.hangs)
    }

    /// Why the member is unavailable, as a phrase to append to its name.
    #[must_use]
    pub fn problem(&self) -> Option<String> {
        match self.hanging() {
            Some(pending) => Some(format!("has a stalled disk: {pending}")),
            None => (!self.ready.ok).then(|| {
                format!(
                    "is not ready: {}",
                    super::reason::explained(&self.ready.reason)
                )
            }),
        }
    }
}

impl NodeStatus {
    /// The health that this node reports to its peers.
    #[must_use]
    pub fn health(&self) -> Health {
        Health {
            ready: self.ready.clone(),
            draining: self.draining,
            departing: false,
            pending: self.disk.and_then(|disk| disk.pending),
            store: self.store.clone(),
            backup_volume: None,
            last_backup: None,
            backups: self.backups,
            floating: self.floating.clone(),
            memory_bytes: self.size.and_then(|it| it.memory_bytes),
        }
    }
}

impl PeerStatus {
    /// Why the member is unavailable, as a phrase to append to its name. A member that reports no
    /// health is available as long as it is reachable.
    #[must_use]
    pub fn problem(&self) -> Option<String> {
        match self.reachable {
            true => self.health.as_ref()?.problem(),
            false => Some("is not reachable".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_missing_if_its_disk_hangs_or_it_is_not_ready() {
        let (ready, unready) = (
            r#""ready":{"ok":true,"reason":""}"#,
            r#""ready":{"ok":false,"reason":"why"}"#,
        );
        let pending = |file, hangs| {
            format!(r#","pending":{{"file":"{file}","age_ms":7900,"hangs":{hangs}}}"#)
        };
        let hangs = |what| format!("has a stalled disk: {what} has not completed after 7 s");
        for (ready, more, problem) in [
            (ready, String::new(), None),
            (ready, pending("snapshot", false), None),
            (ready, r#","of_a_later_release":1"#.to_owned(), None),
            (unready, String::new(), Some("is not ready: why".to_owned())),
            (ready, pending("log", true), Some(hangs("a log write"))),
            (unready, pending("log", true), Some(hangs("a log write"))),
            (
                ready,
                pending("archive", true),
                Some(hangs("an operation in node.dir")),
            ),
        ] {
            let json = format!("{{{ready}{more}}}");
            let health: Health = serde_json::from_str(&json).expect("is readable");
            assert_eq!(health.problem(), problem, "{json}");
        }
    }
}
