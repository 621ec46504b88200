//! Decides when an app server is notified.

use std::collections::BTreeSet;

use super::content::Content;
use super::notice::Notice;
use super::registration::{Registration, Unconfirmed};
use super::tracking::{self, Cause, is_acknowledged};
use super::{ACK_TIMEOUT, THIS, catch_up, change, find, is_on, refusals, silenced};
use crate::jid::{BareJid, Jid};
use crate::modules::{accounts, muc};
use crate::router::{Effects, Level, Router, Session, SessionId};

/// How long a connected client has to confirm a call before it gets a VoIP push. Siskin declines a
/// call that it learns of twice.
const RING_ACK_TIMEOUT: u64 = 1500;
/// The number of calls and retractions that a device gets without delay in each [`CALL_PERIOD`].
/// Further ones count as messages.
const MAX_CALLS_PER_PERIOD: u32 = 20;
const CALL_PERIOD: u64 = 60_000;
const FAILOVER_DELAY: u64 = 10_000;
/// The minimum time between a notification and a wake-up. fpush spaces pushes by that much, so a
/// needless one would delay a call.
pub(super) const WAKE_INTERVAL: u64 = 20_000;

/// A session, and the end of its queue after a message.
pub(super) type QueueEnd = Option<(SessionId, u64)>;

/// Notifies a device of a message, now or later. A disconnected device gets one notification in
/// each `interval`.
pub(super) fn arrive(cx: &mut Effects<'_>, number: u64, message: &Content, interval: u64) {
    let Some((user, registration)) = find(cx, number) else {
        return;
    };
    let now = cx.now();
    let extensions = registration.extensions();
    let is_silenced = |room: &str| silenced::contains(cx, &user, &registration.resource, room);
    if extensions.is_some_and(|it| !it.admits(message, is_silenced)) {
        return;
    }
    let position = connected(cx, &user, registration);
    let waiting = registration.state.unconfirmed;
    let details = &registration.state.details;
    let notice = Some(Notice::new(message, extensions, now, cx.position()))
        .filter(|it| it.is_lasting() || details.paused_until <= now)
        .unwrap_or_default();
    let calls = match details.calls {
        (since, count) if now < since + CALL_PERIOD => (since, count + 1),
        _ => (now, 1),
    };
    let is_urgent = message.call.is_some() && calls.1 <= MAX_CALLS_PER_PERIOD;
    let time = match (is_urgent, position) {
        (true, Some(_)) if notice.rings() => now + RING_ACK_TIMEOUT,
        (true, _) => now,
        (false, Some(_)) => now + ACK_TIMEOUT,
        (false, None) => registration.notified + interval,
    };
    let time = time.max(details.paused_until);
    let ring_waits = waiting.is_some() && details.notice.as_ref().is_some_and(Notice::rings);
    let message_waits =
        waiting.is_some() && details.notice.as_ref().is_none_or(Notice::shows_message);
    let displaced =
        (message_waits && !notice.is_lasting()).then_some(registration.tracking.waiting);
    let mut cause = Cause::at(now);
    let earlier = registration.tracking.waiting.oldest;
    if waiting.is_some() && !is_acknowledged(cx, &user, registration, earlier) {
        cause.oldest = earlier;
    }

    catch_up::note_unread(cx, number, &message.from);
    if is_urgent {
        change(cx, number, |it| it.state.details.calls = calls);
    }
    let merge = |it: &mut Registration| {
        it.state.unconfirmed = waiting.map(|waiting| Unconfirmed {
            newest: position,
            ..waiting
        });
    };
    if ring_waits && message.call.is_none() {
        // The call makes the app connect, and it then gets this message too.
        change(cx, number, merge);
        tracking::update(cx, number, |it| it.waiting.newest = now);
        tracking::put_behind_call(cx, number, Cause::at(now));
    } else if is_urgent && time <= now && waiting.is_some() && !ring_waits {
        // The notification that waits is about another message.
        publish(cx, number, (&notice, Cause::at(now)), true);
    } else {
        if let Some(displaced) = displaced {
            tracking::put_behind_call(cx, number, displaced);
        }
        change(cx, number, |it| {
            merge(it);
            (it.state.details.notice, it.state.details.retries) = (Some(notice), 0);
        });
        tracking::update(cx, number, |it| it.waiting = cause);
        if time <= now {
            send(cx, number, is_urgent);
        } else if waiting.is_none_or(|it| time.next_multiple_of(1000) < it.time) {
            wait(cx, number, time, position);
        }
    }
}

