//! Keeps the ids of rows in the order of their arrival when the clock is set back.
//!
//! Stores order rows by [`RowId::time`](super::RowId::time), and clients page after an id, so that
//! number must never fall. Its upper bits are therefore an *era*, and only the lower 42 are the
//! time of day. When the clock is minutes behind the last id, the next era begins: new rows have
//! the present time, and still follow all stored rows. Most clusters stay in era 0.
//!
//! Nobody knows whether the clock was wrong before or after such a step. So rows expire era by era,
//! and an era expires as a whole once the cluster has *run* for the retention since its end. Then
//! rows with a future time do not stay longer, and those with a past time do not go at once.
//!
//! Bounds: [`LAST_ERA`] steps, after which ids keep the highest time until the clock has reached
//! it. Times end in the year 2109.

use xmpp_rules::rows::{ERA, LAST_ERA, era_of, id_time, time_of_day};

use super::{THIS, is_on, journal};
use crate::modules::clock;
use crate::router::{Added, Effects, Level, Router};

/// For each era that has ended, a [running time](clock::running_time) after its last row.
pub(super) type Ends = Added<{ Level::ERAS.0 }, Vec<u64>>;

/// As [`time_of_day`], for decisions that must not change at lower levels.
pub(in crate::modules) fn time_of_day_at(level: Level, id_time: u64) -> u64 {
    match level >= Level::ERAS && id_time / ERA <= LAST_ERA {
        true => time_of_day(id_time),
        false => id_time,
    }
}

/// The era of the last row.
pub fn era(router: &Router) -> u64 {
    journal(router).era_ends.len() as u64
}

/// The time of the first id that is not older than `retention` milliseconds at the time `now`.
pub fn first_kept(router: &Router, now: u64, retention: u64) -> u64 {
    let time = now.saturating_sub(retention);
    if router.level() < Level::ERAS {
        return time;
    }

    let running = clock::running_time(router);
    let ends = journal(router).era_ends.iter();
    let expired = ends.take_while(|end| running.saturating_sub(**end) > retention);
    id_time(expired.count() as u64, time)
}

/// The time in the id of the next row.
pub(super) fn next(cx: &Effects<'_>) -> u64 {
    let last = journal(cx).time;
    if cx.level() < Level::ERAS {
        return last.max(cx.now());
    }

    // The times of a busy room run ahead, and must stay within the era.
    let now = cx.now().min(ERA - MIN_STEP);
    let era = era_of(last);
    // Half of the eras are reserved for the steps that take long to heal by themselves.
    let min_step = if era < LAST_ERA / 2 { MIN_STEP } else { DAY };
    let is_new = era < LAST_ERA && time_of_day(last) > now + min_step;
    last.max(id_time(era + u64::from(is_new), now))
}

/// Returns the time for a new id, and keeps later ids from preceding it. It needs [`Level::ERAS`].
pub(in crate::modules) fn advance(cx: &mut Effects<'_>) -> u64 {
    let time = next(cx);
    raise(cx, time);

    // The row would look old once the clock is corrected, so the previous era must shield it.
    if clock::creation_time(cx) > cx.now() + MIN_STEP
        && let Some(previous) = era(cx).checked_sub(1)
    {
        prolong(cx, previous, 0);
    }
    time
}

/// Lets an imported row precede all new ones, and keeps it from expiring with its era.
pub(in crate::modules) fn admit(cx: &mut Effects<'_>, time: u64) {
    if cx.level() >= Level::ERAS {
        raise(cx, id_time(era_of(time), 0));
        let age = cx.now().saturating_sub(time_of_day(time));
        prolong(cx, era_of(time), age);
    }
}

/// Follows the confirmed time, so that a step back also shows if no row was written for long.
pub(super) fn tick(cx: &mut Effects<'_>) {
    if cx.level() >= Level::ERAS
        && is_on(cx)
        && let Some(now) = clock::expiry_time(cx)
    {
        raise(cx, id_time(era(cx), now));
    }
}

fn raise(cx: &mut Effects<'_>, time: u64) {
    let level = cx.level();
    let end = running_bound(cx);
    cx.change_state(THIS, |it| {
        it.time = it.time.max(time);
        if let Some(ends) = it.era_ends.get_mut(level) {
            ends.resize(era_of(it.time).min(LAST_ERA) as usize, end);
        }
    });
}

/// Lets an era that has ended expire no earlier than a row of this age.
fn prolong(cx: &mut Effects<'_>, era: u64, age: u64) {
    let level = cx.level();
    let new = running_bound(cx).saturating_sub(age);
    cx.change_state(THIS, |it| {
        let ends = it.era_ends.get_mut(level);
        if let Some(end) = ends.and_then(|all| all.get_mut(era as usize)) {
            *end = new.max(*end);
        }
    });
}

/// The running time lags by up to one period, and correcting the clock can add two.
fn running_bound(cx: &Effects<'_>) -> u64 {
    clock::running_time(cx).saturating_add(3 * clock::READING_INTERVAL)
}

/// More milliseconds than the clocks of two leaders can differ.
const MIN_STEP: u64 = 150_000;
const DAY: u64 = 86_400_000;
