//! The digest by which a component proves that it knows its secret (XEP-0114, 3).
//!
//! The standard prescribes SHA-1, and the stream runs inside TLS. This module knows neither streams
//! nor where secrets come from.

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN};
use data_encoding::HEXLOWER;
use subtle::ConstantTimeEq;

/// The handshake that a component sends: the SHA-1 of the stream id followed by the secret, in
/// lower-case hexadecimal.
///
/// `stream_id` is the unescaped `id` of the response header (XEP-0114, 3).
pub fn digest(stream_id: &str, secret: &[u8]) -> String {
    HEXLOWER.encode(&sha1(stream_id, secret))
}

/// Whether `presented` is the digest of `secret`. Upper case is accepted too.
///
/// The comparison takes the same time for every `presented` of the right length, so the time
/// reveals nothing about the secret.
pub fn verify(stream_id: &str, secret: &[u8], presented: &str) -> bool {
    let expected = digest(stream_id, secret);
    let presented = presented
        .trim_matches([' ', '\t', '\n', '\r'])
        .to_ascii_lowercase();
    expected.as_bytes().ct_eq(presented.as_bytes()).into()
}

fn sha1(stream_id: &str, secret: &[u8]) -> [u8; SHA1_OUTPUT_LEN] {
    let mut context = aws_lc_rs::digest::Context::new(&SHA1_FOR_LEGACY_USE_ONLY);
    context.update(stream_id.as_bytes());
    context.update(secret);
    let mut out = [0; SHA1_OUTPUT_LEN];
    out.copy_from_slice(context.finish().as_ref());
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The stream id and the secret are from the examples of XEP-0114. The sum was computed with
    /// `sha1sum`.
    #[test]
    fn xep_0114_3_digest_is_lower_case_hex_of_id_and_secret() {
        assert_eq!(
            digest("3BF96D32", b"test"),
            "aaee83c26aeeafcbabeabfcbcd50df997e0a2a1e"
        );
    }

    #[test]
    fn xep_0114_3_upper_case_digest_is_accepted() {
        let upper = digest("3BF96D32", b"test").to_uppercase();
        assert!(verify("3BF96D32", b"test", &upper));
    }

    #[test]
    fn whitespace_around_the_digest_is_ignored() {
        assert!(verify("a", b"b", &format!("\n {} ", digest("a", b"b"))));
    }

    #[test]
    fn wrong_secret_id_or_length_is_refused() {
        let right = digest("id", b"secret");
        assert!(verify("id", b"secret", &right));
        assert!(!verify("id", b"Secret", &right));
        assert!(!verify("di", b"secret", &right));
        assert!(!verify("id", b"secret", &right[..39]));
        assert!(!verify("id", b"secret", ""));
    }
}
