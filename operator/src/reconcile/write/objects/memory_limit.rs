//! Keeps the memory of members when only the operator's defaults have changed.
//!
//! Release 0.4.0 raised the default for members that serve clients. A higher limit may exceed the
//! quota of a namespace, so an older cluster keeps its limit until the spec asks for another one.
//! An annotation of the StatefulSet records that decision: in the template alone, the former
//! default looks like a limit that the owner has just removed from the spec.
//!
//! Release 0.5.0 lowered the defaults, and 0.7.0 lowered the request. Members keep the former
//! values until the spec asks for another size. These are odd enough to be recognised in the
//! template.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::PodSpec;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

use crate::crd::MemoryDefaults;
use crate::model::names::{CLIENT_PORTS, KEEPS_MEMORY_LIMIT};
use crate::model::quantity;
use crate::plan::update;
use crate::reconcile::ReconcileContext;
use crate::settings::limits;

impl ReconcileContext<'_> {
    /// The memory limit that the members have, or are about to get.
    pub(in crate::reconcile) fn memory_limit(&self) -> String {
        self.cluster.spec.memory_limit(self.memory_defaults())
    }

    /// The defaults that the members have, or are about to get.
    pub(super) fn memory_defaults(&self) -> MemoryDefaults {
        if self.kept_memory_limit().is_some() {
            MemoryDefaults::V0_3
        } else if self.has_memory_of(MemoryDefaults::V0_4) || self.needs_memory_of_0_4() {
            MemoryDefaults::V0_4
        } else if self.has_memory_of(MemoryDefaults::V0_6) {
            MemoryDefaults::V0_6
        } else {
            MemoryDefaults::Current
        }
    }

    /// Whether the members have a request or a limit that `release` derives from the spec, but
    /// this release does not.
    fn has_memory_of(&self, release: MemoryDefaults) -> bool {
        let spec = &self.cluster.spec;
        let [former, current] = [release, MemoryDefaults::Current].map(|it| {
            let limit = quantity(&spec.memory_limit(it));
            (quantity(&spec.default_memory_request(it)).min(limit), limit)
        });
        let has_former = |pod: Option<&PodSpec>| {
            let resources = update::container(pod).and_then(|it| it.resources.as_ref());
            let request = resources.and_then(|it| quantity(memory(it.requests.as_ref())?));
            let limit = resources.and_then(|it| quantity(memory(it.limits.as_ref())?));
            (request == former.0 && request != current.0)
                || (limit == former.1 && limit != current.1)
        };

        match self.observed.stateful_set(self.cluster) {
            Some(set) => has_former(set.pod_spec()),
            None => self
                .observed
                .pods
                .iter()
                .any(|it| has_former(it.spec.as_ref())),
        }
    }

    /// Whether the budgets in the spec fit only the limit of 0.4.0. Such a manifest stays valid.
    fn needs_memory_of_0_4(&self) -> bool {
        let spec = &self.cluster.spec;
        let desired = limits::desired(spec);
        let fits = |it| limits::memory_problem(&spec.memory_limit(it), &desired).is_none();
        !fits(MemoryDefaults::Current) && fits(MemoryDefaults::V0_4)
    }

    /// The default of releases before 0.4.0, if the members keep it.
    fn kept_memory_limit(&self) -> Option<&'static str> {
        let former = self.cluster.spec.former_memory_limit()?;
        let has_former = |pod: Option<&PodSpec>| serves_clients_with(pod, former);

        // When the StatefulSet is replaced for its claims, only the pods are left.
        let Some(set) = self.observed.stateful_set(self.cluster) else {
            let mut pods = self.observed.pods.iter();
            return pods
                .any(|it| has_former(it.spec.as_ref()))
                .then_some(former);
        };
        let keeps = match set.annotation(KEEPS_MEMORY_LIMIT) {
            Some(decision) => decision == "true",
            None => has_former(set.pod_spec()),
        };
        keeps.then_some(former)
    }
}

fn serves_clients_with(pod: Option<&PodSpec>, memory_limit: &str) -> bool {
    let Some(container) = update::container(pod) else {
        return false;
    };

    let (client_port, _) = CLIENT_PORTS[0];
    let mut ports = container.ports.iter().flatten();
    let limits = container
        .resources
        .as_ref()
        .and_then(|it| it.limits.as_ref());
    ports.any(|it| it.name.as_deref() == Some(client_port)) && memory(limits) == Some(memory_limit)
}

fn memory(amounts: Option<&BTreeMap<String, Quantity>>) -> Option<&str> {
    Some(&amounts?.get("memory")?.0)
}
