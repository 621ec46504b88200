//! Kubernetes events: those about the cluster's objects that the operator reads, and those about
//! its own resources that it writes.

use jiff::Timestamp;
use k8s_openapi::api::events::v1::Event as KubeEvent;
use kube::api::ListParams;
use kube::runtime::events::{Event, EventType};
use kube::{Api, Resource};

use super::error::failed;
use super::{Access, ApiError};
use crate::crd::XmppBridgeStatus;

/// A warning about one of the cluster's objects, written by Kubernetes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeenEvent {
    /// The reason in one word.
    pub reason: String,
    /// The message.
    pub note: String,
    /// The time of its last occurrence.
    pub at: Timestamp,
}

/// An event about an `XmppCluster` or an `XmppBridge`, to be written by the operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewEvent {
    /// The event is of type `Warning`, not `Normal`.
    pub warning: bool,
    /// The reason in one word.
    pub reason: String,
    /// The pod, bridge or user that the event concerns; empty if it concerns the whole cluster.
    pub subject: String,
    /// The message.
    pub note: String,
}

impl Access {
    /// Reads the warnings about an object, the newest first.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn events(
        &self,
        namespace: &str,
        kind: &str,
        name: &str,
    ) -> Result<Vec<SeenEvent>, ApiError> {
        self.right("events.k8s.io", "events", "list");
        let api: Api<KubeEvent> = Api::namespaced(self.client.clone(), namespace);
        let fields = format!("regarding.kind={kind},regarding.name={name}");
        let found = api.list(&ListParams::default().fields(&fields)).await;
        let found = found.map_err(failed("list", "Event", name))?;
        let events = found.items.into_iter().filter_map(seen_event);
        let mut events: Vec<SeenEvent> = events.collect();
        events.sort_by_key(|event| std::cmp::Reverse(event.at));
        Ok(events)
    }

    /// Writes an event about a resource. Events with the same reason and subject within some
    /// minutes become one event with a count. A failure is only logged, since nothing depends
    /// on an event.
    pub async fn publish(
        &self,
        resource: &(impl Resource<DynamicType = ()> + Sync),
        notice: NewEvent,
    ) {
        let NewEvent {
            warning,
            reason,
            subject,
            note,
        } = notice;
        self.right("events.k8s.io", "events", "create");
        self.right("events.k8s.io", "events", "patch");
        let event = Event {
            type_: if warning {
                EventType::Warning
            } else {
                EventType::Normal
            },
            // The API server accepts 128 characters, which is more than any name of an object has.
            action: format!("{reason} {subject}")
                .trim()
                .chars()
                .take(128)
                .collect(),
            note: Some(note.chars().take(900).collect()),
            reason,
            secondary: None,
        };
        if let Err(error) = self
            .recorder
            .publish(&event, &resource.object_ref(&()))
            .await
        {
            tracing::info!(reason = event.reason, %error, "cannot write a Kubernetes event");
        }
    }
}

/// The events for a change of an `XmppBridge`'s status.
pub(super) fn of_bridge(
    before: Option<&XmppBridgeStatus>,
    after: &XmppBridgeStatus,
) -> Vec<NewEvent> {
    let event = |warning, reason: &str, note: &str| NewEvent {
        warning,
        reason: reason.to_owned(),
        subject: String::new(),
        note: note.to_owned(),
    };

    let mut events = Vec::new();
    for new in &after.conditions {
        let old = before.and_then(|it| it.conditions.iter().find(|it| it.type_ == new.type_));
        let matters = match (new.type_.as_str(), new.status.as_str()) {
            ("Ready", _) | ("Connected", "True") => true,
            // A new bridge cannot have connected yet.
            ("Connected", "False") => old.is_some_and(|it| it.status != "Unknown"),
            _ => false,
        };
        if matters && old.is_none_or(|it| it.reason != new.reason) {
            events.push(event(new.status == "False", &new.reason, &new.message));
        }
    }

    let since = before.and_then(|it| it.rotating_since.as_ref());
    if after.rotating_since.is_some() && after.rotating_since.as_ref() != since {
        let note = "the secret has changed, and the previous one works for ten minutes";
        events.push(event(false, "SecretRotated", note));
    }
    events
}

/// Takes reason, message and time from a warning; `None` if one of them is missing, or if the event
/// tells of nothing wrong, as those of each new volume do.
pub fn seen_event(event: KubeEvent) -> Option<SeenEvent> {
    if event.type_.as_deref() != Some("Warning") {
        return None;
    }
    let series = event.series.map(|series| series.last_observed_time.0);
    let old = event.deprecated_last_timestamp.map(|time| time.0);
    let first = event.event_time.map(|time| time.0);
    Some(SeenEvent {
        reason: event.reason?,
        note: event.note?,
        at: series.or(old).or(first)?,
    })
}
