//! Domains.

/// The bare JID of a user, given its name and the first domain.
pub(crate) fn address(name: &str, first: &str) -> String {
    if name.contains('@') {
        name.to_owned()
    } else {
        format!("{name}@{first}")
    }
}
