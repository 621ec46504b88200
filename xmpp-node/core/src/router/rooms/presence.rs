//! Occupants enter, leave, and change their presence or nick (XEP-0045, 7.1, 7.2, 7.6, 7.7 and 7.14).
//!
//! A user who enters under the nick that another client of the same user has gets that nick if the other client only
//! waits to be resumed. If it is connected, the new client gets a nick with a number, and the code 210.

use std::collections::BTreeMap;

use super::departures::{Departure, farewell};
use super::history::Wanted;
use super::room::{Introduction, Occupant};
use super::telling::Notice;
use super::{Outcome, ROOMS, ROOMS_OF_ONE, ROOMS_OF_TEMPORARY, Visit};
use crate::error::StanzaCondition;
use crate::jid::MAX_PART_BYTES;
use crate::ns;
use crate::router::contacts::presence::PRESENCE_BYTES;
use crate::router::{Affiliation, Checksummed, Context, Role, Room, Router, Session};
use crate::stanza::{Kind, Routed};
use crate::tag::Child;

/// The highest number behind a nick.
const SAME_NICKS: usize = 9;

/// Whether only the server may write this child of a stanza. An id comes from the room, or from the account of the recipient
/// (XEP-0359, 3).
pub(super) fn is_ours(child: &Child<'_>) -> bool {
    matches!(
        child.namespace(),
        Some(ns::MUC | ns::MUC_USER | ns::OCCUPANT_ID | ns::STANZA_ID)
    )
}

impl Router {
    /// Handles a presence that is sent to a room.
    pub(super) fn presence_to_room(
        &mut self,
        visit: &Visit<'_>,
        context: &mut Context<'_>,
    ) -> Result<Outcome, StanzaCondition> {
        let present = self.rooms.nick(&visit.from, visit.room).map(str::to_owned);
        match (visit.stanza.stanza_type().as_deref(), present) {
            (Some("unavailable"), Some(nick)) => {
                let departure = Departure {
                    nick,
                    said: farewell(Some(visit.stanza)),
                    ..Departure::default()
                };
                self.remove_occupants(visit.room, vec![departure], context);
                Ok(Outcome::Done)
            }
            (Some("unavailable" | "error"), _) => Ok(Outcome::Discarded),
            (Some(_), _) => Err(StanzaCondition::ServiceUnavailable),
            (None, present) => {
                let nick = visit.nick.ok_or(StanzaCondition::JidMalformed)?;
                if visit.stanza.bytes.len() > PRESENCE_BYTES {
                    return Err(StanzaCondition::NotAcceptable);
                }
                match present {
                    None => self.enter(visit, nick, context)?,
                    Some(same) if same == nick => self.update(visit, nick, context)?,
                    Some(old) => self.rename(visit, &old, nick, context)?,
                }
                Ok(Outcome::Done)
            }
        }
    }

    /// Lets somebody into a room, which is created if it does not exist.
    fn enter(
        &mut self,
        visit: &Visit<'_>,
        wanted: &str,
        context: &mut Context<'_>,
    ) -> Result<(), StanzaCondition> {
        let mut children = visit.stanza.children();
        // Without this element, the client believes that it is in the room.
        let x = children.find(|child| child.is("x", ns::MUC));
        let x = x.ok_or(StanzaCondition::ItemNotFound)?;
        let bare = visit.bare();
        let elsewhere = self.rooms.places.get(&visit.from).map_or(0, BTreeMap::len);
        let most = match self.is_temporary(visit.sender) {
            true => ROOMS_OF_TEMPORARY,
            false => ROOMS_OF_ONE,
        };
        if self.is_full() || elsewhere >= most && !self.rooms.owns_all(bare) {
            return Err(StanzaCondition::ResourceConstraint);
        }
        let affiliation = self.rooms.affiliation(visit.room, bare);
        let found = self.rooms.map.get(visit.room);
        let created = found.is_none();
        let nick = match found {
            Some(room) => {
                room.admits(affiliation, x.text_of("password").as_deref())?;
                self.free_nick(visit, wanted, context)?
            }
            None => {
                self.create_room(visit, context)?;
                wanted.to_owned()
            }
        };
        let affiliation = self.rooms.affiliation(visit.room, bare);
        let settings = self.rooms.map.get(visit.room).map(|room| &room.settings);
        let settings = settings.cloned().unwrap_or_default();
        let client = self
            .sessions
            .get(&visit.sender)
            .is_some_and(Session::is_client);
        let role = affiliation.first_role(settings.moderated);
        let occupant = Occupant {
            address: visit.from.clone(),
            session: client.then_some(visit.sender),
            role,
            shown: settings.shows(role),
            presence: self.presence_in_room(visit, &nick),
            introduction: introduction(affiliation, context),
        };
        self.put_occupant(visit.room, &nick, occupant);
        let codes = [
            (settings.shows_addresses, 100),
            (settings.logged, 170),
            (created, 201),
            (nick != wanted, 210),
        ];
        let codes = codes.into_iter().filter(|(applies, _)| *applies);
        let codes: Vec<u16> = codes.map(|(_, code)| code).collect();
        let wanted = Wanted::read(&x, context.stamp);
        self.introduce(visit.room, &nick, &codes, &wanted, context);
        Ok(())
    }