/// Asks a device to connect silently, unless another notification does that. Apps that decrypt
/// notifications do not connect for them.
pub(super) fn wake(cx: &mut Effects<'_>, number: u64) {
    let now = cx.now();
    let Some((user, device)) = find(cx, number) else {
        return;
    };
    // A retry for an acknowledged message still waits, but will not be sent.
    let is_obsolete = cx.level() >= Level::PUSH_TRACKING
        && is_acknowledged(cx, &user, device, device.tracking.waiting.newest);
    let is_needless = device
        .extensions()
        .is_some_and(|it| it.encryption.is_some())
        || device.state.unconfirmed.is_some() && !is_obsolete;
    let is_too_early = now < device.state.details.paused_until
        || device.notified > 0 && now < device.notified + WAKE_INTERVAL;

    if is_needless {
        return;
    }
    if !is_too_early {
        change(cx, number, |it| {
            (it.state.details.notice, it.state.details.retries) = (Some(Notice::WakeUp), 0);
        });
        tracking::update(cx, number, |it| it.waiting = Cause::at(now));
        send(cx, number, false);
    } else if cx.level() >= Level::PUSH_NEW_ROOMS {
        catch_up::schedule(cx, number);
    }
}

/// Alerts a device at once. If that fails, it is not repeated.
pub(super) fn test(cx: &mut Effects<'_>, number: u64) {
    let Some((user, device)) = find(cx, number) else {
        return;
    };
    let message = Content {
        from: user.domain().to_owned(),
        is_groupchat: false,
        text: "Test notification".to_owned(),
        is_readable: false,
        call: None,
    };
    let notice = Notice::new(&message, device.extensions(), cx.now(), cx.position());
    publish(cx, number, (&notice, Cause::default()), true);
}

/// Looks at a registration whose time has come.
pub(super) fn review(cx: &mut Effects<'_>, number: u64) {
    let Some((user, registration)) = find(cx, number) else {
        return;
    };
    let Some(Unconfirmed { oldest, newest, .. }) = registration.state.unconfirmed else {
        return;
    };
    let session = client(cx, &user, registration);
    // A client that has logged in since then is awake.
    let has = |position: QueueEnd| {
        session.is_some_and(|(id, it)| match position.filter(|(then, _)| *then == id) {
            Some((_, end)) => it.queue.confirmed() >= end,
            None => it.attached.is_some(),
        })
    };
    let cause = registration.tracking.waiting;
    let acknowledged = match cx.level() >= Level::PUSH_TRACKING {
        true => [cause.oldest, cause.newest].map(|it| is_acknowledged(cx, &user, registration, it)),
        false => [oldest, newest].map(has),
    };
    let is_call = registration
        .state
        .details
        .notice
        .as_ref()
        .is_some_and(|it| !it.is_lasting());
    match acknowledged {
        [false, _] => send(cx, number, is_call),
        [true, false] => {
            tracking::update(cx, number, |it| it.waiting.oldest = cause.newest);
            change(cx, number, |it| it.state.details.forget_call());
            wait(cx, number, cx.now() + ACK_TIMEOUT, newest);
        }
        [true, true] => {
            change(cx, number, |it| {
                (it.state.unconfirmed, it.state.details.notice) = (None, None);
            });
            tracking::take_behind_call(cx, number);
        }
    }
}

/// Notifies at this time, unless the client has confirmed the position or has connected by then.
pub(super) fn wait(cx: &mut Effects<'_>, number: u64, time: u64, position: QueueEnd) {
    cancel(cx, number);
    // Whole seconds let many registrations share one tick.
    let time = time.next_multiple_of(1000);
    change(cx, number, |it| {
        it.state.unconfirmed = Some(Unconfirmed {
            time,
            oldest: position,
            newest: position,
        });
    });
    cx.change_state(THIS, |it| it.due.insert((time, number)));
}

fn cancel(cx: &mut Effects<'_>, number: u64) {
    if let Some(waiting) = find(cx, number).and_then(|(_, it)| it.state.unconfirmed) {
        change(cx, number, |it| it.state.unconfirmed = None);
        cx.change_state(THIS, |it| it.due.remove(&(waiting.time, number)));
    }
}

/// Sends the notification that waits. One for messages waits on while the previous one is queued.
pub(super) fn send(cx: &mut Effects<'_>, number: u64, is_call: bool) {
    let Some((user, registration)) = find(cx, number) else {
        return;
    };
    if !is_call && let Some(time) = tracking::queued_until(cx, cx.now(), &user, registration) {
        return wait(cx, number, time, None);
    }

    let notice = registration
        .state
        .details
        .notice
        .clone()
        .unwrap_or_default();
    let cause = registration.tracking.waiting;
    let is_tracked = cx.level() >= Level::PUSH_TRACKING;
    cancel(cx, number);
    change(cx, number, |it| match is_tracked {
        true => it.state.details.notice = None,
        false => it.state.details.forget_call(),
    });
    let behind_call = tracking::take_behind_call(cx, number);
    publish(cx, number, (&notice, cause), is_call);

    // If a summary or a text has replaced the call, it stands for those messages too.
    if let Some(messages) = behind_call.filter(|_| !notice.shows_message()) {
        tracking::follow_call(cx, number, messages);
    }
}

