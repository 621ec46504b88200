//! Follows each notification until its app server has answered, and repeats it if it has failed.
//!
//! | Outcome | Repeated after | Until |
//! |---|---|---|
//! | an error, or the app server was not reached | [`FAILURE_DELAYS`], and then the last of them | its message is [`LIFETIME`] old |
//! | no answer within [`ANSWER_TIMEOUT`] | [`SILENCE_DELAYS`] | these are used up, because each may have alerted |
//!
//! No notification is repeated once the device has [acknowledged](is_acknowledged) its message.
//!
//! A registration has one place for a notification that waits, so notifications are merged. The
//! merged one lasts until the device has acknowledged the newest of their messages. A VoIP push is
//! never repeated and a retraction alerts nobody, so messages only wait [behind](put_behind_call)
//! these.
//!
//! Bound: a registration follows [`MAX_UNANSWERED`] notifications.

use serde::{Deserialize, Serialize};

use super::health::{self, Delivery, Failure};
use super::notice::Notice;
use super::notifications::{client, wait};
use super::registration::Registration;
use super::{THIS, change, find, of_session};
use crate::jid::Jid;
use crate::router::{
    Added, Effects, Level, Router, Session, SessionId, checksum, checksum_numbers,
};
use crate::stanza::RoutedStanza;

/// Times are in milliseconds since 1970.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Tracking {
    /// The session that has registered.
    pub(super) session: Option<SessionId>,
    /// The cause of the notification that waits.
    pub(super) waiting: Cause,
    /// The ended sessions of the device have acknowledged all that was queued before this time.
    acknowledged: u64,
    /// Oldest first.
    pub(super) unanswered: Vec<Sent>,
    pub(super) last: Option<Delivery>,
    /// The messages that need their own notification after the call that waits.
    behind_call: Added<{ Level::PUSH_MERGING.0 }, Option<Cause>>,
}

/// The messages that one notification stands for, and its earlier attempts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Cause {
    /// When the first and the last of them were queued.
    pub(super) oldest: u64,
    pub(super) newest: u64,
    failures: u8,
    silences: u8,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Sent {
    /// The hash of the request's `id`.
    id: u64,
    at: u64,
    /// The bridge or the route.
    via: Option<SessionId>,
    deadline: u64,
    /// Whether the notification was still queued at the previous deadline.
    was_queued: bool,
    pub(super) notice: Notice,
    cause: Cause,
}

impl Cause {
    pub(super) const fn at(time: u64) -> Self {
        Self {
            oldest: time,
            newest: time,
            failures: 0,
            silences: 0,
        }
    }

    /// The messages of both causes, with all attempts that either has left.
    fn merged(self, other: Self) -> Self {
        Self {
            oldest: self.oldest.min(other.oldest),
            newest: self.newest.max(other.newest),
            failures: self.failures.max(other.failures),
            silences: self.silences.min(other.silences),
        }
    }
}

impl Tracking {
    pub(super) fn deadline(&self) -> Option<u64> {
        self.unanswered.iter().map(|it| it.deadline).min()
    }

    pub(super) fn size(&self) -> u64 {
        let all = self.unanswered.iter();
        all.map(|it| SENT_BYTES + it.notice.size()).sum()
    }

    pub(super) fn checksum(&self) -> u64 {
        let last = self.last.as_ref().map_or(0, |it| it.at);
        let times = self.waiting.newest ^ self.acknowledged.rotate_left(16) ^ last.rotate_left(32);
        let behind_call = self.behind_call.map_or(0, |it| it.newest.rotate_left(48));
        let add = |sum, it: &Sent| checksum_numbers([sum, it.id, it.deadline]);
        self.unanswered.iter().fold(times ^ behind_call, add)
    }
}

/// Whether the device has been connected since this time, and has acknowledged all that was queued
/// for it until then.
pub(super) fn is_acknowledged(router: &Router, user: &Jid, it: &Registration, time: u64) -> bool {
    let present = client(router, user, it).map_or(0, |(_, it)| acknowledged_before(it));
    time < present.max(it.tracking.acknowledged)
}

fn acknowledged_before(session: &Session) -> u64 {
    let connected = session.attached.map_or(session.since, |_| u64::MAX);
    let first = session.queue.items().next();
    first.map_or(connected, |it| it.stamp.min(connected))
}

/// Keeps what a session has acknowledged, because it is about to end.
pub(super) fn on_session_end(cx: &mut Effects<'_>, id: SessionId) {
    let time = cx.session(id).map_or(0, acknowledged_before).min(cx.now());
    for number in Vec::from_iter(of_session(cx, id).map(|it| it.number)) {
        update(cx, number, |it| it.acknowledged = it.acknowledged.max(time));
    }
}

