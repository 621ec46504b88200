//! Sessions: how they are bound and resumed, and how they end.

mod binding;
mod expiry;
mod map;
mod polling;
mod resumption;
mod silence;

use super::*;
