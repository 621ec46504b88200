//! What the occupants of a room are told, and who is removed.
//!
//! Everybody gets the same event as one stanza, of which there are at most three forms: one with
//! the real address of its occupant, one without, and the occupant's own with the code 110.
//!
//! An occupant whose queue has no space leaves the room with the code 333. The presence that tells
//! it so uses the space that queues reserve for replies.

use super::blocking::is_blocked_by;
use super::departures::remove_full;
use super::extension::{RoomEvent, emit};
use super::occupant_ids::occupant_id;
use super::presence::change_occupant;
use super::remote::is_remote;
use super::shared_nicks::Recipient;
use super::shares;
use super::stored_history::hold_or_send;
use super::{Affiliation, Occupant, Role, Room, THIS, find_occupant, find_room, room_history};
use crate::jid::{BareJid, Jid};
use crate::module::OwnPresence;
use crate::modules::reach;
use crate::ns;
use crate::router::{Effects, Level, Position, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::text::escape;
use crate::xml::{Xml, element};

/// The most forms of one event.
const MAX_FORMS: u32 = 3;

/// Who gets a notice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Audience {
    /// Everybody in the room.
    All,
    /// Only the occupant itself.
    Itself,
    /// Everybody but the occupant.
    Others,
}

/// The presence of an occupant, with what the room says of it (XEP-0045, 7.2.2).
pub(super) struct Notice<'a> {
    pub(super) nick: &'a str,
    pub(super) address: &'a Jid,
    pub(super) affiliation: Affiliation,
    pub(super) role: Role,
    pub(super) audience: Audience,
    /// From the address in the room, and to nobody.
    pub(super) presence: &'a RoutedStanza,
    /// The nick that the occupant has from now on.
    pub(super) new_nick: Option<&'a str>,
    /// The nick of who caused the change.
    pub(super) actor: &'a str,
    pub(super) reason: &'a str,
    /// The element that says that the room ends.
    pub(super) ending: Option<&'a Xml>,
    /// Status codes for everybody.
    pub(super) codes: &'a [u16],
    /// Status codes for the occupant itself, beside 110.
    pub(super) own_codes: &'a [u16],
    /// Whether the notice ends the introduction of a newcomer.
    pub(super) is_joining: bool,
}

impl<'a> Notice<'a> {
    /// The present state of an occupant.
    pub(super) fn of(nick: &'a str, occupant: &'a Occupant, affiliation: Affiliation) -> Self {
        Self {
            nick,
            address: &occupant.address,
            affiliation,
            role: occupant.role,
            audience: match occupant.shown {
                true => Audience::All,
                false => Audience::Itself,
            },
            presence: &occupant.presence,
            new_nick: None,
            actor: "",
            reason: "",
            ending: None,
            codes: &[],
            own_codes: &[],
            is_joining: false,
        }
    }

    /// The presence for one of its recipients.
    pub(super) fn seen(&self, with_address: bool, own: bool) -> RoutedStanza {
        self.seen_with(with_address, own, Xml::default())
    }

    fn seen_with(&self, with_address: bool, own: bool, added: Xml) -> RoutedStanza {
        let item = element("item")
            .attr("affiliation", self.affiliation.as_str())
            .attr("role", self.role.as_str())
            .attr_if("jid", with_address.then_some(self.address))
            .attr_if("nick", self.new_nick);
        let actor =
            (!self.actor.is_empty()).then(|| element("actor").attr("nick", self.actor).empty());
        let reason = (!self.reason.is_empty()).then(|| element("reason").text(self.reason));
        let own_codes = [110].iter().chain(self.own_codes).filter(|_| own);
        let content = [
            item.children(actor.into_iter().chain(reason)),
            self.ending.cloned().unwrap_or_default(),
            statuses(own_codes.chain(self.codes)),
        ];
        self.presence.with(
            None,
            &(element("x").ns(ns::MUC_USER).children(content) + added),
        )
    }
}

/// The presence that says that nobody is at this address in a room.
pub(super) fn absent(address: &str, codes: &[u16]) -> RoutedStanza {
    let item = element("item")
        .attr("affiliation", "none")
        .attr("role", "none");
    let x = element("x")
        .ns(ns::MUC_USER)
        .children([item.empty(), statuses(codes)]);
    RoutedStanza::made(
        Kind::Presence,
        &[("from", address), ("type", "unavailable")],
        &x,
    )
}

