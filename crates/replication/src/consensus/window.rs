//! Paces a busy sender, by limiting the bytes of this node's commands that are on their way.
//!
//! On a narrow link, more bytes only lengthen its queue. All commands of the node would be late,
//! and it would send its users away although it is as quick as the others. So the window shrinks to
//! what the link carries within a tolerable wait. A node that is late even so is slow by itself.

use std::time::Duration;

use crate::proposals::WORTH_BYTES;

/// The smallest window, which is one worthwhile chunk.
pub(super) const MIN_BYTES: usize = WORTH_BYTES;
/// A window grows by this fraction of itself at each sample.
const GROWTH_DIVISOR: usize = 16;

/// The next window, if the oldest of the bytes `in_flight` has `waited` for so long.
pub(super) fn next(window: usize, in_flight: usize, waited: Duration, target: Duration) -> usize {
    if waited <= target {
        return window.saturating_add(window / GROWTH_DIVISOR);
    }
    // So few bytes wait for something else, such as an election.
    if in_flight <= MIN_BYTES {
        return window;
    }

    let carried = in_flight as f32 * target.div_duration_f32(waited);
    window.min(carried as usize).max(MIN_BYTES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_shrinks_only_if_many_bytes_wait_for_long() {
        let ms = Duration::from_millis;
        for (window, in_flight, waited, expected) in [
            (usize::MAX, 500_000, 250, usize::MAX),
            (usize::MAX, 500_000, 1000, 125_000),
            (usize::MAX, 500_000, 60_000, MIN_BYTES),
            (usize::MAX, 300, 60_000, usize::MAX),
            (100_000, 500_000, 500, 100_000),
            (160_000, 100_000, 10, 170_000),
        ] {
            let found = next(window, in_flight, ms(waited), ms(250));
            assert_eq!(found, expected, "{window} {in_flight} {waited}");
        }
    }
}
