//! Ends the subscription requests of remote JIDs outside a user's roster, [`LIFETIME`] after they
//! were last sent.
//!
//! A daily sweep notes when it first sees a request, and removes those that it has known for that
//! long. So imported requests and those of earlier levels get a whole lifetime. The sender is not
//! told, since the user has not refused: its server may ask again.
//!
//! Bounds: one time for each request. One tick visits [`TICK_USERS`] users.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{THIS, change, details};
use crate::jid::{BareJid, Jid};
use crate::module::Stored;
use crate::modules::{clock, roster};
use crate::router::{Added, Effects, Level, checksum};

/// A day in milliseconds.
const DAY: u64 = 86_400_000;
const LIFETIME: u64 = 30 * DAY;
const TICK_USERS: usize = 256;

/// When the sweep first saw each request to a user, by the hash of its sender.
pub(super) type Times = Added<{ Level::REQUEST_EXPIRY.0 }, BTreeMap<u64, u64>>;

/// The time of the next step, and the user after which it continues. `None` until the first request
/// arrives.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sweep(Added<{ Level::REQUEST_EXPIRY.0 }, Option<(u64, String)>>);

impl Sweep {
    pub(super) fn deadline(&self) -> Option<u64> {
        self.0.as_ref().map(|(due, _)| *due)
    }
}

impl Stored for Sweep {
    /// One time and one JID need no budget.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.0
            .as_ref()
            .map_or(0, |(due, after)| checksum(&(due, after)))
    }
}

/// Begins the lifetime of a request anew. The first request starts the daily sweeps.
pub(super) fn renew(cx: &mut Effects<'_>, user: BareJid<'_>, from: &str) {
    let hash = checksum(from);
    let level = cx.level();
    if details(cx, user).is_some_and(|it| it.requests.contains_key(&hash)) {
        change(cx, user, |it| {
            if let Some(times) = it.requests.get_mut(level) {
                times.remove(&hash);
            }
        });
    }

    if cx.state(THIS).deadline().is_none() {
        schedule(cx, cx.now() + DAY, String::new());
    }
}

pub(super) fn tick(cx: &mut Effects<'_>) {
    let Some((due, after)) = cx.state(THIS).0.as_ref() else {
        return;
    };
    let Some(now) = clock::due(cx, *due, DAY) else {
        return;
    };

    let users = cx.users_after(after).take(TICK_USERS);
    let users: Vec<Jid> = users.map(|(jid, _)| jid.to_jid()).collect();

    for user in users.iter().filter_map(Jid::entity) {
        review(cx, user, now);
    }

    match users.get(TICK_USERS - 1) {
        Some(last) => schedule(cx, now, last.as_str().to_owned()),
        None => schedule(cx, now + DAY, String::new()),
    }
}

fn review(cx: &mut Effects<'_>, user: BareJid<'_>, now: u64) {
    let level = cx.level();
    let old = details(cx, user).map(|it| (*it.requests).clone());
    let old = old.unwrap_or_default();

    let mut new = BTreeMap::new();
    for from in roster::remote_requests(cx, user) {
        let hash = checksum(from.as_str());
        let since = old.get(&hash).copied().unwrap_or(now);
        if since + LIFETIME <= now {
            roster::drop_request(cx, user, &from);
        } else {
            new.insert(hash, since);
        }
    }

    if new != old {
        change(cx, user, |it| {
            if let Some(times) = it.requests.get_mut(level) {
                *times = new;
            }
        });
    }
}

fn schedule(cx: &mut Effects<'_>, due: u64, after: String) {
    let level = cx.level();
    cx.change_state(THIS, |Sweep(next)| {
        if let Some(next) = next.get_mut(level) {
            *next = Some((due, after));
        }
    });
}
