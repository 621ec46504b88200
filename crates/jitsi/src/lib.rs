//! Turns the environment variables of Jitsi Meet's Prosody container into the settings of the
//! cluster.
//!
//! `xmpp jitsi setup` gets the [`Variables`] from a `.env` file, and the operator from the objects
//! of Jitsi's Helm chart. Both call [`read`], so each rule is taken over or refused in the same way
//! on hosts and on Kubernetes. The crate does no I/O.

pub mod env_file;
mod environment;
mod origins;
mod variables;

pub use self::environment::{Location, Origin, Refusal, Variable, Variables};
pub use self::origins::{blame, feature_variable};
pub use self::variables::{Files, Reading, Report, Unused, defer_options, lockout, read, settings};