/// Whether an occupant's own presence has its real address even if the room hides those of others.
pub(super) fn sees_own_address(router: &Router) -> bool {
    router.level() >= Level::OWN_REAL_JID
}

/// One element for each status code.
pub(super) fn statuses<'a>(codes: impl IntoIterator<Item = &'a u16>) -> Xml {
    codes
        .into_iter()
        .map(|code| element("status").attr("code", code).empty())
        .collect()
}

/// Queues a stanza for a recipient. Clients and remote users share it by its `position`. Returns
/// false if there is no space for it.
pub(super) fn broadcast(
    cx: &mut Effects<'_>,
    to: Recipient<'_>,
    stanza: &RoutedStanza,
    position: Position,
) -> bool {
    // A domain was just closed, and the sweep has not removed this occupant yet.
    if reach::is_changing(cx)
        && let Some(from) = stanza.from()
        && reach::separates(cx, to.address.as_str(), &from)
    {
        return true;
    }

    match to.session {
        Some(session) => is_blocked_by(cx, to, stanza) || cx.broadcast(session, stanza, position),
        None if is_remote(cx, to.address) => cx.broadcast_to_route(to.address, stanza, position),
        None => cx.broadcast_to_bridge(to.address, stanza),
    }
}

/// Tells a newcomer who is in the room. Returns false if there is no space for it.
pub(super) fn send_presence_of(
    cx: &mut Effects<'_>,
    newcomer: Recipient<'_>,
    occupant: &Occupant,
    with_address: bool,
) -> bool {
    let make = || present_state(occupant, with_address);
    let position = occupant.introduction.position_of(with_address);
    let text = cx.queued_presence(position).unwrap_or_else(make);
    broadcast(cx, newcomer, &text, position)
}

/// What others see of [`Notice::of`]. A newcomer needs it for each occupant, so it is joined in one
/// step instead of element by element.
pub(super) fn present_state(occupant: &Occupant, with_address: bool) -> RoutedStanza {
    let (jid, address) = if with_address {
        ("' jid='", occupant.address.as_str())
    } else {
        ("", "")
    };
    let x = Xml::joined(&[
        "<x xmlns='",
        ns::MUC_USER,
        "'><item affiliation='",
        occupant.introduction.affiliation.as_str(),
        "' role='",
        occupant.role.as_str(),
        jid,
        &escape(address),
        "'></item></x>",
    ]);
    occupant.presence.with(None, &x)
}

/// Tells an occupant for the last time, for which there is more space.
pub(super) fn send_final_to_all(cx: &mut Effects<'_>, occupant: &Occupant, stanza: &RoutedStanza) {
    for to in occupant.recipients() {
        send_final(cx, to, stanza);
    }
}

/// Like [`send_final_to_all`], for one of the clients that share an occupant's nick.
pub(super) fn send_final(cx: &mut Effects<'_>, to: Recipient<'_>, stanza: &RoutedStanza) {
    match to.session {
        // A presence is the occupant's own, which it must get whatever it has blocked.
        Some(_) if stanza.kind != Kind::Presence && is_blocked_by(cx, to, stanza) => {}
        Some(session) => {
            cx.send(session, stanza.clone());
        }
        None => {
            let to = to.address.as_str();
            crate::modules::presence::send_unless_blocked(cx, to, &stanza.with(Some(to), ""));
        }
    }
}

/// Tells everybody the presence of an occupant. Returns the real addresses of those who have no
/// space for it.
pub(super) fn broadcast_presence(cx: &mut Effects<'_>, room: BareJid<'_>, nick: &str) -> Vec<Jid> {
    let Some(occupant) = find_occupant(cx, room, nick).cloned() else {
        return Vec::new();
    };
    let affiliation = occupant.affiliation(cx, room);
    broadcast_notice(cx, room, &Notice::of(nick, &occupant, affiliation))
}

