//! The condition `UpdateAvailable`.

use xmpp_node_api::shell::word;

use super::Conditions;
use crate::model::names::UPDATE;
use crate::plan::update::{Update, WaitsFor};
use crate::report::Findings;

/// Reports a pending update of the pods, and what it waits for.
pub(super) fn set_condition(found: &Findings<'_>, conditions: &mut Conditions<'_>) {
    let kind = "UpdateAvailable";
    let names = &found.cluster.names;
    match (&found.update, conditions.old(kind).cloned()) {
        (Some(Some(update)), _) if matches!(update.waits, WaitsFor::Release) => {
            conditions.set(kind, Some(false), "ReleaseTooOld", &update.change);
        }
        (
            Some(Some(Update {
                change,
                waits: WaitsFor::Time(when),
                ..
            })),
            _,
        ) => {
            let message = format!("{change}: the pods will be replaced {when}");
            conditions.set(kind, Some(true), "WaitsForTurn", &message);
        }
        (Some(Some(update)), _) => {
            let action = match update.waits {
                WaitsFor::Outage => "stop all members and start them together",
                _ => "start a rolling update",
            };
            let message = format!(
                "{}: to {action}, run `kubectl annotate xmc {} -n {} --overwrite {UPDATE}={}`",
                update.change,
                word(&names.cluster),
                word(&names.namespace),
                word(&update.id)
            );
            conditions.set(kind, Some(true), "WaitsForOwner", &message);
        }
        (Some(None), _) if found.lagging.is_empty() => {
            conditions.set(kind, Some(false), "UpToDate", "the pods are up to date");
        }
        (Some(None), _) => {
            let pods = found.lagging.join(", ");
            let message = format!("no update needs an approval, but these pods are older: {pods}");
            conditions.set(kind, Some(false), "PodsOutdated", &message);
        }
        (None, Some(old)) => conditions.keep(old),
        (None, None) if found.cluster.spec.paused => {
            conditions.set(kind, None, "Paused", "reconciliation is paused");
        }
        (None, None) => conditions.set(kind, None, "NotKnown", "the spec is not valid"),
    }
}
