//! What each entry of a list grants and denies. Has no side effects.
//!
//! The names of the grants are part of stored fingerprints.

use std::collections::{BTreeMap, BTreeSet};

use super::baseline::Topic;
use super::{List, entries, grouping, is_disabled};
use crate::jid::BareJid;
use crate::modules::muc::{self, Affiliation, Role, RoomSettings};
use crate::modules::transfer::{self, Contact, NewUser, PepNode, RoomGroups, UserGroups};
use crate::modules::{blocking, pep, roster, shared_roster};
use crate::router::{Level, Router};

/// The effect of one entry on access.
#[derive(Debug, Default)]
pub(super) struct Rights {
    grants: BTreeSet<String>,
    denials: BTreeSet<String>,
}

/// The rights in a list by topic and key.
pub(super) type Table = BTreeMap<(Topic, String), Rights>;

impl Rights {
    /// The rights of an entry that does not exist.
    pub(super) const NONE: &Self = &Self {
        grants: BTreeSet::new(),
        denials: BTreeSet::new(),
    };

    /// The grants that `other` does not include.
    pub(super) fn beyond<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a String> {
        let more = self.grants.difference(&other.grants);
        more.filter(|_| !other.grants.contains(EVERYBODY))
    }

    /// Whether `other` lacks one of the denials.
    pub(super) fn denies_more_than(&self, other: &Self) -> bool {
        !self.denials.is_subset(&other.denials)
    }

    fn granting<'a>(all: impl IntoIterator<Item = (&'a str, bool)>) -> Self {
        let granted = all.into_iter().filter(|it| it.1);
        Self {
            grants: granted.map(|it| it.0.to_owned()).collect(),
            denials: BTreeSet::new(),
        }
    }

    fn denying(denies: bool) -> Self {
        Self {
            grants: BTreeSet::new(),
            denials: denies.then(String::new).into_iter().collect(),
        }
    }

    fn with_groups<'a>(mut self, groups: impl IntoIterator<Item = &'a String>) -> Self {
        self.grants
            .extend(groups.into_iter().map(|it| format!("group {it}")));
        self
    }
}

/// The rights in the cluster's list of the same kind as `like`.
pub(super) fn here(router: &Router, owner: BareJid<'_>, like: &List) -> Table {
    let list = match like {
        List::Account(user, _) => {
            let user = NewUser {
                is_disabled: is_disabled(router, owner),
                ..user.clone()
            };
            List::Account(user, false)
        }
        List::Room(_) => List::Room(
            muc::transfer::compared(router, owner)
                .unwrap_or_default()
                .into(),
        ),
        List::RoomExtras(_) | List::RoomReadOnly(..) | List::RoomSwitches(..) => {
            let (named, mut switches) = (like.switches(), entries::switches(router, owner));
            switches.retain(|it, _| named.contains_key(it));
            List::RoomSwitches(switches, transfer::room_extras(router, owner))
        }
        List::Groups(_) if router.level() < Level::GROUP_SOURCES => {
            let groups = shared_roster::membership(router, owner.as_str());
            List::Groups(groups.cloned().unwrap_or_default())
        }
        List::Groups(_) | List::GroupsWith(_) => List::GroupsWith(UserGroups::of(router, owner)),
        List::RoomGroups(_) => List::RoomGroups(RoomGroups::of(router, owner)),
        List::Contacts(_) => List::Contacts(roster::export(router, owner)),
        List::Blocked(_) => List::Blocked(
            blocking::list_of(router, owner)
                .entries()
                .map(str::to_owned)
                .collect(),
        ),
        List::Nodes(_) => List::Nodes(transfer::node_rules(router, owner)),
    };

    of_list(router, owner, &list)
}

