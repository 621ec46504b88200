//! Facts about the machine: kernel, processors, memory, limits of a process, free space for the
//! node's state.
//!
//! Bounds: [`MAX_FILE`] bytes of each file in [`FILES`].

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use serde::Serialize;

/// Facts of the machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct SystemFacts {
    /// Version of this program.
    pub(crate) version: &'static str,
    /// Operating system and processor that it was built for.
    pub(crate) built_for: String,
    /// Processors that a process may use.
    pub(crate) processors: Option<usize>,
    /// Content of kernel files; missing ones are left out.
    pub(crate) files: BTreeMap<&'static str, String>,
    /// Space on the volume of the node's directory.
    pub(crate) disk: Option<Disk>,
}

/// Space on a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Disk {
    /// The directory.
    pub(crate) path: String,
    /// Bytes of the volume.
    pub(crate) bytes: u64,
    /// Bytes that are free for this user.
    pub(crate) free: u64,
    /// Number of files that can still be created.
    pub(crate) free_files: u64,
}

/// Collects the facts, including those of the volume of `dir`.
pub(crate) fn gather(dir: &Path) -> SystemFacts {
    let files = FILES.iter().filter_map(|path| Some((*path, head(path)?)));
    SystemFacts {
        version: xmpp_node_api::version::VERSION,
        built_for: format!("{} {}", std::env::consts::OS, std::env::consts::ARCH),
        processors: std::thread::available_parallelism().ok().map(Into::into),
        files: files.collect(),
        disk: disk(dir),
    }
}

fn head(path: &str) -> Option<String> {
    let mut text = Vec::new();
    let file = File::open(path).ok()?;
    file.take(MAX_FILE).read_to_end(&mut text).ok()?;
    Some(String::from_utf8_lossy(&text).trim_end().to_owned())
}

fn disk(dir: &Path) -> Option<Disk> {
    let found = rustix::fs::statvfs(dir).ok()?;
    Some(Disk {
        path: dir.display().to_string(),
        bytes: found.f_blocks.saturating_mul(found.f_frsize),
        free: found.f_bavail.saturating_mul(found.f_frsize),
        free_files: found.f_favail,
    })
}

/// The files that are read. None is about other processes or users.
const FILES: [&str; 9] = [
    "/etc/os-release",
    "/proc/sys/kernel/osrelease",
    "/proc/uptime",
    "/proc/loadavg",
    "/proc/meminfo",
    "/proc/pressure/io",
    "/proc/self/limits",
    "/sys/fs/cgroup/memory.max",
    "/sys/fs/cgroup/cpu.max",
];

const MAX_FILE: u64 = 4096;
