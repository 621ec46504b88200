//! A *poison entry* is a committed entry in which a step of `apply` panics or does not return,
//! because of a bug. It stops every member, also after a restart.
//!
//! 1. The [`guard`] knows which step is running, and turns a panic or a timeout into a
//!    [`Fault`](xmpp_base::halt::Fault).
//! 2. The state is then incomplete, so the process replaces itself ([`supervision`]) by one that is
//!    *halted*: it stays alive, serves no streams, and reports the fault (`node::halted`).
//! 3. `xmpp cluster skip` adds the fault to the skip list of one member. The others learn it from
//!    there ([`exchange`]).
//! 4. Each member applies its log again, without that step.
//!
//! The decision cannot go through the log, since nothing after the poison entry is applied. An
//! administrator makes it, because a fault of one host can look the same, and skipping that step
//! automatically would make the states diverge.

pub mod exchange;
mod guard;
#[cfg(debug_assertions)]
mod injection;
pub mod supervision;

pub(crate) use guard::Flush;
pub use guard::Guard;
