//! Exponential back-off, for every part that retries. Callers count the failures and add any
//! jitter.
//!
//! Routes store the result in the replicated state, so it must never change. `backon` computes with
//! floats, and keeps its position in an iterator, where callers here have only a count.

use std::time::Duration;

/// The delay `first`, doubled so many times, but at most `longest`.
pub fn delay(first: Duration, longest: Duration, doublings: u32) -> Duration {
    let factor = 2_u32.saturating_pow(doublings);
    first.saturating_mul(factor).min(longest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_delay_doubles_up_to_the_longest_without_overflow() {
        let first = Duration::from_secs(1);
        let longest = Duration::from_secs(30);
        let seconds = [0, 1, 4, 5, 32, u32::MAX].map(|it| delay(first, longest, it).as_secs());
        assert_eq!(seconds, [1, 2, 16, 30, 30, 30]);

        assert_eq!(delay(Duration::MAX, longest, 1), longest);
    }
}
