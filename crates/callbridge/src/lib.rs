//! The client side of a component stream (XEP-0114, with XEP-0198 if the server offers it). It
//! finds a server, keeps a stream to it, and loses no stanza when the server fails.
//!
//! The crate knows neither Raft nor Kubernetes. Its modules in reading order:
//!
//! | Module | Contains |
//! |---|---|
//! | [`config`] | the configuration of a bridge |
//! | [`discovery`] | the search for servers by DNS |
//! | [`session`] | unaccepted and unconfirmed stanzas, kept from one connection to the next |
//! | `tls`, `connect` | setting up one connection: happy eyeballs, TLS, stream header, handshake, resumption |
//! | `outbox`, `connection` | reading and writing on one connection |
//! | `supervisor`, `backoff`, `secret_candidates`, [`bridge`] | rounds of connection attempts, the waits between them, the reading of the secret that each tries, and the handle for applications |
//! | [`sidecar`] | the server for an unmodified component on loopback |
//! | [`responder`] | answers of a bridge without an application |
//! | [`status`], [`error`], `events` | state and counters, failures, log lines |
//!
//! # Compatibility
//! You may build the public structs with literals, and match the public enums without a wildcard:
//! they get no further fields or variants. A new cause is reported through a variant that exists, a
//! new option through a new method, and a new type is `#[non_exhaustive]` from its first release.
//!
//! # Cryptography
//! The crate enables the provider *ring* in rustls. The feature `aws-lc-rs` adds that provider and
//! uses it, for a post-quantum key exchange. rustls then has no default, so a program that also
//! uses rustls itself must call `CryptoProvider::install_default`.
//!
//! # Example
//! ```no_run
#![doc = include_str!("../examples/send.rs")]
//! ```

pub mod config;

pub mod discovery;

pub mod session;

mod tls;

mod connect;

mod outbox;

mod connection;

mod supervisor;

pub mod bridge;

pub mod sidecar;

pub mod responder;

pub mod status;

pub mod error;

mod events;
mod files;

mod backoff;

mod secret_candidates;

pub use bridge::{Bridge, Incoming, Receiver};
pub use config::{Config, Confirmation, HostPort, Secret, Security, Servers, Timing, Window};
pub use error::{Failure, Stopped, TrySendError};
pub use outbox::SendId;
pub use session::Receipt;
pub use status::{Counters, Event, State, Status};
