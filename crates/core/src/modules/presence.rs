//! Presence: who is told when a client comes, changes or goes (RFC 6121, 4).
//!
//! | A client | Who gets the presence |
//! |---|---|
//! | sends available presence | subscribed contacts, and all available clients of the user including itself |
//! | sends it for the first time | the same; the client then gets what waited for the user, the presence of contacts, and pending subscription requests |
//! | sends presence to a JID (directed presence) | that JID; it also gets unavailable presence when the client goes |
//! | probes a contact | the client gets the contact's presence, if its user is subscribed to it |
//! | sends unavailable presence, or its session ends | subscribed contacts, the other clients of the user, and JIDs that got directed presence; also the client itself if it said so |
//!
//! A session that waits to be resumed keeps its presence. The server asks bridges and other servers
//! for the presence of contacts by probes, and they may ask for the presence of users in the same
//! way.
//!
//! # Bounds
//! [`MAX_PRESENCE_BYTES`] of a stored presence, and [`MAX_DIRECTED_JIDS`] JIDs of directed presence
//! a session, or [`MAX_DIRECTED_JIDS_OF_ANONYMOUS`] if its user is anonymous. If the budget is used
//! up, only the fact that the client is available is stored.

mod closed;
mod directed;
mod probes;
mod state;

pub(super) use self::directed::{directed, directed_by, directed_to, forget_directed};
use self::probes::{answer_probe, probe};
pub(super) use self::state::Availability;
use self::state::State;
use super::{blocking, reach, roster};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Access, Envelope, Event, Fact, Module, NoCommand, Outcome};
use crate::router::{Effects, Level, Priority, Router, SessionId};
use crate::stanza::{Kind, RoutedStanza, presence_of};

/// The longest presence that is accepted and stored, in bytes.
pub(crate) const MAX_PRESENCE_BYTES: usize = 16 << 10;
/// The number of JIDs without a subscription to which a client may send available presence.
pub(crate) const MAX_DIRECTED_JIDS: usize = 128;
/// [`MAX_DIRECTED_JIDS`] for an anonymous user. All of them together must not take the space of
/// others.
pub(crate) const MAX_DIRECTED_JIDS_OF_ANONYMOUS: usize = 8;

#[derive(Clone, Copy)]
pub(crate) struct Presence(());

const THIS: Presence = Presence(());

impl Module for Presence {
    const SINCE: Level = Level(0);
    const HAS_BUDGET: bool = true;

    type State = ();
    type User = ();
    type Session = State;
    type Command = NoCommand;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        let Envelope { sender, stanza, .. } = *envelope;
        if !envelope.origin.is_client() || stanza.kind != Kind::Presence {
            return None;
        }
        let client = cx.jid_of(sender)?;
        let is_probe = || stanza.stanza_type().as_deref() == Some("probe");
        match stanza.to() {
            Some(to) if cx.level() >= Level::CLIENT_PROBES && is_probe() => {
                answer_probe(cx, &to, (sender, &client));
                Some(Outcome::Handled)
            }
            Some(to) => directed::record(cx, (sender, &client), &to, stanza)
                .err()
                .map(Outcome::Error),
            None => Some(update(cx, (sender, &client), stanza)),
        }
    }

    /// Answers the probe of a bridge or another server.
    fn inbound(
        cx: &mut Effects<'_>,
        envelope: &Envelope<'_>,
        _: &Jid,
        user: BareJid<'_>,
    ) -> Option<Outcome> {
        let Envelope { sender, stanza, .. } = *envelope;
        if stanza.kind != Kind::Presence || stanza.stanza_type()? != "probe" {
            return None;
        }
        let from = Jid::from_normalized(&stanza.from()?).ok()?;
        let reply = |kind, to| presence_of(kind, user.as_str(), to);
        if !roster::is_subscribed(cx, from.bare_str(), user) {
            cx.send(sender, reply("unsubscribed", from.bare_str()));
        } else if is_available(cx, user) {
            send_all(cx, user, (sender, &from), None);
        } else {
            cx.send(sender, reply("unavailable", from.as_str()));
        }
        Some(Outcome::Handled)
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Unavailable(session, farewell) = event
            && let Some(client) = cx.jid_of(session)
        {
            // The sweep would come too late for this client.
            if let Some(user) = client.entity().filter(|_| reach::is_changing(cx)) {
                closed::withdraw(cx, user);
            }
            end(cx, (session, &client), farewell);
        } else if let Event::ReachChanged(user) = event {
            closed::correct(cx, user);
        } else if let Event::AccessChanged(user, access) = event {
            match access {
                Access::Granted(contact) => show(cx, user, contact),
                Access::Revoked(contact) => {
                    hide(cx, user, contact);

                    // The remaining direction of a mutual subscription is no longer enough.
                    if reach::needs_contact(cx, user.as_str(), contact)
                        && reach::separates(cx, user.as_str(), contact)
                        && let Some(other) = BareJid::of(contact)
                        && roster::is_subscribed(cx, user.as_str(), other)
                    {
                        hide(cx, other, user.as_str());
                    }
                }
                Access::Blocking(list) => {
                    let covers = blocking::coverage(cx, list);
                    hide_from(cx, user, covers);
                }
                Access::Unblocked(list) => {
                    let covers = blocking::coverage(cx, list);
                    exchange_with(cx, user, covers);
                }
            }
            cx.emit(Event::AccessAnnounced(user, access));
        }
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        matches!(fact, Fact::Available(session) if availability(router, session).is_some())
    }
}

