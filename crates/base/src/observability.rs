//! Metrics, log events, log filters and traces.

pub mod events;
pub mod log_file;
pub mod metrics;
pub mod refusals;
pub mod trace;
