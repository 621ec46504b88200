//! Rosters and presence subscriptions (RFC 6121, 2 and 3).
//!
//! A contact is a local user, or a JID at a bridge or at another server.
//!
//! | Module | Contents |
//! |---|---|
//! | `items` | the roster itself, its bounds, and how subscriptions change it; no side effects |
//! | `packed` | how a contact is held in memory |
//! | `requests` | roster sets |
//! | `commands` | changes by administrators and applications |
//! | `gateway` | roster gets and sets of gateways |
//! | `versions` | roster gets and pushes, and versioning |
//! | `transfer` | imports and exports |
//! | `rename` | items and subscriptions follow a renamed user |
//! | `subscriptions` | users subscribe to the presence of others, and approve or cancel subscriptions |
//! | `remote` | the bounds of requests from other servers, and the repetition of requests to them |
//!
//! If a change by the user would exceed a bound or the budget, the client gets
//! `resource-constraint`. Subscription requests of others are ignored in that case.

mod commands;
mod gateway;
pub(crate) mod items;
mod packed;
mod remote;
mod rename;
mod requests;
mod subscriptions;
mod transfer;
pub(crate) mod versions;

pub use self::commands::{Command, listed};
pub(super) use self::gateway::serve_gateway;
pub(super) use self::items::Subscription;
use self::items::{Contact, Effect, MAX_CONTACTS, Roster, RosterSet};
use self::packed::Flags;
pub(super) use self::remote::{drop_request, remote_requests, repeat_requests};
pub(super) use self::subscriptions::pending_requests;
pub(super) use self::transfer::{export, import, replace};
use super::shared_roster;
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Access, Envelope, Event, Fact, Iq, Module, Outcome, Target};
use crate::ns;
use crate::router::{ConfigureError, Effects, Level, Position, Router};
use crate::shared_map::SharedMap;
use crate::stanza::presence_of;
use crate::user_list::MAX_LIST_BYTES;

#[derive(Clone, Copy)]
pub(crate) struct Rosters(());

const THIS: Rosters = Rosters(());

impl Module for Rosters {
    const SINCE: Level = Level(0);
    const HAS_BUDGET: bool = true;

    type State = ();
    type User = Roster;
    /// Whether the client has requested the roster, and therefore gets pushes (an *interested
    /// resource*, RFC 6121, 2.2).
    type Session = bool;
    type Command = Command;

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        commands::execute(cx, command)
    }

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        let what = Subscription::of(envelope.stanza)
            .filter(|_| envelope.origin.is_client() && !envelope.to_service)?;
        let client = cx.jid_of(envelope.sender)?;
        let to = Jid::from_normalized(&envelope.stanza.to()?).ok()?;
        let sent = subscriptions::send(cx, client.entity()?, &to, what, envelope.stanza);
        Some(match sent {
            Ok(()) => Outcome::Handled,
            Err((condition, Some(text))) => Outcome::Explained(condition, text),
            Err((condition, None)) => Outcome::Error(condition),
        })
    }

    fn inbound(
        cx: &mut Effects<'_>,
        envelope: &Envelope<'_>,
        _: &Jid,
        user: BareJid<'_>,
    ) -> Option<Outcome> {
        let what = Subscription::of(envelope.stanza)?;
        let from = Jid::from_normalized(&envelope.stanza.from()?).ok()?;
        let stanza = envelope.stanza.readdressed(from.bare_str(), user.as_str());
        subscriptions::receive(cx, from.bare_str(), user, what, &stanza);
        Some(Outcome::Handled)
    }

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        match (iq.target, iq.request) {
            (Target::Own(user), ("get", "query", ns::ROSTER)) => versions::get(cx, iq, user),
            (Target::Own(user), (_, "query", ns::ROSTER)) => Some(
                RosterSet::read(iq.stanza)
                    .and_then(|it| requests::set(cx, user, &it))
                    .into(),
            ),
            // RFC 6121, 2.3.3.
            (Target::Other(_), ("set", "query", ns::ROSTER))
                if cx.level() >= Level::FOREIGN_ROSTER_ERROR =>
            {
                Some(Outcome::Error(StanzaCondition::Forbidden))
            }
            _ => None,
        }
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        matches!(fact, Fact::Acquainted(one, other)
            if is_subscribed(router, one.as_str(), other) && is_subscribed(router, other.as_str(), one))
    }

    /// A former user of the same name had other rosters, so no old version may match.
    fn new_user(position: Position) -> Roster {
        Roster::new(position)
    }

    /// Ends the subscriptions. Otherwise the next user of this name would see the presence of these
    /// contacts.
    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, roster: Roster) {
        for (jid, contact) in roster.iter() {
            subscriptions::cancel(cx, user, jid, &contact);
        }
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        rename::tell_contacts(cx, old, new);
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Renamed(owner, renames) = event {
            rename::move_items(cx, owner, renames);
        } else if let Event::Undelivered(request, error) = event {
            remote::report_failure(cx, request, error);
        } else if let Event::Regrouped(one, other, changes_access) = event {
            let both = [(one, other.as_str()), (other, one.as_str())];
            for (user, contact) in both {
                versions::push_shared(cx, user, contact);
            }
            for (user, contact) in both.into_iter().filter(|_| changes_access) {
                let access = match is_subscribed(cx, contact, user) {
                    true => Access::Granted(contact),
                    false => Access::Revoked(contact),
                };
                cx.emit(Event::AccessChanged(user, access));
            }
        }
    }
}

