//! The pairs of domains that clients watch, and the visits of those clients after a pair has
//! changed its status.
//!
//! An event only schedules work. Each tick then does [`TICK_WORK`] of it, and visits only the
//! clients of the pairs that have changed. Presence and probes wait while an eighth of the route's
//! queue is used, so they neither overflow it nor delay messages for long.
//!
//! Nothing else may be sent to a server after its route has given up. So the server is pinged for
//! [`RETRY_PERIOD`], to notice its return.
//!
//! A pass over all rosters would be simpler, but its work would be unbounded, and it could not name
//! the full JIDs that the clients know.

use serde::{Deserialize, Serialize};

use super::checks::{self, Checks};
use super::{THIS, view};
use crate::jid::Jid;
use crate::module::Stored;
use crate::modules::federation::{self, Access};
use crate::ns;
use crate::router::{
    Added, ChecksumHasher, ChecksumInput, Effects, LargeMap, Level, Router, SessionId,
};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::element;

/// The work of one tick, in JIDs.
pub(super) const TICK_WORK: usize = 4096;
/// What the visit of a client counts for, besides its JIDs.
pub(super) const VISIT_WORK: usize = 16;
/// How long visits wait for a busy route. Like all times here, it is in milliseconds.
pub(super) const BUSY_ROUTE_DELAY: u64 = 1000;
/// The minimum and the maximum interval of pings.
const RETRY_INTERVAL: (u64, u64) = (60_000, 15 * 60_000);
const RETRY_PERIOD: u64 = 86_400_000;

/// The pairs that have clients. The name of a pair is `local/remote`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Pairs {
    by_name: LargeMap<String, Pair>,
    clients: LargeMap<ClientKey, ()>,
    schedule: LargeMap<Due, ()>,
    pub(super) checks: Added<{ Level::REMOTE_CHECKS.0 }, Checks>,
}

/// The name of a pair, and a client. `None` sorts before all clients, and is only used to search.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct ClientKey(String, Option<SessionId>);

