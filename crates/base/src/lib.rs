//! What the server and the command line share. It knows nothing of Raft, streams or the router.
//!
//! Each of [`system`], [`runtime`] and [`security`] uses only those before it.

#![cfg_attr(not(test), deny(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod log;
pub mod runtime;
pub mod security;
pub mod system;
