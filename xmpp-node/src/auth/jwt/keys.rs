//! The keys that tokens are signed with, and the algorithms of each kind (RFC 7518, 3).
//!
//! An algorithm is accepted only for a key of its own kind. Otherwise somebody could take a public
//! key, which is no secret, for the secret of an HMAC.

use aws_lc_rs::hmac;
use aws_lc_rs::signature::{self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey};
use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use serde::Deserialize;
use serde_json::{Map, Value};
use x509_parser::prelude::{FromDer as _, X509Certificate};
use x509_parser::public_key::PublicKey;
use x509_parser::x509::SubjectPublicKeyInfo;
use xmpp_files::pem::{self, Blocks};
use xmpp_files::text;
use xmpp_node_api::admin::TokenKeys;
use zeroize::Zeroizing;

/// All keys of a file.
pub(super) struct Keys {
    pub(super) usable: Vec<Key>,
    /// The keys that may be meant for signatures and cannot be used, each with the reason.
    pub(super) skipped: Vec<String>,
}

/// A key.
pub(super) struct Key {
    id: Option<String>,
    /// The only algorithm for which it may be used (RFC 8725, 3.1).
    algorithm: Option<String>,
    material: Material,
}

enum Material {
    Secret(Zeroizing<Vec<u8>>),
    Rsa { modulus: Vec<u8>, exponent: Vec<u8> },
    P256(Vec<u8>),
    P384(Vec<u8>),
    P521(Vec<u8>),
    Ed25519(Vec<u8>),
}

impl Keys {
    /// Leaves secrets out. Whoever can read a URL could sign tokens with what it answers.
    pub(super) fn without_secrets(mut self) -> Result<Self, String> {
        self.usable
            .retain(|key| !matches!(key.material, Material::Secret(_)));
        if self.usable.is_empty() {
            Err("has no public key".to_owned())
        } else {
            Ok(self)
        }
    }
}

impl Key {
    const fn is_p521(&self) -> bool {
        matches!(self.material, Material::P521(_))
    }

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
        let algorithm = canonical(algorithm);
        if self
            .algorithm
            .as_ref()
            .is_some_and(|only| only != algorithm)
        {
            return false;
        }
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
            (Material::P521(key), "ES512") => public(&signature::ECDSA_P521_SHA512_FIXED, key),
            (Material::Ed25519(key), "Ed25519") => {
                let key = UnparsedPublicKey::new(&signature::ED25519, key);
                key.verify(message, signature).is_ok()
            }
            _ => false,
        }
    }
}

/// Whether these keys are unusable without the curve P-521. A set needs only one other key.
pub(crate) fn needs_p521(keys: &TokenKeys) -> bool {
    match keys {
        TokenKeys::Key(text) => {
            single(text.expose().as_bytes()).is_ok_and(|it| it.usable.iter().any(Key::is_p521))
        }
        TokenKeys::Jwks(text) => {
            set(text.expose().as_bytes()).is_ok_and(|it| it.usable.iter().all(Key::is_p521))
        }
        TokenKeys::JwksUrl(_) | TokenKeys::KeyServer(_) => false,
    }
}

/// RFC 9864 gives `EdDSA` a new name.
pub(super) fn canonical(algorithm: &str) -> &str {
    match algorithm {
        "EdDSA" => "Ed25519",
        other => other,
    }
}

