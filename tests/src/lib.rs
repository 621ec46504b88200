//! Support code for the benchmarks, and for tests that need more than one crate.
//!
//! - [`lab`]: a cluster of real processes in a temporary directory, with checks for the end of a test.
//! - [`proxy`]: a TCP proxy between a bridge and a node that can cut connections.
//! - [`links`]: proxies between nodes, for distance and for faults that close no socket.
//! - [`measure`]: CPU time and memory of processes.
//! - [`load`], [`mod@bench`]: pairs of bridges whose throughput and latency are measured; `xmpp-bench`.
//! - [`peers`], [`beside`]: other XMPP servers, and how this one compares with them; `xmpp-bench --beside`.
//! - `population`: thousands of users with their rosters, made in seconds.
//! - [`company`]: a synthetic company with three years of data; `xmpp-bench --part day,sizing`.
//! - [`server`]: what a load needs of a server, be it ours or another one.
//! - [`scale`]: cost against size; `xmpp-bench --scale`.
//! - [`trace`]: what the latency of a stanza is made of; `xmpp-bench --trace`.
//! - [`record`]: the results of comparisons as JSON, tables, plots and a page; `xmpp-bench --keep`.
//! - [`client`], [`crowd`]: thousands of minimal clients, their cost, and their recovery after the end of their node;
//!   `xmpp-bench`.
//! - [`rooms`]: chat rooms in which many clients talk; `xmpp-bench`.
//! - [`failover`]: gaps in the deliveries between bridges after faults; `xmpp-bench-failover`.
//! - [`mod@fuzz`]: the fuzz targets.
//! - [`report`]: the output of the benchmarks.

pub mod bench;
pub mod beside;
pub mod client;
pub mod company;
pub mod crowd;
pub mod failover;
pub mod fuzz;
pub mod lab;
pub mod links;
pub mod load;
pub mod measure;
pub mod peers;
mod population;
pub mod proxy;
pub mod record;
pub mod report;
pub mod rooms;
pub mod scale;
pub mod server;
pub mod trace;