pub(super) fn of_list(router: &Router, owner: BareJid<'_>, list: &List) -> Table {
    let mut table = Table::new();
    let mut add = |topic, key: &str, rights| {
        table.insert((topic, key.to_owned()), rights);
    };

    match list {
        List::Account(user, _) => add(Topic::Accounts, "", Rights::denying(user.is_disabled)),
        List::Room(room) => {
            for (name, rights) in of_settings(&room.settings) {
                add(Topic::Settings, name, rights);
            }
            for (jid, it) in &room.affiliations {
                add(Topic::Affiliations, jid, of_affiliation(*it));
            }
        }
        List::RoomExtras(it) | List::RoomReadOnly(it, _) | List::RoomSwitches(_, it) => {
            let is_unarchived = it.archived == Some(false);
            add(Topic::Archives, "", Rights::denying(is_unarchived));
            for (switch, is_on) in list.switches() {
                let rights = match switch.info().restricts {
                    true => Rights::denying(is_on),
                    false => Rights::granting([(EVERYBODY, is_on)]),
                };
                add(Topic::Archives, entries::switch_key(switch), rights);
            }
        }
        List::Groups(it) if router.level() < Level::GROUP_SOURCES => {
            add(Topic::Groups, "", Rights::default().with_groups(&it.groups));
        }
        List::Groups(_) | List::GroupsWith(_) => {
            let user = grouping::of_list(router, owner, list).unwrap_or_default();
            let imported = grouping::imported(&user);
            add(Topic::Groups, "", Rights::default().with_groups(&imported));
            for key in grouping::user_entries(&user, Topic::Memberships).keys() {
                add(Topic::Memberships, key, of_affiliation(Affiliation::Member));
            }
        }
        List::RoomGroups(it) => {
            let all = grouping::room_entries(router, it);
            for (key, _) in all.iter().filter(|it| it.1.rights != 0) {
                add(Topic::RoomGroups, key, of_affiliation(Affiliation::Member));
            }
        }
        List::Contacts(all) => {
            let groups_grant = pep::transfer::admits_groups(router, owner);
            for (jid, it) in all.iter().filter(|it| it.1.is_kept()) {
                add(Topic::Contacts, jid, of_contact(it, groups_grant));
            }
        }
        List::Blocked(all) => {
            for jid in all {
                add(Topic::Blocked, jid, Rights::denying(true));
            }
        }
        List::Nodes(all) => {
            for node in all {
                add(Topic::Nodes, &node.name, of_node(router, node));
            }
        }
    }
    table
}

/// The names are those in `entries::SETTINGS`.
fn of_settings(it: &RoomSettings) -> [(&'static str, Rights); 9] {
    let flag = |is_open| Rights::granting([(EVERYBODY, is_open)]);
    let password = match it.password.as_str() {
        "" => flag(true),
        password => Rights::granting([(format!("password {password}").as_str(), true)]),
    };
    let may_write = |role| it.private_messages.is_some_and(|lowest| role >= lowest);
    let writers = [
        ("visitors", may_write(Role::Visitor)),
        ("participants", may_write(Role::Participant)),
        ("moderators", may_write(Role::Moderator)),
    ];

    [
        ("password", password),
        ("members_only", flag(!it.members_only)),
        ("moderated", flag(!it.moderated)),
        ("public", flag(it.public)),
        ("non_anonymous", flag(it.shows_addresses)),
        ("change_subject", flag(it.open_subject)),
        ("allow_invites", flag(it.open_invitations)),
        ("logged", flag(it.logged)),
        ("private_messages", Rights::granting(writers)),
    ]
}

fn of_affiliation(affiliation: Affiliation) -> Rights {
    let ranks = [Affiliation::Member, Affiliation::Admin, Affiliation::Owner];
    match affiliation {
        Affiliation::Outcast => Rights::denying(true),
        _ => Rights::granting(ranks.map(|it| (it.as_str(), affiliation >= it))),
    }
}

/// The rights of a contact. Both directions count, so that the two sides of a subscription stay or
/// follow together.
fn of_contact(contact: &Contact, groups_grant: bool) -> Rights {
    Rights::granting([
        ("to", contact.to),
        ("from", contact.from || contact.approved),
    ])
    .with_groups(contact.groups.iter().filter(|_| groups_grant))
}

fn of_node(router: &Router, node: &PepNode) -> Rights {
    let model = node.access_rule(router.level()).map_or("", |it| it.1);
    let groups = node.config.get("pubsub#roster_groups_allowed");
    let readers = [
        (EVERYBODY, model == "open"),
        ("contacts", matches!(model, "open" | "presence")),
    ];
    let mut rights = Rights::granting(readers)
        .with_groups(groups.filter(|_| model == "roster").into_iter().flatten());

    for (jid, is_member) in &node.affiliations {
        match is_member {
            true => rights.grants.insert(format!("member {jid}")),
            false => rights.denials.insert(jid.clone()),
        };
    }
    rights
}

/// The grant that includes all others of its entry.
const EVERYBODY: &str = "everybody";
