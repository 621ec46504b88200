//! The time of a row's id has an *era* in its upper bits, and the time of day in the others. The
//! store module of the router says when an era ends.

use std::ops::RangeInclusive;

use super::Query;

/// The time of an id for this time of day in an era.
pub fn id_time(era: u64, time: u64) -> u64 {
    era * ERA + time.min(ERA - 1)
}

/// The time of day in the time of an id, in milliseconds since 1970.
pub const fn time_of_day(id_time: u64) -> u64 {
    id_time % ERA
}

/// The era in the time of an id.
pub const fn era_of(id_time: u64) -> u64 {
    id_time / ERA
}

impl Query {
    /// Lets [`Self::times`] select times of day, in all eras up to this one.
    #[must_use]
    pub fn in_eras(mut self, last: u64) -> Self {
        if last > 0 && self.times != (0..=u64::MAX) {
            let start = EACH_ERA + id_time(0, *self.times.start());
            self.times = start..=id_time(last, *self.times.end());
        }
        self
    }

    /// The ranges of the times of the selected ids, in the direction of the query. There is at
    /// least one.
    pub fn spans(&self) -> impl Iterator<Item = RangeInclusive<u64>> + use<> {
        let (start, end) = self.times.clone().into_inner();
        let backwards = self.backwards;
        let last = match era_of(start) == era_of(EACH_ERA) {
            true => era_of(end).min(LAST_ERA),
            false => 0,
        };

        (0..=last).map(move |turn| {
            let era = if backwards { last - turn } else { turn };
            match last {
                0 => start..=end,
                _ => id_time(era, time_of_day(start))..=id_time(era, time_of_day(end)),
            }
        })
    }
}

/// The era after this one contains [`RowId::ANY_TIME`](super::RowId::ANY_TIME).
pub const LAST_ERA: u64 = 62;
/// Marks the start of [`Query::times`] after [`Query::in_eras`]. Members exchange queries in a
/// released format, which has no place for another field.
const EACH_ERA: u64 = 1 << 62;
/// The milliseconds that one era spans.
pub const ERA: u64 = 1 << 42;
