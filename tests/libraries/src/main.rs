//! Code written against the released API of `callbridge`. It is compiled, but never run.
//!
//! It builds each struct and variant with all fields, matches each enum without a wildcard, calls
//! each function, and requires each trait. A compile error here is a breaking change: fix the
//! library, as "Public libraries" in contributing/compatibility.md describes.
#![allow(
    clippy::needless_lifetimes,
    clippy::unneeded_struct_pattern,
    clippy::unused_unit,
    dead_code,
    non_local_definitions,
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

fn any<T>() -> T {
    unreachable!("this code is never run")
}

/// The value has this type.
fn same<T>(_: T) {}

/// The future can move to another thread.
fn send<F: Future + Send>(future: F) -> F {
    future
}

fn main() {}
