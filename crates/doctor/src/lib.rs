//! Finds faults in a deployment. Each finding names the cause, the object, the evidence and the
//! command that fixes it.
//!
//! [`observe`] collects [`facts`], [`checks`] derive [`finding`]s from them, and [`report`] prints
//! these. The crate serves `xmpp doctor`, the status page and the kubectl plugin. It changes
//! nothing.

pub mod archive;
pub mod checks;
pub mod code;
pub mod facts;
pub mod federation;
pub mod finding;
pub mod former_members;
pub mod full_groups;
mod lifetime;
pub mod observe;
pub mod records;
pub mod report;
pub mod setup;
pub mod status;
mod steps;
mod trust;
mod wire;

pub use code::Code;
pub use finding::{Finding, Severity};
pub use xmpp_admin::fix::{self, Fix, Platform};
