//! Compares and merges the groups of users and rooms, from [`Level::GROUP_SOURCES`] on.
//!
//! | Topic | Entries |
//! |---|---|
//! | `Groups` | one for all memberships whose source is an import, or is not known |
//! | `Memberships` | one for each other source of each membership, and one for the group of all users |
//! | `DisplayNames` | one |
//! | `RoomGroups` | one for each group of a room, and one for its bookmarks |
//!
//! So what another source gives a user here never keeps the import from changing its own
//! memberships. The keys of the entries are part of stored fingerprints.

use super::baseline::{Change, Entries, Topic, Verdict};
use super::entries::{self, entry, right};
use super::{List, history, origin, put_origin};
use crate::jid::{BareJid, Jid};
use crate::modules::muc;
use crate::modules::shared_roster::{self, Membership, Source, Sources};
use crate::modules::transfer::{self, Group, RoomGroups, UserGroups};
use crate::router::{ConfigureError, Effects, Level, Router, checksum};

pub(super) const USER_TOPICS: [Topic; 3] = [Topic::Groups, Topic::Memberships, Topic::DisplayNames];
/// The sources that have a [`word`].
const OTHER_SOURCES: [Source; 6] = [
    Source::Hand,
    Source::Manifest,
    Source::Invitation,
    Source::Ldap,
    Source::Oidc,
    Source::Hook,
];
const BOOKMARK: &str = "bookmark";

/// The groups in a user's list, under the names that they have here. `None` for other lists, and
/// below the level.
pub(super) fn of_list(router: &Router, user: BareJid<'_>, list: &List) -> Option<UserGroups> {
    match list {
        List::Groups(it) if router.level() >= Level::GROUP_SOURCES => {
            Some(with_earlier_details(router, user, it))
        }
        List::GroupsWith(it) => Some(it.localised(router)),
        _ => None,
    }
}

/// A list of mere names, as an older client sends it, says nothing about the sources of the
/// memberships or the group of all users. They remain as in the previous import.
fn with_earlier_details(router: &Router, user: BareJid<'_>, names: &Membership) -> UserGroups {
    let mut all = UserGroups::imported(user.domain(), names);
    let Some(baseline) = origin(router, user).map(|it| &it.baseline) else {
        return all;
    };
    let had = |key: String| baseline.had(Topic::Memberships, &key, Some(&right("present")));
    let here = UserGroups::of(router, user);

    for (group, sources) in &mut all.groups {
        let earlier: Sources = OTHER_SOURCES
            .into_iter()
            .filter(|it| membership_key(group, *it).is_some_and(had))
            .collect();
        if !earlier.is_empty() && !imported(&here).contains(&group.name) {
            sources.clear();
        }
        sources.extend(earlier);
    }

    if let Some(everyone) = here.everyone().filter(|it| had(everyone_key(it))) {
        match all.groups.iter_mut().find(|it| it.0.name == everyone.name) {
            Some(listed) => listed.0.has_everyone = true,
            None => all.groups.push((everyone.clone(), Sources::new())),
        }
    }
    all
}

/// The groups whose memberships belong to imports.
pub(super) fn imported(user: &UserGroups) -> Vec<String> {
    let own = user.groups.iter().filter(|it| is_imported(&it.1));
    own.map(|it| it.0.name.clone()).collect()
}

pub(super) fn user_entries(user: &UserGroups, topic: Topic) -> Entries {
    match topic {
        Topic::Groups => entries::groups(&Membership {
            name: String::new(),
            groups: imported(user),
        }),
        Topic::Memberships => other_sources(user)
            .map(|it| it.0)
            .chain(user.everyone().map(everyone_key))
            .map(|key| (key, right("present")))
            .collect(),
        _ if user.name.is_empty() => Entries::new(),
        _ => [(String::new(), entry(checksum(&user.name), false, ""))].into(),
    }
}

