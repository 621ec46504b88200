//! Keeps the presence that clients have of other servers correct when such a server cannot send its
//! own unavailable presence.
//!
//! | Event | Contacts at that server | Rooms at that server |
//! |---|---|---|
//! | the route gives up, or the policy closes the pair | become unavailable | remove the client, with the status code 333 |
//! | the server confirms a stanza again, or the policy opens the pair | get the client's presence, and are probed | are told that the client has left, unless it has asked to join again |
//! | a shorter gap has ended | get the client's presence, and are probed; those that do not answer become unavailable | are pinged; one that has lost the client removes it, with the status code 333 |
//!
//! Rosters never change. `view` holds what one client has seen, `pairs` finds and visits the
//! clients of a pair, and `checks` handles shorter gaps.
//!
//! Bounds: the budget of this module, and the share of a user in it. What does not fit is delivered
//! all the same, but never corrected.

mod checks;
mod pairs;
mod view;

use serde::{Deserialize, Serialize};

use self::pairs::name_of;
use super::{federation, presence, remote_requests, roster};
use crate::jid::{BareJid, Jid};
use crate::module::{Access, Envelope, Event, Module, Outcome};
use crate::router::{ConfigureError, Effects, Level, SessionId, levels};
use crate::stanza::{Kind, RoutedStanza};

#[derive(Clone, Copy)]
pub(crate) struct RemotePresence(());

const THIS: RemotePresence = RemotePresence(());

/// Signs of a gap that only a node can see.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// This node has opened a port for other servers, which could not connect before.
    PortOpened(u64),
    /// The incoming stream of a pair was cut, or its server has stopped.
    StreamLost {
        /// The local domain.
        local: String,
        /// The remote domain.
        remote: String,
    },
}

levels!(Command { PortOpened | StreamLost => Level::REMOTE_CHECKS });

impl Module for RemotePresence {
    const SINCE: Level = Level::FEDERATION;
    const HAS_BUDGET: bool = true;

    type State = pairs::Pairs;
    type User = ();
    type Session = view::View;
    type Command = Command;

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
        if !envelope.origin.is_route() || stanza.kind == Kind::Message {
            return None;
        }
        if stanza.kind == Kind::Iq {
            let client = *cx.account(user)?.sessions.get(to.resource()?)?;
            return view::see_self_ping(cx, client, stanza);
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
            Event::ReachChanged(user) => {
                for client in cx.sessions_of(user) {
                    view::hide_separated(cx, client);
                }
            }
            Event::FederationChanged => pairs::follow_policy(cx),
            Event::LinkFailed { local, remote } => checks::on_gap(cx, &name_of(local, remote)),
            Event::RemoteConnected { local, remote } => checks::on_connected(cx, local, remote),
            Event::NodeLost(node) => checks::on_node_gap(cx, node),
            Event::Tick => {
                pairs::tick(cx);
                checks::tick(cx);
            }
            _ => {}
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::PortOpened(node) => checks::on_node_gap(cx, node),
            Command::StreamLost { local, remote } => checks::on_gap(cx, &name_of(&local, &remote)),
        }
        Ok(())
    }

    fn deadline(pairs: &pairs::Pairs) -> Option<u64> {
        pairs.deadline()
    }
}

/// Follows the available presence of a client. From its initial presence on, it watches the servers
/// of its contacts.
fn see_sent(cx: &mut Effects<'_>, client: SessionId, stanza: &RoutedStanza) -> Option<()> {
    let jid = cx.jid_of(client)?;
    let user = jid.entity().filter(|_| stanza.stanza_type().is_none())?;
    if let Some(to) = stanza.to() {
        if cx.is_remote(domain_of(&to)) {
            view::see_join(cx, (client, user), &Jid::from_normalized(&to).ok()?, stanza);
        }
    } else if presence::availability(cx, client).is_none() {
        let contacts = roster::contacts(cx, user, |jid, it| {
            (it.to || it.from) && cx.is_remote(domain_of(jid))
        });
        if !contacts.is_empty() {
            remote_requests::expect_presence(cx, client);
        }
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
