//! Localparts as most apps prepare them: by nodeprep (RFC 6122), which RFC 7622 has replaced.
//!
//! The two profiles disagree on a few characters. For example, nodeprep maps `weiß` to `weiss`, so
//! such an app can neither log in as `weiß` nor write to that user. Nodeprep is fixed to
//! Unicode 3.2, so `apply` may depend on it.

use std::borrow::Cow;

/// The localpart that an app with nodeprep sends in place of a normalised one. `None` if such an
/// app may reject the name, for example because its script is newer than Unicode 3.2.
#[must_use]
pub fn nodeprep(local: &str) -> Option<Cow<'_, str>> {
    if local.is_ascii() {
        return Some(Cow::Borrowed(local));
    }
    stringprep::nodeprep(local).ok()
}

/// The other localpart that nodeprep makes of a normalised one, if it changes it.
#[must_use]
pub fn changed_by_nodeprep(local: &str) -> Option<String> {
    let changed = nodeprep(local).filter(|it| it != local);
    changed.map(Cow::into_owned)
}