/// A session, and its JID.
type Client<'a> = (SessionId, &'a Jid);

/// The available resources of a user.
pub(super) fn resources<'a>(
    router: &'a Router,
    user: BareJid<'_>,
) -> impl Iterator<Item = (SessionId, Availability)> + use<'a> {
    let sessions = router
        .account(user)
        .into_iter()
        .flat_map(|it| it.sessions.values());
    sessions.filter_map(|id| Some((*id, availability(router, *id)?)))
}

pub(super) fn availability(router: &Router, session: SessionId) -> Option<Availability> {
    router.session_state(THIS, session)?.availability
}

pub(super) fn is_available(router: &Router, user: BareJid<'_>) -> bool {
    resources(router, user).next().is_some()
}

/// Sends a stanza of the server's own to a JID: to the client with that full JID, to all available
/// clients of a user, or to a bridge or another server. Only subscriptions pass between a user and
/// a JID that the user has blocked, and nothing where a closed domain forbids it.
pub(super) fn send_to(cx: &mut Effects<'_>, to: &str, stanza: &RoutedStanza) {
    if !(reach::is_used(cx) && reach::separates(cx, &stanza.from().unwrap_or_default(), to)) {
        send_unless_blocked(cx, to, stanza);
    }
}

/// Like [`send_to`], regardless of closed domains, for the last stanza between two JIDs.
pub(super) fn send_unless_blocked(cx: &mut Effects<'_>, to: &str, stanza: &RoutedStanza) {
    if blocking::is_used(cx)
        && roster::Subscription::of(stanza).is_none()
        && blocking::are_apart(cx, &stanza.from().unwrap_or_default(), to)
    {
        return;
    }
    match cx.local_user(to).filter(|it| it.as_str() == to) {
        Some(user) => {
            for (session, _) in resources(cx, user).collect::<Vec<_>>() {
                cx.send(session, stanza.clone());
            }
        }
        None => {
            if let Ok(to) = Jid::from_normalized(to) {
                cx.send_to(&to, stanza);
            }
        }
    }
}

/// Replaces the presence of an available client if `change` returns another one, and sends that.
pub(super) fn renew(
    cx: &mut Effects<'_>,
    session: SessionId,
    change: impl FnOnce(&RoutedStanza) -> Option<RoutedStanza>,
) {
    let old = cx
        .session_state(THIS, session)
        .and_then(|it| it.presence.as_deref());
    if let Some((client, new)) = cx.jid_of(session).zip(old.and_then(change)) {
        broadcast(cx, &client, &new);
        cx.change_session(THIS, session, |it| it.presence = Some(new.into()));
    }
}

