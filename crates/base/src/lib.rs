//! What the server and the command line share. It knows nothing of Raft, streams or the router.
//!
//! Each of [`system`], [`runtime`] and [`security`] uses only those before it.
//! [`halt`] and [`rescued`] are what the command line learns from a node that cannot answer
//! requests.

#![cfg_attr(not(test), deny(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod halt;
pub mod log;
pub mod rescued;
pub mod runtime;
pub mod security;
pub mod system;
