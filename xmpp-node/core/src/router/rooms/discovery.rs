//! What a room, and the domain of the rooms, say of themselves (XEP-0045, 6; XEP-0030).

use std::ops::Range;

use super::forms::field;
use super::{Outcome, Visit};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::ns;
use crate::router::{Level, Room, Router};
use crate::stanza::{Kind, Routed};
use crate::text::escape;

/// The most rooms or occupants in an answer.
const LISTED: usize = 1000;
/// The node by which a client asks for the nick that is reserved for it (XEP-0045, 7.12).
const RESERVED_NICK: &str = "x-roomuser-item";

impl Router {
    /// Answers a request to the domain of the rooms.
    pub(super) fn request_to_room_service(
        &self,
        from: &Jid,
        stanza: &Routed,
        now: u64,
    ) -> Result<Outcome, StanzaCondition> {
        let payload = stanza.payload();
        let namespace = payload
            .and_then(|(_, namespace)| namespace)
            .unwrap_or_default();
        if stanza.kind != Kind::Iq || stanza.stanza_type().as_deref() != Some("get") {
            return Err(StanzaCondition::ServiceUnavailable);
        }
        let answer = match &*namespace {
            ns::PING => String::new(),
            ns::DISCO_INFO | ns::DISCO_ITEMS if self.names_node(stanza) => {
                return Err(StanzaCondition::ItemNotFound);
            }
            ns::DISCO_INFO => {
                let known = [ns::DISCO_INFO, ns::DISCO_ITEMS, ns::MUC, ns::PING];
                let more = self.has_guards().then_some(ns::OCCUPANT_ID);
                let pages = (self.level >= Level::INTEROP).then_some(ns::RESULT_SET);
                let known = features(known.into_iter().chain(more).chain(pages));
                format!(
                    "<query xmlns='{}'><identity category='conference' type='text' name='Chat rooms'/>{known}</query>",
                    ns::DISCO_INFO
                )
            }
            ns::DISCO_ITEMS => {
                // Among guests, the name of a conference is often all that protects it.
                let user = self.user_of_address(from.bare_str());
                let guest = self.has_guards() && user.is_some_and(|user| user.temporary.is_some());
                // A hidden room is shown to those who are in it.
                let shown = |name: &str, room: &Room| {
                    !guest && !room.is_locked(self.level, now) && room.settings.public
                        || self.rooms.nick(from, name).is_some()
                };
                let rooms = self
                    .rooms()
                    .filter(|(name, _)| self.may_know(from, name))
                    .filter(|(name, room)| shown(name, room));
                let (names, rooms): (Vec<&str>, Vec<&Room>) = rooms.unzip();
                let (range, set) = match self.level >= Level::INTEROP {
                    true => page(&names, stanza)?,
                    false => (0..names.len().min(LISTED), String::new()),
                };
                let items: String = range.map(|at| self.item(names[at], rooms[at])).collect();
                format!("<query xmlns='{}'>{items}{set}</query>", ns::DISCO_ITEMS)
            }
            _ => return Err(StanzaCondition::ServiceUnavailable),
        };
        Ok(Outcome::Answer(answer))
    }

    /// Whether a request is about a node (XEP-0030, 3.2 and 4.2).
    fn names_node(&self, stanza: &Routed) -> bool {
        self.level >= Level::CONFORMANCE && stanza.payload_attribute("node").is_some()
    }

    fn item(&self, name: &str, room: &Room) -> String {
        let address = self.rooms.address(name);
        let (address, title) = (escape(&address), escape(title(name, room)));
        format!("<item jid='{address}' name='{title}'/>")
    }

    /// Says what kind of room this is.
    pub(super) fn describe_room(&self, visit: &Visit<'_>) -> Result<Outcome, StanzaCondition> {
        let room = self.known_room(visit)?;
        match visit.stanza.payload_attribute("node").as_deref() {
            None => {}
            Some(RESERVED_NICK) => {
                let identity = match room.nick_reserved_for(visit.bare()) {
                    Some(nick) => format!(
                        "<identity category='conference' type='text' name='{}'/>",
                        escape(nick)
                    ),
                    None => String::new(),
                };
                return Ok(Outcome::Answer(format!(
                    "<query xmlns='{}' node='{RESERVED_NICK}'>{identity}</query>",
                    ns::DISCO_INFO
                )));
            }
            Some(_) => return Err(StanzaCondition::ItemNotFound),
        }
        let settings = &room.settings;
        let kinds = [
            (settings.members_only, "muc_membersonly", "muc_open"),
            (settings.moderated, "muc_moderated", "muc_unmoderated"),
            (
                settings.shows_addresses,
                "muc_nonanonymous",
                "muc_semianonymous",
            ),
            (
                !settings.password.is_empty(),
                "muc_passwordprotected",
                "muc_unsecured",
            ),
            (settings.persistent, "muc_persistent", "muc_temporary"),
            (settings.public, "muc_public", "muc_hidden"),
        ];
        let kinds = kinds.map(|(is, yes, no)| if is { yes } else { no });
        let known = [
            ns::DISCO_INFO,
            ns::DISCO_ITEMS,
            ns::MUC,
            ns::MUC_STABLE_ID,
            ns::MUC_REQUEST,
            ns::REGISTER,
            ns::OCCUPANT_ID,
            ns::STANZA_ID,
            ns::PING,
        ];
        let more = self.has_guards().then_some(ns::MUC_SELF_PING);
        let features = features(known.into_iter().chain(more).chain(kinds));
        // Only those who could enter the room may know what is spoken about.
        let subject = room
            .subject
            .as_ref()
            .filter(|_| self.may_look_into(visit, room));
        let subject = subject.and_then(|said| said.stanza.child_text("subject"));
        let about: [(&str, &str, &str); 5] = [
            (
                "roominfo_description",
                "Description",
                &*settings.description,
            ),
            (
                "roominfo_occupants",
                "Occupants",
                &room.occupants.len().to_string(),
            ),
            ("roominfo_subject", "Subject", &subject.unwrap_or_default()),
            (
                "roominfo_created_timestamp",
                "Created",
                &room.created.to_string(),
            ),
            (
                "roomconfig_allowpm",
                "Who may send private messages",
                settings.writers(),
            ),
        ];
        let about = about.map(|(name, label, value)| {
            let is_list = name == "roomconfig_allowpm" && self.level >= Level::INTEROP;
            let kind = if is_list {
                "list-single"
            } else {
                "text-single"
            };
            field(&format!("muc#{name}"), kind, label, value)
        });
        let may = [
            (
                "roominfo_changesubject",
                "All may change the subject",
                settings.open_subject,
            ),
            (
                "roomconfig_allowinvites",
                "All may invite others",
                settings.open_invitations,
            ),
        ];
        let may = may.map(|(name, label, is)| {
            field(
                &format!("muc#{name}"),
                "boolean",
                label,
                if is { "1" } else { "0" },
            )
        });
        let kind = field("FORM_TYPE", "hidden", "", ns::MUC_INFO);
        Ok(Outcome::Answer(format!(
            "<query xmlns='{}'><identity category='conference' type='text' name='{}'/>{features}\
             <x xmlns='{}' type='result'>{kind}{}{}</x></query>",
            ns::DISCO_INFO,
            escape(title(visit.room, room)),
            ns::FORM,
            about.concat(),
            may.concat()
        )))
    }

