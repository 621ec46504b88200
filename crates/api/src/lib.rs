//! What node, operator and command line agree on: configuration, admin requests, status. Values
//! only.
//!
//! Reading order: [`config`] is the configuration file of a node, [`admin`] the requests that a
//! running node takes, [`status`] its status, [`backup`] how a backup begins. [`time`], [`address`]
//! and [`dns_name`] are small value types that all of them use, and [`version`] names the build.
//! Nothing here opens a file or a socket. The operator writes the same types that the node reads.
//!
//! # Compatibility
//! The JSON is stable, and the Rust types follow their release: a later one can add fields and
//! variants. docs/reference/admin-api.md shows how to write a program that this does not break.
//! The types of one release read the answers of later nodes: see [`admin::compatibility`].

pub mod address;
pub mod admin;
pub mod admin_pages;
pub mod backup;
pub mod config;
pub mod dns_name;
pub mod http_url;
mod schema;
pub mod shell;
pub mod status;
#[cfg(feature = "testing")]
pub mod testing;
pub mod time;
mod url_text;
pub mod version;
pub mod wire_text;
