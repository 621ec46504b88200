//! Message carbons: copies of messages for all clients of a user (XEP-0280).
//!
//! | A message | Clients that get a copy |
//! |---|---|
//! | that a client of the user sends | all others of the user, unless the message is for the user itself |
//! | that an application or a gateway sends for the user | all of the user, with the same exception |
//! | that a client of the user receives | all others of the user, except the sender |
//!
//! Only clients that asked for copies get them, whether or not they are available. A message that
//! waited for the user reaches one client and is not copied. A client that gets copies and has lost
//! its connection is the last choice for the original message, so that a sleeping phone takes no
//! messages away from the client that is in use.
//!
//! A copy is a stanza of the server's own: it does not count as an accepted stanza, and is dropped
//! with the session of its client. It contains the `stanza-id` of the original. If the session that
//! had the original ends, the client with the copy may get the original too, and recognises it by
//! that id.
//!
//! Copies and chat states are dropped if half of a client's queue is full. Otherwise they would
//! pile up for a sleeping phone, and messages for the user would be refused.

use crate::jid::Jid;
use crate::module::{Envelope, Event, Iq, Module, NoCommand, Outcome, Target};
use crate::ns;
use crate::router::{Effects, Level, Router, SessionId, first};
use crate::stanza::{Kind, RoutedStanza, stanza_id};
use crate::xml::{Xml, element};

#[derive(Clone, Copy)]
pub(crate) struct Carbons(());

const THIS: Carbons = Carbons(());

impl Module for Carbons {
    const SINCE: Level = Level::DEVICES;
    const FEATURES: &[&str] = &[ns::CARBONS];
    const XEPS: &[(u16, &str)] = &[(280, "Message Carbons")];

    type State = ();
    type User = ();
    /// Whether the client has enabled carbons.
    type Session = bool;
    type Command = NoCommand;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        // All clients that are in a room get what is said there.
        if envelope.origin.is_client()
            && envelope.stanza.kind == Kind::Message
            && !envelope.to_service
        {
            copy_sent(cx, envelope.sender, &[envelope.sender], envelope.stanza);
        }
        None
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Posted(author, message) = event {
            copy_written(cx, author, &[], message);
        }
    }

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let (Target::Own(_), ("set", name @ ("enable" | "disable"), ns::CARBONS)) =
            (iq.target, iq.request)
        else {
            return None;
        };
        cx.change_session(THIS, iq.sender, |enabled| *enabled = name == "enable");
        iq.result(&Xml::default())
    }
}

pub(super) fn enable(cx: &mut Effects<'_>, session: SessionId) {
    cx.change_session(THIS, session, |enabled| *enabled = true);
}

pub(super) fn is_enabled(router: &Router, session: SessionId) -> bool {
    router.session_state(THIS, session) == Some(&true)
}

/// A message as its recipient gets it. Only early versions of XEP-0280 remove `<private/>`.
pub(super) fn as_delivered(router: &Router, message: RoutedStanza) -> RoutedStanza {
    if (Level::DEVICES..Level::CARBONS_KEEP_PRIVATE).contains(&router.level()) {
        message.without_child("private", ns::CARBONS)
    } else {
        message
    }
}

/// Copies a message that a client has sent to all clients of its user but `except`, among which the
/// sender is.
pub(super) fn copy_sent(
    cx: &mut Effects<'_>,
    sender: SessionId,
    except: &[SessionId],
    message: &RoutedStanza,
) {
    // An invitation comes from the room.
    if let Some(client) = with_listeners(cx, sender)
        && message.from().as_deref() == Some(client.as_str())
    {
        copy_written(cx, &client, except, message);
    }
}

pub(super) fn copy_written(
    cx: &mut Effects<'_>,
    client: &Jid,
    except: &[SessionId],
    message: &RoutedStanza,
) {
    // A message to the user itself is copied when one of its clients receives it.
    if message
        .to()
        .is_none_or(|to| to.split('/').next() != Some(client.bare_str()))
    {
        copy(cx, "sent", client, except, message);
    }
}

/// Copies a message that was queued for a client to the other clients of its user.
pub(super) fn copy_received(
    cx: &mut Effects<'_>,
    sender: SessionId,
    recipient: SessionId,
    message: &RoutedStanza,
) {
    if let Some(client) = with_listeners(cx, recipient) {
        copy(cx, "received", &client, &[sender, recipient], message);
    }
}

/// The JID of a client, if its user has several and one of them has enabled carbons.
fn with_listeners(cx: &Effects<'_>, id: SessionId) -> Option<Jid> {
    if cx.is_only_client(id) {
        return None;
    }

    let client = cx.jid_of(id)?;
    let clients = &cx.account(client.entity()?)?.sessions;
    let has_listeners = clients.len() > 1 && clients.values().any(|it| is_enabled(cx, *it));
    has_listeners.then_some(client)
}

fn copy(
    cx: &mut Effects<'_>,
    direction: &'static str,
    client: &Jid,
    except: &[SessionId],
    message: &RoutedStanza,
) {
    let Some(user) = client.entity() else { return };
    let mut others = cx.sessions_of(user);
    others.retain(|id| !except.contains(id) && is_enabled(cx, *id) && !cx.is_half_full(*id));
    others.retain(|id| !cx.is_asleep(*id) || !message.is_chat_state());
    if others.is_empty() || !message.is_copied(direction == "received") {
        return;
    }
    // The present position in the log belongs to the message itself.
    let id = first!(cx, M => M::copy_id(cx, others[0], message, direction == "sent"));
    let (index, offset) = cx.reserve(1);
    let id = id.unwrap_or_else(|| stanza_id(cx.stanza_id(index, offset), user));
    let forwarded = element("forwarded")
        .ns(ns::FORWARD)
        .child(message.forwarded(&id));
    let payload = element(direction).ns(ns::CARBONS).child(forwarded);
    let kind = message.stanza_type();
    for other in others {
        if let Some(to) = cx.jid_of(other) {
            let attributes = [
                ("from", user.as_str()),
                ("to", to.as_str()),
                ("type", kind.as_deref().unwrap_or("normal")),
            ];
            cx.send(
                other,
                RoutedStanza::made(Kind::Message, &attributes, &payload),
            );
        }
    }
}