/// When to look again, if a notification for messages has not left the cluster yet.
pub(super) fn queued_until(
    router: &Router,
    now: u64,
    user: &Jid,
    it: &Registration,
) -> Option<u64> {
    let last = it.tracking.unanswered.last()?;
    let via = last.via?;
    let is_queued = match router.is_route(via) {
        true => router.routes_hold_notification(user.domain(), (it.number, false)),
        false => {
            let first = router.session(via)?.queue.items().next();
            first.is_some_and(|it| it.stamp <= last.at)
        }
    };
    // During an outage, thousands of devices must not be visited each second.
    is_queued.then(|| now + 1 + now.saturating_sub(last.at) / 4)
}

/// Follows a request that was just queued at `via`, or that nobody could take.
pub(super) fn begin(
    cx: &mut Effects<'_>,
    number: u64,
    (request, via): (&RoutedStanza, Option<SessionId>),
    (notice, cause): (&Notice, Cause),
) {
    let at = cx.now();
    let sent = Sent {
        id: id_of(request),
        at,
        via,
        deadline: (at + ANSWER_TIMEOUT).next_multiple_of(1000),
        was_queued: false,
        notice: notice.clone(),
        cause,
    };
    if via.is_none() {
        health::record(cx, number, Some(Failure::own("unreachable")));
        return repeat_failed(cx, number, sent);
    }

    let merges = cx.level() >= Level::PUSH_MERGING;
    update(cx, number, |it| {
        // fpush confirms a request at once if it still holds an earlier one, and pushes only that.
        if *notice == Notice::Summary || merges && notice.shows_message() {
            for earlier in &mut it.unanswered {
                if *notice == Notice::Summary || !earlier.notice.shows_message() {
                    earlier.notice = Notice::Summary;
                }
                earlier.cause.newest = earlier.cause.newest.max(cause.newest);
                if merges {
                    earlier.cause.silences = earlier.cause.silences.min(cause.silences);
                }
            }
        }
        // For that reason the oldest one stays.
        if it.unanswered.len() >= MAX_UNANSWERED {
            it.unanswered.remove(1);
        }
        it.unanswered.push(sent);
    });
}

/// Stops following the notification that a stanza answers.
pub(super) fn end(cx: &mut Effects<'_>, number: u64, answer: &RoutedStanza) -> Option<Sent> {
    let id = id_of(answer);
    update(cx, number, |it| {
        it.unanswered.extract_if(.., |it| it.id == id).next()
    })?
}

pub(super) fn repeat_failed(cx: &mut Effects<'_>, number: u64, mut sent: Sent) {
    let delay = FAILURE_DELAYS[usize::from(sent.cause.failures).min(FAILURE_DELAYS.len() - 1)];
    sent.cause.failures = sent.cause.failures.saturating_add(1);
    repeat(cx, number, (sent.notice, sent.cause), delay);
}

/// Notifies after a delay, or together with the notification that waits.
fn repeat(cx: &mut Effects<'_>, number: u64, (notice, cause): (Notice, Cause), delay: u64) {
    let Some((user, registration)) = find(cx, number) else {
        return;
    };
    let now = cx.now();
    if !notice.is_lasting()
        || now >= cause.newest + LIFETIME
        || is_acknowledged(cx, &user, registration, cause.newest)
    {
        return;
    }

    // A notification whose messages are acknowledged will not be sent, so it stands for no other.
    let merges = cx.level() >= Level::PUSH_MERGING;
    let (state, waiting) = (&registration.state, registration.tracking.waiting);
    let is_obsolete = merges && is_acknowledged(cx, &user, registration, waiting.newest);
    let due = state.unconfirmed.filter(|_| !is_obsolete).map(|it| it.time);
    let time = due.unwrap_or(now + delay).max(state.details.paused_until);
    let other = due.map(|_| state.details.notice.clone().unwrap_or_default());

    let set = |cx: &mut Effects<'_>, notice, cause| {
        change(cx, number, |it| it.state.details.notice = Some(notice));
        update(cx, number, |it| it.waiting = cause);
    };
    match (other, notice) {
        (Some(Notice::WakeUp), Notice::WakeUp) if merges => {
            set(cx, Notice::WakeUp, waiting.merged(cause));
        }
        (None | Some(Notice::WakeUp), notice) => set(cx, notice, cause),
        // The alert that waits wakes the app too.
        (Some(_), Notice::WakeUp) => {}
        (Some(_), _) if !merges => {
            update(cx, number, |it| {
                it.waiting.oldest = it.waiting.oldest.min(cause.oldest);
            });
        }
        (Some(other), _) if !other.is_lasting() => put_behind_call(cx, number, cause),
        (Some(_), notice) if waiting.newest < cause.newest => {
            set(cx, notice, waiting.merged(cause))
        }
        (Some(other), _) => set(cx, other, waiting.merged(cause)),
    }
    wait(cx, number, time, None);
}

