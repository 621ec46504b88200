//! The metrics of backups. They are absent until `xmpp backup` has reported a result.

use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use xmpp_node_api::status::BackupResults;

use super::signed;

/// See the module documentation.
#[derive(Clone, Debug, Default)]
pub(super) struct BackupMetrics(Arc<Mutex<Option<BackupResults>>>);

type Value = fn(BackupResults) -> Option<u64>;

const GAUGES: [(&str, &str, Value); 3] = [
    (
        "backup_last_success_timestamp_seconds",
        "Unix time at which a backup was last stored.",
        |it| Some(it.last_success?.unix_ms() / 1000),
    ),
    (
        "backup_deadline_timestamp_seconds",
        "Unix time by which the next backup must succeed.",
        |it| Some(it.deadline()?.unix_ms() / 1000),
    ),
    (
        "backup_failing",
        "1 if a scheduled backup has failed since the last success.",
        |it| it.deadline().map(|_| it.failed.into()),
    ),
];

impl BackupMetrics {
    /// Sets the gauges.
    pub(super) fn observe(&self, results: Option<BackupResults>) {
        *self.0.lock() = results;
    }
}

impl Collector for BackupMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let results = *self.0.lock();
        for (name, help, value) in GAUGES {
            if let Some(value) = results.and_then(value) {
                let gauge = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
                ConstGauge::new(signed(value)).encode(gauge)?;
            }
        }
        Ok(())
    }
}
