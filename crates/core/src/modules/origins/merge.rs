//! Makes the changes of a plan, and records the new baseline.

use std::collections::BTreeMap;

use super::baseline::{Change, Topic, Verdict};
use super::entries::{self, SETTINGS, SUBJECT};
use super::plan::{Comparison, adopted, retirement};
use super::{Details, List, Merge, Origin, grouping, history, origin, put_origin};
use crate::jid::{BareJid, Jid};
use crate::modules::transfer::{self, Contact, NewUser, Part, RoomData};
use crate::modules::{accounts, blocking, muc, pep, roster, shared_roster};
use crate::router::{ConfigureError, Effects, Level, Leveled};

pub(super) fn merge(
    cx: &mut Effects<'_>,
    merge: &Merge,
    details: Details,
) -> Result<(), ConfigureError> {
    let owner = merge.owner.entity().ok_or(ConfigureError::Unknown)?;
    let is_of_room = matches!(
        merge.list,
        List::Room(_)
            | List::RoomExtras(_)
            | List::RoomReadOnly(..)
            | List::RoomSwitches(..)
            | List::RoomGroups(_)
    );
    if is_of_room == cx.is_local(owner.domain()) {
        return Err(ConfigureError::Unknown);
    }
    // See `router::legacy::unchecked`.
    if cx.level() < merge.list.level() {
        return Err(ConfigureError::LevelTooLow);
    }

    if let (Some(source), Some(written)) = (&merge.source, details.written) {
        history::record_export(cx, source, written);
    }
    match transfer::progress(cx, owner) {
        Ok(_) => {}
        Err(ConfigureError::Unknown) => return create(cx, owner, merge),
        Err(error) => return Err(error),
    }
    let Comparison {
        plan,
        origin,
        source,
    } = Comparison::new(cx, owner, merge, details);
    let following = plan
        .changes
        .iter()
        .filter(|it| it.verdict == Verdict::Follows);
    let done = apply(cx, owner, &merge.list, &following.collect::<Vec<_>>());
    if let List::GroupsWith(user) = &merge.list
        && let Some(group) = user.everyone().filter(|it| !it.may_get_everyone(cx))
    {
        history::record_everyone(cx, group);
    }

    let Some(mut origin) = origin else {
        return done;
    };
    let baseline = origin.baseline.to_mut();
    for (topic, wanted) in &source {
        if merge.removes {
            baseline.clear(*topic);
        }
        baseline.extend(*topic, wanted);
        // A change that has failed must not look like one that was made here.
        let here = entries::here(cx, owner, *topic);
        for change in &plan.changes {
            // A node that was deleted there stays in the baseline, so that it is reported again.
            let is_due = change.verdict != Verdict::Stays
                || *topic == Topic::Nodes && change.source.is_none();
            if change.topic == *topic && is_due {
                baseline.set(*topic, &change.key, here.get(&change.key));
            }
        }
    }
    put_origin(cx, owner, origin);
    done
}

pub(super) fn retire(cx: &mut Effects<'_>, jid: &Jid) -> Result<(), ConfigureError> {
    let owner = jid.entity().ok_or(ConfigureError::Unknown)?;
    match retirement(cx, owner).filter(|it| it.verdict == Verdict::Follows) {
        Some(change) if change.topic == Topic::Rooms => muc::retire_room(cx, owner.as_str()),
        Some(_) => {
            let mut origin = origin(cx, owner)
                .cloned()
                .unwrap_or_else(|| adopted(cx, owner, "", &[]));
            // The user is enabled again if it returns to the source.
            origin
                .baseline
                .to_mut()
                .extend(Topic::Accounts, &entries::account(true));
            accounts::disable(cx, owner, accounts::DisabledBy::Import);
            put_origin(cx, owner, origin);
            Ok(())
        }
        None => Ok(()),
    }
}

fn create(cx: &mut Effects<'_>, owner: BareJid<'_>, merge: &Merge) -> Result<(), ConfigureError> {
    match &merge.list {
        List::Account(user, _) => transfer::add_user(cx, owner, user)?,
        List::Room(room) => transfer::add_to_room(cx, owner, Part::Room(room.clone()))?,
        List::Groups(_)
        | List::GroupsWith(_)
        | List::RoomGroups(_)
        | List::Contacts(_)
        | List::Blocked(_)
        | List::Nodes(_)
        | List::RoomReadOnly(..)
        | List::RoomSwitches(..)
        | List::RoomExtras(_) => {
            return Err(ConfigureError::Unknown);
        }
    }
    if let Some(source) = merge.source.clone() {
        let mut origin = Origin {
            source,
            ..Origin::default()
        };
        for (topic, _) in entries::of_list(cx, owner, &merge.list) {
            origin
                .baseline
                .to_mut()
                .extend(topic, &entries::here(cx, owner, topic));
        }
        put_origin(cx, owner, origin);
    }
    Ok(())
}

