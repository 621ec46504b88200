//! Releases of members, as far as the operator has to tell them apart. Pure.
//!
//! A node does not start with a configuration that has keys which its release does not know, nor
//! with the data of a cluster whose level its release does not support. So the operator looks at
//! the release before it writes either. The members themselves say which one they run; of an image
//! that no member runs yet, only the tag can tell it.

use std::fmt;

/// A release of the members.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Release {
    major: u32,
    minor: u32,
    patch: u32,
}

impl Release {
    /// The first release that serves browsers and rooms, and that has timeouts of its own for
    /// clients.
    pub const BROWSERS: Self = Self::new(0, 2, 0);
    /// The first release that lets the sessions of a failed node wait longer, unless its
    /// configuration sets a time.
    pub const LONGER_WAIT: Self = Self::new(0, 3, 0);
    /// The first release that knows trusted proxies, plain HTTP and Jitsi, and every key that this
    /// operator accepts in `spec.config`.
    pub const PROXIES: Self = Self::new(0, 3, 0);
    /// The first release whose `[clients.token]` has all settings of the tokens of a domain.
    pub const TOKEN_RULES: Self = Self::new(0, 4, 0);
    /// The first release whose default limits follow the expected number of users.
    pub const SIZES: Self = Self::new(0, 4, 0);
    /// The first release that pings chat clients less often, unless its configuration sets a time.
    pub const PHONES: Self = Self::new(0, 4, 0);
    /// The first release that knows the section `[federation]`.
    pub const FEDERATION: Self = Self::new(0, 4, 0);
    /// The first release that can run as a copy without contacting its original.
    pub const COPIES: Self = Self::new(0, 5, 0);
    /// The first release that presents a separate certificate for the name of the Service.
    pub const SERVICE_CERTIFICATE: Self = Self::new(0, 6, 0);
    /// The first release that can use its own database in a drill.
    pub const DRILLS: Self = Self::new(0, 6, 0);

    const fn new(major: u32, minor: u32, patch: u32) -> Self {
        Self {
            major,
            minor,
            patch,
        }
    }

    /// Reads what a member says of itself, such as `0.2.0 (1a2b3c4)`.
    pub fn of_version(text: &str) -> Option<Self> {
        let text = text.split([' ', '-', '+']).next()?;
        let mut parts = text.splitn(3, '.').map(str::parse);
        let mut next = || parts.next()?.ok();
        Some(Self::new(next()?, next()?, next()?))
    }

    /// Reads the tag of an image, such as `registry.example.test:5000/xmpp-node:0.2.0`. Other tags
    /// say nothing.
    pub fn of_image(image: &str) -> Option<Self> {
        let name = image.split('@').next()?.rsplit('/').next()?;
        let (_, tag) = name.split_once(':')?;
        Self::of_version(tag.strip_prefix('v').unwrap_or(tag))
    }

    /// The highest level that the release supports, if this operator knows the release.
    pub const fn most_level(self) -> Option<i32> {
        match (self.major, self.minor) {
            (0, 1) => Some(0),
            (0, 2) => Some(4),
            (0, 3) => Some(5),
            (0, 4) => Some(6),
            (0, 5) => Some(7),
            (0, 6) => Some(8),
            (0, 7) => Some(9),
            (0, 8) => Some(10),
            _ => None,
        }
    }

    /// The first release that supports a level.
    pub fn first_with(level: u16) -> Option<Self> {
        let all = (1..).map(|minor| Self::new(0, minor, 0));
        all.take_while(|it| it.most_level().is_some())
            .find(|it| it.most_level() >= Some(level.into()))
    }

    /// Whether an update from `self` to `next` leaves out a release in between. Each release is
    /// tested with the data of the one before.
    pub const fn skips(self, next: Self) -> bool {
        next.major == self.major && next.minor > self.minor + 1 || next.major > self.major + 1
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_is_read_from_what_members_say_and_from_tags() {
        let of = |text| Release::of_version(text).map(|release| release.to_string());
        assert_eq!(of("0.2.0 (1a2b3c4)").as_deref(), Some("0.2.0"));
        assert_eq!(of("1.10.3-rc.1").as_deref(), Some("1.10.3"));
        for other in ["", "dev", "0.2", "0.2.x", "a.b.c"] {
            assert_eq!(of(other), None, "{other}");
        }
        let of = |image| Release::of_image(image).map(|release| release.to_string());
        for (image, expected) in [
            ("xmpp-node:0.2.0", Some("0.2.0")),
            ("host:5000/a/xmpp-node:v0.3.1@sha256:00", Some("0.3.1")),
            ("host:5000/xmpp-node", None),
            ("localhost/xmpp-node:dev", None),
            ("xmpp-node@sha256:00", None),
        ] {
            assert_eq!(of(image).as_deref(), expected, "{image}");
        }
    }

    #[test]
    fn a_release_in_between_is_missed() {
        let release = |text| Release::of_version(text).expect("a release");
        let skips = |old, new| release(old).skips(release(new));
        assert!(!skips("0.2.0", "0.3.0") && !skips("0.2.0", "0.2.9") && !skips("0.9.0", "1.0.0"));
        assert!(skips("0.2.0", "0.4.0") && skips("0.9.0", "2.0.0"));
        assert!(release("0.2.10") > release("0.2.9"));
    }
}
