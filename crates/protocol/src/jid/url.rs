//! The localpart that a web app makes of a name, as Jitsi Meet does for rooms: in lower case, and
//! with percent signs for all that cannot stand in a URL.

use icu_normalizer::ComposingNormalizerBorrowed;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// What `encodeURIComponent` of JavaScript encodes.
const COMPONENT: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'!')
    .remove(b'~')
    .remove(b'*')
    .remove(b'\'')
    .remove(b'(')
    .remove(b')');

/// Decodes percent signs, applies NFKC and lower case, and encodes the result.
#[must_use]
pub fn url_localpart(name: &str) -> String {
    let decoded = percent_decode_str(name)
        .decode_utf8()
        .unwrap_or_else(|_| name.into());
    let normalised = ComposingNormalizerBorrowed::new_nfkc().normalize(&decoded);
    percent_encoded(&normalised.to_lowercase())
}

/// Only the last step of [`url_localpart`], which does not depend on the version of Unicode.
pub fn percent_encoded(name: &str) -> String {
    utf8_percent_encode(name, COMPONENT)
        .to_string()
        .to_ascii_lowercase()
}
