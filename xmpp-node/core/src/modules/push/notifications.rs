//! Decides when an app server is notified.

use super::registration::{Registration, Unconfirmed};
use super::{ACK_TIMEOUT, INTERVAL, THIS, change, find, is_on, of};
use crate::jid::{BareJid, Jid};
use crate::modules::{accounts, muc};
use crate::ns;
use crate::router::{Effects, Level, Router, SessionId};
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

/// Whether somebody would want the phone to wake: for a text, also an encrypted one, a call or an invitation.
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
    let session = client(cx, &user, registration).and_then(|id| Some((id, cx.session(id)?)));
    let position = session.map(|(id, it)| (id, it.queue.end()));
    let is_attached = session.is_some_and(|(_, it)| it.attached.is_some());
    let time = if is_attached {
        cx.now() + ACK_TIMEOUT
    } else {
        registration.notified + INTERVAL
    };
    match registration.unconfirmed {
        Some(waiting) => change(cx, number, |it| {
            it.unconfirmed = Some(Unconfirmed {
                newest: position,
                ..waiting
            })
        }),
        None if time <= cx.now() => send(cx, number),
        None => wait(cx, number, time, position),
    }
}

/// Looks at a registration whose time has come.
pub(super) fn review(cx: &mut Effects<'_>, number: u64) {
    let Some((user, registration)) = find(cx, number) else {
        return;
    };
    let Some(Unconfirmed { oldest, newest, .. }) = registration.unconfirmed else {
        return;
    };
    let session = client(cx, &user, registration).and_then(|id| Some((id, cx.session(id)?)));
    // A client that has logged in since then is awake.
    let has = |position: Option<(SessionId, u64)>| {
        session.is_some_and(|(id, it)| match position.filter(|(then, _)| *then == id) {
            Some((_, end)) => it.queue.confirmed() >= end,
            None => it.attached.is_some(),
        })
    };
    match (has(oldest), has(newest)) {
        (false, _) => send(cx, number),
        (true, false) => wait(cx, number, cx.now() + ACK_TIMEOUT, newest),
        (true, true) => change(cx, number, |it| it.unconfirmed = None),
    }
}

fn wait(cx: &mut Effects<'_>, number: u64, time: u64, position: Option<(SessionId, u64)>) {
    // Whole seconds let many registrations share one tick.
    let time = time.next_multiple_of(1000);
    change(cx, number, |it| {
        it.unconfirmed = Some(Unconfirmed {
            time,
            oldest: position,
            newest: position,
        })
    });
    cx.change_state(THIS, |it| it.due.insert((time, number)));
}

fn send(cx: &mut Effects<'_>, number: u64) {
    let now = cx.now();
    change(cx, number, |it| (it.notified, it.unconfirmed) = (now, None));
    if let Some((user, registration)) =
        find(cx, number).filter(|(user, _)| is_on(cx) && !is_disabled(cx, user))
    {
        let (service, request) = (
            registration.service.clone(),
            registration.notification(user.domain(), cx.position()),
        );
        // The present position may be that of the message.
        cx.reserve(1);
        cx.send_to(&service, &request);
    }
}

fn is_disabled(router: &Router, user: &Jid) -> bool {
    router.level() >= Level::V0_4
        && accounts::account(router, user.as_str()).is_some_and(|it| it.disabled.is_some())
}

/// The session that has the resource which has registered.
fn client(router: &Router, user: &Jid, registration: &Registration) -> Option<SessionId> {
    router
        .account(user.entity()?)?
        .sessions
        .get(&registration.resource)
        .copied()
}
