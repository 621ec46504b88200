//! Compares the settings in the replicated state with the spec, and lists the requests that bring
//! them in line. Pure: [`crate::reconcile`] sends the requests.

pub(crate) mod applications;
pub mod bridges;
pub mod chat;
pub mod domains;
pub mod erasure;
pub(crate) mod federation;
pub mod grants;
pub(crate) mod groups;
pub(crate) mod level;
pub mod limits;
pub(crate) mod records;
mod sources;
pub mod timeline;
pub mod users;
pub(crate) mod web;