fn publish(cx: &mut Effects<'_>, number: u64, (notice, cause): (&Notice, Cause), is_call: bool) {
    let now = cx.now();
    let is_tracked = cx.level() >= Level::PUSH_TRACKING;
    change(cx, number, |it| it.notified = now);
    catch_up::cancel(cx, number);

    if let Some((user, registration)) =
        find(cx, number).filter(|(user, _)| is_on(cx) && !is_disabled(cx, user))
    {
        let content = (cx.level() >= Level::PUSH_EXTENSIONS).then_some(notice);
        let service = registration.service.clone();
        let request =
            registration.notification(user.domain(), cx.position(), content, is_call && is_tracked);
        // The settings may have changed since the registration. Routing enforces them.
        let _ = refusals::check(cx, user.domain(), &service);

        // The present position may be that of the message.
        cx.reserve(1);

        // A closed domain reaches all app servers, but an address with a localpart may be a
        // person's.
        let is_person = service.local().is_some();
        if !(is_person && crate::modules::reach::separates(cx, user.as_str(), service.as_str())) {
            let is_away = is_tracked && is_bridge_away(cx, &service, is_call);
            let via = (!is_away)
                .then(|| cx.try_send_to(&service, &request))
                .flatten();
            if is_tracked {
                tracking::begin(cx, number, (&request, via), (notice, cause));
            }
        }
    }
}

/// Whether an app server at a bridge has lost its streams. A notification in its queue could be
/// outdated by its return. A call is not repeated, so it may wait for a failover.
fn is_bridge_away(cx: &Effects<'_>, service: &Jid, is_call: bool) -> bool {
    let is_away =
        |it: &Session| it.attached.is_none() && !(is_call && cx.now() < it.since + FAILOVER_DELAY);
    let bridge = cx.bridge(service.domain());
    bridge.is_some_and(|it| it.sessions().filter_map(|id| cx.session(id)).all(is_away))
}

fn is_disabled(router: &Router, user: &Jid) -> bool {
    router.level() >= Level::PUSH_RECIPIENTS
        && accounts::account(router, user.as_str()).is_some_and(|it| it.disabled.is_some())
}

/// The end of the device's queue, if the device has a stream.
pub(super) fn connected(router: &Router, user: &Jid, registration: &Registration) -> QueueEnd {
    let (id, session) = client(router, user, registration)?;
    session
        .attached
        .is_some()
        .then(|| (id, session.queue.end()))
}

/// The session that has the resource which has registered.
pub(super) fn client<'a>(
    router: &'a Router,
    user: &Jid,
    registration: &Registration,
) -> Option<(SessionId, &'a Session)> {
    let sessions = &router.account(user.entity()?)?.sessions;
    let id = *sessions.get(&registration.resource)?;
    Some((id, router.session(id)?))
}

/// Turns the texts that wait for a user, or for the occupants and members of a room, into
/// summaries. They are encrypted, so any of them may be that of a removed message.
pub(super) fn drop_texts(cx: &mut Effects<'_>, owner: BareJid<'_>) {
    let room = muc::find_room(cx, owner);
    let occupants = room
        .iter()
        .flat_map(|it| it.occupants.values())
        .map(|it| it.address.bare_str());
    let members = room
        .iter()
        .flat_map(|it| it.affiliations.keys())
        .map(String::as_str);
    let users = BTreeSet::from_iter(occupants.chain(members).chain([owner.as_str()]));

    let registrations = users
        .into_iter()
        .filter_map(BareJid::of)
        .flat_map(|it| super::of(cx, it));
    let is_text = |it: &Notice| matches!(it, Notice::Text(_));
    let with_texts = registrations.filter(|it| {
        let sent = it.tracking.unanswered.iter().map(|it| &it.notice);
        sent.chain(&it.state.details.notice).any(is_text)
    });

    let drop_text = |notice: &mut Notice| {
        if is_text(notice) {
            *notice = Notice::Summary;
        }
    };
    for number in with_texts.map(|it| it.number).collect::<Vec<_>>() {
        change(cx, number, |it| {
            it.state.details.notice.iter_mut().for_each(drop_text)
        });
        tracking::update(cx, number, |it| {
            it.unanswered
                .iter_mut()
                .for_each(|it| drop_text(&mut it.notice));
        });
    }
}
