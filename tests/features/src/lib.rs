//! Gives third-party crates the same features in `cargo build`, `cargo test` and
//! `cargo test -p xmpp-core`, so that they are compiled once. The crate has no code.
//!
//! Cargo derives the features of a dependency from the packages that a command selects. This
//! package is a default member of the workspace and a dev-dependency of `xmpp-core`, so all three
//! commands select it. No program depends on it, and `scripts/build/static` excludes it. The
//! features that only tests need are in `tests/Cargo.toml`, so that the tests of the core need not
//! build kube.
//!
//! `scripts/check/features` names the features that its manifest lacks.
