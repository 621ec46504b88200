//! The server: streams, ports, the store and administration, on top of `xmpp-replication` and
//! `xmpp-base`. Decisions about XMPP and about the replicated state are in `xmpp-core`.
//!
//! Each folder is a layer that uses only the layers below it. ARCHITECTURE.md describes them, and
//! `tests/layers.rs` checks their order.

#![cfg_attr(not(test), deny(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod admin;
pub mod auth;
pub mod connection;
pub mod federation;
pub mod node;
mod outgoing;
pub mod ports;
mod server;
#[cfg(feature = "simulation")]
pub mod simulation;
pub mod store;
mod web;

pub use server::run;

// The public paths of releases 0.4 and 0.5. Code in this crate names the other crates.
pub use xmpp_base::{observability, runtime, security};
pub use xmpp_replication as replication;

// The public paths of releases 0.1 to 0.3. Code in this crate uses the full paths.
pub use auth::{domains, extdisco, jwt, passwords, throttle};
pub use node::{settings, status};
pub use observability::{events, log_file, log_filter, metrics, refusals, trace};
pub use ports::{listener, proxies};
pub use replication::{
    applied_state, consensus, detach_times, leader_contact, meter, peer, poison, proposals,
};
pub use runtime::{admission, stream_threads};
pub use security::{identity, sealing, tls};
pub use store::s3;
