//! The factor by which windows grow with the round trip between the members.
//!
//! Load lengthens the measured round trip too, and must not open the windows. So the factor falls
//! at once, but rises slowly.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

/// Each such part of the round trip adds one window.
const NEARBY_ROUND_TRIP: Duration = Duration::from_millis(25);
const MAX_WINDOWS: u32 = 8;

#[derive(Debug)]
pub(super) struct Distance(AtomicU32);

impl Distance {
    pub(super) const fn new() -> Self {
        Self(AtomicU32::new(MAX_WINDOWS))
    }

    /// The factor at this round trip.
    pub(super) fn observe(&self, round_trip: Duration) -> u32 {
        let measured = (round_trip.div_duration_f32(NEARBY_ROUND_TRIP) as u32).saturating_add(1);
        self.0.fetch_min(measured, Ordering::Relaxed).min(measured)
    }

    /// Lets the factor double.
    pub(super) fn relax(&self) {
        self.0.store(
            MAX_WINDOWS.min(2 * self.0.load(Ordering::Relaxed)),
            Ordering::Relaxed,
        );
    }
}
