//! Edits and deletions in the chat of a conference or a breakout room.
//!
//! The author corrects (XEP-0308) or retracts (XEP-0424) a message, and a moderator removes it
//! (XEP-0425). Unlike in those XEPs, Jitsi names a message by the `id` that its sender has chosen,
//! and a moderator asks in a message. The history tells who the author is. For a message that is no
//! longer there, clients decide that themselves.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::Request;
use super::notice::Rejection;
use super::state::uuid;
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::Outcome;
use crate::modules::muc::{self, Admission, Role};
use crate::ns;
use crate::router::Effects;
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::Child;
use crate::xml::{Xml, element};

const CORRECT: &str = "urn:xmpp:message-correct:0";
const MODERATE: &str = ns::MODERATE[1];
const RETRACT: &str = ns::RETRACT[1];
/// The most characters of a moderator's reason that are kept.
const MAX_REASON_CHARS: usize = 256;

enum Action {
    Correct,
    Retract,
    Moderate { reason: String },
}

impl Action {
    /// What a child of a message asks for, and the id of the target.
    fn read(child: &Child<'_>) -> Option<(Self, String)> {
        let action = if child.is("replace", CORRECT) {
            Self::Correct
        } else if child.is("retract", RETRACT) {
            Self::Retract
        } else if child.is("apply-to", ns::FASTEN) {
            let moderated = child.children().find(|it| it.is("moderated", MODERATE))?;
            moderated.children().find(|it| it.is("retract", RETRACT))?;
            let reason = moderated.text_of("reason").unwrap_or_default();
            Self::Moderate {
                reason: reason.chars().take(MAX_REASON_CHARS).collect(),
            }
        } else {
            return None;
        };
        Some((action, child.value("id")?.into_owned()))
    }
}

/// Handles a groupchat message of an occupant. `None` if it is neither an edit nor a deletion.
pub(super) fn apply(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    room: BareJid<'_>,
) -> Option<Outcome> {
    let stanza = request.stanza;
    let mut actions = stanza.children().filter_map(|it| Action::read(&it));
    let (action, target) = actions.next()?;
    // Clients could follow another one than the one that was checked.
    if actions.next().is_some() {
        return Some(Outcome::Error(StanzaCondition::BadRequest));
    }

    let nick = muc::nick_of(cx, request.from, room)?;
    let is_moderator =
        muc::find_occupant(cx, room, nick).is_some_and(|it| it.role == Role::Moderator);
    let occupant = format!("{room}/{nick}");

    // The occupant id tells the author from somebody who has taken its nick since.
    let id = muc::occupant_id(cx, room, request.from.bare_str());
    let is_own = |said: &RoutedStanza| {
        said.from().as_deref() == Some(occupant.as_str())
            && said.children().any(|it| it.whole == &*id)
    };
    // Anybody can reuse an id, so the oldest message counts.
    let original = muc::recent_messages(cx, room)
        .into_iter()
        .find(|it| it.id().as_deref() == Some(target.as_str()));
    let is_moderated = original.is_some_and(|it| it.has_child("moderated", MODERATE));
    let is_author = original.is_none_or(is_own);

    Some(match action {
        Action::Moderate { reason } if is_moderator => {
            moderate(
                cx,
                request,
                room,
                &target,
                (occupant.as_str(), reason.as_str()),
            );
            Outcome::Handled
        }
        Action::Moderate { .. } => Outcome::Error(StanzaCondition::Forbidden),
        Action::Correct | Action::Retract if is_moderated => {
            Rejection::not_allowed("A moderator has deleted this message", None).answer(stanza)
        }
        Action::Correct | Action::Retract if !is_author => {
            Outcome::Error(StanzaCondition::Forbidden)
        }
        Action::Correct => muc::route(cx, request.sender, stanza, Admission::default()),
        Action::Retract => {
            let unstored = stanza.with(None, &no_store());
            let outcome = muc::route(cx, request.sender, &unstored, Admission::default());
            if matches!(outcome, Outcome::Handled) {
                let mut versions = Versions::of(&target);
                muc::revise_history(cx, room, |said| {
                    let is_retracted = is_own(said) && versions.include(said);
                    (!is_retracted).then(|| said.clone())
                });
            }
            outcome
        }
    })
}

/// Replaces a message and its corrections by one tombstone, and tells all occupants.
fn moderate(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    room: BareJid<'_>,
    target: &str,
    (moderator, reason): (&str, &str),
) {
    let moderated = |what: Xml| {
        let reason = (!reason.is_empty()).then(|| element("reason").text(reason));
        let start = element("moderated").ns(MODERATE).attr("by", moderator);
        start.child(what + reason.unwrap_or_default())
    };
    let message = |from: &str, id: &str, payload: Xml| {
        let attributes = [("from", from), ("type", "groupchat"), ("id", id)];
        RoutedStanza::made(Kind::Message, &attributes, &payload)
    };

    let now = Timestamp::from_millisecond(cx.now().cast_signed()).unwrap_or_default();
    let retracted = element("retracted").ns(RETRACT).attr("stamp", now).empty();
    let mut tombstone = Some(moderated(retracted));
    let mut versions = Versions::of(target);
    muc::revise_history(cx, room, |said| {
        if !versions.include(said) {
            return Some(said.clone());
        }
        Some(message(&said.from()?, target, tombstone.take()?))
    });

    let content = moderated(element("retract").ns(RETRACT).empty());
    let applied = element("apply-to").ns(ns::FASTEN).attr("id", target);
    let id = uuid(cx, request.site);
    let announcement = message(room.as_str(), &id, applied.child(content) + no_store());
    muc::send_to_each(cx, room, &announcement, |_, _| true);
}

/// Finds a message and its corrections in the history, oldest first.
struct Versions<'a> {
    target: &'a str,
    /// The sender and the id of each correction, which the next one may name. Anybody can reuse an
    /// id, so it counts only for that sender.
    corrections: BTreeSet<(String, String)>,
}

impl<'a> Versions<'a> {
    const fn of(target: &'a str) -> Self {
        Self {
            target,
            corrections: BTreeSet::new(),
        }
    }

    fn include(&mut self, said: &RoutedStanza) -> bool {
        let from = said.from().unwrap_or_default().into_owned();
        let is_known =
            |id: &str| id == self.target || self.corrections.contains(&(from.clone(), id.into()));

        let own = said.id();
        let is_named = own.as_deref().is_some_and(is_known);
        let corrects = said
            .children()
            .filter(|it| it.is("replace", CORRECT))
            .any(|it| it.value("id").is_some_and(|id| is_known(&id)));

        if corrects && let Some(own) = own {
            self.corrections.insert((from, own.into_owned()));
        }
        is_named || corrects
    }
}

fn no_store() -> Xml {
    element("no-store").ns(ns::HINTS).empty()
}
