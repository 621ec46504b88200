//! How the router keeps to the cluster's [`Level`].
//!
//! [`Command::Raise`] raises the level for all members at the same position in the log. It is
//! proposed only when every member supports the new level, and from then on no member can go back
//! to an older build. The snapshots, digests, quotas and commands of releases 0.1 and 0.2 are in
//! `legacy`.

use xmpp_rules::Level;

use super::{Command, ConfigureError, Context, Router, legacy};
use crate::module::Module;
use crate::modules::each_module;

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