/// Sends the presence of an available client to the chosen contacts, and probes them, as its
/// initial presence did. Returns the number of stanzas.
pub(super) fn exchange_again(
    cx: &mut Effects<'_>,
    (session, client): Client<'_>,
    chosen: impl Fn(&str) -> bool,
) -> usize {
    let is_available = availability(cx, session).is_some();
    let Some(user) = client.entity().filter(|_| is_available) else {
        return 0;
    };
    let told = roster::contacts(cx, user, |jid, it| it.from && chosen(jid));
    for contact in &told {
        if let Some(presence) = stored(cx, (session, client), contact) {
            send_to(cx, contact, &presence);
        }
    }
    let probed = roster::contacts(cx, user, |jid, it| it.to && chosen(jid));
    for contact in &probed {
        probe(cx, contact, (session, client));
    }
    told.len() + probed.len()
}

/// Sends the presence of a user to a contact that may see it from now on.
fn show(cx: &mut Effects<'_>, user: BareJid<'_>, contact: &str) {
    for (session, client) in clients(cx, user) {
        if let Some(presence) = stored(cx, (session, &client), contact) {
            send_to(cx, contact, &presence);
        }
    }
}

/// Sends unavailable presence to a contact that may not see the user any more.
fn hide(cx: &mut Effects<'_>, user: BareJid<'_>, contact: &str) {
    // Users who have just ceased to be contacts are separated already, but must still be told.
    if reach::crosses(cx, user.as_str(), contact) && !reach::is_changing(cx) {
        return;
    }

    for (_, client) in clients(cx, user) {
        let presence = presence_of("unavailable", client.as_str(), contact);
        send_unless_blocked(cx, contact, &presence);
    }
}

/// Shows a user as unavailable to these JIDs, as far as they have seen the user.
fn hide_from(cx: &mut Effects<'_>, user: BareJid<'_>, chosen: impl Fn(&str) -> bool) {
    for contact in roster::contacts(cx, user, |jid, it| it.from && chosen(jid)) {
        hide(cx, user, &contact);
    }
    for session in cx.sessions_of(user) {
        let told = cx.change_session(THIS, session, |state| state.take_directed(&chosen));
        let Some((client, told)) = cx.jid_of(session).zip(told) else {
            continue;
        };
        for to in told {
            send_to(cx, &to, &presence_of("unavailable", client.as_str(), &to));
        }
    }
}

/// Shows a user and these JIDs to each other, as far as they are subscribed.
fn exchange_with(cx: &mut Effects<'_>, user: BareJid<'_>, chosen: impl Fn(&str) -> bool) {
    for contact in roster::contacts(cx, user, |jid, it| it.from && chosen(jid)) {
        show(cx, user, &contact);
    }
    for contact in roster::contacts(cx, user, |jid, it| it.to && chosen(jid)) {
        for (session, client) in clients(cx, user) {
            if is_offline(cx, &contact) || reach::separates(cx, user.as_str(), &contact) {
                // A contact that has gone meanwhile still seems to be there.
                let gone = presence_of("unavailable", &contact, client.as_str());
                cx.send(session, gone);
            } else {
                probe(cx, &contact, (session, &client));
            }
        }
    }
}

