//! The path of a command: [`proposals`] queues it, [`consensus`] commits it over [`peer`] links,
//! and [`applied_state`] applies it.

pub mod applied_state;
pub mod consensus;
pub mod detach_times;
pub mod leader_contact;
pub mod meter;
pub mod peer;
pub mod poison;
pub mod proposals;
