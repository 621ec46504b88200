//! Decides whether a client may send a further request.
//!
//! The size of an answer is unknown, so each open request has a weight, and together they may fill
//! a [`WINDOW_WEIGHT`]. With the default limits, the answers to a full window fit if rooms have up
//! to 2000 occupants. No request is sent while an eighth of the space is used.
//!
//! A request counts in the client's window only while it is [`FRESH_PERIOD`], so a silent server
//! hardly delays requests to others. Joins and archive queries also count in a window of their
//! domain, until they expire.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::domain_of;
use super::state::{Open, change, lists};
use crate::ns;
use crate::router::{Effects, Router, SessionId};
use crate::stanza::{Kind, RoutedStanza};

const WINDOW_WEIGHT: u32 = 32;
/// How long a request counts in the client's window. Like all times here, it is in milliseconds.
pub(super) const FRESH_PERIOD: u64 = 3000;
/// For how long stanzas count as answers.
pub(super) const ANSWER_TIMEOUT: u64 = 30_000;

/// A stanza that may wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Request {
    Join,
    Archive,
    Query,
    Ping,
    /// Available presence that is no join.
    Status,
}

impl Request {
    pub(super) fn of(stanza: &RoutedStanza) -> Option<Self> {
        match (stanza.kind, stanza.stanza_type().as_deref()) {
            (Kind::Presence, None) if stanza.has_child("x", ns::MUC) => Some(Self::Join),
            (Kind::Presence, None) => Some(Self::Status),
            (Kind::Iq, Some("set")) if stanza.has_child("query", ns::MAM) => Some(Self::Archive),
            (Kind::Iq, Some("get")) if stanza.has_child("ping", ns::PING) => Some(Self::Ping),
            (Kind::Iq, Some("get")) => Some(Self::Query),
            _ => None,
        }
    }

    pub(super) const fn weight(self) -> u32 {
        match self {
            Self::Join => WINDOW_WEIGHT / 4,
            Self::Archive => WINDOW_WEIGHT / 16,
            Self::Query => 1,
            Self::Ping | Self::Status => 0,
        }
    }

    pub(super) const fn kind(self) -> Kind {
        match self {
            Self::Join | Self::Status => Kind::Presence,
            Self::Archive | Self::Query | Self::Ping => Kind::Iq,
        }
    }
}

/// The weights of the open requests of a client.
pub(super) struct Window<'a> {
    is_behind: bool,
    fresh: u32,
    by_domain: BTreeMap<&'a str, u32>,
}

impl<'a> Window<'a> {
    pub(super) fn of(cx: &'a Effects<'_>, client: SessionId) -> Self {
        let is_detached = cx.session(client).is_none_or(|it| it.attached.is_none());
        let mut window = Self {
            is_behind: is_detached || has_used(cx, client, 8),
            fresh: 0,
            by_domain: BTreeMap::new(),
        };
        for (key, open) in lists(cx, client).into_iter().flat_map(|it| it.open.iter()) {
            window.add(key, open.weight, cx.now() < open.sent + FRESH_PERIOD);
        }
        window
    }

    pub(super) const fn has_space(&self) -> bool {
        !self.is_behind && self.fresh < WINDOW_WEIGHT
    }

    /// Counts a request, if it may be sent now.
    pub(super) fn admit(&mut self, to: &'a str, request: Request) -> bool {
        let own = self.by_domain.get(domain_of(to)).copied().unwrap_or(0);
        let has_space = self.has_space() && own < WINDOW_WEIGHT;
        if has_space {
            self.add(to, request.weight(), true);
        }
        has_space || request.weight() == 0
    }

    fn add(&mut self, to: &'a str, weight: u32, is_fresh: bool) {
        self.fresh += weight * u32::from(is_fresh);
        // Other queries often go to clients that never answer.
        if weight > Request::Query.weight() {
            *self.by_domain.entry(domain_of(to)).or_default() += weight;
        }
    }
}

pub(super) const fn open(request: Request, now: u64) -> Open {
    Open {
        weight: request.weight(),
        sent: now,
        until: now + ANSWER_TIMEOUT,
    }
}

/// Whether more than this part of a client's space for rooms and answers is used.
pub(super) fn has_used(router: &Router, client: SessionId, part: u64) -> bool {
    router.session(client).is_some_and(|session| {
        let (stanzas, bytes) = session.queue_limits(&router.limits());
        let (_, load) = session.queue.accepted_load();
        load.stanzas > stanzas / part || load.bytes > bytes / part
    })
}

/// Forgets the requests that get no answer. A join stays while it waits for a link, or all held
/// joins would gather in that route.
pub(super) fn expire(cx: &mut Effects<'_>, client: SessionId) {
    let Some((lists, session)) = lists(cx, client).zip(cx.session(client)) else {
        return;
    };
    let now = cx.now();
    let older = lists
        .open
        .iter()
        .filter(|(_, it)| it.sent + FRESH_PERIOD <= now);
    let changes = older.filter_map(|(key, open)| {
        let route = cx.session(SessionId::of_route(session.name.domain(), domain_of(key)));
        let failure = route.and_then(|it| it.route()?.failure.as_ref());
        let is_waiting = failure.is_some()
            && open.weight == Request::Join.weight()
            && route.is_some_and(|it| !it.queue.is_empty());
        let until = now + ANSWER_TIMEOUT;
        let new = match failure {
            Some(it) if it.has_given_up && it.at >= open.sent => None,
            _ if is_waiting => Some(Open { until, ..*open }),
            _ if open.until <= now => None,
            _ => return None,
        };
        Some((key.clone(), new))
    });

    let changes: Vec<_> = changes.collect();
    let has_expired = (1..=now).contains(&lists.presence_until);
    if has_expired || !changes.is_empty() {
        change(cx, client, |it| {
            it.presence_until *= u64::from(!has_expired);
            for (key, new) in changes {
                it.put_open(key, new);
            }
        });
    }
}
