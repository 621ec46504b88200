//! Findings about resources that are nearly full, or will be within weeks.

use xmpp_admin::text::capacity_text;
use xmpp_node_api::status::{Capacity, NodeStatus, Pressure, Resource};

use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::steps::plugin;

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    let low = status.low_capacities().into_iter();
    low.filter_map(|it| finding(&status.name, &it))
}

fn finding(node: &str, capacity: &Capacity) -> Option<Finding> {
    let module = &capacity.name;
    let (code, object, subject, effect, fix) = match capacity.resource {
        Resource::Disk => (
            Code::DiskNearlyFull,
            node_object(node),
            format!("the disk of {node}"),
            "the store stops writing when only the reserved space is left; if the disk fills up \
             completely, the node exits",
            Fix::either(
                "free up space on the disk of node.dir, or enlarge it",
                "raise spec.storage.size of XmppCluster <cluster>, if the storage class allows \
                 volume expansion",
            )
            .then(SMALLER_STORE),
        ),
        Resource::StoreDisk => (
            Code::StoreDiskNearlyFull,
            node_object(node),
            format!("the store disk of {node}"),
            "the store stops writing when only the reserved space is left",
            Fix::either(
                "free up space on the disk of store.dir, or enlarge it",
                "enlarge the volume that spec.podTemplate mounts at store.dir",
            )
            .then(SMALLER_STORE),
        ),
        Resource::Budget => (
            Code::BudgetNearlyFull,
            format!("module {module}"),
            format!("the memory budget of {module}"),
            "at the limit, clients get resource-constraint errors",
            top_users().then(resize()).then(raise(
                &format!("--budget {module}=SIZE"),
                &format!("spec.limits.budgets.{module}"),
            )),
        ),
        Resource::State => (
            Code::StateNearlyFull,
            "limit state_bytes".to_owned(),
            "the memory for queued stanzas".to_owned(),
            "at the limit, all stanzas are returned as errors",
            Fix::new("reconnect the bridges that have queued stanzas in ")
                .and(plugin("status"))
                .then(resize())
                .then(raise_state_bytes()),
        ),
        Resource::Offline => (
            Code::OfflineNearlyFull,
            "limit state_bytes".to_owned(),
            "offline message storage (half of state_bytes)".to_owned(),
            "at the limit, messages for offline users are returned as errors",
            top_users().then(resize()).then(raise_state_bytes()),
        ),
        Resource::Routes => (
            Code::RoutesNearlyFull,
            "limit state_bytes".to_owned(),
            "the memory for queues to other servers".to_owned(),
            "messages for servers that already have a queue are returned as errors",
            plugin("federation links")
                .and(" shows the queues and their errors")
                .then(top_users())
                .then(raise_state_bytes()),
        ),
        Resource::Users => (
            Code::UsersNearlyFull,
            "limit clients.users".to_owned(),
            "the list of users".to_owned(),
            "at the limit, no user can be added",
            resize().then(Fix::either(
                "if node.toml sets clients.users, raise it on all nodes, and restart them one at a \
                 time",
                "if spec.config.clients.users is set, raise it",
            )),
        ),
        Resource::Files => (
            Code::FilesNearlyFull,
            "module upload".to_owned(),
            "the total upload quota".to_owned(),
            "at the limit, uploads are rejected",
            top_users()
                .then("if the disks or the S3 bucket have enough space, ")
                .and(Fix::either(
                    "run `xmpp chat enable --total-bytes SIZE`",
                    "raise spec.chat.upload.totalSize of XmppCluster <cluster>",
                )),
        ),
        Resource::Backups => (
            Code::BackupVolumeNearlyFull,
            "backup volume".to_owned(),
            "the backup volume".to_owned(),
            "backups fail if the volume cannot hold the retained backups plus a new one",
            Fix::either(
                "enlarge the volume, or lower --keep",
                "raise spec.backup.volume.size of XmppCluster <cluster>, or lower spec.backup.keep",
            )
            .and(", which deletes the oldest backups")
            .then("the next backup updates this finding"),
        ),
        // The findings about stores include the journal.
        Resource::Journal | Resource::Other => return None,
    };
    let state = match capacity.pressure() {
        _ if capacity.free() == 0 && capacity.resource != Resource::Backups => "is full",
        Pressure::Critical => "is nearly full",
        Pressure::Warning | Pressure::Normal => "is filling up",
    };
    let what = format!("{subject} {state}; {effect}");
    let finding = Finding::new(code, Severity::Warning, object, what);
    Some(
        finding
            .with_evidence_line(capacity_text(capacity))
            .with_fix(fix),
    )
}

fn top_users() -> Fix {
    plugin("abuse top").and(" shows the heaviest users")
}

fn resize() -> Fix {
    Fix::new("if the number of users has grown, ").and(Fix::either(
        "run `xmpp cluster limits --expected-users COUNT`",
        "raise spec.expectedUsers of XmppCluster <cluster>",
    ))
}

fn raise_state_bytes() -> Fix {
    raise("--state-bytes SIZE", "spec.config.limits.state_bytes")
}

fn raise(option: &str, field: &str) -> Fix {
    Fix::new("to raise only this limit, if the nodes have enough memory, ").and(Fix::either(
        format!("run: xmpp cluster limits {option}"),
        format!("set {field}"),
    ))
}

const SMALLER_STORE: &str =
    "to shrink a store, see \"All disks are full\" in docs/how-to/capacity.md";

#[cfg(test)]
mod tests {
    use xmpp_node_api::testing::sample;

    use super::*;

    #[test]
    fn each_resource_has_a_finding_with_its_fix_weeks_ahead() {
        for (resource, code, fix) in [
            (Resource::Disk, "disk_nearly_full", "node.dir"),
            (Resource::StoreDisk, "store_disk_nearly_full", "store.dir"),
            (Resource::Budget, "budget_nearly_full", "--budget pep="),
            (Resource::Budget, "budget_nearly_full", "xmpp abuse top"),
            (Resource::Budget, "budget_nearly_full", "--expected-users"),
            (Resource::Users, "users_nearly_full", "--expected-users"),
            (Resource::State, "state_nearly_full", "--state-bytes"),
            (Resource::Offline, "offline_nearly_full", "--state-bytes"),
            (Resource::Routes, "routes_nearly_full", "federation links"),
            (Resource::Users, "users_nearly_full", "clients.users"),
            (Resource::Files, "files_nearly_full", "--total-bytes"),
            (Resource::Backups, "backup_volume_nearly_full", "--keep"),
        ] {
            let found = |days| {
                let mut status = sample(2);
                status.capacities = vec![Capacity {
                    name: "pep".to_owned(),
                    days_left: Some(days),
                    ..Capacity::new(resource, 1 << 30, 4 << 30)
                }];
                findings(&status).next()
            };
            assert_eq!(found(31), None);
            let finding = found(21).expect("a finding");
            assert_eq!(finding.code, code);
            assert!(finding.fix.on_hosts.contains(fix), "{finding:?}");
            assert!(finding.evidence[0].contains("21 days"), "{finding:?}");
        }
    }
}
