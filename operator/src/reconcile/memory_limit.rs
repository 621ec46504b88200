//! Keeps the memory of members when only the operator's defaults have changed.
//!
//! Release 0.4.0 raised the default for members that serve clients. A higher limit may exceed the
//! quota of a namespace, so an older cluster keeps its limit until the spec asks for another one.
//! An annotation of the StatefulSet records that decision: in the template alone, the former
//! default looks like a limit that the owner has just removed from the spec.
//!
//! Release 0.5.0 lowered the defaults. Members keep those of 0.4.0 until the spec asks for another
//! size. These values are odd enough to be recognised in the template.

use serde_json::{Value, json};

use super::ReconcileContext;
use crate::api::Object;
use crate::crd::MemoryDefaults;
use crate::model::names::{CLIENT_PORTS, KEEPS_MEMORY_LIMIT};
use crate::model::quantity;
use crate::plan::update;
use crate::settings::limits;

impl ReconcileContext<'_> {
    /// The memory limit that the members have, or are about to get.
    pub(super) fn memory_limit(&self) -> String {
        self.cluster.spec.memory_limit(self.memory_defaults())
    }

    /// The defaults that the members have, or are about to get.
    pub(super) fn memory_defaults(&self) -> MemoryDefaults {
        if self.kept_memory_limit().is_some() {
            MemoryDefaults::V0_3
        } else if self.has_memory_of_0_4() || self.needs_memory_of_0_4() {
            MemoryDefaults::V0_4
        } else {
            MemoryDefaults::Current
        }
    }

    /// Whether the members have a request or a limit that only 0.4.0 derives from the spec.
    fn has_memory_of_0_4(&self) -> bool {
        let spec = &self.cluster.spec;
        let [former, current] = [MemoryDefaults::V0_4, MemoryDefaults::Current].map(|it| {
            let limit = quantity(&spec.memory_limit(it));
            (quantity(&spec.default_memory_request(it)).min(limit), limit)
        });
        let has_former = |pod: &Value| {
            let resources = &update::container(pod)["resources"];
            let [request, limit] = ["requests", "limits"]
                .map(|it| resources[it]["memory"].as_str().and_then(quantity));
            (request == former.0 && request != current.0)
                || (limit == former.1 && limit != current.1)
        };

        match self.observed.stateful_set(self.cluster) {
            Some(Object(set)) => has_former(&set["spec"]["template"]),
            None => self.observed.pods.iter().any(|it| has_former(&json!(it))),
        }
    }

    /// Whether the budgets in the spec fit only the limit of 0.4.0. Such a manifest stays valid.
    fn needs_memory_of_0_4(&self) -> bool {
        let spec = &self.cluster.spec;
        let wanted = limits::wanted(spec);
        let fits = |it| limits::memory_fault(&spec.memory_limit(it), &wanted).is_none();
        !fits(MemoryDefaults::Current) && fits(MemoryDefaults::V0_4)
    }

    /// The default of releases before 0.4.0, if the members keep it.
    fn kept_memory_limit(&self) -> Option<&'static str> {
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
