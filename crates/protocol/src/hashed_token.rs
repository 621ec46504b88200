//! The server's side of the SASL mechanisms `HT-SHA-256-*` (draft-schmaus-kitten-sasl-ht), by which
//! FAST (XEP-0484) proves a token.
//!
//! The client sends its name and an HMAC of the channel binding, with the token as the key. The
//! server answers with another HMAC.

use std::fmt;

use aws_lc_rs::hmac;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::scram::Channel;

/// A mechanism. A token works only with the mechanism for which it was issued.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mechanism {
    /// With the channel binding `tls-exporter`.
    Exporter,
    /// With the channel binding `tls-server-end-point`.
    EndPoint,
    /// Without channel binding.
    Unbound,
}

impl Mechanism {
    /// The mechanisms that work on a channel, best first.
    pub fn of(channel: &Channel) -> impl Iterator<Item = Self> {
        let all = [Self::Exporter, Self::EndPoint, Self::Unbound];
        all.into_iter().filter(|it| it.binding(channel).is_some())
    }

    /// The name of the SASL mechanism.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Exporter => "HT-SHA-256-EXPR",
            Self::EndPoint => "HT-SHA-256-ENDP",
            Self::Unbound => "HT-SHA-256-NONE",
        }
    }

    fn binding(self, channel: &Channel) -> Option<&[u8]> {
        match self {
            Self::Exporter => channel.exporter.as_deref(),
            Self::EndPoint => channel.end_point.as_deref(),
            Self::Unbound => Some(&[]),
        }
    }
}

/// The message of a client. Without channel binding it can be replayed, so it is as secret as the
/// token.
pub struct Proof {
    /// The mechanism that the client has chosen.
    pub mechanism: Mechanism,
    hash: Zeroizing<Vec<u8>>,
}

impl Proof {
    /// Splits a message into the name of the user and the proof.
    pub fn parse(mechanism: Mechanism, message: &[u8]) -> Option<(&str, Self)> {
        let (name, rest) = message.split_at(memchr::memchr(0, message)?);
        let hash = Zeroizing::new(rest.get(1..)?.to_vec());
        Some((str::from_utf8(name).ok()?, Self { mechanism, hash }))
    }

    /// The server's own proof, if the client has proved this token. The comparison takes constant
    /// time.
    pub fn verify(&self, token: &str, channel: &Channel) -> Option<hmac::Tag> {
        let binding = self.mechanism.binding(channel)?;
        let key = hmac::Key::new(hmac::HMAC_SHA256, token.as_bytes());
        hmac::verify(&key, &[b"Initiator", binding].concat(), &self.hash).ok()?;
        Some(hmac::sign(&key, &[b"Responder", binding].concat()))
    }
}

impl fmt::Debug for Proof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "proof by {}", self.mechanism.name())
    }
}
