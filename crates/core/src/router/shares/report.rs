//! Tells administrators who uses the shared limits.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::GUESTS;
use crate::jid::BareJid;
use crate::module::{Listed, Module};
use crate::modules::{each_module, groups, invitations, shares, upload};
use crate::router::{Budget, Router, User};

type Top = Vec<(String, u64)>;

impl Router {
    /// The `count` largest holders of each shared limit at the time `now`, in milliseconds since
    /// the Unix epoch. It visits all users.
    ///
    /// The limits are the budgets of modules, `rooms`, `queues` (by recipient), `routes`,
    /// `queues_sent` (by sender), `lookups`, `files`, `disk` (before today) and `daily_quota`.
    /// Amounts are bytes, except for `rooms`. A holder is a bare JID, the domain of a bridge, a
    /// remote domain, [`GUESTS`], or a domain of users. That stands for its applications, and
    /// includes its users once they hold a notable part of a shared budget together.
    ///
    /// Once several domains have users, the numbers of their `users`, `groups` and `invitations`
    /// follow.
    pub fn top_users(&self, count: usize, now: u64) -> Vec<(&'static str, Top)> {
        let users: Vec<_> = self.users.iter().collect();
        let usage = self.usage();
        let budgets =
            each_module!(M => M::HAS_BUDGET.then(|| (M::NAME, self.top_of::<M>(&users, count))));
        let waiting =
            |user: &User| user.offline.cost() + self.queues(user).map(|it| it.cost()).sum::<u64>();
        let (guests, registered): (Vec<_>, Vec<_>) =
            users.into_iter().partition(|(_, it)| it.is_temporary());
        let bridges = self.bridges().map(|(domain, bridge)| {
            let sessions = bridge.sessions().filter_map(|id| self.session(id));
            (domain, sessions.map(|it| it.queue.cost()).sum())
        });
        let queues = registered
            .iter()
            .map(|(jid, user)| (jid.as_str(), waiting(user)))
            .chain([(GUESTS, guests.iter().map(|(_, it)| waiting(it)).sum())])
            .chain(bridges);
        let files = registered
            .iter()
            .map(|(jid, _)| (jid.as_str(), upload::bytes_of(self, *jid)))
            .chain(upload::bytes_of_bridges(self))
            .map(|(name, bytes)| (name, bytes.iter().sum()));
        let today = shares::today(self, now)
            .into_iter()
            .flat_map(|it| it.bytes.parties());
        let others = [
            ("rooms", top(usage.rooms.parties(), count)),
            ("queues", top(queues, count)),
            ("queues_sent", top(usage.queued.tally.parties(), count)),
            ("lookups", top(usage.lookups.tally.parties(), count)),
            ("files", top(files, count)),
            ("disk", top(usage.earlier_rows.parties(), count)),
            ("daily_quota", top(today, count)),
        ];
        let routes = Some(("routes", top(self.routes.holders(), count)));
        let routes = routes.filter(|_| self.route_count() > 0);
        budgets
            .into_iter()
            .flatten()
            .chain(others)
            .chain(routes)
            .chain(self.top_domains(count))
            .collect()
    }

    /// The limited numbers in which domains have a share, apart from that of rooms.
    fn top_domains(&self, count: usize) -> Vec<(&'static str, Top)> {
        let domains = self.domains.keys().chain([&self.domain]);
        let users: BTreeMap<&str, u64> = domains
            .map(|it| (it.as_str(), self.registered_at(it) as u64))
            .collect();
        let all = [
            ("users", users),
            ("groups", counted(groups::domains(self))),
            ("invitations", counted(invitations::table(self).domains())),
        ];

        let mut tops = Vec::new();
        for (name, mut held) in all {
            held.retain(|domain, amount| *amount > 0 && self.has_neighbours(domain));
            if !held.is_empty() {
                tops.push((name, top(held.into_iter(), count)));
            }
        }
        tops
    }

    fn top_of<M: Listed>(&self, users: &[(BareJid<'_>, &User)], count: usize) -> Top {
        if M::NAME == crate::modules::store::Store::NAME {
            return top(self.usage().journal.tally.parties(), count);
        }
        let holders = &M::entry(&self.modules).holders;
        let registered = users.iter().filter(|(_, it)| !it.is_temporary());
        let registered = registered.map(|(jid, it)| {
            (
                jid.as_str(),
                self.size_of::<M>(it) + holders.named(jid.as_str()),
            )
        });
        let others = holders
            .parties()
            .filter(|(name, _)| BareJid::of(name).and_then(|it| self.account(it)).is_none());

        // Small domains would only push users out of the list.
        let limit = self.budget_of::<M>().limit;
        let domains = self.domains.keys().chain([&self.domain]);
        let large: BTreeMap<&str, u64> = domains
            .map(|it| (it.as_str(), holders.of_domain(it)))
            .filter(|&(it, used)| Budget { used, limit }.is_contended() && self.has_neighbours(it))
            .collect();

        let others = others.filter(|(name, _)| !large.contains_key(name));
        top(registered.chain(others).chain(large.clone()), count)
    }
}

fn counted<'a>(names: impl Iterator<Item = &'a str>) -> BTreeMap<&'a str, u64> {
    let mut counts: BTreeMap<&'a str, u64> = BTreeMap::new();
    for name in names {
        *counts.entry(name).or_default() += 1;
    }
    counts
}

fn top<'a>(all: impl Iterator<Item = (&'a str, u64)>, count: usize) -> Top {
    let mut all: Vec<_> = all
        .filter(|(_, amount)| *amount > 0)
        .map(|(name, amount)| (Reverse(amount), name))
        .collect();
    if count < all.len() {
        all.select_nth_unstable(count);
        all.truncate(count);
    }
    all.sort_unstable();
    all.into_iter()
        .map(|(Reverse(amount), name)| (name.to_owned(), amount))
        .collect()
}
