//! The Kubernetes objects of the members: builds and applies them, corrects what an apply cannot
//! change, and deletes those that are no longer needed.

pub(in crate::reconcile) mod apply;
pub(super) mod build;
pub(in crate::reconcile) mod conflicts;
mod memory_limit;
mod node_ports;
pub(in crate::reconcile) mod retention;
pub(in crate::reconcile) mod revisions;
mod templates;
mod trust;
mod unused;
pub(in crate::reconcile) mod update_lock;
pub(in crate::reconcile) mod volumes;
