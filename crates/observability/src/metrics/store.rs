//! The metrics of the store. A cluster without one has none of them, so that its alerts stay silent
//! there.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use xmpp_node_api::status::{NodeStatus, StoreCheck, StoreState};

use super::signed;

/// See the module documentation.
#[derive(Clone, Debug, Default)]
pub struct StoreMetrics(Arc<Mutex<Values>>);

#[derive(Debug, Default)]
struct Values {
    gauges: Option<[u64; GAUGES.len()]>,
    check: Option<StoreCheck>,
    unmigrated: u64,
    lookups: BTreeMap<&'static str, u64>,
}

const GAUGES: [(&str, &str); 6] = [
    (
        "store_healthy",
        "1 if the store is complete or is catching up.",
    ),
    (
        "store_complete",
        "1 if the store accepts writes and contains every record that was removed from the \
         journal.",
    ),
    (
        "store_lag_records",
        "Records that the store has not synced.",
    ),
    ("store_bytes", "Size of the store's database in bytes."),
    (
        "store_journal_bytes",
        "Size in bytes of the pending store queries, plus the journal records not yet written to the stores.",
    ),
    (
        "store_journal_limit_bytes",
        "Maximum size of the journal in bytes.",
    ),
];

/// The gauges of the background check, which only an embedded store has.
const CHECK_GAUGES: [(&str, &str); 6] = [
    ("store_check_running", "1 while a pass checks the store."),
    (
        "store_check_overdue",
        "1 if no full pass has ended for much longer than usual.",
    ),
    (
        "store_check_ended_timestamp_seconds",
        "When the last full pass ended; 0 before the first one.",
    ),
    (
        "store_check_repairs",
        "Records that the last full pass repaired, plus its rebuilds of the file.",
    ),
    (
        "store_check_damaged",
        "Damaged places that the last full pass could not repair.",
    ),
    (
        "store_check_uncompared_records",
        "Records that the last full pass could not compare with another member.",
    ),
];

const MIGRATION: (&str, &str) = (
    "store_migration_pending",
    "Users and rooms that wait for the migration of their data from memory to the store.",
);

impl StoreMetrics {
    /// Sets the gauges.
    pub(super) fn observe(&self, status: &NodeStatus) {
        let journal = status.budgets.iter().find(|it| it.name == "store");

        let mut values = self.0.lock();
        values.check = status.store.as_ref().and_then(|it| it.check);
        values.gauges = status.store.as_ref().map(|store| {
            [
                matches!(store.state, StoreState::Complete | StoreState::Filling).into(),
                (store.state == StoreState::Complete).into(),
                store.last.saturating_sub(store.cursor),
                store.bytes,
                journal.map_or(0, |it| it.used),
                journal.map_or(0, |it| it.most),
            ]
        });
    }

    /// Sets the number of users and rooms whose data has yet to move to the store.
    pub fn set_unmigrated(&self, owners: u64) {
        self.0.lock().unmigrated = owners;
    }

    /// Counts a query of this node: `local`, `remote` or `unavailable`.
    pub fn count_lookup(&self, outcome: &'static str) {
        *self.0.lock().lookups.entry(outcome).or_default() += 1;
    }
}

impl Collector for StoreMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let values = self.0.lock();
        let Some(gauges) = values.gauges else {
            return Ok(());
        };
        let migration = (MIGRATION, values.unmigrated);
        let check = values.check.into_iter().flat_map(check_values);
        let all = GAUGES.into_iter().zip(gauges).chain([migration]);
        for ((name, help), value) in all.chain(CHECK_GAUGES.into_iter().zip(check)) {
            ConstGauge::new(signed(value)).encode(encoder.encode_descriptor(
                name,
                help,
                None,
                MetricType::Gauge,
            )?)?;
        }
        let help = "Queries from this node's clients, by the store that served them.";
        let mut family =
            encoder.encode_descriptor("store_lookups", help, None, MetricType::Counter)?;
        for outcome in ["local", "remote", "unavailable"] {
            let count = values.lookups.get(outcome).copied().unwrap_or(0);
            ConstCounter::new(count).encode(family.encode_family(&[("outcome", outcome)])?)?;
        }
        Ok(())
    }
}

fn check_values(check: StoreCheck) -> [u64; CHECK_GAUGES.len()] {
    let last = check.last.unwrap_or_default();
    [
        check.running.is_some().into(),
        check.overdue.into(),
        last.ended.unix_ms() / 1000,
        last.repaired + last.rebuilds,
        last.damaged,
        last.uncompared,
    ]
}
