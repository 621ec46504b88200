//! Periodic work, all at the same moments.
//!
//! Waking a process costs more than what most timers then do. So all periods count from one origin,
//! and timers whose periods are multiples of each other wake the node once. The origin is a whole
//! second of the system's clock. Where the clocks of members agree, their heartbeats and pings
//! therefore arrive while the node is awake; nothing else depends on that.

use std::time::Duration;

use tokio::time::{Instant, Interval, MissedTickBehavior, Sleep, interval_at, sleep_until};

use crate::system;

/// Ticks at once, and then at each multiple of `period`, which is not zero. Ticks that were missed
/// are left out.
pub fn every(period: Duration) -> Interval {
    let mut ticks = interval_at(last_before(Instant::now(), period), period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    ticks
}

/// Waits until the next multiple of `period`, for work whose period changes.
pub fn next(period: Duration) -> Sleep {
    sleep_until(last_before(Instant::now() + period, period))
}

/// The last multiple of `period` that is not after `time`.
pub fn last_before(time: Instant, period: Duration) -> Instant {
    let since = time.saturating_duration_since(system::origin()).as_nanos();
    let over = since.checked_rem(period.as_nanos()).unwrap_or(0);
    time - Duration::from_nanos_u128(over)
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn timers_that_began_at_different_times_tick_together() {
        let ms = Duration::from_millis;
        sleep_until(system::origin()).await;
        let short = every(ms(50)).tick().await;
        sleep(ms(1017)).await;
        let mut long = every(ms(100));
        for _ in 0..3 {
            let apart = long.tick().await - short;
            assert_eq!(apart.as_nanos() % ms(50).as_nanos(), 0, "{apart:?}");
        }
    }
}
