//! The publish-subscribe service (XEP-0060) at `pubsub.DOMAIN`: a second kind of owner of nodes.
//!
//! Settings, items, errors, paging and expiry are those of [PEP](super::pep). But rights come from
//! affiliations, all payloads are in the store, and the name of a node selects no rule.
//!
//! | Module | Contents |
//! |---|---|
//! | `settings` | the switch, the addresses, and who may create nodes |
//! | `node`, `edit` | one node, and its changes; no side effects |
//! | `state` | all nodes, their indexes and their budget |
//! | `access` | who may use the service, and read a node |
//! | `nodes` | creates, configures, purges and deletes nodes |
//! | `publishing`, `retrieval` | items |
//! | `members` | affiliations and subscriptions |
//! | `events`, `cost` | notifications, and what they cost |
//! | `discovery` | lists of nodes, and metadata |
//! | `orders` | what administrators and applications do without a session |
//! | `transfer` | imports and exports |
//!
//! While it is switched off, it keeps its nodes.

mod access;
pub mod cost;
mod discovery;
mod edit;
pub mod events;
mod members;
mod node;
mod nodes;
mod orders;
mod publishing;
mod retrieval;
mod settings;
mod state;
pub mod transfer;

use serde::{Deserialize, Serialize};
pub use xmpp_rules::pubsub::address;

pub use self::node::{Affiliation, Node, NodeId};
pub use self::orders::{Action, Order};
use self::retrieval::from_service;
use self::settings::lists;
pub use self::settings::{Settings, serves, services, settings};
use self::state::State;
pub use self::state::{all_nodes, naming, node, nodes, nodes_after};
use super::pep::config::Config;
use super::pep::nodes::show_default;
use super::pep::reading::{self, is_for_service};
use super::pep::request::action_of;
use super::pep::{OWNER, PUBSUB, PepError};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Envelope, Event, Fact, Module, Outcome, RenameObstacle};
use crate::modules::store::{self, Change, Completion, Content, Deferred, Owners};
use crate::ns;
use crate::router::{ConfigureError, Digest, Effects, Level, Router, SessionId, Tally, levels};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::Child;
use crate::xml::Xml;

#[derive(Clone, Copy)]
pub(crate) struct Pubsub(());

const THIS: Pubsub = Pubsub(());

/// The commands of the service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Replaces the settings. Switching on fails with [`ConfigureError::Unknown`] without a store,
    /// and with [`ConfigureError::Exists`] if an [`address`] is taken.
    Set(Settings),
}

levels!(Command { Set => Level::PUBSUB });

/// An IQ request to the service.
struct Request<'a> {
    sender: SessionId,
    service: &'a str,
    from: &'a Jid,
    stanza: &'a RoutedStanza,
    payload: &'a Child<'a>,
}

/// Who changes a node.
#[derive(Clone, Copy)]
struct Actor<'a> {
    jid: &'a Jid,
    /// An administrator counts as an owner of every node.
    is_administrator: bool,
}

impl Actor<'_> {
    fn affiliation(self, node: &Node) -> Option<Affiliation> {
        match self.is_administrator {
            true => Some(Affiliation::Owner),
            false => node.affiliation(self.jid.bare_str()),
        }
    }

    fn require_owner(self, node: &Node) -> Result<(), PepError> {
        match self.affiliation(node) {
            Some(Affiliation::Owner) => Ok(()),
            _ => Err(forbidden("only an owner of the node may do this")),
        }
    }
}

impl Module for Pubsub {
    const SINCE: Level = Level::PUBSUB;
    const HAS_BUDGET: bool = true;

    type State = State;
    type User = ();
    type Session = ();
    type Command = Command;

    #[inline]
    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        if envelope.stanza.kind == Kind::Presence {
            events::see_presence(cx, envelope);
        }

        (envelope.to_service && serves(cx, envelope.domain)).then(|| {
            route(cx, envelope).unwrap_or_else(|it| it.answer(cx.level(), envelope.stanza))
        })
    }

    fn return_error(cx: &mut Effects<'_>, error: &RoutedStanza) -> Option<bool> {
        error.to().filter(|it| serves(cx, it))?;
        events::returned(cx, error);
        Some(true)
    }

    #[inline]
    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Tick => state::expire(cx),
            Event::DomainChanged(domain) => settings::follow_domain(cx, domain),
            Event::BridgeRemoved(domain) => settings::forget_bridge(cx, domain),
            Event::Answered(lookup, answer)
                if lookup.query.collection.content == Content::Items
                    && is_for_service(&lookup.request()) =>
            {
                reading::resume(cx, from_service, lookup, answer);
            }
            Event::NotificationLost => events::count_overflow(cx),
            Event::LastItemLost => events::count_last_item(cx),
            _ => {}
        }
        members::on(cx, event);
    }

    fn complete(router: &Router, item: &Deferred, rows: store::Rows<'_>) -> Option<Completion> {
        is_for_service(&item.iq).then(|| reading::complete(router, from_service, item, rows))?
    }

    fn command(cx: &mut Effects<'_>, Command::Set(new): Command) -> Result<(), ConfigureError> {
        settings::set(cx, new)
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, (): ()) {
        let before = store::journal(cx).last();
        settings::unlist(cx, |it| it == user.as_str());
        members::forget(cx, user);

        // Only such a record makes nodes replace the files of their logs, which have the items too.
        if store::journal(cx).last() > before {
            let collection = store::new_collection(cx, Content::Items);
            store::append(cx, Change::EraseAll(collection));
        }
    }

    /// An operator would restore the old name, and a newcomer would get its privilege.
    fn rename_obstacle(
        router: &Router,
        old: BareJid<'_>,
        _: BareJid<'_>,
    ) -> Option<RenameObstacle> {
        lists(router, old.as_str()).then_some(RenameObstacle::PubsubCreator)
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        members::rename(cx, old, new);
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        access::holds(router, fact)
            || matches!(fact, Fact::Privileged(user) if lists(router, user.as_str()))
    }

    fn holders(router: &Router) -> Tally {
        let mut holders = Tally::default();
        for (id, node) in all_nodes(router) {
            holders.change(&node.payer, (0, node.size(id)));
        }
        holders
    }

    #[inline]
    fn serves(state: &State, domain: &str) -> bool {
        state.addresses.contains_key(domain)
    }

    fn domains(state: &State) -> Vec<&str> {
        state.addresses.keys().map(String::as_str).collect()
    }

    fn collections(router: &Router, owners: &mut Owners) {
        let all = all_nodes(router).filter_map(|(_, it)| it.collection());
        owners.numbers.extend(all.map(|it| it.number));
    }

    fn expiry(state: &State) -> Option<u64> {
        state.next_expiry().map(|it| it.0)
    }

    fn digest_configuration(state: &State, digest: &mut Digest) {
        if state.settings != Settings::default() {
            digest.add(&state.settings);
        }
    }
}

