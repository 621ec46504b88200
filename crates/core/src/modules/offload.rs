//! Decides when data that routing does not need moves from memory to the store.
//!
//! A module [schedules](schedule) a user or a room, and gets [`Event::Offload`] for it at that time
//! or earlier. It then writes at most [`space`] bytes, and schedules the next step if data remains.
//! When the cluster gets a store or reaches level 6, a sweep emits the event for every user.
//! Schedule and sweep are replicated, so a migration continues after a restart or a leader change.
//!
//! Bounds: the schedule has one entry for each user or room. One tick handles [`TICK_OWNERS`] of
//! them, and writes about [`TICK_BYTES`]. While the journal is more than five eighths full, data
//! stays in memory: modules [`postpone`] their moves, and the sweep pauses. Owners that are due
//! still get the event, because it also drives retries and timeouts.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::store;
use crate::jid::BareJid;
use crate::module::{Event, Module, NoCommand, Stored};
use crate::router::{Budget, ChecksummedMap, Effects, Level, Router, Shared, checksum};

/// Milliseconds until a step that was not possible is tried again.
pub(super) const RETRY_DELAY: u64 = 2000;
/// The time of the owners that wait for space in the journal.
const POSTPONED: u64 = u64::MAX;
const TICK_OWNERS: usize = 256;
const TICK_BYTES: u64 = 2 << 20;

#[derive(Clone, Copy)]
pub(crate) struct Offload(());

const THIS: Offload = Offload(());

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Schedule {
    /// The time of each bare JID.
    times: Shared<ChecksummedMap<String, u64>>,
    /// The entries of `times`, ordered by time.
    order: Shared<BTreeSet<(u64, String)>>,
    /// The user after which the sweep continues.
    sweep: Option<String>,
    /// When the sweep and the postponed owners may continue.
    paused_until: u64,
}

impl Schedule {
    /// Whether there is work that needs space in the journal.
    fn has_backlog(&self) -> bool {
        self.sweep.is_some() || self.order.last().is_some_and(|it| it.0 == POSTPONED)
    }
}

impl Stored for Schedule {
    /// Each user or room has at most one entry, so their limits bound it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.times.checksum() ^ self.sweep.as_ref().map_or(0, checksum) ^ self.paused_until
    }
}

impl Module for Offload {
    const SINCE: Level = Level::OFFLOAD;

    type State = Schedule;
    type User = ();
    type Session = ();
    type Command = NoCommand;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::StoreStarted => begin_sweep(cx),
            Event::Tick => tick(cx),
            _ => {}
        }
    }

    fn level_raised(cx: &mut Effects<'_>) {
        if cx.level() == Self::SINCE && is_on(cx) {
            begin_sweep(cx);
        }
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, (): ()) {
        cancel(cx, user.as_str());
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        let schedule = cx.state(THIS);
        // The new name may come before the position of the sweep.
        let now = schedule.sweep.as_ref().map(|_| cx.now());
        if let Some(time) = now.or_else(|| schedule.times.get(old.as_str()).copied()) {
            cancel(cx, old.as_str());
            schedule_at(cx, new, time);
        }
    }

    fn deadline(schedule: &Schedule) -> Option<u64> {
        let due = schedule.order.first().map(|it| it.0);
        let backlog = schedule.has_backlog().then_some(schedule.paused_until);
        due.into_iter().chain(backlog).min()
    }
}

/// The number of users that the sweep has not reached, plus the owners that wait for space in the
/// journal. It visits only those owners.
pub fn pending(router: &Router) -> u64 {
    let Schedule { order, sweep, .. } = router.state(THIS);
    let unswept = sweep.as_ref().map(|it| router.count_users_after(it));
    (unswept.unwrap_or(0) + order.range((POSTPONED, String::new())..).count()) as u64
}

/// Whether data moves to the store in this cluster.
pub(super) fn is_on(router: &Router) -> bool {
    router.level() >= Offload::SINCE && store::is_on(router)
}

