//! The compact form of a JSON Web Signature (RFC 7515).

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Map, Value};

use super::keys::{self, Keys};
use super::{MAX_ISSUED_BYTES, TokenError};

type Claims = Map<String, Value>;

#[derive(Deserialize)]
struct Header {
    alg: String,
    #[serde(default)]
    kid: Value,
    /// Extensions that the recipient must know (RFC 7515, 4.1.11). None is known here.
    #[serde(default)]
    crit: Option<IgnoredAny>,
}

/// A token whose signature is not checked yet (RFC 7515, 5.2).
pub(super) struct Signed<'a> {
    algorithm: String,
    pub(super) kid: Option<String>,
    /// The header and the claims, as they were signed.
    message: &'a str,
    claims: &'a str,
    signature: Vec<u8>,
}

impl<'a> Signed<'a> {
    pub(super) fn parse(token: &'a str) -> Result<Self, TokenError> {
        let malformed = TokenError::Malformed;
        if token.len() > MAX_ISSUED_BYTES {
            return Err(malformed("it is longer than 16 KiB"));
        }
        let parts: Vec<&str> = token.split('.').collect();
        let [header, claims, signature] = parts[..] else {
            return Err(malformed("it does not have three parts"));
        };
        let found: Header = serde_json::from_slice(&decode(header)?)
            .map_err(|_| malformed("its header has no algorithm"))?;
        if found.crit.is_some() {
            return Err(malformed("its header has an unknown extension (crit)"));
        }
        Ok(Self {
            algorithm: found.alg,
            kid: keys::id(&found.kid),
            message: &token[..header.len() + 1 + claims.len()],
            claims,
            signature: decode(signature)?,
        })
    }

    /// Checks the signature, which may have to be by `only` one algorithm, and reads the claims.
    pub(super) fn verified(&self, keys: &Keys, only: Option<&str>) -> Result<Claims, TokenError> {
        let is_allowed =
            only.is_none_or(|it| keys::canonical(it) == keys::canonical(&self.algorithm));
        let mut keys = keys
            .usable
            .iter()
            .filter(|key| is_allowed && key.has_id(self.kid.as_deref()));
        if !keys.any(|key| key.signed(&self.algorithm, self.message.as_bytes(), &self.signature)) {
            let alg = self.algorithm.chars().filter(char::is_ascii_alphanumeric);
            return Err(TokenError::Signature(alg.take(8).collect()));
        }
        serde_json::from_slice(&decode(self.claims)?)
            .map_err(|_| TokenError::Malformed("its claims are not a JSON object"))
    }
}

fn decode(part: &str) -> Result<Vec<u8>, TokenError> {
    BASE64_URL_SAFE_NO_PAD
        .decode(part)
        .map_err(|_| TokenError::Malformed("a part is not Base64"))
}
