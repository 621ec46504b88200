//! The level of the cluster: it says which rules, commands and formats are in force.
//!
//! While an administrator upgrades the members one by one, they run different builds and must still decide alike. So
//! whatever a new build decides or writes differently has a level, and [`Router::apply`] asks for the level of the state.
//! [`Command::Raise`](super::Command::Raise) raises it for all members at the same place in the log. It is proposed only
//! when every member supports the new level, and from then on no member can go back to an older build.
//!
//! - **0**: everything that is not listed under a higher level; the build of commit 751e93e knows
//!   only this one.
//! - **1**: version 6 of the state in a snapshot, which contains the level.
//! - **2**: version 7 of the state. Features for users with several devices: copies of messages
//!   (XEP-0280), blocked addresses (XEP-0191), private storage (XEP-0049), sessions that wait as
//!   long as their clients ask for, and messages that are not stored for users who are away. Also
//!   the attribute `node` in service discovery, chat rooms, temporary users (ANONYMOUS) and relays
//!   (XEP-0215).
//! - **3**: version 8 of the state. Rooms announce many departures in steps. They protect their
//!   owners and occupants (`rooms::guards`), and answer an occupant that enters again like a
//!   newcomer, including the status codes.
//! - **4**: Rooms act on errors (`rooms::errors`), keep `origin-id`, know no nodes in service discovery, and pass no
//!   invitations of blocked users. Accounts announce XEP-0359. Copies and chat states fill at most half of a queue,
//!   and histories at most half of the space for rooms and contacts.
//! - **5**: version 9 of the state. Clients of one user share a nick. What rooms send has space of its own, and obeys
//!   blocked addresses. Rooms follow the remaining clauses of XEP-0045, and administrators create and change them. A
//!   blocked domain does not stand for its subdomains, `<private/>` stays in a message, an unknown relay is an error, and
//!   restored stanzas keep their ids.

use serde::{Deserialize, Serialize};

use super::{ConfigureError, Router};

/// A level. The first one is 0.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Level(pub u16);

impl Level {
    /// The lowest level that this build supports.
    pub const OLDEST: Self = Self(0);
    /// The highest level that this build supports.
    pub const NEWEST: Self = Self(5);
    /// From this level on, the rules for several devices of a user are in force.
    pub const DEVICES: Self = Self(2);
    /// The first level with chat rooms.
    pub const ROOMS: Self = Self(2);
    /// The first level at which clients are told of relays.
    pub const RELAYS: Self = Self(2);
    /// The first level with temporary users.
    pub const ANONYMOUS: Self = Self(2);
    /// From this level on, one command tells rooms of a limited number of departures.
    pub const DEPARTURES: Self = Self(3);
    /// From this level on, the stricter rules of rooms are in force.
    pub const GUARDS: Self = Self(3);
    /// From this level on, rooms and accounts follow further clauses of their standards.
    pub const CONFORMANCE: Self = Self(4);
    /// From this level on, rooms and accounts behave as the clients in use expect.
    pub const INTEROP: Self = Self(5);

    /// The next higher level.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// This level, if this build supports it.
    ///
    /// # Errors
    /// [`Newer`] if only a newer build does.
    pub fn supported(self) -> Result<Self, Newer> {
        match self <= Self::NEWEST {
            true => Ok(self),
            false => Err(Newer::new("level", self.0)),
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
#[error(
    "{what} {number} is unknown to this release, and was written by a newer release: start that one"
)]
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
    #[must_use]
    pub fn level(&self) -> Level {
        self.level
    }

    /// Raises the level by one step. The level never sinks, and a repeated step has no effect.
    pub(super) fn raise(&mut self, to: Level) -> Result<(), ConfigureError> {
        if to > self.level.next() {
            return Err(ConfigureError::LevelSkipped);
        }
        self.level = self.level.max(to);
        Ok(())
    }
}
