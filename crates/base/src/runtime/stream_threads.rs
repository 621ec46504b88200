//! The threads that serve streams while the serving thread is busy: their TLS, parsing and writing.
//! Consensus and `apply` stay on the serving thread, and with them the one order of all commands.
//!
//! Handing a stanza to another thread costs more than its work, as long as that thread must be
//! woken for it. So streams move only when the node is busy, and come back when it is calm. A
//! stream moves when it is next woken, so idle ones cost nothing. Its socket stays registered with
//! the serving thread.

use std::future::poll_fn;
use std::io;
use std::num::NonZero;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::time::Instant;
use tokio_util::task::TaskTracker;

use crate::debug;
use crate::runtime::ticks;

/// The threads belong to the process: a node may begin anew within it.
static POOL: OnceLock<Pool> = OnceLock::new();

struct Pool {
    runtime: Runtime,
    serving: Handle,
    is_on: AtomicBool,
}

/// Starts so many threads, which then always serve the streams. By default there is one for each
/// core but one, for busy times only, and none with two cores. The caller runs on the serving
/// thread.
///
/// # Errors
/// The system allows no further threads.
pub fn start(threads: Option<usize>) -> io::Result<()> {
    let count = threads
        .unwrap_or_else(|| by_cores(std::thread::available_parallelism().map_or(1, NonZero::get)));
    if count == 0 {
        return Ok(());
    }
    let runtime = Builder::new_multi_thread()
        .worker_threads(count)
        .thread_name("streams")
        .enable_all()
        .build()?;
    let pool = POOL.get_or_init(|| Pool {
        runtime,
        serving: Handle::current(),
        is_on: AtomicBool::new(threads.is_some()),
    });
    if threads.is_none() {
        tokio::spawn(pool.follow_load());
    }
    Ok(())
}

/// With two cores, the log and the workers need the second one.
fn by_cores(cores: usize) -> usize {
    if cores <= 2 {
        0
    } else {
        (cores - 1).min(MAX_THREADS)
    }
}

/// Starts the task of a stream.
pub fn spawn(tasks: &TaskTracker, stream: impl Future<Output = ()> + Send + 'static) {
    match POOL.get() {
        Some(pool) => pool.assign(Box::pin(tasks.track_future(stream))),
        None => drop(tasks.spawn(stream)),
    }
}

impl Pool {
    /// Runs a stream where streams run now, until that changes.
    fn assign(&'static self, stream: BoxFuture<'static, ()>) {
        let is_on = self.is_on.load(Ordering::Relaxed);
        let mut stream = Some(stream);
        let run = poll_fn(move |cx| {
            if let Some(moving) = stream.take_if(|_| self.is_on.load(Ordering::Relaxed) != is_on) {
                self.assign(moving);
            }
            stream
                .as_mut()
                .map_or(Poll::Ready(()), |it| it.as_mut().poll(cx))
        });
        drop(
            if is_on {
                self.runtime.handle()
            } else {
                &self.serving
            }
            .spawn(run),
        );
    }

    async fn follow_load(&'static self) {
        let mut load = Load::default();
        let mut tick = ticks::every(SAMPLE_INTERVAL);
        let mut before = (Instant::now(), self.busy());
        loop {
            tick.tick().await;
            let now = (Instant::now(), self.busy());
            let (then, busy) = std::mem::replace(&mut before, now);
            let is_on =
                load.observe((now.1 - busy).div_duration_f64((now.0 - then).max(SAMPLE_INTERVAL)));
            if self.is_on.swap(is_on, Ordering::Relaxed) != is_on {
                debug!(is_on, "threads for streams");
            }
        }
    }

    /// The time in which all threads together have had work.
    fn busy(&self) -> Duration {
        let of = |handle: &Handle| {
            let metrics = handle.metrics();
            (0..metrics.num_workers())
                .map(|it| metrics.worker_total_busy_duration(it))
                .sum::<Duration>()
        };
        of(&self.serving) + of(self.runtime.handle())
    }
}

/// Decides whether the threads are needed.
#[derive(Debug, Default)]
struct Load {
    /// The calm periods that must still pass until they are not.
    left: u32,
}

impl Load {
    /// Takes the number of threads that were busy in a period, on average.
    fn observe(&mut self, busy: f64) -> bool {
        self.left = if busy >= HIGH_LOAD || self.left > 0 && busy >= LOW_LOAD {
            LOW_LOAD_PERIODS
        } else {
            self.left.saturating_sub(1)
        };
        self.left > 0
    }
}

/// The most threads for streams. More would only wait for `apply`.
const MAX_THREADS: usize = 32;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);
/// From this load on, stanzas begin to queue for one thread.
const HIGH_LOAD: f64 = 0.7;
const LOW_LOAD: f64 = 0.4;
const LOW_LOAD_PERIODS: u32 = 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_machines_have_no_threads_for_streams() {
        assert_eq!([1, 2, 3, 4, 16, 128].map(by_cores), [0, 0, 2, 3, 15, 32]);
    }

    #[test]
    fn the_threads_begin_at_once_and_end_after_a_calm_time() {
        let mut load = Load::default();
        assert!(!load.observe(0.6));
        assert!(load.observe(0.8));
        assert!((0..100).all(|_| load.observe(0.5)));
        assert_eq!((0..100).take_while(|_| load.observe(0.1)).count(), 19);
        assert!(!load.observe(0.5));
    }

    #[tokio::test]
    async fn a_stream_follows_the_load_with_its_timers_and_sockets() {
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

        let runtime = Builder::new_multi_thread()
            .worker_threads(2)
            .thread_name("streams")
            .enable_all()
            .build()
            .expect("a runtime");
        let pool: &Pool = Box::leak(Box::new(Pool {
            runtime,
            serving: Handle::current(),
            is_on: AtomicBool::new(false),
        }));
        let (mut near, mut far) = tokio::net::UnixStream::pair().expect("a pair of sockets");
        pool.assign(Box::pin(async move {
            while far.read_u8().await.is_ok() {
                tokio::time::sleep(Duration::from_millis(1)).await;
                let is_moved = std::thread::current().name() == Some("streams");
                far.write_u8(is_moved.into())
                    .await
                    .expect("the answer is written");
            }
        }));
        for is_on in [false, true, true, false, true, false] {
            pool.is_on.store(is_on, Ordering::Relaxed);
            near.write_u8(0).await.expect("the question is written");
            assert_eq!(near.read_u8().await.expect("an answer"), u8::from(is_on));
        }
    }
}
