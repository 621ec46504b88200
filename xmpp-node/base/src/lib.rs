//! What all parts of the server share. It knows nothing of Raft or of streams.
//!
//! Each of [`runtime`], [`observability`] and [`security`] uses only those before it.

pub mod log;
pub mod observability;
pub mod runtime;
pub mod security;
