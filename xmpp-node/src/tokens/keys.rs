//! The keys that tokens are signed with, and the algorithms of each kind (RFC 7518, 3).
//!
//! An algorithm is accepted only for a key of its own kind. Otherwise somebody could take a public key, which is no secret,
//! for the secret of an HMAC.

use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use ring::hmac;
use ring::signature::{self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey};
use serde::Deserialize;
use serde_json::{Map, Value};
use x509_parser::prelude::{FromDer as _, X509Certificate};
use x509_parser::public_key::PublicKey;
use x509_parser::x509::SubjectPublicKeyInfo;
use xmpp_files::pem::{self, Blocks};
use xmpp_files::text;
use zeroize::Zeroizing;

/// All keys of a file.
pub(super) type Keys = Vec<Key>;

/// A key.
pub(super) struct Key {
    id: Option<String>,
    material: Material,
}

enum Material {
    Secret(Zeroizing<Vec<u8>>),
    Rsa { modulus: Vec<u8>, exponent: Vec<u8> },
    P256(Vec<u8>),
    P384(Vec<u8>),
    Ed25519(Vec<u8>),
}

impl Key {
    /// Whether a token that names the key `id` may be signed with this one.
    pub(super) fn has_id(&self, id: Option<&str>) -> bool {
        id.is_none() || self.id.is_none() || self.id.as_deref() == id
    }

    /// Whether the signature of the message is by this key.
    pub(super) fn signed(&self, algorithm: &str, message: &[u8], signature: &[u8]) -> bool {
        let secret = |algorithm, secret: &[u8]| {
            let key = hmac::Key::new(algorithm, secret);
            hmac::verify(&key, message, signature).is_ok()
        };
        let public = |algorithm: &'static dyn signature::VerificationAlgorithm, key: &[u8]| {
            let key = UnparsedPublicKey::new(algorithm, key);
            key.verify(message, signature).is_ok()
        };
        match (&self.material, algorithm) {
            (Material::Secret(key), "HS256") => secret(hmac::HMAC_SHA256, key),
            (Material::Secret(key), "HS384") => secret(hmac::HMAC_SHA384, key),
            (Material::Secret(key), "HS512") => secret(hmac::HMAC_SHA512, key),
            (Material::Rsa { modulus, exponent }, _) => rsa(algorithm).is_some_and(|parameters| {
                let key = RsaPublicKeyComponents {
                    n: modulus,
                    e: exponent,
                };
                key.verify(parameters, message, signature).is_ok()
            }),
            (Material::P256(key), "ES256") => public(&signature::ECDSA_P256_SHA256_FIXED, key),
            (Material::P384(key), "ES384") => public(&signature::ECDSA_P384_SHA384_FIXED, key),
            (Material::Ed25519(key), "EdDSA") => {
                let key = UnparsedPublicKey::new(&signature::ED25519, key);
                key.verify(message, signature).is_ok()
            }
            _ => false,
        }
    }
}

fn rsa(algorithm: &str) -> Option<&'static RsaParameters> {
    Some(match algorithm {
        "RS256" => &signature::RSA_PKCS1_2048_8192_SHA256,
        "RS384" => &signature::RSA_PKCS1_2048_8192_SHA384,
        "RS512" => &signature::RSA_PKCS1_2048_8192_SHA512,
        "PS256" => &signature::RSA_PSS_2048_8192_SHA256,
        "PS384" => &signature::RSA_PSS_2048_8192_SHA384,
        "PS512" => &signature::RSA_PSS_2048_8192_SHA512,
        _ => return None,
    })
}

/// Reads a file with public keys in PEM, a certificate, or else a secret. Further certificates are taken for the issuers of the
/// first one, which sign no tokens.
pub(super) fn single(content: &[u8]) -> Result<Keys, String> {
    let blocks = Blocks::read(content);
    let mut found = Vec::new();
    for key in &blocks.public_keys {
        let (_, key) =
            SubjectPublicKeyInfo::from_der(key).map_err(|_| "its public key is damaged")?;
        found.push(public(&key)?);
    }
    if let Some(certificate) = blocks.certificates.first() {
        let (_, certificate) =
            X509Certificate::from_der(certificate).map_err(|_| "its certificate is damaged")?;
        found.push(public(certificate.public_key())?);
    }
    if let Some(fault) = blocks.faults.iter().find(|fault| fault.line.is_some()) {
        return Err(fault.to_string());
    }
    if found.is_empty() {
        found.push(secret(content)?);
    }
    let keys = found.into_iter().map(|material| Key { id: None, material });
    Ok(keys.collect())
}

/// Reads a secret. Everybody may know a public key, so if one were taken for a secret, everybody could sign tokens.
fn secret(content: &[u8]) -> Result<Material, String> {
    let decoded = text::decode(content).unwrap_or_default();
    if pem::has_key(&decoded) {
        return Err(
            "has a private key: `openssl pkey -in FILE -pubout -out NEW` makes the public one"
                .to_owned(),
        );
    }
    if is_der(content) || is_public(&decoded) {
        return Err(
            "has a key that is damaged, or in a form that is unknown here: write a public key in PEM, and name a set of keys (JWKS) as `clients.token.jwks`"
                .to_owned(),
        );
    }
    let secret = text::value(content).map_err(|fault| fault.to_string())?;
    match secret.as_bytes().trim_ascii_end() {
        [] => Err("is empty".to_owned()),
        secret => Ok(Material::Secret(Zeroizing::new(secret.to_vec()))),
    }
}

