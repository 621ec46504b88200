//! What the router and the programs that configure it agree on. The command line, the doctor, the
//! store and the operator use this crate in place of `xmpp-core`, so that an edit of a module does
//! not compile them again.
//!
//! | Module | Contains |
//! |---|---|
//! | [`Level`] | the cluster's level, and the name of each rule that depends on it |
//! | [`size`], [`limits`], [`file_retention`] | the defaults and limits that programs show or check |
//! | [`switch`], [`pubsub`] | the switches of rooms, and the address of the publish-subscribe service |
//! | [`rows`] | what the router writes to a store, and asks of it |
//! | [`similar`] | which names people would confuse |
//! | [`wire_text`] | the reasons for refusing imported data |
//!
//! `apply` depends on these values, so a released one can change only with a new level.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

pub mod file_retention;
mod level;
pub mod limits;
pub mod pubsub;
pub mod rows;
pub mod similar;
pub mod size;
pub mod switch;
pub mod wire_text;

pub use self::level::{Level, Newer};