pub(super) fn room_entries(router: &Router, room: &RoomGroups) -> Entries {
    let bookmark = room.bookmark.map(|is_on| {
        let word = if is_on { "on" } else { "off" };
        (BOOKMARK.to_owned(), entry(checksum(word), false, word))
    });

    let groups = room.localised(router);
    let links = groups.iter().map(|it| (link_key(it), right("present")));
    links.chain(bookmark).collect()
}

/// The exceptions to the three-way comparison.
pub(super) fn adjust(router: &Router, owner: BareJid<'_>, list: &List, changes: &mut Vec<Change>) {
    if let Some(source) = of_list(router, owner, list) {
        adjust_user(router, owner, &source, changes);
    }

    if let List::RoomGroups(source) = list {
        let mut wider = source.localised(router);
        wider.retain(|it| it.is_wider_here(router));
        for change in changes {
            if wider.iter().any(|it| link_key(it) == change.key) {
                change.verdict = Verdict::Stays;
            }
        }
    }
}

/// Overrules or drops changes of a user's groups. One that is kept with the verdict
/// [`Verdict::Stays`] is only reported.
fn adjust_user(router: &Router, user: BareJid<'_>, source: &UserGroups, changes: &mut Vec<Change>) {
    let here = UserGroups::of(router, user);
    let is_of_directory = transfer::is_of_directory(router, user);
    // If only the sources of memberships differ, a report would name nothing that users notice.
    let groups_differ = here.membership().groups != source.membership().groups;

    changes.retain_mut(|change| {
        let stays = change.verdict == Verdict::Stays;

        match Case::of(router, change, &here, source, is_of_directory) {
            Case::EveryoneInSource(group) => {
                // An existing group may have private rooms, and a removed one must not return.
                if !group.may_get_everyone(router) || history::had_everyone(router, group) {
                    change.verdict = Verdict::Stays;
                }
                true
            }
            Case::EveryoneOnlyHere => !stays,
            Case::GroupOfDirectory => {
                // The membership would open the rooms of an unrelated group with the same name.
                change.verdict = Verdict::Stays;
                groups_differ
            }
            // A directory that has the user knows better than an export.
            Case::DecidedByDirectory => false,
            Case::Ordinary => !stays || groups_differ,
        }
    });
}

/// What a change of a user's groups is about. The first case that matches applies.
enum Case<'a> {
    /// The source has this group of all users.
    EveryoneInSource(&'a Group),
    /// The cluster has a group of all users that the source lacks.
    EveryoneOnlyHere,
    /// No directory gave the membership in the source, but here its group is a directory's.
    GroupOfDirectory,
    /// The user belongs to a directory here, which has set or removed the entry.
    DecidedByDirectory,
    /// The three-way comparison decides.
    Ordinary,
}

impl<'a> Case<'a> {
    fn of(
        router: &Router,
        change: &Change,
        here: &UserGroups,
        source: &'a UserGroups,
        is_of_directory: bool,
    ) -> Self {
        let is_changed = |everyone: &&Group| everyone_key(everyone) == change.key;
        if let Some(group) = source.everyone().filter(is_changed) {
            return Self::EveryoneInSource(group);
        }
        if here.everyone().filter(is_changed).is_some() {
            return Self::EveryoneOnlyHere;
        }

        let changed_in = |side| other_sources(side).filter(|(key, ..)| *key == change.key);
        let is_taken = changed_in(source)
            .any(|(_, group, by)| !by.is_directory() && group.is_taken_by_directory(router));
        if is_taken {
            return Self::GroupOfDirectory;
        }

        let is_present_name = change.topic == Topic::DisplayNames && change.here.is_some();
        let is_given_by_directory = changed_in(here)
            .chain(changed_in(source))
            .any(|(.., by)| by.is_directory());
        let was_removed_here = change.verdict == Verdict::Stays && change.here.is_none();
        if is_of_directory && (is_present_name || is_given_by_directory || was_removed_here) {
            return Self::DecidedByDirectory;
        }

        Self::Ordinary
    }
}

