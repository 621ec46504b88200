//! The metric of directories. A cluster without one has none.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use xmpp_node_api::admin::DomainStatus;

/// The domains with a directory, and whether it fails.
#[derive(Clone, Debug, Default)]
pub(super) struct DirectoryMetrics(Arc<Mutex<Vec<(String, bool)>>>);

impl DirectoryMetrics {
    pub(super) fn observe(&self, domains: &[DomainStatus]) {
        let all = domains
            .iter()
            .filter_map(|it| Some((it.name.clone(), it.directory.as_ref()?.fault.is_some())));
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = all.collect();
    }
}

impl Collector for DirectoryMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if all.is_empty() {
            return Ok(());
        }
        let help = "1 if this node's last request to the domain's user directory failed.";
        let mut family =
            encoder.encode_descriptor("directory_failing", help, None, MetricType::Gauge)?;
        all.iter().try_for_each(|(domain, fails)| {
            ConstGauge::new(i64::from(*fails))
                .encode(family.encode_family(&[("domain", domain.as_str())])?)
        })
    }
}
