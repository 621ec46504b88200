//! The metrics, log events and traces of the server.

#![cfg_attr(not(test), deny(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod events;
pub mod metrics;
pub mod refusals;
pub mod trace;
