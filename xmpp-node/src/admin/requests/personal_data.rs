//! Requests that export and erase what `export` and `remove_user` do not reach of a person. Any
//! member fulfils them.
//!
//! Each request does a bounded step, and returns where the next one begins. No node remembers that,
//! so the caller can go on at any member, also after a leader change.

mod archives;
mod author;
pub(super) mod direct;
pub(super) mod files;
pub(super) mod messages;
