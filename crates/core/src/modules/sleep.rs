//! Sleeping phones: a detached session with a push registration stays resumable, and in its rooms,
//! for days.
//!
//! | When | The phone is woken | The session ends |
//! |---|---|---|
//! | its time runs out | [`WAKE_BEFORE`] earlier | after the [timeout] |
//! | its queue grows | at one fifth of the limits | at two fifths, before any sender is refused or slowed down |
//! | all queues together grow, larger ones first | towards one eighth of `state_bytes` | towards one quarter |
//!
//! A session that exceeds its space *overflows*: it cannot be resumed, and drops all but accepted
//! stanzas at once. Ticks then end such sessions a few at a time. Otherwise the departures from a
//! large room would fill the queues of the remaining sleepers.
//!
//! Strangers cannot cause an overflow. What they send counts only towards the wake-up, and is
//! refused beyond one tenth of the limits. A second tenth is reserved for those who have queued
//! less than one hundredth, so that one stranger cannot lock out the others.
//!
//! An IQ request to a sleeper gets an error after [`REQUEST_TIMEOUT`]. The module also remembers
//! the `h` of a user's last [`MAX_ENDED_SESSIONS`] resumable sessions, for `<failed/>` (XEP-0198,
//! 5).

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use xmpp_rules::limits::DEFAULT_SLEEP_TIMEOUT;

use super::{presence, push, roster};
use crate::jid::BareJid;
use crate::module::{Event, Fact, Module, Stored};
use crate::ns;
use crate::router::{
    ChecksumHasher, ChecksumInput, ConfigureError, Digest, Effects, Item, LargeMap, Level, Router,
    Session, SessionId, Shared, checksum_numbers, levels,
};
use crate::stanza::Kind;

/// [`Session::detach_seconds`] of a session with the default resumption timeout. No session is
/// granted exactly this time, so it differs from ten minutes that an administrator has set.
pub const DEFAULT_DETACH_SECONDS: u32 = 601;

const WAKE_BEFORE: u64 = 300_000;
const REQUEST_TIMEOUT: u64 = 60_000;
const MAX_ENDED_SESSIONS: usize = 4;
/// The work after which a tick leaves the remaining sessions to the next one, and the work that
/// each counts for.
const TICK_WORK: usize = 2048;
const SESSION_WORK: usize = 8;
/// Review times that have always passed. Wake-ups come first, because they are quick and may
/// prevent an overflow.
const WAKE_NOW: u64 = 0;
const END_NOW: u64 = 1;

#[derive(Clone, Copy)]
pub(crate) struct Sleep(());

const THIS: Sleep = Sleep(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Replaces the [`timeout`] for sessions that are detached from now on.
    SetTimeout(Option<u32>),
}

levels!(Command { SetTimeout => Level::SLEEP });

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SleepingSessions {
    timeout: Option<u32>,
    sessions: LargeMap<SessionId, SleepingSession>,
    /// The sleeping sessions, ordered by [`SleepingSession::review_at`].
    reviews: Shared<BTreeSet<(u64, SessionId)>>,
}

/// Times are in milliseconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct SleepingSession {
    queue: QueueState,
    /// When the phone is woken or, if `is_expiring` is set, when the session ends.
    deadline: u64,
    /// The time between these two.
    notice: u64,
    is_expiring: bool,
    /// When the oldest request in its queue times out.
    request_deadline: Option<u64>,
    /// The number and the cost of the stanzas that strangers have sent since it was detached.
    of_strangers: (u64, u64),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum QueueState {
    Short,
    /// The phone must be woken.
    Long,
    /// The phone was woken.
    Notified,
    Overflowed {
        was_notified: bool,
    },
}

impl SleepingSession {
    fn review_at(&self) -> u64 {
        match self.queue {
            QueueState::Long => WAKE_NOW,
            QueueState::Overflowed { .. } => END_NOW,
            // Whole seconds let many sessions share one tick.
            QueueState::Short | QueueState::Notified => self
                .deadline
                .min(self.request_deadline.unwrap_or(u64::MAX))
                .next_multiple_of(1000),
        }
    }
}

/// A user's last resumable sessions that have ended, oldest first, each with its `h`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ended(Vec<(SessionId, u32)>);

impl Module for Sleep {
    const SINCE: Level = Level::SLEEP;

