//! Builds the Kubernetes objects of a cluster as plain data. Pure: the same input gives the same
//! output.
//!
//! [`objects`] returns them in the order in which they are applied: a ConfigMap comes before the
//! pods that mount it. Secrets are built in [`crate::keyring`], since certificates need random
//! numbers and the time.

pub mod binding;
mod browsers;
mod config;
mod external;
mod integrations;
pub mod metadata;
mod network;
mod outgoing;
mod overrides;
pub(crate) mod parts;
mod pods;
mod proxy;
mod services;
mod template;
pub mod volumes;

use crate::api::Object;
use crate::crd::MemoryDefaults;
use crate::keyring::Cas;
use crate::model::cluster::Cluster;

pub use self::config::{BRIDGES_CA, CLIENTS_CA, TRUSTED_CA};
pub use self::integrations::{Integration, integrations};
pub use self::network::jobs_policy;
pub use self::outgoing::Destinations;
pub use self::pods::{
    CONFIG_VOLUME, CONFIGURATION, ClaimTemplate, claim, container_security, pod_of, pod_security,
};
pub(crate) use self::pods::{pull_policy, trusting};
pub use self::proxy::jitsi_proxy;
pub use self::services::zone_lines;
pub(crate) use self::template::{
    merge_metadata, merge_overlay, own_service_account_alias, raw_template,
};

/// The input of [`objects`] beside the cluster itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inputs {
    /// Number of pods that the StatefulSet should have now.
    pub replicas: i32,
    /// The template of claims, which is immutable in an existing StatefulSet. `None` means that of
    /// the spec.
    pub claims: Option<ClaimTemplate>,
    /// The defaults for the memory that the spec does not set.
    pub memory: MemoryDefaults,
    /// The CA that bridges have to trust, in PEM, if it is known.
    pub trust: Option<String>,
    /// The CAs by which members check certificates of bridges and clients.
    pub cas: Cas,
    /// Members would lack a key that they need for clients.
    pub lacks_keys: bool,
    /// The Secret with those keys. `None` means the usual name.
    pub client_keys: Option<String>,
    /// Where members connect, for the spec and for the settings that are still in force.
    pub outgoing: Destinations,
    /// Where Jobs connect.
    pub outgoing_of_jobs: Destinations,
}

/// *Pure.* Builds all objects except Secrets, in the order in which they are applied. The ConfigMap
/// of the configuration and the StatefulSet are left out as long as a CA or a key that they need is
/// not known.
///
/// # Errors
/// An addition to pods, Services, Secrets, claims or the configuration is refused.
pub fn objects(cluster: &Cluster, inputs: &Inputs) -> anyhow::Result<Vec<Object>> {
    metadata::of_secrets(cluster)?;
    metadata::of_claims(cluster)?;

    let (config, configuration) = config::config_map(cluster, &inputs.cas)?;
    let complete = inputs.cas.are_known() && !inputs.lacks_keys;

    let mut objects = Vec::new();
    objects.extend(complete.then_some(config));
    objects.extend(inputs.trust.as_ref().map(|trust| {
        let metadata = cluster.owned_meta(&cluster.names.trust());
        parts::config_map(metadata, parts::string_map(&[("ca.crt", trust)]))
    }));

    let mut services = vec![services::governing(cluster), services::clients(cluster)];
    services.extend(services::web_socket(cluster));
    // A cluster without pods keeps its addresses.
    let addresses = if cluster.spec.hibernated {
        cluster.spec.replicas
    } else {
        inputs.replicas
    };
    services.extend(external::services(cluster, addresses));

    let given = cluster.spec.service_template.as_ref();
    let given = given.and_then(|template| template.metadata.as_ref());
    for service in &mut services {
        merge_metadata(service.meta_mut(), given, "spec.serviceTemplate")?;
        if let Some(annotations) = &mut service.meta_mut().annotations {
            annotations.retain(|key, _| !cluster.withholds_annotation(key));
        }
    }
    objects.extend(services);

    if cluster.spec.has_network_policy() {
        objects.push(network::policy(cluster, &inputs.outgoing));
    }
    objects.extend(jobs_policy(cluster, &inputs.outgoing_of_jobs));
    objects.extend(pods::disruption_budgets(cluster, inputs.replicas));
    let set = pods::stateful_set(cluster, inputs, &configuration)?;
    objects.extend(complete.then_some(set));

    metadata::decorate(cluster, &mut objects);
    Ok(objects)
}

#[cfg(test)]
pub(crate) mod tests;
