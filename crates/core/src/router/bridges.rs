//! Bridges: names at the XMPP domain that components serve, and the secrets that prove the right to
//! do so.
//!
//! Secrets have generations, and a bridge has up to two valid secrets, so that a secret can be
//! replaced without an interruption. A generation is never used twice, not even if a bridge is
//! removed and added again: see `Router::removed_generation`.

pub(super) mod shared;

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};

use super::bridges::shared::SharedBridge;
use super::{Added, ConfigureError, Level, SessionId};

/// The number of secrets that are valid at the same time: the current one, and the previous one
/// during a rotation.
pub(super) const MAX_SECRETS: usize = 2;

/// A secret, encrypted with the sealing key of the cluster. The router never sees it in clear.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedSecret {
    /// The number of the secret. Each new secret of a bridge has the next number. The first one
    /// has a number above those of all removed bridges and users.
    pub generation: u32,
    /// Nonce and ciphertext.
    pub sealed: Vec<u8>,
}

impl std::fmt::Debug for SealedSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "secret generation {}", self.generation)
    }
}

/// The limits of one bridge, in addition to those of the cluster. 0 means that there is no limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BridgeLimits {
    /// Stanzas that are read from the bridge in a second. Further ones are read later; none is
    /// refused.
    pub stanzas_per_second: u32,
    /// Bytes that are read from the bridge in a second.
    pub bytes_per_second: u64,
    /// Stanzas that may wait for the bridge, if fewer than [`super::Limits::queue_stanzas`].
    pub queue_stanzas: u32,
    /// Bytes that may wait for the bridge, if fewer than [`super::Limits::queue_bytes`].
    pub queue_bytes: u64,
}

/// A bridge.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bridge {
    /// The valid secrets, oldest first; at most two.
    pub secrets: Vec<SealedSecret>,
    /// The session that serves the name. If there are several, the oldest.
    pub session: Option<SessionId>,
    /// The bridge's own limits. They apply to each connection.
    pub limits: BridgeLimits,
    /// Set for shared bridges only.
    pub(super) shared: Option<SharedBridge>,
    /// Whether one of its streams has answered a ping. That is forgotten with its last session,
    /// because another program may serve the name next.
    pub answers_pings: Added<{ Level::ANSWERING_BRIDGES.0 }, bool>,
}

impl Bridge {
    /// Whether up to [`super::MAX_CONNECTIONS`] connections may serve the bridge at the same time.
    pub fn is_shared(&self) -> bool {
        self.shared.is_some()
    }

    /// The sessions that serve the name, oldest first.
    pub fn sessions(&self) -> impl Iterator<Item = SessionId> + use<'_> {
        let others = self.shared.iter().flat_map(|shared| &shared.others);
        self.session.iter().chain(others).copied()
    }

    /// Adds a session that serves the name.
    pub(super) fn enter(&mut self, session: SessionId) {
        match (&mut self.shared, self.session) {
            (Some(shared), Some(_)) => shared.others.push(session),
            (None, _) | (_, None) => self.session = Some(session),
        }
    }

    /// Removes a session that ended, if it served the name.
    pub(super) fn leave(&mut self, session: SessionId) {
        let mut others = self.shared.as_mut().map(|shared| &mut shared.others);
        if self.session == Some(session) {
            let next = others.filter(|others| !others.is_empty());
            self.session = next.map(|others| others.remove(0));
        } else if let Some(others) = &mut others {
            others.retain(|other| *other != session);
        }

        if self.session.is_none() {
            self.answers_pings = Added::default();
        }
    }

    /// The part that a snapshot contains.
    pub(super) fn outline(&self) -> Self {
        Self {
            secrets: self.secrets.clone(),
            session: self.session,
            limits: self.limits,
            shared: self.shared.as_ref().map(SharedBridge::outline),
            answers_pings: self.answers_pings,
        }
    }

    /// The generation of the newest secret.
    pub fn generation(&self) -> u32 {
        self.secrets.last().map_or(0, |secret| secret.generation)
    }

    /// Whether a secret of this generation is still valid.
    pub fn accepts(&self, generation: u32) -> bool {
        self.secrets
            .iter()
            .any(|secret| secret.generation == generation)
    }

    /// Adds a secret. A third one is refused: it would end the secret in use before the component
    /// knows the second one.
    pub(super) fn rotate(&mut self, sealed: Vec<u8>) -> Result<(), ConfigureError> {
        if self.secrets.len() >= MAX_SECRETS {
            return Err(ConfigureError::Rotating);
        }
        let generation = self.generation() + 1;
        self.secrets.push(SealedSecret { generation, sealed });
        Ok(())
    }

    /// Ends an older secret. Succeeds also if that secret was retired before.
    pub(super) fn retire(&mut self, generation: u32) -> Result<(), ConfigureError> {
        match generation.cmp(&self.generation()) {
            Ordering::Less => {
                self.secrets
                    .retain(|secret| secret.generation != generation);
                Ok(())
            }
            Ordering::Equal => Err(ConfigureError::Newest),
            Ordering::Greater => Err(ConfigureError::UnknownSecret),
        }
    }
}