/// The id of a key. Some issuers write a number.
pub(super) fn id(kid: &Value) -> Option<String> {
    match kid {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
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

/// Reads a file with public keys in PEM, a certificate, or else a secret. Further certificates are
/// taken for the issuers of the first one, which sign no tokens.
pub(super) fn single(content: &[u8]) -> Result<Keys, String> {
    let blocks = Blocks::read(content);
    let mut found = Vec::new();
    for key in &blocks.public_keys {
        let (_, key) =
            SubjectPublicKeyInfo::from_der(key).map_err(|_| "contains an invalid public key")?;
        found.push(public(&key)?);
    }
    if let Some(certificate) = blocks.certificates.first() {
        let (_, certificate) = X509Certificate::from_der(certificate)
            .map_err(|_| "contains an invalid certificate")?;
        found.push(public(certificate.public_key())?);
    }
    if let Some(fault) = blocks.faults.iter().find(|fault| fault.line.is_some()) {
        return Err(fault.to_string());
    }
    if found.is_empty() {
        found.push(secret(content)?);
    }
    let keys = found.into_iter().map(|material| Key {
        id: None,
        algorithm: None,
        material,
    });
    Ok(Keys {
        usable: keys.collect(),
        skipped: Vec::new(),
    })
}

/// Reads a secret. Everybody may know a public key, so if one were taken for a secret, everybody
/// could sign tokens.
fn secret(content: &[u8]) -> Result<Material, String> {
    let decoded = text::decode(content).unwrap_or_default();
    if pem::has_key(&decoded) {
        return Err(
            "contains a private key: extract the public key with `openssl pkey -in FILE -pubout -out NEW`"
                .to_owned(),
        );
    }
    if is_der(content) || is_public(&decoded) {
        return Err(
            "contains an invalid key or an unsupported key format: use a PEM public key, or set `clients.token.jwks` for a key set (JWKS)"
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

/// Whether text has a public key: in PEM that cannot be read, in Base64 without the lines around
/// it, in JSON, or as SSH has it.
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
    let unknown = "contains an unsupported key type: use RSA with at least 2048 bits, P-256, P-384, P-521 or Ed25519";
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
        133 => Some(Material::P521(data)),
        _ => None,
    }
}

/// A set of keys (RFC 7517, 5).
#[derive(Deserialize)]
struct Set {
    keys: Vec<Value>,
}

/// Reads a set of keys. Each is read by itself, so that an odd one spoils no other.
pub(super) fn set(content: &[u8]) -> Result<Keys, String> {
    let content = text::decode(content).map_err(|fault| fault.to_string())?;
    let set: Set = serde_json::from_str(&content)
        .map_err(|error| format!("is not a valid key set (JWKS): line {}", error.line()))?;
    let mut usable = Vec::new();
    let mut skipped = Vec::new();
    for (number, jwk) in (1..).zip(&set.keys).filter(|(_, jwk)| signs(jwk)) {
        let id = id(&jwk["kid"]);
        let algorithm = jwk["alg"].as_str().filter(|it| !it.is_empty());
        match (material(jwk), id) {
            (Ok(material), id) => usable.push(Key {
                id,
                algorithm: algorithm.map(|it| canonical(it).to_owned()),
                material,
            }),
            (Err(reason), Some(id)) => skipped.push(format!("the key {id:?} is skipped: {reason}")),
            (Err(reason), None) => {
                skipped.push(format!("key number {number} is skipped: {reason}"))
            }
        }
    }
    if usable.is_empty() {
        skipped.insert(0, "contains no supported signing key".to_owned());
        return Err(skipped.join("; "));
    }
    for reason in &skipped {
        tracing::warn!("in the token key set (jwks), {reason}");
    }
    Ok(Keys { usable, skipped })
}

/// Whether an entry of a set is a key, and does not say that it is for another purpose than
/// signatures (RFC 7517, 4.2, 4.3).
fn signs(jwk: &Value) -> bool {
    let operations = jwk["key_ops"].as_array().filter(|all| !all.is_empty());
    jwk.is_object()
        && jwk["use"]
            .as_str()
            .is_none_or(|it| matches!(it, "sig" | ""))
        && operations.is_none_or(|all| all.iter().any(|it| it == "verify" || it == "sign"))
}

/// The numbers of a key in a set (RFC 7518, 6; RFC 8037, 2).
fn material(jwk: &Value) -> Result<Material, String> {
    // Some issuers pad them, or take the usual alphabet of Base64.
    let decode = |member: &str| {
        let text = jwk[member]
            .as_str()
            .unwrap_or_default()
            .trim_end_matches('=');
        let bytes = BASE64_URL_SAFE_NO_PAD.decode(text.replace('+', "-").replace('/', "_"));
        let bytes = bytes.ok().filter(|bytes| !bytes.is_empty());
        bytes.ok_or_else(|| format!("the field {member} is missing or is not Base64"))
    };
    // Some drop the leading zeros of a coordinate, and some add one for a sign.
    let coordinate = |member: &str, length: usize| {
        let bytes = number(&decode(member)?);
        let zeros = length.checked_sub(bytes.len());
        let zeros = zeros.ok_or_else(|| format!("the field {member} is too long for the curve"))?;
        Ok::<_, String>([vec![0; zeros], bytes].concat())
    };
    let point = |length| {
        Ok::<_, String>([vec![4], coordinate("x", length)?, coordinate("y", length)?].concat())
    };
    let (material, algorithms): (_, &[&str]) = match (jwk["kty"].as_str(), jwk["crv"].as_str()) {
        (Some("RSA"), _) => {
            let modulus = number(&decode("n")?);
            let exponent = number(&decode("e")?);
            if !(256..=1024).contains(&modulus.len()) {
                return Err("an RSA key must have 2048 to 8192 bits".to_owned());
            }
            (
                Material::Rsa { modulus, exponent },
                &["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"],
            )
        }
        (Some("EC"), Some("P-256")) => (Material::P256(point(32)?), &["ES256"]),
        (Some("EC"), Some("P-384")) => (Material::P384(point(48)?), &["ES384"]),
        (Some("EC"), Some("P-521")) => (Material::P521(point(66)?), &["ES512"]),
        (Some("OKP"), Some("Ed25519")) => (Material::Ed25519(coordinate("x", 32)?), &["Ed25519"]),
        (Some("oct"), _) => (
            Material::Secret(Zeroizing::new(decode("k")?)),
            &["HS256", "HS384", "HS512"],
        ),
        _ => {
            return Err(
                "the key type must be RSA, P-256, P-384, P-521, Ed25519 or a shared secret (kty, crv)"
                    .to_owned(),
            );
        }
    };
    match jwk["alg"].as_str().filter(|it| !it.is_empty()) {
        Some(named) if !algorithms.contains(&canonical(named)) => {
            Err(format!("alg must be one of {}", algorithms.join(", ")))
        }
        _ => Ok(material),
    }
}
