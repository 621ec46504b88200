//! What Jitsi Meet needs of its XMPP server. Without a [`Site`], the module does nothing and
//! announces nothing.
//!
//! A *conference* is a room of MUC, which jicofo, the *focus*, creates. This module sees each
//! stanza to such a room before `muc` does, which knows nothing of Jitsi. It also runs
//! *components*: addresses that take *commands* from participants, and send them *notices* in JSON.
//! A refused command changes nothing.
//!
//! This is a module because an external component could not decide who enters or change presences,
//! and would have to replicate its own state.
//!
//! | Module | Contents |
//! |---|---|
//! | `site` | the settings, and which domain has which service |
//! | `rules` | the settings and token claims for lobbies and display names |
//! | `options` | the settings for chat, claims and captions; what is not stored; direct messages |
//! | `state`, `records` | what is kept of conferences and participants, and its bounds |
//! | `notice` | notices and errors |
//! | `proxy` | requests to the focus |
//! | `join` | who may enter |
//! | `leave` | the answer to a program that leaves a room which it is not in |
//! | `rooms` | the other rules of rooms, and what follows from their events |
//! | `chat` | edits and deletions of messages |
//! | `lobby` | the lobby, also for guests who wait for a host |
//! | `auto_lobby` | lobbies that open without a moderator, and the tokens that bypass a lobby |
//! | `names` | display names that a token fixes |
//! | `breakout`, `listing` | breakout rooms, and the notice of who is in which |
//! | `promotions` | whom the focus may make a moderator |
//! | `permissions` | what moderators and owners of tokens may do |
//! | `metadata` | values that moderators set for all |
//! | `moderation` | who may switch on microphone and camera |
//! | `polls`, `speakers`, `files` | polls, speaking times, and the list of shared files |
//! | `overview` | what administrators see |

mod auto_lobby;
mod breakout;
mod chat;
mod files;
mod join;
mod leave;
mod listing;
mod lobby;
mod metadata;
mod moderation;
mod names;
mod notice;
mod options;
mod overview;
mod permissions;
mod polls;
mod promotions;
mod proxy;
mod records;
mod rooms;
pub mod rules;
mod site;
mod speakers;
mod state;

pub use self::options::{Options, options};
pub use self::overview::{Brewer, Member, Overview, brewers, conferences, site};
pub(super) use self::overview::{is_internal, programs};
use self::site::Service;
pub use self::site::{Command, Features, Site};
use self::state::{Conference, Conferences, Participant};
use super::disco::{features, identity};
use super::federation;
use super::muc::{self, Occupant, Role};
use crate::data_form::Field;
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{
    Entity, Envelope, Event, Fact, Info, Module, Outcome, OwnPresence, RenameObstacle,
};
use crate::ns;
use crate::router::{
    ConferenceClaims, ConfigureError, Digest, Effects, Level, Router, SessionId, Shared,
};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::{Xml, element};

/// The namespace of most of Jitsi's elements.
const NS: &str = "http://jitsi.org/jitmeet";
/// The answer to a command that is malformed, or that its sender may not give. Jitsi's clients wait
/// for none.
const REFUSED: StanzaCondition = StanzaCondition::ServiceUnavailable;

#[derive(Clone, Copy)]
pub(crate) struct Jitsi(());

const THIS: Jitsi = Jitsi(());

impl Module for Jitsi {
    const SINCE: Level = Level::JITSI;
    const HAS_BUDGET: bool = true;
    type State = Conferences;
    type User = ();
    type Session = Participant;
    type Command = Command;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        let site = cx.state(THIS).site.as_ref()?;
        if let Some(answer) = leave::answer(cx, site, envelope) {
            return Some(answer);
        }

        let stanza = envelope.stanza;
        let Some(service) = site.service_at(cx, envelope.domain) else {
            return site
                .confine(cx, envelope)
                .or_else(|| proxy::guard(cx, site, stanza))
                .or_else(|| options::filter_direct(cx, site, envelope));
        };
        // Only the rooms decide on an author who has not joined.
        if envelope.author.is_some() {
            let is_for_room = cx.room_service_at(envelope.domain).is_some();
            return (!is_for_room).then_some(Outcome::Error(REFUSED));
        }

