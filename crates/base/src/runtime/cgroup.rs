//! The CPU and memory limits of this process's control groups, in version 1 and 2.
//!
//! The standard library tells no memory limit, and rounds the CPU limit to whole cores.
//! `cgroups-rs` is for creating and changing groups, which is far more than reading these few
//! files.

use std::num::NonZero;
use std::path::Path;

/// The memory of the host or the lowest limit of a control group, whichever is lower. `None` if
/// neither can be read.
pub fn available_memory() -> Option<u64> {
    #[cfg(feature = "simulation")]
    if crate::system::simulation::system().is_some() {
        return Some(crate::system::simulation::MEMORY_BYTES);
    }
    memory(read)
}

/// The lowest CPU limit, in cores.
pub(crate) fn cpu_limit() -> Option<f64> {
    cores(read)
}

fn read(path: &Path) -> Option<String> {
    std::fs::read_to_string(path).ok()
}

fn memory(read: impl Fn(&Path) -> Option<String>) -> Option<u64> {
    let host = read(Path::new("/proc/meminfo")).and_then(|text| {
        let line = text.lines().find_map(|it| it.strip_prefix("MemTotal:"))?;
        let kib: u64 = line.split_whitespace().next()?.parse().ok()?;
        kib.checked_mul(1024)
    });
    let limits = limits("memory", &read, |folder| {
        let version_1 = || read(&folder.join("memory.limit_in_bytes"));
        // Without a limit, the value is `max` or huge.
        let text = read(&folder.join("memory.max")).or_else(version_1)?;
        text.trim().parse().ok()
    });
    limits.into_iter().chain(host).min()
}

fn cores(read: impl Fn(&Path) -> Option<String>) -> Option<f64> {
    let limits = limits("cpu", &read, |folder| {
        let version_1 = || {
            let quota = read(&folder.join("cpu.cfs_quota_us"))?;
            Some(quota + " " + &read(&folder.join("cpu.cfs_period_us"))?)
        };
        let text = read(&folder.join("cpu.max")).or_else(version_1)?;
        // Without a limit, the quota is `max` or -1.
        let mut numbers = text.split_whitespace().map(str::parse::<NonZero<u32>>);
        let quota = numbers.next()?.ok()?;
        let period = numbers.next()?.ok()?;
        Some(f64::from(quota.get()) / f64::from(period.get()))
    });
    limits.into_iter().reduce(f64::min)
}

/// The limits of a controller in the groups of this process and in their ancestors.
fn limits<T>(
    controller: &str,
    read: impl Fn(&Path) -> Option<String>,
    limit_of: impl Fn(&Path) -> Option<T>,
) -> Vec<T> {
    let groups = read(Path::new("/proc/self/cgroup")).unwrap_or_default();
    let groups = groups.lines();
    let groups = groups.filter_map(|line| line.split_once(':')?.1.split_once(":/"));
    let mut found = Vec::new();
    for (controllers, group) in groups {
        let root = match controllers {
            "" => Path::new(ROOT).to_owned(),
            _ if controllers.split(',').any(|it| it == controller) => {
                Path::new(ROOT).join(controller)
            }
            _ => continue,
        };
        // A container may see its own group as the root, and the path as the host has it.
        let folders = Path::new(group).ancestors();
        found.extend(folders.filter_map(|folder| limit_of(&root.join(folder))));
    }
    found
}

const ROOT: &str = "/sys/fs/cgroup";

#[cfg(test)]
mod tests {
    use super::*;

    /// A host with 8 MiB of memory and these files below [`ROOT`].
    fn host(groups: &str, files: &[(&str, &str)]) -> impl Fn(&Path) -> Option<String> {
        move |path| match path.strip_prefix(ROOT) {
            Ok(path) => files
                .iter()
                .find(|(name, _)| Path::new(name) == path)
                .map(|(_, text)| format!("{text}\n")),
            Err(_) if path.ends_with("meminfo") => Some("MemTotal:   8192 kB\n".to_owned()),
            Err(_) => Some(groups.to_owned()),
        }
    }

    #[test]
    fn the_cpu_limit_is_found_in_both_versions_of_control_groups() {
        let limit = |groups, files: &[_]| cores(host(groups, files));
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

    #[test]
    fn the_available_memory_is_the_lowest_of_the_host_and_the_groups() {
        for (groups, file, text, expected) in [
            ("0::/pod/node\n", "pod/memory.max", "4096", 4096),
            ("0::/\n", "memory.max", "max", 8 << 20),
            (
                "4:memory:/a\n",
                "memory/a/memory.limit_in_bytes",
                "4096",
                4096,
            ),
            (
                "4:memory:/\n",
                "memory/memory.limit_in_bytes",
                "9223372036854771712",
                8 << 20,
            ),
        ] {
            assert_eq!(
                memory(host(groups, &[(file, text)])),
                Some(expected),
                "{file}"
            );
        }
        assert_eq!(memory(|_| None), None);
    }
}
