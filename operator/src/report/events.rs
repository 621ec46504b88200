//! The events that report what got worse between two statuses.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::Findings;
use crate::api::{NewEvent, hash};
use crate::crd::status::XmppClusterStatus;

/// Conditions with the status that means a fault. A change to it is an event. `Progressing` is not among them, as each step writes an
/// event itself.
const FAULTS: [(&str, &str); 25] = [
    ("Available", "False"),
    ("BackupsReady", "False"),
    ("CapacityAvailable", "False"),
    ("CertificatesReady", "False"),
    ("ChatReady", "False"),
    ("Conflict", "True"),
    ("Degraded", "True"),
    ("DnsPublished", "False"),
    ("DomainsReady", "False"),
    ("ErasurePending", "True"),
    ("FederationReady", "False"),
    ("JitsiConnected", "False"),
    ("JitsiProxyReady", "False"),
    ("JitsiReady", "False"),
    ("LimitsReady", "False"),
    ("MembersSpread", "False"),
    ("Reconciled", "False"),
    ("Restored", "False"),
    ("RoomServicesReady", "False"),
    ("RoomsReady", "False"),
    ("RouteReady", "False"),
    ("StoreReady", "False"),
    ("UsersReady", "False"),
    ("VolumesReady", "False"),
    ("WebReady", "False"),
];

/// *Pure.* The events that are due after the status `before` was replaced by `after`.
#[must_use]
pub fn events(
    found: &Findings<'_>,
    before: Option<&XmppClusterStatus>,
    after: &XmppClusterStatus,
) -> Vec<NewEvent> {
    let mut events = Vec::new();
    for (kind, worse) in FAULTS {
        let of = |status: &XmppClusterStatus| -> Option<Condition> {
            let mut all = status.conditions.iter();
            all.find(|one| one.type_ == kind).cloned()
        };
        let Some(new) = of(after).filter(|new| new.status == worse) else {
            continue;
        };
        let old = before.and_then(of);
        // A new cluster has neither a majority nor SRV records nor a proxy yet, which is no fault.
        let young = old.is_none()
            && (kind == "Available" || kind == "DnsPublished" || new.reason == "NoProxy");
        let same = old.is_some_and(|old| {
            // The message of a lost majority lists the silent members, and changes with each of them.
            let loss = kind == "Available" && old.status == new.status;
            loss || (old.status, old.reason, old.message)
                == (new.status.clone(), new.reason.clone(), new.message.clone())
        });
        // The owner wants it so, and every new member fills its store.
        let is_usual = new.reason == "Hibernated" || new.reason == "StoreFilling";
        if !same && !young && !is_usual {
            let pod = new.message.split(':').next().unwrap_or_default();
            let pod = found.view.named(pod).map(|pod| pod.name.clone());
            // Events with one subject are merged, and keep the first note. Each list of erasures needs its own.
            let list = (kind == "ErasurePending").then(|| hash(&new.message.as_str().into()));
            events.push(NewEvent {
                warning: true,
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
        let (reason, note) = match found.bridge_faults.get(&bridge.name) {
            // These messages name the bridge themselves.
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
    let told = before.and_then(waiting).is_some_and(|old| old == note);
    (!told).then(|| NewEvent {
        warning: false,
        reason: "UpdateAvailable".to_owned(),
        subject: String::new(),
        note,
    })
}
