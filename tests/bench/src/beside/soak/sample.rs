//! What must not grow, and how it is measured at the end of a night.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use std::{fmt, fs};

use anyhow::{Context as _, Result};
use rusqlite::{Connection, OpenFlags};
use serde::Serialize;
use xmpp_tests::lab::Lab;
use xmpp_tests::measure::field;

use super::growth::Tolerance;
use crate::beside::history;
use crate::report::mebibytes;

/// The figures of one day. Each is the sum over all members, because the leader needs more than a
/// follower, and changes daily.
#[derive(Debug, Serialize)]
pub(super) struct Sample(pub(super) BTreeMap<Quantity, f64>);

impl Sample {
    /// `cpu` is what the members have spent on the day.
    pub(super) async fn take(lab: &Lab, cpu: Duration) -> Result<Self> {
        let mut sums = BTreeMap::from([(Quantity::CpuS, cpu.as_secs_f64())]);
        for node in 0..lab.cluster.sites().len() {
            for (quantity, value) in of_member(lab, node).await? {
                *sums.entry(quantity).or_default() += value;
            }
        }
        Ok(Self(sums))
    }
}

impl fmt::Display for Sample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let figures = self
            .0
            .iter()
            .map(|(it, value)| format!("{} {value:.1}", it.name()));
        f.write_str(&figures.collect::<Vec<_>>().join(", "))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Quantity {
    MemoryMib,
    Files,
    Threads,
    Series,
    SnapshotKib,
    StoreMib,
    StoreFilesMib,
    CpuS,
}

impl Quantity {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::MemoryMib => "allocated memory (MiB)",
            Self::Files => "open files",
            Self::Threads => "threads",
            Self::Series => "metric series",
            Self::SnapshotKib => "snapshots (KiB)",
            Self::StoreMib => "used pages of the stores (MiB)",
            Self::StoreFilesMib => "files of the stores (MiB)",
            Self::CpuS => "CPU time per day (s)",
        }
    }

    pub(super) const fn tolerance(self) -> Tolerance {
        match self {
            // Single nights differ by this much, so their medians differ by less.
            Self::MemoryMib => Tolerance::Share(0.05),
            Self::SnapshotKib => Tolerance::Share(0.02),
            // One for each member: pools and rare labels come and go.
            Self::Files | Self::Threads | Self::Series => Tolerance::Amount(3.0),
            Self::StoreMib => Tolerance::Share(0.05),
            // Each member keeps up to 4 MiB of free pages. The night empties its write-ahead log.
            Self::StoreFilesMib => Tolerance::Amount(12.0),
            // Other work on the machine changes the speed of a core.
            Self::CpuS => Tolerance::Share(0.15),
        }
    }

    /// What a day adds on purpose. The stores keep the webhook's events for a week, and a note of
    /// each erasure. Together, these take about 21 KiB.
    pub(super) const fn daily_gain(self) -> f64 {
        match self {
            Self::StoreMib | Self::StoreFilesMib => 30.0 / 1024.0,
            _ => 0.0,
        }
    }
}

async fn of_member(lab: &Lab, node: usize) -> Result<[(Quantity, f64); 7]> {
    let pid = lab
        .cluster
        .process(node)
        .context("a member has ended")?
        .pid();
    // Resident memory depends on how the allocations of the day fell on pages, so on timing.
    let memory = lab.metric(node, "xmpp_allocated_bytes").await?;
    let threads = field(pid, "status", "Threads:").context("a member has ended")?;
    let files = fs::read_dir(format!("/proc/{pid}/fd"))?.count();

    let (_, metrics) = lab.page(node, "/metrics").await?;
    let series = metrics.lines().filter(|it| !it.starts_with('#')).count();
    let store_files = lab.metric(node, "xmpp_store_bytes").await?;
    let store = used_bytes(&history::file(lab, node))?;

    let folder = fs::read_dir(lab.cluster.sites()[node].dir.join("snapshots"))?;
    let sizes = folder.filter_map(|file| Some(file.ok()?.metadata().ok()?.len()));
    Ok([
        (Quantity::MemoryMib, mebibytes(memory as u64)),
        (Quantity::Files, files as f64),
        (Quantity::Threads, threads as f64),
        (Quantity::Series, series as f64),
        (Quantity::SnapshotKib, sizes.sum::<u64>() as f64 / 1024.0),
        (Quantity::StoreMib, mebibytes(store)),
        (Quantity::StoreFilesMib, mebibytes(store_files as u64)),
    ])
}

/// The size of the pages that hold rows or indexes.
fn used_bytes(store: &Path) -> Result<u64> {
    const QUERY: &str = "SELECT (page_count - freelist_count) * page_size \
        FROM pragma_page_count, pragma_freelist_count, pragma_page_size";

    let store = Connection::open_with_flags(store, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
    let bytes: i64 = store.query_row(QUERY, [], |row| row.get(0))?;
    Ok(bytes.try_into()?)
}
