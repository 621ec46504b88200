//! The personal eventing protocol (XEP-0163): each user is a service for publish-subscribe
//! (XEP-0060), where clients keep keys of OMEMO, avatars and bookmarks. vCards (XEP-0054) are kept
//! in the same way.
//!
//! The router has each user's *directory*: the nodes with their settings, and the ids of their
//! items. So `apply` decides access, displaces items and notifies from memory. A small item is in
//! the directory too, and a large one is a row in the store.
//!
//! | Module | Contents |
//! |---|---|
//! | `directory`, `items` | nodes and items, and their bounds; no side effects |
//! | `config` | the settings of a node, their form, and publish-options |
//! | `access`, `refusal`, `wording` | who may read a node, the errors, and their texts |
//! | `exposure` | what a request shows to others |
//! | `publishing`, `nodes` | the owner changes items, and nodes |
//! | `expiry` | removes items that are too old |
//! | `reading`, `paging` | answers that may need rows of the store, and the pages of lists |
//! | `markers` | moves read markers to the store, and fetches them |
//! | `subscriptions` | explicit subscriptions, and affiliations |
//! | `notifications` | events, and last items |
//! | `discovery` | what a bare JID says of itself |
//! | `bookmarks`, `private_storage` | one list behind XEP-0402, XEP-0411 and private storage |
//! | `gateway` | what a gateway may do for a user |
//! | `provisioning` | bookmarks and nicks that the server publishes for a user |
//! | `profile` | the nickname and the avatar that a back end sets |
//! | `display_name` | a user's display name in the vCard and the nickname |
//! | `transfer` | imports and exports |
//! | `vcard`, `avatar`, `rooms` | vCards of users, their photos as avatars, and both in rooms |
//!
//! The [publish-subscribe service](super::pubsub) builds on the same settings, items and answers.
//!
//! While it is switched off, it keeps what users have published. Anonymous users may read, but
//! store nothing.

mod access;
mod avatar;
pub(super) mod bookmarks;
pub(super) mod config;
pub(super) mod directory;
mod discovery;
mod display_name;
pub(super) mod expiry;
pub(super) mod exposure;
mod gateway;
pub(super) mod items;
pub(super) mod markers;
pub(super) mod nodes;
pub(super) mod notifications;
pub(super) mod paging;
pub(super) mod private_storage;
pub mod profile;
pub(super) mod provisioning;
pub(super) mod publishing;
pub(super) mod reading;
mod refusal;
pub(super) mod request;
mod rooms;
pub(super) mod subscriptions;
pub(super) mod transfer;
mod vcard;
pub(super) mod wording;

use serde::{Deserialize, Serialize};

use self::directory::{Directory, Node, Payload};
pub(super) use self::gateway::serve_gateway;
use self::notifications::{
    send_last_items, send_subscribed_items, show_to_contact, show_to_remote,
};
use self::reading::{from_user, is_for_service};
pub(super) use self::refusal::PepError;
use self::request::{Request, with_request};
use self::vcard::VCARD;
use super::private_xml;
use super::store::{self, Change, Completion, Content, Deferred, Lookup, Owners, Page};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{
    Access, Entity, Envelope, Event, Fact, Info, Iq, Module, Outcome, RoomIq, Stored, Target,
};
use crate::ns;
use crate::router::{ConfigureError, Digest, Effects, LargeMap, Level, Router, levels};
use crate::stanza::Kind;
use crate::xml::Xml;

pub(super) const PUBSUB: &str = "http://jabber.org/protocol/pubsub";
pub(super) const OWNER: &str = ns::PUBSUB_OWNER;
/// The bytes that a room's vCard, or an entry of [`State::named`], counts for.
const ENTRY_BYTES: u64 = 256;

#[derive(Clone, Copy)]
pub(crate) struct Pep(());

const THIS: Pep = Pep(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Switches it on or off.
    Enable(bool),
    /// Changes the nickname or the avatar of a user.
    SetProfile(Box<profile::Change>),
}

