//! The contents that a reconciliation has read, with a `Debug` that shows only their names.

use std::collections::BTreeMap;

use super::Data;
use crate::keyring::jitsi_chart::Chart;

/// The Secrets and ConfigMaps that a reconciliation has read.
#[derive(Clone, Default)]
pub struct Secrets {
    /// The Secrets that the operator made, by name.
    pub own: BTreeMap<String, Data>,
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
            .field("given", &given.collect::<Vec<_>>())
            .field("maps", &self.maps.keys().collect::<Vec<_>>())
            .field("chart", &self.chart.objects)
            .finish()
    }
}