/// Remembers messages while a call has the place of their notification.
pub(super) fn put_behind_call(cx: &mut Effects<'_>, number: u64, cause: Cause) {
    let level = cx.level();
    update(cx, number, |it| {
        if let Some(behind) = it.behind_call.get_mut(level) {
            *behind = Some(behind.map_or(cause, |it| it.merged(cause)));
        }
    });
}

/// Forgets the messages that have waited behind a call, and returns them.
pub(super) fn take_behind_call(cx: &mut Effects<'_>, number: u64) -> Option<Cause> {
    let level = cx.level();
    update(cx, number, |it| it.behind_call.get_mut(level)?.take())?
}

/// Notifies of messages that have waited behind a call, unless the call makes the app fetch them.
pub(super) fn follow_call(cx: &mut Effects<'_>, number: u64, cause: Cause) {
    repeat(cx, number, (Notice::Summary, cause), AFTER_CALL_DELAY);
}

/// Acts on the notifications whose answer is overdue.
pub(super) fn on_tick(cx: &mut Effects<'_>) {
    let (level, now) = (cx.level(), cx.now());
    while let Some((time, number)) = cx.state(THIS).timeouts.first().copied()
        && time <= now
    {
        cx.change_state(THIS, |it| it.timeouts.get_mut(level)?.pop_first());

        // The time for the answer begins when the request has left the cluster.
        let found = find(cx, number);
        let is_queued = found.is_some_and(|(user, it)| {
            queued_until(cx, now, &user, it).is_some()
                || cx.routes_hold_notification(user.domain(), (number, true))
        });
        let overdue = update(cx, number, |tracking| {
            let due = tracking.unanswered.iter_mut();
            for it in due.filter(|it| it.deadline <= now && (is_queued || it.was_queued)) {
                it.deadline = (now + ANSWER_TIMEOUT).next_multiple_of(1000);
                it.was_queued = is_queued;
            }
            Vec::from_iter(tracking.unanswered.extract_if(.., |it| it.deadline <= now))
        });

        for mut sent in overdue.unwrap_or_default() {
            health::record(cx, number, Some(Failure::own("no-answer")));
            if let Some(delay) = SILENCE_DELAYS.get(usize::from(sent.cause.silences)) {
                sent.cause.silences += 1;
                repeat(cx, number, (sent.notice, sent.cause), *delay);
            }
        }
    }
}

/// Changes the tracking of a registration, and keeps its timer up to date.
pub(super) fn update<T>(
    cx: &mut Effects<'_>,
    number: u64,
    edit: impl FnOnce(&mut Tracking) -> T,
) -> Option<T> {
    let level = cx.level();
    if level < Level::PUSH_TRACKING {
        return None;
    }

    let mut done = None;
    change(cx, number, |it| {
        done = it.tracking.get_mut(level).map(|it| {
            let before = it.deadline();
            (edit(it), before, it.deadline())
        });
    });
    let (done, before, after) = done?;
    if before != after {
        move_timer(cx, number, before, after);
    }
    Some(done)
}

pub(super) fn move_timer(cx: &mut Effects<'_>, number: u64, old: Option<u64>, new: Option<u64>) {
    let level = cx.level();
    cx.change_state(THIS, |it| {
        if let Some(timeouts) = it.timeouts.get_mut(level) {
            old.map(|time| timeouts.remove(&(time, number)));
            timeouts.extend(new.map(|time| (time, number)));
        }
    });
}

fn id_of(stanza: &RoutedStanza) -> u64 {
    checksum(&*stanza.id().unwrap_or_default())
}

/// fpush holds an answer for up to 20 s, and then asks Apple.
const ANSWER_TIMEOUT: u64 = 60_000;
const FAILURE_DELAYS: [u64; 4] = [5000, 30_000, 120_000, 300_000];
const SILENCE_DELAYS: [u64; 3] = [0, 600_000, 3_600_000];
/// The time that an app has to connect after a VoIP push.
const AFTER_CALL_DELAY: u64 = 20_000;
const LIFETIME: u64 = 86_400_000;
const MAX_UNANSWERED: usize = 8;
const SENT_BYTES: u64 = 128;