levels!(Command {
    Enable => Level::PEP,
    SetProfile => Level::PROFILES,
});

/// What belongs to no single user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    is_on: bool,
    /// The vCards of rooms, by their JIDs.
    rooms: LargeMap<String, rooms::Card>,
    /// `user/owner` for each user who has a subscription or an affiliation at a node of that
    /// owner.
    named: LargeMap<String, ()>,
}

impl Stored for State {
    fn size(&self) -> u64 {
        (self.rooms.len() + self.named.len()) as u64 * ENTRY_BYTES
    }

    fn checksum(&self) -> u64 {
        u64::from(self.is_on) ^ self.rooms.checksum() ^ self.named.checksum()
    }
}

/// Whether PEP is switched on.
pub fn is_on(router: &Router) -> bool {
    router.state(THIS).is_on
}

/// The payloads of a user's items that are in no row of the store, including the vCard.
pub(super) fn small_items<'a>(
    router: &'a Router,
    user: BareJid<'_>,
) -> impl Iterator<Item = &'a str> + use<'a> {
    let nodes = router
        .user_state(THIS, user)
        .into_iter()
        .flat_map(Directory::nodes);
    let items = nodes.flat_map(|(_, node)| node.items.iter());
    items.filter_map(|it| match &it.payload {
        Payload::Inline(text) => Some(text.as_str()),
        Payload::Stored(..) => None,
    })
}

impl Module for Pep {
    const SINCE: Level = Level::PEP;
    const XEPS: &[(u16, &str)] = &[
        (54, "vcard-temp"),
        (60, "Publish-Subscribe"),
        (84, "User Avatar"),
        (153, "vCard-Based Avatars"),
        (163, "Personal Eventing Protocol"),
        (222, "Persistent Storage of Public Data via PubSub"),
        (223, "Persistent Storage of Private Data via PubSub"),
        (398, "User Avatar to vCard-Based Avatars Conversion"),
        (402, "PEP Native Bookmarks"),
        (411, "Bookmarks Conversion"),
        (486, "MUC Avatars"),
    ];
    const HAS_BUDGET: bool = true;
    const HAS_RESERVE: bool = true;