/// Handles a presence without `to`, by which a client says whether it is available.
fn update(cx: &mut Effects<'_>, (session, client): Client<'_>, stanza: &RoutedStanza) -> Outcome {
    let full = client.as_str();
    let was_available = availability(cx, session).is_some();
    match stanza.stanza_type().as_deref() {
        None if stanza.bytes.len() > MAX_PRESENCE_BYTES => {
            return Outcome::Error(StanzaCondition::NotAcceptable);
        }
        None => {
            let availability = Availability::new(stanza, cx.position());
            cx.change_session(THIS, session, |it| {
                (it.availability, it.presence) = (Some(availability), None)
            });
            // The copy does not keep its batch in memory.
            let kept = if cx.claim(THIS, cx.payer(), 1, Priority::Normal).is_err() {
                RoutedStanza::made(Kind::Presence, &[("from", full), ("to", full)], "")
            } else {
                stanza.readdressed(full, full)
            };
            let kept = kept.into_kept();
            cx.change_session(THIS, session, |it| it.presence = Some(kept.into()));
            // Offline messages come first, because they were sent earlier.
            cx.emit(Event::Deliverable(session));
            broadcast(cx, client, stanza);
            if !was_available {
                catch_up(cx, (session, client));
            }
        }
        Some("unavailable") => {
            cx.emit(Event::Unavailable(session, Some(stanza)));
            if was_available && cx.level() >= Level::DEVICES {
                // The client was among the available ones when it sent this (RFC 6121, 4.5.2).
                cx.send(session, stanza.readdressed(full, full));
            }
            cx.emit(Event::Deliverable(session));
        }
        Some(_) => return Outcome::Error(StanzaCondition::BadRequest),
    }
    Outcome::Handled
}

/// Sends unavailable presence to all who were told that a client is available.
fn end(cx: &mut Effects<'_>, (session, client): Client<'_>, farewell: Option<&RoutedStanza>) {
    let Some((user, old)) = client
        .entity()
        .zip(cx.change_session(THIS, session, std::mem::take))
    else {
        return;
    };
    let full = client.as_str();
    let was_broadcast = old.presence.is_some();
    let farewell = farewell.filter(|it| it.bytes.len() <= MAX_PRESENCE_BYTES);
    let gone = farewell.map_or_else(
        || presence_of("unavailable", full, full),
        RoutedStanza::clone,
    );
    if was_broadcast {
        broadcast(cx, client, &gone);
    }
    for to in old.directed.keys() {
        if !(was_broadcast && roster::is_subscribed(cx, to, user)) {
            send_to(cx, to, &gone.readdressed(full, to));
        }
    }
}

/// Sends a presence to the subscribed contacts, and to the user's own available clients.
fn broadcast(cx: &mut Effects<'_>, from: &Jid, stanza: &RoutedStanza) {
    let Some(user) = from.entity() else { return };
    for contact in roster::contacts(cx, user, |jid, it| it.from && !is_offline(cx, jid)) {
        send_to(cx, &contact, &stanza.readdressed(from.as_str(), &contact));
    }
    for (session, client) in clients(cx, user) {
        cx.send(session, stanza.readdressed(from.as_str(), client.as_str()));
    }
}

/// Answers an initial presence by the presences and subscription requests that the client has
/// missed.
fn catch_up(cx: &mut Effects<'_>, (session, client): Client<'_>) {
    let Some(user) = client.entity() else { return };
    for contact in roster::contacts(cx, user, |_, it| it.to) {
        probe(cx, &contact, (session, client));
    }
    roster::repeat_requests(cx, user);
    for request in roster::pending_requests(cx, user) {
        cx.send(session, request);
    }
    send_all(cx, user, (session, client), Some(session));
}

/// Sends the presences of all clients of a user to one session.
fn send_all(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    (session, to): Client<'_>,
    except: Option<SessionId>,
) {
    for (shown, client) in clients(cx, user) {
        if Some(shown) != except
            && let Some(presence) = stored(cx, (shown, &client), to.as_str())
        {
            cx.send(session, presence);
        }
    }
}

/// The last presence of a client, addressed to `to`.
fn stored(router: &Router, (session, client): Client<'_>, to: &str) -> Option<RoutedStanza> {
    let presence = router.session_state(THIS, session)?.presence.as_ref()?;
    Some(presence.readdressed(client.as_str(), to))
}

/// The available clients of a user, with their full JIDs.
fn clients(router: &Router, user: BareJid<'_>) -> Vec<(SessionId, Jid)> {
    resources(router, user)
        .filter_map(|(id, _)| Some((id, router.jid_of(id)?)))
        .collect()
}

fn is_offline(router: &Router, contact: &str) -> bool {
    router
        .local_user(contact)
        .is_some_and(|user| !is_available(router, user))
}
