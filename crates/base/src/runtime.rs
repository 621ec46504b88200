//! Shared by all other layers: threads, periodic work, admission control, rate limits, the log
//! file, and the parser of the configuration file.

pub mod admission;
pub mod cgroup;
pub mod config_file;
pub mod log_file;
pub mod managed;
pub mod pod_address;
mod source;
pub mod stream_threads;
pub mod ticks;
pub mod token_bucket;
pub mod workers;

/// The fan-out in rooms that one node may have under way. A command with a greater one is under way
/// alone.
pub const MAX_FAN_OUT: usize = 4096;
