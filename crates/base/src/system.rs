//! What differs between two runs of a node: the time of day, randomness, the order of hash maps,
//! the timing of threads, and the free space of disks.
//!
//! The server gets all of it here, so that a simulation can derive it from a seed. `clippy.toml`
//! forbids the originals. Monotonic time comes from tokio, whose clock a simulation controls, and
//! numbers that need not be secret may come from `fastrand`, which it seeds.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "this module wraps them"
)]

#[cfg(feature = "simulation")]
pub mod simulation;

#[cfg(not(feature = "simulation"))]
pub use std::hash::RandomState;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use aws_lc_rs::error::Unspecified;
use aws_lc_rs::rand::{SecureRandom as _, SystemRandom};
use rustix::time::{ClockId, clock_gettime};
use rustls::pki_types::UnixTime;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use xmpp_node_api::time::Timestamp;

#[cfg(feature = "simulation")]
pub use simulation::RandomState;

/// The standard map. In a simulation, its order follows from the seed.
pub type HashMap<K, V> = std::collections::HashMap<K, V, RandomState>;
/// The standard set. In a simulation, its order follows from the seed.
pub type HashSet<T> = std::collections::HashSet<T, RandomState>;

/// The time of day on this host. It may be wrong, and it may jump.
pub fn system_time() -> SystemTime {
    #[cfg(feature = "simulation")]
    if let Some(system) = simulation::system() {
        return system.time();
    }
    SystemTime::now()
}

/// [`system_time`], as the API and the state have it.
pub fn now() -> Timestamp {
    system_time().into()
}

/// [`system_time`], for calculations with dates.
pub fn jiff_now() -> jiff::Timestamp {
    system_time().try_into().unwrap_or(jiff::Timestamp::MAX)
}

/// [`system_time`], for the validation of certificates.
pub fn unix_time() -> UnixTime {
    UnixTime::since_unix_epoch(system_time().duration_since(UNIX_EPOCH).unwrap_or_default())
}

/// A fixed moment in the past at which the time of day was a whole second.
pub(crate) fn origin() -> Instant {
    static ORIGIN: LazyLock<Instant> = LazyLock::new(|| {
        let now = std::time::Instant::now();
        let over = UNIX_EPOCH.elapsed().unwrap_or_default().subsec_nanos();
        let second = now.checked_sub(Duration::from_nanos(over.into()));
        second.unwrap_or(now).into()
    });

    #[cfg(feature = "simulation")]
    if let Some(system) = simulation::system() {
        return system.origin();
    }
    *ORIGIN
}

/// The CPU time that this thread has used.
pub fn thread_cpu_time() -> Duration {
    #[cfg(feature = "simulation")]
    if let Some(system) = simulation::system() {
        return system.cpu_time();
    }
    let time = clock_gettime(ClockId::ThreadCPUTime);
    time.try_into().unwrap_or_default()
}

/// Fills `bytes` from the operating system's secure generator.
pub(crate) fn fill_random(bytes: &mut [u8]) -> Result<(), Unspecified> {
    #[cfg(feature = "simulation")]
    if let Some(system) = simulation::system() {
        system.fill_random(bytes);
        return Ok(());
    }
    SystemRandom::new().fill(bytes)
}

/// As [`tokio::task::spawn_blocking`]. In a simulation, `work` is a task on the node's only thread,
/// so it must not wait for other tasks.
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    // Tokio's task code is then compiled once for each result type, and not for each closure.
    spawn_boxed(Box::new(work))
}

fn spawn_boxed<T: Send + 'static>(work: Box<dyn FnOnce() -> T + Send>) -> JoinHandle<T> {
    #[cfg(feature = "simulation")]
    if simulation::system().is_some() {
        return tokio::spawn(async { work() });
    }
    tokio::task::spawn_blocking(work)
}

/// Reads a whole file without blocking the runtime.
///
/// # Errors
/// The file cannot be read.
pub async fn read(file: PathBuf) -> io::Result<Vec<u8>> {
    spawn_blocking(|| std::fs::read(file)).await?
}

/// The bytes that this user can still write to the file system of `path`. It blocks.
///
/// # Errors
/// The path cannot be reached.
pub fn free_bytes(path: &Path) -> io::Result<u64> {
    let disk = rustix::fs::statvfs(path)?;

    #[cfg(feature = "simulation")]
    if simulation::system().is_some() {
        return Ok(simulation::FREE_BYTES);
    }
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}
