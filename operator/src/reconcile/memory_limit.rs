//! Keeps the memory limit of members when only the operator's default has risen.
//!
//! Release 0.4.0 raised the default for members that serve clients. A higher limit may exceed the
//! quota of a namespace, so an older cluster keeps its limit until the spec asks for another one.
//! An annotation of the StatefulSet records that decision: in the template alone, the former default
//! looks like a limit that the owner has just removed from the spec.

use serde_json::{Value, json};

use super::ReconcileContext;
use crate::api::Object;
use crate::model::names::{CLIENT_PORTS, KEEPS_MEMORY_LIMIT};
use crate::plan::update;

impl ReconcileContext<'_> {
    /// The memory limit that the members have, or are about to get.
    pub(super) fn memory_limit(&self) -> String {
        let kept = self.kept_memory_limit().map(str::to_owned);
        kept.unwrap_or_else(|| self.cluster.spec.memory_limit())
    }

    /// The default of releases before 0.4.0, if the members keep it.
    pub(super) fn kept_memory_limit(&self) -> Option<&'static str> {
        let former = self.cluster.spec.former_memory_limit()?;
        let has_former = |pod: &Value| serves_clients_with(update::container(pod), former);

        // When the StatefulSet is replaced for its claims, only the pods are left.
        let Some(Object(set)) = self.observed.stateful_set(self.cluster) else {
            let mut pods = self.observed.pods.iter();
            return pods.any(|it| has_former(&json!(it))).then_some(former);
        };
        let keeps = match set["metadata"]["annotations"][KEEPS_MEMORY_LIMIT].as_str() {
            Some(decision) => decision == "true",
            None => has_former(&set["spec"]["template"]),
        };
        keeps.then_some(former)
    }
}

fn serves_clients_with(container: &Value, memory_limit: &str) -> bool {
    let (client_port, _) = CLIENT_PORTS[0];
    let mut ports = container["ports"].as_array().into_iter().flatten();
    ports.any(|it| it["name"] == client_port)
        && container["resources"]["limits"]["memory"] == memory_limit
}
