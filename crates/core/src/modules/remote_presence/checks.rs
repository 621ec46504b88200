//! Finds out what clients have missed in a gap after which their route has not given up.
//!
//! The remote server may have removed occupants, or lost presence, without being able to say so. A
//! check of a pair has three phases:
//!
//! | Phase | Work |
//! |---|---|
//! | listen | pings the server until it is heard. If it reads [`MAX_PINGS`] pings in vain, its answers cannot reach us: it counts as gone |
//! | exchange | pings each room in the name of each client (XEP-0410), sends the client's presence to its contacts, and probes them |
//! | sweep | after a rest, makes the contacts unavailable that have not answered |
//!
//! A pair has one check at a time, and all signs of a gap during it cause only one more. Visits are
//! paced like those of `pairs`. A gap may leave no sign here, so a pair with rooms is also checked
//! each [`CHECK_INTERVAL`].

use serde::{Deserialize, Serialize};

use super::pairs::{self, BUSY_ROUTE_DELAY, Due, TICK_WORK, VISIT_WORK, name_of};
use super::{THIS, view};
use crate::router::{
    ChecksumHasher, ChecksumInput, Effects, LargeMap, Level, Route, Router, SessionId,
};

/// The first interval of pings, which doubles up to the second. Like all times here, they are in
/// milliseconds.
const PING_INTERVAL: (u64, u64) = (2000, 60_000);
/// The number of pings. They take five minutes, the longest pause of ejabberd after a failed
/// connection.
const MAX_PINGS: u8 = 9;
/// The minimum time for the answers to probes. After a long exchange, the rest is [`REST_FACTOR`]
/// times as long as that was.
const MIN_REST_TIME: u64 = 30_000;
const REST_FACTOR: u64 = 4;
const CHECK_INTERVAL: u64 = 30 * 60_000;