/// Makes all changes in one step, so that a user whose membership only gets another source stays in
/// the rooms.
pub(super) fn change_user(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    source: &UserGroups,
    changes: &[&Change],
) -> Result<(), ConfigureError> {
    let follows =
        |topic: Topic, key: &str| changes.iter().any(|it| it.topic == topic && it.key == key);
    let here = UserGroups::of(cx, user);
    let mut grants = here.grants();
    let mut done = Ok(());

    for (side, is_added) in [(&here, false), (source, true)] {
        if let Some(group) = side.everyone()
            && follows(Topic::Memberships, &everyone_key(group))
        {
            done = group.set_everyone(cx, is_added).and(done);
        }
        for (_, group, it) in other_sources(side).filter(|it| follows(Topic::Memberships, &it.0)) {
            let sources = grants.entry(group.name.clone()).or_default();
            sources.remove(&it);
            sources.extend(is_added.then_some(it));
        }
    }

    if follows(Topic::Groups, "") {
        for sources in grants.values_mut() {
            sources.retain(|it| word(*it).is_some());
        }
        for group in imported(source) {
            grants.entry(group).or_default().insert(Source::Import);
        }
    }

    let name = match follows(Topic::DisplayNames, "") {
        true => &source.name,
        false => &here.name,
    };
    source.store(cx, user, name, grants).and(done)
}

pub(super) fn change_room(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    source: &RoomGroups,
    changes: &[&Change],
) -> Result<(), ConfigureError> {
    let follows = |key: &str| changes.iter().any(|it| it.key == key);
    let mut done = Ok(());

    for group in RoomGroups::of(cx, room).groups {
        if follows(&link_key(&group)) {
            done = group.remove_room(cx, room).and(done);
        }
    }
    for group in source.localised(cx) {
        if follows(&link_key(&group)) {
            done = group.add_room(cx, room).and(done);
        }
    }

    if follows(BOOKMARK) {
        muc::transfer::set_bookmark(cx, room, source.bookmark);
    }
    done
}

/// Earlier levels have one entry for the display name and the groups together.
pub(super) fn split_baselines(cx: &mut Effects<'_>) {
    let users = cx.users_after("").map(|it| it.0);
    let users = users.filter(|it| origin(cx, *it).is_some());
    let users: Vec<Jid> = users.map(BareJid::to_jid).collect();

    for user in users.iter().filter_map(Jid::entity) {
        if let Some(old) = shared_roster::membership(cx, user.as_str())
            && !old.name.is_empty()
            && let Some(mut origin) = origin(cx, user).cloned()
            && origin
                .baseline
                .had(Topic::Groups, "", entries::groups(old).get(""))
        {
            let new = UserGroups::imported(user.domain(), old);
            let baseline = origin.baseline.to_mut();
            for topic in [Topic::Groups, Topic::DisplayNames] {
                baseline.set(topic, "", user_entries(&new, topic).get(""));
            }
            put_origin(cx, user, origin);
        }
    }
}

/// The key, the group and the source of each membership that has an entry of its own.
fn other_sources(user: &UserGroups) -> impl Iterator<Item = (String, &Group, Source)> {
    user.groups.iter().flat_map(|(group, sources)| {
        sources
            .iter()
            .filter_map(move |it| Some((membership_key(group, *it)?, group, *it)))
    })
}

fn membership_key(group: &Group, source: Source) -> Option<String> {
    Some(format!("{}, {}", group.name, word(source)?))
}

fn is_imported(sources: &Sources) -> bool {
    sources.iter().any(|it| word(*it).is_none())
}

const fn word(source: Source) -> Option<&'static str> {
    match source {
        Source::Earlier | Source::Import => None,
        Source::Hand => Some("by hand"),
        Source::Manifest => Some("by manifest"),
        Source::Invitation => Some("by invitation"),
        Source::Ldap => Some("by LDAP"),
        Source::Oidc => Some("by OpenID Connect"),
        Source::Hook => Some("by hook"),
    }
}

fn everyone_key(group: &Group) -> String {
    format!("{}, as the group of all users", group.name)
}

fn link_key(group: &Group) -> String {
    format!("{} of {}", group.name, group.domain)
}
