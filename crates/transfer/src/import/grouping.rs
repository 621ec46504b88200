//! Checks and converts the groups of a user or a room.

use xmpp_core::jid::Jid;
use xmpp_core::modules::muc::Affiliation;
use xmpp_core::modules::origins;
use xmpp_core::modules::shared_roster::{Membership, Sources};
use xmpp_core::modules::transfer::{Part, RoomData, RoomGroups, UserGroups};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::transfer as api;
use xmpp_node_api::wire_text::import as reasons;

use super::Omissions;
use crate::groups;

const TOO_NEW: &str =
    "only the sources, IDs and rooms of groups are left out: they require cluster level 8";
const UNCLEAR_MEMBER: &str = "only a new member is left out, because the export does not say whether \
     a group gives the membership: export with the newest `xmpp`";
const NO_DOMAIN: &str =
    "only a group is left out, whose domain the cluster does not serve: its members keep the room";

/// `None` if the record has no groups, details or display name.
pub(super) fn of_user(
    domain: &str,
    user: api::UserData,
    level: Level,
    omissions: &mut Omissions<'_>,
) -> Result<Option<Part>, &'static str> {
    let membership = Membership::new(&user.display_name, user.groups)?;
    let details = user.group_details.filter(|it| match it.is_empty() {
        true => level >= Level::GROUP_SOURCES,
        false => !is_too_new(level, omissions),
    });
    let Some(details) = details else {
        return Ok((membership != Membership::default()).then_some(Part::Groups(membership)));
    };

    let mut all = UserGroups::imported(domain, &membership);
    let mut everyone = None;
    for given in &details {
        let group = groups::imported(domain, given)?;
        let sources = given.sources.iter().copied().map(groups::imported_source);

        match all.groups.iter_mut().find(|it| it.0.name == group.name) {
            Some(listed) if given.sources.is_empty() => listed.0 = group,
            Some(listed) => *listed = (group, sources.collect()),
            None if group.has_everyone => everyone = Some((group, Sources::new())),
            None => {}
        }
    }

    all.groups.extend(everyone);
    Ok(Some(Part::GroupsWith(all)))
}

/// What groups have to do with a room. Also takes the memberships out of `room` that the groups
/// will give again.
pub(super) fn of_room(
    router: &Router,
    owner: &Jid,
    given: &api::RoomData,
    room: &mut RoomData,
    omissions: &mut Omissions<'_>,
) -> RoomGroups {
    let mut all = RoomGroups::default();
    let Some(given) = &given.group_details else {
        keep_group_members(router, owner, room, omissions);
        return all;
    };
    if *given == api::RoomGroupData::default() || is_too_new(router.level(), omissions) {
        return all;
    }

    all.bookmark = given.bookmark;
    for group in &given.groups {
        match groups::imported(&group.domain, group) {
            Ok(group) if router.is_local(&group.domain) => all.groups.push(group),
            Ok(_) => omissions.note(None, NO_DOMAIN.to_owned()),
            Err(reason) => omissions.note(None, format!("{}: {reason}", reasons::GROUPS_SKIPPED)),
        }
    }

    for member in given
        .members
        .iter()
        .filter_map(|it| router.parse_jid(it).ok())
    {
        if router.is_local(member.domain())
            && room.affiliations.get(member.as_str()) == Some(&Affiliation::Member)
        {
            room.affiliations.remove(member.as_str());
        }
    }
    all
}

/// An older export lists the members of a room's groups like personal ones. As such, they would
/// keep the room after leaving the group, so it adds no member to a room with imported groups.
fn keep_group_members(
    router: &Router,
    owner: &Jid,
    room: &mut RoomData,
    omissions: &mut Omissions<'_>,
) {
    let has_groups = |it| origins::has_imported_groups(router, it);
    let here = router.room(owner.as_str());
    let Some(here) = here.filter(|_| owner.entity().is_some_and(has_groups)) else {
        return;
    };

    room.affiliations.retain(|jid, affiliation| {
        let is_local_user = jid.split_once('@').is_some_and(|it| router.is_local(it.1));
        if *affiliation != Affiliation::Member || !is_local_user {
            return true;
        }

        let is_known = here.affiliations.contains_key(jid);
        if !is_known {
            omissions.note(None, UNCLEAR_MEMBER.to_owned());
        }
        is_known && !here.is_group_member(jid)
    });
}

fn is_too_new(level: Level, omissions: &mut Omissions<'_>) -> bool {
    let is_too_new = level < Level::GROUP_SOURCES;
    if is_too_new {
        omissions.note(None, TOO_NEW.to_owned());
    }
    is_too_new
}
