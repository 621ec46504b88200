//! Decides whether two normalised JIDs may exchange stanzas. Their order makes no difference.

use super::{Rule, THIS, is_changing, is_used, rule};
use crate::jid::BareJid;
use crate::module::Fact;
use crate::router::Router;

/// Whether a closed domain keeps two JIDs apart.
#[inline]
pub fn separates(router: &Router, one: &str, other: &str) -> bool {
    is_used(router) && !Pair::new(router, one, other).is_allowed()
}

/// Whether a closed domain would keep two JIDs apart even if they were contacts.
#[inline]
pub fn crosses(router: &Router, one: &str, other: &str) -> bool {
    is_used(router) && Pair::new(router, one, other).verdict() == Verdict::Never
}

/// Whether two JIDs are users who reach each other only as contacts.
#[inline]
pub(in crate::modules) fn needs_contact(router: &Router, one: &str, other: &str) -> bool {
    is_used(router) && Pair::new(router, one, other).verdict() == Verdict::AsContacts
}

/// Whether the changes of the current sweep have separated two JIDs.
pub(in crate::modules) fn was_parted(router: &Router, one: &str, other: &str) -> bool {
    let pair = Pair::new(router, one, other);
    !pair.is_allowed() && [0, 1].iter().all(|side| pair.history(*side).any(|it| it))
}

/// Whether the changes of the current sweep have ended a separation of two JIDs.
pub(in crate::modules) fn was_joined(router: &Router, one: &str, other: &str) -> bool {
    let pair = Pair::new(router, one, other);
    pair.is_allowed() && [0, 1].iter().any(|side| pair.history(*side).any(|it| !it))
}

/// When a rule allows a pair, from the most lenient to the strictest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    Always,
    AsContacts,
    Never,
}

struct Pair<'a> {
    router: &'a Router,
    sides: [Side<'a>; 2],
}

struct Side<'a> {
    bare: &'a str,
    domain: &'a str,
    /// The domain of users to which it belongs; `None` at another server.
    home: Option<&'a str>,
}

impl<'a> Pair<'a> {
    fn new(router: &'a Router, one: &'a str, other: &'a str) -> Self {
        debug_assert!(
            is_used(router) || is_changing(router),
            "a cluster without closed domains examines no address"
        );

        let sides = [one, other].map(|it| Side::new(router, it));
        Self { router, sides }
    }

    fn is_allowed(&self) -> bool {
        self.meets(self.verdict())
    }

    fn verdict(&self) -> Verdict {
        let of = |side| self.verdict_of(side, self.rule_of(side));
        of(0).max(of(1))
    }

    fn rule_of(&self, side: usize) -> Option<&'a Rule> {
        rule(self.router, self.sides[side].home?)
    }

    fn verdict_of(&self, side: usize, rule: Option<&Rule>) -> Verdict {
        let own = &self.sides[side];
        let other = &self.sides[1 - side];
        let Some(rule) = rule.filter(|it| !other.is_listed_in(it)) else {
            return Verdict::Always;
        };
        if own.home != other.home {
            return Verdict::Never;
        }

        // A listed user of the domain itself, such as a help desk, must be able to answer.
        let is_restricted = rule.contacts_only
            && own.bare != other.bare
            && self.users().is_some()
            && !own.is_listed_in(rule);
        match is_restricted {
            true => Verdict::AsContacts,
            false => Verdict::Always,
        }
    }

    fn meets(&self, verdict: Verdict) -> bool {
        match verdict {
            Verdict::Always => true,
            Verdict::AsContacts => self
                .users()
                .is_some_and(|(one, other)| self.router.holds(Fact::Acquainted(one, other))),
            Verdict::Never => false,
        }
    }

    fn users(&self) -> Option<(BareJid<'a>, BareJid<'a>)> {
        self.sides[0].user().zip(self.sides[1].user())
    }

    /// For each rule that one side has had during the sweep, whether it allows the pair.
    fn history(&self, side: usize) -> impl Iterator<Item = bool> {
        let sweep = &self.router.state(THIS).sweep;
        let former = sweep.former_rules(self.sides[side].home.unwrap_or_default());

        former
            .iter()
            .map(Option::as_ref)
            .chain([self.rule_of(side)])
            .map(move |rule| self.meets(self.verdict_of(side, rule)))
    }
}

impl<'a> Side<'a> {
    fn new(router: &'a Router, jid: &'a str) -> Self {
        let bare = jid.split_once('/').map_or(jid, |(bare, _)| bare);
        let domain = domain_of(bare);

        // Any other name below a domain may be that of another server.
        let home = if router.is_local(domain) {
            Some(domain)
        } else if router.is_domain_taken(domain) || router.holds(Fact::Uploads(domain)) {
            Some(router.domain_above(domain))
        } else {
            None
        };
        Self { bare, domain, home }
    }

    fn user(&self) -> Option<BareJid<'a>> {
        BareJid::of(self.bare).filter(|_| self.home == Some(self.domain))
    }

    fn is_listed_in(&self, rule: &Rule) -> bool {
        rule.also.contains(self.bare) || rule.also.contains(self.domain)
    }
}

pub(super) fn domain_of(bare: &str) -> &str {
    bare.split_once('@').map_or(bare, |(_, domain)| domain)
}
