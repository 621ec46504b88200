//! Tells administrators why a user can read a room.

use super::guards::{is_banned, is_user_domain};
use super::rights::is_excluded;
use super::{Affiliation, THIS, find_room};
use crate::jid::BareJid;
use crate::router::Router;

/// A reason for which a room admits a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ground {
    /// The user owns all rooms of the service.
    ServiceOwner,
    /// The user has this affiliation in person.
    Personal(Affiliation),
    /// The user has a membership that a group has given.
    Group,
    /// The user's domain is a member.
    Domain,
    /// The room is not members-only.
    Open,
}

impl Router {
    /// All reasons for which a room admits a registered user who knows its password. Empty if it
    /// does not.
    pub fn grounds(&self, name: BareJid<'_>, user: BareJid<'_>) -> Vec<Ground> {
        let state = self.state(THIS);
        let Some((room, root)) = find_room(self, name).zip(find_room(self, state.root(name)))
        else {
            return Vec::new();
        };

        let mut grounds = Vec::new();
        if state.owns_all(name, user.as_str()) {
            grounds.push(Ground::ServiceOwner);
        }
        match root.affiliations.get(user.as_str()) {
            Some(_) if root.is_group_member(user.as_str()) => grounds.push(Ground::Group),
            Some(own) if *own >= Affiliation::Member => grounds.push(Ground::Personal(*own)),
            _ => {}
        }
        if state.affiliation(name, user.domain()) >= Affiliation::Member
            && is_user_domain(self, user.domain())
        {
            grounds.push(Ground::Domain);
        }
        if !room.settings.members_only {
            grounds.push(Ground::Open);
        }

        let user = user.to_jid();
        if is_banned(self, name, &user) || is_excluded(self, &user, name) {
            grounds.clear();
        }
        grounds
    }
}
