//! The lobby: an isolated room in which newcomers wait until a moderator admits them. It exists
//! while the conference is members-only.
//!
//! With `wait_for_host`, the server opens it by itself for guests who come before any host, and
//! closes it when one has come.

use serde::Serialize;

use super::notice::{Rejection, json_message};
use super::state::{display_name, uuid};
use super::{NS, Request, Site, THIS, breakout, change, conference, join, metadata, rooms};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::Outcome;
use crate::modules::muc::{self, Affiliation, Occupant, Traits};
use crate::ns;
use crate::router::Effects;
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::Child;
use crate::xml::{Xml, element};

/// What a conference is told of its lobby.
#[derive(Serialize)]
struct Report<T> {
    event: &'static str,
    value: T,
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
}

/// The error that sends a newcomer to the lobby.
pub(super) fn refusal(lobby: &Jid, awaits_host: bool) -> Rejection {
    let mut refusal = Rejection::from(StanzaCondition::RegistrationRequired);
    let reason = awaits_host.then(|| element("waiting-for-host").ns(NS).empty());
    refusal.inside = reason.unwrap_or_default() + element("lobbyroom").ns(NS).text(lobby);
    // Older clients read only this one.
    refusal.beside = element("lobbyroom").text(lobby);
    refusal
}

/// The error for a newcomer of whom moderators could not tell who it is.
pub(super) fn name_required() -> Rejection {
    let mut refusal = Rejection::from(StanzaCondition::NotAcceptable);
    refusal.inside = element("displayname-required")
        .ns(NS)
        .attr("lobby", true)
        .empty();
    refusal
}

/// Opens the lobby for a guest who has come before any host, and returns the error that sends it
/// there.
pub(super) fn wait_for_host(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>) -> Rejection {
    if muc::find_room(cx, room).is_none() {
        return join::missing();
    }
    rooms::begin(cx, site, room);
    if lobby_of(cx, room).is_none() && open(cx, site, room) {
        change(cx, room, |it| it.head.awaits_host = true);
        muc::configure(cx, room, |it| it.members_only = true);
        breakout::settle(cx, site, room);
    }
    lobby_of(cx, room).map_or_else(
        || StanzaCondition::ResourceConstraint.into(),
        |it| refusal(&it, true),
    )
}

pub(super) fn host_arrived(cx: &mut Effects<'_>, room: BareJid<'_>) {
    let awaited = change(cx, room, |it| {
        it.head.had_host = true;
        std::mem::take(&mut it.head.awaits_host)
    });
    if awaited == Some(true) {
        muc::configure(cx, room, |it| it.members_only = false);
    }
}

/// Opens or closes the lobby of a conference that has new settings.
pub(super) fn configured(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>, actor: &str) {
    let is_closed = muc::find_room(cx, room).is_some_and(|it| it.settings.members_only);
    let by_focus = muc::find_occupant(cx, room, actor).is_some_and(|it| site.is_focus(&it.address));
    match lobby_of(cx, room).as_ref().and_then(Jid::entity) {
        None if is_closed && site.features.lobby && !by_focus && open(cx, site, room) => {}
        Some(lobby) if !is_closed => rooms::destroy(cx, lobby, Some(room), "Lobby room closed."),
        _ => return,
    }
    report(
        cx,
        room,
        actor,
        Report {
            event: "LOBBY-ENABLED",
            value: is_closed,
            name: None,
        },
    );
}

/// Forgets a lobby whose room has ended.
pub(super) fn ended(cx: &mut Effects<'_>, site: &Site, main: BareJid<'_>, lobby: BareJid<'_>) {
    if lobby_of(cx, main).is_some_and(|it| it.as_str() == lobby.as_str()) {
        cx.change_state(THIS, |all| all.parents.remove(lobby.as_str()));
        change(cx, main, |it| it.head.lobby = None);
        metadata::set(cx, site, main, "lobbyEnabled", "false");
    }
}

/// Admits those in the lobby whom a moderator invites, however many they are. The moderator may be
/// in a breakout room. `None` if the message invites nobody who waits.
pub(super) fn admit(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    room: BareJid<'_>,
) -> Option<Outcome> {
    let lobby = lobby_of(cx, room)
        .filter(|_| muc::affiliation_of(cx, room, request.from.bare_str()) >= Affiliation::Admin)?;
    let lobby = lobby.entity()?;
    let x = request
        .stanza
        .children()
        .find(|it| it.is("x", ns::MUC_USER))?;
    let invited = x
        .children()
        .filter(|it| it.name == "invite")
        .filter_map(|it| Jid::from_normalized(&it.value("to")?).ok());
    let invited: std::collections::BTreeSet<Jid> = invited
        .filter(|it| muc::nick_of(cx, it, lobby).is_some())
        .collect();
    invited.first()?;
    let actor = muc::nick_of(cx, request.from, room)
        .unwrap_or_default()
        .to_owned();
    let payload = element("x").ns(ns::MUC_USER).child(
        element("invite")
            .attr("from", request.from)
            .child(element("reason").empty()),
    );
    let invitation = RoutedStanza::made(Kind::Message, &[("from", room.as_str())], &payload);
    for address in invited {
        let Some(nick) = muc::nick_of(cx, &address, lobby).map(str::to_owned) else {
            continue;
        };
        if !make_member(cx, room, &address) {
            return Some(Outcome::Error(StanzaCondition::ResourceConstraint));
        }
        muc::send_to_one(cx, lobby, &nick, &invitation);
        let name = muc::find_occupant(cx, lobby, &nick).and_then(display_name);
        report(
            cx,
            room,
            &actor,
            Report {
                event: "LOBBY-ACCESS-GRANTED",
                value: format!("{lobby}/{nick}"),
                name,
            },
        );
    }
    Some(Outcome::Handled)
}

