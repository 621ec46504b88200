//! Occupants enter a room (XEP-0045, 7.1 and 7.2).
//!
//! A client may ask for a nick that another client of the same user has: see `shared_nicks`. Two addresses at a bridge
//! cannot share a nick, so the second one gets a nick with a number, and the code 210. Below [`Level::INTEROP`] a client
//! does too, unless the other one waits to be resumed and gives the nick up. An owner of all rooms always gets its nick,
//! because clients know a program such as Jitsi's focus by it.

use std::collections::BTreeMap;

use super::history::Wanted;
use super::lists::removed;
use super::presence::introduction;
use super::room::Occupant;
use super::telling::{Notice, absent};
use super::{ROOMS, ROOMS_OF_ONE, ROOMS_OF_TEMPORARY, Visit};
use crate::error::StanzaCondition;
use crate::jid::MAX_PART_BYTES;
use crate::ns;
use crate::router::{Affiliation, Context, Level, Role, Room, Router, Session};
use crate::stanza::{Kind, Routed};

/// The highest number behind a nick.
const SAME_NICKS: usize = 9;

impl Router {
    /// Lets somebody into a room, which is created if it does not exist.
    pub(super) fn enter(
        &mut self,
        visit: &Visit<'_>,
        wanted: &str,
        context: &mut Context<'_>,
    ) -> Result<(), StanzaCondition> {
        let mut children = visit.stanza.children();
        // Without this element, the client believes that it is in the room.
        let x = children.find(|child| child.is("x", ns::MUC));
        let x = match x {
            Some(x) => x,
            None if self.level < Level::INTEROP => return Err(StanzaCondition::ItemNotFound),
            // Clients act on a kick, but not on an error (XEP-0045, 7.2.18).
            None => {
                let from = format!("{}/{wanted}", self.rooms.address(visit.room));
                let kick = absent(&from, &[110, 307, 333]).with(Some(visit.from.as_str()), "");
                self.reply_with_own_id(visit.sender, kick, context);
                return Ok(());
            }
        };
        let bare = visit.bare();
        let elsewhere = self.rooms.places.get(&visit.from).map_or(0, BTreeMap::len);
        let most = match self.is_temporary(visit.sender) {
            true => ROOMS_OF_TEMPORARY,
            false => ROOMS_OF_ONE,
        };
        if self.is_full() || elsewhere >= most && !self.rooms.owns_all(bare) {
            return Err(StanzaCondition::ResourceConstraint);
        }
        if self.is_banned(visit.room, &visit.from) {
            return Err(StanzaCondition::Forbidden);
        }
        self.vacate(visit, wanted, context);
        if let Some(room) = self
            .room(visit.room)
            .filter(|_| self.shares_nick(visit, wanted))
        {
            room.admits(
                self.affiliation(visit.room, bare),
                x.text_of("password").as_deref(),
            )?;
            self.put_client(visit, wanted, context);
            let codes = self.codes_of_entry(visit, wanted, false);
            let history = Wanted::read(&x, context.stamp);
            self.introduce(visit.room, wanted, &codes, &history, context);
            return Ok(());
        }
        let replaced = self.own_occupant(visit, wanted);
        let replaced = replaced.filter(|old| self.has_guards() && self.is_detached(old));
        let inherited = replaced.map(|old| (old.role, old.shown));
        let affiliation = self.rooms.affiliation(visit.room, bare);
        let found = self.rooms.map.get(visit.room);
        let created = found.is_none();
        let nick = match found {
            Some(room) => {
                room.admits(affiliation, x.text_of("password").as_deref())?;
                if inherited.is_none() && !room.has_place_for(affiliation) {
                    return Err(StanzaCondition::ServiceUnavailable);
                }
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
        let (role, shown) = inherited.unwrap_or_else(|| (role, settings.shows(role)));
        let occupant = Occupant {
            address: visit.from.clone(),
            session: client.then_some(visit.sender),
            role,
            shown,
            presence: self.presence_in_room(visit, &nick),
            introduction: introduction(affiliation, context),
            others: Vec::new(),
        };
        self.put_occupant(visit.room, &nick, occupant);
        let codes = self.codes_of_entry(visit, &nick, created);
        let wanted = Wanted::read(&x, context.stamp);
        self.introduce(visit.room, &nick, &codes, &wanted, context);
        Ok(())
    }

    /// The status codes for an occupant that enters, beside 110.
    pub(super) fn codes_of_entry(&self, visit: &Visit<'_>, nick: &str, created: bool) -> Vec<u16> {
        let settings = self.room(visit.room).map(|room| &room.settings);
        let codes = [
            (settings.is_some_and(|it| it.shows_addresses), 100),
            (settings.is_some_and(|it| it.logged), 170),
            (created, 201),
            (Some(nick) != visit.nick, 210),
        ];
        let codes = codes.into_iter().filter(|(applies, _)| *applies);
        codes.map(|(_, code)| code).collect()
    }

    /// The occupant of this nick, if it is a client of the sender's user.
    pub(super) fn own_occupant(&self, visit: &Visit<'_>, nick: &str) -> Option<&Occupant> {
        let holder = self.room(visit.room)?.occupants.get(nick);
        holder.filter(|one| one.address.bare_str() == visit.bare())
    }

    fn is_detached(&self, occupant: &Occupant) -> bool {
        let session = occupant.session.and_then(|id| self.sessions.get(&id));
        session.is_some_and(|session| session.attached.is_none())
    }

    /// For an owner of all rooms, takes a nick away from everybody who is none.
    pub(super) fn vacate(&mut self, visit: &Visit<'_>, nick: &str, context: &mut Context<'_>) {
        let (name, entitled) = (
            visit.room,
            self.has_guards() && self.rooms.owns_all(visit.bare()),
        );
        let Some(room) = self.room(name).filter(|_| entitled) else {
            return;
        };
        let yields = |address: &str| !self.rooms.owns_all(address);
        let holder = room.occupants.get(nick);
        let held = holder.is_some_and(|one| yields(one.address.bare_str()));
        if room.reserved_nicks.get(nick).is_some_and(|one| yields(one)) {
            self.change_room(name, |room| room.reserved_nicks.remove(nick));
        }
        if held {
            let why = ("", "an owner of all rooms needs this nick");
            self.remove_occupants(name, vec![removed(nick, 307, why)], context);
            self.tell_departed(name, nick, context);
        }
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
        self.put_new_room(visit.room, context);
        self.affiliate(visit.room, visit.bare(), Affiliation::Owner);
        Ok(())
    }

    /// Adds a room that is not configured yet.
    pub(super) fn put_new_room(&mut self, name: &str, context: &Context<'_>) {
        let room = Room {
            locked: true,
            created: context.stamp,
            ..Room::default()
        };
        self.kept_bytes += room.bytes();
        self.rooms.map.insert(name.to_owned(), room.into());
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
        if self.is_detached(holder) {
            self.replace_occupant(visit.room, wanted, context);
            return Ok(wanted.to_owned());
        }
        let mut others = (2..=SAME_NICKS).map(|number| format!("{wanted} {number}"));
        let free = |nick: &String| {
            let taken = room.occupants.contains_key(nick) || self.is_departed(visit.room, nick);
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
    /// (XEP-0045, 7.1). Of several clients under the nick, the newcomer is the one that sent its presence last.
    pub(super) fn introduce(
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
        let (to, mut fits) = (newcomer.recipient(), true);
        let others = room.occupants.iter();
        for (other, occupant) in others.filter(|(other, one)| *other != nick && one.shown) {
            fits &= self.tell_of(to, (other, occupant), with_address, context);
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
        // Clients wait for some subject, since it ends the history.
        let subject = room.subject.as_ref();
        let subject = match subject.filter(|it| !self.is_blocked_by(to, &it.stanza)) {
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
            fits &= self.tell(to, &message, context);
            context.offset += 1;
        }
        if !fits && !full.contains(to.address) {
            full.push(to.address.clone());
        }
        // Otherwise a change would have to copy the whole room.
        drop(room);
        self.remove_full(name, full, context);
    }
}
