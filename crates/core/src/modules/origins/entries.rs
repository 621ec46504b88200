//! The lists of users and rooms as entries that can be compared. Has no side effects.

use super::baseline::{Change, Entries, Entry, Topic};
use super::{List, grouping, is_disabled};
use crate::jid::BareJid;
use crate::modules::muc::{self, RoomExtras, RoomSettings, Switch, Switches};
use crate::modules::shared_roster::{self, Membership};
use crate::modules::transfer::{self, Contact, RoomData, RoomGroups, UserGroups};
use crate::modules::{blocking, pep, roster};
use crate::router::{Level, Router, checksum, checksum_numbers};

pub(super) const SUBJECT: &str = "subject";

/// Copies one field from the second argument to the first.
type CopyField = fn(&mut RoomSettings, &RoomSettings);

/// Each setting of a room: its name in the admin API, whether it affects rights or visibility, and
/// how to copy it.
#[rustfmt::skip]
pub(super) const SETTINGS: [(&str, bool, CopyField); 14] = [
    ("title", false, |to, it| to.name.clone_from(&it.name)),
    ("description", false, |to, it| to.description.clone_from(&it.description)),
    ("password", true, |to, it| to.password.clone_from(&it.password)),
    ("max_occupants", true, |to, it| to.max_occupants = it.max_occupants),
    ("persistent", true, |to, it| to.persistent = it.persistent),
    ("members_only", true, |to, it| to.members_only = it.members_only),
    ("moderated", true, |to, it| to.moderated = it.moderated),
    ("public", true, |to, it| to.public = it.public),
    ("non_anonymous", true, |to, it| to.shows_addresses = it.shows_addresses),
    ("change_subject", true, |to, it| to.open_subject = it.open_subject),
    ("allow_invites", true, |to, it| to.open_invitations = it.open_invitations),
    ("logged", true, |to, it| to.logged = it.logged),
    ("private_messages", true, |to, it| to.private_messages = it.private_messages),
    ("broadcast_presence", true, |to, it| to.silent_roles.clone_from(&it.silent_roles)),
];

/// The entries that an owner has in the cluster.
pub(super) fn here(router: &Router, owner: BareJid<'_>, topic: Topic) -> Entries {
    match topic {
        Topic::Accounts => account(is_disabled(router, owner)),
        Topic::Groups if router.level() < Level::GROUP_SOURCES => {
            shared_roster::membership(router, owner.as_str())
                .map(groups)
                .unwrap_or_default()
        }
        Topic::Groups | Topic::Memberships | Topic::DisplayNames => {
            grouping::user_entries(&UserGroups::of(router, owner), topic)
        }
        Topic::RoomGroups => grouping::room_entries(router, &RoomGroups::of(router, owner)),
        Topic::Contacts => contacts(router, owner, &roster::export(router, owner)),
        Topic::Blocked => blocked(blocking::list_of(router, owner).entries()),
        Topic::Nodes => nodes(pep::transfer::access_rules(router, owner)),
        Topic::Settings | Topic::Affiliations | Topic::Nicks => {
            let data = muc::transfer::compared(router, owner);
            data.map(|it| room(router, owner, &it, topic))
                .unwrap_or_default()
        }
        Topic::Archives | Topic::BanReasons => {
            let all = transfer::room_extras(router, owner);
            extras(&all, &switches(router, owner), topic)
        }
        Topic::Passwords
        | Topic::Users
        | Topic::Rooms
        | Topic::ServiceNodes
        | Topic::ServiceSettings => Entries::new(),
    }
}

/// The entries of a source's list, by their topics.
pub(super) fn of_list(router: &Router, owner: BareJid<'_>, list: &List) -> Vec<(Topic, Entries)> {
    if let Some(user) = grouping::of_list(router, owner, list) {
        return grouping::USER_TOPICS
            .map(|it| (it, grouping::user_entries(&user, it)))
            .into();
    }

    let one = match list {
        List::GroupsWith(_) => return Vec::new(),
        List::RoomGroups(all) => (Topic::RoomGroups, grouping::room_entries(router, all)),
        List::Room(data) => return of_room(router, owner, data),
        List::RoomExtras(all) | List::RoomReadOnly(all, _) | List::RoomSwitches(_, all) => {
            return of_extras(all, &list.switches());
        }
        List::Account(user, _) => (Topic::Accounts, account(user.is_disabled)),
        List::Groups(membership) => (Topic::Groups, groups(membership)),
        List::Contacts(all) => (Topic::Contacts, contacts(router, owner, all)),
        List::Blocked(all) => (Topic::Blocked, blocked(all.iter().map(String::as_str))),
        List::Nodes(all) => {
            let rules = all.iter().filter_map(|it| it.access_rule(router.level()));
            (Topic::Nodes, nodes(rules))
        }
    };
    vec![one]
}

pub(super) fn of_room(
    router: &Router,
    owner: BareJid<'_>,
    data: &RoomData,
) -> Vec<(Topic, Entries)> {
    let topics = [Topic::Settings, Topic::Affiliations, Topic::Nicks];
    topics.map(|it| (it, room(router, owner, data, it))).into()
}

pub(super) fn of_extras(all: &RoomExtras, switches: &Switches) -> Vec<(Topic, Entries)> {
    [Topic::Archives, Topic::BanReasons]
        .map(|it| (it, extras(all, switches, it)))
        .into()
}

