//! Messages to all occupants, and messages and requests that pass through a room to one of them (XEP-0045, 7.4 and 7.5).
//!
//! A request reaches its recipient from the sender's address in the room, so the answer returns
//! through the room like any other stanza.

use std::borrow::Cow;

use super::history::Said;
use super::room::Occupant;
use super::{Outcome, Visit, bare_address};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::ns;
use crate::router::bridges::shared::conversation::Request;
use crate::router::contacts::presence::PRESENCE_BYTES;
use crate::router::{Context, Level, Role, Router, SessionId};
use crate::stanza::{Kind, Routed};
use crate::tag::Child;
use crate::text::escape;

impl Router {
    /// Handles a message that is sent to a room.
    pub(super) fn message_to_room(
        &mut self,
        visit: &Visit<'_>,
        context: &mut Context<'_>,
    ) -> Result<Outcome, StanzaCondition> {
        match (visit.stanza.stanza_type().as_deref(), visit.nick) {
            (Some("error"), _) => self.error_to_room(visit, context),
            (Some("groupchat"), None) => self.say(visit, context),
            (Some("groupchat"), Some(_)) => Err(StanzaCondition::BadRequest),
            (_, Some(nick)) => self.pass_on(visit, nick, context),
            (_, None) => self.ask_room(visit, context),
        }
    }

    /// Handles a request that is sent to a room, or an answer to one.
    pub(super) fn request_to_room(
        &mut self,
        visit: &Visit<'_>,
        context: &mut Context<'_>,
    ) -> Result<Outcome, StanzaCondition> {
        let stanza = visit.stanza;
        let payload = stanza.payload();
        let namespace = payload
            .and_then(|(_, namespace)| namespace)
            .unwrap_or_default();
        let Some(nick) = visit.nick else {
            self.guard_request(visit)?;
            return match (stanza.stanza_type().as_deref(), &*namespace) {
                (Some("get"), ns::PING) => Ok(Outcome::Answer(String::new())),
                (Some("get"), ns::DISCO_INFO) => self.describe_room(visit),
                (Some("get"), ns::DISCO_ITEMS) => self.list_occupants(visit),
                (Some("get"), ns::MUC_ADMIN) => self.show_list(visit),
                (Some("set"), ns::MUC_ADMIN) => self.change_lists(visit, context),
                (Some("get"), ns::MUC_OWNER) => self.show_settings(visit),
                (Some("set"), ns::MUC_OWNER) => self.own_room(visit, context),
                (Some("get"), ns::REGISTER) => self.show_registration(visit),
                (Some("set"), ns::REGISTER) => self.register(visit, context),
                _ => Err(StanzaCondition::ServiceUnavailable),
            };
        };
        match self.rooms.nick(&visit.from, visit.room) {
            // The client wants to know whether it is still in the room (XEP-0410).
            Some(own) if own == nick && stanza.answerable && namespace == ns::PING => {
                Ok(Outcome::Answer(String::new()))
            }
            None if matches!(&*namespace, ns::DISCO_INFO | ns::DISCO_ITEMS) => {
                Err(StanzaCondition::BadRequest)
            }
            _ => self.pass_on(visit, nick, context),
        }
    }

    /// Tells a message to all occupants.
    fn say(
        &mut self,
        visit: &Visit<'_>,
        context: &mut Context<'_>,
    ) -> Result<Outcome, StanzaCondition> {
        let nick = self.rooms.nick(&visit.from, visit.room);
        let nick = nick.ok_or(StanzaCondition::NotAcceptable)?;
        let room = self.rooms.map.get(visit.room);
        let room = room.ok_or(StanzaCondition::ItemNotFound)?;
        let role = room
            .occupants
            .get(nick)
            .map_or(Role::None, |occupant| occupant.role);
        let body = visit.stanza.has_plain_child("body");
        let interop = self.level >= Level::INTEROP;
        // A subject with a thread is that of the thread (XEP-0045, 8.1).
        let changes_subject = !body
            && visit.stanza.has_plain_child("subject")
            && !(interop && visit.stanza.has_plain_child("thread"));
        let hint = |name: &str| interop && visit.stanza.has_child(name, ns::HINTS);
        let kept = (body || hint("store")) && !hint("no-store") && !hint("no-permanent-store");
        let least = match changes_subject && !room.settings.open_subject {
            true => Role::Moderator,
            false => Role::Participant,
        };
        if role < least {
            return Err(StanzaCondition::Forbidden);
        }
        if changes_subject && visit.stanza.bytes.len() > PRESENCE_BYTES {
            return Err(StanzaCondition::NotAcceptable);
        }
        let said = Said {
            stanza: self.said_by(visit, nick, context),
            stamp: context.stamp,
            place: (context.index, context.offset),
        };
        let stanza = said.stanza.clone();
        if changes_subject {
            self.may_replace(room.subject.as_ref().map_or(0, Said::cost), said.cost())?;
            self.change_room(visit.room, |room| room.subject = Some(said));
        } else if kept
            && self.level >= Level::CONFORMANCE
            && self.kept_bytes >= self.limits.kept_bytes() / 2
        {
            // Histories do not age, so they must never take the space that occupants and contacts need.
            let before = room.history.bytes();
            self.change_room(visit.room, |room| room.history.push_within(said, before));
        } else if kept && !self.is_full() {
            self.change_room(visit.room, |room| room.history.push(said));
        }
        let full = self.tell_each(visit.room, |_, _, _| Some((0, stanza.clone())), context);
        self.remove_full(visit.room, full, context);
        Ok(Outcome::Done)
    }

