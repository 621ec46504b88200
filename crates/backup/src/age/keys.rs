//! Public and private keys, as `age-keygen` writes them.
#![expect(
    deprecated,
    reason = "the library prefers post-quantum keys, which the `age` of distributions cannot open yet"
)]

use std::fmt;
use std::io;
use std::str::FromStr;

use age::x25519;
use secrecy::ExposeSecret as _;
use zeroize::Zeroizing;

const IDENTITY: &str = "age-secret-key-";

/// Why a text is not a usable key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    /// The text is no recipient.
    #[error(
        "is not a public key: expected a key that begins with age1, as created by `age-keygen`"
    )]
    Recipient,
    /// The key is a private key, where a public one belongs.
    #[error(
        "is a private key, which is needed only to restore backups: specify the public key, which begins with age1"
    )]
    Private,
    /// The text contains no identity.
    #[error(
        "contains no private key: expected a key that begins with AGE-SECRET-KEY-1, as created by `age-keygen`"
    )]
    Identity,
    /// The key is of a kind that is not supported.
    #[error(
        "is a plugin, SSH or post-quantum key, but only X25519 keys are supported: create one with `xmpp backup key`"
    )]
    Unsupported,
    /// The key is a point of low order.
    #[error(
        "is an insecure public key that would let anyone decrypt the backup: create a new key with `xmpp backup key`"
    )]
    Weak,
}

/// A public key for which a file can be sealed: `age1..`.
#[derive(Clone, PartialEq, Eq)]
pub struct Recipient(pub(super) x25519::Recipient);

impl FromStr for Recipient {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Self, KeyError> {
        if text.to_ascii_lowercase().starts_with(IDENTITY) {
            return Err(KeyError::Private);
        }
        if is_unsupported(text.trim()) {
            return Err(KeyError::Unsupported);
        }
        let (_, bytes) = bech32::decode(text.trim()).map_err(|_| KeyError::Recipient)?;
        let key = text
            .trim()
            .to_ascii_lowercase()
            .parse()
            .map_err(|_| KeyError::Recipient)?;
        // The library would panic at such a key.
        let point = bytes.try_into().map_err(|_| KeyError::Recipient)?;
        match x25519_dalek::x25519([1; 32], point) == [0; 32] {
            true => Err(KeyError::Weak),
            false => Ok(Self(key)),
        }
    }
}

impl fmt::Display for Recipient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for Recipient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A private key, which opens what was sealed for its public key: `AGE-SECRET-KEY-1..`.
pub struct Identity(pub(super) x25519::Identity);

impl Identity {
    /// A new random key.
    ///
    /// # Errors
    /// None: the library ends the process if the system gives no random numbers.
    pub fn generate() -> io::Result<Self> {
        Ok(Self(x25519::Identity::generate()))
    }

    /// The text for the file of its owner.
    pub fn expose(&self) -> Zeroizing<String> {
        Zeroizing::new(self.0.to_string().expose_secret().to_owned())
    }

    /// The identity's public key.
    pub fn recipient(&self) -> Recipient {
        Recipient(self.0.to_public())
    }
}

impl FromStr for Identity {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Self, KeyError> {
        let text = Zeroizing::new(text.trim().to_ascii_uppercase());
        text.parse()
            .map(Self)
            .map_err(|_| match is_unsupported(&text) {
                true => KeyError::Unsupported,
                false => KeyError::Identity,
            })
    }
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Identity")
    }
}

/// The private keys in a file of `age-keygen`: one a line, beside comments and keys of other kinds.
///
/// # Errors
/// [`KeyError`] if there is none, or a line is something else.
pub fn identities(text: &str) -> Result<Vec<Identity>, KeyError> {
    let lines = text.lines().map(str::trim);
    let mut keys = Vec::new();
    let mut error = KeyError::Identity;
    for line in lines.filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match line.parse() {
            Ok(key) => keys.push(key),
            Err(KeyError::Unsupported) => error = KeyError::Unsupported,
            Err(other) => return Err(other),
        }
    }
    if keys.is_empty() {
        Err(error)
    } else {
        Ok(keys)
    }
}

/// Whether a text begins like a key of another kind. That of a plug-in has `age1NAME1` in front of
/// its digits, in which there is no further `1`.
fn is_unsupported(text: &str) -> bool {
    let begins = |start: &str| {
        text.get(..start.len())
            .is_some_and(|it| it.eq_ignore_ascii_case(start))
    };
    let others = ["ssh-", "age-plugin-", "age-secret-key-pq-"];
    others.into_iter().any(begins) || begins("age1") && text[4..].contains('1')
}
