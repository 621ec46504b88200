//! The phase *align*: makes the operator's records and Secrets fit the data, which a restore or a
//! loss may have changed.
//!
//! A step that replaces what the reconciliation has read ends it.

pub(super) mod restored;
pub(super) mod timeline;
