//! The server's side of SCRAM (RFC 5802, RFC 7677), with channel binding (RFC 5929, RFC 9266).
//!
//! | Message | Sent by | Handled by |
//! |---|---|---|
//! | client-first | client | [`ClientFirst::parse`] |
//! | server-first | server | [`Exchange::begin`] |
//! | client-final | client | [`Exchange::finish`] |
//! | server-final | server | returned by [`Exchange::finish`] |
//!
//! The server stores no password. It needs only two HMACs and a digest to check a client, and no
//! PBKDF2. PLAIN, for which the server must compute a PBKDF2, is therefore off by default. If a
//! user does not exist, the exchange continues with the keys of [`Credentials::decoy`], so that
//! clients cannot find out which users exist. This module knows neither XML nor streams.
//!
//! Bound: a message of a client has at most [`MAX_MESSAGE`] bytes.
//!
//! `rsasl` draws its nonces itself, which this crate must not do, and brings a second cryptographic
//! library. The hashes and HMACs here are those of `aws-lc-rs`.

mod keys;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use subtle::ConstantTimeEq as _;

pub use keys::{Credentials, DEFAULT_ITERATIONS, Hash, Keys, MIN_ITERATIONS, Password};

/// The longest message that a client may send, in bytes.
const MAX_MESSAGE: usize = 4096;

/// What can bind an exchange to its TLS channel. Without any of it, no channel binding is offered.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Channel {
    /// The keying material that TLS exports (`tls-exporter`, RFC 9266).
    pub exporter: Option<Vec<u8>>,
    /// The hash of the server's certificate (`tls-server-end-point`, RFC 5929).
    pub end_point: Option<Vec<u8>>,
}

impl Channel {
    /// The types of channel binding that are possible, best first, each with its data.
    pub fn bindings(&self) -> impl Iterator<Item = (&'static str, &[u8])> {
        let all = [
            ("tls-exporter", &self.exporter),
            ("tls-server-end-point", &self.end_point),
        ];
        all.into_iter()
            .filter_map(|(name, data)| Some((name, data.as_deref()?)))
    }

    /// Whether any type is possible.
    pub fn can_be_bound(&self) -> bool {
        self.bindings().next().is_some()
    }
}

/// A SASL mechanism.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mechanism {
    /// The hash function.
    pub hash: Hash,
    /// Whether the mechanism binds the channel (`-PLUS`).
    pub plus: bool,
}

impl Mechanism {
    /// All mechanisms, best first.
    pub const ALL: [Self; 4] = [
        Self::new(Hash::Sha256, true),
        Self::new(Hash::Sha1, true),
        Self::new(Hash::Sha256, false),
        Self::new(Hash::Sha1, false),
    ];

    const fn new(hash: Hash, plus: bool) -> Self {
        Self { hash, plus }
    }

    /// The name of the SASL mechanism.
    pub const fn name(self) -> &'static str {
        match (self.hash, self.plus) {
            (Hash::Sha1, false) => "SCRAM-SHA-1",
            (Hash::Sha1, true) => "SCRAM-SHA-1-PLUS",
            (Hash::Sha256, false) => "SCRAM-SHA-256",
            (Hash::Sha256, true) => "SCRAM-SHA-256-PLUS",
        }
    }

    /// The mechanism with this name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.name() == name)
    }
}

/// Why an exchange failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ScramError {
    /// The message is not valid in SCRAM.
    #[error("malformed message")]
    Malformed,
    /// The client uses a type of binding that was not offered.
    #[error("this type of channel binding is not supported")]
    UnknownBinding,
    /// The client binds another channel, or an attacker has removed the binding from the offered
    /// mechanisms (RFC 5802, 6).
    #[error("the channel binding does not match")]
    Binding,
    /// The password is wrong, or there is no such user.
    #[error("wrong password, or no such user")]
    NotAuthorized,
}

