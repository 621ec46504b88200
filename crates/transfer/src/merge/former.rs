//! Keeps former users and rooms from returning, and their rights from the next holders of their
//! names.

use std::collections::BTreeSet;

use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::muc::Affiliation;
use xmpp_core::modules::origins::{self, Change, Command, List, Topic, Verdict};
use xmpp_core::modules::transfer::{self, PepNode};
use xmpp_core::router::{ConfigureError, Router};
use xmpp_node_api::admin::merge::{Merge, MergeOutcome, Merged};

use super::report::add;
use crate::import::Step;

/// Drops the steps of the missing users and rooms whose return needs a confirmation.
pub fn take_returning(router: &Router, request: &Merge, steps: &mut Vec<Step>, done: &mut Merged) {
    let written = request.written.map(|it| it.unix_ms());
    let returns = |owner: BareJid<'_>| {
        let mut sources = request.follows.iter().chain([&request.source]);
        transfer::progress(router, owner) == Err(ConfigureError::Unknown)
            && sources.any(|it| origins::would_return(router, owner, it, written))
    };

    let mut returning = BTreeSet::new();
    for (record, command) in steps.iter().filter(|_| request.keep_withdrawn) {
        let (owner, topic) = match command {
            transfer::Command::User(user, _) => (user, Topic::Users),
            transfer::Command::Add(room, part) if part.is_room() => (room, Topic::Rooms),
            _ => continue,
        };
        if owner.entity().is_some_and(returns) {
            returning.insert(owner.clone());
            done.unconfirmed.push(*record);
            add(
                done,
                topic.name(),
                MergeOutcome::Unconfirmed,
                owner.to_string(),
            );
        }
    }

    drop_owners(steps, &returning);
}

/// Drops the commands by which an outdated export would retire newer users and rooms.
pub fn hold_retirements(
    router: &Router,
    request: &Merge,
    commands: &mut Vec<(usize, Command)>,
    done: &mut Merged,
) {
    let written = request.written.map(|it| it.unix_ms());
    if !request.keep_withdrawn || !origins::is_outdated(router, &request.source, written) {
        return;
    }

    commands.retain(|(_, command)| {
        let Command::Retire(owner) = command else {
            return true;
        };
        let change = origins::plan(router, command).changes.pop();
        let Some(change) = change.filter(|it| it.verdict == Verdict::Follows) else {
            return true;
        };

        let name = format!("{owner} (cluster: present, source: absent)");
        add(done, change.topic.name(), MergeOutcome::Unconfirmed, name);
        false
    });
}

/// Handles the users whose names were freed here since an earlier import of the source. If a name
/// belongs to somebody else now, its steps are dropped. Returns the other users, who must be
/// disabled once they are added.
pub fn take_freed(
    router: &Router,
    request: &Merge,
    steps: &mut Vec<Step>,
    done: &mut Merged,
) -> Vec<(usize, Jid)> {
    let mut removed = Vec::new();
    let mut reused = BTreeSet::new();
    for (record, command) in steps.iter().filter(|_| !request.follows.is_empty()) {
        if let transfer::Command::User(user, _) = command
            && user
                .entity()
                .is_some_and(|it| origins::is_freed(router, it))
        {
            let topic = if router.user(user.as_str()).is_some() {
                reused.insert(user.clone());
                done.reused.push(*record);
                "reused_names"
            } else {
                removed.push((*record, user.clone()));
                "removed_users"
            };
            add(done, topic, MergeOutcome::Kept, user.to_string());
        }
    }
    drop_owners(steps, &reused);
    removed
}

