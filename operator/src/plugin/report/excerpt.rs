//! The fields of the resource, of events and of pods that a report contains. Others may hold
//! secrets.

use k8s_openapi::api::core::v1::{ContainerState, ContainerStatus, Pod, PodCondition};
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::Serialize;
use serde_json::Value;
use xmpp_admin::urls::with_origins;

use crate::api::to_json;
use crate::crd::{XmppCluster, XmppClusterSpec, XmppClusterStatus};

#[derive(Serialize)]
struct ResourceExcerpt<'a> {
    metadata: MetadataExcerpt<'a>,
    spec: &'a XmppClusterSpec,
    status: Option<&'a XmppClusterStatus>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct MetadataExcerpt<'a> {
    name: Option<&'a String>,
    namespace: Option<&'a String>,
    uid: Option<&'a String>,
    generation: Option<i64>,
    creation_timestamp: Option<&'a Time>,
}

#[derive(Serialize)]
struct EventExcerpt<'a> {
    time: Option<&'a Time>,
    r#type: Option<&'a String>,
    reason: Option<&'a String>,
    note: Option<&'a String>,
    kind: Option<&'a String>,
    name: Option<&'a String>,
    count: Option<i32>,
    by: Option<&'a String>,
}

#[derive(Serialize)]
struct PodExcerpt<'a> {
    name: Option<&'a String>,
    uid: Option<&'a String>,
    created: Option<&'a Time>,
    deleted: Option<&'a Time>,
    machine: Option<&'a String>,
    phase: Option<&'a String>,
    address: Option<&'a String>,
    conditions: Vec<ConditionExcerpt<'a>>,
    containers: Vec<ContainerExcerpt<'a>>,
}

#[derive(Serialize)]
struct ConditionExcerpt<'a> {
    r#type: &'a str,
    status: &'a str,
    reason: Option<&'a String>,
    message: Option<&'a String>,
    since: Option<&'a Time>,
}

#[derive(Serialize)]
struct ContainerExcerpt<'a> {
    name: &'a str,
    image: &'a str,
    ready: bool,
    restarts: i32,
    state: Option<&'a ContainerState>,
    before: Option<&'a ContainerState>,
}

pub(super) fn resource(resource: &XmppCluster) -> Value {
    let mut spec = resource.spec.clone();
    for application in &mut spec.applications {
        let webhook = application.webhook.iter_mut().map(|it| &mut it.url);
        let approval = application.approve.iter_mut().map(|it| &mut it.url);
        for url in webhook.chain(approval) {
            *url = with_origins(url);
        }
    }

    let meta = &resource.metadata;
    to_json(&ResourceExcerpt {
        metadata: MetadataExcerpt {
            name: meta.name.as_ref(),
            namespace: meta.namespace.as_ref(),
            uid: meta.uid.as_ref(),
            generation: meta.generation,
            creation_timestamp: meta.creation_timestamp.as_ref(),
        },
        spec: &spec,
        status: resource.status.as_ref(),
    })
}

pub(super) fn event(event: &Event) -> Value {
    let regarding = event.regarding.as_ref();
    to_json(&EventExcerpt {
        time: event.metadata.creation_timestamp.as_ref(),
        r#type: event.type_.as_ref(),
        reason: event.reason.as_ref(),
        note: event.note.as_ref(),
        kind: regarding.and_then(|it| it.kind.as_ref()),
        name: regarding.and_then(|it| it.name.as_ref()),
        count: event.series.as_ref().map(|it| it.count),
        by: event.reporting_controller.as_ref(),
    })
}

pub(super) fn pod(pod: &Pod) -> Value {
    let status = pod.status.as_ref();
    let conditions = status.and_then(|it| it.conditions.as_ref());
    to_json(&PodExcerpt {
        name: pod.metadata.name.as_ref(),
        uid: pod.metadata.uid.as_ref(),
        created: pod.metadata.creation_timestamp.as_ref(),
        deleted: pod.metadata.deletion_timestamp.as_ref(),
        machine: pod.spec.as_ref().and_then(|it| it.node_name.as_ref()),
        phase: status.and_then(|it| it.phase.as_ref()),
        address: status.and_then(|it| it.pod_ip.as_ref()),
        conditions: conditions.into_iter().flatten().map(condition).collect(),
        containers: containers(pod).map(container).collect(),
    })
}

pub(super) fn containers(pod: &Pod) -> impl Iterator<Item = &ContainerStatus> {
    let status = pod.status.iter();
    status.flat_map(|it| it.container_statuses.iter().flatten())
}

fn condition(condition: &PodCondition) -> ConditionExcerpt<'_> {
    ConditionExcerpt {
        r#type: &condition.type_,
        status: &condition.status,
        reason: condition.reason.as_ref(),
        message: condition.message.as_ref(),
        since: condition.last_transition_time.as_ref(),
    }
}

fn container(status: &ContainerStatus) -> ContainerExcerpt<'_> {
    ContainerExcerpt {
        name: &status.name,
        image: &status.image,
        ready: status.ready,
        restarts: status.restart_count,
        state: status.state.as_ref(),
        before: status.last_state.as_ref(),
    }
}
