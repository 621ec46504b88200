//! The secrets of a webhook, and signatures by Standard Webhooks 1.0.
//!
//! A signature is one HMAC of `aws-lc-rs`. The crate `standardwebhooks` would add two other
//! cryptographic libraries for it.

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use secrecy::ExposeSecret as _;
use xmpp_base::security::sealing::{self, SealingError, SealingKey};
use xmpp_node_api::admin::Secret;

const PREFIX: &str = "whsec_";

/// A new signing secret.
pub(crate) fn generate() -> Result<Secret, SealingError> {
    let encoded = STANDARD.encode(sealing::random::<32>()?);
    Ok(Secret::new(format!("{PREFIX}{encoded}")))
}

/// The key of a signing secret; `None` if the secret is malformed.
pub(crate) fn signing_key(secret: &Secret) -> Option<hmac::Key> {
    let bytes = STANDARD
        .decode(secret.expose().strip_prefix(PREFIX)?)
        .ok()?;

    (24..=64)
        .contains(&bytes.len())
        .then(|| hmac::Key::new(hmac::HMAC_SHA256, &bytes))
}

/// The header `webhook-signature`, with one signature for each key.
pub(super) fn signatures(keys: &[hmac::Key], id: &str, seconds: u64, body: &str) -> String {
    let signed = format!("{id}.{seconds}.{body}");
    let sign = |key| format!("v1,{}", STANDARD.encode(hmac::sign(key, signed.as_bytes())));

    keys.iter().map(sign).collect::<Vec<_>>().join(" ")
}

/// Encrypts a secret for the webhook of one application.
pub(crate) fn seal(
    key: &SealingKey,
    application: &str,
    secret: &Secret,
) -> Result<Vec<u8>, SealingError> {
    key.seal(&purpose(application), secret.expose().as_bytes())
}

/// Decrypts the result of [`seal`].
pub(crate) fn open(key: &SealingKey, application: &str, sealed: &[u8]) -> Option<Secret> {
    let opened = key.open(&purpose(application), sealed).ok()?;
    let text = str::from_utf8(opened.expose_secret()).ok()?;

    Some(Secret::new(text.to_owned()))
}

fn purpose(application: &str) -> String {
    format!("webhook {application}")
}
