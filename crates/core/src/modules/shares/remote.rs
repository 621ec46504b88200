//! The daily quotas of other servers.
//!
//! Strangers and contacts have separate quotas, so neither can get the other refused. The unit is
//! [`REMOTE_QUOTAS`] quotas of a user, or one for each [`USERS_PER_REMOTE_QUOTA`] local users.
//!
//! | | One JID | One registered domain | All |
//! |---|---|---|---|
//! | strangers | | 1 | [`ALL_STRANGERS_QUOTAS`] |
//! | contacts | 1 | [`DOMAIN_CONTACTS_QUOTAS`] | [`ALL_CONTACTS_QUOTAS`] |
//!
//! What a blocked domain has stored does not count while it is blocked. It counts again after that,
//! so a block resets no quota.
//!
//! Bounds: the sums of [`MAX_DOMAINS`] domains in a day. A further one is discharged only by a
//! block of its registered domain.

use std::cmp::Reverse;

use super::{DailyRows, daily_quota, today};
use crate::jid::Jid;
use crate::modules::federation;
use crate::router::{Effects, Level, Party, PoolUsage, Router, Tally};

const REMOTE_QUOTAS: u64 = 4;
const USERS_PER_REMOTE_QUOTA: u64 = 64;
const ALL_STRANGERS_QUOTAS: u64 = 4;
const DOMAIN_CONTACTS_QUOTAS: u64 = 2;
const ALL_CONTACTS_QUOTAS: u64 = 8;
const MAX_DOMAINS: usize = 8192;
/// A quota refuses large stanzas while up to so many bytes of it are left.
const LARGE_STANZA_BYTES: u64 = 512 << 10;
/// The number of spent quotas of each kind that are reported, and of the senders that are named for
/// each.
const MAX_REPORTED_QUOTAS: usize = 10;

/// A daily quota of remote senders that refuses stanzas until 00:00 UTC.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SpentQuota {
    /// Whether the quota is for contacts, and not for strangers.
    pub is_for_contacts: bool,
    /// The JID, or the registered domain as `*.example.org`. `None` for all servers.
    pub name: Option<String>,
    /// The bytes that count against it.
    pub used: u64,
    /// The quota in bytes.
    pub limit: u64,
    /// The domains of the strangers, or the JIDs of the contacts, that have stored most.
    pub largest: Vec<String>,
}

/// The spent quotas at this time in milliseconds since 1970: those of strangers and then those of
/// contacts, each with the largest first.
pub fn spent_quotas(router: &Router, now: u64) -> Vec<SpentQuota> {
    let Some(rows) = today(router, now) else {
        return Vec::new();
    };
    let unit = unit(router, daily_quota(router));
    let is_spent = |used: u64, limit: u64| used + LARGE_STANZA_BYTES.min(limit / 8) > limit;
    // A status must not visit all who have stored something.
    if !is_spent(
        rows.bytes.of_strangers().max(rows.bytes.of_contacts()),
        unit,
    ) {
        return Vec::new();
    }

    let mut senders: Vec<(Party, u64)> = remote_parties(router, rows)
        .map(|(party, _)| {
            let own = rows.counted(&party).own;
            (party, own)
        })
        .filter(|(_, own)| *own > 0)
        .collect();
    senders.sort_by(|a, b| (Reverse(a.1), a.0.name()).cmp(&(Reverse(b.1), b.0.name())));

    let mut spent: Vec<SpentQuota> = Vec::new();
    for (party, _) in &senders {
        let is_for_contacts = matches!(party, Party::Contact(_));
        let quotas = quotas(rows, party, unit).into_iter();
        for quota in quotas.filter(|it| is_spent(it.used, it.limit)) {
            let name = quota.scope.name(party);
            let is_same =
                |it: &&mut SpentQuota| it.is_for_contacts == is_for_contacts && it.name == name;
            let sender = party.name().trim_start_matches("*.").to_owned();
            match spent.iter_mut().find(is_same) {
                Some(known) if known.largest.len() < MAX_REPORTED_QUOTAS => {
                    known.largest.push(sender)
                }
                Some(_) => {}
                None => spent.push(SpentQuota {
                    is_for_contacts,
                    name,
                    used: quota.used,
                    limit: quota.limit,
                    largest: vec![sender],
                }),
            }
        }
    }

    spent.sort_by_key(|it| Reverse(it.used));
    let of_kind = |is_for_contacts: bool| {
        let all = spent.iter();
        all.filter(move |it| it.is_for_contacts == is_for_contacts)
            .take(MAX_REPORTED_QUOTAS)
    };
    of_kind(false).chain(of_kind(true)).cloned().collect()
}

/// One of the quotas that apply to a sender.
struct Quota {
    scope: Scope,
    used: u64,
    limit: u64,
}

/// Who shares a quota.
#[derive(Clone, Copy)]
enum Scope {
    DomainStrangers,
    AllStrangers,
    Contact,
    DomainContacts,
    AllContacts,
}

impl Scope {
    fn name(self, party: &Party) -> Option<String> {
        match (self, party) {
            (Self::AllStrangers | Self::AllContacts, _) => None,
            (Self::DomainContacts, Party::Contact(jid)) => {
                Some(federation::party_name(jid.domain()))
            }
            (Self::DomainStrangers | Self::Contact | Self::DomainContacts, _) => {
                Some(party.name().to_owned())
            }
        }
    }

