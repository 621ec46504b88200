//! The client's side of an exchange, for tests of this crate and of the streams.

use base64::prelude::{BASE64_STANDARD, Engine};

use super::{Hash, decode};

/// The salt and the number of iterations in a challenge.
pub(super) fn salt(challenge: &str) -> ([u8; 16], u32) {
    let fields: Vec<&str> = challenge.split(',').collect();
    let salt = decode(&fields[1][2..]).expect("Base64");
    let iterations = fields[2][2..].parse().expect("a number");
    (salt.try_into().expect("16 bytes"), iterations)
}

/// The client-final-message according to RFC 5802, 3. `bare` is the client-first-message-bare, and
/// `channel` the content of `c=`.
pub fn respond(hash: Hash, password: &str, bare: &str, challenge: &str, channel: &[u8]) -> String {
    let (salt, iterations) = salt(challenge);
    let (nonce, _) = challenge.split_once(',').expect("fields");
    let without = format!("c={},{nonce}", BASE64_STANDARD.encode(channel));
    let auth = format!("{bare},{challenge},{without}");
    let salted = ring_salted(hash, password, &salt, iterations);
    let mut proof = hash.hmac(&salted, b"Client Key");
    let stored = hash.digest(&proof);
    for (byte, more) in proof.iter_mut().zip(hash.hmac(&stored, auth.as_bytes())) {
        *byte ^= more;
    }
    format!("{without},p={}", BASE64_STANDARD.encode(&proof))
}

fn ring_salted(hash: Hash, password: &str, salt: &[u8], iterations: u32) -> Vec<u8> {
    let iterations = std::num::NonZeroU32::new(iterations).expect("not 0");
    let (algorithm, length) = match hash {
        Hash::Sha1 => (aws_lc_rs::pbkdf2::PBKDF2_HMAC_SHA1, 20),
        Hash::Sha256 => (aws_lc_rs::pbkdf2::PBKDF2_HMAC_SHA256, 32),
    };
    let mut out = vec![0; length];
    aws_lc_rs::pbkdf2::derive(algorithm, iterations, salt, password.as_bytes(), &mut out);
    out
}
