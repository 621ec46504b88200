//! What the occupants of a room are told, and who is removed.
//!
//! Everybody gets the same event as one stanza, of which there are at most three forms: one with the real address of its
//! occupant, one without, and the occupant's own with the code 110.
//!
//! An occupant whose queue has no space leaves the room with the code 333. The presence that tells
//! it so uses the space that queues reserve for replies.

use ring::digest::{SHA256, digest};

use super::room::Occupant;
use super::shared_nicks::Recipient;
use crate::jid::Jid;
use crate::ns;
use crate::router::{Affiliation, Context, Item, Role, Room, Router};
use crate::stanza::{Kind, Routed};
use crate::text::escape;

/// The most forms of one event.
const FORMS: u32 = 3;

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
    pub(super) presence: &'a Routed,
    /// The nick that the occupant has from now on.
    pub(super) new_nick: Option<&'a str>,
    /// The nick of who caused the change.
    pub(super) actor: &'a str,
    pub(super) reason: &'a str,
    /// The element that says that the room ends; empty if it does not.
    pub(super) ending: &'a str,
    /// Status codes for everybody.
    pub(super) codes: &'a [u16],
    /// Status codes for the occupant itself, beside 110.
    pub(super) own_codes: &'a [u16],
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
            ending: "",
            codes: &[],
            own_codes: &[],
        }
    }

    /// The presence for one of its recipients.
    pub(super) fn seen(&self, with_address: bool, own: bool) -> Routed {
        let (affiliation, role) = (self.affiliation.as_str(), self.role.as_str());
        let mut x = format!(
            "<x xmlns='{}'><item affiliation='{affiliation}' role='{role}'",
            ns::MUC_USER
        );
        if with_address {
            x += &format!(" jid='{}'", escape(self.address.as_str()));
        }
        if let Some(nick) = self.new_nick {
            x += &format!(" nick='{}'", escape(nick));
        }
        x.push('>');
        if !self.actor.is_empty() {
            x += &format!("<actor nick='{}'/>", escape(self.actor));
        }
        if !self.reason.is_empty() {
            x += &format!("<reason>{}</reason>", escape(self.reason));
        }
        x += "</item>";
        x += self.ending;
        let own = if own {
            Some((&110, self.own_codes))
        } else {
            None
        };
        let own = own
            .into_iter()
            .flat_map(|(first, others)| std::iter::once(first).chain(others));
        for code in own.chain(self.codes) {
            x += &format!("<status code='{code}'/>");
        }
        x += "</x>";
        self.presence.with(None, &x)
    }
}

/// The presence that says that nobody is at this address in a room.
pub(super) fn absent(address: &str, codes: &[u16]) -> Routed {
    let codes: String = codes
        .iter()
        .map(|code| format!("<status code='{code}'/>"))
        .collect();
    let x = format!(
        "<x xmlns='{}'><item affiliation='none' role='none'/>{codes}</x>",
        ns::MUC_USER
    );
    Routed::made(
        Kind::Presence,
        &[("from", address), ("type", "unavailable")],
        &x,
    )
}

impl Router {
    /// Queues a stanza for a recipient. Returns false if there is no space for it. The caller gives each text an offset of its
    /// own.
    pub(super) fn tell(
        &mut self,
        to: Recipient<'_>,
        stanza: &Routed,
        context: &mut Context<'_>,
    ) -> bool {
        match to.session {
            Some(_) if self.is_blocked_by(to, stanza) => true,
            Some(session) => {
                let place = (context.index, context.offset);
                let item = Item::for_all(stanza.clone(), place, context.stamp);
                let fits = self.has_space_for_copy(session, stanza, place)
                    && self.requeue(session, item, context).is_ok();
                self.ledger.replies += u64::from(fits);
                fits
            }
            None => {
                // The text is not shared: several occupants may have the queue of this bridge, and each needs its address.
                let stanza = stanza.with(Some(to.address.as_str()), "");
                let Some(session) = self.session_of(to.address, &stanza) else {
                    // Its last session has just ended, so it is about to leave.
                    return true;
                };
                let place = (context.index, context.offset);
                let fits = self.has_space_for_copy(session, &stanza, place)
                    && self.reply(session, stanza.clone(), context);
                if fits {
                    self.note_sent(session, &stanza);
                }
                fits
            }
        }
    }

    /// Tells a newcomer who is in the room. Returns false if there is no space for it.
    pub(super) fn tell_of(
        &mut self,
        newcomer: Recipient<'_>,
        (nick, occupant): (&str, &Occupant),
        with_address: bool,
        context: &mut Context<'_>,
    ) -> bool {
        let introduction = &occupant.introduction;
        let make =
            || Notice::of(nick, occupant, introduction.affiliation).seen(with_address, false);
        let (text, place) = introduction.text(with_address, make);
        if newcomer.session.is_none() {
            // Several addresses may have the queue of this bridge, so each copy needs a place of its own.
            let fits = self.tell(newcomer, text, context);
            context.offset += 1;
            return fits;
        }
        let now = (context.index, context.offset);
        (context.index, context.offset) = place;
        let fits = self.tell(newcomer, text, context);
        (context.index, context.offset) = now;
        fits
    }

    /// Tells an occupant for the last time, for which there is more space.
    pub(super) fn tell_finally(
        &mut self,
        occupant: &Occupant,
        stanza: &Routed,
        context: &mut Context<'_>,
    ) {
        for to in occupant.recipients() {
            self.tell_one_finally(to, stanza, context);
        }
    }

