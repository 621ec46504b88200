//! What looks like a failure, but is part of every start, restart or waking, for a limited time.

use jiff::SignedDuration;

use super::Conditions;
use crate::model::condition::table::{CATCHING_UP, SPEC_NOT_APPLIED, STARTING};

/// Time to add a Node, attach a volume, pull the image and elect a leader.
const START_TIMEOUT: SignedDuration = SignedDuration::from_mins(5);
/// Time for the Job that a CronJob starts when it is resumed.
const CATCH_UP_TIMEOUT: SignedDuration = SignedDuration::from_hours(1);

/// Whether members that are still starting explain this trouble. They do not if the cluster was
/// ready a moment ago and nobody has edited it.
pub(super) fn explains(reason: &str, conditions: &Conditions<'_>) -> bool {
    let is_usual = match reason {
        "NoQuorum" | "SchedulingGated" | "Unschedulable" => !conditions.was_true("Ready"),
        // The member serves, and answers the operator again when it has loaded the new CA.
        "ReplacingCa" => true,
        _ => false,
    };
    if !is_usual {
        return false;
    }

    conditions
        .old("Degraded")
        .is_none_or(|old| match old.reason.as_str() {
            STARTING => conditions.age(old) < START_TIMEOUT,
            SPEC_NOT_APPLIED => true,
            _ => !conditions.was_true("Degraded"),
        })
}

/// Replaces the reason of scheduled Jobs that became overdue during hibernation.
pub(super) fn excuse_missed_jobs(conditions: &mut Conditions<'_>) {
    let available = conditions.old("Available");
    let wakes = available.is_some_and(|it| it.reason == "Hibernated");

    for (kind, overdue) in [
        ("BackupsReady", "BackupOverdue"),
        ("BackupsVerified", "VerificationOverdue"),
    ] {
        let old = conditions.old(kind).filter(|it| it.reason == CATCHING_UP);
        let has_time = wakes || old.is_some_and(|it| conditions.age(it) < CATCH_UP_TIMEOUT);

        if has_time && conditions.get(kind).is_some_and(|it| it.reason == overdue) {
            let message = "a Job was due during hibernation, and runs once the members are ready";
            conditions.set(kind, Some(false), CATCHING_UP, message);
        }
    }
}
