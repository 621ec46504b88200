//! The contents that a reconciliation has read, with a `Debug` that shows only their names.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use xmpp_node_api::admin;

use super::Data;
use crate::api::Object;
use crate::keyring::jitsi_chart::Chart;

/// The Secrets and ConfigMaps that a reconciliation has read.
#[derive(Clone, Default)]
pub struct Secrets {
    /// The Secrets that the operator made, by name.
    pub own: BTreeMap<String, Data>,
    /// The names of the Secrets that new pods of the StatefulSet need.
    pub mounted: BTreeSet<String>,
    /// The Secrets that the resource names, by name; `None` if one does not exist.
    pub given: BTreeMap<String, Option<Data>>,
    /// The ConfigMaps that the resource names, by name; `None` if one does not exist.
    pub maps: BTreeMap<String, Option<Data>>,
    /// The settings of the Helm release that `spec.jitsi` names.
    pub chart: Chart,
}

impl std::fmt::Debug for Secrets {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let given = self.given.iter().map(|(name, data)| (name, data.is_some()));
        f.debug_struct("Secrets")
            .field("own", &self.own.keys().collect::<Vec<_>>())
            .field("mounted", &self.mounted)
            .field("given", &given.collect::<Vec<_>>())
            .field("maps", &self.maps.keys().collect::<Vec<_>>())
            .field("chart", &self.chart.objects)
            .finish()
    }
}

/// The keys of a Secret, decoded.
pub(crate) fn data_of(secret: &Object) -> Data {
    let data = secret.secret_data().into_iter().flatten();
    data.map(|(key, value)| (key.clone(), value.0.clone()))
        .collect()
}

/// Sets a key of a Secret that has yet to be created.
pub(crate) fn set_key(secret: &mut Object, key: &str, value: &admin::Secret) {
    let mut data = secret.secret_data().cloned().unwrap_or_default();
    data.insert(key.to_owned(), ByteString(value.expose().into()));

    *secret = Object::new(&Secret {
        metadata: secret.meta().clone(),
        type_: secret.to_json()["type"].as_str().map(str::to_owned),
        data: Some(data),
        immutable: None,
        string_data: None,
    });
}