fn is_der(bytes: &[u8]) -> bool {
    SubjectPublicKeyInfo::from_der(bytes).is_ok() || X509Certificate::from_der(bytes).is_ok()
}

/// Whether text has a public key: in PEM that cannot be read, in Base64 without the lines around it, in JSON, or as SSH has it.
fn is_public(text: &str) -> bool {
    let mut seen = Zeroizing::new(text.replace("\\r", "").replace("\\n", ""));
    seen.retain(|c| !c.is_whitespace() && !matches!(c, '"' | '\''));
    let decoded = Zeroizing::new(BASE64_STANDARD.decode(&*seen).unwrap_or_default());
    let upper = Zeroizing::new(seen.to_uppercase());
    let labels = ["BEGINPUBLIC", "BEGINRSA", "BEGINCERTIFICATE", "BEGINSSH"];
    labels.iter().any(|label| upper.contains(label))
        || is_der(&decoded)
        || decoded.starts_with(b"-----BEGIN")
        || serde_json::from_str::<Map<String, Value>>(text).is_ok()
        || seen.starts_with("ssh-")
        || seen.starts_with("ecdsa-")
}

fn public(key: &SubjectPublicKeyInfo<'_>) -> Result<Material, &'static str> {
    const ED25519: &str = "1.3.101.112";
    let unknown = "has a key of an unknown kind: it must be RSA of 2048 bits at least, P-256, P-384 or Ed25519";
    let data = key.subject_public_key.data.to_vec();
    match key.parsed() {
        Ok(PublicKey::RSA(rsa)) if rsa.key_size() >= 2048 => Ok(Material::Rsa {
            modulus: number(rsa.modulus),
            exponent: number(rsa.exponent),
        }),
        Ok(PublicKey::EC(_)) => point(data).ok_or(unknown),
        _ if key.algorithm.algorithm.to_id_string() == ED25519 => Ok(Material::Ed25519(data)),
        _ => Err(unknown),
    }
}

/// A number without leading zeros.
fn number(bytes: &[u8]) -> Vec<u8> {
    let zeros = bytes.iter().take_while(|byte| **byte == 0).count();
    bytes[zeros..].to_vec()
}

/// An uncompressed point of a curve, which its length tells.
fn point(data: Vec<u8>) -> Option<Material> {
    match data.len() {
        65 => Some(Material::P256(data)),
        97 => Some(Material::P384(data)),
        _ => None,
    }
}

/// A set of keys (RFC 7517, 5).
#[derive(Deserialize)]
struct Set {
    keys: Vec<Jwk>,
}

/// A key in a set (RFC 7517, 4; RFC 7518, 6; RFC 8037, 2).
#[derive(Deserialize)]
struct Jwk {
    #[serde(default)]
    kid: Option<String>,
    #[serde(default, rename = "use")]
    purpose: Option<String>,
    #[serde(default)]
    kty: String,
    #[serde(default)]
    crv: String,
    #[serde(default)]
    n: String,
    #[serde(default)]
    e: String,
    #[serde(default)]
    x: String,
    #[serde(default)]
    y: String,
    #[serde(default)]
    k: String,
}

/// Reads a set of keys. Keys of other kinds, and for other purposes, are left out.
pub(super) fn set(content: &[u8]) -> Result<Keys, String> {
    let content = text::decode(content).map_err(|fault| fault.to_string())?;
    let set: Set = serde_json::from_str(&content)
        .map_err(|error| format!("is no set of keys (JWKS): line {}", error.line()))?;
    let keys: Keys = set.keys.into_iter().filter_map(Jwk::key).collect();
    match keys.is_empty() {
        true => Err("has no key for signatures that is known here".to_owned()),
        false => Ok(keys),
    }
}

impl Jwk {
    fn key(self) -> Option<Key> {
        if self.purpose.is_some_and(|purpose| purpose != "sig") {
            return None;
        }
        let decode = |text: &str| {
            let bytes = BASE64_URL_SAFE_NO_PAD.decode(text).ok()?;
            (!bytes.is_empty()).then_some(bytes)
        };
        let material = match (self.kty.as_str(), self.crv.as_str()) {
            ("RSA", _) => Material::Rsa {
                modulus: number(&decode(&self.n)?),
                exponent: number(&decode(&self.e)?),
            },
            ("EC", "P-256" | "P-384") => {
                point([vec![4], decode(&self.x)?, decode(&self.y)?].concat())?
            }
            ("OKP", "Ed25519") => Material::Ed25519(decode(&self.x)?),
            ("oct", _) => Material::Secret(Zeroizing::new(decode(&self.k)?)),
            _ => return None,
        };
        Some(Key {
            id: self.kid,
            material,
        })
    }
}
