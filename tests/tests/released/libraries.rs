//! Code written against release 0.3.0 of the two public libraries. It is compiled, but never run.
//!
//! A compile error here is a breaking change: fix the library. In `xmpp-node-api`, `reads!` and a final `_` in `variants!` mark
//! the types that have gained fields or variants since that release.
#![allow(
    dead_code,
    unused_qualifications,
    clippy::all,
    reason = "only the types matter"
)]

use std::error::Error;
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;

fn any<T>() -> T {
    unreachable!("this code is never run")
}

/// The expression has this type.
macro_rules! is {
    ($value:expr => $type:ty) => {
        let _: $type = $value;
    };
}

/// The type implements these traits.
macro_rules! implements {
    ($type:ty: $($bounds:tt)*) => {{ fn check<T: $($bounds)*>() {} check::<$type>(); }};
}

/// The struct or variant has exactly these fields.
macro_rules! builds {
    ($($name:ident)::+ { $($field:tt: $type:ty),* }) => { let _ = $($name)::+ { $($field: any::<$type>()),* }; };
}

/// The struct has at least these fields.
macro_rules! reads {
    ($name:ident { $($field:tt: $type:ty),* }) => { $(let _: &$type = &any::<$name>().$field;)* };
}

/// The enum has exactly these variants, or at least these with a final `_`.
macro_rules! variants {
    ($name:ident: $($variant:ident)* $(, $rest:tt)?) => {
        match any::<$name>() { $($name::$variant { .. } => {})* $($rest => {})? }
    };
}

mod bridge;
mod node_api;
