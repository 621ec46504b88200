//! The server: streams, ports, the store and administration, on top of `xmpp-replication` and
//! `xmpp-base`. Decisions about XMPP and about the replicated state are in `xmpp-core`.
//!
//! Each folder is a layer that uses only the layers below it. ARCHITECTURE.md describes them, and
//! `scripts/check/layers.toml` has their order.

#![cfg_attr(not(test), deny(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod admin;
mod admin_pages;
pub mod auth;
pub mod connection;
pub mod federation;
mod gate;
pub mod node;
pub mod ports;
mod server;
#[cfg(feature = "simulation")]
pub mod simulation;
pub mod store;

pub use server::run;
