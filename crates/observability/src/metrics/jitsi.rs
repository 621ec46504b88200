//! The metrics of Jitsi Meet. A cluster without it has none of them, so that its alerts stay silent
//! there.

use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::gauge::ConstGauge;
use xmpp_node_api::admin::JitsiStatus;

use super::signed;

/// See the module documentation.
#[derive(Clone, Debug, Default)]
pub(super) struct JitsiMetrics(Arc<Mutex<Option<JitsiStatus>>>);

impl JitsiMetrics {
    /// Sets all metrics of this group.
    pub(super) fn observe(&self, status: Option<&JitsiStatus>) {
        *self.0.lock() = status.cloned();
    }
}

impl Collector for JitsiMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let Some(status) = &*self.0.lock() else {
            return Ok(());
        };
        let connected = || status.videobridges.iter().filter(|it| it.connected);
        for (name, help, value) in [
            ("jitsi_conferences", "Conferences.", status.conferences),
            (
                "jitsi_participants",
                "Participants of all conferences and their breakout rooms.",
                status.participants,
            ),
            (
                "jitsi_waiting",
                "Participants waiting in lobbies.",
                status.waiting,
            ),
            (
                "jitsi_focus_connected",
                "1 if jicofo is connected.",
                status.focus_connected.into(),
            ),
            (
                "jitsi_videobridges",
                "Connected videobridges.",
                connected().count() as u64,
            ),
            (
                "jitsi_videobridges_seen",
                "Connected videobridges that are visible to jicofo.",
                connected().filter(|it| it.seen_by_focus).count() as u64,
            ),
        ] {
            let gauge = ConstGauge::new(signed(value));
            gauge.encode(encoder.encode_descriptor(name, help, None, gauge.metric_type())?)?;
        }
        Ok(())
    }
}
