//! Measures processes and the machine: CPU time and memory, instructions by `perf`, and a sync of
//! the disk.

mod members;
mod usage;

use std::io::{Seek as _, Write as _};
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use xmpp_tests::measure::{Threads, resident};

pub(crate) use self::members::Members;
pub(crate) use self::usage::Usage;
use crate::report::{milliseconds, quantile};

/// Load average of the last minute, if the system reports it.
pub fn load_average() -> Option<f64> {
    let text = std::fs::read_to_string("/proc/loadavg").ok()?;
    text.split(' ').next()?.parse().ok()
}

/// The time of all cores since the start, and the part of it that the host has withheld from this
/// virtual machine.
fn time_and_steal() -> Option<(f64, f64)> {
    let text = std::fs::read_to_string("/proc/stat").ok()?;
    let fields = text.split_whitespace().skip(1).take(8);
    let times: Vec<f64> = fields.flat_map(str::parse).collect();
    Some((times.iter().sum(), *times.get(7)?))
}

/// Measures what some processes spend.
pub struct Meter {
    perf: Option<Child>,
    /// One for each process.
    theirs: Vec<Threads>,
    own: Threads,
    machine: Option<(f64, f64)>,
}

/// What was spent.
#[derive(Debug, Clone, Copy)]
pub struct Spent {
    /// CPU time of the processes, in microseconds.
    pub cpu_us: f64,
    /// CPU time of the busiest process, in microseconds.
    pub busiest_cpu_us: f64,
    /// The part of that in its main thread, where a node of ours runs consensus and `apply`.
    pub serial_percent: f64,
    /// Memory of the largest process at the end, in bytes.
    pub largest_bytes: u64,
    /// Memory of the smallest process at the end, in bytes.
    pub smallest_bytes: u64,
    /// CPU time of this process, which makes the load.
    pub own_cpu_us: f64,
    /// Instructions of the processes, where `perf` counts them.
    pub instructions: Option<f64>,
    /// The part of the time in which the host let this virtual machine wait. Each such pause shows
    /// in the latency.
    pub steal_percent: Option<f64>,
}

impl Meter {
    /// Begins to measure.
    pub fn start(pids: Vec<u32>) -> Self {
        let list: Vec<String> = pids.iter().map(u32::to_string).collect();
        Self {
            // `cat` ends when its input is closed, and `perf` with it.
            perf: COUNTS
                .then(|| perf(&["-p", &list.join(","), "cat"]))
                .flatten(),
            machine: time_and_steal(),
            theirs: pids.iter().map(|pid| Threads::of(vec![*pid])).collect(),
            own: Threads::of(vec![std::process::id()]),
        }
    }

    /// Ends the measurement. The returned function waits for `perf`, so it is called once time no
    /// longer matters.
    pub fn stop(mut self) -> impl FnOnce() -> Spent {
        let micros = |time: Duration| time.as_secs_f64() * 1e6;
        let times = |one: &Threads| {
            let main = one.of_main_threads();
            (one.since(), main)
        };
        let each: Vec<_> = self.theirs.iter().map(times).collect();
        let cpu_us = micros(each.iter().map(|(all, _)| *all).sum());
        let (busiest, main) = each.into_iter().max().unwrap_or_default();
        let own_cpu_us = micros(self.own.since());
        let pids = self.theirs.iter().flat_map(|one| one.pids());
        let memory: Vec<u64> = pids.filter_map(|pid| resident(*pid)).collect();
        drop(self.perf.as_mut().and_then(|perf| perf.stdin.take()));
        let times = self.machine.zip(time_and_steal());
        let steal = times.map(|(then, now)| (now.1 - then.1) / (now.0 - then.0).max(1.0));
        move || Spent {
            steal_percent: steal.map(|part| 100.0 * part),
            cpu_us,
            busiest_cpu_us: micros(busiest),
            serial_percent: 100.0 * micros(main) / micros(busiest).max(1.0),
            largest_bytes: memory.iter().copied().max().unwrap_or_default(),
            smallest_bytes: memory.iter().copied().min().unwrap_or_default(),
            own_cpu_us,
            instructions: self.perf.and_then(counted).map(|rate| rate * cpu_us),
        }
    }
}

