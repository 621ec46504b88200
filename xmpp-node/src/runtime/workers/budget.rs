//! How many workers there are, and how much CPU time they may use.
//!
//! Their lower priority is enough where only the cores are scarce. It does not help in a control group with a CPU limit,
//! such as a pod: once the group has used its quota, the kernel stops all its threads for the rest of the period. There
//! the workers rest between jobs, and leave the serving thread half of the limit, or one core if that is less.
//!
//! The limit is read once, when the first job comes.

use std::num::NonZero;
use std::path::Path;
use std::time::Duration;

/// See the module documentation.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Budget {
    pub(super) threads: usize,
    /// The part of its time in which a worker may work, above 0 and at most 1.
    duty: f64,
}

impl Budget {
    pub(super) fn of_this_process() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        let limit = cpu_limit(|path| std::fs::read_to_string(path).ok());
        Self::new(cores, limit)
    }

    /// `limit` is in cores.
    fn new(cores: usize, limit: Option<f64>) -> Self {
        let share = limit.map_or(f64::INFINITY, |limit| (limit / 2.0).max(limit - 1.0));
        let threads = cores.min(MAX_THREADS).min(share.ceil() as usize);
        Self {
            threads,
            duty: (share / threads as f64).min(1.0),
        }
    }

    /// How long a worker rests after a job that took so long.
    pub(super) fn rest_after(self, took: Duration) -> Duration {
        took.min(MAX_JOB_TIME).mul_f64(1.0 / self.duty - 1.0)
    }
}

/// The lowest CPU limit of the control groups of this process and of those above them, in cores.
fn cpu_limit(read: impl Fn(&Path) -> Option<String>) -> Option<f64> {
    let groups = read(Path::new("/proc/self/cgroup"))?;
    let limit_of = |folder: &Path| {
        let version_1 = || {
            let quota = read(&folder.join("cpu.cfs_quota_us"))?;
            Some(quota + " " + &read(&folder.join("cpu.cfs_period_us"))?)
        };
        let text = read(&folder.join("cpu.max")).or_else(version_1)?;
        // Without a limit, the quota is `max` or -1.
        let mut numbers = text.split_whitespace().map(str::parse::<NonZero<u32>>);
        let (quota, period) = (numbers.next()?.ok()?, numbers.next()?.ok()?);
        Some(f64::from(quota.get()) / f64::from(period.get()))
    };
    let lowest_of = |line: &str| {
        let (controllers, group) = line.split_once(':')?.1.split_once(":/")?;
        let root = match controllers {
            "" => "/sys/fs/cgroup",
            _ if controllers.split(',').any(|name| name == "cpu") => "/sys/fs/cgroup/cpu",
            _ => return None,
        };
        // A container may see its own group as the root, and the path as the host has it.
        let folders = Path::new(group).ancestors();
        let limits = folders.filter_map(|folder| limit_of(&Path::new(root).join(folder)));
        limits.reduce(f64::min)
    };
    groups.lines().filter_map(lowest_of).reduce(f64::min)
}

/// More workers would finish handshakes faster than the serving thread takes the streams.
const MAX_THREADS: usize = 8;
/// A job that took longer was interrupted, and used no CPU time meanwhile.
const MAX_JOB_TIME: Duration = Duration::from_millis(20);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workers_leave_a_part_of_a_cpu_limit_to_the_serving_thread() {
        let took = Duration::from_millis(4);
        for (cores, limit, threads, rest_ms) in [
            (2, None, 2, 0),
            (64, None, 8, 0),
            (1, Some(0.25), 1, 28),
            (1, Some(1.0), 1, 4),
            (4, Some(4.0), 3, 0),
            (2, Some(16.0), 2, 0),
        ] {
            let budget = Budget::new(cores, limit);
            let found = (budget.threads, budget.rest_after(took));
            assert_eq!(found, (threads, Duration::from_millis(rest_ms)));
        }
    }

    fn limit(groups: &str, files: &[(&str, &str)]) -> Option<f64> {
        cpu_limit(|path| match path.strip_prefix("/sys/fs/cgroup") {
            Ok(path) => files
                .iter()
                .find(|(name, _)| Path::new(name) == path)
                .map(|(_, text)| format!("{text}\n")),
            Err(_) => Some(groups.to_owned()),
        })
    }

    #[test]
    fn the_limit_is_found_in_both_versions_of_control_groups() {
        assert_eq!(limit("0::/\n", &[("cpu.max", "50000 100000")]), Some(0.5));
        assert_eq!(limit("0::/\n", &[("cpu.max", "max 100000")]), None);
        let nested = [
            ("pod/cpu.max", "25000 100000"),
            ("pod/node/cpu.max", "200000 100000"),
        ];
        assert_eq!(limit("0::/pod/node\n", &nested), Some(0.25));
        let groups = "5:cpuset:/a\n4:cpu,cpuacct:/a\n0::/\n";
        for (quota, expected) in [("150000", Some(1.5)), ("-1", None)] {
            let files = [
                ("cpu/cpu.cfs_quota_us", quota),
                ("cpu/cpu.cfs_period_us", "100000"),
            ];
            assert_eq!(limit(groups, &files), expected);
        }
    }
}
