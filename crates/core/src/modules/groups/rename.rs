//! Renames a group in one step, so nobody loses a contact or a room in between.
//!
//! Each connected member needs a roster push for each other member. The backlog spreads these over
//! several ticks.

use super::identity::{self, Identity};
use super::{THIS, awaits_adoption, exists, is_listed};
use crate::jid::BareJid;
use crate::module::Event;
use crate::modules::shared_roster::{self, Membership, Source};
use crate::router::{ConfigureError, Effects, Router};

pub(super) fn by_administrator(
    cx: &mut Effects<'_>,
    domain: &str,
    old: &str,
    new: &str,
) -> Result<(), ConfigureError> {
    if !exists(cx, domain, old) || Membership::new("", [new.to_owned()]).is_err() {
        return Err(ConfigureError::Unknown);
    }
    if exists(cx, domain, new) {
        return Err(ConfigureError::Exists);
    }
    if is_listed(cx, domain, old) {
        return Err(ConfigureError::Changed);
    }

    let renamed = lasting_identity(cx, domain, old)?.map(|it| Identity {
        is_renamed: it.label != new,
        ..it
    });
    apply(cx, domain, old, new, renamed);
    Ok(())
}

/// What a directory finds a group by under another name. After the upgrade, a group has no ID until
/// one of its members is synchronised.
fn lasting_identity(
    router: &Router,
    domain: &str,
    name: &str,
) -> Result<Option<Identity>, ConfigureError> {
    if let Some(known) = identity::identity(router, domain, name) {
        return Ok(Some(known.clone()));
    }

    let is_from =
        |source: &Source| identity::has_member_by(router, domain, name, |it| it == *source);
    if awaits_adoption(router, domain) || is_from(&Source::Ldap) {
        return Err(ConfigureError::Changed);
    }

    // Issuers and hooks send the name as the ID.
    let source = [Source::Oidc, Source::Hook].into_iter().find(is_from);
    let source = source.filter(|_| identity::by_id(router, domain, name).is_none());
    Ok(source.map(|source| Identity {
        source,
        id: name.to_owned(),
        label: name.to_owned(),
        is_renamed: false,
    }))
}

/// No group may have the name `new`.
pub(super) fn apply(
    cx: &mut Effects<'_>,
    domain: &str,
    old: &str,
    new: &str,
    renamed: Option<Identity>,
) {
    identity::replace(cx, domain, old, None);
    identity::replace(cx, domain, new, renamed);
    shared_roster::rename_group(cx, domain, old, new);

    let online: Vec<String> = shared_roster::members_of(cx, domain, new)
        .filter(|it| BareJid::of(it).is_some_and(|it| !cx.sessions_of(it).is_empty()))
        .cloned()
        .collect();
    let level = cx.level();
    cx.change_state(THIS, |state| {
        if let Some(rooms) = state.defined.get(domain, old).cloned() {
            state.define(domain, old, None);
            state.define(domain, new, Some(rooms.0));
        }
        if state.everyone.get(domain).is_some_and(|it| it == old) {
            state.everyone.insert(domain.to_owned(), new.to_owned());
        }
        if let Some(rosters) = state.backlog.rosters.get_mut(level) {
            for user in &online {
                rosters.insert(user, new, ());
            }
        }
    });
    cx.emit(Event::GroupRenamed(domain, old, new));
}

/// Pushes the new name of a group to the next member in the backlog.
pub(super) fn push_next(cx: &mut Effects<'_>) {
    let level = cx.level();
    let next = cx.change_state(THIS, |it| it.backlog.rosters.get_mut(level)?.pop());
    let Some((user, group)) = next else { return };
    let is_member = shared_roster::groups_of(cx, &user).any(|it| *it == group);
    let Some(user) = BareJid::of(&user).filter(|_| is_member) else {
        return;
    };

    // The event tells both users, so it is left to the one whose turn is later.
    let waiting = &cx.state(THIS).backlog.rosters;
    let others: Vec<String> = shared_roster::members_of(cx, user.domain(), &group)
        .filter(|it| *it != user.as_str() && waiting.get(it, &group).is_none())
        .cloned()
        .collect();
    cx.add_work(2 * others.len());
    for other in others.iter().filter_map(|it| BareJid::of(it)) {
        cx.emit(Event::Regrouped(user, other, false));
    }
}
