//! Gives Services their former NodePorts back after a revert, because DNS records and firewall
//! rules outside Kubernetes depend on them.
//!
//! The cluster's record notes each port that Kubernetes has chosen, until it has been unused for
//! the grace period. The operator requests a noted port only until the Service has it: Kubernetes
//! keeps it from then on, and an administrator can still change it in the Service.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ServicePort;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::apply::Applied;
use crate::api::Object;
use crate::build::parts;
use crate::model::grace::{Fate, Grace};
use crate::model::names::MAX_MEMBERS;
use crate::reconcile::{Done, ReconcileContext, Reconciler, Result};
use crate::settings::records::Note;

const NOTE: &Note<NodePorts> = &Note::never_restored("nodePorts");

/// The noted ports by `<namespace>/<Service>/<port>`, so a copy never requests its original's
/// ports.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct NodePorts(BTreeMap<String, RecordedPort>);

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct RecordedPort {
    number: i32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unused_since: Option<String>,
}

impl Reconciler {
    /// *Writes.* Applies the complete list of objects, with the NodePorts that Services had before.
    pub(in crate::reconcile) async fn apply_with_node_ports(
        &self,
        ctx: &ReconcileContext<'_>,
        objects: &mut [Object],
        done: &mut Done,
    ) -> Result<Applied> {
        let before: NodePorts = ctx.noted(NOTE).unwrap_or_default();
        let mut ports = before.unused(ctx);
        let mut requested = Vec::new();
        for service in objects.iter_mut() {
            requested.extend(ports.restore(ctx, &before, service));
        }
        // This comes first, or a crash could make a fixed port look like one that Kubernetes chose.
        if ports != before {
            done.note(self.write_note(ctx, NOTE, Some(&ports)).await)?;
        }

        done.note(self.release_swapped_ports(ctx, objects).await)?;
        let mut applied = self.apply(ctx, objects).await?;

        requested.retain(|(_, number)| !is_being_released(ctx, objects, *number));
        for (key, number) in requested {
            let value = format!("value: {number}");
            let mut refusals = applied.refusals.iter_mut();
            let Some(refusal) =
                refusals.find(|it| it.1.contains(".nodePort") && it.1.contains(&value))
            else {
                continue;
            };

            let message = format!(
                "the former NodePort {number} of {key} is no longer available, so Kubernetes chooses \
                 another: update your DNS records from status.dns.zone"
            );
            *refusal = ("NodePortTaken".to_owned(), message);
            ports.0.remove(&key);
            done.note(self.write_note(ctx, NOTE, Some(&ports)).await)?;
        }
        Ok(applied)
    }

    /// *Writes.* Frees the numbers that Services exchange, or each would wait for the other. A port
    /// keeps its number as long as its name, so it gets another name until the Service is applied.
    async fn release_swapped_ports(
        &self,
        ctx: &ReconcileContext<'_>,
        desired: &[Object],
    ) -> Result<()> {
        for service in own_services(ctx) {
            // The patch replaces the whole list, so it must keep fields that `ServicePort` lacks.
            let before = &service.dynamic().data["spec"]["ports"];
            let mut ports = before.clone();
            for (index, port) in ports_of(service).iter().enumerate() {
                if let Some(number) = port.node_port
                    && desired_port(desired, service, port).is_some_and(|it| moves(port, it))
                    && is_requested(desired, number)
                {
                    ports[index]["name"] = format!("released-{number}").into();
                    ports[index]["nodePort"] = Value::Null;
                }
            }

            if ports != *before {
                let what = (
                    "Service",
                    ctx.cluster.names.namespace.as_str(),
                    service.name(),
                );
                let patch = json!({ "spec": { "ports": ports } });
                self.access.patch(what, service.uid(), patch).await?;
            }
        }
        Ok(())
    }
}