    fn text(self, level: Level) -> &'static str {
        match (self, level >= Level::REMOTE_CONTACT_SHARES) {
            (Self::DomainStrangers, false) => {
                "The daily quota of stored data for your server is used up. It is reset at 00:00 UTC"
            }
            (Self::AllStrangers, false) => {
                "The daily quota of stored data for other servers is used up. It is reset at 00:00 UTC"
            }
            (Self::DomainStrangers, true) => {
                "The daily quota of stored data for your server is used up. It is reset at 00:00 UTC, \
                 and does not apply to contacts of the recipient or members of the room"
            }
            (Self::AllStrangers, true) => {
                "The daily quota of stored data for other servers is used up. It is reset at 00:00 UTC, \
                 and does not apply to contacts of the recipient or members of the room"
            }
            (Self::Contact, _) => {
                "Your daily quota of stored data at the recipient's server is used up. It is reset at 00:00 UTC"
            }
            (Self::DomainContacts, _) => {
                "The daily quota of stored data for contacts at your server is used up. It is reset at 00:00 UTC"
            }
            (Self::AllContacts, _) => {
                "The daily quota of stored data for contacts at other servers is used up. It is reset at 00:00 UTC"
            }
        }
    }
}

impl DailyRows {
    /// What a party and its group have stored, without blocked domains.
    fn counted(&self, party: &Party) -> PoolUsage {
        let all = self.bytes.of(party);
        let blocked = self.blocked.of(party);
        PoolUsage {
            own: all.own.saturating_sub(blocked.own),
            domain: all.domain.saturating_sub(blocked.domain),
        }
    }

    /// Notes the exact domain of a stranger's row, because an administrator can block a single
    /// subdomain.
    pub(super) fn charge_domain(&mut self, domain: &str, bytes: u64, level: Level) {
        if let Some(domains) = self.domains.get_mut(level)
            && (domains.party_count() < MAX_DOMAINS || domains.named(domain) > 0)
        {
            domains.change_named(domain, (0, bytes));
        }
    }
}

/// The text of the quota that a remote party would exceed by so many bytes, if a user has `quota`.
pub(super) fn exceeded(
    cx: &Effects<'_>,
    party: &Party,
    bytes: u64,
    quota: u64,
) -> Option<&'static str> {
    let empty;
    let rows = if let Some(rows) = today(cx, cx.now()) {
        rows
    } else {
        empty = DailyRows::default();
        &empty
    };
    let mut quotas = quotas(rows, party, unit(cx, quota)).into_iter();
    let exceeded = quotas.find(|it| it.used + bytes > it.limit)?;
    Some(exceeded.scope.text(cx.level()))
}

/// Counts anew what the blocked domains have stored.
pub(super) fn follow_blocks(cx: &mut Effects<'_>) {
    let rows = &cx.usage().rows;
    let level = cx.level();
    if level < Level::REMOTE_CONTACT_SHARES {
        return;
    }

    let mut blocked = Tally::default();
    for (party, bytes) in remote_parties(cx, rows) {
        let domain = match &party {
            Party::Contact(jid) => jid.domain(),
            strangers => strangers.name().trim_start_matches("*."),
        };
        if federation::is_blocked(cx, domain) {
            blocked.change(&party, (0, bytes));
        }
    }
    for (domain, bytes) in rows.domains.parties() {
        if federation::is_blocked(cx, domain)
            && !federation::is_blocked(cx, federation::registered_domain(domain))
        {
            blocked.change(&Party::Remote(federation::party_name(domain)), (0, bytes));
        }
    }

    cx.change_usage(|it| {
        if let Some(old) = it.rows.blocked.get_mut(level) {
            *old = blocked;
        }
    });
}

fn unit(router: &Router, quota: u64) -> u64 {
    quota.saturating_mul(REMOTE_QUOTAS.max(router.lasting_users() as u64 / USERS_PER_REMOTE_QUOTA))
}

/// The quotas of a remote party, the narrowest first.
fn quotas(rows: &DailyRows, party: &Party, unit: u64) -> Vec<Quota> {
    let quota = |scope, used, units| Quota {
        scope,
        used,
        limit: unit.saturating_mul(units),
    };
    let PoolUsage { own, domain } = rows.counted(party);
    if !matches!(party, Party::Contact(_)) {
        return vec![
            quota(Scope::DomainStrangers, own, 1),
            quota(Scope::AllStrangers, domain, ALL_STRANGERS_QUOTAS),
        ];
    }

    let all = rows.bytes.of_contacts();
    let all = all.saturating_sub(rows.blocked.of_contacts());
    vec![
        quota(Scope::Contact, own, 1),
        quota(Scope::DomainContacts, domain, DOMAIN_CONTACTS_QUOTAS),
        quota(Scope::AllContacts, all, ALL_CONTACTS_QUOTAS),
    ]
}

/// The remote parties that have a quota and have stored rows, with their bytes.
fn remote_parties<'a>(
    router: &'a Router,
    rows: &'a DailyRows,
) -> impl Iterator<Item = (Party, u64)> + use<'a> {
    rows.bytes.parties().filter_map(|(name, bytes)| {
        if name.starts_with("*.") && !name.contains('@') {
            return Some((Party::Remote(name.to_owned()), bytes));
        }
        let jid = Jid::from_normalized(name).ok();
        let party = Party::Contact(jid.filter(|it| router.is_remote(it.domain()))?);
        // Guests, removed bridges and servers on the allow list are not part of a sum of contacts.
        (rows.bytes.of(&party).domain >= bytes).then_some((party, bytes))
    })
}