/// The checks by the names of their pairs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Checks {
    by_name: LargeMap<String, Check>,
    schedule: LargeMap<Due, ()>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Check {
    phase: Phase,
    due: Option<u64>,
    /// Whether there was a further sign of a gap since the exchange began.
    is_outdated: bool,
    has_rooms: bool,
    /// Until this time, a new stream of the server is no sign of a gap, because our own stanzas
    /// may have caused it.
    expected_until: u64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Phase {
    #[default]
    Idle,
    /// What was heard before `since` proves nothing. `is_declared_gone` is whether this check has
    /// declared the server gone.
    Listen {
        since: u64,
        pings: u8,
        is_declared_gone: bool,
    },
    /// `cursor` is the last client that was visited.
    Exchange {
        began: u64,
        cursor: Option<SessionId>,
    },
    Sweep {
        cursor: Option<SessionId>,
    },
}

impl Check {
    const fn listen(&mut self, since: u64, now: u64) {
        let is_declared_gone = matches!(
            self.phase,
            Phase::Listen {
                is_declared_gone: true,
                ..
            }
        );
        self.phase = Phase::Listen {
            since,
            pings: 0,
            is_declared_gone,
        };
        (self.due, self.is_outdated) = (Some(now), false);
    }

    fn end(&mut self, now: u64) {
        (self.phase, self.due) = (Phase::Idle, self.has_rooms.then_some(now + CHECK_INTERVAL));
    }
}

impl Checks {
    pub(super) fn deadline(&self) -> Option<u64> {
        self.schedule.iter().next().map(|(due, ())| due.0)
    }

    pub(super) const fn checksum(&self) -> u64 {
        self.by_name.checksum()
    }

    pub(super) fn remove(&mut self, name: &str) {
        self.put(name, None);
    }

    fn put(&mut self, name: &str, new: Option<Check>) {
        let old = match new {
            Some(check) => self.by_name.insert(name.to_owned(), check),
            None => self.by_name.remove(name),
        };
        if let Some(time) = old.and_then(|it| it.due) {
            self.schedule.remove(&Due(time, name.to_owned()));
        }
        if let Some(time) = new.and_then(|it| it.due) {
            self.schedule.insert(Due(time, name.to_owned()), ());
        }
    }
}

impl ChecksumInput for Check {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}

/// Stanzas of a pair may have been lost.
pub(super) fn on_gap(cx: &mut Effects<'_>, name: &str) {
    change(cx, name, |check, now| match check.phase {
        Phase::Idle | Phase::Listen { .. } => check.listen(now + 1, now),
        Phase::Exchange { .. } | Phase::Sweep { .. } => check.is_outdated = true,
    });
}

/// A node could not receive. That concerns all servers, except those that have last sent to another
/// node that is still there.
pub(super) fn on_node_gap(cx: &mut Effects<'_>, node: u64) {
    if cx.level() < Level::REMOTE_CHECKS {
        return;
    }
    for name in cx.state(THIS).names() {
        let receiver = route_of(cx, &name).and_then(|it| it.receiver);
        if receiver.is_none_or(|it| it.node == node) {
            on_gap(cx, &name);
        }
    }
}

/// The server has opened a stream. It may have failed to do so before, or may have lost its
/// previous one.
pub(super) fn on_connected(cx: &mut Effects<'_>, local: &str, remote: &str) {
    change(cx, &name_of(local, remote), |it, now| match it.phase {
        Phase::Idle if now < it.expected_until => {}
        Phase::Idle | Phase::Listen { .. } => it.listen(0, now),
        Phase::Exchange { .. } | Phase::Sweep { .. } => {}
    });
}

/// Clients have sent what the server will answer.
pub(super) fn expect_stream(cx: &mut Effects<'_>, name: &str) {
    change(cx, name, |it, now| it.expected_until = now + MIN_REST_TIME);
}

/// A client of the pair may be in a room.
pub(super) fn on_joined(cx: &mut Effects<'_>, name: &str) {
    change(cx, name, |check, now| {
        check.has_rooms = true;
        check.due.get_or_insert(now + CHECK_INTERVAL);
    });
}

pub(super) fn tick(cx: &mut Effects<'_>) {
    let mut work = 0;
    while work < TICK_WORK
        && let Some((Due(time, name), ())) = cx.state(THIS).checks.schedule.iter().next()
        && *time <= cx.now()
    {
        let name = name.clone();
        work += VISIT_WORK + step(cx, &name).unwrap_or_default();
    }
}

/// Does what is due for a pair. Returns the number of JIDs that it has handled.
fn step(cx: &mut Effects<'_>, name: &str) -> Option<usize> {
    let (local, remote) = name.split_once('/')?;
    let mut check = *cx.state(THIS).checks.by_name.get(name)?;
    let now = cx.now();
    let mut work = 0;
    let next = |cursor| cx.state(THIS).client_after(name, cursor);
    let is_declared_gone = matches!(
        check.phase,
        Phase::Listen {
            is_declared_gone: true,
            ..
        }
    );
    let may_answer = pairs::is_reachable(cx, name) || is_declared_gone && pairs::is_open(cx, name);

    match check.phase {
        // The clients have been told, and `pairs` exchanges presence when the server returns.
        _ if !may_answer => {
            (check.has_rooms, check.is_outdated) = (false, false);
            check.end(now);
        }
        Phase::Idle => check.listen(now + 1, now),
        Phase::Listen { .. } => listen(cx, (local, remote), &mut check),
        Phase::Sweep { .. } if check.is_outdated => check.listen(now + 1, now),
        _ if pairs::is_busy(cx, local, remote) => check.due = Some(now + BUSY_ROUTE_DELAY),
        Phase::Exchange { began, cursor } => match next(cursor) {
            cursor @ Some(client) => {
                let (jids, has_rooms) = view::check(cx, client, remote);
                check.has_rooms |= has_rooms;
                (check.phase, work) = (Phase::Exchange { began, cursor }, jids);
            }
            None => {
                let rest = MIN_REST_TIME.max(now.saturating_sub(began) * REST_FACTOR);
                (check.phase, check.due) = (Phase::Sweep { cursor: None }, Some(now + rest));
            }
        },
        Phase::Sweep { cursor } => match next(cursor) {
            cursor @ Some(client) => {
                (check.phase, work) = (Phase::Sweep { cursor }, view::sweep(cx, client, remote));
            }
            None => check.end(now),
        },
    }

    change(cx, name, |it, _| *it = check);
    Some(work)
}

/// Begins the exchange if both directions work, and otherwise pings the server.
fn listen(cx: &mut Effects<'_>, (local, remote): (&str, &str), check: &mut Check) {
    let Phase::Listen {
        since,
        pings,
        is_declared_gone,
    } = check.phase
    else {
        return;
    };
    let name = name_of(local, remote);
    let now = cx.now();
    let route = route_of(cx, &name);
    let is_failing = route.is_some_and(|it| it.failure.is_some());
    let is_heard = route.and_then(|it| it.heard).is_some_and(|it| it >= since);
    let is_reachable = pairs::is_reachable(cx, &name);

    if is_heard && !is_failing && is_reachable {
        let began = now;
        let cursor = None;
        (check.phase, check.has_rooms) = (Phase::Exchange { began, cursor }, false);
        return;
    }
    if is_heard && !is_failing {
        pairs::on_reached(cx, local, remote);
        return check.end(now);
    }

    // A route that fails has its own timeout.
    let gives_up = pings >= MAX_PINGS && !is_failing && !is_declared_gone;
    let session = cx.session(SessionId::of_route(local, remote));
    if gives_up {
        pairs::on_gone(cx, local, remote);
    } else if is_reachable && (!is_failing || session.is_none_or(|it| it.queue.is_empty())) {
        pairs::ping(cx, local, remote);
    }
    let (first, longest) = PING_INTERVAL;
    check.due = Some(now + longest.min(first << pings));
    check.phase = Phase::Listen {
        since,
        pings: MAX_PINGS.min(pings + 1),
        is_declared_gone: is_declared_gone || gives_up,
    };
}

fn route_of<'a>(router: &'a Router, name: &str) -> Option<&'a Route> {
    let (local, remote) = name.split_once('/')?;
    router.session(SessionId::of_route(local, remote))?.route()
}

/// Changes the check of a pair, if that has clients.
fn change(cx: &mut Effects<'_>, name: &str, change: impl FnOnce(&mut Check, u64)) {
    let pairs = cx.state(THIS);
    let level = cx.level();
    if level < Level::REMOTE_CHECKS || pairs.client_after(name, None).is_none() {
        return;
    }
    let old = pairs.checks.by_name.get(name).copied().unwrap_or_default();
    let mut new = old;
    change(&mut new, cx.now());
    if new != old {
        cx.change_state(THIS, |it| {
            if let Some(checks) = it.checks.get_mut(level) {
                checks.put(name, Some(new));
            }
        });
    }
}
