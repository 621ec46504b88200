//! Tells administrators why a user can read a room, and other modules who reads one together.

use super::guards::{admitted_as, is_banned, is_user_domain};
use super::remote::is_shut_out;
use super::rights::is_excluded;
use super::{Affiliation, THIS, find_room};
use crate::jid::{BareJid, Jid};
use crate::modules::erasure;
use crate::router::Router;

/// A reason for which a room admits a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AdmissionReason {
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
    pub fn admission_reasons(&self, name: BareJid<'_>, user: BareJid<'_>) -> Vec<AdmissionReason> {
        let state = self.state(THIS);
        let Some((room, root)) = find_room(self, name).zip(find_room(self, state.root(name)))
        else {
            return Vec::new();
        };

        let mut admission_reasons = Vec::new();
        if state.owns_all(name, user.as_str()) {
            admission_reasons.push(AdmissionReason::ServiceOwner);
        }
        match root.affiliations.get(user.as_str()) {
            Some(_) if root.is_group_member(user.as_str()) => {
                admission_reasons.push(AdmissionReason::Group)
            }
            Some(own) if *own >= Affiliation::Member => {
                admission_reasons.push(AdmissionReason::Personal(*own))
            }
            _ => {}
        }
        if state.affiliation(name, user.domain()) >= Affiliation::Member
            && is_user_domain(self, user.domain())
        {
            admission_reasons.push(AdmissionReason::Domain);
        }
        if !room.settings.members_only {
            admission_reasons.push(AdmissionReason::Open);
        }

        let user = user.to_jid();
        if is_banned(self, name, &user) || is_excluded(self, &user, name) {
            admission_reasons.clear();
        }
        admission_reasons
    }
}

/// Whether two JIDs are members of a members-only room that admits both.
pub(super) fn are_fellow_members(router: &Router, one: &str, other: &str) -> bool {
    let [Ok(one), Ok(other)] = [one, other].map(Jid::from_normalized) else {
        return false;
    };
    let is_member = |room: BareJid<'_>, jid: &Jid| {
        admitted_as(router, room, jid) >= Affiliation::Member
            && !is_banned(router, room, jid)
            && !is_excluded(router, jid, room)
            && !is_shut_out(router, room.domain(), jid)
    };

    // The user of an application may have a hundred thousand rooms. The owner of a service has
    // rooms that its own list lacks.
    let state = router.state(THIS);
    let lists = [&one, &other].map(|jid| {
        let both = [jid.bare_str(), jid.domain()].into_iter();
        let mut owners = state.services().flat_map(|it| &it.owners);
        (
            owners.any(|it| it == jid.bare_str()),
            Vec::from_iter(both.filter_map(|it| state.affiliations_of(it))),
        )
    });
    let shorter = lists.into_iter().min_by_key(|(is_partial, all)| {
        (*is_partial, all.iter().map(|it| it.len()).sum::<usize>())
    });

    let rooms = shorter.into_iter().flat_map(|(_, all)| all).flatten();
    rooms.filter_map(Jid::entity).any(|room| {
        find_room(router, room).is_some_and(|it| it.settings.members_only)
            && !erasure::is_suspended(router, room.domain())
            && is_member(room, &one)
            && is_member(room, &other)
    })
}
