//! The level of the cluster: it says which rules, commands and formats are in force.
//!
//! While an administrator upgrades the members one by one, they run different builds and must still
//! decide alike. So whatever a new build decides or writes differently has a level, and the router
//! asks for the level of its state.
//!
//! Each rule that depends on the level has a name in `names`. Code compares the level with that
//! name inline, and keeps the behaviour of lower levels, because old logs are replayed.
//!
//! docs/reference/levels.md lists what each level brings.

mod names;

use serde::{Deserialize, Serialize};
use xmpp_protocol::error::{ErrorType, StanzaCondition, StanzaError};

/// A level. The first one is 0.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Level(pub u16);

impl Level {
    /// The lowest level that this build supports.
    pub const OLDEST: Self = Self(0);
    /// The highest level that this build supports.
    pub const NEWEST: Self = Self(11);

    /// The next higher level.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// The error for a cause that can pass, so that the same stanza succeeds later.
    pub fn temporary_error(self, condition: StanzaCondition) -> StanzaError {
        match self >= Self::TEMPORARY_ERRORS {
            true => condition.with_type(ErrorType::Wait),
            false => condition.into(),
        }
    }

    /// This level, if this build supports it.
    ///
    /// # Errors
    /// [`Newer`] if only a newer build does.
    pub fn supported(self) -> Result<Self, Newer> {
        if self <= Self::NEWEST {
            Ok(self)
        } else {
            Err(Newer::new("level", self.0))
        }
    }
}

impl std::fmt::Display for Level {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

/// Stored data that only a newer build can read. Nothing is damaged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{what} {number} was written by a newer release and is not supported: run that release")]
pub struct Newer {
    what: &'static str,
    number: u32,
}

impl Newer {
    /// `what` has a number, such as a version, that this build does not know.
    pub fn new(what: &'static str, number: impl Into<u32>) -> Self {
        Self {
            what,
            number: number.into(),
        }
    }
}
