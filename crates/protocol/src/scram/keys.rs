//! The data that the server stores for a password: a salt, the number of iterations, and two keys
//! for each hash function (RFC 5802, 3).
//!
//! The keys do not reveal the password, but they allow an offline search for it. They are therefore
//! encrypted (sealed) as a whole wherever they are stored.

use std::fmt;
use std::num::NonZeroU32;

use aws_lc_rs::{digest, hmac, pbkdf2};
use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq as _;
use zeroize::Zeroizing;

/// The least number of iterations (RFC 7677, 4).
pub const MIN_ITERATIONS: u32 = 4096;
/// The number of iterations for new passwords.
pub const DEFAULT_ITERATIONS: u32 = 10_000;

/// The version of the encoding, its first byte.
const VERSION: u8 = 1;
const SALT_BYTES: usize = 16;

/// A hash function for SCRAM.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Hash {
    /// SHA-1, which every client supports.
    Sha1,
    /// SHA-256.
    Sha256,
}

impl Hash {
    /// All, the best first.
    pub const ALL: [Self; 2] = [Self::Sha256, Self::Sha1];

    /// The HMAC of a message.
    pub(super) fn hmac(self, key: &[u8], message: &[u8]) -> Vec<u8> {
        let algorithm = match self {
            Self::Sha1 => hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
            Self::Sha256 => hmac::HMAC_SHA256,
        };
        let key = hmac::Key::new(algorithm, key);
        hmac::sign(&key, message).as_ref().to_vec()
    }

    /// The digest of a message.
    pub(super) fn digest(self, message: &[u8]) -> Vec<u8> {
        let algorithm = match self {
            Self::Sha1 => &digest::SHA1_FOR_LEGACY_USE_ONLY,
            Self::Sha256 => &digest::SHA256,
        };
        digest::digest(algorithm, message).as_ref().to_vec()
    }

    fn salted(self, password: &str, salt: &[u8], iterations: NonZeroU32) -> Vec<u8> {
        let (algorithm, length) = match self {
            Self::Sha1 => (pbkdf2::PBKDF2_HMAC_SHA1, digest::SHA1_OUTPUT_LEN),
            Self::Sha256 => (pbkdf2::PBKDF2_HMAC_SHA256, digest::SHA256_OUTPUT_LEN),
        };
        let mut out = vec![0; length];
        pbkdf2::derive(algorithm, iterations, salt, password.as_bytes(), &mut out);
        out
    }
}

/// The keys for one hash function. Never shown.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keys {
    /// The salt.
    pub(super) salt: Vec<u8>,
    /// The iterations of PBKDF2.
    pub(super) iterations: u32,
    /// `StoredKey`, which checks the proof of the client.
    pub(super) stored: Vec<u8>,
    /// `ServerKey`, which proves the server to the client.
    pub(super) server: Vec<u8>,
}

impl fmt::Debug for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "keys of {} iterations", self.iterations)
    }
}

impl Keys {
    /// Stands for the keys of a hash function that an imported user lacks.
    const NONE: Self = Self {
        salt: Vec::new(),
        iterations: 0,
        stored: Vec::new(),
        server: Vec::new(),
    };

    /// Keys that another server has derived: `StoredKey` and `ServerKey`.
    ///
    /// # Errors
    /// What is wrong with them.
    pub fn imported(
        hash: Hash,
        salt: Vec<u8>,
        iterations: u32,
        [stored, server]: [Vec<u8>; 2],
    ) -> Result<Self, &'static str> {
        let length = hash.digest(b"").len();
        if stored.len() != length || server.len() != length {
            return Err(crate::wire_text::SCRAM_KEY_LENGTH);
        }
        if !(1..=256).contains(&salt.len()) {
            return Err(crate::wire_text::SCRAM_SALT_LENGTH);
        }
        // PLAIN makes the node itself run them.
        if !(1..=1_000_000).contains(&iterations) {
            return Err(crate::wire_text::SCRAM_ITERATIONS);
        }
        Ok(Self {
            salt,
            iterations,
            stored,
            server,
        })
    }

    /// The salt, the iterations, `StoredKey` and `ServerKey`, for an export.
    pub fn expose(&self) -> (&[u8], u32, [&[u8]; 2]) {
        (&self.salt, self.iterations, [&self.stored, &self.server])
    }

    fn new(hash: Hash, password: &str, salt: &[u8], iterations: NonZeroU32) -> Self {
        let salted = hash.salted(password, salt, iterations);
        Self {
            salt: salt.to_vec(),
            iterations: iterations.get(),
            stored: hash.digest(&hash.hmac(&salted, b"Client Key")),
            server: hash.hmac(&salted, b"Server Key"),
        }
    }

    /// Keys that match no password. They are always the same for a name.
    fn decoy(hash: Hash, secret: &[u8], name: &str) -> Self {
        let make = |what: &str| hash.hmac(secret, format!("{what} {name}").as_bytes());
        let mut salt = make("salt");
        salt.truncate(SALT_BYTES);
        Self {
            salt,
            iterations: DEFAULT_ITERATIONS,
            stored: make("stored"),
            server: make("server"),
        }
    }
}

