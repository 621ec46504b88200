//! Presences to a room: occupants leave, and change their presence or nick (XEP-0045, 7.6, 7.7 and 7.14).

use super::departures::{Departure, farewell};
use super::history::Wanted;
use super::room::{Introduction, Occupant};
use super::telling::Notice;
use super::{Outcome, Visit};
use crate::error::StanzaCondition;
use crate::ns;
use crate::router::contacts::presence::PRESENCE_BYTES;
use crate::router::{Affiliation, Checksummed, Context, Level, Router};
use crate::stanza::{Kind, Routed};
use crate::tag::Child;

impl Router {
    /// Whether only the server may write this child of a stanza. A `stanza-id` comes from the room, or from the account of the
    /// recipient (XEP-0359, 3).
    pub(super) fn is_ours(&self, child: &Child<'_>) -> bool {
        match child.namespace() {
            Some(ns::STANZA_ID) => child.name == "stanza-id" || self.level < Level::CONFORMANCE,
            namespace => matches!(namespace, Some(ns::MUC | ns::MUC_USER | ns::OCCUPANT_ID)),
        }
    }

    /// Handles a presence that is sent to a room.
    pub(super) fn presence_to_room(
        &mut self,
        visit: &Visit<'_>,
        context: &mut Context<'_>,
    ) -> Result<Outcome, StanzaCondition> {
        if let Some(nick) = visit.nick {
            self.tell_departed(visit.room, nick, context);
        }
        let present = self.rooms.nick(&visit.from, visit.room).map(str::to_owned);
        match (visit.stanza.stanza_type().as_deref(), present) {
            (Some("unavailable"), Some(nick)) => {
                let departure = Departure {
                    nick,
                    client: Some(visit.from.clone()),
                    said: farewell(Some(visit.stanza)),
                    ..Departure::default()
                };
                self.remove_occupants(visit.room, vec![departure], context);
                Ok(Outcome::Done)
            }
            (Some("unavailable"), None) => Ok(Outcome::Discarded),
            (Some("error"), _) => self.error_to_room(visit, context),
            (Some(_), _) => Err(StanzaCondition::ServiceUnavailable),
            (None, present) => {
                let nick = visit.nick.ok_or(StanzaCondition::JidMalformed)?;
                let is_new = present.as_deref() != Some(nick);
                if visit.stanza.bytes.len() > PRESENCE_BYTES || is_new && self.is_blank(nick) {
                    return Err(StanzaCondition::NotAcceptable);
                }
                match present {
                    None => self.enter(visit, nick, context)?,
                    Some(same) if same == nick => self.update(visit, nick, context)?,
                    // The client does not know that it is in the room, under another nick.
                    Some(old) if self.has_guards() && visit.stanza.has_child("x", ns::MUC) => {
                        let numbered = self.own_occupant(visit, nick).is_some()
                            && !self.shares_nick(visit, nick);
                        if !numbered {
                            self.rename(visit, &old, nick, context)?;
                        }
                        self.update(visit, if numbered { &old } else { nick }, context)?;
                    }
                    Some(old) => self.rename(visit, &old, nick, context)?,
                }
                Ok(Outcome::Done)
            }
        }
    }

    /// The presence of an occupant as the room keeps it.
    pub(super) fn presence_in_room(&self, visit: &Visit<'_>, nick: &str) -> Checksummed<Routed> {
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
        let change = |occupant: &mut Occupant| occupant.update(visit, presence);
        self.change_occupant(visit.room, nick, change, context);
        let mut children = visit.stanza.children();
        match children.find(|child| child.is("x", ns::MUC)) {
            // The client does not know that it is in the room, so it must learn everything.
            Some(x) => {
                let wanted = Wanted::read(&x, context.stamp);
                let codes = self
                    .has_guards()
                    .then(|| self.codes_of_entry(visit, nick, false));
                self.introduce(
                    visit.room,
                    nick,
                    &codes.unwrap_or_default(),
                    &wanted,
                    context,
                );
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
        self.vacate(visit, new, context);
        let found = self.rooms.map.get(visit.room);
        let shares = self.shares_nick(visit, new);
        let taken = !shares
            && found.is_some_and(|room| {
                room.occupants.contains_key(new) || room.keeps_nick_from(new, visit.bare())
            });
        let occupant = found.and_then(|room| room.occupants.get(old));
        let Some((room, occupant)) = found.zip(occupant).filter(|_| !taken) else {
            return Err(StanzaCondition::Conflict);
        };
        // The old nick stays with the other clients that share it.
        let stays = !occupant.others.is_empty();
        let affiliation = self.affiliation(visit.room, visit.bare());
        if stays && !shares && !room.has_place_for(affiliation) {
            return Err(StanzaCondition::ServiceUnavailable);
        }
        let with_address = room.shows_addresses_to(occupant.role);
        let mut occupant = occupant.only(&visit.from);
        let presence = self.presence_in_room(visit, new);
        let sizes = [&occupant.presence, &presence].map(|it| it.bytes.len() as u64);
        self.may_replace(sizes[0], sizes[1])?;
        let from = format!("{}/{old}", self.rooms.address(visit.room));
        let attributes = [("from", from.as_str()), ("type", "unavailable")];
        let id = self.occupant_id(visit.room, visit.bare());
        let gone = Routed::made(Kind::Presence, &attributes, &id);
        let notice = Notice {
            presence: &gone,
            new_nick: Some(new),
            codes: &[303],
            ..Notice::of(old, &occupant, affiliation)
        };
        let mut full = Vec::new();
        if stays {
            self.tell_finally(&occupant, &notice.seen(with_address, true), context);
            self.take_client(visit.room, old, &visit.from, context);
        } else {
            full = self.tell_notice(visit.room, &notice, context);
            self.take_occupant(visit.room, old);
        }
        if shares {
            self.put_client(visit, new, context);
        } else {
            occupant.presence = presence;
            occupant.introduction = introduction(affiliation, context);
            self.put_occupant(visit.room, new, occupant);
        }
        full.extend(self.tell_presence(visit.room, new, context));
        if stays {
            full.extend(self.tell_presence(visit.room, old, context));
        }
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
pub(super) fn introduction(affiliation: Affiliation, context: &mut Context<'_>) -> Introduction {
    let place = (context.index, context.offset);
    context.offset += 2;
    Introduction::new(place, affiliation)
}