/// Removes the new contacts and affiliations that the source has for a former user whose name
/// belongs to somebody else now, or to nobody. Bans stay.
pub fn spare_reused(router: &Router, request: &Merge, command: &mut Command, done: &mut Merged) {
    if let Command::MergeNode(merge) = command {
        return super::pubsub::spare_reused(router, request, merge, done);
    }
    let (Command::Merge(merge) | Command::MergeWith(merge, _)) = &mut *command else {
        return;
    };
    if let List::Nodes(all) = &mut merge.list {
        return spare_readers(router, request, &merge.owner, all, done);
    }

    let is_reused = |jid: &&String| is_former(router, request, jid);
    let mut reused: BTreeSet<String> = match &merge.list {
        List::Contacts(all) => all
            .iter()
            .map(|it| &it.0)
            .filter(is_reused)
            .cloned()
            .collect(),
        List::Room(room) => {
            let all = room.affiliations.iter();
            let granted = all.filter(|it| *it.1 >= Affiliation::Member);
            granted.map(|it| it.0).filter(is_reused).cloned().collect()
        }
        _ => return,
    };
    if reused.is_empty() {
        return;
    }
    // Absence from the list removes an entry that exists here, so such an entry is compared as
    // usual unless it would gain a right.
    let owner = merge.owner.entity();
    if owner.is_some_and(|it| transfer::progress(router, it).is_ok()) {
        let mut changes = origins::plan(router, command).changes;
        changes.retain(|it| {
            matches!(it.topic, Topic::Contacts | Topic::Affiliations)
                && (it.here.is_none() || may_gain(it))
        });
        reused.retain(|jid| changes.iter().any(|it| it.key == *jid));
    }
    let (Command::Merge(merge) | Command::MergeWith(merge, _)) = command else {
        return;
    };
    match &mut merge.list {
        List::Contacts(all) => all.retain(|it| !reused.contains(&it.0)),
        List::Room(room) => {
            room.affiliations.retain(|jid, _| !reused.contains(jid));
            room.nicks.retain(|jid, _| !reused.contains(jid));
        }
        _ => {}
    }
    for jid in reused {
        let name = format!("{}: {jid}", merge.owner);
        add(
            done,
            topic_of_rights(router, &jid),
            MergeOutcome::Kept,
            name,
        );
    }
}

/// Whether an existing contact or affiliation would follow the source to a right that is not lower.
fn may_gain(change: &Change) -> bool {
    let rank = |word: Option<&str>| match word {
        Some("owner") => 3,
        Some("admin" | "both") => 2,
        Some("member" | "to" | "from") => 1,
        _ => 0,
    };

    change.verdict != Verdict::Stays
        && change.affects_rights
        && rank(change.source) >= rank(change.here)
}

/// Keeps the members and subscribers of PEP nodes from gaining rights that the source has given to
/// a former user of their JID.
fn spare_readers(
    router: &Router,
    request: &Merge,
    owner: &Jid,
    nodes: &mut [PepNode],
    done: &mut Merged,
) {
    for node in nodes {
        let members = node.affiliations.iter().filter(|it| *it.1).map(|it| it.0);
        let readers = members
            .chain(&node.subscribers)
            .filter_map(|it| it.split('/').next());
        let reused: BTreeSet<String> = readers
            .filter(|it| is_former(router, request, it))
            .map(str::to_owned)
            .collect();
        let Some(user) = owner.entity().filter(|_| !reused.is_empty()) else {
            continue;
        };

        let here = transfer::node_rules(router, user);
        let here = here.iter().find(|it| it.name == node.name);
        for jid in reused {
            // What the owner has decided about the new user stays.
            let present = here.and_then(|it| it.affiliations.get(&jid)).copied();
            if node.affiliations.get(&jid) == Some(&true) && present != Some(true) {
                node.affiliations.remove(&jid);
                node.affiliations
                    .extend(present.map(|it| (jid.clone(), it)));
                let name = format!("{owner}: {}: {jid}", node.name);
                add(
                    done,
                    topic_of_rights(router, &jid),
                    MergeOutcome::Kept,
                    name,
                );
            }
            done.reused_readers.push(jid);
        }
    }
}

/// Whether the source means somebody else by this JID than its present or next user here.
pub(super) fn is_former(router: &Router, request: &Merge, jid: &str) -> bool {
    let stays_vacant = || {
        request
            .returning
            .as_ref()
            .is_some_and(|it| !it.contains(jid))
    };
    let is_freed = !request.follows.is_empty()
        && BareJid::of(jid).is_some_and(|it| origins::is_freed(router, it));
    is_freed && (router.user(jid).is_some() || stays_vacant()) || is_confusable(router, jid)
}

/// Whether a JID has no user, but is confusable with one that has. Such a user is skipped, and the
/// one with the similar name may later be renamed to this one.
fn is_confusable(router: &Router, jid: &str) -> bool {
    router.user(jid).is_none()
        && BareJid::of(jid).is_some_and(|it| router.confusable_user(it).is_some())
}

pub(super) fn topic_of_rights(router: &Router, jid: &str) -> &'static str {
    match router.user(jid) {
        Some(_) => "reused_rights",
        None if is_confusable(router, jid) => "confusable_rights",
        None => "vacant_rights",
    }
}

fn drop_owners(steps: &mut Vec<Step>, owners: &BTreeSet<Jid>) {
    steps.retain(|(_, command)| {
        let (transfer::Command::User(owner, _)
        | transfer::Command::Add(owner, _)
        | transfer::Command::Archive(owner, ..)) = command;
        !owners.contains(owner)
    });
}
