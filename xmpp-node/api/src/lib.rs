//! What node, operator and command line agree on: configuration, admin requests, status. Values
//! only.
//!
//! Reading order: [`config`] is the configuration file of a node, [`admin`] the requests that a
//! running node takes, [`status`] its status, [`backup`] how a backup begins. [`time`], [`address`]
//! and [`dns_name`] are small value types that all of them use, and [`version`] names the build.
//! Nothing here opens a file or a socket. The operator writes the same types that the node reads.
//!
//! # Compatibility
//! A Cargo feature selects the shape of the types, so that an upgrade breaks no struct literal and
//! no exhaustive match. Without features, the types are those of release 0.4.0. The feature `v0_5`
//! adds the fields, variants and requests of 0.5. Enable it only in a program, not in a library,
//! because Cargo enables a feature for all crates of a build.
//!
//! Both shapes are final, and work with nodes of later releases: see [`admin::compatibility`].
//! Later fields, variants and requests are stable only as JSON. Their types are behind the feature
//! `internal`, which is only for this workspace and changes without notice.

pub mod address;
pub mod admin;
pub mod backup;
pub mod config;
pub mod dns_name;
#[cfg(feature = "internal")]
pub mod http_url;
mod schema;
pub mod status;
#[cfg(feature = "testing")]
pub mod testing;
pub mod time;
mod url_text;
pub mod version;
#[cfg(feature = "internal")]
pub mod wire_text;