/// The statement of a client about channel binding.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Binding {
    /// The client does not support it.
    None,
    /// The client supports it, but believes that the server does not.
    Unheard,
    /// The client uses this type.
    Used(String),
}

/// The first message of a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientFirst {
    binding: Binding,
    header: String,
    bare: String,
    nonce: String,
    /// The name of the user, unescaped but not normalised.
    pub name: String,
    /// The address that the client wants to act as, if it gives one.
    pub authzid: Option<String>,
}

impl ClientFirst {
    /// Reads a client-first-message (RFC 5802, 7).
    ///
    /// # Errors
    /// [`ScramError::Malformed`].
    pub fn parse(message: &[u8]) -> Result<Self, ScramError> {
        let text = text(message)?;
        let (flag, rest) = text.split_once(',').ok_or(ScramError::Malformed)?;
        let (authzid, bare) = rest.split_once(',').ok_or(ScramError::Malformed)?;
        let binding = match flag {
            "n" => Binding::None,
            "y" => Binding::Unheard,
            _ => {
                let name = flag.strip_prefix("p=").ok_or(ScramError::Malformed)?;
                Binding::Used(name.to_owned())
            }
        };
        let authzid = match authzid {
            "" => None,
            given => Some(name(
                given.strip_prefix("a=").ok_or(ScramError::Malformed)?,
            )?),
        };
        // A mandatory extension (`m=`) would come before the name.
        let mut fields = bare.split(',');
        let user = field(fields.next(), "n=")?;
        let nonce = field(fields.next(), "r=")?;
        if nonce.is_empty() || !nonce.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(ScramError::Malformed);
        }
        Ok(Self {
            binding,
            header: text[..text.len() - bare.len()].to_owned(),
            bare: bare.to_owned(),
            nonce: nonce.to_owned(),
            name: name(user)?,
            authzid,
        })
    }
}

/// An exchange after the challenge was sent.
pub struct Exchange {
    mechanism: Mechanism,
    keys: Keys,
    known: bool,
    first: ClientFirst,
    challenge: String,
    nonce: String,
    /// The expected value of `c=` in the client's final message.
    bound: Vec<u8>,
}

impl std::fmt::Debug for Exchange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "exchange by {}", self.mechanism.name())
    }
}

impl Exchange {
    /// Begins an exchange, and returns the server-first-message with it.
    ///
    /// `channel` is what was offered for channel binding. `known` says whether the keys belong to a
    /// user who exists. `nonce` must be unpredictable.
    ///
    /// # Errors
    /// [`ScramError::Binding`] and [`ScramError::UnknownBinding`].
    pub fn begin(
        mechanism: Mechanism,
        first: ClientFirst,
        credentials: &Credentials,
        known: bool,
        channel: &Channel,
        nonce: &str,
    ) -> Result<(Self, String), ScramError> {
        let mut bound = first.header.clone().into_bytes();
        match (&first.binding, mechanism.plus) {
            (Binding::None, false) => {}
            (Binding::Unheard, false) if !channel.can_be_bound() => {}
            (Binding::Used(name), true) => {
                let mut bindings = channel.bindings();
                let offered = bindings.find(|(offered, _)| offered == name);
                let (_, data) = offered.ok_or(ScramError::UnknownBinding)?;
                bound.extend_from_slice(data);
            }
            // `y` although the server offered channel binding: an attacker has removed it from the
            // offer.
            _ => return Err(ScramError::Binding),
        }
        let keys = credentials.of(mechanism.hash).clone();
        let nonce = format!("{}{nonce}", first.nonce);
        let salt = BASE64_STANDARD.encode(&keys.salt);
        let challenge = format!("r={nonce},s={salt},i={}", keys.iterations);
        let exchange = Self {
            mechanism,
            keys,
            known,
            first,
            challenge: challenge.clone(),
            nonce,
            bound,
        };
        Ok((exchange, challenge))
    }

