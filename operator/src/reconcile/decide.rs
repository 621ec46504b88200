//! The phase *decide*: asks the members, and completes the view from which [`crate::plan`] chooses
//! the next step. Only the decision about a drill writes.

pub(super) mod contact;
mod drills;
pub(super) mod zones;
