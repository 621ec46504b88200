//! Approval hooks: which stanzas of clients a back end must approve, and what it is asked.
//!
//! Only the settings are replicated. The client's node asks before it proposes a stanza, so that a
//! refused one never enters the log.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Application, THIS, get};
use crate::jid::Jid;
use crate::modules::events::Webhook;
use crate::modules::pep::exposure::{self, Exposure};
use crate::modules::{muc, shared_roster};
use crate::ns;
use crate::router::{Added, Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::{Child, Piece, Pieces};
use crate::text::unescape_text;
use crate::xml::{Xml, element};

/// The approval hook of an application.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hook {
    /// The server that is asked. It has the same signing secrets as the application's webhook.
    pub receiver: Webhook,
    /// Whether stanzas pass while the hook fails.
    pub allows_on_failure: bool,
    /// The hook's timeout in milliseconds, unless it is the default. See
    /// [`Command::PutWithTimeout`](super::Command).
    #[serde(default)]
    pub timeout: Added<{ Level::APPROVAL_TIMEOUTS.0 }, Option<u32>>,
}

impl Hook {
    /// How long the hook has for an answer.
    pub fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout.unwrap_or(2000).into())
    }
}

/// What a stanza needs before it is proposed.
#[derive(Debug, PartialEq, Eq)]
pub enum Requirement {
    /// Nothing.
    Nothing,
    /// The hook must approve this.
    Approval(Question),
    /// The stanza gets an error with this text.
    Refusal(&'static str),
    /// The stanza passes with these children in place of its own.
    Replacement(Xml),
}

/// The body of a request to a hook.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct Question {
    /// The sender's bare address.
    pub from: String,
    /// The bare address of the recipient, room or service.
    pub to: String,
    /// The type of a message, or `item`.
    #[serde(rename = "type")]
    pub kind: String,
    /// The ID that the sender has given the stanza.
    pub id: Option<String>,
    /// The bodies and subjects of a message, or the text in an item.
    pub text: String,
    /// The whole stanza.
    pub xml: String,
    /// The sender's display name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub display_name: Option<String>,
    /// The local room of a message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub room: Option<RoomFacts>,
}

/// What a hook learns about a room.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct RoomFacts {
    /// The room's title.
    pub title: String,
    /// Whether only members can enter.
    pub members_only: bool,
    /// The sender's affiliation.
    pub affiliation: &'static str,
}

/// The hooks, by application.
pub fn hooks(router: &Router) -> &BTreeMap<String, Hook> {
    &router.state(THIS).approvals
}

/// The application that approves the stanzas of a session, and its hook. A bridge has none.
#[inline]
pub fn hook_for<'a>(router: &'a Router, sender: &Jid) -> Option<(&'a String, &'a Hook)> {
    hooks(router).iter().find(|(name, _)| {
        sender.local().is_some()
            && get(router, name).is_some_and(|it| it.covers(router, sender.domain()))
    })
}

/// The domains of users whose stanzas a hook of this application would approve.
pub fn domains<'a>(
    router: &'a Router,
    application: &'a Application,
) -> impl Iterator<Item = &'a str> {
    let named = application.domains.iter().map(String::as_str);
    let default = application.domains.is_empty().then(|| router.domain());
    named.chain(default).filter(|it| router.is_local(it))
}

/// Another application whose hook approves a domain of this one, and that domain.
pub fn rival<'a>(router: &'a Router, application: &'a Application) -> Option<(&'a str, &'a str)> {
    let others = hooks(router).keys().filter(|it| **it != application.name);
    others.filter_map(|it| get(router, it)).find_map(|other| {
        let shared = domains(router, application).find(|it| other.covers(router, it))?;
        Some((other.name.as_str(), shared))
    })
}

/// Whether a stanza can have a [`requirement`].
pub fn concerns(stanza: &RoutedStanza) -> bool {
    match stanza.kind {
        Kind::Message => !stanza.is_signal(),
        Kind::Iq => pubsub_change(stanza).is_some(),
        Kind::Presence => false,
    }
}

/// Judges a stanza that [`concerns`] the hook. For an IQ, the state must include the earlier
/// stanzas of its sender, which can change who reads a node.
pub fn requirement(router: &Router, stanza: &RoutedStanza) -> Requirement {
    let Some((from, to)) = stanza.parties() else {
        return Requirement::Refusal("The recipient's address is invalid.");
    };
    // Apps show a message as retracted at once, and no error for that.
    if let Some(retraction) = stanza.bare_retraction() {
        let fallback = element("fallback")
            .ns(ns::FALLBACK)
            .attr("for", ns::RETRACT[1]);
        let body = element("body").text("/me retracted a previous message");
        return Requirement::Replacement(retraction + fallback.empty() + body);
    }
    let room = to
        .entity()
        .and_then(|it| Some((it, muc::find_room(router, it)?)));
    let is_to_all = stanza.stanza_type().as_deref() == Some("groupchat");
    if let Some(why) = room
        .filter(|_| is_to_all)
        .and_then(|it| muc::silence(router, &from, it.0, stanza))
    {
        return Requirement::Refusal(why);
    }

    let ask = |kind: &str, text| {
        Requirement::Approval(Question {
            from: from.bare_str().to_owned(),
            to: to.bare_str().to_owned(),
            kind: kind.to_owned(),
            id: stanza.id().map(String::from),
            text,
            xml: stanza.exported(),
            display_name: shared_roster::membership(router, from.bare_str())
                .map(|it| it.name.clone())
                .filter(|it| !it.is_empty()),
            room: room.map(|(jid, room)| RoomFacts {
                title: room.settings.name.clone(),
                members_only: room.settings.members_only,
                affiliation: muc::affiliation_of(router, jid, from.bare_str()).as_str(),
            }),
        })
    };

    let Some(pubsub) = pubsub_change(stanza) else {
        let parts = stanza
            .children()
            .filter(|it| matches!(it.name, "body" | "subject"));
        let texts: Vec<String> = parts.map(|it| texts_in(&it).concat()).collect();
        let kind = stanza.stanza_type();
        return ask(kind.as_deref().unwrap_or("normal"), texts.join("\n"));
    };

    let item = pubsub.child("publish");
    let exposure = match from.entity().filter(|it| it.as_str() == to.as_str()) {
        Some(owner) => exposure::of(router, owner, &pubsub),
        None if item.is_some() => Exposure::Item,
        None => Exposure::Nothing,
    };
    match exposure {
        Exposure::Nothing => Requirement::Nothing,
        Exposure::Item => {
            let mut texts = item.as_ref().map(texts_in).unwrap_or_default();
            texts.retain(|it| !it.trim().is_empty());
            ask("item", texts.join("\n"))
        }
        Exposure::PrivateItems => Requirement::Refusal(
            "Shared items need an approval. Purge this private node, share it, and publish again.",
        ),
    }
}

fn pubsub_change(stanza: &RoutedStanza) -> Option<Child<'_>> {
    let is_set = stanza.kind == Kind::Iq && stanza.stanza_type().as_deref() == Some("set");
    let payload = is_set.then(|| stanza.children().next())?;
    payload.filter(|it| it.name == "pubsub")
}

/// The runs of character data between the tags in an element.
fn texts_in(element: &Child<'_>) -> Vec<String> {
    let mut texts = vec![String::new()];
    for piece in Pieces::new(element.inner()) {
        match (piece, texts.last_mut()) {
            (Piece::Text(raw), Some(last)) => last.push_str(&unescape_text(raw)),
            (Piece::CData(text), Some(last)) => last.push_str(text),
            _ => texts.push(String::new()),
        }
    }
    texts
}
