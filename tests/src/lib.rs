//! Support code for tests that need more than one crate, and for the benchmarks in `tests/bench`.
//!
//! - [`lab`]: a cluster of real processes in a temporary directory, with checks for the end of a
//!   test.
//! - [`proxy`]: a TCP proxy between a bridge and a node that can cut connections.
//! - [`links`]: proxies between nodes, for distance and for faults that close no socket.
//! - [`measure`]: CPU time and memory of processes.
//! - [`client`], [`crowd`]: thousands of minimal clients, and their users.
//! - [`mod@fuzz`]: the fuzz targets.

pub mod client;
pub mod crowd;
pub mod fuzz;
pub mod lab;
pub mod links;
pub mod measure;
pub mod proxy;