impl NodePorts {
    /// The note as it should be if no Service needs any of its ports.
    fn unused(&self, ctx: &ReconcileContext<'_>) -> Self {
        let grace = Grace::of(&ctx.cluster.spec);
        let mut ports = self.clone();
        ports.0.retain(|_, noted| {
            let fate = grace.fate(false, noted.unused_since.as_deref(), ctx.now);
            if fate == Fate::Mark {
                noted.unused_since = Some(format!("{:.0}", ctx.now));
            }
            fate != Fate::Delete
        });
        ports
    }

    /// Notes the ports of a wanted Service that the spec does not fix, and adds the former numbers
    /// to those that lack them. Returns the keys and numbers of the latter.
    fn restore(
        &mut self,
        ctx: &ReconcileContext<'_>,
        before: &Self,
        service: &mut Object,
    ) -> Vec<(String, i32)> {
        let mut requested = Vec::new();
        let mut spec = service.service_spec().cloned().unwrap_or_default();
        if !matches!(spec.type_.as_deref(), Some("NodePort" | "LoadBalancer")) {
            return requested;
        }

        let name = service.name();
        let ports = spec.ports.iter_mut().flatten();
        for port in ports.filter(|it| it.node_port.is_none()) {
            let port_name = port.name.as_deref().unwrap_or_default();
            let key = format!("{}/{name}/{port_name}", ctx.cluster.names.namespace);
            let present = present(ctx, name, port_name);
            let lost = before.0.get(&key).filter(|noted| {
                present.is_none_or(|it| it != noted.number && noted.unused_since.is_some())
            });

            if let Some(noted) = lost {
                port.node_port = Some(noted.number);
                self.0.insert(key.clone(), noted.clone());
                requested.push((key, noted.number));
            } else if let Some(number) = present {
                self.0.insert(
                    key,
                    RecordedPort {
                        number,
                        unused_since: None,
                    },
                );
            }
        }

        *service = parts::service(service.meta().clone(), spec);
        requested
    }
}

/// The NodePort that a port of a Service has now.
fn present(ctx: &ReconcileContext<'_>, service: &str, port: &str) -> Option<i32> {
    let ports = ports_of(ctx.observed.object("Service", service)?);
    ports
        .iter()
        .find(|it| it.name.as_deref() == Some(port))?
        .node_port
}

/// Whether one of the cluster's Services has this NodePort, but is about to give it up.
fn is_being_released(ctx: &ReconcileContext<'_>, desired: &[Object], number: i32) -> bool {
    own_services(ctx).into_iter().any(|service| {
        let mut ports = ports_of(service).iter();
        let port = ports.find(|it| it.node_port == Some(number));
        port.is_some_and(|port| {
            desired_port(desired, service, port).is_none_or(|it| moves(port, it))
        })
    })
}

fn is_requested(desired: &[Object], number: i32) -> bool {
    let mut ports = desired.iter().flat_map(ports_of);
    ports.any(|it| it.node_port == Some(number))
}

/// Whether a port is to get another NodePort.
fn moves(port: &ServicePort, desired: &ServicePort) -> bool {
    desired.node_port.is_some() && desired.node_port != port.node_port
}

/// What a port of an existing Service should be, unless it is to be removed.
fn desired_port<'a>(
    desired: &'a [Object],
    service: &Object,
    port: &ServicePort,
) -> Option<&'a ServicePort> {
    let same = desired.iter().filter(|it| it.name() == service.name());
    same.flat_map(ports_of).find(|it| it.name == port.name)
}

fn own_services<'a>(ctx: &'a ReconcileContext<'_>) -> Vec<&'a Object> {
    let names = &ctx.cluster.names;
    let all = (0..MAX_MEMBERS).map(|it| names.outside(it));
    let all = all.chain([names.client_service()]);
    all.filter_map(|it| ctx.observed.object("Service", &it))
        .collect()
}

fn ports_of(service: &Object) -> &[ServicePort] {
    let ports = service.service_spec().and_then(|it| it.ports.as_deref());
    ports.unwrap_or_default()
}
