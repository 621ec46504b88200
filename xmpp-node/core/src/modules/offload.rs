//! Decides when data that routing does not need moves from memory to the store.
//!
//! A module [schedules](schedule) a user or a room, and gets [`Event::Offload`] for it at that time or earlier. It then writes at most
//! [`space`] bytes, and schedules the next step if data remains. When the cluster gets a store or reaches level 6, a sweep emits the
//! event for every user. Schedule and sweep are replicated, so a migration continues after a restart or a leader change.
//!
//! Bounds: the schedule has one entry for each user or room. One tick handles [`TICK_OWNERS`] of them, and writes about [`TICK_BYTES`].
//! While the journal is more than five eighths full, data stays in memory.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::store;
use crate::jid::BareJid;
use crate::module::{Event, Module, NoCommand, Stored};
use crate::router::{Budget, ChecksummedMap, Effects, Level, Router, Shared, checksum};

/// Milliseconds until a step that was not possible is tried again.
pub(super) const RETRY: u64 = 2000;
const TICK_OWNERS: usize = 256;
const TICK_BYTES: u64 = 2 << 20;

#[derive(Clone, Copy)]
pub(crate) struct Offload(());

const THIS: Offload = Offload(());

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Schedule {
    /// The time of each bare JID.
    times: Shared<ChecksummedMap<String, u64>>,
    /// The same entries, ordered by time.
    order: Shared<BTreeSet<(u64, String)>>,
    /// The user after which the sweep continues.
    sweep: Option<String>,
    paused_until: u64,
}

impl Stored for Schedule {
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.times.checksum() ^ self.sweep.as_ref().map_or(0, checksum) ^ self.paused_until
    }
}

impl Module for Offload {
    const SINCE: Level = Level::V0_4;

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

    fn deadline(schedule: &Schedule) -> Option<u64> {
        let next = match schedule.sweep {
            Some(_) => 0,
            None => schedule.order.first()?.0,
        };
        Some(next.max(schedule.paused_until))
    }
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
    let (owner, times) = (owner.as_str(), &cx.state(THIS).times);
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
        let Budget { used, limit } = store::budget(cx);
        if used > limit / 8 * 5 {
            let until = cx.now() + RETRY;
            return cx.change_state(THIS, |it| it.paused_until = until);
        }
        let Some(owner) = (used < before + TICK_BYTES).then(|| next(cx)).flatten() else {
            return;
        };
        if let Some(owner) = BareJid::of(&owner) {
            cx.emit(Event::Offload(owner));
        }
    }
}

/// Takes the next owner that is due, or else the next user of the sweep.
fn next(cx: &mut Effects<'_>) -> Option<String> {
    let schedule = cx.state(THIS);
    if let Some((_, owner)) = schedule.order.first().filter(|it| it.0 <= cx.now()) {
        let owner = owner.clone();
        cancel(cx, &owner);
        return Some(owner);
    }
    let user = cx.users_after(schedule.sweep.as_ref()?).next();
    let user = user.map(|(jid, _)| jid.to_string());
    cx.change_state(THIS, |it| it.sweep.clone_from(&user));
    user
}
