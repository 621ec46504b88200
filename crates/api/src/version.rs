//! The version of the build, which all programs of a release share, and the oldest release that
//! they work with.

use std::fmt;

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

/// The number of a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Release {
    /// The first number.
    pub major: u32,
    /// The second number.
    pub minor: u32,
    /// The third number.
    pub patch: u32,
}

impl Release {
    /// The previous release. No older one works together with this build.
    pub const PREVIOUS: Self = Self::new(0, 8, 0);

    /// The release `major.minor.patch`.
    #[must_use]
    pub const fn new(major: u32, minor: u32, patch: u32) -> Self {
        Self {
            major,
            minor,
            patch,
        }
    }

    /// Reads the version that a program reports, such as `0.2.0 (1a2b3c4)`.
    #[must_use]
    pub fn of_version(text: &str) -> Option<Self> {
        let text = text.split([' ', '-', '+']).next()?;
        let mut parts = text.splitn(3, '.').map(str::parse);
        let mut next = || parts.next()?.ok();
        Some(Self::new(next()?, next()?, next()?))
    }

    /// Whether this release is older than the previous one.
    #[must_use]
    pub fn is_too_old(self) -> bool {
        self < Self::PREVIOUS
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

/// A running member whose release does not work together with this build.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TooOld {
    /// The name of the member.
    pub member: String,
    /// The release that it runs.
    pub release: Release,
}

impl TooOld {
    /// The two ways to upgrade a cluster that is too old.
    pub const FIX: &str =
        "upgrade the cluster release by release, or stop all members and upgrade them together";

    /// Judges the version that a member reports. A version without a release number passes.
    #[must_use]
    pub fn of(member: &str, version: &str) -> Option<Self> {
        let release = Release::of_version(version).filter(|it| it.is_too_old())?;
        Some(Self {
            member: member.to_owned(),
            release,
        })
    }
}

impl fmt::Display for TooOld {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { member, release } = self;
        write!(
            f,
            "{member} runs release {release}, but {NUMBER} works only with {} or later",
            Release::PREVIOUS
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_is_read_from_a_version() {
        let of = |text| Release::of_version(text).map(|release| release.to_string());
        assert_eq!(of("0.2.0 (1a2b3c4)").as_deref(), Some("0.2.0"));
        assert_eq!(of("1.10.3-rc.1").as_deref(), Some("1.10.3"));
        for other in ["", "dev", "0.2", "0.2.x", "a.b.c"] {
            assert_eq!(of(other), None, "{other}");
        }
    }

    #[test]
    fn the_previous_release_directly_precedes_this_one() {
        let own = Release::of_version(NUMBER).expect("a release");
        assert_eq!(Release::PREVIOUS, Release::new(own.major, own.minor - 1, 0));
    }

    #[test]
    fn only_a_release_before_the_previous_one_is_too_old() {
        let previous = Release::PREVIOUS.to_string();
        for version in [&previous, VERSION, "0.10.0", "1.0.0 (1a2b3c4)", "dev"] {
            assert_eq!(TooOld::of("xmpp1", version), None, "{version}");
        }

        let too_old = TooOld::of("xmpp1", "0.7.11 (5f41567)").expect("too old");
        assert_eq!(
            too_old.to_string(),
            format!("xmpp1 runs release 0.7.11, but {NUMBER} works only with {previous} or later")
        );
    }
}
