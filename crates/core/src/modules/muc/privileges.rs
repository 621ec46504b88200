//! Affiliations and roles (XEP-0045, 5), and who may change them.
//!
//! An *affiliation* belongs to a bare address and stays. A *role* belongs to an occupant and ends
//! when it leaves.

use serde::{Deserialize, Serialize};

use crate::error::StanzaCondition;
use crate::router::{ChecksumHasher, ChecksumInput};

/// The lasting relation of an address to a room, lowest first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Affiliation {
    /// Banned.
    Outcast,
    /// Not known to the room.
    #[default]
    None,
    /// May enter a members-only room, and may speak in a moderated one.
    Member,
    /// May ban, and may choose members and moderators.
    Admin,
    /// May do everything, also configure and destroy the room.
    Owner,
}

/// What an occupant may do in a room, lowest first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Role {
    /// Not in the room.
    #[default]
    None,
    /// May listen.
    Visitor,
    /// May also speak.
    Participant,
    /// May also kick others, and give or take the right to speak.
    Moderator,
}

impl Affiliation {
    const ALL: [Self; 5] = [
        Self::Outcast,
        Self::None,
        Self::Member,
        Self::Admin,
        Self::Owner,
    ];

    /// The name on the wire.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Outcast => "outcast",
            Self::None => "none",
            Self::Member => "member",
            Self::Admin => "admin",
            Self::Owner => "owner",
        }
    }

    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|one| one.as_str() == name)
    }

    /// The role of somebody who enters (XEP-0045, 5.1.2).
    pub(crate) fn first_role(self, moderated: bool) -> Role {
        match self {
            Self::Owner | Self::Admin => Role::Moderator,
            Self::None if moderated => Role::Visitor,
            Self::Member | Self::None => Role::Participant,
            Self::Outcast => Role::None,
        }
    }

    /// Whether `self` may give somebody who has the affiliation `old` the affiliation `new`
    /// (XEP-0045, 9 and 10).
    pub(crate) fn may_change(self, old: Self, new: Self) -> Result<(), StanzaCondition> {
        match self {
            Self::Owner => Ok(()),
            Self::Admin if new >= Self::Admin => Err(StanzaCondition::Forbidden),
            Self::Admin if old >= Self::Admin => Err(StanzaCondition::NotAllowed),
            Self::Admin => Ok(()),
            Self::Outcast | Self::None | Self::Member => Err(StanzaCondition::Forbidden),
        }
    }

    /// Whether a moderator of this affiliation may give an occupant the role `new` (XEP-0045, 8 and
    /// 9). `target` is the affiliation of the occupant, and `old` its role.
    pub(crate) fn may_change_role(
        self,
        target: Self,
        old: Role,
        new: Role,
    ) -> Result<(), StanzaCondition> {
        let lowers_admin = target >= Self::Admin && new < Role::Moderator && new != Role::None;
        if lowers_admin || target > self {
            return Err(StanzaCondition::NotAllowed);
        }
        let concerns_moderator = new != Role::None && old.max(new) == Role::Moderator;
        if concerns_moderator && self < Self::Admin {
            return Err(StanzaCondition::Forbidden);
        }
        Ok(())
    }
}

impl Role {
    const ALL: [Self; 4] = [
        Self::None,
        Self::Visitor,
        Self::Participant,
        Self::Moderator,
    ];

    /// The name on the wire.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Visitor => "visitor",
            Self::Participant => "participant",
            Self::Moderator => "moderator",
        }
    }

    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|one| one.as_str() == name)
    }
}

impl ChecksumInput for Affiliation {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(*self as u64);
    }
}
