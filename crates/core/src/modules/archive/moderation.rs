//! Moderators retract messages of a room (XEP-0425). The message leaves the history, and the room
//! tells all occupants. In the archive a *tombstone* takes its id, since clients page after the
//! last message that they have seen.
//!
//! Clients know version 0.2 or 0.3 of the XEP. Both requests are taken, and the announcement has
//! both forms.

use super::{of_room, query};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, MessageId, Outcome};
use crate::modules::muc::{self, Role};
use crate::modules::store::{self, Answer, Collection, Lookup, Query, Row, RowId};
use crate::ns::{FASTEN, MODERATE, RETRACT};
use crate::router::{Effects, Level, Router, SessionId};
use crate::stanza::{Kind, RoutedStanza, stanza_id};
use crate::xml::{Xml, element};

/// The request of a moderator.
pub(super) struct Retraction<'a> {
    request: &'a RoutedStanza,
    from: Jid,
    room: Jid,
    id: String,
    reason: Option<String>,
}

impl<'a> Retraction<'a> {
    pub(super) fn read(request: &'a RoutedStanza) -> Option<Self> {
        let (name, namespace) = request.payload()?;
        if !matches!(name, "moderate" | "apply-to")
            || request.stanza_type().as_deref() != Some("set")
        {
            return None;
        }
        let payload = request.children().next()?;
        let moderate = match namespace.as_deref()? {
            FASTEN => payload
                .children()
                .find(|it| it.is("moderate", MODERATE[0]))?,
            namespace if namespace == MODERATE[1] => payload.clone(),
            _ => return None,
        };
        moderate.child("retract")?;
        let (from, room) = request.parties()?;
        Some(Self {
            request,
            from,
            room,
            id: payload.value("id")?.into_owned(),
            reason: moderate.text_of("reason"),
        })
    }

    /// Asks the store whether the message exists.
    pub(super) fn begin(&self, cx: &mut Effects<'_>, sender: SessionId) -> Outcome {
        if cx.level() >= Level::COMPLETE_REMOVAL && is_unarchived(cx, &self.id) {
            return self
                .retract_unarchived(cx)
                .map_or_else(Outcome::Error, |()| Outcome::Result(Xml::default()));
        }

        match self.check(cx) {
            Ok((_, collection, id)) => store::look_up(
                cx,
                sender,
                self.request,
                Query {
                    ids: vec![id],
                    limit: 1,
                    ..Query::of(collection)
                },
            ),
            Err(condition) => Outcome::Error(condition),
        }
    }

    pub(super) fn finish(&self, cx: &mut Effects<'_>, lookup: &Lookup, answer: &Answer) {
        let done = answer
            .as_ref()
            .map_err(|failure| (*failure).into())
            .and_then(|page| {
                let row = page.rows.first().ok_or(StanzaCondition::ItemNotFound)?;
                self.retract(cx, row)
            });
        store::reply(cx, lookup, done.map(|()| Xml::default()));
    }