    /// The same for one of those that share its nick.
    pub(super) fn tell_one_finally(
        &mut self,
        to: Recipient<'_>,
        stanza: &Routed,
        context: &mut Context<'_>,
    ) {
        match to.session {
            Some(_) if self.is_blocked_by(to, stanza) => {}
            Some(session) => {
                self.reply_with_own_id(session, stanza.clone(), context);
            }
            None => {
                let to = to.address.as_str();
                self.send_to(to, &stanza.with(Some(to), ""), context);
            }
        }
    }

    /// Tells everybody the presence of an occupant. Returns the real addresses of those who have no space for it.
    #[must_use]
    pub(super) fn tell_presence(
        &mut self,
        room: &str,
        nick: &str,
        context: &mut Context<'_>,
    ) -> Vec<Jid> {
        let Some(occupant) = self
            .room(room)
            .and_then(|it| it.occupants.get(nick))
            .cloned()
        else {
            return Vec::new();
        };
        let affiliation = self.affiliation(room, occupant.address.bare_str());
        self.tell_notice(room, &Notice::of(nick, &occupant, affiliation), context)
    }

    /// Tells a notice to its audience. Returns the real addresses of those who have no space for it.
    #[must_use]
    pub(super) fn tell_notice(
        &mut self,
        room: &str,
        notice: &Notice<'_>,
        context: &mut Context<'_>,
    ) -> Vec<Jid> {
        let (mut hidden, mut open) = (None, None);
        self.tell_each(
            room,
            |room, nick, occupant| {
                let own = nick == notice.nick;
                match notice.audience {
                    Audience::Itself if !own => return None,
                    Audience::Others if own => return None,
                    Audience::All | Audience::Itself | Audience::Others => {}
                }
                let with_address = room.shows_addresses_to(occupant.role);
                if own {
                    return Some((2, notice.seen(with_address, true)));
                }
                let (number, form) = match with_address {
                    true => (1, &mut open),
                    false => (0, &mut hidden),
                };
                let form = form.get_or_insert_with(|| notice.seen(with_address, false));
                Some((number, form.clone()))
            },
            context,
        )
    }

    /// Tells each occupant what `choose` returns for it, if anything: one of several texts, with its number below
    /// [`FORMS`]. Returns the real addresses of those who have no space for it.
    #[must_use]
    pub(super) fn tell_each(
        &mut self,
        room: &str,
        mut choose: impl FnMut(&Room, &str, &Occupant) -> Option<(u32, Routed)>,
        context: &mut Context<'_>,
    ) -> Vec<Jid> {
        let Some(room) = self.rooms.map.get(room).cloned() else {
            return Vec::new();
        };
        let mut full = Vec::new();
        let first = context.offset;
        let mut next = first + FORMS;
        for (nick, occupant) in room.occupants.iter() {
            let Some((number, stanza)) = choose(&room, nick, occupant) else {
                continue;
            };
            // Clients share the text, and so its place. A bridge may get it several times.
            context.offset = first + number;
            if occupant.session.is_none() {
                context.offset = next;
                next += 1;
            }
            for to in occupant.recipients() {
                if !self.tell(to, &stanza, context) {
                    full.push(to.address.clone());
                }
            }
        }
        context.offset = next;
        full
    }

    /// Tells all occupants the present state of one of them. If its role is one whose presences others do not get, they see
    /// it leave.
    pub(super) fn tell_occupant(
        &mut self,
        room: &str,
        nick: &str,
        (actor, reason): (&str, &str),
        context: &mut Context<'_>,
    ) {
        let Some(found) = self.rooms.map.get(room) else {
            return;
        };
        let Some(mut occupant) = found.occupants.get(nick).cloned() else {
            return;
        };
        let (shows, was_shown) = (found.settings.shows(occupant.role), occupant.shown);
        let affiliation = self.affiliation(room, occupant.address.bare_str());
        let mut full = Vec::new();
        if shows != was_shown {
            occupant.shown = shows;
            self.change_occupant(room, nick, |occupant| occupant.shown = shows, context);
        }
        if was_shown && !shows {
            let from = format!("{}/{nick}", self.rooms.address(room));
            let attributes = [("from", from.as_str()), ("type", "unavailable")];
            let id = self.occupant_id(room, occupant.address.bare_str());
            let gone = Routed::made(Kind::Presence, &attributes, &id);
            let notice = Notice {
                role: Role::None,
                audience: Audience::Others,
                presence: &gone,
                ..Notice::of(nick, &occupant, affiliation)
            };
            full = self.tell_notice(room, &notice, context);
        }
        let notice = Notice {
            actor,
            reason,
            ..Notice::of(nick, &occupant, affiliation)
        };
        full.extend(self.tell_notice(room, &notice, context));
        self.remove_full(room, full, context);
    }

    /// Puts an occupant into a room without a word.
    pub(super) fn put_occupant(&mut self, room: &str, nick: &str, occupant: Occupant) {
        self.rooms.put_place(&occupant.address, room, nick);
        self.change_room(room, |room| room.occupants.insert(nick, occupant));
    }

    /// The element that tells occupants apart who use the same nick one after the other (XEP-0421). Nobody can compute
    /// the address from it.
    pub(super) fn occupant_id(&self, room: &str, bare: &str) -> String {
        let salt = self
            .rooms
            .service
            .as_ref()
            .map_or(0, |service| service.salt);
        let mut text = salt.to_be_bytes().to_vec();
        // A slash occurs in neither of the two.
        text.extend_from_slice(format!("{room}/{bare}").as_bytes());
        let digest = digest(&SHA256, &text);
        let id: String = digest
            .as_ref()
            .iter()
            .take(16)
            .map(|byte| format!("{byte:02x}"))
            .collect();
        format!("<occupant-id xmlns='{}' id='{id}'/>", ns::OCCUPANT_ID)
    }
}
