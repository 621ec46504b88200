//! Gives a directory the memberships that it has set before sources were recorded.
//!
//! Only nodes can read the settings of a directory. So raising the level marks the domains in
//! question, and a node then says for each whether its directory sets groups.

use std::collections::BTreeSet;

use super::THIS;
use crate::jid::BareJid;
use crate::modules::accounts;
use crate::modules::shared_roster::{self, Source};
use crate::router::{Effects, Router};

/// Whether a domain still needs [`Command::Adopt`](super::Command::Adopt).
pub fn awaits_adoption(router: &Router, domain: &str) -> bool {
    router.state(THIS).unadopted.contains_key(domain)
}

pub(super) fn mark_domains(cx: &mut Effects<'_>) {
    let domains: BTreeSet<String> = shared_roster::names(cx)
        .filter(|(domain, name)| {
            shared_roster::members_of(cx, domain, name).any(|it| is_of_directory(cx, it))
        })
        .map(|(domain, _)| domain.to_owned())
        .collect();

    let level = cx.level();
    for domain in domains {
        cx.change_state(THIS, |it| it.unadopted.get_mut(level)?.insert(domain, ()));
    }
}

/// Only the first call for a domain has an effect, so a later directory takes nothing over.
pub(super) fn adopt(cx: &mut Effects<'_>, domain: &str, source: Option<Source>) {
    let level = cx.level();
    let mark = cx.change_state(THIS, |it| it.unadopted.get_mut(level)?.remove(domain));
    let Some(source) = mark.and(source) else {
        return;
    };

    let users: Vec<String> = cx
        .users_at(domain)
        .map(|(local, _)| format!("{local}@{domain}"))
        .filter(|it| is_of_directory(cx, it))
        .collect();
    cx.add_work(users.len());

    for user in users.iter().filter_map(|it| BareJid::of(it)) {
        // This adds no group, so no limit refuses it.
        shared_roster::change_grants(cx, user, |all| {
            for sources in all.values_mut() {
                // The operator may have taken the same membership over a moment ago.
                if sources.remove(&Source::Earlier) || sources.contains(&Source::Manifest) {
                    sources.insert(source);
                }
            }
        })
        .ok();
    }
}

fn is_of_directory(router: &Router, user: &str) -> bool {
    accounts::account(router, user).is_some_and(|it| it.subject.is_some())
}
