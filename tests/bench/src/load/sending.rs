//! Submits messages in window mode or by the clock.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::Mode;
use super::direction::Direction;
use super::end::End;

/// Lets each end send in its direction until `stop`. The returned tasks end after the last message.
pub(super) fn start(
    mode: Mode,
    ends: &[End],
    directions: &[Arc<Direction>],
    stop: &CancellationToken,
) -> JoinSet<()> {
    let sender = |(end, direction): (&End, _)| Sender {
        end: end.clone(),
        direction: Arc::clone(direction),
        stop: stop.clone(),
    };
    let senders: Vec<Sender> = ends.iter().zip(directions).map(sender).collect();
    let mut tasks = JoinSet::new();
    match mode {
        Mode::Window(window) => {
            tasks.extend(senders.into_iter().map(|sender| sender.by_window(window)))
        }
        Mode::Rate(rate) => {
            tasks.spawn_blocking(move || {
                let runtime = Handle::current();
                for (due, sender) in ticks(rate.into()).zip(senders.iter().cycle()) {
                    if !runtime.block_on(sender.send(due)) {
                        break;
                    }
                }
            });
        }
    }
    tasks
}

/// Moments at a rate per second. The thread sleeps until each, with a precision of about 50 us; a
/// timer of the runtime has one of 1 or 2 ms.
pub(crate) fn ticks(rate: f64) -> impl Iterator<Item = Instant> {
    let start = Instant::now();
    (0_u32..)
        .map(move |number| start + Duration::from_secs_f64(f64::from(number) / rate))
        .inspect(|due| std::thread::sleep(due.saturating_duration_since(Instant::now())))
}

struct Sender {
    end: End,
    direction: Arc<Direction>,
    stop: CancellationToken,
}

impl Sender {
    async fn by_window(self, window: u32) {
        let room = &self.direction.room;
        room.add_permits(window as usize);
        while let Some(Ok(place)) = self.stop.run_until_cancelled(room.acquire()).await {
            place.forget();
            if !self.send(Instant::now()).await {
                return;
            }
        }
    }

    /// Returns whether to go on. A message for a connection that has ended counts as lost.
    async fn send(&self, due: Instant) -> bool {
        let sending = self.end.send(self.direction.next(due));
        let sent = self.stop.run_until_cancelled(sending).await;
        if sent.is_none() {
            self.direction.withdraw();
        }
        sent == Some(true)
    }
}
