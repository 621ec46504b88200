//! The level of the cluster: it says which rules, commands and formats are in force.
//!
//! While an administrator upgrades the members one by one, they run different builds and must still
//! decide alike. So whatever a new build decides or writes differently has a level, and
//! [`Router::apply`] asks for the level of the state. [`Command::Raise`] raises it for all members
//! at the same position in the log. It is proposed only when every member supports the new level,
//! and from then on no member can go back to an older build.
//!
//! Each rule that depends on the level has a name in `rules`. Code compares the level with that
//! name inline, and keeps the behaviour of lower levels, because old logs are replayed. The
//! snapshots, digests, quotas and commands of releases 0.1 and 0.2 are in `legacy`.
//!
//! docs/reference/levels.md lists what each level brings.

mod rules;

use serde::{Deserialize, Serialize};

use super::{Command, ConfigureError, Context, Router, legacy};
use crate::error::{ErrorType, StanzaCondition, StanzaError};
use crate::module::Module;
use crate::modules::each_module;

/// A level. The first one is 0.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Level(pub u16);

impl Level {
    /// The lowest level that this build supports.
    pub const OLDEST: Self = Self(0);
    /// The highest level that this build supports.
    pub const NEWEST: Self = Self(10);

    /// The next higher level.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// The error for a cause that can pass, so that the same stanza succeeds later.
    pub(crate) fn temporary_error(self, condition: StanzaCondition) -> StanzaError {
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

/// A command, or a part of one, that exists only from some level on.
pub trait Leveled {
    /// The lowest level at which every member can read and execute it. A node must not propose it
    /// earlier, because a member of an older release stops at a command that it cannot read.
    fn level(&self) -> Level;
}

/// Implements [`Leveled`] for a struct, or for an enum by the names of its variants. There is no
/// default, so a new variant does not compile until it has a level. `Variant(name)` binds
/// the first field, for a level that depends on it.
macro_rules! levels {
    ($type:ty => $level:expr) => {
        impl $crate::router::Leveled for $type {
            fn level(&self) -> $crate::router::Level {
                $level
            }
        }
    };
    ($type:ty { $($($variant:ident $(($part:ident))?)|+ => $level:expr),* $(,)? }) => {
        impl $crate::router::Leveled for $type {
            fn level(&self) -> $crate::router::Level {
                match *self {
                    $($(Self::$variant { $(0: ref $part,)? .. })|+ => $level,)*
                }
            }
        }
    };
}
pub(crate) use levels;

/// Stored data that only a newer build can read. Nothing is damaged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{what} {number} was written by a newer release and is not supported: run that release")]
pub struct Newer {
    what: &'static str,
    number: u32,
}

impl Newer {
    /// `what` has a number, such as a version, that this build does not know.
    pub(super) fn new(what: &'static str, number: impl Into<u32>) -> Self {
        Self {
            what,
            number: number.into(),
        }
    }
}

impl Router {
    /// The level in force.
    pub fn level(&self) -> Level {
        self.level
    }

    /// Refuses a command of a higher level than the one in force. Every command passes here first.
    pub(super) fn check_level(&self, command: &Command<'_>) -> Result<(), ConfigureError> {
        // Only a cluster that has not finished its upgrade pays for decoding the command again.
        let is_allowed = self.level == Level::NEWEST
            || self.level >= command.level()
            || legacy::unchecked::includes(command, self.level);
        is_allowed.then_some(()).ok_or(ConfigureError::LevelTooLow)
    }

    /// Raises the level by one step. The level never sinks, and a repeated step has no effect.
    pub(super) fn raise(&mut self, to: Level, context: &mut Context) -> Result<(), ConfigureError> {
        if to > self.level.next() {
            return Err(ConfigureError::LevelSkipped);
        }
        if to > self.level {
            self.level = to;
            each_module!(M => if to >= M::SINCE { M::level_raised(&mut self.effects(context)) });
        }
        Ok(())
    }
}
