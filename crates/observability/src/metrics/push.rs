//! The metrics of push notifications. They exist only for app servers that were used.

use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use xmpp_node_api::status::{AppServerStatus, PushStatus};

#[derive(Clone, Debug, Default)]
pub(super) struct PushMetrics(Arc<Mutex<Vec<AppServerStatus>>>);

impl PushMetrics {
    pub(super) fn observe(&self, status: Option<&PushStatus>) {
        *self.0.lock() = status.map(|it| it.app_servers.clone()).unwrap_or_default();
    }
}

impl Collector for PushMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let all = self.0.lock();
        if all.is_empty() {
            return Ok(());
        }

        let help = "Push notifications of the whole cluster whose outcome is known.";
        let mut family =
            encoder.encode_descriptor("push_notifications", help, None, MetricType::Counter)?;
        for server in all.iter() {
            for (result, count) in [("ok", server.accepted), ("failed", server.failed)] {
                let labels = [("app_server", server.domain.as_str()), ("result", result)];
                ConstCounter::new(count).encode(family.encode_family(&labels)?)?;
            }
        }

        let help = "1 for an app server at which the last notifications have all failed.";
        let mut family =
            encoder.encode_descriptor("push_failing", help, None, MetricType::Gauge)?;
        for server in all.iter() {
            if let Some(error) = server.failing.as_ref().and_then(|it| it.error.as_deref()) {
                let labels = [("app_server", server.domain.as_str()), ("error", error)];
                ConstGauge::new(1_i64).encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}
