//! Users register with a room and reserve a nick there (XEP-0045, 7.10 and 7.12; XEP-0077).
//!
//! Nobody else can use a reserved nick. A user who registers becomes a member, if the room is open
//! to everybody; in other rooms a user can reserve a nick only after an admin has made that user a
//! member. A nick stays reserved as long as the affiliation lasts. Temporary users reserve none.

use super::forms::{field, fields};
use super::{Outcome, Visit};
use crate::error::StanzaCondition;
use crate::jid::MAX_PART_BYTES;
use crate::ns;
use crate::router::{Affiliation, Context, Room, Router};
use crate::text::escape;

const NICK: &str = "muc#register_roomnick";

impl Router {
    /// Answers with the reserved nick of the sender, or with the form for one.
    pub(super) fn show_registration(&self, visit: &Visit<'_>) -> Result<Outcome, StanzaCondition> {
        let room = self.room_for_registration(visit)?;
        let content = match room.nick_reserved_for(visit.bare()) {
            Some(nick) => format!("<registered/><username>{}</username>", escape(nick)),
            None => format!(
                "<instructions>Choose a nick that nobody else can use in this room.</instructions>\
                 <x xmlns='{}' type='form'><title>Registration</title>{}\
                 <field var='{NICK}' type='text-single' label='Nick'><required/></field></x>",
                ns::FORM,
                field("FORM_TYPE", "hidden", "", ns::MUC_REGISTER),
            ),
        };
        let answer = format!("<query xmlns='{}'>{content}</query>", ns::REGISTER);
        Ok(Outcome::Answer(answer))
    }

    /// Reserves a nick for the sender, or gives it back.
    pub(super) fn register(
        &mut self,
        visit: &Visit<'_>,
        context: &mut Context<'_>,
    ) -> Result<Outcome, StanzaCondition> {
        let room = self.room_for_registration(visit)?;
        let query = visit.stanza.children().next();
        let query = query.ok_or(StanzaCondition::BadRequest)?;
        let old = room.nick_reserved_for(visit.bare()).map(str::to_owned);
        if query.child("remove").is_some() {
            let old = old.ok_or(StanzaCondition::ItemNotFound)?;
            self.change_room(visit.room, |room| room.reserved_nicks.remove(&old));
            return Ok(Outcome::Answer(String::new()));
        }
        let form = query.children().find(|child| child.is("x", ns::FORM));
        if form
            .as_ref()
            .is_some_and(|form| form.value("type").as_deref() == Some("cancel"))
        {
            return Ok(Outcome::Answer(String::new()));
        }
        let nick = match form {
            Some(form) => {
                let mut fields = fields(&form).into_iter();
                fields.find(|(name, _)| name == NICK).map(|(_, nick)| nick)
            }
            None => query.text_of("username"),
        };
        let nick = nick.unwrap_or_default();
        self.may_reserve(room, &nick, visit.bare())?;
        let own = self.affiliation(visit.room, visit.bare());
        let new = own.max(Affiliation::Member);
        self.check_space_for_affiliation(visit.room, visit.bare(), new)?;
        self.may_replace(
            old.as_ref().map_or(0, String::len) as u64,
            nick.len() as u64,
        )?;
        self.change_room(visit.room, |room| room.reserve(&nick, visit.bare()));
        if new != own {
            self.change_affiliation(visit.room, visit.bare(), new, ("", ""), context);
        }
        Ok(Outcome::Answer(String::new()))
    }

    /// Whether a nick can be reserved for a bare address.
    pub(super) fn may_reserve(
        &self,
        room: &Room,
        nick: &str,
        address: &str,
    ) -> Result<(), StanzaCondition> {
        if !(1..=MAX_PART_BYTES).contains(&nick.len()) || self.is_blank(nick) {
            return Err(StanzaCondition::NotAcceptable);
        }
        let occupant = room.occupants.get(nick);
        let taken = occupant.is_some_and(|one| one.address.bare_str() != address);
        match taken || room.keeps_nick_from(nick, address) {
            true => Err(StanzaCondition::Conflict),
            false => Ok(()),
        }
    }

    /// The addressed room, if the sender may register with it.
    fn room_for_registration(&self, visit: &Visit<'_>) -> Result<&Room, StanzaCondition> {
        let room = self.known_room(visit)?;
        let open = !room.settings.members_only && !room.settings.moderated;
        let inside = self.rooms.nick(&visit.from, visit.room).is_some();
        let lacks_password = self.has_guards() && !inside && !room.settings.password.is_empty();
        match self.affiliation(visit.room, visit.bare()) {
            Affiliation::Outcast => Err(StanzaCondition::Forbidden),
            _ if self.is_temporary(visit.sender) => Err(StanzaCondition::NotAllowed),
            Affiliation::None if !open || lacks_password => Err(StanzaCondition::NotAllowed),
            _ => Ok(room),
        }
    }
}
