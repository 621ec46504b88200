//! The metrics of the resources that fill up: one series for each capacity in the status.

use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use xmpp_node_api::status::Capacity;

use super::signed;

/// See the module documentation.
#[derive(Clone, Debug, Default)]
pub(super) struct CapacityMetrics(Arc<Mutex<Vec<Capacity>>>);

type Value = fn(&Capacity) -> Option<u64>;

const GAUGES: [(&str, &str, Value); 5] = [
    (
        "capacity_used",
        "Current usage of a resource, in bytes or users.",
        |it| Some(it.used),
    ),
    (
        "capacity_limit",
        "Usage threshold of a resource; requests are rejected when it is reached.",
        |it| Some(it.limit),
    ),
    (
        "capacity_free",
        "Remaining capacity of a resource; for a disk, the free bytes minus the reserve.",
        |it| Some(it.free()),
    ),
    (
        "capacity_days_left",
        "Estimated days until a resource is full; reported only while usage grows steadily.",
        |it| it.days_left.map(u64::from),
    ),
    (
        "capacity_pressure",
        "Capacity state of a resource: 0 is normal, 1 is warning, 2 is critical.",
        |it| Some(it.pressure() as u64),
    ),
];

impl CapacityMetrics {
    /// Sets the gauges.
    pub(super) fn observe(&self, capacities: &[Capacity]) {
        *self.0.lock() = capacities.to_vec();
    }
}

impl Collector for CapacityMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let capacities = self.0.lock();
        for (name, help, value) in GAUGES {
            let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
            for (capacity, value) in capacities.iter().filter_map(|it| Some((it, value(it)?))) {
                let mut labels = vec![("resource", capacity.resource.as_str())];
                labels.extend((!capacity.name.is_empty()).then_some(("name", &*capacity.name)));
                ConstGauge::new(signed(value)).encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}
