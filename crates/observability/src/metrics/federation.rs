//! The metrics of federation. A cluster without it has none of them. Remote domains are not labels,
//! since their number has no limit.

use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use xmpp_node_api::status::FederationStatus;

use super::signed;

/// See the module documentation.
#[derive(Clone, Debug, Default)]
pub(super) struct FederationMetrics(Arc<Mutex<Option<FederationStatus>>>);

impl FederationMetrics {
    /// Sets all metrics of this group.
    pub(super) fn observe(&self, status: Option<&FederationStatus>) {
        *self.0.lock() = status.cloned();
    }
}

impl Collector for FederationMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let Some(status) = &*self.0.lock() else {
            return Ok(());
        };
        let closed = status
            .ports
            .iter()
            .filter(|it| it.failure().is_some())
            .count() as u64;
        for (name, help, value) in [
            ("federation_links", "Links to remote servers.", status.links),
            (
                "federation_connected_links",
                "Links with an established connection.",
                status.connected_links,
            ),
            (
                "federation_failing_links",
                "Links that have queued stanzas and whose last attempt failed.",
                status.failing_links,
            ),
            (
                "federation_queued_stanzas",
                "Stanzas queued for remote servers.",
                status.queue.stanzas,
            ),
            (
                "federation_queued_bytes",
                "Bytes queued for remote servers.",
                status.queue.bytes,
            ),
            (
                "federation_incoming_streams",
                "Streams from remote servers to this node.",
                status.incoming_streams,
            ),
            (
                "federation_closed_ports",
                "Ports for remote servers that this node cannot open.",
                closed,
            ),
            (
                "federation_spam_reports",
                "Spam reports that have not been dismissed.",
                status.spam_reports,
            ),
        ] {
            let gauge = ConstGauge::new(signed(value));
            gauge.encode(encoder.encode_descriptor(name, help, None, gauge.metric_type())?)?;
        }
        for (name, help, value) in [
            (
                "federation_sent",
                "Stanzas delivered to remote servers.",
                status.sent,
            ),
            (
                "federation_received",
                "Stanzas accepted from remote servers.",
                status.received,
            ),
            (
                "federation_returned",
                "Queued stanzas that were returned to their senders or dropped.",
                status.returned,
            ),
            (
                "federation_refused",
                "Stanzas from remote servers that the policy has discarded.",
                status.refused,
            ),
        ] {
            ConstCounter::new(value).encode(encoder.encode_descriptor(
                name,
                help,
                None,
                MetricType::Counter,
            )?)?;
        }
        let help = "Links whose last attempt failed, by cause, until five minutes after their queue was returned.";
        let mut family =
            encoder.encode_descriptor("federation_failed_links", help, None, MetricType::Gauge)?;
        for (cause, count) in &status.failed_links {
            ConstGauge::new(signed(*count))
                .encode(family.encode_family(&[("cause", cause.as_str())])?)?;
        }
        let help = "Daily storage quotas of remote strangers or contacts that are used up, counted up to ten.";
        let mut family =
            encoder.encode_descriptor("federation_spent_quotas", help, None, MetricType::Gauge)?;
        for (senders, contacts) in [("strangers", false), ("contacts", true)] {
            let spent = status
                .spent_quotas
                .iter()
                .filter(|it| it.contacts == contacts);
            ConstGauge::new(signed(spent.count() as u64))
                .encode(family.encode_family(&[("senders", senders)])?)?;
        }
        let help = "Failed connections to remote servers, by cause.";
        let mut family =
            encoder.encode_descriptor("federation_failures", help, None, MetricType::Counter)?;
        status.failures.iter().try_for_each(|(cause, count)| {
            ConstCounter::new(*count).encode(family.encode_family(&[("cause", cause.as_str())])?)
        })
    }
}
