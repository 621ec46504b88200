//! The requests of one session: which is read next, and which must be answered (XEP-0124, 8, 10 and
//! 14).
//!
//! Requests are read and answered in the order of their `rid`, however they arrive. A client
//! repeats a request whose connection has failed, and a node that was paused may pass on a copy
//! that the client has long given up. Nobody can tell which copy the client waits for. So all
//! copies get the same response, and one that is too old does not end the session, although 14.3
//! asks for that.
//!
//! Bounds: [`WINDOW_REQUESTS`] requests, and [`MAX_COPIES`] of each. Times count from any fixed
//! moment.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Condition, INACTIVITY_TIMEOUT, Purpose, Request};
use crate::router::MAX_OPEN_REQUESTS;

/// See the module documentation. `R` is what the caller needs to answer one copy of a request.
#[derive(Debug)]
pub struct Requests<R> {
    /// The first request without a response.
    unanswered: u64,
    /// The first request that is not read to its end.
    unread: u64,
    open: BTreeMap<u64, Open<R>>,
    wait: Duration,
    /// When a request last came or was answered.
    active_at: Duration,
}

#[derive(Debug)]
struct Open<R> {
    /// `None` once its reading has begun.
    request: Option<Request>,
    replies: Vec<R>,
    /// When the first copy of the request came.
    since: Duration,
}

/// What the caller must do with a request that has arrived.
#[derive(Debug, PartialEq, Eq)]
pub enum Arrival<R> {
    /// Nothing now. If there are too many copies, the client of the oldest must try again.
    Kept(Option<R>),
    /// Give it the response that it had before.
    Repeated(Request, R),
    /// Refuse it: its response is forgotten.
    Stale(R),
    /// End the session.
    Fatal(Condition, R),
}

impl<R> Requests<R> {
    /// The requests from `first` on, each of which may be held for `wait`. All earlier ones are
    /// answered.
    pub fn new(first: u64, wait: Duration, now: Duration) -> Self {
        Self {
            unanswered: first,
            unread: first,
            open: BTreeMap::new(),
            wait,
            active_at: now,
        }
    }

    /// Takes a request.
    pub fn arrive(&mut self, request: Request, reply: R, now: Duration) -> Arrival<R> {
        let rid = request.rid;
        if self.unanswered.saturating_sub(rid) > MAX_OPEN_REQUESTS {
            return Arrival::Stale(reply);
        }
        if let Purpose::Invalid(condition) = request.purpose {
            return Arrival::Fatal(condition, reply);
        }
        self.active_at = now;
        match rid.checked_sub(self.unanswered) {
            None => Arrival::Repeated(request, reply),
            Some(WINDOW_REQUESTS..) => Arrival::Fatal(Condition::ItemNotFound, reply),
            Some(_) => {
                let open = self.open.entry(rid).or_insert_with(|| Open {
                    request: Some(request),
                    replies: Vec::new(),
                    since: now,
                });
                if open.replies.is_empty() {
                    open.since = now;
                }
                open.replies.push(reply);
                Arrival::Kept((open.replies.len() > MAX_COPIES).then(|| open.replies.remove(0)))
            }
        }
    }

    /// The request to read now, once. It confirms the responses up to [`MAX_OPEN_REQUESTS`] before
    /// it, so it waits until they exist.
    pub fn begin(&mut self) -> Option<Request> {
        let may = self.unread < self.unanswered + MAX_OPEN_REQUESTS;
        let open = self.open.get_mut(&self.unread).filter(|_| may)?;
        open.request.take()
    }

    /// The request from [`Self::begin`] is read to its end.
    pub fn finish(&mut self) {
        self.unread += 1;
    }

    /// The request that gets the next response, if it is read.
    pub fn held(&self) -> Option<u64> {
        (self.unanswered < self.unread).then_some(self.unanswered)
    }

    /// Whether the [held](Self::held) request must be answered even with nothing: its time is over,
    /// or a later one is `accepted` and can be held instead.
    pub fn is_due(&self, accepted: u64, now: Duration) -> bool {
        let open = self.open.get(&self.unanswered);
        accepted > self.unanswered || open.is_some_and(|open| now >= open.since + self.wait)
    }

    /// Notes that the oldest unanswered request is answered. Returns its copies.
    pub fn answer(&mut self, now: Duration) -> Vec<R> {
        let open = self.open.remove(&self.unanswered);
        self.unanswered += 1;
        self.active_at = now;
        open.map(|open| open.replies).unwrap_or_default()
    }

    /// The copies that could not be answered in time, since an earlier request is missing or the
    /// cluster is slow. Their client must try again.
    pub fn overdue(&mut self, now: Duration) -> Vec<R> {
        let open = self.open.values_mut();
        let late = open.filter(|open| now >= open.since + self.wait + LATE_TIMEOUT);
        let replies: Vec<R> = late.flat_map(|open| open.replies.drain(..)).collect();
        if !replies.is_empty() {
            self.active_at = now;
        }
        replies
    }

    /// Whether the client is gone.
    pub fn is_abandoned(&self, now: Duration) -> bool {
        self.abandoned_at().is_some_and(|at| now >= at)
    }

    /// The next time after `now` at which one of the answers above changes.
    pub fn deadline(&self, now: Duration) -> Option<Duration> {
        let waiting = self.open.values().filter(|open| !open.replies.is_empty());
        let times = waiting.flat_map(|open| {
            [
                open.since + self.wait,
                open.since + self.wait + LATE_TIMEOUT,
            ]
        });
        let times = times.chain(self.abandoned_at());
        times.filter(|at| *at > now).min()
    }

    /// The copies of all requests without a response.
    pub fn into_replies(self) -> impl Iterator<Item = R> {
        self.open.into_values().flat_map(|open| open.replies)
    }

    fn abandoned_at(&self) -> Option<Duration> {
        let terminates = |open: &&Open<R>| {
            let request = open.request.as_ref();
            request.is_some_and(|it| it.purpose == Purpose::Terminate)
        };
        let has_gap = !self.open.contains_key(&self.unread);
        match self.open.values().find(terminates) {
            // A page that closes aborts its other requests, so the missing one may never come.
            Some(open) if has_gap => Some(open.since + OVERTAKEN_TIMEOUT),
            _ if self.open.values().all(|open| open.replies.is_empty()) => {
                Some(self.active_at + INACTIVITY_TIMEOUT)
            }
            _ => None,
        }
    }
}

/// A client may have one more request open than usual, to end its session (XEP-0124, 11).
const WINDOW_REQUESTS: u64 = MAX_OPEN_REQUESTS + 1;
/// The copies of one request that wait for its response.
const MAX_COPIES: usize = 4;
/// How long after its time a request that cannot be answered is given up.
const LATE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a request to terminate waits for one that it has overtaken.
const OVERTAKEN_TIMEOUT: Duration = Duration::from_secs(2);