    type State = SleepingSessions;
    type User = Ended;
    type Session = ();
    type Command = Command;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Deliverable(id)
                if sleeper(cx, id).is_some()
                    && cx.session(id).is_some_and(|it| it.attached.is_some()) =>
            {
                set(cx, id, None);
            }
            Event::Unavailable(id, None) => {
                set(cx, id, None);
                remember_ended(cx, id);
            }
            Event::Tick => {
                while let Some((time, id)) = cx.state(THIS).reviews.first().copied()
                    && time <= cx.now()
                {
                    review(cx, id);
                    if cx.add_work(SESSION_WORK) >= TICK_WORK {
                        break;
                    }
                }
            }
            _ => {}
        }
    }

    fn command(
        cx: &mut Effects<'_>,
        Command::SetTimeout(seconds): Command,
    ) -> Result<(), ConfigureError> {
        cx.change_state(THIS, |it| it.timeout = seconds);
        Ok(())
    }

    fn level_raised(cx: &mut Effects<'_>) {
        if cx.level() == Self::SINCE {
            for (id, _) in cx.detached().collect::<Vec<_>>() {
                on_detached(cx, id);
            }
        }
    }

    fn deadline(sleepers: &SleepingSessions) -> Option<u64> {
        sleepers.reviews.first().map(|(time, _)| *time)
    }

    fn digest_configuration(sleepers: &SleepingSessions, digest: &mut Digest) {
        if let Some(seconds) = sleepers.timeout {
            digest.add(&("sleep", seconds));
        }
    }
}

/// How many seconds a session with a push registration waits, if an administrator has set that; 0
/// disables sleeping. By default, sessions with [`DEFAULT_DETACH_SECONDS`] wait for
/// [`DEFAULT_SLEEP_TIMEOUT`], and others do not sleep.
pub fn timeout(router: &Router) -> Option<u32> {
    router.state(THIS).timeout
}

/// Whether this is the resumable session of a phone that can be woken.
pub fn can_sleep(router: &Router, id: SessionId) -> bool {
    let is_resumable = |it: &Session| it.detach_seconds > 0 && it.polling.is_none();
    router.level() >= Sleep::SINCE
        && timeout(router) != Some(0)
        && router.session(id).is_some_and(is_resumable)
        && push::is_registered(router, id)
}

/// Whether a session is exempt from its resumption timeout. That ends with its registration, for
/// example if the phone has logged in again under another resource.
pub fn is_asleep(router: &Router, id: SessionId) -> bool {
    sleeper(router, id).is_some() && can_sleep(router, id)
}

/// Whether any rule of this module applies to the queue of a session.
pub(crate) fn is_tracked(router: &Router, id: SessionId) -> bool {
    sleeper(router, id).is_some()
}

/// Whether a session has lost stanzas, and is about to end.
pub(crate) fn has_overflowed(router: &Router, id: SessionId) -> bool {
    sleeper(router, id).is_some_and(|it| matches!(it.queue, QueueState::Overflowed { .. }))
}

/// The `h` of a session of this user that has ended recently.
pub(crate) fn handled_by_ended(router: &Router, user: BareJid<'_>, id: SessionId) -> Option<u32> {
    let ended = &router.user_state(THIS, user)?.0;
    ended.iter().find(|it| it.0 == id).map(|(_, h)| *h)
}

/// A session has lost its stream.
pub(crate) fn on_detached(cx: &mut Effects<'_>, id: SessionId) {
    let Some(session) = cx.session(id).filter(|_| can_sleep(cx, id)) else {
        return;
    };
    let default =
        (session.detach_seconds == DEFAULT_DETACH_SECONDS).then_some(DEFAULT_SLEEP_TIMEOUT);
    let Some(seconds) = timeout(cx).or(default) else {
        return;
    };
    let wait = u64::from(seconds.max(session.detach_seconds)) * 1000;
    let notice = WAKE_BEFORE.min(wait / 2);
    let sleeper = SleepingSession {
        queue: QueueState::Short,
        deadline: cx.now() + wait - notice,
        notice,
        is_expiring: false,
        request_deadline: request_deadlines(session).min(),
        of_strangers: (0, 0),
    };
    set(cx, id, Some(sleeper));
}

