//! The benchmarks `xmpp-bench` and `xmpp-bench-failover`. `make test` does not build this crate.
//!
//! - [`measure`]: what processes spend, and the speed of the machine.
//! - [`load`], [`mod@bench`]: pairs of bridges whose throughput and latency are measured;
//!   `xmpp-bench`.
//! - [`peers`], [`beside`]: other XMPP servers, and how this one compares with them; `xmpp-bench
//!   --beside`.
//! - [`beside::soak`]: the working day, repeated to find what grows; `xmpp-bench --soak`.
//! - `population`: thousands of users with their rosters, made in seconds.
//! - [`company`]: a synthetic company with three years of data; `xmpp-bench --part day,sizing`.
//! - [`server`]: what a load needs of a server, be it ours or another one.
//! - [`scale`]: cost against size; `xmpp-bench --scale`.
//! - [`trace`]: what the latency of a stanza is made of; `xmpp-bench --trace`.
//! - [`record`]: the results of comparisons as JSON, tables, plots and a page; `xmpp-bench --keep`.
//! - [`crowd`]: the cost of thousands of clients, and their recovery after the end of their node;
//!   `xmpp-bench`.
//! - [`rooms`]: chat rooms in which many clients talk; `xmpp-bench`.
//! - [`failover`]: gaps in the deliveries between bridges after faults; `xmpp-bench-failover`.
//! - [`report`]: the output of the benchmarks.

pub mod bench;
pub mod beside;
pub mod company;
pub mod crowd;
pub mod failover;
pub mod load;
pub mod measure;
pub mod peers;
mod population;
pub mod record;
pub mod report;
pub mod rooms;
pub mod scale;
pub mod server;
pub mod trace;
