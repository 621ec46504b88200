//! Everything that a comparison measures, in the order of the columns.

use serde::{Deserialize, Serialize};

/// A measured quantity. Its name ends with its unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Figure {
    /// Kills of the leader.
    Kills,
    /// CPU time of all nodes for the whole load.
    CpuS,
    /// CPU time of as many bare TLS handshakes as there are clients.
    HandshakesS,
    /// [`Self::CpuS`], divided by [`Self::HandshakesS`].
    TimesHandshakes,
    /// Time until the whole load had arrived.
    DoneS,
    /// CPU time of the busiest node for the whole load.
    NodeCpuS,
    /// CPU time of the busiest main thread, which runs consensus and `apply`.
    MainCpuS,
    /// Sessions of a killed node that were resumed.
    Resumed,
    /// Time from the kill until the last session was resumed.
    ResumedS,
    /// Stanzas that all clients received.
    Stanzas,
    /// CPU time of all nodes for each received message.
    CpuUs,
    /// The part of the busiest node's CPU time in its thread for consensus and `apply`.
    SerialPercent,
    /// Instructions of all nodes for each received message.
    Instructions,
    /// Received messages a second.
    PerSecond,
    /// Median of the latencies, or of the gaps.
    P50Ms,
    /// The 99th percentile of the latencies, or of the gaps.
    P99Ms,
    /// The 99.9th percentile of the latencies, or of the gaps.
    P999Ms,
    /// Median delay from a message to its webhook.
    WebhookP50Ms,
    /// The 99th percentile of the delay from a message to its webhook.
    WebhookP99Ms,
    /// The part of the time in which the host let the virtual machine wait.
    StealPercent,
    /// Received messages a second in window mode.
    MostPerSecond,
    /// The longest time without a delivery.
    GapMs,
    /// Time until all occupants were in their rooms.
    EnteredMs,
    /// CPU time of all nodes for a connection, a login and a session.
    LoginMs,
    /// The part of it for a connection with TLS and a header.
    TlsMs,
    /// Additional memory of all nodes for each idle client.
    KibEach,
    /// CPU time of a node without a load.
    RestPercent,
    /// CPU time of all nodes for adding a bridge, client, room or user.
    AddMs,
    /// Megabytes of files that were uploaded in a second.
    UploadedMb,
    /// Median time for a page of an archive.
    PageMs,
    /// Median time for a page of an archive while the system has nothing of the store in its cache.
    ColdPageMs,
    /// Size of the store of a node.
    StoreMib,
    /// The time that a phase of the check would take for the whole store.
    ProjectedHours,
    /// Resident memory of all nodes.
    MemoryMib,
    /// The sum of their peaks.
    PeakMib,
    /// Resident memory of the largest node.
    NodeMib,
    /// Resident memory of the smallest node.
    SmallestMib,
    /// The highest peak of a node.
    NodePeakMib,
    /// Bytes that all nodes wrote to disk.
    WrittenMib,
    /// CPU time of the load generator.
    LoadCpuS,
    /// Size of a snapshot.
    SnapshotMib,
    /// Time to write and sync it.
    SnapshotMs,
    /// CPU time for which it holds the serving thread.
    SnapshotPauseMs,
    /// Time from the start of a node until it is ready.
    StartMs,
    /// Attempts to reconnect that failed and were repeated.
    Retries,
    /// By how much the term rose.
    Elections,
    /// Messages that did not arrive, with or without an error to their sender.
    Lost,
    /// Messages that arrived twice, or after a later one.
    Disorder,
    /// Occupants who missed messages, or read them in another order than others.
    Wrong,
}

impl Figure {
    pub(super) const fn label(self) -> &'static str {
        match self {
            Self::Kills => "kills",
            Self::CpuS => "CPU s",
            Self::HandshakesS => "TLS handshake CPU s",
            Self::TimesHandshakes => "ratio to handshakes",
            Self::DoneS => "duration s",
            Self::NodeCpuS => "max node CPU s",
            Self::MainCpuS => "max main thread CPU s",
            Self::Resumed => "sessions resumed",
            Self::ResumedS => "all resumed s",
            Self::SerialPercent => "% serial",
            Self::SmallestMib => "min node MiB",
            Self::Retries => "retries",
            Self::Elections => "elections",
            Self::CpuUs => "CPU µs/delivery",
            Self::Instructions => "instructions/delivery",
            Self::PerSecond => "deliveries/s",
            Self::P50Ms => "p50 ms",
            Self::P99Ms => "p99 ms",
            Self::P999Ms => "p999 ms",
            Self::WebhookP50Ms => "webhook p50 ms",
            Self::WebhookP99Ms => "webhook p99 ms",
            Self::StealPercent => "% steal time",
            Self::MostPerSecond => "max deliveries/s",
            Self::GapMs => "longest gap ms",
            Self::EnteredMs => "join time ms",
            Self::LoginMs => "CPU ms/login",
            Self::TlsMs => "TLS CPU ms/login",
            Self::KibEach => "KiB/idle client",
            Self::RestPercent => "idle CPU %",
            Self::AddMs => "CPU ms/addition",
            Self::UploadedMb => "uploaded MB/s",
            Self::PageMs => "page ms",
            Self::ColdPageMs => "page from disk ms",
            Self::StoreMib => "store MiB",
            Self::ProjectedHours => "projected hours",
            Self::MemoryMib => "MiB",
            Self::NodeMib => "max node MiB",
            Self::Stanzas => "stanzas received",
            Self::PeakMib => "peak MiB",
            Self::NodePeakMib => "peak node MiB",
            Self::WrittenMib => "MiB written",
            Self::LoadCpuS => "client CPU s",
            Self::SnapshotMib => "snapshot MiB",
            Self::SnapshotMs => "snapshot ms",
            Self::SnapshotPauseMs => "snapshot pause CPU ms",
            Self::StartMs => "start ms",
            Self::Lost => "not delivered",
            Self::Disorder => "duplicated or reordered",
            Self::Wrong => "occupants with gaps",
        }
    }

    pub(super) const fn is_fault(self) -> bool {
        matches!(self, Self::Lost | Self::Disorder | Self::Wrong)
    }

    pub(super) fn text(self, value: f64) -> String {
        match self.is_fault()
            || matches!(
                self,
                Self::Kills | Self::Resumed | Self::Retries | Self::Elections
            ) {
            true => value.to_string(),
            false => number(value),
        }
    }
}

/// A value with about three digits.
pub(super) fn number(value: f64) -> String {
    let decimals = match value.abs() {
        100.0.. => 0,
        10.0.. => 1,
        0.1.. => 2,
        _ => 3,
    };
    format!("{value:.decimals$}")
}
