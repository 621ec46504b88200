//! The metrics of the members' clocks. Each node reports all of them, so that an alert names a
//! wrong clock even if its host is not scraped.

use std::sync::atomic::AtomicU64;

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Registry, Unit};
use xmpp_node_api::status::NodeStatus;

use super::labels::Member;

/// See the module documentation.
#[derive(Debug, Default)]
pub(super) struct ClockMetrics {
    offset: Family<Member, Gauge<f64, AtomicU64>>,
    wrong: Family<Member, Gauge>,
    expiry_held: Gauge,
}

impl ClockMetrics {
    /// Gives each metric its name and its help text.
    pub(super) fn register(&self, r: &mut Registry) {
        r.register_with_unit(
            "clock_offset",
            "How far the member's clock is ahead of the cluster's time",
            Unit::Seconds,
            self.offset.clone(),
        );
        r.register(
            "clock_wrong",
            "1 if the member's clock is so far from the cluster's time that it is ignored",
            self.wrong.clone(),
        );
        r.register(
            "expiry_held",
            "1 while no stored data is erased by age, because the time is not trusted",
            self.expiry_held.clone(),
        );
    }

    /// Sets all metrics of this group.
    pub(super) fn observe(&self, status: &NodeStatus) {
        let hold = status.clocks.as_ref().and_then(|it| it.hold);
        self.expiry_held.set(hold.is_some().into());

        // A removed member must not stay as a series.
        self.offset.clear();
        self.wrong.clear();
        for clock in status.clocks.iter().flat_map(|it| &it.members) {
            let label = Member {
                member: clock.name.clone(),
            };
            let seconds = clock.offset_ms as f64 / 1000.0;
            self.offset.get_or_create(&label).set(seconds);
            self.wrong.get_or_create(&label).set(clock.wrong.into());
        }
    }
}
