//! The CPU time and memory of processes, from `/proc`.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// User and system time of a process, in steps of 10 ms; `None` if it has ended.
pub fn cpu(pid: u32) -> Option<Duration> {
    ticks(pid, 2)
}

/// The sum of the first `count` of these times: user, system, and the user and system time of
/// children that have ended.
pub fn ticks(pid: u32, count: usize) -> Option<Duration> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let (_, rest) = stat.rsplit_once(") ")?;
    let fields = rest.split(' ').skip(11).take(count);
    let ticks: Option<u64> = fields.map(|field| field.parse::<u64>().ok()).sum();
    Some(Duration::from_millis(ticks? * 10))
}

/// Resident memory of a process in bytes; `None` if it has ended.
pub fn resident(pid: u32) -> Option<u64> {
    memory(pid, "VmRSS:")
}

/// The part of that which no file backs.
pub fn anonymous(pid: u32) -> Option<u64> {
    memory(pid, "RssAnon:")
}

/// The value of a key in the status of a process, such as `VmHWM:`, in bytes.
pub fn memory(pid: u32, key: &str) -> Option<u64> {
    Some(field(pid, "status", key)? * 1024)
}

/// The number after a key in a file of a process.
pub fn field(pid: u32, file: &str, key: &str) -> Option<u64> {
    let text = std::fs::read_to_string(format!("/proc/{pid}/{file}")).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix(key))?;
    line.split_whitespace().next()?.parse().ok()
}

/// The CPU time of the threads of some processes at one moment. Unlike [`cpu`] it is exact enough
/// for a second of light load.
pub struct Threads {
    pids: Vec<u32>,
    nanos: HashMap<PathBuf, u64>,
    ticks: Duration,
}

impl Threads {
    /// Reads the present times.
    pub fn of(pids: Vec<u32>) -> Self {
        let folders = pids
            .iter()
            .flat_map(|pid| std::fs::read_dir(format!("/proc/{pid}/task")));
        let nanos = folders
            .flatten()
            .flatten()
            .filter_map(|thread| Some((thread.path(), nanos_of(&thread.path())?)));
        Self {
            nanos: nanos.collect(),
            ticks: pids.iter().filter_map(|pid| cpu(*pid)).sum(),
            pids,
        }
    }

    /// The ids of the processes.
    pub fn pids(&self) -> &[u32] {
        &self.pids
    }

    /// The user and system time that the processes have spent since.
    pub fn since(&self) -> Duration {
        let now = Self::of(self.pids.clone());
        let more = |(thread, nanos): (_, &u64)| {
            nanos.saturating_sub(self.nanos.get(thread).copied().unwrap_or_default())
        };
        let exact = Duration::from_nanos(now.nanos.iter().map(more).sum());
        // Threads that have ended show only in the coarse time of their process, which is off by
        // two steps at most.
        let coarse = now.ticks.saturating_sub(self.ticks);
        let error = Duration::from_millis(20 * self.pids.len() as u64);
        if coarse > exact + error {
            coarse
        } else {
            exact
        }
    }

    /// The part of that which their main threads have spent.
    pub fn of_main_threads(&self) -> Duration {
        let more = |pid: &u32| {
            let thread = PathBuf::from(format!("/proc/{pid}/task/{pid}"));
            nanos_of(&thread)?.checked_sub(*self.nanos.get(&thread)?)
        };
        Duration::from_nanos(self.pids.iter().filter_map(more).sum())
    }
}

fn nanos_of(thread: &Path) -> Option<u64> {
    let text = std::fs::read_to_string(thread.join("schedstat")).ok()?;
    text.split(' ').next()?.parse().ok()
}