    /// Lists the occupants of a room to those who could enter it or are in it.
    pub(super) fn list_occupants(&self, visit: &Visit<'_>) -> Result<Outcome, StanzaCondition> {
        let room = self.known_room(visit)?;
        if self.names_node(visit.stanza) {
            return Err(StanzaCondition::ItemNotFound);
        }
        let address = self.rooms.address(visit.room);
        let mut items = String::new();
        if self.may_look_into(visit, room) {
            let all = room.occupants.iter();
            let shown = all.filter(|(_, one)| one.shown || !self.has_guards());
            for (nick, _) in shown.take(LISTED) {
                items += &format!("<item jid='{}'/>", escape(&format!("{address}/{nick}")));
            }
        }
        let answer = format!("<query xmlns='{}'>{items}</query>", ns::DISCO_ITEMS);
        Ok(Outcome::Answer(answer))
    }

    /// Whether the sender is in a room, or could enter it without being known there.
    fn may_look_into(&self, visit: &Visit<'_>, room: &Room) -> bool {
        let settings = &room.settings;
        let open = settings.public && !settings.members_only && settings.password.is_empty();
        open || self.rooms.nick(&visit.from, visit.room).is_some()
    }

    /// The addressed room, if it exists for the sender.
    pub(super) fn known_room(&self, visit: &Visit<'_>) -> Result<&Room, StanzaCondition> {
        let inside = self.rooms.nick(&visit.from, visit.room).is_some();
        let room = self.room(visit.room).filter(|room| !room.locked || inside);
        room.ok_or(StanzaCondition::ItemNotFound)
    }
}

/// The part of a sorted list that a request asks for, and the element that says which part that is (XEP-0059). There is no
/// such element if the whole list answers a plain request.
fn page(names: &[&str], request: &Routed) -> Result<(Range<usize>, String), StanzaCondition> {
    let query = request.children().next();
    let set = query.and_then(|query| query.children().find(|it| it.is("set", ns::RESULT_SET)));
    let text = |name: &str| set.as_ref()?.text_of(name);
    let number = |name: &str| {
        let number = text(name).map(|it| it.trim().parse::<usize>());
        number.transpose().map_err(|_| StanzaCondition::BadRequest)
    };
    let (count, most) = (names.len(), number("max")?.unwrap_or(LISTED).min(LISTED));
    let from = |start: usize| start..count.min(start + most);
    let range = match (text("after"), text("before")) {
        (Some(after), _) => from(names.partition_point(|it| *it <= after.as_str())),
        (None, Some(before)) => {
            let end = names.partition_point(|it| before.is_empty() || *it < before.as_str());
            end.saturating_sub(most)..end
        }
        (None, None) => from(number("index")?.unwrap_or(0).min(count)),
    };
    if set.is_none() && range.len() == count {
        return Ok((range, String::new()));
    }
    let listed = &names[range.clone()];
    let ends = listed.first().zip(listed.last()).map(|(first, last)| {
        let (index, first, last) = (range.start, escape(first), escape(last));
        format!("<first index='{index}'>{first}</first><last>{last}</last>")
    });
    let set = format!(
        "<set xmlns='{}'>{}<count>{count}</count></set>",
        ns::RESULT_SET,
        ends.unwrap_or_default()
    );
    Ok((range, set))
}

fn features(names: impl Iterator<Item = &'static str>) -> String {
    names
        .map(|name| format!("<feature var='{name}'/>"))
        .collect()
}

/// The name of a room for people.
fn title<'a>(name: &'a str, room: &'a Room) -> &'a str {
    match room.settings.name.as_str() {
        "" => name,
        title => title,
    }
}
