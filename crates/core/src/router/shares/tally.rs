//! Counts what each party holds of a shared limit, so that no check visits users or rooms.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{GUESTS, Party, PoolUsage};
use crate::jid::BareJid;
use crate::modules::federation::registered_domain;
use crate::router::{Shared, checksum};
use crate::shared_map::SharedMap;

/// Stands among the domains for all remote strangers.
const REMOTE: &str = "*";
/// Stands among the domains for all remote contacts. Those at one registered domain have it as a
/// prefix.
const CONTACTS: &str = "+";
/// Stands among the domains for all applications, which must not count as users where only clients
/// have a limit.
const APPLICATIONS: &str = "&";

/// The amounts of parties and of domains. None of them is 0.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Tally {
    parties: SharedMap<String, u64>,
    domains: SharedMap<String, u64>,
    checksum: u64,
}

impl Tally {
    pub(crate) fn of(&self, party: &Party) -> PoolUsage {
        let domain = domain_of(party).and_then(|it| self.domains.get(&*it));
        PoolUsage {
            own: self.named(party.name()),
            domain: domain.copied().unwrap_or(0),
        }
    }

    pub(crate) fn named(&self, name: &str) -> u64 {
        self.parties.get(name).copied().unwrap_or(0)
    }

    /// What the users and the applications of a domain hold together.
    pub(crate) fn of_domain(&self, domain: &str) -> u64 {
        self.domains.get(domain).copied().unwrap_or(0) + self.named(domain)
    }

    pub(crate) fn of_applications(&self) -> u64 {
        self.domains.get(APPLICATIONS).copied().unwrap_or(0)
    }

    pub(crate) fn of_strangers(&self) -> u64 {
        self.domains.get(REMOTE).copied().unwrap_or(0)
    }

    pub(crate) fn of_contacts(&self) -> u64 {
        self.domains.get(CONTACTS).copied().unwrap_or(0)
    }

    pub(crate) fn party_count(&self) -> usize {
        self.parties.len()
    }

    pub(crate) fn parties(&self) -> impl Iterator<Item = (&str, u64)> {
        self.parties
            .iter()
            .map(|(name, amount)| (name.as_str(), *amount))
    }

    pub(crate) fn checksum(&self) -> u64 {
        self.checksum
    }

    /// Adds another tally, and then applies `age` to each sum. Amounts below `minimum` are left
    /// out.
    pub(crate) fn absorb(&mut self, other: &Self, minimum: u64, age: impl Fn(u64) -> u64) {
        let old = std::mem::take(self);
        for (into, from) in [
            (&mut self.parties, [&old.parties, &other.parties]),
            (&mut self.domains, [&old.domains, &other.domains]),
        ] {
            for (name, amount) in from.into_iter().flatten().filter(|(_, it)| **it >= minimum) {
                change(into, &mut self.checksum, name, (0, age(*amount)));
            }
        }
    }

    /// Replaces one amount by another in the sums of a party and its domain.
    pub(crate) fn change(&mut self, party: &Party, sizes: (u64, u64)) {
        if let Some(domain) = domain_of(party) {
            change(&mut self.domains, &mut self.checksum, &domain, sizes);
        }
        if matches!(party, Party::Contact(_)) {
            change(&mut self.domains, &mut self.checksum, CONTACTS, sizes);
        }
        if *party != Party::Server {
            self.change_named(party.name(), sizes);
        }
    }

    /// Replaces one amount by another in the sum of a party, but not in that of its domain.
    pub(crate) fn change_named(&mut self, name: &str, sizes: (u64, u64)) {
        change(&mut self.parties, &mut self.checksum, name, sizes);
    }

    /// Replaces one amount by another only in the sum of a user's domain, or of all guests. The
    /// user's own amount can be read from its state.
    pub(crate) fn change_group(&mut self, user: BareJid<'_>, is_guest: bool, sizes: (u64, u64)) {
        if is_guest {
            self.change_named(GUESTS, sizes)
        } else {
            change(&mut self.domains, &mut self.checksum, user.domain(), sizes)
        }
    }
}

fn domain_of(party: &Party) -> Option<Cow<'_, str>> {
    match party {
        Party::User(jid) => Some(jid.domain().into()),
        Party::Domain(_) => Some(APPLICATIONS.into()),
        Party::Remote(_) => Some(REMOTE.into()),
        Party::Contact(jid) => Some([CONTACTS, registered_domain(jid.domain())].concat().into()),
        Party::Guests | Party::Service(_) | Party::Server => None,
    }
}

fn change(
    map: &mut SharedMap<String, u64>,
    sum: &mut u64,
    name: &str,
    (before, after): (u64, u64),
) {
    if before == after {
        return;
    }
    let entry = map.get_mut(name);
    let old = entry.as_deref().copied().unwrap_or(0);
    let new = old.saturating_add(after).saturating_sub(before);
    match entry {
        _ if new == 0 => drop(map.remove(name)),
        Some(amount) => *amount = new,
        None => drop(map.insert(name.to_owned(), new)),
    }
    *sum = sum.wrapping_add(checksum(name).wrapping_mul(new.wrapping_sub(old)));
}

/// Who has caused the things that wait in a queue, by their keys.
///
/// Callers lease only while their queue is long, so normal traffic pays nothing for it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Leases<K: Ord> {
    /// The flow and the bytes of each thing.
    entries: Shared<BTreeMap<K, (u64, u64)>>,
    flows: Shared<BTreeMap<u64, Flow>>,
    pub(crate) tally: Tally,
}

/// What one party has waiting for one recipient.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Flow {
    party: Party,
    count: u64,
    bytes: u64,
}

impl<K: Ord + Copy> Leases<K> {
    pub(crate) fn keys(&self) -> impl ExactSizeIterator<Item = K> {
        self.entries.keys().copied()
    }

    pub(super) fn contains(&self, key: K) -> bool {
        self.entries.contains_key(&key)
    }

    /// The party that was charged for a thing.
    pub(in crate::router) fn party(&self, key: K) -> Option<&Party> {
        let (flow, _) = self.entries.get(&key)?;
        Some(&self.flows.get(flow)?.party)
    }

    /// The number and the bytes of the things that a party has waiting for a recipient.
    pub(super) fn flow(&self, party: &Party, recipient: &str) -> (u64, u64) {
        let flow = self.flows.get(&checksum(&(party.name(), recipient)));
        flow.map_or((0, 0), |it| (it.count, it.bytes))
    }

    pub(crate) fn add(&mut self, key: K, party: Party, recipient: &str, bytes: u64) {
        self.remove(key);
        let id = checksum(&(party.name(), recipient));
        let flow = self.flows.to_mut().entry(id).or_insert(Flow {
            party,
            count: 0,
            bytes: 0,
        });
        flow.count += 1;
        flow.bytes += bytes;
        self.tally.change(&flow.party, (0, bytes));
        self.entries.to_mut().insert(key, (id, bytes));
    }

    pub(crate) fn remove(&mut self, key: K) {
        if self.contains(key)
            && let Some((id, bytes)) = self.entries.to_mut().remove(&key)
            && let Some(flow) = self.flows.to_mut().get_mut(&id)
        {
            flow.count -= 1;
            flow.bytes -= bytes;
            self.tally.change(&flow.party, (bytes, 0));
            if flow.count == 0 {
                self.flows.to_mut().remove(&id);
            }
        }
    }

    pub(crate) fn remove_through(&mut self, last: K) {
        for key in self.keys().take_while(|it| *it <= last).collect::<Vec<_>>() {
            self.remove(key);
        }
    }
}
