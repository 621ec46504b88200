//! What is stored of the shared groups. Has no side effects.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Membership;
use super::sources::Packed;
use crate::jid::BareJid;
use crate::module::Stored;
use crate::router::{
    Added, ChecksummedMap, LargeMap, Level, Position, Shared, checksum, checksum_numbers,
};
use crate::user_list::OVERHEAD;

/// A user's membership and the position of its last change. Most users have none, and pay one word.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Member(pub(super) Option<Shared<(Membership, Position)>>);

/// All groups, by `domain/name`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Groups {
    pub(super) all: BTreeMap<String, Shared<Group>>,
    checksum: u64,
    /// The group that a user is in besides those of its [`Membership`], by bare JID. It is kept
    /// apart, because directories and imports replace a membership as a whole.
    pub(super) automatic: Added<{ Level::GROUP_ROOMS.0 }, LargeMap<String, String>>,
    /// The sources of each user's memberships, by bare JID.
    pub(super) sources: Added<{ Level::GROUP_SOURCES.0 }, LargeMap<String, Packed>>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Group {
    pub(super) members: ChecksummedMap<String, ()>,
    pub(super) changed: Position,
}

impl Stored for Member {
    /// Includes its entries in the groups.
    fn size(&self) -> u64 {
        self.0.as_ref().map_or(0, |it| {
            let texts = it.0.groups.iter().chain([&it.0.name]);
            texts.map(|it| it.len() as u64 + OVERHEAD).sum()
        })
    }

    fn checksum(&self) -> u64 {
        self.0.as_ref().map_or(0, |it| checksum(&it.1))
    }
}

impl Stored for Groups {
    /// Each [`Member`] is charged for its entries in the groups.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.checksum ^ self.automatic.checksum() ^ self.sources.checksum()
    }
}

impl Groups {
    pub(super) fn set(
        &mut self,
        user: BareJid<'_>,
        group: &str,
        is_member: bool,
        position: Position,
    ) {
        let key = key(user.domain(), group);
        let mut group = self.all.remove(&key).unwrap_or_default();
        let Group { members, changed } = group.to_mut();
        match is_member {
            true => members.insert(user.to_string(), ()),
            false => members.remove(user.as_str()),
        };
        *changed = position;
        self.checksum = checksum_numbers([self.checksum, checksum(&key), members.checksum()]);
        if !members.is_empty() {
            self.all.insert(key, group);
        }
        if self.all.is_empty() {
            self.checksum = 0;
        }
    }
}

pub(super) fn key(domain: &str, group: &str) -> String {
    format!("{domain}/{group}")
}
