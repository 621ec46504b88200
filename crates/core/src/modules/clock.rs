//! The time by which stored data is erased by age.
//!
//! The stamp of an entry can come from one wrong clock. That is good enough for timeouts and
//! credentials, but an erasure cannot be undone. So the leader proposes a [`Reading`] of the
//! members' clocks before each tick, and data ages only up to the last *confirmed* reading. Nothing
//! is erased by age:
//!
//! - while no majority of the clocks agrees;
//! - for [`HOLD_PERIOD`] after the agreed time has jumped by more than a day, in either direction.
//!
//! An idle cluster also gets a reading every ten minutes. So a jump shows in the state, whether it
//! happens while members run or while they are down. A day of downtime looks the same, and so does
//! the restore of an older backup. The hold is measured by the new time, so restarts and leader
//! changes neither end nor prolong it.
//!
//! Until the first reading, and so below [`Level::CONFIRMED_TIME`], the stamps decide.

use serde::{Deserialize, Serialize};

use crate::module::{Module, Stored};
use crate::router::{ConfigureError, Effects, Level, Router, checksum_numbers, levels};

#[derive(Clone, Copy)]
pub(crate) struct Clock(());

const THIS: Clock = Clock(());

/// What the leader knows of the members' clocks. All times are milliseconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reading {
    /// The time of the cluster.
    pub time: u64,
    /// Whether the clocks of a majority of the voters show that time.
    pub is_agreed: bool,
}

levels!(Reading => Level::CONFIRMED_TIME);

/// A change of the agreed time by more than a day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Jump {
    /// The time before it.
    pub from: u64,
    /// The time after it.
    pub to: u64,
}

impl Jump {
    /// The jump between two consecutive readings, if there is one.
    pub fn between(from: u64, to: u64) -> Option<Self> {
        // The time that has passed between them makes a jump back look shorter.
        let limit = if to < from {
            DAY - READING_INTERVAL
        } else {
            DAY
        };
        (from.abs_diff(to) > limit).then_some(Self { from, to })
    }

    /// The time at which its hold ends.
    pub const fn held_until(self) -> u64 {
        self.to.saturating_add(HOLD_PERIOD)
    }
}

/// What the readings have shown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// The time of the last reading outside a hold.
    pub confirmed: Option<u64>,
    /// Whether the last reading had no majority.
    pub is_disputed: bool,
    /// The last jump, until its hold ends.
    pub jump: Option<Jump>,
    /// The time with which the next reading is compared.
    last: u64,
    /// See [`running_time`].
    running: u64,
}

impl State {
    /// Whether erasure by age is suspended.
    pub const fn is_held(&self) -> bool {
        self.is_disputed || self.jump.is_some()
    }

    /// The confirmed time, unless erasure by age is suspended.
    pub fn trusted(&self) -> Option<u64> {
        self.confirmed.filter(|_| !self.is_held())
    }

    /// Whether the leader must propose this reading even if no deadline has come.
    pub fn needs(&self, reading: Reading) -> bool {
        let mut next = *self;
        next.record(reading);
        (next.is_disputed, next.jump) != (self.is_disputed, self.jump)
            || next.last.abs_diff(self.last) >= READING_INTERVAL
    }

    fn record(&mut self, Reading { time, is_agreed }: Reading) {
        self.is_disputed = !is_agreed;
        if self.confirmed.is_none() {
            if is_agreed {
                self.confirmed = Some(time);
                self.last = time;
            }
            return;
        }

        // A minority must not cause a day's hold.
        let jump = Jump::between(self.last, time);
        if jump.is_some() && !is_agreed {
            return;
        }

        let passed = time.saturating_sub(self.last).min(2 * READING_INTERVAL);
        self.running = self.running.saturating_add(passed);
        self.last = time;

        if is_agreed {
            self.jump = jump.or(self.jump).filter(|it| time < it.held_until());
        }
        if !self.is_held() {
            self.confirmed = Some(time);
        }
    }
}

/// The state.
pub fn state(router: &Router) -> &State {
    router.state(THIS)
}

/// The time by which the age of data is judged; `None` while nothing may be erased by age.
pub(super) fn expiry_time(cx: &Effects<'_>) -> Option<u64> {
    let state = state(cx);
    (!state.is_held()).then(|| cx.now().min(state.confirmed.unwrap_or(u64::MAX)))
}

/// The [`expiry_time`], if a deadline has come that was set at most `period` in advance. A deadline
/// beyond that was set by a clock that was ahead, so it counts as due.
pub(super) fn due(cx: &Effects<'_>, deadline: u64, period: u64) -> Option<u64> {
    let is_stuck =
        cx.level() >= Level::CONFIRMED_TIME && deadline.saturating_sub(cx.now()) > period + HOUR;
    expiry_time(cx).filter(|time| deadline <= *time || is_stuck)
}

/// The time at which the life of new data begins. A clock that is behind must not make it old.
pub(super) fn creation_time(cx: &Effects<'_>) -> u64 {
    cx.now().max(state(cx).confirmed.unwrap_or(0))
}

/// A time that never goes back, and that neither jumps nor downtime advance by more than minutes.
/// Only its differences have a meaning.
pub(super) fn running_time(router: &Router) -> u64 {
    RUNNING_START.saturating_add(state(router).running)
}

impl Stored for State {
    /// The state has a fixed size, so it needs no budget.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        if *self == Self::default() {
            return 0;
        }

        checksum_numbers([
            self.confirmed.unwrap_or(0),
            self.is_disputed.into(),
            self.jump.map_or(0, Jump::held_until),
            self.last,
            self.running,
        ])
    }
}

impl Module for Clock {
    const SINCE: Level = Level::CONFIRMED_TIME;

    type State = State;
    type User = ();
    type Session = ();
    type Command = Reading;

    fn command(cx: &mut Effects<'_>, reading: Reading) -> Result<(), ConfigureError> {
        cx.change_state(THIS, |it| it.record(reading));
        Ok(())
    }
}

const HOUR: u64 = 3_600_000;
const DAY: u64 = 24 * HOUR;
/// So large that any age can be subtracted from a running time.
const RUNNING_START: u64 = 1 << 48;
/// For so many milliseconds after a jump, nothing is erased by age.
pub const HOLD_PERIOD: u64 = DAY;
/// The milliseconds between the readings of an idle cluster.
pub const READING_INTERVAL: u64 = 600_000;