        let site = site.clone();
        let (from, to) = stanza.parties()?;
        if !cx
            .room_service_at(&site.conferences)
            .is_some_and(|it| it.admits(&from))
        {
            return Some(Outcome::Error(StanzaCondition::Forbidden));
        }
        let request = Request {
            site: &site,
            sender: envelope.sender,
            from: &from,
            stanza,
        };
        proxy::guard(cx, &site, stanza).or_else(|| match (service, to.entity()) {
            (Service::Focus, None) => Some(proxy::pass(cx, &request, to.resource())),
            (Service::Conferences | Service::Lobby | Service::Breakout, Some(room)) => {
                rooms::intercept(cx, &request, service, room, to.resource())
            }
            (_, Some(_)) => Some(Outcome::Error(REFUSED)),
            (_, None) => serve(cx, &request, service),
        })
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Authorized(session, _) = event {
            rules::set_claims(cx, session, ConferenceClaims::default());
        }

        let Some(site) = cx.state(THIS).site.as_ref() else {
            return;
        };
        match event {
            Event::Authorized(session, claims) if site.has_participants_at(&claims.domain) => {
                permissions::take_token(cx, &site.clone(), session, claims);
                // The installation may have been set up at a lower level.
                rules::set_has_tokens(cx, true);
            }
            Event::Unavailable(session, None) => breakout::forget(cx, session),
            Event::Room(room, event) => rooms::follow(cx, &site.clone(), room, event),
            Event::Tick => breakout::tick(cx, &site.clone()),
            _ => {}
        }
    }

    fn return_error(cx: &mut Effects<'_>, error: &RoutedStanza) -> Option<bool> {
        proxy::return_error(cx, error)
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Set(site) => site::set(cx, site)?,
            Command::SetOptions(new) => {
                options::set(cx, new);
                return Ok(());
            }
        }
        // An open room service may have become one for conferences.
        if federation::was_enabled(cx) {
            federation::forget_removed(cx);
            cx.apply_federation_policy();
        }
        Ok(())
    }

    fn rename_obstacle(
        router: &Router,
        old: BareJid<'_>,
        new: BareJid<'_>,
    ) -> Option<RenameObstacle> {
        let accounts = &router.state(THIS).site.as_ref()?.accounts;
        let checks_new = router.level() >= Level::NAMES_IN_SETTINGS;
        accounts
            .iter()
            .any(|it| it == old.as_str() || checks_new && it == new.as_str())
            .then_some(RenameObstacle::Jitsi)
    }

    fn serves(state: &Conferences, domain: &str) -> bool {
        state
            .site
            .as_ref()
            .is_some_and(|site| site.below(domain).is_some_and(Service::is_component))
    }

    fn deadline(state: &Conferences) -> Option<u64> {
        state.next_due().map(|(time, _)| time)
    }

    fn room_fields(router: &Router, room: BareJid<'_>) -> Vec<Field> {
        rooms::fields(router, room)
    }

    fn own_presence(cx: &mut Effects<'_>, presence: &OwnPresence<'_>) -> Option<Xml> {
        let site: Shared<Site> = cx.state(THIS).site.clone()?;
        if presence.is_joining && site.is_conference(cx, presence.room) {
            rooms::begin(cx, &site, presence.room);
            // The client takes `startMuted` as its policy only before it has joined.
            metadata::send(cx, &site, presence.room, Some(presence.nick));
        }
        conference(cx, presence.room)?;
        permissions::announce(cx, &site, presence)
    }

    fn digest_configuration(state: &Conferences, digest: &mut Digest) {
        state.rules.digest_configuration(digest);
        state.site.iter().for_each(|site| digest.add(site));
        if *state.options != Options::default() {
            digest.add(&*state.options);
        }
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        match (fact, site(router)) {
            (Fact::Conferences(domain), Some(site)) => {
                site.breweries == domain || site.service_at(router, domain).is_some()
            }
            (Fact::HidesClaims(domain), Some(site)) => {
                !options(router).shows_claims(router.level())
                    && site.service_at(router, domain).is_some()
            }
            (Fact::Unstored(user, peer), Some(site)) => {
                options::is_unstored(router, site, user, peer)
            }
            _ => false,
        }
    }

    fn describe(router: &Router, entity: Entity<'_>, info: &mut Info) {
        if let Some(site) = site(router).filter(|it| entity == Entity::Server(&it.domain)) {
            let component = |(kind, jid)| ("component", kind, Some(jid));
            info.identities.extend(site.identities().map(component));
        }
    }
}

/// A stanza to one of Jitsi's services.
struct Request<'a> {
    site: &'a Site,
    sender: SessionId,
    /// The real JID of the sender.
    from: &'a Jid,
    stanza: &'a RoutedStanza,
}

/// Where somebody is.
struct Seat {
    /// A conference or a breakout room.
    room: Jid,
    nick: String,
    is_moderator: bool,
}