    /// Adds a hash of the offered mechanisms and types of channel binding to the
    /// server-first-message, and returns that message. The client's proof covers it, so nobody
    /// can remove an offer unnoticed (XEP-0474).
    pub fn protect(&mut self, mut mechanisms: Vec<&str>, channel: &Channel) -> String {
        let mut types: Vec<&str> = channel.bindings().map(|(name, _)| name).collect();
        mechanisms.sort_unstable();
        types.sort_unstable();
        let mut offer = mechanisms.join("\u{1e}");
        if !types.is_empty() {
            offer.extend(["\u{1f}", &types.join("\u{1e}")]);
        }
        let hash = BASE64_STANDARD.encode(self.mechanism.hash.digest(offer.as_bytes()));
        self.challenge.extend([",h=", &hash]);
        self.challenge.clone()
    }

    /// The mechanism that the client chose.
    pub const fn mechanism(&self) -> Mechanism {
        self.mechanism
    }

    /// Checks the client-final-message. Returns the server-final-message, which proves the server.
    ///
    /// # Errors
    /// [`ScramError`].
    pub fn finish(self, message: &[u8]) -> Result<String, ScramError> {
        let text = text(message)?;
        let (without_proof, proof) = text.rsplit_once(",p=").ok_or(ScramError::Malformed)?;
        let mut fields = without_proof.split(',');
        let channel = decode(field(fields.next(), "c=")?)?;
        let nonce = field(fields.next(), "r=")?;
        let proof = decode(proof)?;
        let hash = self.mechanism.hash;
        let auth = format!("{},{},{without_proof}", self.first.bare, self.challenge);
        let mut client_key = hash.hmac(&self.keys.stored, auth.as_bytes());
        let length = client_key.len();
        for (byte, sent) in client_key.iter_mut().zip(&proof) {
            *byte ^= sent;
        }
        // Everything is computed even if something is wrong, so that the time does not reveal what
        // it was.
        let right = hash.digest(&client_key).ct_eq(&self.keys.stored);
        let proved = bool::from(right) & (proof.len() == length) & self.known;
        if channel != self.bound {
            return Err(ScramError::Binding);
        }
        if nonce != self.nonce {
            return Err(ScramError::Malformed);
        }
        if !proved {
            return Err(ScramError::NotAuthorized);
        }
        let signature = hash.hmac(&self.keys.server, auth.as_bytes());
        Ok(format!("v={}", BASE64_STANDARD.encode(signature)))
    }
}

fn text(message: &[u8]) -> Result<&str, ScramError> {
    if message.len() > MAX_MESSAGE {
        return Err(ScramError::Malformed);
    }
    let text = str::from_utf8(message).map_err(|_| ScramError::Malformed)?;
    if text.contains('\0') {
        return Err(ScramError::Malformed);
    }
    Ok(text)
}

fn field<'a>(field: Option<&'a str>, prefix: &str) -> Result<&'a str, ScramError> {
    field
        .and_then(|field| field.strip_prefix(prefix))
        .ok_or(ScramError::Malformed)
}

fn decode(text: &str) -> Result<Vec<u8>, ScramError> {
    BASE64_STANDARD
        .decode(text)
        .map_err(|_| ScramError::Malformed)
}

/// Unescapes a `saslname`: `=2C` is a comma and `=3D` an equals sign. No other escapes exist.
pub fn name(text: &str) -> Result<String, ScramError> {
    let mut parts = text.split('=');
    let mut name = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (sign, rest) = match (part.strip_prefix("2C"), part.strip_prefix("3D")) {
            (Some(rest), _) => (',', rest),
            (_, Some(rest)) => ('=', rest),
            (None, None) => return Err(ScramError::Malformed),
        };
        name.push(sign);
        name.push_str(rest);
    }
    if name.is_empty() {
        return Err(ScramError::Malformed);
    }
    Ok(name)
}

#[cfg(any(test, feature = "testing"))]
pub mod testing;
#[cfg(test)]
mod tests;
