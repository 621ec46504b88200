//! The parts of windows that a stanza must get before it is proposed.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::Account;
use super::cost::{Estimate, WINDOW};

/// What a stanza needs before it is proposed.
pub struct Claim {
    pub(super) account: Arc<Account>,
    pub(super) estimate: Estimate,
    pub(super) share_status: ShareStatus,
    /// The stanza's part of the windows.
    pub(super) part: u32,
}

/// Whose capacity a stanza uses.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ShareStatus {
    WithinShare,
    /// The stanza uses idle capacity, and needs only this part of the slow lane's window.
    Borrowing(u32),
    Throttled,
}

impl Claim {
    /// Whether the sender has exceeded its share.
    pub fn is_throttled(&self) -> bool {
        self.share_status == ShareStatus::Throttled
    }

    /// The permits, if they are free.
    pub fn try_acquire(&self) -> Option<Permits> {
        let take = |window| {
            Arc::<Semaphore>::clone(window)
                .try_acquire_many_owned(self.part)
                .ok()
        };
        let own = take(&self.account.window)?;
        let shared = match (self.share_status, self.account.common_window()) {
            (ShareStatus::WithinShare, None) => return Some(own.into()),
            (ShareStatus::WithinShare, Some(common)) => take(common)?,
            (_, None) => self.account.shared.lane.try_enter(self.part_of_lane())?,
            // Guests and remote domains must not pass those in their lines.
            (_, Some(_)) => return None,
        };
        Some(Permits(vec![own, shared]))
    }

    /// Waits for the permits, and for the turn in a `room`, whose streams wait in this `line`. The
    /// common window comes last, so that nobody holds it while waiting.
    pub async fn acquire<F: Future<Output = Permits>>(
        self,
        line: usize,
        room: impl Fn() -> F,
    ) -> Permits {
        let take = |window| Arc::<Semaphore>::clone(window).acquire_many_owned(self.part);
        let own = take(&self.account.window).await.ok();
        loop {
            let lane = self
                .account
                .throttle(self.estimate, self.part_of_lane(), line)
                .await;
            let mut permits = room().await;
            let common = match self.account.common_window().filter(|_| lane.is_none()) {
                Some(window) => take(window).await.ok(),
                None => None,
            };

            // The bucket may have been emptied during these waits.
            if lane.is_some() || self.account.wait(self.estimate).is_zero() {
                permits.extend([own, lane, common].into_iter().flatten());
                return permits;
            }
        }
    }

    fn part_of_lane(&self) -> u32 {
        match self.share_status {
            ShareStatus::Borrowing(part) => part,
            _ if self.estimate.is_request => WINDOW,
            _ => self.estimate.micros,
        }
    }
}

/// Parts of windows, which are kept until their command is applied. There is one permit for each
/// window.
#[derive(Debug, Default)]
pub struct Permits(Vec<OwnedSemaphorePermit>);

impl Permits {
    /// Whether no permit is held.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Takes over the permits of `other`.
    pub fn merge(&mut self, other: Self) {
        if self.is_empty() {
            *self = other;
        } else {
            self.extend(other.0);
        }
    }
}

impl From<OwnedSemaphorePermit> for Permits {
    fn from(permit: OwnedSemaphorePermit) -> Self {
        Self(vec![permit])
    }
}

impl Extend<OwnedSemaphorePermit> for Permits {
    fn extend<T: IntoIterator<Item = OwnedSemaphorePermit>>(&mut self, permits: T) {
        for new in permits {
            match self
                .0
                .iter_mut()
                .find(|it| Arc::ptr_eq(it.semaphore(), new.semaphore()))
            {
                Some(held) => held.merge(new),
                None => self.0.push(new),
            }
        }
    }
}
