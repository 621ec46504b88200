//! How many workers there are, and how much CPU time they may use.
//!
//! Their lower priority is enough where only the cores are scarce. It does not help in a control
//! group with a CPU limit, such as a pod: once the group has used its quota, the kernel stops all
//! its threads for the rest of the period. There the workers rest between jobs, and leave the
//! serving thread half of the limit, or one core if that is less.
//!
//! The limit is read once, when the first job comes.

use std::num::NonZero;
use std::time::Duration;

use crate::runtime::cgroup;

/// See the module documentation.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Budget {
    pub(super) threads: usize,
    /// The part of its time in which a worker may work, above 0 and at most 1.
    duty_cycle: f64,
}

impl Budget {
    pub(super) fn of_this_process() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        Self::new(cores, cgroup::cpu_limit())
    }

    /// `limit` is in cores.
    fn new(cores: usize, limit: Option<f64>) -> Self {
        let share = limit.map_or(f64::INFINITY, |limit| (limit / 2.0).max(limit - 1.0));
        let threads = cores.min(MAX_THREADS).min(share.ceil() as usize);
        Self {
            threads,
            duty_cycle: (share / threads as f64).min(1.0),
        }
    }

    /// How long a worker rests after a job that took so long.
    pub(super) fn rest_after(self, took: Duration) -> Duration {
        took.min(MAX_JOB_TIME).mul_f64(1.0 / self.duty_cycle - 1.0)
    }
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
}