    fn create_room(
        &mut self,
        visit: &Visit<'_>,
        context: &Context<'_>,
    ) -> Result<(), StanzaCondition> {
        if !self.rooms.may_create(visit.bare()) {
            return Err(StanzaCondition::NotAllowed);
        }
        if self.rooms.map.len() >= ROOMS {
            return Err(StanzaCondition::ResourceConstraint);
        }
        let room = Room {
            locked: true,
            created: context.stamp,
            ..Room::default()
        };
        self.kept_bytes += room.bytes();
        self.rooms.map.insert(visit.room.to_owned(), room.into());
        self.affiliate(visit.room, visit.bare(), Affiliation::Owner);
        Ok(())
    }

    /// The nick that a newcomer gets: the wanted one, or one with a number if another client of the same user has it.
    fn free_nick(
        &mut self,
        visit: &Visit<'_>,
        wanted: &str,
        context: &mut Context<'_>,
    ) -> Result<String, StanzaCondition> {
        let found = self.rooms.map.get(visit.room);
        if found.is_some_and(|room| room.keeps_nick_from(wanted, visit.bare())) {
            return Err(StanzaCondition::Conflict);
        }
        let Some((room, holder)) = found.and_then(|room| Some((room, room.occupants.get(wanted)?)))
        else {
            return Ok(wanted.to_owned());
        };
        if holder.address.bare_str() != visit.bare() {
            return Err(StanzaCondition::Conflict);
        }
        let session = holder.session.and_then(|id| self.sessions.get(&id));
        if session.is_some_and(|session| session.attached.is_none()) {
            self.replace_occupant(visit.room, wanted, context);
            return Ok(wanted.to_owned());
        }
        let mut others = (2..=SAME_NICKS).map(|number| format!("{wanted} {number}"));
        let free = |nick: &String| {
            let taken = room.occupants.contains_key(nick);
            nick.len() <= MAX_PART_BYTES && !taken && !room.keeps_nick_from(nick, visit.bare())
        };
        others.find(free).ok_or(StanzaCondition::Conflict)
    }

    /// Takes an occupant out of a room whose place another client of the same user gets. Only the old client is told.
    fn replace_occupant(&mut self, room: &str, nick: &str, context: &mut Context<'_>) {
        let Some(old) = self.take_occupant(room, nick) else {
            return;
        };
        let from = format!("{}/{nick}", self.rooms.address(room));
        let attributes = [("from", from.as_str()), ("type", "unavailable")];
        let presence = Routed::made(Kind::Presence, &attributes, "");
        let notice = Notice {
            role: Role::None,
            presence: &presence,
            ..Notice::of(nick, &old, Affiliation::None)
        };
        self.tell_finally(&old, &notice.seen(false, true), context);
    }

    /// Tells a newcomer who is there, all others that it has come, and the newcomer what was said: in this order
    /// (XEP-0045, 7.1).
    fn introduce(
        &mut self,
        name: &str,
        nick: &str,
        own_codes: &[u16],
        wanted: &Wanted,
        context: &mut Context<'_>,
    ) {
        let Some(room) = self.rooms.map.get(name).cloned() else {
            return;
        };
        let Some(newcomer) = room.occupants.get(nick) else {
            return;
        };
        let with_address = room.shows_addresses_to(newcomer.role);
        let mut fits = true;
        let others = room.occupants.iter();
        for (other, occupant) in others.filter(|(other, one)| *other != nick && one.shown) {
            fits &= self.tell_of(newcomer, (other, occupant), with_address, context);
        }
        let notice = Notice {
            own_codes,
            ..Notice::of(
                nick,
                newcomer,
                self.affiliation(name, newcomer.address.bare_str()),
            )
        };
        let mut full = self.tell_notice(name, &notice, context);
        let address = self.rooms.address(name);
        let subject = match &room.subject {
            Some(subject) => subject.told_later(&address),
            None => {
                let attributes = [("from", address.as_str()), ("type", "groupchat")];
                Routed::made(Kind::Message, &attributes, "<subject/>")
            }
        };
        let said = room
            .history
            .wanted(wanted)
            .map(|said| said.told_later(&address));
        for message in said.chain([subject]) {
            fits &= self.tell(newcomer, &message, context);
            context.offset += 1;
        }
        if !fits && !full.iter().any(|full| full == nick) {
            full.push(nick.to_owned());
        }
        // Otherwise a change would have to copy the whole room.
        drop(room);
        self.remove_full(name, full, context);
    }

