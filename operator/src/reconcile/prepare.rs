//! The phase *prepare*: gives the cluster its identity, before any member is asked.
//!
//! The steps *separate* and *create* end the reconciliation if they have written, so that the next
//! one reads their results.

pub(super) mod copies;
pub(super) mod create;
mod gaps;
