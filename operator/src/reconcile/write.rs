//! The phase *write*: brings the objects and the replicated state in line with the spec, and then
//! takes the step of the plan.

pub(super) mod backups;
pub(super) mod bridges;
mod disruption;
pub(super) mod erasure;
pub(super) mod integrations;
pub(super) mod objects;
mod proxy;
pub(super) mod route;
pub(super) mod settings;
mod step;