fn apply(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    list: &List,
    changes: &[&Change],
) -> Result<(), ConfigureError> {
    match list {
        _ if changes.is_empty() => Ok(()),
        List::Account(user, _) => {
            apply_each(changes, |it| change_account(cx, owner, user, it.topic))
        }
        List::Room(room) => change_room(cx, owner, room, changes),
        List::RoomExtras(all) | List::RoomReadOnly(all, _) | List::RoomSwitches(_, all) => {
            change_extras(cx, owner, all, changes);
            Ok(())
        }
        List::Groups(groups) if cx.level() < Level::GROUP_SOURCES => {
            shared_roster::import(cx, owner, groups.clone())
        }
        List::Groups(_) | List::GroupsWith(_) => {
            let source = grouping::of_list(cx, owner, list).ok_or(ConfigureError::Unknown)?;
            grouping::change_user(cx, owner, &source, changes)
        }
        List::RoomGroups(all) => grouping::change_room(cx, owner, all, changes),
        List::Contacts(all) => {
            let kept = all.iter().filter(|it| it.1.is_kept());
            let all: BTreeMap<&str, &Contact> = kept.map(|(jid, it)| (jid.as_str(), it)).collect();
            apply_each(changes, |it| {
                let new = all.get(it.key.as_str()).copied().cloned();
                roster::replace(cx, owner, &it.key, new.unwrap_or_default())
            })
        }
        List::Blocked(_) => {
            let keys = |is_added: bool| {
                let chosen = changes.iter().filter(|it| it.source.is_some() == is_added);
                Vec::from_iter(chosen.map(|it| it.key.clone()))
            };
            blocking::remove(cx, owner, keys(false));
            blocking::import(cx, owner, keys(true)).map_err(|_| ConfigureError::Full)
        }
        List::Nodes(all) => apply_each(changes, |it| {
            let new = all.iter().rfind(|node| node.name == it.key);
            pep::transfer::replace_access(cx, owner, &it.key, new)
        }),
    }
}

/// Makes all changes, also after one has failed: a lack of space must not keep a right from being
/// revoked.
fn apply_each(
    changes: &[&Change],
    mut make: impl FnMut(&Change) -> Result<(), ConfigureError>,
) -> Result<(), ConfigureError> {
    let mut done = Ok(());
    for change in changes {
        done = make(change).and(done);
    }
    done
}

fn change_account(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    new: &NewUser,
    topic: Topic,
) -> Result<(), ConfigureError> {
    if topic == Topic::Passwords {
        return transfer::replace_password(cx, user, new);
    }
    match new.is_disabled {
        true => accounts::disable(cx, user, accounts::DisabledBy::Import),
        false => accounts::enable(cx, user),
    }
    Ok(())
}

fn change_extras(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    source: &muc::RoomExtras,
    changes: &[&Change],
) {
    let mut new = muc::RoomExtras::default();
    for change in changes {
        if let Some(switch) = entries::switch_of(change) {
            muc::set_switch(cx, room, switch, change.source.is_some());
        } else if change.topic == Topic::Archives {
            new.archived = source.archived.or(Some(true));
        } else if let Some(reason) = source.ban_reasons.get(&change.key) {
            new.ban_reasons.insert(change.key.clone(), reason.clone());
        }
    }

    muc::set_extras(cx, room, &new);
}

fn change_room(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    source: &RoomData,
    changes: &[&Change],
) -> Result<(), ConfigureError> {
    let keys = |topic: Topic| {
        changes
            .iter()
            .filter(move |it| it.topic == topic)
            .map(|it| &it.key)
    };
    let has_setting = |name: &str| keys(Topic::Settings).any(|it| it == name);
    let old = muc::find_room(cx, room).ok_or(ConfigureError::Unknown)?;
    let mut settings = old.settings.clone();
    for (_, _, copy) in SETTINGS.iter().filter(|it| has_setting(it.0)) {
        copy(&mut settings, &source.settings);
    }
    let affiliation = |jid: &String| {
        (
            jid.clone(),
            source.affiliations.get(jid).copied().unwrap_or_default(),
        )
    };
    let change = muc::RoomChange {
        expected: Some(old.settings.clone()),
        settings,
        affiliations: keys(Topic::Affiliations).map(affiliation).collect(),
    };
    let nick = |jid: &String| {
        (
            jid.clone(),
            source.nicks.get(jid).cloned().unwrap_or_default(),
        )
    };
    muc::transfer::update(cx, room, change, &keys(Topic::Nicks).map(nick).collect())?;
    if has_setting(SUBJECT) {
        muc::set_subject(cx, room, &source.subject);
    }
    Ok(())
}