/// A password that is about to be compared. It is never shown, and its memory is wiped when it is
/// dropped.
pub struct Password(Zeroizing<String>);

impl Password {
    /// A password as the user typed it.
    pub fn new(text: String) -> Self {
        Self(Zeroizing::new(text))
    }

    /// The password itself.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("password")
    }
}

/// The data that the server stores for a user's password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credentials {
    sha1: Keys,
    sha256: Keys,
}

impl Credentials {
    /// Derives the keys from a prepared password (RFC 4013). This takes some milliseconds, so call
    /// it where nobody else waits. `iterations` below [`MIN_ITERATIONS`] are raised to that number.
    /// `salts` must be random.
    pub fn derive(password: &str, salts: &[[u8; SALT_BYTES]; 2], iterations: u32) -> Self {
        let iterations = NonZeroU32::new(iterations.max(MIN_ITERATIONS)).unwrap_or(NonZeroU32::MIN);
        Self {
            sha1: Keys::new(Hash::Sha1, password, &salts[0], iterations),
            sha256: Keys::new(Hash::Sha256, password, &salts[1], iterations),
        }
    }

    /// The credentials of an imported user, who may have keys for only one hash function. They need
    /// level 5.
    pub fn imported(sha1: Option<Keys>, sha256: Option<Keys>) -> Self {
        Self {
            sha1: sha1.unwrap_or(Keys::NONE),
            sha256: sha256.unwrap_or(Keys::NONE),
        }
    }

    /// Whether there are keys for a hash function.
    pub fn has(&self, hash: Hash) -> bool {
        self.of(hash).iterations > 0
    }

    /// Takes the keys that are lacking from `other`. With those of a decoy, an exchange looks like
    /// any other and fails.
    #[must_use]
    pub fn completed(self, other: Self) -> Self {
        let or = |own: Keys, other| if own.iterations > 0 { own } else { other };
        Self {
            sha1: or(self.sha1, other.sha1),
            sha256: or(self.sha256, other.sha256),
        }
    }

    /// Credentials for a user who does not exist. They look like those of a user, and are the same
    /// each time (RFC 5802, 9). `secret` must be the same on all nodes, and unknown to clients.
    pub fn decoy(secret: &[u8], name: &str) -> Self {
        Self {
            sha1: Keys::decoy(Hash::Sha1, secret, name),
            sha256: Keys::decoy(Hash::Sha256, secret, name),
        }
    }

    /// Whether a prepared password (RFC 4013) matches these credentials. Takes as long as
    /// [`Self::derive`].
    pub fn matches(&self, password: &str) -> bool {
        let hash = if self.has(Hash::Sha256) {
            Hash::Sha256
        } else {
            Hash::Sha1
        };
        let keys = self.of(hash);
        let iterations = NonZeroU32::new(keys.iterations).unwrap_or(NonZeroU32::MIN);
        let tried = Keys::new(hash, password, &keys.salt, iterations);
        tried.stored.ct_eq(&keys.stored).into()
    }

    /// The keys for a hash function.
    pub fn of(&self, hash: Hash) -> &Keys {
        match hash {
            Hash::Sha1 => &self.sha1,
            Hash::Sha256 => &self.sha256,
        }
    }

    /// Encodes the credentials, which are then to be sealed.
    ///
    /// # Panics
    /// Never: postcard refuses only types that cannot be encoded, and this one can.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = vec![VERSION];
        out.extend(postcard::to_stdvec(self).expect("credentials can be encoded"));
        out
    }

    /// Decodes what [`Self::encode`] wrote; `None` for anything else.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (version, rest) = bytes.split_first()?;
        match postcard::take_from_bytes(rest) {
            Ok((credentials, [])) if *version == VERSION => Some(credentials),
            _ => None,
        }
    }
}
