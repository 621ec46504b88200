//! The events that report what got worse between two statuses.

use super::Findings;
use crate::api::{NewEvent, hash};
use crate::crd::status::XmppClusterStatus;
use crate::model::condition::table::ends_by_itself;
use crate::model::{is_problem, pod_in_message};

/// `Ready` repeats the problem of another condition, and each bridge has its own events.
const SUMMARIES: [&str; 2] = ["BridgesReady", "Ready"];

/// *Pure.* The events that are due after the status `before` was replaced by `after`.
pub fn events(
    found: &Findings<'_>,
    before: Option<&XmppClusterStatus>,
    after: &XmppClusterStatus,
) -> Vec<NewEvent> {
    let mut events = Vec::new();
    let problems = after
        .conditions
        .iter()
        .filter(|it| is_problem(it) && !SUMMARIES.contains(&it.type_.as_str()));

    for new in problems.cloned() {
        let kind = new.type_.as_str();
        let old = before.and_then(|it| it.conditions.iter().find(|old| old.type_ == kind).cloned());
        // A new cluster has neither a majority nor SRV records nor a proxy yet, which is no
        // problem.
        let is_starting = old.is_none()
            && (kind == "Available" || kind == "DnsPublished" || new.reason == "NoProxy");
        let same = old.is_some_and(|old| {
            // The message of a lost majority lists the silent members, and changes with each of
            // them.
            let loss = kind == "Available" && old.status == new.status;
            loss || (old.status, old.reason, old.message)
                == (new.status.clone(), new.reason.clone(), new.message.clone())
        });

        if !same && !is_starting {
            let pod = pod_in_message(&new.message);
            let pod = found.view.named(pod).map(|pod| pod.name.clone());
            // Events with one subject are merged, and keep the first note. Each list of erasures
            // needs its own.
            let list = (kind == "ErasurePending").then(|| hash(&new.message.as_str().into()));
            events.push(NewEvent {
                warning: !ends_by_itself(&new.reason),
                reason: new.reason,
                subject: list.or(pod).unwrap_or_default(),
                note: new.message,
            });
        }
    }

    events.extend(update(before, after));

    for bridge in &after.bridges {
        let old = before.and_then(|before| {
            let mut all = before.bridges.iter();
            all.find(|old| old.name == bridge.name)
        });
        let Some(error) = &bridge.last_error else {
            continue;
        };
        if old.is_some_and(|old| old.last_error.as_ref() == Some(error)) {
            continue;
        }

        let (reason, note) = match found.bridge_problems.get(&bridge.name) {
            // The messages of these problems name the bridge themselves.
            Some(_) => ("BridgeFaulty", error.clone()),
            None => {
                let refused = found.refused.get(&bridge.name);
                let reason = refused.map_or("BridgeRefused", |refused| refused.reason);
                (reason, format!("bridge {}: {error}", bridge.name))
            }
        };
        events.push(NewEvent {
            warning: true,
            reason: reason.to_owned(),
            subject: bridge.name.clone(),
            note,
        });
    }
    events
}

/// The event of an update that has come to wait for the owner.
fn update(before: Option<&XmppClusterStatus>, after: &XmppClusterStatus) -> Option<NewEvent> {
    let waiting = |status: &XmppClusterStatus| {
        let mut all = status.conditions.iter();
        let found = all.find(|one| one.type_ == "UpdateAvailable" && one.status == "True");
        found.map(|found| found.message.clone())
    };
    let note = waiting(after)?;
    let was_reported = before.and_then(waiting).is_some_and(|old| old == note);
    (!was_reported).then(|| NewEvent {
        warning: false,
        reason: "UpdateAvailable".to_owned(),
        subject: String::new(),
        note,
    })
}