/// All switches that a room has in the cluster.
pub(super) fn switches(router: &Router, room: BareJid<'_>) -> Switches {
    let room = muc::find_room(router, room);
    Switch::ALL
        .map(|switch| (switch, room.is_some_and(|it| it.is_on(switch))))
        .into()
}

/// The key of a switch in [`Topic::Archives`]. Fingerprints have no space for another topic.
pub(super) fn switch_key(switch: Switch) -> &'static str {
    match switch == Switch::ReadOnly {
        // Released fingerprints have this key.
        true => "writing",
        false => switch.info().name,
    }
}

/// The switch that a change concerns, if any.
pub(super) fn switch_of(change: &Change) -> Option<Switch> {
    let is_changed = |it: &Switch| change.topic == Topic::Archives && change.key == switch_key(*it);
    Switch::ALL.into_iter().find(is_changed)
}

/// An archive that is on has no entry, and neither has a switch that is off.
fn extras(all: &RoomExtras, switches: &Switches, topic: Topic) -> Entries {
    if topic == Topic::Archives {
        let mut entries = account(all.archived == Some(false));
        for (switch, _) in switches.iter().filter(|(_, is_on)| **is_on) {
            let word = if switch.info().restricts {
                "disabled"
            } else {
                "enabled"
            };
            entries.insert(switch_key(*switch).to_owned(), right(word));
        }
        return entries;
    }

    let reasons = all.ban_reasons.iter();
    reasons
        .map(|(jid, it)| (jid.clone(), entry(checksum(it), false, "")))
        .collect()
}

/// An enabled user has no entry.
pub(super) fn account(is_disabled: bool) -> Entries {
    let entry = is_disabled.then(|| (String::new(), right("disabled")));
    entry.into_iter().collect()
}

/// An entry whose word is its whole value.
pub(super) fn right(word: &'static str) -> Entry {
    entry(checksum(word), true, word)
}

pub(super) const fn entry(value: u64, is_right: bool, word: &'static str) -> Entry {
    Entry {
        value,
        rights: if is_right { value } else { 0 },
        word,
    }
}

/// The order of groups has no meaning.
fn sum(texts: &[String]) -> u64 {
    texts.iter().map(checksum).fold(0, u64::wrapping_add)
}

pub(super) fn groups(membership: &Membership) -> Entries {
    let rights = sum(&membership.groups);
    let entry = Entry {
        value: checksum_numbers([rights, checksum(&membership.name)]),
        rights,
        word: "",
    };
    let entry = (*membership != Membership::default()).then(|| (String::new(), entry));
    entry.into_iter().collect()
}

fn contacts(router: &Router, user: BareJid<'_>, all: &[(String, Contact)]) -> Entries {
    let groups_grant = pep::transfer::admits_groups(router, user);
    let bits = |flags: [bool; 3]| flags.iter().fold(0, |sum, it| 2 * sum + u64::from(*it));
    let entry = |it: &Contact| {
        let grants = bits([it.to, it.from, it.approved]);
        let groups = sum(&it.groups);
        let rest = bits([it.listed, it.pending_in, it.pending_out]);
        Entry {
            value: checksum_numbers([grants, groups, rest, checksum(&it.name)]),
            rights: if groups_grant {
                grants ^ groups
            } else {
                grants
            },
            word: if it.listed {
                it.subscription()
            } else {
                "request"
            },
        }
    };
    let kept = all.iter().filter(|it| it.1.is_kept());
    kept.map(|(jid, it)| (jid.clone(), entry(it))).collect()
}

fn blocked<'a>(jids: impl Iterator<Item = &'a str>) -> Entries {
    jids.map(|it| (it.to_owned(), right("blocked"))).collect()
}

fn nodes<'a>(rules: impl Iterator<Item = (&'a str, &'static str, u64)>) -> Entries {
    rules
        .map(|(name, model, value)| (name.to_owned(), entry(value, true, model)))
        .collect()
}

fn room(router: &Router, room: BareJid<'_>, data: &RoomData, topic: Topic) -> Entries {
    let service = router.room_service_at(room.domain());
    let owns_all = |jid: &str| service.is_some_and(|it| it.is_owner(jid));
    if topic == Topic::Affiliations {
        let is_stored =
            |jid: &str| router.level() >= Level::LISTED_SERVICE_OWNERS || !owns_all(jid);
        let all = data
            .affiliations
            .iter()
            .filter(|it| is_stored(it.0) && *it.1 != muc::Affiliation::None);
        all.map(|(jid, it)| (jid.clone(), right(it.as_str())))
            .collect()
    } else if topic == Topic::Nicks {
        // An owner of all rooms gets any nick, with or without a reservation.
        let all = data.nicks.iter().filter(|it| !owns_all(it.0));
        all.map(|(jid, it)| (jid.clone(), entry(checksum(it), false, "")))
            .collect()
    } else {
        let settings = SETTINGS.map(|(name, is_right, copy)| {
            let mut only = RoomSettings::default();
            copy(&mut only, &data.settings);
            (name.to_owned(), entry(checksum(&only), is_right, ""))
        });
        let subject = (
            SUBJECT.to_owned(),
            entry(checksum(&data.subject), false, ""),
        );
        settings.into_iter().chain([subject]).collect()
    }
}
