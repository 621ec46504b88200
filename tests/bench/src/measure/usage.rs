//! Measures a server through a long phase, during which its database may start and end processes.

use std::fs;

use anyhow::{Context as _, Result};
use xmpp_tests::measure::{cpu, field, memory, ticks};

use crate::record::{Figure, Figures};
use crate::report::mebibytes;
use crate::server::Server;

/// The counters of a server at the start of a phase.
pub(crate) struct Usage<'a> {
    server: &'a Server,
    cpu_s: f64,
    load_cpu_s: f64,
    written: u64,
}

impl<'a> Usage<'a> {
    /// Starts a measurement, and resets the peak memory of the nodes.
    pub(crate) fn start(server: &'a Server) -> Result<Self> {
        for pid in server.pids().into_iter().take(server.nodes.len()) {
            fs::write(format!("/proc/{pid}/clear_refs"), "5")
                .context("resetting the peak memory")?;
        }
        Ok(Self::now(server))
    }

    /// Keeps the peak memory.
    pub(crate) fn now(server: &'a Server) -> Self {
        let pids = server.pids();
        // Both counters of a process include those of its children that have ended.
        let seconds = |pid| ticks(pid, 4).unwrap_or_default().as_secs_f64();
        let written = |pid: &u32| field(*pid, "io", "write_bytes:");
        Self {
            server,
            cpu_s: pids.iter().copied().map(seconds).sum(),
            // A member that was killed is such a child of this process.
            load_cpu_s: cpu(std::process::id()).unwrap_or_default().as_secs_f64(),
            written: pids.iter().filter_map(written).sum(),
        }
    }

    /// CPU time and writes since the start, with the current and the peak memory.
    pub(crate) fn figures(&self) -> Figures {
        let (now, pids) = (Self::now(self.server), self.server.pids());
        let (nodes, database) = pids.split_at(self.server.nodes.len().min(pids.len()));
        // The processes of PostgreSQL share memory, so each counts with its proportional share.
        let shares = database
            .iter()
            .filter_map(|pid| field(*pid, "smaps_rollup", "Pss:"));
        let database = 1024 * shares.sum::<u64>();
        let of_nodes = |key| nodes.iter().filter_map(move |pid| memory(*pid, key));
        let (resident, peak) = (|| of_nodes("VmRSS:"), || of_nodes("VmHWM:"));
        let mut figures = Figures::from([
            (Figure::CpuS, now.cpu_s - self.cpu_s),
            (Figure::LoadCpuS, now.load_cpu_s - self.load_cpu_s),
            (
                Figure::WrittenMib,
                mebibytes(now.written.saturating_sub(self.written)),
            ),
            (
                Figure::MemoryMib,
                mebibytes(resident().sum::<u64>() + database),
            ),
            (Figure::PeakMib, mebibytes(peak().sum::<u64>() + database)),
        ]);
        if self.server.lab().is_some() {
            let bytes = [
                (Figure::NodeMib, resident().max()),
                (Figure::SmallestMib, resident().min()),
                (Figure::NodePeakMib, peak().max()),
            ];
            figures.extend(bytes.map(|(figure, it)| (figure, mebibytes(it.unwrap_or_default()))));
        }
        figures
    }
}
