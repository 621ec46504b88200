//! Metrics of the web pages: people who are logged in, and refused requests.

use std::sync::atomic::Ordering;

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use xmpp_node_api::admin_pages::{Counts, MAX_CONNECTIONS, MAX_SESSIONS, REFUSED};

use super::signed;

/// The metrics.
#[derive(Debug)]
pub struct WebMetrics {
    sessions: Gauge,
    log_ins: Counter,
    refused: Family<Reason, Counter>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Reason {
    reason: &'static str,
}

impl Default for WebMetrics {
    fn default() -> Self {
        let refused = Family::<Reason, Counter>::default();
        for reason in REFUSED {
            drop(refused.get_or_create(&Reason { reason }));
        }
        Self {
            sessions: Gauge::default(),
            log_ins: Counter::default(),
            refused,
        }
    }
}

impl WebMetrics {
    /// Sets all metrics of this group.
    pub fn observe(&self, counts: Counts) {
        let set = |counter: &Counter, value| counter.inner().store(value, Ordering::Relaxed);
        self.sessions.set(signed(counts.sessions));
        set(&self.log_ins, counts.log_ins);
        for (reason, count) in counts.refused {
            set(&self.refused.get_or_create(&Reason { reason }), count);
        }
    }

    pub(super) fn register(&self, r: &mut Registry) {
        r.register(
            "web_sessions",
            "Active login sessions of the web pages",
            self.sessions.clone(),
        );
        r.register(
            "web_log_ins",
            "Successful logins to the web pages",
            self.log_ins.clone(),
        );
        r.register(
            "web_refused",
            "Rejected web requests: wrong passwords, rate-limited logins and cross-site forms",
            self.refused.clone(),
        );
    }
}

/// Bounds of the pages, for `xmpp_limit`.
pub(super) const LIMITS: [(&str, u64); 2] = [
    ("web_connections", MAX_CONNECTIONS as u64),
    ("web_sessions", MAX_SESSIONS as u64),
];