/// Tells a conference that the moderator with this nick in the lobby has kicked somebody there.
pub(super) fn denied(
    cx: &mut Effects<'_>,
    (main, lobby): (BareJid<'_>, BareJid<'_>),
    actor: &str,
    (nick, occupant): (&str, &Occupant),
) {
    let actor =
        muc::find_occupant(cx, lobby, actor).and_then(|it| muc::nick_of(cx, &it.address, main));
    let actor = actor.unwrap_or_default().to_owned();
    report(
        cx,
        main,
        &actor,
        Report {
            event: "LOBBY-ACCESS-DENIED",
            value: format!("{lobby}/{nick}"),
            name: display_name(occupant),
        },
    );
}

/// Handles the request by which a moderator makes all participants members before it opens the
/// lobby, if they are too many for `muc`. Nobody is told: that would be a presence of each for
/// each, and changes no role.
pub(super) fn make_members(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    room: BareJid<'_>,
    items: &[Child<'_>],
) -> Option<Outcome> {
    let address = |item: &Child<'_>| {
        let address = muc::bare_address(&item.value("jid")?)
            .filter(|_| item.value("affiliation").as_deref() == Some("member"))?;
        matches!(
            muc::affiliation_of(cx, room, address.as_str()),
            Affiliation::None | Affiliation::Member
        )
        .then_some(address)
    };
    let addresses: Vec<Jid> = items.iter().map(address).collect::<Option<_>>()?;
    if muc::affiliation_of(cx, room, request.from.bare_str()) < Affiliation::Admin {
        return Some(Outcome::Error(StanzaCondition::Forbidden));
    }
    let fits = addresses.iter().all(|it| make_member(cx, room, it));
    Some(if fits {
        Outcome::Result(Xml::default())
    } else {
        Outcome::Error(StanzaCondition::ResourceConstraint)
    })
}

pub(super) fn lobby_of(cx: &Effects<'_>, room: BareJid<'_>) -> Option<Jid> {
    conference(cx, room)?.head.lobby.clone()
}

/// Returns whether there was space for the room.
pub(super) fn open(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>) -> bool {
    let traits = Traits {
        parent: Some(room.to_jid()),
        isolated: true,
        pinned: true,
    };
    // Conferences of different tenants can have the same localpart.
    let names = [room.local().to_owned(), uuid(cx, site)];
    let mut jids = names
        .iter()
        .filter_map(|it| Jid::from_normalized(&format!("{it}@{}", site.lobbies())).ok());
    let Some(lobby) = jids.find(|it| {
        it.entity()
            .is_some_and(|it| muc::create(cx, it, traits.clone()).is_ok())
    }) else {
        return false;
    };
    keep_attendees(cx, room);
    cx.change_state(THIS, |all| {
        all.parents.insert(lobby.as_str(), room.to_jid())
    });
    change(cx, room, |it| it.head.lobby = Some(lobby));
    metadata::set(cx, site, room, "lobbyEnabled", "true");
    true
}

/// Makes all attendees members. Those who have entered since a moderator did that, or are in
/// breakout rooms, would be locked out.
pub(super) fn keep_attendees(cx: &mut Effects<'_>, room: BareJid<'_>) {
    let attendees = conference(cx, room)
        .into_iter()
        .flat_map(|it| it.attendees.values());
    let present = breakout::occupants(cx, room).map(|(.., it)| it.address.clone());
    let moving = attendees
        .filter(|_| conference(cx, room).is_some_and(|it| !it.breakouts.is_empty()))
        .filter_map(|it| cx.jid_of(*it));
    for address in present.chain(moving).collect::<Vec<_>>() {
        make_member(cx, room, &address);
    }
}

/// Returns whether there was space.
fn make_member(cx: &mut Effects<'_>, room: BareJid<'_>, address: &Jid) -> bool {
    muc::affiliation_of(cx, room, address.bare_str()) != Affiliation::None
        || muc::affiliate(cx, room, address.bare_str(), Affiliation::Member)
}

/// Tells a conference, in the name of the occupant with this nick, if there is one.
fn report(cx: &mut Effects<'_>, room: BareJid<'_>, actor: &str, report: Report<impl Serialize>) {
    if !actor.is_empty() {
        let attributes = [("from", &*format!("{room}/{actor}")), ("type", "groupchat")];
        let message = RoutedStanza::made(
            Kind::Message,
            &attributes,
            &json_message("lobby-notify", None, report),
        );
        muc::send_to_each(cx, room, &message, |_, _| true);
    }
}
