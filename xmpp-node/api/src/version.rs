//! The version of the build, which all programs of a release share.

/// The number of the release, such as `0.2.0`.
pub const NUMBER: &str = env!("CARGO_PKG_VERSION");
/// The commit that the programs were built from, such as `1a2b3c4`; `dev` in development builds.
pub const COMMIT: &str = env!("XMPP_BUILT_FROM");
/// The release number and commit, such as `0.2.0 (1a2b3c4)`.
pub const VERSION: &str = concat!(
    env!("CARGO_PKG_VERSION"),
    " (",
    env!("XMPP_BUILT_FROM"),
    ")"
);
