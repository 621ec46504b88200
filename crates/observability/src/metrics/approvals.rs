//! The metrics of approval hooks. They exist only for applications that have one.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use xmpp_node_api::admin::ApprovalStatus;

/// See the module documentation.
#[derive(Clone, Debug, Default)]
pub struct ApprovalMetrics(Arc<Mutex<BTreeMap<String, Values>>>);

/// The result of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The hook has approved.
    Yes,
    /// The hook has refused.
    No,
    /// The hook has given no verdict.
    Failed,
}

#[derive(Debug)]
struct Values {
    /// The number of checks, by [`Outcome`].
    checks: [u64; 3],
    seconds: Histogram,
}

impl Default for Values {
    fn default() -> Self {
        Self {
            checks: [0; 3],
            seconds: Histogram::new(exponential_buckets(0.000_5, 2.0, 13)),
        }
    }
}

impl ApprovalMetrics {
    /// Counts a check, and the time of a verdict.
    pub fn count(&self, application: &str, outcome: Outcome, took: Duration) {
        let mut all = self.0.lock();
        let values = all.entry(application.to_owned()).or_default();

        values.checks[outcome as usize] += 1;
        if outcome != Outcome::Failed {
            values.seconds.observe(took.as_secs_f64());
        }
    }

    /// Begins the counters of new hooks at 0, and forgets removed hooks.
    pub(super) fn observe(&self, hooks: &[ApprovalStatus]) {
        let mut all = self.0.lock();
        all.retain(|name, _| hooks.iter().any(|it| it.application == *name));
        for hook in hooks {
            all.entry(hook.application.clone()).or_default();
        }
    }
}

impl Collector for ApprovalMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let all = self.0.lock();
        if all.is_empty() {
            return Ok(());
        }

        let help = "Messages and items that this node has checked with the approval hook.";
        let mut family =
            encoder.encode_descriptor("approval_checks", help, None, MetricType::Counter)?;
        for (name, values) in all.iter() {
            for (result, count) in ["yes", "no", "failed"].into_iter().zip(values.checks) {
                let labels = [("application", name.as_str()), ("result", result)];
                ConstCounter::new(count).encode(family.encode_family(&labels)?)?;
            }
        }

        let help = "Time until the approval hook has given its verdict.";
        let mut family =
            encoder.encode_descriptor("approval_seconds", help, None, MetricType::Histogram)?;
        all.iter().try_for_each(|(name, values)| {
            let labels = [("application", name.as_str())];
            values.seconds.encode(family.encode_family(&labels)?)
        })
    }
}
