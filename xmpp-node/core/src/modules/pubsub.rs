//! Lists the [publish-subscribe service](super::pep::service) under a name of its own. That gives
//! it a section in snapshots, and a budget apart from the OMEMO keys of users.

pub use super::pep::service::Command;
pub(crate) use super::pep::service::Pubsub;
