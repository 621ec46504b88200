//! Lets logins outlast a short outage of the server that checks them: a directory or a key server.
//!
//! Bounds: a login begins no further attempt after [`RETRY_TIMEOUT`]. While the server fails, all
//! logins together repeat one attempt in each [`RETRY_INTERVAL`]. Only [`MAX_WAITING_LOGINS`] of
//! them take longer than a step, because each keeps a permit of `limits.unauthenticated` from the
//! users of other domains.

use std::future::pending;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::{Mutex, Semaphore};
use tokio::time::{Instant, sleep, timeout_at};

/// The logins that wait for one server.
pub(crate) struct Outage {
    waiting: Semaphore,
    /// Is held during the pause before a repeated attempt.
    turn: Mutex<()>,
}

/// An attempt has got no answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unanswered {
    Repeatable,
    /// Another attempt would not help, or might count towards the lockout of an account.
    Final,
}

impl Default for Outage {
    fn default() -> Self {
        Self {
            waiting: Semaphore::new(MAX_WAITING_LOGINS),
            turn: Mutex::default(),
        }
    }
}

impl Outage {
    /// The first answer to an attempt, or `None` if the login is given up. `is_failing` says
    /// whether the last request of anybody to this server has failed.
    pub(crate) async fn outlast<T, F>(
        &self,
        is_failing: impl Fn() -> bool,
        attempt: impl Fn() -> F,
    ) -> Option<T>
    where
        F: Future<Output = Result<T, Unanswered>>,
    {
        let deadline = Instant::now() + RETRY_TIMEOUT;
        let has_failed = AtomicBool::new(false);

        let answered = async {
            loop {
                match attempt().await {
                    Ok(answer) => return Some(answer),
                    Err(Unanswered::Final) => return None,
                    Err(Unanswered::Repeatable) => has_failed.store(true, Ordering::Relaxed),
                }
                timeout_at(deadline, self.pause(&is_failing)).await.ok()?;
            }
        };

        tokio::select! {
            biased;
            () = self.crowded_out(|| has_failed.load(Ordering::Relaxed) || is_failing()) => None,
            answer = answered => answer,
        }
    }

    async fn pause(&self, is_failing: impl Fn() -> bool) {
        sleep(RETRY_INTERVAL).await;

        let _turn = self.turn.lock().await;
        if is_failing() {
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Returns if a login has to wait, and too many others do. The first step is free, for
    /// logins that need no answer of the server, or find that it is back.
    async fn crowded_out(&self, has_to_wait: impl Fn() -> bool) {
        sleep(RETRY_INTERVAL).await;
        while !has_to_wait() {
            sleep(RETRY_INTERVAL).await;
        }

        if let Ok(_permit) = self.waiting.try_acquire() {
            pending().await
        }
    }
}

/// Shorter than apps wait for the answer to a login.
const RETRY_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
const MAX_WAITING_LOGINS: usize = 32;

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use futures::future::join_all;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_crowd_neither_floods_a_failing_server_nor_waits_in_full() {
        for (outage, admitted) in [
            (2 * RETRY_INTERVAL, MAX_WAITING_LOGINS),
            (2 * RETRY_TIMEOUT, 0),
        ] {
            let server = Outage::default();
            let began = Instant::now();
            let is_failing = || began.elapsed() < outage;
            let failures = Cell::new(0);
            let attempt = || async {
                failures.set(failures.get() + u32::from(is_failing()));
                (!is_failing()).then_some(()).ok_or(Unanswered::Repeatable)
            };

            let login = async |_| (server.outlast(is_failing, attempt).await, began.elapsed());
            let ended = join_all((0..100).map(login)).await;

            assert_eq!(ended.iter().filter(|it| it.0.is_some()).count(), admitted);
            assert_eq!(
                ended.iter().filter(|it| it.1 > RETRY_INTERVAL).count(),
                MAX_WAITING_LOGINS
            );
            assert!(began.elapsed() <= RETRY_TIMEOUT);
            assert!(failures.get() <= 110, "{failures:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_server_turns_nobody_away_until_it_fails() {
        for (is_failing, admitted) in [(false, 100), (true, MAX_WAITING_LOGINS)] {
            let server = Outage::default();
            let slow = || async {
                sleep(RETRY_TIMEOUT).await;
                Ok(())
            };

            let ended = join_all((0..100).map(|_| server.outlast(|| is_failing, slow))).await;
            assert_eq!(ended.iter().flatten().count(), admitted);
        }
    }
}