impl Spent {
    /// The share of one among so many messages.
    #[must_use]
    pub fn each(self, messages: u64) -> Self {
        let share = |all| all / messages.max(1) as f64;
        Self {
            cpu_us: share(self.cpu_us),
            busiest_cpu_us: share(self.busiest_cpu_us),
            own_cpu_us: share(self.own_cpu_us),
            instructions: self.instructions.map(share),
            ..self
        }
    }
}

/// Whether `perf` counts instructions here. In most virtual machines it does not.
pub(crate) static COUNTS: LazyLock<bool> =
    LazyLock::new(|| perf(&["true"]).and_then(counted).is_some());

fn perf(arguments: &[&str]) -> Option<Child> {
    let mut command = Command::new("perf");
    command
        .args(["stat", "-x,", "--no-scale", "-e", "instructions"])
        .args(arguments)
        .env("LC_ALL", "C");
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .ok()
}

fn counted(perf: Child) -> Option<f64> {
    per_microsecond(&String::from_utf8_lossy(
        &perf.wait_with_output().ok()?.stderr,
    ))
}

/// The instructions in a microsecond of CPU time. Their number itself would be too low, since
/// `perf` needs time to start.
fn per_microsecond(printed: &str) -> Option<f64> {
    let counters = printed.lines().filter_map(|line| {
        let number = |field| line.split(',').nth(field)?.parse::<f64>().ok();
        number(0).zip(number(3))
    });
    let (count, nanos) = counters.reduce(|sum, one| (sum.0 + one.0, sum.1 + one.1))?;
    (nanos > 0.0).then(|| 1000.0 * count / nanos)
}

/// The machine at one moment.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Machine {
    date: String,
    processor: String,
    cores: usize,
    load_average: f64,
    sync_p50_ms: f64,
    sync_p99_ms: f64,
    sync_cpu_us: f64,
}

impl Machine {
    /// Describes the machine, and measures the least that an entry of the log can cost on the disk
    /// of the nodes: a small write over zeros, and `fdatasync`.
    ///
    /// # Errors
    /// If no temporary file can be written.
    pub fn now() -> std::io::Result<Self> {
        const SYNCS: usize = 300;
        const ENTRY: [u8; 512] = [1; 512];
        let mut file = tempfile::tempfile()?;
        for _ in 0..SYNCS {
            file.write_all(&[0; ENTRY.len()])?;
        }
        file.sync_all()?;
        file.rewind()?;
        let (mut times, before) = (Vec::new(), Threads::of(vec![std::process::id()]));
        for _ in 0..SYNCS {
            let began = Instant::now();
            file.write_all(&ENTRY)?;
            file.sync_data()?;
            times.push(began.elapsed());
        }
        let sync_cpu_us = (before.since().as_secs_f64() * 1e6 / SYNCS as f64).round();
        times.sort_unstable();
        let text = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
        let model = text
            .lines()
            .find_map(|line| line.strip_prefix("model name\t: "));
        Ok(Self {
            date: jiff::Timestamp::now().strftime("%F").to_string(),
            processor: model.unwrap_or(std::env::consts::ARCH).to_owned(),
            cores: std::thread::available_parallelism().map_or(1, Into::into),
            load_average: load_average().unwrap_or_default(),
            sync_p50_ms: milliseconds(quantile(&times, 0.5)),
            sync_p99_ms: milliseconds(quantile(&times, 0.99)),
            sync_cpu_us,
        })
    }
}

impl std::fmt::Display for Machine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{}, {} cores of {}, load average {:.1}. A plain fdatasync took {:.2} ms (p99 {:.2} ms) and {} µs of CPU time.",
            self.date,
            self.cores,
            self.processor,
            self.load_average,
            self.sync_p50_ms,
            self.sync_p99_ms,
            self.sync_cpu_us
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instructions_of_all_kinds_of_cores_count_and_missing_counters_give_none() {
        let two =
            "5000,,cpu_core/instructions/,1500,75.00,,\n1000,,cpu_atom/instructions/,500,25.00,,\n";
        assert_eq!(per_microsecond(two), Some(3000.0));
        assert_eq!(
            per_microsecond("<not supported>,,instructions,0,100.00,,\n"),
            None
        );
    }
}
