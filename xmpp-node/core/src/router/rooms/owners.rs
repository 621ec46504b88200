//! Owners configure and destroy their rooms (XEP-0045, 10.1, 10.2 and 10.9).

use super::lists::removed;
use super::telling::Notice;
use super::{Outcome, Visit, bare_address};
use crate::error::StanzaCondition;
use crate::ns;
use crate::router::{Affiliation, Context, Role, RoomSettings, Router};
use crate::stanza::{Kind, Routed};
use crate::text::escape;

impl Router {
    /// Answers with the form that configures a room.
    pub(super) fn show_settings(&self, visit: &Visit<'_>) -> Result<Outcome, StanzaCondition> {
        let settings = self.settings_of_own(visit)?;
        let form = settings.form(self.level);
        let answer = format!("<query xmlns='{}'>{form}</query>", ns::MUC_OWNER);
        Ok(Outcome::Answer(answer))
    }

    /// Configures or destroys a room.
    pub(super) fn own_room(
        &mut self,
        visit: &Visit<'_>,
        context: &mut Context<'_>,
    ) -> Result<Outcome, StanzaCondition> {
        let old = self.settings_of_own(visit)?.clone();
        let query = visit.stanza.children().next();
        let query = query.ok_or(StanzaCondition::BadRequest)?;
        if let Some(end) = query.child("destroy") {
            let venue = match end.value("jid").as_deref() {
                None | Some("") => String::new(),
                Some(venue) => {
                    let venue = bare_address(venue).ok_or(StanzaCondition::JidMalformed)?;
                    format!(" jid='{}'", escape(venue.as_str()))
                }
            };
            let text = |name: &str| match end.text_of(name) {
                Some(text) => format!("<{name}>{}</{name}>", escape(&text)),
                None => String::new(),
            };
            let (reason, password) = (text("reason"), text("password"));
            let destroy = format!("<destroy{venue}>{reason}{password}</destroy>");
            self.destroy_room(visit.room, &destroy, context);
            return Ok(Outcome::Answer(String::new()));
        }
        let form = query.children().find(|child| child.is("x", ns::FORM));
        let form = form.ok_or(StanzaCondition::BadRequest)?;
        match form.value("type").as_deref() {
            Some("submit") => {
                let new = old.changed(&form)?;
                // Its owner ends with its session, and nobody else could end the room.
                if new.persistent && !old.persistent && self.is_temporary(visit.sender) {
                    return Err(StanzaCondition::NotAllowed);
                }
                self.may_replace(old.cost(), new.cost())?;
                self.configure_room(visit.room, &old, new, context);
            }
            // A room whose creator does not want it ends.
            Some("cancel") => {
                let locked = self
                    .rooms
                    .map
                    .get(visit.room)
                    .is_some_and(|room| room.locked);
                if locked {
                    self.destroy_room(visit.room, "", context);
                }
            }
            _ => return Err(StanzaCondition::BadRequest),
        }
        Ok(Outcome::Answer(String::new()))
    }

    /// The settings of a room that the sender owns.
    fn settings_of_own(&self, visit: &Visit<'_>) -> Result<&RoomSettings, StanzaCondition> {
        let room = self.rooms.map.get(visit.room);
        let room = room.ok_or(StanzaCondition::ItemNotFound)?;
        match self.affiliation(visit.room, visit.bare()) {
            Affiliation::Owner => Ok(&room.settings),
            _ => Err(StanzaCondition::Forbidden),
        }
    }

    /// Opens a room whose creator has had its time to configure it.
    pub(super) fn unlock_when_due(&mut self, name: &str, context: &Context<'_>) {
        let room = self.room(name);
        if room.is_some_and(|room| room.locked && !room.is_locked(self.level, context.stamp)) {
            self.change_room(name, |room| room.locked = false);
        }
    }

    pub(super) fn configure_room(
        &mut self,
        name: &str,
        old: &RoomSettings,
        new: RoomSettings,
        context: &mut Context<'_>,
    ) {
        let codes = old.codes_of_change(&new);
        let closes = new.members_only && !old.members_only;
        let locked = self.change_room(name, |room| {
            room.settings = new;
            std::mem::take(&mut room.locked)
        });
        if closes {
            let strangers = |router: &Self| {
                let room = router.rooms.map.get(name)?;
                let strange =
                    |address: &str| router.affiliation(name, address) < Affiliation::Member;
                let occupants = room.occupants.iter();
                let strangers = occupants.filter(|(_, one)| strange(one.address.bare_str()));
                Some(
                    strangers
                        .map(|(nick, _)| removed(nick, 322, ("", "")))
                        .collect(),
                )
            };
            let strangers = strangers(self).unwrap_or_default();
            self.remove_occupants(name, strangers, context);
        }
        if self.has_guards() {
            self.end_if_empty(name);
        }
        // The first configuration is no change.
        if locked == Some(false) && !codes.is_empty() {
            let codes: String = codes
                .iter()
                .map(|code| format!("<status code='{code}'/>"))
                .collect();
            let payload = format!("<x xmlns='{}'>{codes}</x>", ns::MUC_USER);
            let from = self.rooms.address(name);
            let attributes = [("from", from.as_str()), ("type", "groupchat")];
            let message = Routed::made(Kind::Message, &attributes, &payload);
            let full = self.tell_each(name, |_, _, _| Some((0, message.clone())), context);
            self.remove_full(name, full, context);
        }
    }

    /// Destroys a room, and tells each occupant. `destroy` is the element that says why (XEP-0045, 10.9).
    pub(super) fn destroy_room(&mut self, name: &str, destroy: &str, context: &mut Context<'_>) {
        let destroy = match destroy {
            "" => "<destroy/>",
            destroy => destroy,
        };
        self.end_room(name, destroy, &[], context);
    }

    /// Ends all rooms, because there are none any more at their domain.
    pub(super) fn end_rooms(&mut self, context: &mut Context<'_>) {
        let names: Vec<String> = self.rooms.map.keys().cloned().collect();
        for name in names {
            self.end_room(&name, "", &[332], context);
        }
    }

    fn end_room(&mut self, name: &str, destroy: &str, codes: &[u16], context: &mut Context<'_>) {
        let nicks = self
            .rooms
            .map
            .get(name)
            .map(|room| room.occupants.keys().cloned().collect());
        let nicks: Vec<String> = nicks.unwrap_or_default();
        let address = self.rooms.address(name);
        for nick in nicks {
            let Some(occupant) = self.take_occupant(name, &nick) else {
                continue;
            };
            let from = format!("{address}/{nick}");
            let attributes = [("from", from.as_str()), ("type", "unavailable")];
            let presence = Routed::made(Kind::Presence, &attributes, "");
            let notice = Notice {
                role: Role::None,
                presence: &presence,
                codes,
                ending: destroy,
                ..Notice::of(&nick, &occupant, Affiliation::None)
            };
            self.tell_finally(&occupant, &notice.seen(false, true), context);
        }
        self.forget_room(name);
    }
}
