//! DNS names as people type them: domains, and names of bridges, which are the first label of one.
//!
//! DNS ignores the case of letters, and so do XMPP addresses (RFC 7622, 3.2). So each name is
//! written in one form as soon as it is read, and can be compared as text from then on.

use serde::{Deserialize as _, Deserializer};

/// Normalizes a DNS name for storage and comparison: lower case, without a trailing dot or
/// surrounding whitespace.
#[must_use]
pub fn normal(text: &str) -> String {
    text.trim().trim_end_matches('.').to_ascii_lowercase()
}

/// Deserializes a name and applies [`normal`]; for `serde(deserialize_with)`.
///
/// # Errors
/// The value is not a string.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    String::deserialize(deserializer).map(|text| normal(&text))
}

#[cfg(test)]
mod tests {
    use super::normal;

    #[test]
    fn names_have_one_form_however_they_are_typed() {
        for text in [
            "example.test",
            "Example.TEST",
            "example.test.",
            " example.test\t",
        ] {
            assert_eq!(normal(text), "example.test", "{text:?}");
        }
    }
}
