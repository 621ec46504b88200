//! Converts between the replicated state and the records of import and export. It has no I/O, so
//! tests can send any state through both.
//!
//! An import accepts everything that an export can contain: it applies the limits of stored data,
//! and not those of streams or admin requests.

pub mod export;
pub mod groups;
pub mod import;
pub mod lifecycle;
pub mod merge;
pub mod rooms;
