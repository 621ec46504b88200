//! The replicated log: the path of a command from any node into the state of all nodes.
//!
//! Modules in reading order:
//!
//! | Module | Contents |
//! |---|---|
//! | [`proposals`] | numbers this node's commands, and retains them until they are applied |
//! | [`steps`] | waits for the decisions on those commands |
//! | [`peer`] | frames over mutual TLS between nodes, independent of Raft |
//! | [`consensus`] | commits the commands: Raft, its files, its timers and its membership |
//! | [`applied_state`] | applies committed entries to the router, and wakes its readers |
//! | [`leader_contact`] | whether that state is recent enough to act on |
//! | [`detach_times`] | how long a session waits for its stream to return |
//! | [`pauses`] | for how long this process did not run |
//! | [`meter`] | what each sender's commands cost, and when it must wait |
//! | [`poison`] | halts the node if applying an entry panics or hangs |
//!
//! This crate knows nothing of streams, ports for users or the admin API. It logs with the macros
//! of [`xmpp_base::log`].
//!
//! The body of an `async fn` is compiled in the crate that awaits it. So functions that lead into
//! much code return a boxed future: it is compiled once, and optimised like the rest of this crate.

#![cfg_attr(not(test), deny(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod applied_state;
pub mod consensus;
pub mod detach_times;
pub mod leader_contact;
pub mod meter;
pub mod pauses;
pub mod peer;
pub mod poison;
pub mod proposals;
#[cfg(test)]
#[path = "../../../tests/seeds.rs"]
mod seeds;
#[cfg(feature = "simulation")]
pub mod simulation;
pub mod steps;
