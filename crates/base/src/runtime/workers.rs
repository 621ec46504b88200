//! The worker threads, which do what costs much CPU time before a peer is known: TLS handshakes,
//! passwords of PLAIN, and signatures of tokens.
//!
//! One thread serves consensus, and all streams while the node is calm. A signature with an RSA key
//! takes 1 to 10 ms, so a few hundred of them on that thread would delay heartbeats until the
//! leader is voted out. A socket stays registered with that thread all the time, so an established
//! stream pays nothing for the workers.
//!
//! | Module | Decides |
//! |---|---|
//! | `queue` | which job is next |
//! | `budget` | how many workers there are, and how much CPU time they may use |
//! | `stopwatch` | how much of its time to authenticate a peer has used |
//!
//! Bounds: a connection has at most one job, and takes it back when it ends. So the bounds on
//! connections that have not authenticated also bound the queue.

mod budget;
mod queue;
mod stopwatch;

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll, Wake, Waker};

use parking_lot::{Condvar, Mutex};
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;
use xmpp_net::http_server::Handshake;

use crate::runtime::source::Source;
use crate::warn;
use budget::Budget;
pub use queue::Rank;
use queue::{Queue, Ticket};
pub use stopwatch::{Paused, Stopwatch};

/// Lets this process use worker threads, which start with the first job. Until then, callers do
/// their work themselves, as they must on a paused clock: it would run on while a thread works.
pub fn enable() {
    IS_ENABLED.store(true, Ordering::Relaxed);
}

/// The connection for which the workers do something.
#[derive(Debug, Clone)]
pub struct Requester {
    rank: Rank,
    source: Option<Source>,
    /// Stands still while the connection waits for a worker.
    pub stopwatch: Stopwatch,
}

impl Requester {
    /// A connection that begins now. Those of a rank without a `source` share the turns of one
    /// source.
    pub fn new(rank: Rank, source: Option<Source>) -> Self {
        Self {
            rank,
            source,
            stopwatch: Stopwatch::start(),
        }
    }

    /// The address of the peer.
    pub const fn source(&self) -> Option<Source> {
        self.source
    }

    /// Lets a worker do `work`. If this future is dropped before a worker has begun, the work is
    /// not done.
    pub async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        if !IS_ENABLED.load(Ordering::Relaxed) || *THREADS == 0 {
            return work();
        }

        let _paused = self.stopwatch.pause();
        let (sender, outcome) = oneshot::channel();
        let job = move || drop(sender.send(catch_unwind(AssertUnwindSafe(work))));
        let _queued = Queued(JOBS.lock().push(self.rank, self.source, Box::new(job)));
        ADDED.notify_one();
        match outcome.await {
            Ok(Ok(value)) => value,
            // A panic ends the task of the connection, and not the worker.
            Ok(Err(panic)) => resume_unwind(panic),
            Err(_) => unreachable!("a job runs unless its ticket is dropped"),
        }
    }

    /// Lets workers poll `future`, each time as a job of its own: no worker waits for a peer. The
    /// future cannot make timers or sockets, since a worker has no runtime.
    pub async fn drive<T: Send + 'static>(
        &self,
        future: impl Future<Output = T> + Send + 'static,
    ) -> T {
        let woken = Arc::new(Woken::default());
        let mut future = Box::pin(future);
        loop {
            let waker = Waker::from(Arc::clone(&woken));
            let poll = move || {
                let polled = future.as_mut().poll(&mut Context::from_waker(&waker));
                (polled, future)
            };
            match self.run(poll).await {
                (Poll::Ready(value), _) => return value,
                (Poll::Pending, unfinished) => future = unfinished,
            }
            woken.0.notified().await;
        }
    }
}

/// Lets the workers do the TLS handshakes of a port with HTTPS.
pub struct OnWorkers<W>(pub Arc<W>);

impl<Io: Send + 'static, Address: Send + 'static, W: Handshake<Io, Address>> Handshake<Io, Address>
    for OnWorkers<W>
{
    type Stream = W::Stream;
    type Caller = W::Caller;

    async fn handshake(&self, io: Io, from: Address) -> io::Result<(W::Stream, W::Caller)> {
        let inner = Arc::clone(&self.0);
        let handshake = async move { inner.handshake(io, from).await };
        Requester::new(Rank::Bridge, None).drive(handshake).await
    }
}

#[derive(Default)]
struct Woken(Notify);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

/// A job in the queue. Dropping this takes it back.
struct Queued(Ticket);

impl Drop for Queued {
    fn drop(&mut self) {
        let job = JOBS.lock().remove(self.0);
        // The job may own a socket, which is closed without the lock.
        drop(job);
    }
}

type Job = Box<dyn FnOnce() + Send>;

/// Starts the workers, and returns their number. If the system allows none, the callers do their
/// work themselves.
#[expect(clippy::disallowed_methods, reason = "simulations enable no workers")]
fn start() -> usize {
    let budget = Budget::of_this_process();
    let spawn = |_: &usize| {
        let thread = std::thread::Builder::new().name("worker".to_owned());
        let started = thread.spawn(move || work(budget));
        started
            .inspect_err(|error| warn!(%error, "cannot start a thread for TLS handshakes"))
            .is_ok()
    };
    (0..budget.threads).filter(spawn).count()
}

fn work(budget: Budget) {
    // On other systems, the priority is that of the whole process.
    if cfg!(target_os = "linux")
        && let Err(error) = rustix::process::nice(NICENESS)
    {
        warn!(%error, "cannot lower the priority of a thread for TLS handshakes");
    }
    loop {
        let job = next_job();
        let began = Instant::now();
        job();
        std::thread::sleep(budget.rest_after(began.elapsed()));
    }
}

fn next_job() -> Job {
    let mut jobs = JOBS.lock();
    loop {
        if let Some(job) = jobs.pop() {
            return job;
        }
        ADDED.wait(&mut jobs);
    }
}

/// The workers belong to the process, like the CPU time that they share: a node may begin anew
/// within one process.
static THREADS: LazyLock<usize> = LazyLock::new(start);
static IS_ENABLED: AtomicBool = AtomicBool::new(false);
static JOBS: LazyLock<Mutex<Queue<Job>>> = LazyLock::new(Mutex::default);
static ADDED: Condvar = Condvar::new();

/// On a shared core, a worker gets a third of what the serving thread gets. With less, other
/// programs of a busy host could keep bridges out.
const NICENESS: i32 = 5;
