//! The metrics of webhooks. They exist only for applications that have one.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use xmpp_node_api::admin::WebhookStatus;

use super::signed;
use xmpp_base::system;

/// See the module documentation.
#[derive(Clone, Debug, Default)]
pub struct WebhookMetrics(Arc<Mutex<BTreeMap<String, Values>>>);

#[derive(Debug, Default)]
struct Values {
    pending: u64,
    age_seconds: u64,
    ok: u64,
    failed: u64,
}

impl WebhookMetrics {
    /// Counts a request.
    pub fn count(&self, application: &str, is_ok: bool) {
        let mut all = self.0.lock();
        let values = all.entry(application.to_owned()).or_default();

        values.ok += u64::from(is_ok);
        values.failed += u64::from(!is_ok);
    }

    /// Sets the gauges, and forgets removed webhooks.
    pub(super) fn observe(&self, webhooks: &[WebhookStatus]) {
        let mut all = self.0.lock();
        let now = system::now();
        all.retain(|name, _| webhooks.iter().any(|it| it.application == *name));

        for status in webhooks {
            let values = all.entry(status.application.clone()).or_default();
            let oldest = status.oldest.unwrap_or(now);
            values.pending = status.pending;
            values.age_seconds = now.unix_ms().saturating_sub(oldest.unix_ms()) / 1000;
        }
    }
}

impl Collector for WebhookMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let all = self.0.lock();
        if all.is_empty() {
            return Ok(());
        }

        let mut gauge = |metric, help, value: fn(&Values) -> u64| {
            let mut family = encoder.encode_descriptor(metric, help, None, MetricType::Gauge)?;
            all.iter().try_for_each(|(name, values)| {
                let labels = [("application", name.as_str())];
                ConstGauge::new(signed(value(values))).encode(family.encode_family(&labels)?)
            })
        };
        gauge(
            "webhook_pending_events",
            "Events that the receiver of the webhook has not confirmed.",
            |it| it.pending,
        )?;
        gauge(
            "webhook_oldest_event_age_seconds",
            "Age of the oldest event that the receiver has not confirmed, or 0.",
            |it| it.age_seconds,
        )?;

        let help = "Requests that this node has made to the webhook as the leader.";
        let mut family =
            encoder.encode_descriptor("webhook_requests", help, None, MetricType::Counter)?;
        for (name, values) in all.iter() {
            for (result, count) in [("ok", values.ok), ("failed", values.failed)] {
                let labels = [("application", name.as_str()), ("result", result)];
                ConstCounter::new(count).encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}
