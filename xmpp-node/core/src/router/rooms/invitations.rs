//! Messages to a room itself: invitations (XEP-0045, 7.8.2), and requests for the right to speak (XEP-0045, 7.13 and 8.6).

use super::forms::{choice, field, fields};
use super::{Outcome, Visit, bare_address};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::ns;
use crate::router::entry::packing::Packed;
use crate::router::{Affiliation, Context, Level, Role, Router};
use crate::stanza::{Kind, Routed};
use crate::tag::Child;
use crate::text::escape;

/// The most invitations in one message.
const INVITATIONS: usize = 20;

impl Router {
    /// Handles a message to the room itself.
    pub(super) fn ask_room(
        &mut self,
        visit: &Visit<'_>,
        context: &mut Context<'_>,
    ) -> Result<Outcome, StanzaCondition> {
        self.guard_request(visit)?;
        let x = |namespace| {
            let mut children = visit.stanza.children();
            children.find(|child| child.is("x", namespace))
        };
        if let Some(x) = x(ns::MUC_USER) {
            let invitations = x.children().filter(|child| child.name == "invite");
            let invitations: Vec<Child<'_>> = invitations.collect();
            if !invitations.is_empty() {
                return self.invite(visit, &invitations, context);
            }
            if let Some(decline) = x.child("decline") {
                return self.decline(visit, &decline, context);
            }
        }
        match x(ns::FORM) {
            Some(form) => self.ask_for_voice(visit, &form, context),
            None => Err(StanzaCondition::BadRequest),
        }
    }

