//! The rules of level 5 for the recipients and the time of notifications, and for errors.

use super::notifications::{client, send, wait};
use super::registration::Unconfirmed;
use super::{
    ACK_TIMEOUT, MAX_ERRORS, NOTIFICATION_INTERVAL, THIS, change, find, is_on, of, remove,
};
use crate::jid::BareJid;
use crate::modules::muc;
use crate::ns;
use crate::router::Effects;
use crate::stanza::RoutedStanza;

/// Notifies for a message that was just queued for a user.
pub(super) fn notify(cx: &mut Effects<'_>, user: BareJid<'_>, message: &RoutedStanza) {
    let numbers: Vec<u64> = of(cx, user)
        .iter()
        .filter(|_| is_on(cx))
        .map(|it| it.number)
        .collect();
    if !numbers.is_empty()
        && is_notable(message)
        && message
            .from()
            .is_none_or(|from| from.split('/').next() != Some(user.as_str()))
    {
        numbers.into_iter().for_each(|number| arrive(cx, number));
    }
}

/// Notifies the clients in a room of what the occupant of this nick has just said.
pub(super) fn notify_occupants(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    nick: &str,
    message: &RoutedStanza,
) {
    if !is_on(cx) || cx.state(THIS).users.is_empty() || !is_notable(message) {
        return;
    }
    let others = muc::find_room(cx, room)
        .into_iter()
        .flat_map(|it| it.occupants.iter())
        .filter(|(other, _)| *other != nick);
    let clients = others
        .flat_map(|(_, it)| it.addresses())
        .filter_map(|it| it.entity().zip(it.resource()));
    let numbers: Vec<u64> = clients
        .flat_map(|(user, resource)| {
            of(cx, user)
                .iter()
                .filter(move |it| it.resource == resource)
        })
        .map(|it| it.number)
        .collect();
    numbers.into_iter().for_each(|number| arrive(cx, number));
}

/// Whether somebody would want the phone to wake: for a text, also an encrypted one, a call or an
/// invitation.
fn is_notable(message: &RoutedStanza) -> bool {
    message.answerable
        && message
            .children()
            .any(|child| match (child.namespace(), child.name) {
                (None, "body")
                | (Some("urn:xmpp:jingle-message:0"), "propose" | "retract")
                | (Some(ns::CONFERENCE), "x") => true,
                (Some(_), "encrypted") => child.child("payload").is_some(),
                (Some(ns::MUC_USER), "x") => child.child("invite").is_some(),
                _ => false,
            })
}

fn arrive(cx: &mut Effects<'_>, number: u64) {
    let Some((user, registration)) = find(cx, number) else {
        return;
    };
    let session = client(cx, &user, registration);
    let position = session.map(|(id, it)| (id, it.queue.end()));
    let is_attached = session.is_some_and(|(_, it)| it.attached.is_some());
    let time = if is_attached {
        cx.now() + ACK_TIMEOUT
    } else {
        registration.notified + NOTIFICATION_INTERVAL
    };
    match registration.state.unconfirmed {
        Some(waiting) => change(cx, number, |it| {
            it.state.unconfirmed = Some(Unconfirmed {
                newest: position,
                ..waiting
            })
        }),
        None if time <= cx.now() => send(cx, number, false),
        None => wait(cx, number, time, position),
    }
}

/// Takes the answer to a notification of this registration.
pub(super) fn take_answer(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    number: u64,
    answer: &RoutedStanza,
) {
    let error = answer.children().find(|it| it.name == "error");
    let counts = error.map(|it| it.value("type").as_deref() != Some("wait"));
    change(cx, number, |it| {
        it.errors = counts.map_or(0, |counts| it.errors + u32::from(counts));
    });
    remove(cx, user, |it| it.errors >= MAX_ERRORS);
}