impl Seat {
    fn room(&self) -> Result<BareJid<'_>, StanzaCondition> {
        self.room.entity().ok_or(REFUSED)
    }

    fn occupant<'a>(&self, router: &'a Router) -> Option<&'a Occupant> {
        muc::find_occupant(router, self.room.entity()?, &self.nick)
    }
}

impl Request<'_> {
    /// The seat of the sender in the room with this JID. Most commands name no room: a client is in
    /// only one.
    fn seat(&self, router: &Router, named: Option<&str>) -> Result<Seat, StanzaCondition> {
        let is_meant = |room: BareJid<'_>| {
            conference(router, room).is_some()
                && named.is_none_or(|it| it.eq_ignore_ascii_case(room.as_str()))
        };
        let (room, nick) = muc::places(router, self.from)
            .find(|(room, _)| is_meant(*room))
            .ok_or(REFUSED)?;
        let is_moderator =
            muc::find_occupant(router, room, nick).is_some_and(|it| it.role == Role::Moderator);
        Ok(Seat {
            room: room.to_jid(),
            nick: nick.clone(),
            is_moderator,
        })
    }

    /// The seat of the sender, for a command of moderators.
    fn moderator(&self, router: &Router, named: Option<&str>) -> Result<Seat, StanzaCondition> {
        self.seat(router, named)
            .and_then(|seat| seat.is_moderator.then_some(seat).ok_or(REFUSED))
    }

    /// The seat of the sender, for a command of moderators that is not for breakout rooms.
    fn moderator_of_main_room(&self, router: &Router) -> Result<Seat, StanzaCondition> {
        let seat = self.moderator(router, None)?;
        (main_room(router, seat.room()?) == seat.room)
            .then_some(seat)
            .ok_or(REFUSED)
    }

    /// The child of the stanza that has this name, in any namespace: some clients write none.
    fn child(&self, name: &str) -> Result<crate::tag::Child<'_>, StanzaCondition> {
        self.stanza
            .children()
            .find(|it| it.name == name)
            .ok_or(REFUSED)
    }
}

/// Handles a stanza to the domain of a service itself. `None` leaves it to `muc`.
fn serve(cx: &mut Effects<'_>, request: &Request<'_>, service: Service) -> Option<Outcome> {
    let stanza = request.stanza;
    if stanza.kind != Kind::Message || !stanza.answerable {
        return describe(stanza, service);
    }
    let done = match service {
        Service::Conferences | Service::Lobby | Service::Focus => return None,
        Service::Breakout => breakout::command(cx, request),
        Service::Metadata => metadata::command(cx, request),
        Service::Moderation => moderation::command(cx, request),
        Service::End => rooms::end(cx, request),
        Service::Polls => polls::command(cx, request),
        Service::Speakers => speakers::command(cx, request),
        Service::Files => files::command(cx, request),
    };
    Some(done.map_or_else(Outcome::Error, |()| Outcome::Handled))
}

/// Answers service discovery. Clients ask the services with rooms about the node that is named like
/// their identity.
fn describe(stanza: &RoutedStanza, service: Service) -> Option<Outcome> {
    let is_discovery = stanza.stanza_type().as_deref() == Some("get")
        && stanza
            .payload()
            .is_some_and(|(_, it)| it.as_deref() == Some(ns::DISCO_INFO));
    let node = stanza.payload_attribute("node");
    let is_ours = service.is_component() || node.is_some() && node.as_deref() == service.identity();
    if !is_discovery || !is_ours {
        return is_ours.then_some(Outcome::Error(REFUSED));
    }
    let rename = (service == Service::Breakout).then_some(breakout::RENAME);
    let content = [
        identity("component", service.identity()?, None),
        features([ns::DISCO_INFO].into_iter().chain(rename)),
    ];
    Some(Outcome::Result(
        element("query")
            .ns(ns::DISCO_INFO)
            .attr_if("node", node)
            .children(content),
    ))
}

/// What is kept of a conference or a breakout room.
fn conference<'a>(router: &'a Router, room: BareJid<'_>) -> Option<&'a Conference> {
    router.state(THIS).get(room)
}

/// Changes that, if it exists.
fn change<T>(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    change: impl FnOnce(&mut Conference) -> T,
) -> Option<T> {
    cx.change_state(THIS, |all| all.change(room, change))
}

/// The conference to which a lobby or a breakout room belongs; for any other room, itself.
fn main_room(router: &Router, room: BareJid<'_>) -> Jid {
    router
        .state(THIS)
        .parents
        .get(room.as_str())
        .cloned()
        .unwrap_or_else(|| room.to_jid())
}
