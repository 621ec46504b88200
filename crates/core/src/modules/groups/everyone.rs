//! The group of all users of a domain who can log in. Guests, disabled users and the users of
//! applications are not in it.
//!
//! Bounds: like any group, it has [`MAX_GROUP_MEMBERS`] members. Further users join when places
//! become free, and until then get only its rooms: see `common`.

use xmpp_rules::limits::MAX_GROUP_MEMBERS;

use super::{THIS, common, is_registered};
use crate::jid::BareJid;
use crate::modules::accounts;
use crate::modules::shared_roster;
use crate::router::{ConfigureError, Effects, Level, Router};

/// The name of the group that has all users of a domain.
pub fn everyone<'a>(router: &'a Router, domain: &str) -> Option<&'a str> {
    router.state(THIS).everyone.get(domain).map(String::as_str)
}

/// The bare JIDs of the users who belong in the group of all users of a domain.
pub fn eligible_users<'a>(
    router: &'a Router,
    domain: &'a str,
) -> impl Iterator<Item = String> + 'a {
    router
        .users_at(domain)
        .map(move |(local, _)| format!("{local}@{domain}"))
        .filter(move |it| BareJid::of(it).is_some_and(|it| is_eligible(router, it)))
}

pub(super) fn is_eligible(router: &Router, user: BareJid<'_>) -> bool {
    let has_password = router
        .account(user)
        .is_some_and(|it| !it.credentials.sealed.is_empty());
    is_registered(router, user)
        && accounts::account(router, user.as_str())
            .is_some_and(|it| it.disabled.is_none() && (has_password || it.subject.is_some()))
}

/// Says whether a group has all users of its domain.
pub(super) fn set(
    cx: &mut Effects<'_>,
    domain: &str,
    name: &str,
    has_everyone: bool,
) -> Result<(), ConfigureError> {
    let present = everyone(cx, domain);
    if (present == Some(name)) == has_everyone {
        return Ok(());
    }

    let users: Vec<String> = match has_everyone {
        true if present.is_some() => return Err(ConfigureError::Exists),
        true => eligible_users(cx, domain)
            .take(MAX_GROUP_MEMBERS + 1)
            .collect(),
        false => shared_roster::members_of(cx, domain, name)
            .cloned()
            .collect(),
    };
    if users.len() > MAX_GROUP_MEMBERS && cx.level() < Level::COMMON_ROOMS {
        return Err(ConfigureError::Full);
    }

    cx.change_state(THIS, |it| match has_everyone {
        true => it.everyone.insert(domain.to_owned(), name.to_owned()),
        false => it.everyone.remove(domain),
    });
    note(cx, users);
    Ok(())
}

/// Lets a user join or leave the group.
pub(super) fn settle(cx: &mut Effects<'_>, user: BareJid<'_>) {
    let wanted = everyone(cx, user.domain())
        .filter(|it| is_eligible(cx, user) && shared_roster::has_capacity(cx, user.as_str(), it))
        .map(str::to_owned);
    if wanted.as_ref() == shared_roster::automatic(cx, user.as_str()) {
        return common::settle(cx, user);
    }

    let leaves = wanted.is_none();
    shared_roster::set_automatic(cx, user, wanted);
    if leaves {
        fill_free_places(cx, user.domain());
    }
}

/// Gives free places to the users who have found the group full.
pub(super) fn fill_free_places(cx: &mut Effects<'_>, domain: &str) {
    let Some(name) = everyone(cx, domain) else {
        return;
    };
    let free = MAX_GROUP_MEMBERS.saturating_sub(shared_roster::members_of(cx, domain, name).len());
    // The group was full, or those who take earlier vacancies are still in the backlog.
    if free > 1 + cx.state(THIS).backlog.users.len() {
        return;
    }

    let waiting =
        eligible_users(cx, domain).filter(|it| shared_roster::automatic(cx, it).is_none());
    let waiting = waiting.take(free).collect();
    cx.add_work(MAX_GROUP_MEMBERS);
    note(cx, waiting);
}

fn note(cx: &mut Effects<'_>, users: Vec<String>) {
    cx.change_state(THIS, |it| {
        for user in users {
            it.backlog.users.insert(user, ());
        }
    });
}