/// Tells a notice to its audience. Returns the real addresses of those who have no space for it.
pub(super) fn broadcast_notice(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    notice: &Notice<'_>,
) -> Vec<Jid> {
    let mut hidden = None;
    let mut open = None;
    let sees_own = sees_own_address(cx);
    let is_leaving = notice.role == Role::None || notice.new_nick.is_some();
    let mut added = match is_leaving {
        true => Xml::default(),
        false => cx.own_presence(&OwnPresence {
            room,
            nick: notice.nick,
            is_joining: notice.is_joining,
            actor: notice.actor,
        }),
    };
    broadcast_each(cx, room, |room, nick, occupant| {
        let own = nick == notice.nick;
        match notice.audience {
            Audience::Itself if !own => return None,
            Audience::Others if own => return None,
            Audience::All | Audience::Itself | Audience::Others => {}
        }
        let with_address = room.shows_addresses_to(occupant.role);
        if own {
            return Some((
                2,
                notice.seen_with(with_address || sees_own, true, std::mem::take(&mut added)),
            ));
        }
        if !room.shows_to(occupant.role, notice.affiliation, is_leaving) {
            return None;
        }
        let (number, form) = match with_address {
            true => (1, &mut open),
            false => (0, &mut hidden),
        };
        let form = form.get_or_insert_with(|| notice.seen(with_address, false));
        Some((number, form.clone()))
    })
}

/// Tells each occupant what `choose` returns for it, if anything: one of several texts, with its
/// number below [`MAX_FORMS`]. Returns the real addresses of those who have no space for it.
pub(super) fn broadcast_each(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    choose: impl FnMut(&Room, &str, &Occupant) -> Option<(u32, RoutedStanza)>,
) -> Vec<Jid> {
    broadcast_filtered(cx, room, false, choose)
}

/// Like [`broadcast_each`], but can leave out sleeping phones.
pub(super) fn broadcast_filtered(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    skips_sleepers: bool,
    mut choose: impl FnMut(&Room, &str, &Occupant) -> Option<(u32, RoutedStanza)>,
) -> Vec<Jid> {
    let name = room;
    let Some(room) = cx.state(THIS).handle(name) else {
        return Vec::new();
    };
    let has_newcomers = room_history::newcomers(cx, name).next().is_some();
    let mut full = Vec::new();
    let (index, first) = cx.reserve(MAX_FORMS);
    for (nick, occupant) in room.occupants.iter() {
        let Some((number, stanza)) = choose(&room, nick, occupant) else {
            continue;
        };

        for to in occupant.recipients() {
            if skips_sleepers && to.session.is_some_and(|it| cx.is_asleep(it)) {
                continue;
            }
            let position = (index, first + number);
            let fits = match has_newcomers && stanza.kind == Kind::Message {
                true => hold_or_send(cx, name, to, &stanza, position),
                false => broadcast(cx, to, &stanza, position),
            };
            if !fits {
                full.push(to.address.clone());
            }
        }
    }

    full
}

/// Tells all occupants the present state of one of them. If its role is one whose presences others
/// do not get, they see it leave.
pub(super) fn broadcast_occupant(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    nick: &str,
    (actor, reason): (&str, &str),
) {
    let Some(found) = find_room(cx, room) else {
        return;
    };
    let Some(mut occupant) = found.occupants.get(nick).cloned() else {
        return;
    };
    let shows = found.settings.shows(occupant.role);
    let was_shown = occupant.shown;
    let affiliation = occupant.affiliation(cx, room);
    let mut full = Vec::new();
    if shows != was_shown {
        occupant.shown = shows;
        change_occupant(cx, room, nick, |occupant| occupant.shown = shows);
    }
    if was_shown && !shows {
        let from = format!("{room}/{nick}");
        let attributes = [("from", from.as_str()), ("type", "unavailable")];
        let id = occupant_id(cx, room, occupant.address.bare_str());
        let gone = RoutedStanza::made(Kind::Presence, &attributes, &id);
        let notice = Notice {
            role: Role::None,
            audience: Audience::Others,
            presence: &gone,
            ..Notice::of(nick, &occupant, affiliation)
        };
        full = broadcast_notice(cx, room, &notice);
    }
    let notice = Notice {
        actor,
        reason,
        ..Notice::of(nick, &occupant, affiliation)
    };
    full.extend(broadcast_notice(cx, room, &notice));
    emit(cx, room, RoomEvent::Changed(nick));
    remove_full(cx, room, full);
}

/// Puts an occupant into a room without a word.
pub(super) fn put_occupant(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    nick: &str,
    occupant: Occupant,
) {
    cx.change_state(THIS, |rooms| rooms.put_place(&occupant.address, room, nick));
    shares::change_seat(cx, room, nick, |room| room.occupants.insert(nick, occupant));
}
