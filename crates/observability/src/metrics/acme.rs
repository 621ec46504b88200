//! The metrics of certificates from ACME. They exist only while it is enabled.

use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use xmpp_node_api::admin::{AcmeName, AcmeStatus};

use super::signed;

/// See the module documentation.
#[derive(Clone, Debug, Default)]
pub(super) struct AcmeMetrics(Arc<Mutex<Vec<AcmeName>>>);

impl AcmeMetrics {
    /// Sets all metrics of this group.
    pub(super) fn observe(&self, status: Option<&AcmeStatus>) {
        *self.0.lock() = status.map(|it| it.names.clone()).unwrap_or_default();
    }
}

impl Collector for AcmeMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let names = self.0.lock();
        if names.is_empty() {
            return Ok(());
        }
        let mut gauge = |metric, help, value: fn(&AcmeName) -> Option<i64>| {
            let mut family = encoder.encode_descriptor(metric, help, None, MetricType::Gauge)?;
            let mut values = names.iter().filter_map(|it| Some((&it.name, value(it)?)));
            values.try_for_each(|(name, value)| {
                ConstGauge::new(value).encode(family.encode_family(&[("name", name.as_str())])?)
            })
        };
        gauge(
            "acme_certificate_expiry_seconds",
            "When the certificate from ACME expires, as Unix time.",
            |it| Some(signed(it.expires?.unix_ms() / 1000)),
        )?;
        gauge(
            "acme_certificate_lifetime_seconds",
            "The length of that certificate's period of validity.",
            |it| it.lifetime_seconds.map(signed),
        )?;
        gauge(
            "acme_failing",
            "1 if the last attempt to get a certificate for the name failed.",
            |it| Some(it.failure.is_some().into()),
        )
    }
}