/// Takes `removed` users out of the groups in the roster of `owner`, which can open PEP nodes, and
/// withdraws pre-approvals of their subscriptions.
pub(super) fn revoke_grants(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    removed: &SharedMap<String, ()>,
) {
    let Some(roster) = cx.user_state(THIS, owner) else {
        return;
    };
    let grants = |it: Flags| it.approved || it.has_groups;
    // The shorter list is searched in the longer one.
    let granted: Vec<String> = if removed.len() < roster.len() {
        let names = removed.iter().map(|(jid, ())| jid);
        let names = names.filter(|jid| roster.flags(jid).is_some_and(grants));
        names.cloned().collect()
    } else {
        let contacts = roster.all_flags();
        let contacts = contacts.filter(|(jid, it)| grants(*it) && removed.contains_key(*jid));
        contacts.map(|(jid, _)| jid.to_owned()).collect()
    };
    for jid in granted {
        // Only a contact that grows can be refused.
        let _ = change_contact(cx, owner, &jid, |contact| {
            (contact.approved, contact.groups) = (false, Vec::new());
            Effect::default()
        });
        versions::push(cx, owner, &jid);
    }
}

/// Acts as if a client of `user` had sent a subscription stanza to a contact.
pub(super) fn send_as(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    contact: BareJid<'_>,
    what: Subscription,
) -> Result<(), StanzaCondition> {
    let stanza = presence_of(what.as_str(), user.as_str(), contact.as_str());
    subscriptions::send(cx, user, &contact.to_jid(), what, &stanza)
        .map_err(|(condition, _)| condition)
}

/// Whether the owner of the bare JID `contact` may see the presence of a user.
pub(super) fn is_subscribed(router: &Router, contact: &str, user: BareJid<'_>) -> bool {
    let stored = router
        .user_state(THIS, user)
        .and_then(|it| it.flags(contact));
    stored.is_some_and(|it| it.from) || shared_roster::are_colleagues(router, user, contact)
}

/// Whether the roster of a user has a subscription with a bare JID, in either direction.
pub(super) fn has_subscription(router: &Router, user: BareJid<'_>, contact: &str) -> bool {
    let stored = router
        .user_state(THIS, user)
        .and_then(|it| it.flags(contact));
    stored.is_some_and(|it| it.to || it.from)
}

