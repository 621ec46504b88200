//! Closed domains: with whom the users and services of a domain exchange stanzas.
//!
//! A room service, the upload service or a bridge belongs to the nearest domain of users above it,
//! or else to the first domain. Two addresses exchange stanzas if the rules of both their domains
//! allow it. This module refuses accepted stanzas, and the modules that send in the name of a user
//! or a room ask [`separates`]. Only the rules are stored, so a change erases nothing.
//!
//! While no domain is closed, each of these questions costs one test for an empty map.
//!
//! Bounds: one rule for each domain. The admin API bounds its list.

mod pairs;
mod sweep;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub use self::pairs::{crosses, separates};
pub(super) use self::pairs::{needs_contact, was_joined, was_parted};
use self::sweep::Sweep;
pub(super) use self::sweep::{STEP_WORK, is_changing, room_cursor, set_room_cursor};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Envelope, Event, Fact, Module, Outcome, Stored};
use crate::router::{
    ChecksumHasher, ChecksumInput, ChecksummedMap, ConfigureError, Digest, Effects, Level, Router,
    SessionKind, levels,
};
use crate::stanza::Kind;

#[derive(Clone, Copy)]
pub(crate) struct Reach(());

const THIS: Reach = Reach(());

/// The rule of a closed domain.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rule {
    /// Whether two of its users must also be mutual contacts or share a group, unless one of them
    /// belongs to an application.
    pub contacts_only: bool,
    /// The bare JIDs and domains to which the rule does not apply.
    pub also: BTreeSet<String>,
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Closes a domain of users by a rule, or opens it.
    Set(String, Option<Rule>),
}

levels!(Command { Set => Level::CLOSED_DOMAINS });

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    rules: ChecksummedMap<String, Rule>,
    sweep: Sweep,
}

/// The rule of a domain, unless it is open.
pub fn rule<'a>(router: &'a Router, domain: &str) -> Option<&'a Rule> {
    router.state(THIS).rules.get(domain)
}

/// Whether two JIDs get each other's OMEMO keys, whatever separates them. Otherwise one of them
/// would keep the other's app from writing in their room.
pub(super) fn exchanges_keys(router: &Router, one: &str, other: &str) -> bool {
    router.level() >= Level::MEMBER_KEYS && router.holds(Fact::FellowMembers(one, other))
}

/// Whether any domain is closed.
#[inline]
pub(super) fn is_used(router: &Router) -> bool {
    !router.state(THIS).rules.is_empty()
}

impl Module for Reach {
    const SINCE: Level = Level::CLOSED_DOMAINS;

    type State = State;
    type User = ();
    type Session = ();
    type Command = Command;

    #[inline]
    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        is_used(cx).then(|| refusal(cx, envelope))?
    }

    #[inline]
    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Tick if is_changing(cx) => sweep::step(cx),
            Event::DomainChanged(domain) if is_used(cx) => follow_domain(cx, domain),
            _ => {}
        }
    }

    fn command(
        cx: &mut Effects<'_>,
        Command::Set(domain, new): Command,
    ) -> Result<(), ConfigureError> {
        if !cx.is_local(&domain) {
            return Err(ConfigureError::Unknown);
        }
        if rule(cx, &domain) == new.as_ref() {
            return Ok(());
        }

        cx.change_state(THIS, |state| {
            let old = match new {
                Some(new) => state.rules.insert(domain.clone(), new),
                None => state.rules.remove(&domain),
            };
            state.sweep.restart(domain, old);
        });
        sweep::step(cx);
        Ok(())
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        matches!(fact, Fact::Privileged(user)
            if router.state(THIS).rules.values().any(|it| it.also.contains(user.as_str())))
    }

    /// The next user of this name must not inherit an exception.
    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, (): ()) {
        replace_listed(cx, |_, it| it == user.as_str(), None);
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        replace_listed(cx, |_, it| it == old.as_str(), Some(new.as_str()));
    }

    fn deadline(state: &State) -> Option<u64> {
        state.sweep.is_running().then_some(0)
    }

    fn digest_configuration(state: &State, digest: &mut Digest) {
        if !state.rules.is_empty() {
            digest.add(&state.rules.checksum());
        }
    }
}

