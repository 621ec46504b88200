//! The hooks by which `tests/simulation` replaces the time of day and randomness.
//!
//! Shipped programs lack this module. Development builds have it, so that tests and programs share
//! one compiled library, but it has no effect unless the process calls [`install`].

use std::hash::{BuildHasher, DefaultHasher, Hasher as _};
use std::sync::OnceLock;
use std::time::{Duration, SystemTime};

use tokio::time::Instant;

/// The free space of each simulated disk.
pub(super) const FREE_BYTES: u64 = 100 << 30;
/// The memory of each simulated machine.
pub(crate) const MEMORY_BYTES: u64 = 8 << 30;

/// The operating system of the simulated node that runs on the calling thread.
pub trait System: Sync {
    /// The time of day on the node's host.
    fn time(&self) -> SystemTime;

    /// A fixed moment in the past on the node's monotonic clock.
    fn origin(&self) -> Instant;

    /// The CPU time that the node's main thread has used.
    fn cpu_time(&self) -> Duration;

    /// Fills `bytes` with numbers that follow from the seed.
    fn fill_random(&self, bytes: &mut [u8]);
}

/// As [`std::hash::RandomState`], but in a simulation its key follows from the seed.
#[derive(Clone, Debug)]
pub struct RandomState(DefaultHasher);

impl Default for RandomState {
    fn default() -> Self {
        let Some(system) = system() else {
            return Self(std::hash::RandomState::new().build_hasher());
        };

        let mut key = [0; 8];
        system.fill_random(&mut key);
        let mut hasher = DefaultHasher::new();
        hasher.write(&key);
        Self(hasher)
    }
}

impl BuildHasher for RandomState {
    type Hasher = DefaultHasher;

    fn build_hasher(&self) -> DefaultHasher {
        self.0.clone()
    }
}

/// Makes all nodes of this process simulated ones. Further calls have no effect.
pub fn install(system: &'static dyn System) {
    SYSTEM.get_or_init(|| system);
}

/// `None` unless this process is a simulation.
pub(crate) fn system() -> Option<&'static dyn System> {
    SYSTEM.get().copied()
}

static SYSTEM: OnceLock<&'static dyn System> = OnceLock::new();