    /// Whether an occupant speaks for the room by this child of a stanza.
    pub(super) fn is_forged(&self, child: &Child<'_>) -> bool {
        match child.namespace() {
            Some(ns::DELAY) => {
                let from = child.value("from").and_then(|from| bare_address(&from));
                from.is_some_and(|from| match from.domain().strip_suffix('.') {
                    Some(domain) if self.level >= Level::CONFORMANCE => self.rooms.serves(domain),
                    _ => self.rooms.serves(from.domain()),
                })
            }
            _ => self.is_ours(child),
        }
    }

    /// A message as all occupants get it.
    fn said_by(&self, visit: &Visit<'_>, nick: &str, context: &Context<'_>) -> Routed {
        let room = self.rooms.address(visit.room);
        let insert = format!(
            "<stanza-id xmlns='{}' id='{}-{}-{}' by='{}'/>{}",
            ns::STANZA_ID,
            self.cluster,
            context.index,
            context.offset,
            escape(&room),
            self.occupant_id(visit.room, visit.bare())
        );
        let forged = |child: &Child<'_>| self.is_forged(child);
        let from = format!("{room}/{nick}");
        visit.stanza.passed_on(&from, None, &insert, forged)
    }

    /// Passes a stanza on to one occupant. It counts as delivered when that occupant has confirmed it.
    pub(super) fn pass_on(
        &mut self,
        visit: &Visit<'_>,
        nick: &str,
        context: &mut Context<'_>,
    ) -> Result<Outcome, StanzaCondition> {
        let own = self.rooms.nick(&visit.from, visit.room);
        let own = own.ok_or(StanzaCondition::NotAcceptable)?.to_owned();
        let room = self.rooms.address(visit.room);
        let from = format!("{room}/{own}");
        let found = self.rooms.map.get(visit.room);
        let found = found.ok_or(StanzaCondition::ItemNotFound)?;
        let message = visit.stanza.kind == Kind::Message;
        let role = found.occupants.get(&own).map(|occupant| occupant.role);
        let may_write = |least| role.unwrap_or_default() >= least;
        if message && !found.settings.private_messages.is_some_and(may_write) {
            return Err(StanzaCondition::Forbidden);
        }
        let target = found.occupants.get(nick).cloned();
        let target = target.ok_or(StanzaCondition::ItemNotFound)?;
        if self.has_guards() && self.has_blocked(target.address.as_str(), &from) {
            return Err(StanzaCondition::ServiceUnavailable);
        }
        // An IQ has exactly one child (RFC 6120, 8.2.3).
        let insert = match message {
            true => format!(
                "<x xmlns='{}'/>{}",
                ns::MUC_USER,
                self.occupant_id(visit.room, visit.bare())
            ),
            false => String::new(),
        };
        let in_room = format!("{room}/{nick}");
        let to = match target.session {
            Some(_) => in_room.as_str(),
            None => target.address.as_str(),
        };
        let forged = |child: &Child<'_>| message && self.is_forged(child);
        let passed = visit.stanza.passed_on(&from, Some(to), &insert, forged);
        self.queue_passed(&target, &passed, context)?;
        if message && own != nick {
            self.copy_private(visit, &own, context);
        }
        if context.from_shared
            && let Some(request) = Request::sent(visit.stanza)
        {
            self.remember_request(visit.sender, request, context);
        }
        Ok(Outcome::PassedOn)
    }

    /// Queues a stanza for one client of an occupant, if possible for one with a stream. The others get copies of a
    /// message, and of an answer, since the room does not know which of them has asked.
    fn queue_passed(
        &mut self,
        target: &Occupant,
        passed: &Routed,
        context: &mut Context<'_>,
    ) -> Result<(), StanzaCondition> {
        let mut sessions: Vec<SessionId> = match target.session {
            Some(_) => target.recipients().filter_map(|it| it.session).collect(),
            None => self
                .session_of(&target.address, passed)
                .into_iter()
                .collect(),
        };
        if sessions.is_empty() {
            return Err(StanzaCondition::RecipientUnavailable);
        }
        sessions.sort_by_key(|id| self.session(*id).is_none_or(|it| it.attached.is_none()));
        let takes = |id: &SessionId| {
            self.enqueue(*id, context.item(passed.clone(), true), context)
                .is_ok()
        };
        let first = sessions.iter().copied().find(takes);
        let first = first.ok_or(StanzaCondition::ResourceConstraint)?;
        self.note_sent(first, passed);
        if passed.kind == Kind::Message || !passed.answerable {
            for other in sessions {
                if other != first && !self.is_half_full(other) {
                    self.reply(other, passed.clone(), context);
                }
            }
        }
        Ok(())
    }

    /// Brings an error back to the occupant that sent what it answers. Returns false if that is not in the room any more.
    pub(in crate::router) fn return_to_occupant(
        &mut self,
        error: &Routed,
        context: &mut Context<'_>,
    ) -> bool {
        let address = |text: Option<Cow<'_, str>>| Jid::from_normalized(&text?).ok();
        let (Some(from), Some(to)) = (address(error.from()), address(error.to())) else {
            return false;
        };
        let (room, nick) = (
            to.local().unwrap_or_default(),
            to.resource().unwrap_or_default(),
        );
        let found = self.rooms.map.get(room);
        let Some(asker) = found.and_then(|room| room.occupants.get(nick)).cloned() else {
            return false;
        };
        // An address at a bridge stands in its queue as it is. Others must not learn it.
        let from = match self.rooms.nick(&from, room) {
            Some(nick) => format!("{}/{nick}", self.rooms.address(room)),
            None if self.rooms.serves(from.domain()) => from.as_str().to_owned(),
            None => return false,
        };
        for to in asker.recipients() {
            self.tell_one_finally(to, &error.readdressed(&from, to.address.as_str()), context);
        }
        true
    }
}