/// Requests [`Event::Offload`] for a user or a room within `delay` milliseconds.
pub(super) fn schedule(cx: &mut Effects<'_>, owner: BareJid<'_>, delay: u64) {
    // Rounding lets one tick serve many owners.
    let time = match delay {
        0 => cx.now(),
        _ => (cx.now() + delay).next_multiple_of(1000),
    };
    schedule_at(cx, owner, time);
}

/// If the journal is too full for a move, requests [`Event::Offload`] for when it has space again,
/// and returns true.
pub(super) fn postpone(cx: &mut Effects<'_>, owner: BareJid<'_>) -> bool {
    let is_congested = is_congested(cx);
    if is_congested {
        schedule_at(cx, owner, POSTPONED);
    }
    is_congested
}

/// Whether background work must leave the rest of the journal to stanzas.
pub fn is_congested(router: &Router) -> bool {
    let Budget { used, limit } = store::budget(router);
    used > limit / 8 * 5
}

fn schedule_at(cx: &mut Effects<'_>, owner: BareJid<'_>, time: u64) {
    let owner = owner.as_str();
    let times = &cx.state(THIS).times;
    if is_on(cx) && times.get(owner).is_none_or(|it| time < *it) {
        cancel(cx, owner);
        cx.change_state(THIS, |it| {
            it.times.to_mut().insert(owner.to_owned(), time);
            it.order.to_mut().insert((time, owner.to_owned()));
        });
    }
}

/// Removes a user or a room from the schedule.
pub(super) fn cancel(cx: &mut Effects<'_>, owner: &str) {
    if let Some(&time) = cx.state(THIS).times.get(owner) {
        cx.change_state(THIS, |it| {
            it.times.to_mut().remove(owner);
            it.order.to_mut().remove(&(time, owner.to_owned()));
        });
    }
}

/// The bytes that may be added to the journal now. Its last quarter is left to the archives.
pub(super) fn space(router: &Router) -> u64 {
    let Budget { used, limit } = store::budget(router);
    (limit / 4 * 3).saturating_sub(used)
}

fn begin_sweep(cx: &mut Effects<'_>) {
    cx.change_state(THIS, |it| it.sweep = Some(String::new()));
    tick(cx);
}

fn tick(cx: &mut Effects<'_>) {
    if Offload::deadline(cx.state(THIS)).is_none_or(|it| it > cx.now()) {
        return;
    }
    let before = store::budget(cx).used;
    for _ in 0..TICK_OWNERS {
        let schedule = cx.state(THIS);
        let used = store::budget(cx).used;
        if schedule.has_backlog() && schedule.paused_until <= cx.now() && is_congested(cx) {
            let until = cx.now() + RETRY_DELAY;
            cx.change_state(THIS, |it| it.paused_until = until);
        }
        let Some(owner) = (used < before + TICK_BYTES).then(|| next(cx)).flatten() else {
            return;
        };
        if let Some(owner) = BareJid::of(&owner) {
            cx.emit(Event::Offload(owner));
        }
    }
}

/// Takes the next owner that is due. Unless paused, a postponed one comes next, and then the next
/// user of the sweep.
fn next(cx: &mut Effects<'_>) -> Option<String> {
    let schedule = cx.state(THIS);
    let is_paused = schedule.paused_until > cx.now();
    let due = schedule.order.first().filter(|it| it.0 <= cx.now());
    let postponed = || schedule.order.range((POSTPONED, String::new())..).next();
    if let Some((_, owner)) = due.or_else(|| postponed().filter(|_| !is_paused)) {
        let owner = owner.clone();
        cancel(cx, &owner);
        return Some(owner);
    }
    let after = schedule.sweep.as_ref().filter(|_| !is_paused)?;
    let user = cx.users_after(after).next();
    let user = user.map(|(jid, _)| jid.to_string());
    cx.change_state(THIS, |it| it.sweep.clone_from(&user));
    user
}