    /// The room, if the sender is one of its moderators.
    fn moderated_room(&self, router: &Router) -> Result<BareJid<'_>, StanzaCondition> {
        let room = self.room.entity().ok_or(StanzaCondition::ItemNotFound)?;
        let occupant = muc::nick_of(router, &self.from, room)
            .and_then(|nick| muc::find_occupant(router, room, nick));
        if occupant.is_none_or(|it| it.role != Role::Moderator) {
            return Err(StanzaCondition::Forbidden);
        }
        Ok(room)
    }

    fn check(&self, router: &Router) -> Result<(BareJid<'_>, Collection, RowId), StanzaCondition> {
        let room = self.moderated_room(router)?;
        Ok((
            room,
            of_room(router, room).ok_or(StanzaCondition::ItemNotFound)?,
            query::id(&self.id),
        ))
    }

    fn retract(&self, cx: &mut Effects<'_>, row: &Row) -> Result<(), StanzaCondition> {
        let ((room, collection, _), id, author) = (self.check(cx)?, &self.id, row.peer.as_str());
        let (tombstone, announcement) = self.notice(cx, room).stanzas(author, cx.now());
        let entry = MessageId::of_room(cx, room, &announcement)?
            .ok_or(StanzaCondition::ServiceUnavailable)?;
        MessageId {
            collection,
            id: row.id,
        }
        .replace(cx, (room, id), author, &tombstone);
        muc::remove_from_history(cx, room, &self.id);
        cx.emit(Event::Moderated(room, id, Some(row)));

        entry.keep(cx, room.as_str(), &announcement, &Xml::default());
        muc::send_to_each(
            cx,
            room,
            &announcement.with(None, &stanza_id(entry.id, room)),
            |_, _| true,
        );
        Ok(())
    }

    /// Retracts a message that is in no archive. Only the occupants have got it, so only they are
    /// told.
    fn retract_unarchived(&self, cx: &mut Effects<'_>) -> Result<(), StanzaCondition> {
        let room = self.moderated_room(cx)?;
        let (_, announcement) = self.notice(cx, room).stanzas(room.as_str(), cx.now());

        muc::remove_from_history(cx, room, &self.id);
        cx.emit(Event::Moderated(room, &self.id, None));
        muc::send_to_each(cx, room, &announcement, |_, _| true);
        Ok(())
    }

    fn notice<'b>(&'b self, router: &Router, room: BareJid<'b>) -> Notice<'b> {
        let nick = muc::nick_of(router, &self.from, room).unwrap_or_default();
        Notice {
            room,
            id: &self.id,
            by: format!("{room}/{nick}"),
            occupant_id: muc::occupant_id(router, room, self.from.bare_str()),
            reason: self.reason.as_deref(),
        }
    }
}

/// Whether an id names a position in the log, as that of a message without a row does.
pub fn is_unarchived(router: &Router, id: &str) -> bool {
    let mut parts = id.rsplit('-');
    let mut position = || Some((parts.next()?.parse().ok()?, parts.next()?.parse().ok()?));
    position().is_some_and(|(offset, index)| router.stanza_id(index, offset) == id)
}

/// Who has retracted the message with an id in a room, and why.
pub(super) struct Notice<'a> {
    pub(super) room: BareJid<'a>,
    pub(super) id: &'a str,
    pub(super) by: String,
    pub(super) occupant_id: Xml,
    pub(super) reason: Option<&'a str>,
}

impl<'a> Notice<'a> {
    /// A notice in the room's own name.
    pub(super) fn of_room(room: BareJid<'a>, id: &'a str) -> Self {
        Self {
            room,
            id,
            by: room.to_string(),
            occupant_id: Xml::default(),
            reason: None,
        }
    }

    /// The tombstone and the announcement.
    pub(super) fn stanzas(self, author: &str, now: u64) -> (RoutedStanza, RoutedStanza) {
        let Self {
            room,
            id,
            by,
            occupant_id,
            reason,
        } = self;
        let reason = || {
            reason
                .map(|it| element("reason").text(it))
                .unwrap_or_default()
        };
        let old = |what: Xml| {
            element("moderated")
                .ns(MODERATE[0])
                .attr("by", &by)
                .children([what, reason(), occupant_id.clone()])
        };
        let new = element("moderated")
            .ns(MODERATE[1])
            .attr("by", &by)
            .child(occupant_id.clone())
            + reason();
        let stamp = jiff::Timestamp::from_millisecond(now.cast_signed()).unwrap_or_default();
        let retracted = |version: usize| {
            element("retracted")
                .ns(RETRACT[version])
                .attr("stamp", format_args!("{stamp:.0}"))
        };
        let name = format!("retract-{id}");
        let tombstone =
            retracted(1).attr("id", &name).child(new.clone()) + old(retracted(0).empty());
        let tombstone = RoutedStanza::made(
            Kind::Message,
            &[("from", author), ("type", "groupchat")],
            &tombstone,
        );
        let content = element("retract").ns(RETRACT[1]).attr("id", id).child(new)
            + element("apply-to")
                .ns(FASTEN)
                .attr("id", id)
                .child(old(element("retract").ns(RETRACT[0]).empty()));
        let attributes = [
            ("from", room.as_str()),
            ("type", "groupchat"),
            ("id", &name),
        ];
        let announcement = RoutedStanza::made(Kind::Message, &attributes, &content);
        (tombstone, announcement)
    }
}