    /// Sends invitations in the name of the room. A user who is invited to a members-only room becomes a member.
    fn invite(
        &mut self,
        visit: &Visit<'_>,
        invitations: &[Child<'_>],
        context: &mut Context<'_>,
    ) -> Result<Outcome, StanzaCondition> {
        let nick = self.rooms.nick(&visit.from, visit.room);
        let nick = nick.ok_or(StanzaCondition::NotAcceptable)?;
        if invitations.len() > INVITATIONS {
            return Err(StanzaCondition::BadRequest);
        }
        let address_in = |invite: &Child<'_>| {
            let to = invite.value("to").and_then(|to| self.invitee(&to));
            to.filter(|to| !self.rooms.serves(to.domain()))
        };
        let invited: Option<Vec<Jid>> = invitations.iter().map(address_in).collect();
        let invited = invited.ok_or(StanzaCondition::BadRequest)?;
        let room = self.rooms.map.get(visit.room);
        let settings = room
            .map(|room| &room.settings)
            .ok_or(StanzaCondition::ItemNotFound)?;
        let own = self.affiliation(visit.room, visit.bare());
        if settings.members_only && !settings.open_invitations && own < Affiliation::Admin {
            return Err(StanzaCondition::Forbidden);
        }
        let address = self.rooms.address(visit.room);
        let password = match settings.password.as_str() {
            "" => String::new(),
            password => format!("<password>{}</password>", escape(password)),
        };
        let payload = |invite: &Child<'_>| {
            let reason = match invite.text_of("reason") {
                Some(reason) => format!("<reason>{}</reason>", escape(&reason)),
                None => String::new(),
            };
            format!(
                "<x xmlns='{}'><invite from='{}'>{reason}</invite>{password}</x>",
                ns::MUC_USER,
                escape(&format!("{address}/{nick}")),
            )
        };
        let payloads: Vec<String> = invitations.iter().map(payload).collect();
        if settings.members_only {
            let new = |to: &&Jid| {
                self.affiliation(visit.room, to.bare_str()) == Affiliation::None
                    && !self.is_banned(visit.room, to)
            };
            let new: Vec<Jid> = invited.iter().filter(new).map(Jid::bare).collect();
            let member = Affiliation::Member;
            for to in &new {
                self.check_space_for_affiliation(visit.room, to.as_str(), member)?;
            }
            for to in new {
                self.change_affiliation(visit.room, to.as_str(), member, ("", ""), context);
            }
        }
        for (number, (to, payload)) in invited.iter().zip(&payloads).enumerate() {
            let stanza = visit
                .stanza
                .passed_on(&address, Some(to.as_str()), payload, |child| {
                    self.is_ours(child)
                });
            let invitation = Packed {
                to: to.domain(),
                reject: None,
                stanza,
            };
            if number > 0 {
                // Each invitation has an outcome of its own, and a place of its own in the log.
                self.ledger.accepted += 1;
                context.offset += 1;
            }
            match self.keeps_apart(visit, to) {
                true => self.ledger.discarded += 1,
                false => self.route(visit.sender, invitation, context),
            }
        }
        Ok(Outcome::PassedOn)
    }

    /// Whether the sender or the recipient has blocked the other (XEP-0191). The address of the room would hide that.
    fn keeps_apart(&self, visit: &Visit<'_>, recipient: &Jid) -> bool {
        self.level >= Level::CONFORMANCE && self.are_apart(visit.from.as_str(), recipient.as_str())
    }

    /// Where an invitation goes: to the client that it names, if that is there, and else to the bare address.
    fn invitee(&self, to: &str) -> Option<Jid> {
        let bare = bare_address(to)?;
        let user = self.user_of_address(bare.as_str());
        let is_there = |resource| user.is_none_or(|user| user.sessions.contains_key(resource));
        match to.split_once('/') {
            Some((_, resource)) if self.has_guards() && is_there(resource) => {
                Jid::from_normalized(&format!("{}/{resource}", bare.as_str())).ok()
            }
            _ => Some(bare),
        }
    }

    /// Tells the occupant who sent an invitation that it was declined.
    fn decline(
        &mut self,
        visit: &Visit<'_>,
        decline: &Child<'_>,
        context: &mut Context<'_>,
    ) -> Result<Outcome, StanzaCondition> {
        let to = decline
            .value("to")
            .and_then(|to| Jid::from_normalized(&to).ok());
        let to = to.ok_or(StanzaCondition::BadRequest)?;
        let room = self.rooms.map.get(visit.room);
        let host = room.and_then(|room| {
            let nick = to.resource().filter(|_| self.rooms.serves(to.domain()))?;
            room.occupants.get(nick).cloned()
        });
        let Some(host) = host.filter(|host| !self.keeps_apart(visit, &host.address)) else {
            return Ok(Outcome::Discarded);
        };
        self.guard_queue(&host)?;
        let reason = decline.text_of("reason").unwrap_or_default();
        let reason = escape(&reason);
        let payload = format!(
            "<x xmlns='{}'><decline from='{}'><reason>{reason}</reason></decline></x>",
            ns::MUC_USER,
            escape(visit.bare())
        );
        let from = self.rooms.address(visit.room);
        let message = Routed::made(Kind::Message, &[("from", &from)], &payload);
        self.tell_finally(&host, &message, context);
        Ok(Outcome::Done)
    }

    /// A visitor asks for the right to speak, or a moderator grants it.
    fn ask_for_voice(
        &mut self,
        visit: &Visit<'_>,
        form: &Child<'_>,
        context: &mut Context<'_>,
    ) -> Result<Outcome, StanzaCondition> {
        let fields_of_form = fields(form);
        let value = |wanted: &str| {
            let mut all = fields_of_form.iter();
            all.find(|(name, _)| name == wanted)
                .map(|(_, value)| value.as_str())
        };
        if value("FORM_TYPE") != Some(ns::MUC_REQUEST) {
            return Err(StanzaCondition::BadRequest);
        }
        let nick = self.rooms.nick(&visit.from, visit.room);
        let nick = nick.ok_or(StanzaCondition::NotAcceptable)?.to_owned();
        let found = self.rooms.map.get(visit.room);
        let role_of = |nick: &str| Some(found?.occupants.get(nick)?.role);
        let role = role_of(&nick).unwrap_or_default();
        if let Some(allowed) = value("muc#request_allow") {
            let asker = value("muc#roomnick").unwrap_or_default().to_owned();
            let waits = role_of(&asker) == Some(Role::Visitor);
            if role < Role::Moderator {
                return Err(StanzaCondition::Forbidden);
            }
            if waits && matches!(allowed, "1" | "true") {
                self.change_role(visit.room, &asker, Role::Participant, (&nick, ""), context);
            }
            return Ok(Outcome::Done);
        }
        if role != Role::Visitor {
            return Err(StanzaCondition::BadRequest);
        }
        let asked = Role::Participant.as_str();
        let fields = [
            field("FORM_TYPE", "hidden", "", ns::MUC_REQUEST),
            match self.level >= Level::INTEROP {
                true => choice(
                    "muc#role",
                    "list-single",
                    "Role",
                    &[asked],
                    &[(asked, "Participant")],
                ),
                false => field("muc#role", "text-single", "Role", asked),
            },
            field("muc#jid", "jid-single", "User", visit.from.as_str()),
            field("muc#roomnick", "text-single", "Nick", &nick),
            field(
                "muc#request_allow",
                "boolean",
                "Let this occupant speak?",
                "0",
            ),
        ];
        let payload = format!(
            "<x xmlns='{}' type='form'><title>Request to speak</title>{}</x>",
            ns::FORM,
            fields.concat()
        );
        let from = self.rooms.address(visit.room);
        let request = Routed::made(Kind::Message, &[("from", &from)], &payload);
        let for_moderators = |role| (role == Role::Moderator).then(|| (0, request.clone()));
        let full = self.tell_each(
            visit.room,
            |_, _, occupant| for_moderators(occupant.role),
            context,
        );
        self.remove_full(visit.room, full, context);
        Ok(Outcome::Done)
    }
}
