//! Encrypts a notification for one device (`tigase:push:encrypt:0`): AES-128-GCM over JSON, with
//! the tag at the end.
//!
//! `apply` has no randomness, and counters and log positions repeat after a restore. The nonce is
//! therefore a keyed hash of the plaintext, so different texts get different nonces whatever the
//! state is. The time and the position in the hash only hide that two texts are equal.
//!
//! Notifications are encrypted in `apply`, so that a change of leader cannot lose or repeat one. A
//! device's key is therefore stored unsealed.

use aws_lc_rs::aead::{AES_128_GCM, Aad, LessSafeKey, MAX_TAG_LEN, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde::{Deserialize, Serialize};

use super::InvalidRequest;
use crate::error::StanzaCondition;
use crate::router::Position;
use crate::tag::Child;
use crate::xml::{Xml, element};

pub(super) const ENCRYPT: &str = "tigase:push:encrypt:0";
/// The maximum length of the text in a notification.
const MAX_TEXT_BYTES: usize = 255;
/// The default of `max-size`. Apple and Google accept 4096 bytes, including what the app server
/// adds.
const DEFAULT_MAX_SIZE: u32 = 3000;

/// The key of a device, and the maximum length of a payload in Base64.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Encryption {
    key: [u8; 16],
    max_size: u32,
}

/// What a device decrypts.
#[derive(Serialize)]
pub(super) struct Payload<'a> {
    /// Siskin requires the field, but counts unread messages itself.
    pub(super) unread: u32,
    pub(super) sender: &'a str,
    #[serde(rename = "type")]
    pub(super) kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) message: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) nickname: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) sid: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) media: Option<&'a [&'static str]>,
}

/// An encrypted [`Payload`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Ciphertext {
    nonce: [u8; NONCE_LEN],
    bytes: Vec<u8>,
}

impl Encryption {
    /// Reads `<encrypt/>`.
    pub(super) fn read(encrypt: &Child<'_>) -> Result<Self, InvalidRequest> {
        let algorithm = encrypt.value("alg").unwrap_or_default();
        if !algorithm.eq_ignore_ascii_case("aes-128-gcm") {
            return Err(InvalidRequest(
                StanzaCondition::FeatureNotImplemented,
                "The attribute `alg` of <encrypt/> must be `aes-128-gcm`",
            ));
        }
        let bad = |text| InvalidRequest(StanzaCondition::BadRequest, text);
        let key = BASE64_STANDARD.decode(encrypt.text().trim()).ok();
        let key = key.and_then(|it| it.try_into().ok());
        let max_size = encrypt.value("max-size");
        Ok(Self {
            key: key.ok_or_else(|| bad("<encrypt/> must contain a key of 16 bytes in Base64"))?,
            max_size: max_size
                .map_or(Ok(DEFAULT_MAX_SIZE), |it| it.trim().parse())
                .map_err(|_| bad("The attribute `max-size` of <encrypt/> must be a number"))?,
        })
    }

    /// Encrypts a payload, and shortens its text to fit. Returns `None` if the rest alone is too
    /// long.
    pub(super) fn seal(
        &self,
        mut payload: Payload<'_>,
        now: u64,
        (index, offset): Position,
    ) -> Option<Ciphertext> {
        let space = (self.max_size as usize / 4 * 3).saturating_sub(MAX_TAG_LEN);
        payload.message = payload.message.map(|it| start_of(it, MAX_TEXT_BYTES));
        let mut bytes = serde_json::to_vec(&payload).ok()?;
        if bytes.len() > space {
            let text = payload.message?;
            payload.message = Some(start_of(text, text.len().checked_sub(bytes.len() - space)?));
            bytes = serde_json::to_vec(&payload).ok()?;
        }

        let master = hmac::Key::new(hmac::HMAC_SHA256, &self.key);
        let nonce_key = hmac::sign(&master, b"push notification nonce");
        let mut hash =
            hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, nonce_key.as_ref()));
        for number in [now, index, offset.into()] {
            hash.update(&number.to_le_bytes());
        }
        hash.update(&bytes);
        let nonce: [u8; NONCE_LEN] = *hash.sign().as_ref().first_chunk()?;

        LessSafeKey::new(UnboundKey::new(&AES_128_GCM, &self.key).ok()?)
            .seal_in_place_append_tag(
                Nonce::assume_unique_for_key(nonce),
                Aad::empty(),
                &mut bytes,
            )
            .ok()?;
        Some(Ciphertext { nonce, bytes })
    }
}

impl std::fmt::Debug for Encryption {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Encryption")
    }
}

impl Ciphertext {
    pub(super) fn size(&self) -> u64 {
        self.bytes.len() as u64
    }

    /// The element `<encrypted/>`, with a `type` if there is one.
    pub(super) fn xml(&self, kind: Option<&str>) -> Xml {
        element("encrypted")
            .ns(ENCRYPT)
            .attr("iv", BASE64_STANDARD.encode(self.nonce))
            .attr_if("type", kind)
            .text(BASE64_STANDARD.encode(&self.bytes))
    }
}

fn start_of(text: &str, bytes: usize) -> &str {
    &text[..text.floor_char_boundary(bytes)]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seal(max_size: u32, text: &str, now: u64) -> Option<Ciphertext> {
        let payload = Payload {
            unread: 1,
            sender: "ann@example.test",
            kind: "chat",
            message: Some(text),
            nickname: None,
            sid: None,
            media: None,
        };
        let key = [7; 16];
        Encryption { key, max_size }.seal(payload, now, (9, 0))
    }

    /// A restored cluster repeats positions, and its clock may be behind.
    #[test]
    fn different_texts_get_different_nonces_at_the_same_position_and_time() {
        let nonce = |text, now| seal(3000, text, now).expect("it fits").nonce;
        assert_eq!(nonce("a", 1), nonce("a", 1), "all members must agree");
        assert_ne!(nonce("a", 1), nonce("b", 1));
        assert_ne!(nonce("a", 1), nonce("a", 2));
    }

    #[test]
    fn a_payload_never_exceeds_the_maximum_size() {
        for text in ["a", "é", "\"", "😀"].map(|it| it.repeat(300)) {
            for max_size in 0..900 {
                let sealed = seal(max_size, &text, 1);
                let length = sealed.map(|it| BASE64_STANDARD.encode(it.bytes).len());
                assert!(length.is_none_or(|it| it <= max_size as usize));
                assert!(length.is_some() || max_size < 500, "{max_size}");
            }
        }
    }
}