fn route(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Result<Outcome, PepError> {
    let stanza = envelope.stanza;
    let (from, to) = stanza.parties().ok_or(StanzaCondition::BadRequest)?;
    let kind = stanza.stanza_type().unwrap_or_default();
    match (stanza.kind, &*kind) {
        (Kind::Iq, "get" | "set") if to.as_str() == envelope.domain => {}
        (Kind::Message, "error") => {
            events::returned(cx, stanza);
            return Ok(Outcome::Handled);
        }
        (Kind::Presence, _) => return Ok(Outcome::Discarded),
        _ => return Ok(Outcome::Error(StanzaCondition::ServiceUnavailable)),
    }

    access::admit(cx, envelope.domain)?;
    let payload = stanza
        .children()
        .next()
        .ok_or(StanzaCondition::BadRequest)?;
    let request = Request {
        sender: envelope.sender,
        service: envelope.domain,
        from: &from,
        stanza,
        payload: &payload,
    };

    let (name, namespace) = stanza.payload().unwrap_or_default();
    let namespace = namespace.as_deref().unwrap_or_default();
    let outcome = match (&*kind, name, namespace) {
        ("get", "query", ns::DISCO_INFO | ns::DISCO_ITEMS) => {
            discovery::describe(cx, &request, namespace).map(Outcome::Result)
        }
        ("get", "ping", ns::PING) => Ok(Outcome::Result(Xml::default())),
        (kind, "pubsub", PUBSUB | OWNER) => serve(cx, &request, namespace, kind),
        _ => Err(StanzaCondition::ServiceUnavailable.into()),
    }?;

    // A long list must fail visibly, and not vanish at a full queue.
    let fits = |bytes| {
        cx.has_space_for_reply(request.sender, bytes)
            && cx.has_share_for_reply(request.sender, stanza, bytes)
    };
    Ok(match &outcome {
        Outcome::Result(answer) if kind == "get" && !fits(answer.len() as u64) => {
            Outcome::Error(cx.reply_exceeds())
        }
        _ => outcome,
    })
}

/// Serves a request of publish-subscribe.
fn serve(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    namespace: &str,
    kind: &str,
) -> Result<Outcome, PepError> {
    let action = action_of(request.payload).ok_or(StanzaCondition::BadRequest)?;
    let name = action.value("node").unwrap_or_default();
    let id = NodeId {
        service: request.service,
        name: &name,
    };
    let actor = Actor {
        jid: request.from,
        is_administrator: false,
    };

    if namespace == OWNER && action.name != "default" {
        actor.require_owner(existing(cx, id)?)?;
    }

    let done = |()| Xml::default();
    let answer = match (namespace, kind, action.name) {
        (_, _, "subscribe" | "unsubscribe" | "subscriptions" | "affiliations") => {
            members::serve(cx, request, (namespace, kind), &action)
        }
        (PUBSUB, _, "options" | "default") => Err(PepError::NO_OPTIONS),
        (PUBSUB, "get", "items") => {
            return Ok(reading::begin(
                cx,
                from_service,
                request.sender,
                request.stanza,
            ));
        }
        (PUBSUB, "set", "publish") => publishing::serve_publish(cx, actor, id, request, &action),
        (PUBSUB, "set", "retract") => publishing::serve_retract(cx, actor, id, &action).map(done),
        (PUBSUB, "set", "create") => nodes::serve_create(cx, actor, id, request.payload),
        (OWNER, "get", "default") => Ok(show_default(cx, &Config::for_service())),
        (OWNER, "get", "configure") => nodes::show(cx, id),
        (OWNER, "set", "configure") => nodes::serve_configure(cx, id, &action).map(done),
        (OWNER, "set", "purge") => {
            nodes::purge(cx, id);
            Ok(Xml::default())
        }
        (OWNER, "set", "delete") => nodes::delete(cx, id).map(done),
        _ => Err(StanzaCondition::BadRequest.into()),
    };
    answer.map(Outcome::Result)
}

fn existing<'a>(router: &'a Router, id: NodeId<'_>) -> Result<&'a Node, PepError> {
    node(router, id).ok_or_else(|| match id.name {
        "" => PepError::bad("nodeid-required"),
        _ => PepError::new(StanzaCondition::ItemNotFound).with_text("the node does not exist"),
    })
}

const fn forbidden(text: &'static str) -> PepError {
    PepError::new(StanzaCondition::Forbidden).with_text(text)
}
