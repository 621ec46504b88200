//! The metrics of uploaded files. A cluster that never had upload has none of them.

use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet, EncodeMetric};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::ConstGauge;
use xmpp_core::modules::upload::{total_bytes, uploads};
use xmpp_core::router::Router;

use super::signed;

/// See the module documentation.
#[derive(Clone, Debug, Default)]
pub struct UploadMetrics {
    /// The values of [`GAUGES`].
    gauges: Arc<Mutex<Option<[u64; GAUGES.len()]>>>,
    requests: Family<Request, Counter>,
    received: Counter,
    sent: Counter,
    failed_deletions: Counter,
}

#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct Request {
    method: &'static str,
    code: u16,
}

const GAUGES: [(&str, &str); 4] = [
    (
        "upload_bytes",
        "Bytes of files and upload slots that count towards the total quota.",
    ),
    (
        "upload_quota_bytes",
        "Total upload quota in bytes; 0 means unlimited.",
    ),
    (
        "upload_slots",
        "Upload slots whose files have not been uploaded yet.",
    ),
    (
        "upload_deletions",
        "Groups of files awaiting deletion from the S3 bucket.",
    ),
];

impl UploadMetrics {
    /// Sets the gauges.
    pub fn observe(&self, router: &Router) {
        let state = uploads(router);
        let settings = state.settings();
        *self.gauges.lock() = state.keys().map(|_| {
            [
                state.bytes(settings.is_some_and(|it| it.has_bucket)),
                settings
                    .map(|it| total_bytes(router, it))
                    .filter(|it| *it < u64::MAX)
                    .unwrap_or(0),
                state.slots().len() as u64,
                state
                    .held_deletions()
                    .unwrap_or_else(|| state.deletions().len()) as u64,
            ]
        });
    }

    /// Counts a request by its method and status code.
    pub fn answered(&self, method: &'static str, code: u16) {
        self.requests.get_or_create(&Request { method, code }).inc();
    }

    /// Counts uploaded bytes.
    pub fn received(&self, bytes: usize) {
        self.received.inc_by(bytes as u64);
    }

    /// Counts downloaded bytes.
    pub fn sent(&self, bytes: usize) {
        self.sent.inc_by(bytes as u64);
    }

    /// Counts a file that could not be deleted.
    pub fn deletion_failed(&self) {
        self.failed_deletions.inc();
    }
}

impl Collector for UploadMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let Some(values) = *self.gauges.lock() else {
            return Ok(());
        };
        let mut add = |name, help, metric: &dyn EncodeMetric| {
            metric.encode(encoder.encode_descriptor(name, help, None, metric.metric_type())?)
        };
        for ((name, help), value) in GAUGES.into_iter().zip(values) {
            add(name, help, &ConstGauge::new(signed(value)))?;
        }
        add(
            "upload_requests",
            "Requests for files, by method and status.",
            &self.requests,
        )?;
        add(
            "upload_received_bytes",
            "Bytes of files that this node has received.",
            &self.received,
        )?;
        add(
            "upload_sent_bytes",
            "Bytes of files that this node has sent.",
            &self.sent,
        )?;
        add(
            "upload_deletion_failures",
            "Failed deletions from the S3 bucket.",
            &self.failed_deletions,
        )
    }
}
