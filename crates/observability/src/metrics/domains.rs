//! The metrics of domains. Each exists only for the domains that have a directory, or their own
//! certificate.

use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use xmpp_node_api::admin::DomainStatus;

use super::signed;

/// See the module documentation.
#[derive(Clone, Debug, Default)]
pub(super) struct DomainMetrics(Arc<Mutex<Vec<DomainStatus>>>);

impl DomainMetrics {
    pub(super) fn observe(&self, domains: &[DomainStatus]) {
        *self.0.lock() = domains.to_vec();
    }
}

impl Collector for DomainMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let domains = self.0.lock();
        let mut gauge = |metric, help, value: fn(&DomainStatus) -> Option<i64>| {
            if domains.iter().all(|it| value(it).is_none()) {
                return Ok(());
            }
            let mut family = encoder.encode_descriptor(metric, help, None, MetricType::Gauge)?;
            let mut values = domains.iter().filter_map(|it| Some((&it.name, value(it)?)));
            values.try_for_each(|(name, value)| {
                ConstGauge::new(value).encode(family.encode_family(&[("domain", name.as_str())])?)
            })
        };
        gauge(
            "directory_failing",
            "1 if this node's last request to the domain's user directory failed.",
            |it| Some(it.directory.as_ref()?.fault.is_some().into()),
        )?;
        gauge(
            "domain_certificate_expiry_seconds",
            "When the domain's own certificate expires, as Unix time.",
            |it| Some(signed(it.certificate_expires?.unix_ms() / 1000)),
        )?;
        gauge(
            "domain_certificate_lifetime_seconds",
            "The length of that certificate's period of validity.",
            |it| it.certificate_lifetime_seconds.map(signed),
        )
    }
}