    type State = State;
    type User = Directory;
    type Session = ();
    type Command = Command;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        (envelope.stanza.kind == Kind::Presence && envelope.origin.is_client() && is_on(cx))
            .then(|| avatar::add_hash(cx, envelope))?
    }

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        if iq.target == Target::Server {
            return None;
        }
        let private = private_xml::serve(cx, iq, private_storage::overlay, private_storage::put);
        if private.is_some() {
            return private;
        }
        with_request(cx, iq, |cx, request| {
            markers::intercept(cx, request).or_else(|| dispatch(cx, request))
        })
    }

    fn outline(lookup: &Lookup, _: &Page) -> Option<Page> {
        (lookup.query.collection.content == Content::Items).then(Page::default)
    }

    fn complete(router: &Router, item: &Deferred, rows: store::Rows<'_>) -> Option<Completion> {
        (!is_for_service(&item.iq)).then(|| reading::complete(router, from_user, item, rows))?
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Deferred(lookup, number, _)
                if lookup.query.collection.content == Content::Items =>
            {
                store::defer(cx, lookup.session, number, &lookup.request());
            }
            Event::Answered(lookup, answer)
                if lookup.query.collection.content == Content::Items
                    && !is_for_service(&lookup.request()) =>
            {
                reading::resume(cx, from_user, lookup, answer);
            }
            Event::Loaded(lookup, answer) => {
                if let Some(load) = lookup.purpose(THIS) {
                    markers::resume(cx, lookup, &load, answer);
                }
            }
            Event::Offload(owner) => {
                expiry::expire(cx, owner);
                markers::move_out(cx, owner);
            }
            Event::Room(room, event) => rooms::follow(cx, room, event),
            Event::DomainChanged(domain)
                if cx.level() >= Level::PEP_DOMAIN_CLEANUP && !cx.is_local(domain) =>
            {
                subscriptions::forget_domain(cx, domain);
            }
            Event::DisplayNameChanged(user, old, new) => display_name::follow(cx, user, old, new),
            Event::InitialPresence(session) => send_subscribed_items(cx, session),
            Event::Interested(session, nodes) => send_last_items(cx, session, nodes),
            Event::RemoteInterested(owner, client, nodes) => {
                show_to_remote(cx, owner, client, nodes, config::SendLast::OnPresence);
            }
            Event::AccessAnnounced(user, Access::Granted(to)) => show_to_contact(cx, user, to),
            _ => {}
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Enable(true) if !store::is_on(cx) => Err(ConfigureError::Unknown),
            Command::Enable(is_on) => {
                cx.change_state(THIS, |it| it.is_on = is_on);
                Ok(())
            }
            Command::SetProfile(change) => profile::set(cx, &change),
        }
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, directory: Directory) {
        if directory != Directory::EMPTY {
            // Small items have no collection, but only such a record makes nodes replace the files
            // of their logs.
            let collection = directory
                .collection()
                .unwrap_or_else(|| store::new_collection(cx, Content::Items));
            store::append(cx, Change::EraseAll(collection));
        }
        subscriptions::forget(cx, user, &directory);
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        subscriptions::rename(cx, old, new);
    }

    fn features(router: &Router, entity: Entity<'_>) -> &'static [&'static str] {
        match entity {
            _ if !is_on(router) => &[],
            Entity::Room(_) | Entity::RoomService => &[VCARD],
            Entity::User(user) if router.is_anonymous(user) => &[],
            Entity::User(_) => discovery::FEATURES,
            Entity::Server(_) => discovery::DOMAIN_FEATURES,
        }
    }

    fn digest_configuration(state: &State, digest: &mut Digest) {
        if state.is_on {
            digest.add(&PUBSUB);
        }
    }

    fn collections(router: &Router, owners: &mut Owners) {
        owners.add_users(router, |it| {
            Some(directory(router, it).collection()?.number)
        });
        let cards = router.state(THIS).rooms.values();
        owners.numbers.extend(cards.map(|it| it.collection.number));
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        match fact {
            Fact::UsesCapabilities => is_on(router),
            Fact::AboutKeys(iq) => access::is_about_keys(iq),
            _ => false,
        }
    }

    fn describe(router: &Router, entity: Entity<'_>, info: &mut Info) {
        match entity {
            Entity::User(user) if is_on(router) && !router.is_anonymous(user) => {
                info.identities.push(("pubsub", "pep", None));
            }
            Entity::Room(room) => info.fields.extend(rooms::hash_field(router, room)),
            _ => {}
        }
    }

    fn room_iq(cx: &mut Effects<'_>, iq: RoomIq<'_>) -> Option<Result<Outcome, StanzaCondition>> {
        match iq.room {
            _ if !is_on(cx) || !matches!(&*iq.stanza.stanza_type()?, "get" | "set") => None,
            Some(room) => (iq.stanza.payload()?.1? == VCARD)
                .then(|| room.map(|(room, is_owner)| rooms::ask_room(cx, iq, room, is_owner))),
            None => rooms::ask_occupant(cx, iq).map(Ok),
        }
    }
}

/// Answers a request, if it is for this module.
fn dispatch(cx: &mut Effects<'_>, request: &Request<'_>) -> Option<Outcome> {
    let iq = request.iq;
    let answer = match iq.request {
        ("get", "vCard", VCARD) => {
            return Some(reading::begin(cx, from_user, iq.sender, iq.stanza));
        }
        ("set", "vCard", VCARD) => vcard::set(cx, request).map(Outcome::Result),
        ("get", "query", ns::DISCO_INFO | ns::DISCO_ITEMS) => {
            discovery::describe(cx, request)?.map(Outcome::Result)
        }
        (_, "pubsub", PUBSUB | OWNER) => serve(cx, request),
        _ => return None,
    };
    Some(answer.unwrap_or_else(|refusal| refusal.answer(cx.level(), iq.stanza)))
}