/// Whether an item may be added to the queue of a session. One from a stranger is counted.
pub(crate) fn admit(cx: &mut Effects<'_>, id: SessionId, item: &Item) -> bool {
    let Some((mut sleeper, session)) = sleeper(cx, id).and_then(|it| Some((it, cx.session(id)?)))
    else {
        return true;
    };
    let user = session.name.entity();
    let Some(user) = user.filter(|user| is_from_stranger(cx, (id, *user), item)) else {
        return true;
    };
    let ((stanzas, bytes), limits) = (sleeper.of_strangers, session.queue_limits(&cx.limits()));
    let is_below = |tenths: u64| stanzas * 10 < limits.0 * tenths && bytes * 10 < limits.1 * tenths;
    let fits = is_below(1) || is_below(2) && has_queued_little(session, user, item, limits);
    if fits {
        sleeper.of_strangers = (stanzas + 1, bytes + item.cost());
    } else if sleeper.queue == QueueState::Short {
        sleeper.queue = QueueState::Long;
    }
    set(cx, id, Some(sleeper));
    fits
}

/// Whether the sender of an item has less than one hundredth of the `limits` in the queue.
fn has_queued_little(
    session: &Session,
    user: BareJid<'_>,
    item: &Item,
    limits: (u64, u64),
) -> bool {
    let own = sender(user, item);
    let mut stanzas = 0;
    let mut bytes = 0;
    let own = own.as_deref().map(bare_of);
    let queued = session.queue.items();
    let mut queued = queued.filter(|it| sender(user, it).as_deref().map(bare_of) == own);
    queued.all(|it| {
        (stanzas, bytes) = (stanzas + 1, bytes + it.cost());
        stanzas * 100 < limits.0 && bytes * 100 < limits.1
    })
}

/// The sender of an item, or of the message of which it is a carbon.
fn sender<'a>(user: BareJid<'_>, item: &'a Item) -> Option<Cow<'a, str>> {
    let stanza = &item.stanza;
    let from = stanza.from()?;
    if from != user.as_str() {
        return Some(from);
    }
    let carbon = stanza
        .children()
        .find(|it| it.is("received", ns::CARBONS))?;
    carbon.child("forwarded")?.child("message")?.value("from")
}

fn bare_of(jid: &str) -> &str {
    jid.split_once('/').map_or(jid, |(bare, _)| bare)
}