    /// The presence of an occupant as the room keeps it.
    fn presence_in_room(&self, visit: &Visit<'_>, nick: &str) -> Checksummed<Routed> {
        let from = format!("{}/{nick}", self.rooms.address(visit.room));
        let id = self.occupant_id(visit.room, visit.bare());
        let visitor = self.user_of_address(visit.bare());
        let visitor = visitor.and_then(|user| user.temporary.as_ref());
        let identity = visitor.map_or("", |visitor| visitor.identity.as_str());
        // Nobody may say that it is somebody else, or somebody at all if its token does not. Jitsi's clients read the last
        // element of this name, whatever its namespace.
        let ours = |child: &Child<'_>| {
            self.is_forged(child) || visitor.is_some() && child.name == "identity"
        };
        visit
            .stanza
            .passed_on(&from, None, &format!("{id}{identity}"), ours)
            .into()
    }

    fn update(
        &mut self,
        visit: &Visit<'_>,
        nick: &str,
        context: &mut Context<'_>,
    ) -> Result<(), StanzaCondition> {
        let presence = self.presence_in_room(visit, nick);
        let room = self.rooms.map.get(visit.room);
        let old = room.and_then(|room| room.occupants.get(nick));
        let old = old.map_or(0, |occupant| occupant.presence.bytes.len());
        self.may_replace(old as u64, presence.bytes.len() as u64)?;
        let change = |occupant: &mut Occupant| occupant.presence = presence;
        self.change_occupant(visit.room, nick, change, context);
        let mut children = visit.stanza.children();
        match children.find(|child| child.is("x", ns::MUC)) {
            // The client does not know that it is in the room, so it must learn everything.
            Some(x) => {
                let wanted = Wanted::read(&x, context.stamp);
                self.introduce(visit.room, nick, &[], &wanted, context);
            }
            None => self.tell_occupant(visit.room, nick, ("", ""), context),
        }
        Ok(())
    }

    fn rename(
        &mut self,
        visit: &Visit<'_>,
        old: &str,
        new: &str,
        context: &mut Context<'_>,
    ) -> Result<(), StanzaCondition> {
        let found = self.rooms.map.get(visit.room);
        let taken = found.is_some_and(|room| {
            room.occupants.contains_key(new) || room.keeps_nick_from(new, visit.bare())
        });
        let occupant = found.and_then(|room| room.occupants.get(old)).cloned();
        let Some(mut occupant) = occupant.filter(|_| !taken) else {
            return Err(StanzaCondition::Conflict);
        };
        let presence = self.presence_in_room(visit, new);
        let sizes = [&occupant.presence, &presence].map(|it| it.bytes.len() as u64);
        self.may_replace(sizes[0], sizes[1])?;
        let from = format!("{}/{old}", self.rooms.address(visit.room));
        let attributes = [("from", from.as_str()), ("type", "unavailable")];
        let id = self.occupant_id(visit.room, visit.bare());
        let gone = Routed::made(Kind::Presence, &attributes, &id);
        let affiliation = self.affiliation(visit.room, visit.bare());
        let notice = Notice {
            presence: &gone,
            new_nick: Some(new),
            codes: &[303],
            ..Notice::of(old, &occupant, affiliation)
        };
        let mut full = self.tell_notice(visit.room, &notice, context);
        self.take_occupant(visit.room, old);
        occupant.presence = presence;
        occupant.introduction = introduction(affiliation, context);
        self.put_occupant(visit.room, new, occupant.clone());
        if let Some(renamed) = full.iter_mut().find(|nick| *nick == old) {
            new.clone_into(renamed);
        }
        let notice = Notice::of(new, &occupant, affiliation);
        full.extend(self.tell_notice(visit.room, &notice, context));
        self.remove_full(visit.room, full, context);
        Ok(())
    }

    /// Changes an occupant, of which newcomers are told something else from now on.
    pub(super) fn change_occupant(
        &mut self,
        room: &str,
        nick: &str,
        change: impl FnOnce(&mut Occupant),
        context: &mut Context<'_>,
    ) {
        let found = self.rooms.map.get(room);
        let Some(occupant) = found.and_then(|room| room.occupants.get(nick)) else {
            return;
        };
        let affiliation = self.affiliation(room, occupant.address.bare_str());
        let introduction = introduction(affiliation, context);
        self.change_room(room, |room| {
            if let Some(mut occupant) = room.occupants.remove(nick) {
                change(&mut occupant);
                occupant.introduction = introduction;
                room.occupants.insert(nick, occupant);
            }
        });
    }
}

/// What newcomers will be told of an occupant, with places in the log of its own.
fn introduction(affiliation: Affiliation, context: &mut Context<'_>) -> Introduction {
    let place = (context.index, context.offset);
    context.offset += 2;
    Introduction::new(place, affiliation)
}
