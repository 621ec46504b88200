//! What all parts of the server share. It knows nothing of Raft or of streams.
//!
//! Each of [`system`], [`runtime`], [`observability`] and [`security`] uses only those before it.

#![cfg_attr(not(test), deny(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod log;
pub mod observability;
pub mod runtime;
pub mod security;
pub mod system;