/// What becomes of a stanza that a rule forbids. It does not depend on whether the recipient
/// exists.
fn refusal(router: &Router, envelope: &Envelope<'_>) -> Option<Outcome> {
    let stanza = envelope.stanza;
    let from = stanza.from()?;
    let to = stanza.to()?;
    let is_of_client = envelope.origin.is_client();

    // The server itself makes announcements, and talks to app servers, bridges and other servers.
    if router.is_local(&from) || router.is_local(&to) && !(is_of_client && stanza.answerable) {
        return None;
    }
    if stanza.kind != Kind::Presence {
        let is_refused = separates(router, &from, &to)
            && !(is_for_keys(router, envelope) && exchanges_keys(router, &from, &to));
        return is_refused.then_some(REFUSAL);
    }

    let is_answered = match stanza.stanza_type().as_deref() {
        // Otherwise two members of a group could stay in touch after it has ended.
        Some("subscribe" | "subscribed") if needs_contact(router, &from, &to) => {
            return Some(NO_REQUESTS);
        }
        Some("subscribe") => true,
        Some("unavailable") => false,
        // Other servers may end a subscription for an error, and that could not be reverted.
        _ => is_of_client || envelope.to_service,
    };
    separates(router, &from, &to).then_some(match is_answered {
        true => REFUSAL,
        false => Outcome::Discarded,
    })
}

/// Whether a stanza asks an account for its keys, or is the answer of another server to that. No
/// client sees such a request, or can write such an answer.
fn is_for_keys(router: &Router, envelope: &Envelope<'_>) -> bool {
    let stanza = envelope.stanza;
    let Some((from, to)) = stanza.parties().filter(|_| stanza.kind == Kind::Iq) else {
        return false;
    };

    let is_answer = envelope.origin == SessionKind::Route && from.is_bare();
    match stanza.stanza_type().as_deref() {
        Some("get") => to.is_bare() && router.holds(Fact::AboutKeys(stanza)),
        Some("result") => is_answer && router.holds(Fact::AboutKeys(stanza)),
        Some("error") => is_answer,
        _ => false,
    }
}

fn follow_domain(cx: &mut Effects<'_>, domain: &str) {
    if !cx.is_local(domain) {
        cx.change_state(THIS, |it| it.rules.remove(domain));

        // The services below a domain go to its next owner too.
        let is_gone = |router: &Router, entry: &str| {
            let at = pairs::domain_of(entry);
            let is_below = |it: &str| it.strip_suffix(domain).is_some_and(|it| it.ends_with('.'));
            at == domain
                || is_below(at) && !is_below(router.domain_above(at)) && !router.is_local(at)
        };
        replace_listed(cx, is_gone, None);
    }

    // A room service may belong to another domain now.
    set_room_cursor(cx, Some(String::new()));
}

/// Replaces the chosen entries in the lists of all rules.
fn replace_listed(
    cx: &mut Effects<'_>,
    is_chosen: impl Fn(&Router, &str) -> bool,
    new: Option<&str>,
) {
    let rules = cx.state(THIS).rules.iter();
    let affected: Vec<(String, Rule)> = rules
        .filter(|(_, rule)| rule.also.iter().any(|it| is_chosen(cx, it)))
        .map(|(domain, rule)| (domain.clone(), rule.clone()))
        .collect();

    for (domain, mut rule) in affected {
        rule.also.retain(|it| !is_chosen(cx, it));
        rule.also.extend(new.map(str::to_owned));
        cx.change_state(THIS, |it| it.rules.insert(domain, rule));
    }
}

impl Stored for State {
    /// Each domain has at most one rule, whose list the admin API bounds.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.rules.checksum().wrapping_add(self.sweep.checksum())
    }
}

impl ChecksumInput for Rule {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}

/// The answer to a stanza between addresses that a rule [`separates`].
pub(super) const REFUSAL: Outcome = Outcome::Explained(
    StanzaCondition::PolicyViolation,
    "The domain of the sender or of the recipient is closed, and does not allow this conversation",
);
const NO_REQUESTS: Outcome = Outcome::Explained(
    StanzaCondition::PolicyViolation,
    "In this domain, only administrators and applications add contacts",
);
