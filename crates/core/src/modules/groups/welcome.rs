//! What an invitation gives a new user.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::commands::{self, Change, is_suitable};
use super::{MAX_ROOMS, THIS, exists, seats};
use crate::jid::{BareJid, Jid};
use crate::modules::shared_roster::{self, Membership, Source};
use crate::modules::{muc, pep};
use crate::router::{ChecksumHasher, ChecksumInput, ConfigureError, Effects, Router};

/// The display name, the groups and the rooms of an invitation.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    /// The display name and the groups.
    pub membership: Membership,
    /// When each room was created. A later room of the same name may be anybody's.
    rooms: BTreeMap<Jid, u64>,
}

impl Welcome {
    /// The JIDs of the rooms, without those of the groups.
    pub fn rooms(&self) -> impl Iterator<Item = &Jid> {
        self.rooms.keys()
    }

    pub(in crate::modules) fn new(
        router: &Router,
        membership: Membership,
        rooms: Vec<Jid>,
    ) -> Result<Self, ConfigureError> {
        if rooms.len() > MAX_ROOMS {
            return Err(ConfigureError::Full);
        }

        let rooms = rooms.into_iter().map(|jid| {
            let created = muc::find_room(router, jid.entity()?)?.created;
            is_suitable(router, &jid).then_some((jid, created))
        });
        let rooms = rooms
            .collect::<Option<_>>()
            .ok_or(ConfigureError::Unknown)?;
        Ok(Self { membership, rooms })
    }

    /// This welcome after a group was renamed or removed, if that changes it.
    pub(in crate::modules) fn with_replaced_group(
        &self,
        old: &str,
        new: Option<&str>,
    ) -> Option<Self> {
        let all = self.membership.groups.iter().map(String::as_str);
        let mut groups: Vec<String> = all
            // Until now, the new name could only mean a group that was removed at an earlier level.
            .filter(|it| Some(*it) != new)
            .filter_map(|it| if it == old { new } else { Some(it) })
            .map(str::to_owned)
            .collect();
        groups.sort();

        (groups != self.membership.groups).then(|| {
            let mut changed = self.clone();
            changed.membership.groups = groups;
            changed
        })
    }

    /// Makes the groups exist until an administrator removes them.
    pub(in crate::modules) fn create_groups(
        &self,
        cx: &mut Effects<'_>,
        domain: &str,
    ) -> Result<(), ConfigureError> {
        for name in &self.membership.groups {
            if cx.state(THIS).defined.get(domain, name).is_none() {
                let change = Change {
                    domain: domain.to_owned(),
                    name: name.clone(),
                    ..Change::default()
                };
                commands::put(cx, &change)?;
            }
        }
        Ok(())
    }

    /// Gives all of it to a new user. A group or a room that is full or gone is left out, and does
    /// not undo the registration.
    pub(in crate::modules) fn give(&self, cx: &mut Effects<'_>, user: BareJid<'_>) {
        if !self.membership.name.is_empty() {
            pep::provisioning::put_nick(cx, user, &self.membership.name);
        }

        // Rooms come first, so that these memberships outlast those of the groups.
        for (jid, created) in &self.rooms {
            if let Some(name) = jid.entity()
                && let Some(room) = muc::find_room(cx, name).filter(|it| it.created == *created)
            {
                if !seats::is_for_announcements(room) {
                    muc::try_add_member(cx, name, user);
                }
                seats::add_personal(cx, name, user);
            }
        }

        let mut membership = self.membership.clone();
        membership.groups.retain(|it| exists(cx, user.domain(), it));
        shared_roster::set_fitting(cx, user, Source::Invitation, membership).ok();
    }
}

impl ChecksumInput for Welcome {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}
