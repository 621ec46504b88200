//! Code written against the releases of the two public libraries. It is compiled once for each
//! shape of `xmpp-node-api`, but never run.
//!
//! It builds each struct and variant with all fields, matches each enum without a wildcard, calls
//! each function, and requires each trait. A compile error here is a breaking change: fix the
//! library, as "Public libraries" in COMPATIBILITY.md describes.
#![allow(
    dead_code,
    deprecated,
    non_local_definitions,
    unused_imports,
    unused_qualifications,
    unused_variables,
    reason = "only the types matter"
)]

/// The type implements these traits.
macro_rules! implements {
    ($type:ty: $($bounds:tt)*) => {{
        fn check<T: $($bounds)*>() {}
        check::<$type>();
    }};
}

#[rustfmt::skip]
mod bridge;
#[cfg(not(feature = "v0_5"))]
#[rustfmt::skip]
mod node_api;
#[cfg(not(feature = "v0_5"))]
#[rustfmt::skip]
mod node_api_added_in_0_5;
#[rustfmt::skip]
mod node_api_added_in_0_6;
#[cfg(feature = "v0_5")]
#[rustfmt::skip]
mod node_api_v0_5;

fn any<T>() -> T {
    unreachable!("this code is never run")
}

/// The value has this type.
fn same<T>(_: T) {}

/// The future can move to another thread.
fn send<F: Future + Send>(future: F) -> F {
    future
}

/// A user's type that implements the traits of the libraries.
struct Own;

impl From<Own> for xmpp_node_api::admin::Request {
    fn from(_: Own) -> Self {
        any()
    }
}

fn main() {}
