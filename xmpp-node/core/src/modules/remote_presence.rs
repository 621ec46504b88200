//! Keeps the presence that clients have of other servers correct when such a server cannot send its own unavailable presence.
//!
//! | Event | Contacts at that server | Rooms at that server |
//! |---|---|---|
//! | the route gives up, or the policy closes the pair | become unavailable | remove the client, with the status code 333 |
//! | the server confirms a stanza again, or the policy opens the pair | get the client's presence, and are probed | are told that the client has left, unless it has asked to join again |
//!
//! Rosters never change. `view` holds what one client has seen, and `pairs` finds and visits the clients of a pair.
//!
//! Bounds: the budget of this module, and the share of a user in it. What does not fit is delivered all the same, but never corrected.

mod pairs;
mod view;

use super::{federation, presence, roster};
use crate::jid::{BareJid, Jid};
use crate::module::{Access, Envelope, Event, Module, NoCommand, Outcome};
use crate::router::{Effects, Level, SessionId};
use crate::stanza::{Kind, RoutedStanza};

#[derive(Clone, Copy)]
pub(crate) struct RemotePresence(());

const THIS: RemotePresence = RemotePresence(());

impl Module for RemotePresence {
    const SINCE: Level = Level::FEDERATION;
    const HAS_BUDGET: bool = true;

    type State = pairs::Pairs;
    type User = ();
    type Session = view::View;
    type Command = NoCommand;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        if envelope.stanza.kind == Kind::Presence
            && envelope.origin.is_client()
            && federation::was_enabled(cx)
        {
            see_sent(cx, envelope.sender, envelope.stanza);
        }
        None
    }

    fn inbound(
        cx: &mut Effects<'_>,
        envelope: &Envelope<'_>,
        to: &Jid,
        user: BareJid<'_>,
    ) -> Option<Outcome> {
        let stanza = envelope.stanza;
        if !envelope.origin.is_route() || stanza.kind != Kind::Presence {
            return None;
        }
        let from = Jid::from_normalized(&stanza.from()?).ok()?;
        let clients = match to.resource() {
            Some(resource) => vec![*cx.account(user)?.sessions.get(resource)?],
            None => available_clients(cx, user),
        };
        for client in clients {
            view::see_received(cx, (client, user), &from, stanza);
        }
        None
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Unavailable(client, _) => view::clear(cx, client),
            Event::AccessChanged(user, Access::Granted(contact))
                if cx.is_remote(domain_of(contact)) =>
            {
                for client in available_clients(cx, user) {
                    view::watch(cx, (client, user), domain_of(contact));
                }
            }
            Event::RemoteGone {
                local: Some(local),
                remote,
            } => pairs::on_gone(cx, local, remote),
            Event::RemoteReached { local, remote } => pairs::on_reached(cx, local, remote),
            Event::FederationChanged => pairs::follow_policy(cx),
            Event::Tick => pairs::tick(cx),
            _ => {}
        }
    }

    fn deadline(pairs: &pairs::Pairs) -> Option<u64> {
        pairs.deadline()
    }
}

/// Follows the available presence of a client. From its initial presence on, it watches the servers of its contacts.
fn see_sent(cx: &mut Effects<'_>, client: SessionId, stanza: &RoutedStanza) -> Option<()> {
    let jid = cx.jid_of(client)?;
    let user = jid.entity().filter(|_| stanza.stanza_type().is_none())?;
    if let Some(to) = stanza.to() {
        if cx.is_remote(domain_of(&to)) {
            view::see_join(cx, (client, user), &Jid::from_normalized(&to).ok()?);
        }
    } else if presence::availability(cx, client).is_none() {
        let contacts = roster::contacts(cx, user, |jid, it| {
            (it.to || it.from) && cx.is_remote(domain_of(jid))
        });
        for contact in contacts {
            view::watch(cx, (client, user), domain_of(&contact));
        }
    }
    Some(())
}

fn available_clients(cx: &Effects<'_>, user: BareJid<'_>) -> Vec<SessionId> {
    presence::resources(cx, user).map(|(id, _)| id).collect()
}

fn bare_of(jid: &str) -> &str {
    jid.split_once('/').map_or(jid, |(bare, _)| bare)
}

fn domain_of(jid: &str) -> &str {
    bare_of(jid).rsplit('@').next().unwrap_or_default()
}
