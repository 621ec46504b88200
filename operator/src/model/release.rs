//! What the operator knows about releases, beyond their numbers. Pure.
//!
//! The members report which release they run. Of an image that no member runs, only the tag can
//! tell it.

use xmpp_node_api::version::Release;

/// Reads the tag of an image, such as `registry.example.test:5000/xmpp-node:0.8.0`. Other tags say
/// nothing.
pub fn of_image(image: &str) -> Option<Release> {
    let name = image.split('@').next()?.rsplit('/').next()?;
    let (_, tag) = name.split_once(':')?;
    Release::of_version(tag.strip_prefix('v').unwrap_or(tag))
}

/// The highest level that a release supports, if this operator knows the release.
pub const fn max_level(release: Release) -> Option<i32> {
    match (release.major, release.minor) {
        (0, 1) => Some(0),
        (0, 2) => Some(4),
        (0, 3) => Some(5),
        (0, 4) => Some(6),
        (0, 5) => Some(7),
        (0, 6) => Some(8),
        (0, 7) => Some(9),
        (0, 8) => Some(10),
        (0, 9) => Some(11),
        _ => None,
    }
}

/// The first release that supports a level.
pub fn first_with(level: u16) -> Option<Release> {
    let all = (1..).map(|minor| Release::new(0, minor, 0));
    all.take_while(|it| max_level(*it).is_some())
        .find(|it| max_level(*it) >= Some(level.into()))
}

/// Whether a release works together with members that are too old for this one.
pub fn is_intermediate(release: Release) -> bool {
    Release::new(release.major, release.minor, 0) <= Release::PREVIOUS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_is_read_from_a_tag() {
        let of = |image| of_image(image).map(|release| release.to_string());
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
}