/// Serves a request of publish-subscribe.
fn serve(cx: &mut Effects<'_>, request: &Request<'_>) -> Result<Outcome, PepError> {
    let (kind, _, namespace) = request.iq.request;
    let action = request.action().ok_or(StanzaCondition::BadRequest)?;
    let name = action.value("node").unwrap_or_default();
    if request.is_of_owner() && bookmarks::is_node(&name) {
        bookmarks::adopt(cx, request.owner);
    }
    if namespace == OWNER || matches!(action.name, "publish" | "retract" | "create") {
        request.require_owner(cx)?;
    }
    let answer: Xml = match (namespace, kind, action.name) {
        (PUBSUB, "get", "subscriptions") => subscriptions::list_own(cx, request, &name),
        (PUBSUB, "get", "affiliations") => subscriptions::list_own_affiliations(cx, request, &name),
        (OWNER, "get", "default") => nodes::show_default(cx, &config::Config::for_node("")),
        (PUBSUB, _, "options" | "default") => return Err(PepError::NO_OPTIONS),
        (PUBSUB, "set", "create") if name.is_empty() => return Err(PepError::NO_INSTANT_NODES),
        _ if name.is_empty() => return Err(PepError::bad("nodeid-required")),
        (PUBSUB, "get", "items") => {
            return Ok(reading::begin(
                cx,
                from_user,
                request.iq.sender,
                request.iq.stanza,
            ));
        }
        (PUBSUB, "set", "publish") => publishing::publish(cx, request, &name, &action)?,
        (PUBSUB, "set", "retract") => publishing::retract(cx, request.owner, &name, &action)?,
        (PUBSUB, "set", "create") => nodes::create(cx, request, &name)?,
        (PUBSUB, "set", "subscribe") => subscriptions::subscribe(cx, request, &name, &action)?,
        (PUBSUB, "set", "unsubscribe") => subscriptions::unsubscribe(cx, request, &name, &action)?,
        (OWNER, "get", "configure") => nodes::show(cx, request.owner, &name)?,
        (OWNER, "set", "configure") => nodes::configure(cx, request.owner, &name, &action)?,
        (OWNER, "set", "purge") => nodes::purge(cx, request.owner, &name)?,
        (OWNER, "set", "delete") => nodes::delete(cx, request.owner, &name)?,
        (OWNER, "get", "subscriptions") => subscriptions::list(cx, request.owner, &name)?,
        (OWNER, "set", "subscriptions") => subscriptions::end(cx, request.owner, &name, &action)?,
        (OWNER, "get", "affiliations") => {
            subscriptions::list_affiliations(cx, request.owner, &name)?
        }
        (OWNER, "set", "affiliations") => {
            subscriptions::affiliate(cx, request.owner, &name, &action)?
        }
        _ => return Err(StanzaCondition::BadRequest.into()),
    };
    Ok(Outcome::Result(answer))
}

/// The directory of a user. One who does not exist has an empty one, so that no answer tells the
/// difference.
fn directory<'a>(router: &'a Router, user: BareJid<'_>) -> &'a Directory {
    static EMPTY: Directory = Directory::EMPTY;
    router.user_state(THIS, user).unwrap_or(&EMPTY)
}

fn existing<'a>(router: &'a Router, user: BareJid<'_>, name: &str) -> Result<&'a Node, PepError> {
    let node = directory(router, user).node(name);
    node.ok_or_else(|| StanzaCondition::ItemNotFound.into())
}

/// Changes a node, which is created with the defaults for its name if it does not exist.
fn change_node<T: Default>(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    name: &str,
    change: impl FnOnce(&mut Node) -> T,
) -> T {
    let level = cx.level();
    cx.change_user(THIS, user, |it| it.change(level, name, change))
        .unwrap_or_default()
}
