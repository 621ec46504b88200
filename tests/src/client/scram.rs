//! The computation that SCRAM-SHA-256 needs of a client.

use aws_lc_rs::{digest, hmac};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

/// The client's proof (RFC 5802, 3).
pub(super) fn proof(salted: &[u8], auth: &str) -> String {
    let sign = |key: &[u8], text: &str| {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes())
    };
    let key = sign(salted, "Client Key");
    let stored = digest::digest(&digest::SHA256, key.as_ref());
    let signature = sign(stored.as_ref(), auth);
    let pairs = key.as_ref().iter().zip(signature.as_ref());
    BASE64_STANDARD.encode(pairs.map(|(one, other)| one ^ other).collect::<Vec<u8>>())
}