/// Whether the [`sender`] of an item is outside the user's roster, server and rooms.
fn is_from_stranger(router: &Router, (id, user): (SessionId, BareJid<'_>), item: &Item) -> bool {
    let stanza = &item.stanza;
    let from = sender(user, item);
    let Some(bare) = from.as_deref().map(bare_of) else {
        return false;
    };
    let domain = bare.rsplit('@').next().unwrap_or(bare);
    let kind = stanza.stanza_type();
    let is_trusted = if router.is_local(domain) {
        bare == domain || bare == user.as_str()
    } else if router.is_service(domain) {
        !item.original && kind.as_deref() != Some("chat") || router.holds(Fact::Pubsub(domain))
    } else {
        // The rooms of a bridge, and those of another server that the client has joined.
        (stanza.kind == Kind::Presence || kind.as_deref() == Some("groupchat"))
            && (!router.is_remote(domain)
                || presence::directed_by(router, id, bare).next().is_some())
    };
    !is_trusted && !roster::is_listed(router, user, bare)
}

/// An item was added to the queue of a detached session. This sends no stanza, because a broadcast
/// may be in progress.
pub(crate) fn on_queued(cx: &mut Effects<'_>, id: SessionId, is_request: bool) {
    let Some((old, session)) = sleeper(cx, id).and_then(|it| Some((it, cx.session(id)?))) else {
        return;
    };
    let mut new = old;
    if is_request {
        new.request_deadline = old
            .request_deadline
            .or_else(|| Some(cx.now() + REQUEST_TIMEOUT));
    }
    match old.queue {
        QueueState::Overflowed { .. } => cx.drop_server_stanzas(id),
        queue if exceeds(cx, session, 2, old.of_strangers) => {
            let was_notified = queue == QueueState::Notified;
            new.queue = QueueState::Overflowed { was_notified };
            cx.drop_server_stanzas(id);
        }
        QueueState::Short if exceeds(cx, session, 1, (0, 0)) => new.queue = QueueState::Long,
        QueueState::Short | QueueState::Long | QueueState::Notified => {}
    }
    if new != old {
        set(cx, id, Some(new));
    }
}

/// Whether the queue of a sleeper exceeds the first or the second threshold in the table above,
/// without `exempt` stanzas and bytes.
fn exceeds(router: &Router, session: &Session, threshold: u64, exempt: (u64, u64)) -> bool {
    let limits = router.limits();
    let (stanzas, bytes) = session.queue_limits(&limits);
    let pool = limits.state_bytes / 8 * threshold;
    // However full other queues are, each sleeper keeps an equal part of half the pool.
    let equal = pool / 2 / (router.state(THIS).sessions.len() as u64).max(1);
    let share = equal.max(pool.saturating_sub(router.queued_bytes()) / 8);
    session.queue.len() as u64 > stanzas * threshold / 5 + exempt.0
        || session.queue.cost() > share.min(bytes / 5 * threshold) + exempt.1
}

/// Acts on a sleeper whose review time has come, and schedules the next review.
fn review(cx: &mut Effects<'_>, id: SessionId) {
    let (now, Some(mut sleeper)) = (cx.now(), sleeper(cx, id)) else {
        return;
    };
    let is_due = sleeper.deadline <= now;
    if let QueueState::Overflowed { was_notified } = sleeper.queue {
        if !was_notified {
            push::wake(cx, id);
        }
        return end(cx, id);
    }
    if is_due && sleeper.is_expiring {
        return end(cx, id);
    }
    let needs_wake = is_due || sleeper.queue == QueueState::Long;
    if sleeper.queue == QueueState::Long {
        sleeper.queue = QueueState::Notified;
    }
    if is_due {
        // Counted from now, so that the phone has its chance also after an outage of the cluster.
        (sleeper.deadline, sleeper.is_expiring) = (now + sleeper.notice, true);
    }
    let has_old_requests = sleeper.request_deadline.is_some_and(|it| it <= now);
    if has_old_requests {
        let requests = cx.session(id).into_iter().flat_map(request_deadlines);
        sleeper.request_deadline = requests.filter(|it| *it > now).min();
    }
    // What follows may add to this very queue.
    set(cx, id, Some(sleeper));
    if has_old_requests {
        cx.bounce_requests(id, |it| it.stamp + REQUEST_TIMEOUT <= now);
    }
    if needs_wake {
        push::wake(cx, id);
    }
}

fn request_deadlines(session: &Session) -> impl Iterator<Item = u64> {
    let requests = session.queue.items().filter(|it| it.is_request());
    requests.map(|it| it.stamp.max(session.since) + REQUEST_TIMEOUT)
}

fn end(cx: &mut Effects<'_>, id: SessionId) {
    set(cx, id, None);
    cx.end_client(id);
}

fn remember_ended(cx: &mut Effects<'_>, id: SessionId) {
    let resumable = cx.session(id).filter(|it| it.managed);
    if let Some((client, h)) = resumable.map(|it| (it.name.clone(), it.handled()))
        && let Some(user) = client.entity()
    {
        cx.change_user(THIS, user, |Ended(all)| {
            all.drain(..all.len().saturating_sub(MAX_ENDED_SESSIONS - 1));
            all.push((id, h));
        });
    }
}

fn sleeper(router: &Router, id: SessionId) -> Option<SleepingSession> {
    router.state(THIS).sessions.get(&id).copied()
}

fn set(cx: &mut Effects<'_>, id: SessionId, new: Option<SleepingSession>) {
    let old = sleeper(cx, id);
    cx.change_state(THIS, |all| {
        if let Some(old) = old {
            all.reviews.to_mut().remove(&(old.review_at(), id));
            all.sessions.remove(&id);
        }
        if let Some(new) = new {
            all.reviews.to_mut().insert((new.review_at(), id));
            all.sessions.insert(id, new);
        }
    });
}

impl ChecksumInput for SleepingSession {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(self.review_at());
        hasher.number(self.deadline);
        hasher.number(self.of_strangers.1);
        hasher.number(u64::from(self.is_expiring));
        hasher.number(u64::from(self.queue == QueueState::Short));
    }
}

impl Stored for SleepingSessions {
    /// The number of sessions bounds it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        // Adding 1 tells a timeout of 0 from none.
        self.sessions.checksum() ^ self.timeout.map_or(0, |it| u64::from(it) + 1)
    }
}

impl Stored for Ended {
    /// [`MAX_ENDED_SESSIONS`] bounds it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let add =
            |sum, (id, h): &(SessionId, u32)| checksum_numbers([sum, id.0 as u64, (*h).into()]);
        self.0.iter().fold(0, add)
    }
}
