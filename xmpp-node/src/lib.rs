//! The server: everything that awaits. Decisions about XMPP and about the replicated state are in `xmpp-core`.
//!
//! In reading order:
//!
//! | Modules | Purpose |
//! |---|---|
//! | [`settings`], [`tls`], [`identity`], [`sealing`], [`passwords`] | the configuration, certificates, the node's id, encrypted secrets |
//! | [`node`], `ticks` | builds all parts, starts and stops them; the moments of their periodic work |
//! | [`listener`], [`admission`], [`throttle`] | accept connections, bound their number, delay attempts after failures |
//! | `workers` | the threads for TLS handshakes, passwords and tokens |
//! | [`connection`] | one task for each stream |
//! | [`jwt`], [`extdisco`], `key_file` | what web apps need: JWTs of clients without a password, TURN credentials, and the files with their keys |
//! | `directory`, `http_client` | log-in by LDAP, OpenID Connect or a hook; requests to such web services |
//! | `upload` | receives and serves files, or leads to their bucket |
//! | [`proposals`], [`consensus`], [`applied_state`] | the way of a command into the replicated log, and its effect |
//! | [`meter`], [`poison`] | the work of each sender; an entry that `apply` fails on |
//! | [`leader_contact`] | whether this node may write to streams |
//! | [`peer`] | the links between nodes |
//! | [`admin`], `web` | the admin API and the web pages |
//! | [`status`], [`metrics`], [`events`], [`refusals`], [`log_filter`], [`trace`] | what a node reports about itself |

pub mod settings;
pub mod tls;

pub mod identity;
pub mod passwords;
pub mod sealing;

pub mod node;
pub use node::run;
mod ticks;

pub mod admission;
pub mod listener;
pub mod s3;
pub mod stream_threads;
pub mod throttle;
mod upload;
mod websocket;
mod workers;

pub mod connection;
pub mod detach_times;

mod directory;
pub mod extdisco;
mod http_client;
pub mod jwt;
mod key_file;

pub mod applied_state;
mod bosh;
pub mod consensus;
pub mod leader_contact;
pub mod meter;
pub mod poison;
pub mod proposals;
pub mod proxies;
pub mod store;

pub mod peer;

pub mod admin;
mod web;

pub mod domains;
pub mod events;
pub mod log_file;
pub mod log_filter;
pub mod metrics;
pub mod refusals;
pub mod status;
pub mod trace;

#[cfg(test)]
mod simulation;
