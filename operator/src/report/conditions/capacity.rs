//! The condition `CapacityAvailable`: whether a resource is nearly full, or will be within weeks.
//!
//! The message has no figures, since each change of it is a write of the status and an event.

use std::collections::BTreeSet;

use xmpp_node_api::status::{Capacity, Pressure, Resource};

use super::Conditions;
use crate::report::Findings;

const KIND: &str = "CapacityAvailable";

/// Names each resource that needs attention, with its fix.
pub(super) fn set_condition(found: &Findings<'_>, conditions: &mut Conditions<'_>) {
    let statuses = found.view.statuses();
    let mut low = BTreeSet::new();
    let mut worst = Pressure::Normal;
    for status in &statuses {
        for capacity in status.low_capacities() {
            if let Some(advice) = advice(&status.name, &capacity) {
                low.insert(advice);
                worst = worst.max(capacity.pressure());
            }
        }
    }

    // A member that restarts may be the one with the full disk, and each restart would repeat the
    // event.
    let are_all_known = i32::try_from(statuses.len()).is_ok_and(|it| it >= found.view.replicas);
    let old = conditions.old(KIND).filter(|old| old.status == "False");
    let is_worse = |reason: &str| worst == Pressure::Critical && reason != CRITICAL;
    if let Some(old) = old.filter(|old| !are_all_known && !is_worse(&old.reason)) {
        return conditions.keep(old.clone());
    }

    let message = Vec::from_iter(low).join("; ") + "; run `kubectl xmpp doctor` for details";
    match worst {
        _ if statuses.is_empty() => {
            let (reason, message) = found.leaderless();
            conditions.set(KIND, None, reason, message);
        }
        Pressure::Normal => {
            let message = "no disk, budget or quota is nearly full";
            conditions.set(KIND, Some(true), "Sufficient", message);
        }
        Pressure::Warning => conditions.set(KIND, Some(false), "CapacityLow", &message),
        Pressure::Critical => conditions.set(KIND, Some(false), CRITICAL, &message),
    }
}

const CRITICAL: &str = "CapacityCritical";

fn advice(member: &str, capacity: &Capacity) -> Option<String> {
    let (subject, field) = match capacity.resource {
        Resource::Disk => (format!("the volume of {member}"), "spec.storage.size"),
        Resource::StoreDisk => (
            format!("the store of {member}"),
            "the size of the volume of store.dir",
        ),
        Resource::Budget => (
            format!("the budget of {}", capacity.name),
            "spec.expectedUsers or spec.limits.budgets",
        ),
        Resource::State => ("the memory for queued stanzas".to_owned(), STATE_BYTES),
        Resource::Offline => ("offline storage".to_owned(), STATE_BYTES),
        Resource::Routes => (
            "the memory for queues to other servers".to_owned(),
            STATE_BYTES,
        ),
        Resource::Users => (
            "the list of users".to_owned(),
            "spec.expectedUsers, or spec.config.clients.users if it is set",
        ),
        Resource::Files => (
            "the total upload quota".to_owned(),
            "spec.chat.upload.totalSize",
        ),
        Resource::Backups => ("the backup volume".to_owned(), "spec.backup.volume.size"),
        // `StoreReady` reports the journal.
        Resource::Journal | Resource::Other => return None,
    };
    Some(format!("{subject} is filling up: raise {field}"))
}

const STATE_BYTES: &str = "spec.expectedUsers or spec.config.limits.state_bytes";
