//! Decides which ports the Services of `spec.expose` have.

use super::cluster::Cluster;
use super::names::{COMPONENT_PORT_NAME, WEB_SOCKET_PORT_NAME};
use crate::crd::Expose;

impl Cluster {
    /// The ports of each member's external Service. Without any, there are no such Services.
    pub fn member_service_ports(&self) -> Vec<(&'static str, u16)> {
        let Some(asked) = self
            .spec
            .expose
            .as_ref()
            .filter(|it| it.kind != Expose::None)
        else {
            return Vec::new();
        };

        let shared = self.client_service_ports();
        self.chosen_ports(&asked.ports, |name| shared.iter().all(|it| it.0 != name))
    }

    /// The ports of the external Service for clients. Without any, there is no such Service.
    pub fn client_service_ports(&self) -> Vec<(&'static str, u16)> {
        let Some(asked) = self.spec.client_service() else {
            return Vec::new();
        };

        let is_plain = self.spec.web_socket().is_some_and(|it| it.plain_http);
        self.chosen_ports(&asked.ports, |name| match name {
            COMPONENT_PORT_NAME => false,
            WEB_SOCKET_PORT_NAME => !is_plain,
            _ => true,
        })
    }

    /// Whether an external Service has the port of this name.
    pub fn exposes(&self, port: &str) -> bool {
        let all = [self.member_service_ports(), self.client_service_ports()];
        all.iter().flatten().any(|it| it.0 == port)
    }

    /// The name of the first exposed port that has an SRV record under `spec.domain`.
    pub fn first_exposed_srv_port(&self) -> Option<&'static str> {
        let mut ports = self.srv_ports();
        if self.spec.federated_names().contains(&self.spec.domain) {
            ports.extend(self.server_ports());
        }
        ports.into_iter().map(|it| it.0).find(|it| self.exposes(it))
    }

    /// Why a Service that the spec asks for is not created.
    pub fn exposure_problem(&self) -> Option<String> {
        let field = if self.spec.exposed() != Expose::None && self.member_service_ports().is_empty()
        {
            "spec.expose"
        } else if self.spec.client_service().is_some() && self.client_service_ports().is_empty() {
            "spec.expose.clientService"
        } else {
            return None;
        };

        let enabled: Vec<&str> = self.service_ports().iter().map(|it| it.0).collect();
        Some(format!(
            "{field}: no port is left to expose: list an enabled port ({}) in {field}.ports, \
             enable another with spec.clients or spec.federation, or set {field}.type to none",
            enabled.join(", ")
        ))
    }

    fn chosen_ports(
        &self,
        listed: &[String],
        is_default: impl Fn(&str) -> bool,
    ) -> Vec<(&'static str, u16)> {
        let mut ports = self.service_ports();
        ports.retain(|&(name, _)| match listed {
            [] => is_default(name),
            _ => listed.iter().any(|it| it == name),
        });
        ports
    }
}