/// The time at which something is due for a pair, and the name of that pair.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Due(pub(super) u64, pub(super) String);

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Pair {
    status: Status,
    task: Option<Task>,
    /// The last client that the task has visited.
    cursor: Option<SessionId>,
    /// When the task continues or, without one, when the server is pinged.
    due: Option<u64>,
    /// Whether a client has got something new to hide since the route last gave up.
    has_changed: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Status {
    #[default]
    Reachable,
    /// The route gave up at this time, and nothing was confirmed since.
    Unreachable(u64),
    /// The policy allows no presence.
    Closed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Task {
    Hide,
    Show,
}

impl Pair {
    const fn begin(&mut self, task: Task, now: u64) {
        (self.task, self.cursor, self.due) = (Some(task), None, Some(now));
    }

    const fn interrupt(&mut self, status: Status, now: u64) {
        (self.status, self.has_changed) = (status, false);
        self.begin(Task::Hide, now);
    }

    /// The clients that are not visited yet have missed stanzas too, so hiding ends before showing
    /// begins.
    fn resume(&mut self, now: u64) {
        self.status = Status::Reachable;
        if self.task != Some(Task::Hide) {
            self.begin(Task::Show, now);
        }
    }

    fn next_ping(&self, now: u64) -> Option<u64> {
        let Status::Unreachable(since) = self.status else {
            return None;
        };
        let (elapsed, (min, max)) = (now.saturating_sub(since), RETRY_INTERVAL);
        (elapsed < RETRY_PERIOD).then(|| now + (elapsed / 2).clamp(min, max))
    }
}

impl Pairs {
    pub(super) fn deadline(&self) -> Option<u64> {
        let own = self.schedule.iter().next().map(|(due, ())| due.0);
        own.into_iter().chain(self.checks.deadline()).min()
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.by_name.iter().map(|(name, _)| name.clone()).collect()
    }

    fn first_due(&self, now: u64) -> Option<String> {
        let (Due(time, name), ()) = self.schedule.iter().next()?;
        (*time <= now).then(|| name.clone())
    }

    pub(super) fn client_after(&self, name: &str, cursor: Option<SessionId>) -> Option<SessionId> {
        let start = ClientKey(name.to_owned(), cursor);
        let (ClientKey(found, client), ()) = self.clients.after(&start).next()?;
        client.filter(|_| found == name)
    }

    fn put(&mut self, name: &str, new: Option<Pair>) {
        let old = match new {
            Some(pair) => self.by_name.insert(name.to_owned(), pair),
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

impl Stored for Pairs {
    /// The views of the clients are charged for it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.by_name.checksum() ^ self.clients.checksum() ^ self.checks.checksum()
    }
}

impl ChecksumInput for ClientKey {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        self.0.feed(hasher);
        hasher.bytes(&self.1.map_or(0, |it| it.0).to_le_bytes());
    }
}

impl ChecksumInput for Due {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        (&self.0, &self.1).feed(hasher);
    }
}

impl ChecksumInput for Pair {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}

pub(super) fn add_client(cx: &mut Effects<'_>, local: &str, remote: &str, client: SessionId) {
    let name = name_of(local, remote);
    let mut new = Pair::default();
    if !is_open(cx, &name) {
        new.status = Status::Closed;
    }
    let is_new = !cx.state(THIS).by_name.contains_key(&name);
    cx.change_state(THIS, |pairs| {
        if is_new {
            pairs.put(&name, Some(new));
        }
        pairs
            .clients
            .insert(ClientKey(name.clone(), Some(client)), ());
    });
    if is_new {
        checks::expect_stream(cx, &name);
    }
}

pub(super) fn remove_client(cx: &mut Effects<'_>, local: &str, remote: &str, client: SessionId) {
    let name = name_of(local, remote);
    let level = cx.level();
    cx.change_state(THIS, |pairs| {
        pairs.clients.remove(&ClientKey(name.clone(), Some(client)));
        if pairs.client_after(&name, None).is_none() {
            pairs.put(&name, None);
            if let Some(checks) = pairs.checks.get_mut(level) {
                checks.remove(&name);
            }
        }
    });
}

/// The route has given up. If it does so again, clients are visited only if there is something new
/// to hide.
pub(super) fn on_gone(cx: &mut Effects<'_>, local: &str, remote: &str) {
    change(cx, &name_of(local, remote), |pair, now| match pair.status {
        Status::Reachable => pair.interrupt(Status::Unreachable(now), now),
        Status::Unreachable(_) if pair.has_changed => pair.interrupt(pair.status, now),
        Status::Unreachable(_) | Status::Closed => {}
    });
}

/// The server has confirmed a stanza. That it sends some is not enough, because the probes would
/// fail again.
pub(super) fn on_reached(cx: &mut Effects<'_>, local: &str, remote: &str) {
    change(cx, &name_of(local, remote), |pair, now| {
        if matches!(pair.status, Status::Unreachable(_)) {
            pair.resume(now);
        }
    });
}

/// A client has got something new to hide. If the server counts as unreachable, it is pinged at
/// once.
pub(super) fn on_change(cx: &mut Effects<'_>, local: &str, remote: &str) {
    change(cx, &name_of(local, remote), |pair, now| {
        if matches!(pair.status, Status::Unreachable(_)) && !pair.has_changed {
            (pair.has_changed, pair.due) = (true, Some(now));
        }
    });
}

pub(super) fn follow_policy(cx: &mut Effects<'_>) {
    let pairs = cx.state(THIS).by_name.clone();
    for (name, _) in pairs.iter() {
        let is_open = is_open(cx, name);
        change(cx, name, |pair, now| match (pair.status, is_open) {
            (Status::Closed, true) => pair.resume(now),
            (Status::Reachable | Status::Unreachable(_), false) => {
                pair.interrupt(Status::Closed, now);
            }
            // The change may have removed the cause of the failure.
            (Status::Unreachable(_), true) => pair.due = pair.due.map(|_| now),
            (Status::Reachable, true) | (Status::Closed, false) => {}
        });
    }
}

pub(super) fn tick(cx: &mut Effects<'_>) {
    let mut work = 0;
    while work < TICK_WORK
        && let Some(name) = cx.state(THIS).first_due(cx.now())
    {
        work += VISIT_WORK + step(cx, &name).unwrap_or_default();
    }
}

/// Visits one client, or does what else is due for a pair. Returns the number of JIDs that it has
/// handled.
fn step(cx: &mut Effects<'_>, name: &str) -> Option<usize> {
    let (local, remote) = name.split_once('/')?;
    let mut pair = *cx.state(THIS).by_name.get(name)?;
    let now = cx.now();
    let mut work = 0;
    let next = cx.state(THIS).client_after(name, pair.cursor);
    let route = cx.session(SessionId::of_route(local, remote));
    let is_idle = route.is_none_or(|it| it.queue.is_empty());
    match (pair.task, next) {
        (Some(Task::Show), Some(_)) if is_busy(cx, local, remote) => {
            pair.due = Some(now + BUSY_ROUTE_DELAY)
        }
        (Some(task), Some(client)) => {
            (pair.cursor, pair.due) = (next, Some(now));
            work = match task {
                Task::Hide => view::hide(cx, client, remote, reason(pair.status)),
                Task::Show => {
                    checks::expect_stream(cx, name);
                    view::show(cx, client, remote)
                }
            };
        }
        (Some(Task::Hide), None) if pair.status == Status::Reachable => pair.begin(Task::Show, now),
        (Some(_), None) => (pair.task, pair.cursor, pair.due) = (None, None, pair.next_ping(now)),
        (None, _) => {
            pair.due = pair.next_ping(now);
            if is_idle {
                ping(cx, local, remote);
            }
        }
    }
    change(cx, name, |it, _| *it = pair);
    Some(work)
}

pub(super) fn is_busy(router: &Router, local: &str, remote: &str) -> bool {
    let limits = router.limits();
    let route = router.session(SessionId::of_route(local, remote));
    route.is_some_and(|it| {
        it.queue.len() as u64 > u64::from(limits.queue_stanzas) / 8
            || it.queue.cost() > limits.queue_bytes / 8
    })
}

pub(super) fn is_reachable(router: &Router, name: &str) -> bool {
    let pair = router.state(THIS).by_name.get(name);
    pair.is_some_and(|it| it.status == Status::Reachable)
}

const fn reason(status: Status) -> &'static str {
    match status {
        Status::Closed => "Your server no longer federates with the server of this room",
        Status::Reachable | Status::Unreachable(_) => "The server of this room is unreachable",
    }
}

/// The route notes the confirmation and that the server was heard, so nobody awaits the answer.
pub(super) fn ping(cx: &mut Effects<'_>, local: &str, remote: &str) {
    let attributes = [
        ("from", local),
        ("to", remote),
        ("id", "reachable"),
        ("type", "get"),
    ];
    let payload = element("ping").ns(ns::PING).empty();
    if let Ok(to) = Jid::from_normalized(remote) {
        cx.send_to(&to, &RoutedStanza::made(Kind::Iq, &attributes, &payload));
    }
}

/// Changes a pair, if it has clients.
fn change(cx: &mut Effects<'_>, name: &str, change: impl FnOnce(&mut Pair, u64)) {
    let Some(old) = cx.state(THIS).by_name.get(name).copied() else {
        return;
    };
    let mut new = old;
    change(&mut new, cx.now());
    if new != old {
        cx.change_state(THIS, |it| it.put(name, Some(new)));
    }
}

pub(super) fn is_open(router: &Router, name: &str) -> bool {
    name.split_once('/')
        .is_some_and(|(local, remote)| federation::access(router, local, remote) == Access::Full)
}

pub(super) fn name_of(local: &str, remote: &str) -> String {
    [local, "/", remote].concat()
}
