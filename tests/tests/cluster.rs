//! Tests with real nodes that are killed, frozen and disconnected under load. They check
//! correctness; the benchmarks measure speed.

mod admin;
mod backups;
mod bridges;
mod certificates;
mod disasters;
mod divergence;
mod faults;
mod moving;
mod networks;
mod outages;
mod phones;
mod pinned;
mod restarts;
mod shared;
mod storms;