/// Whether a bare JID is in the roster of a user.
pub(super) fn has_contact(router: &Router, user: BareJid<'_>, contact: &str) -> bool {
    router
        .user_state(THIS, user)
        .is_some_and(|it| it.flags(contact).is_some())
        || shared_roster::are_colleagues(router, user, contact)
}

/// Whether a bare JID is in the roster of a user, other than by a subscription request that the
/// user has not answered.
pub(super) fn is_listed(router: &Router, user: BareJid<'_>, contact: &str) -> bool {
    let stored = router
        .user_state(THIS, user)
        .and_then(|it| it.flags(contact));
    stored.is_some_and(|it| it.listed) || shared_roster::are_colleagues(router, user, contact)
}

/// The groups into which a user has put a contact.
pub(super) fn groups_of(router: &Router, user: BareJid<'_>, contact: &str) -> Vec<String> {
    let contact = router.user_state(THIS, user).and_then(|it| it.get(contact));
    contact.map(|it| it.groups).unwrap_or_default()
}

/// The JIDs of the chosen contacts of a user.
pub(super) fn contacts(
    router: &Router,
    user: BareJid<'_>,
    chosen: impl Fn(&str, &Flags) -> bool,
) -> Vec<String> {
    let all = router
        .user_state(THIS, user)
        .into_iter()
        .flat_map(Roster::all_flags);
    let colleagues = shared_roster::colleagues(router, user);
    let mutual = Flags {
        listed: true,
        to: true,
        from: true,
        ..Flags::default()
    };
    let mut found: Vec<String> = all
        .filter(|(jid, contact)| chosen(jid, contact))
        .map(|(jid, _)| jid.to_owned())
        .collect();
    if !colleagues.is_empty() {
        found.extend(
            colleagues
                .into_iter()
                .filter(|jid| chosen(jid, &mutual))
                .map(str::to_owned),
        );
        found.sort_unstable();
        found.dedup();
    }
    found
}

/// Changes a contact. The contact is added if it did not exist, and removed if there is nothing
/// left to store.
///
/// # Errors
/// `resource-constraint` if the roster would become longer than it may be, and longer than it was.
/// Nothing is changed then.
fn change_contact(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    jid: &str,
    change: impl FnOnce(&mut Contact) -> Effect,
) -> Result<Effect, StanzaCondition> {
    let Some(roster) = cx.user_state(THIS, user) else {
        return Ok(Effect::default());
    };
    let mut contact = roster.get(jid).unwrap_or_default();
    let before = contact.item_bytes(jid);
    let effect = change(&mut contact);
    if !contact.pending_in {
        contact.request = None;
    }
    let after = contact.item_bytes(jid);
    if after > before && roster.item_bytes() - before + after > MAX_LIST_BYTES {
        return Err(cx.exceeds("The roster has reached its maximum size"));
    }
    cx.change_user(THIS, user, |roster| roster.put(jid, contact));
    Ok(effect)
}

/// Checks that there is space for this contact. An existing contact may always change, because it
/// must always be possible to end a subscription. A new one replaces a request that a block hides,
/// if the roster is full.
fn check_space(cx: &mut Effects<'_>, user: BareJid<'_>, jid: &str) -> Result<(), StanzaCondition> {
    let is_full = |it: &Roster| it.len() >= MAX_CONTACTS && it.flags(jid).is_none();
    if cx.user_state(THIS, user).is_some_and(is_full) {
        remote::drop_hidden(cx, user, |_, _| true);
    }

    let roster = cx.user_state(THIS, user);
    match roster.filter(|it| it.flags(jid).is_none()) {
        Some(it) if it.len() >= MAX_CONTACTS => {
            Err(cx.exceeds("The roster has the maximum number of contacts"))
        }
        Some(_) => cx.claim_for(THIS, user, 1),
        None => Ok(()),
    }
}
