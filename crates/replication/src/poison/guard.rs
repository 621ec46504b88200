//! Applies entries without the steps of the skip list, and names the step that panics or does not
//! return.

use std::cell::{Cell, RefCell};
use std::fmt::Debug;
use std::io;
use std::panic::{self, AssertUnwindSafe};
use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Once, OnceLock, Weak, mpsc};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use xmpp_base::halt::{Fault, StepId, skipped};
use xmpp_base::warn;
use xmpp_core::router::{
    ApplyEvent, Command, Deletion, NodeRun, Observer, Router, Step, Subject, Traffic, Unreadable,
    stamp_of,
};
use xmpp_node_api::version::VERSION;

use super::supervision;

/// See the module documentation.
#[derive(Debug, Default)]
pub struct Guard {
    skipped: Mutex<Vec<Fault>>,
    running: Mutex<Running>,
    /// The number of the running step; 0 between entries.
    step: AtomicU32,
    log: OnceLock<Box<dyn Flush>>,
}

/// The log whose entries a [`Guard`] applies.
pub(crate) trait Flush: Debug + Send + Sync {
    /// Blocks until all entries are on disk, or until the timeout.
    fn flush(&self, timeout: Duration);
}

/// A copy of what names the running command, since the router is locked while a step hangs.
#[derive(Debug, Default)]
struct Running {
    entry: StepId,
    command: &'static str,
    sender: String,
}

impl Guard {
    /// The guard of the node in this directory.
    pub fn open(dir: &Path) -> io::Result<Arc<Self>> {
        let guard = Self::new(skipped(dir)?);
        supervision::watch(&guard)?;
        Ok(guard)
    }

    fn new(skipped: Vec<Fault>) -> Arc<Self> {
        Arc::new(Self {
            skipped: Mutex::new(skipped),
            ..Self::default()
        })
    }

    /// Runs `work` on a thread of its own, which is abandoned if a step does not return.
    #[expect(clippy::disallowed_methods, reason = "the caller waits for the thread")]
    pub(crate) fn isolate<T: Send + 'static>(
        skipped: Vec<Fault>,
        work: impl FnOnce(&Self) -> io::Result<Result<T, Fault>> + Send + 'static,
    ) -> io::Result<Result<T, Fault>> {
        let guard = Self::new(skipped);
        let (done, result) = mpsc::channel();
        let hung = done.clone();
        guard.watch(supervision::DEFAULT_TIMEOUT, move |fault| {
            drop(hung.send(Ok(Err(fault))))
        })?;
        std::thread::Builder::new().spawn(move || drop(done.send(work(&guard))))?;
        result.recv().map_err(io::Error::other)?
    }

    /// As [`Router::apply_observed`]. After a [`Fault`], the router is incomplete and must not be
    /// used.
    pub fn apply(
        &self,
        router: &mut Router,
        (index, batch): (u64, &Bytes),
        events: &mut Vec<ApplyEvent>,
        inner: &mut dyn Observer,
    ) -> Result<Result<(), Unreadable>, Fault> {
        let id = StepId {
            index,
            step: 0,
            stamp: stamp_of(batch).unwrap_or_default(),
        };
        let skipped = self
            .skipped
            .lock()
            .iter()
            .filter(|it| it.id.index == index)
            .cloned()
            .collect();
        let mut steps = Steps {
            guard: self,
            id,
            skipped,
            inner,
        };

        let applied = catch_quietly(|| router.apply_observed(index, batch, events, &mut steps));
        self.step.store(0, Ordering::Relaxed);
        applied.map_err(|location| self.fault(steps.id, format!("panicked at {location}")))
    }

    /// Sets the log that [`Self::halt`] flushes.
    pub(crate) fn set_log(&self, log: impl Flush + 'static) {
        self.log.get_or_init(|| Box::new(log));
    }

    /// Halts the node. A majority may have committed entries that this node has only in memory, so
    /// they are written first: a rescue or recovery on this node needs them.
    pub(crate) fn halt(&self, fault: &Fault) -> ! {
        if let Some(log) = self.log.get() {
            log.flush(FLUSH_TIMEOUT);
        }
        supervision::halt(fault)
    }

    /// Skips a further step from now on.
    pub fn skip(&self, fault: Fault) {
        self.skipped.lock().push(fault);
    }

    /// The index of the last entry with a skipped step, or 0.
    pub(crate) fn last_skipped(&self) -> u64 {
        self.skipped
            .lock()
            .iter()
            .map(|it| it.id.index)
            .max()
            .unwrap_or(0)
    }

    /// Whether such a command has failed in this build. A timer would otherwise propose it again at
    /// once.
    pub(crate) fn has_failed(&self, router: &Router, command: &Command<'_>) -> bool {
        let same = |it: &Fault| {
            it.build == VERSION
                && (&*it.command, &*it.sender) == names(command, router.subject_of(command))
        };
        self.skipped.lock().iter().any(same)
    }

    /// Starts a thread that reports a step which runs for `timeout`, and ends with the guard. It
    /// counts its own checks, so the time in which the whole process is paused does not count.
    #[expect(clippy::disallowed_methods, reason = "simulations have no watchdog")]
    pub(super) fn watch(
        self: &Arc<Self>,
        timeout: Duration,
        report: impl FnOnce(Fault) + Send + 'static,
    ) -> io::Result<()> {
        let guard = Arc::downgrade(self);
        let thread = std::thread::Builder::new().name("watchdog".to_owned());
        thread
            .spawn(move || Self::await_timeout(&guard, timeout).map(report))
            .map(drop)
    }

    fn await_timeout(guard: &Weak<Self>, timeout: Duration) -> Option<Fault> {
        let mut last = StepId::default();
        let mut checks = 0;
        loop {
            std::thread::sleep(timeout / CHECKS_PER_TIMEOUT);
            let guard = guard.upgrade()?;

            let id = StepId {
                step: guard.step.load(Ordering::Relaxed),
                ..guard.running.lock().entry
            };
            checks = if id == last && id.step > 0 {
                checks + 1
            } else {
                0
            };
            last = id;

            match checks {
                // The process may run out of memory before the timeout.
                1 => warn!("{}", guard.fault(id, "is slow".to_owned())),
                CHECKS_PER_TIMEOUT => {
                    return Some(guard.fault(id, format!("did not return within {timeout:?}")));
                }
                _ => {}
            }
        }
    }

    fn fault(&self, id: StepId, cause: String) -> Fault {
        let running = self.running.lock();
        Fault {
            id,
            command: running.command.to_owned(),
            sender: running.sender.clone(),
            cause,
            build: VERSION.to_owned(),
        }
    }
}

/// Numbers the steps of one entry.
struct Steps<'a> {
    guard: &'a Guard,
    id: StepId,
    skipped: Vec<Fault>,
    inner: &'a mut dyn Observer,
}

impl Steps<'_> {
    fn name(&self, (command, sender): (&'static str, &str)) {
        let mut running = self.guard.running.lock();
        running.entry = self.id;
        running.command = command;
        sender.clone_into(&mut running.sender);
    }
}

impl Observer for Steps<'_> {
    fn begin(&mut self, router: &Router, step: Step<'_>) -> bool {
        self.id.step += 1;
        self.guard.step.store(self.id.step, Ordering::Relaxed);
        if let Some(fault) = self.skipped.iter().find(|it| it.id == self.id) {
            warn!("skipped: {fault}");
            return false;
        }
        match step {
            Step::Restart => self.name(("Restart", "")),
            Step::Command(command, _, subject) => self.name(names(command, subject)),
            #[cfg(debug_assertions)]
            Step::Stanza(text) => super::injection::trigger(text),
            #[cfg(not(debug_assertions))]
            Step::Stanza(_) => {}
        }
        self.inner.begin(router, step)
    }

    fn deleted(&mut self, at: NodeRun, deletion: &Deletion) {
        self.inner.deleted(at, deletion);
    }

    fn end(&mut self, router: &Router, traffic: Traffic) {
        self.inner.end(router, traffic);
    }
}

/// See [`Fault::command`] and [`Fault::sender`].
fn names<'a>(command: &Command<'a>, subject: Subject<'a>) -> (&'static str, &'a str) {
    let sender = match *command {
        Command::Bind { domain: it, .. }
        | Command::Remote { remote: it, .. }
        | Command::BindResource { username: it, .. }
        | Command::BindTemporary { username: it, .. } => it,
        _ => subject.session.map_or("", |it| it.name.bare_str()),
    };
    (subject.name, sender)
}

/// Catches a panic, and returns its location in the source. Its message is not printed, because it
/// may quote a stanza.
fn catch_quietly<T>(work: impl FnOnce() -> T) -> Result<T, String> {
    thread_local! {
        static CATCHING: Cell<bool> = const { Cell::new(false) };
        static LOCATION: RefCell<String> = const { RefCell::new(String::new()) };
    }
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let default = panic::take_hook();
        panic::set_hook(Box::new(move |info| match info.location() {
            Some(location) if CATCHING.get() => LOCATION.set(location.to_string()),
            _ => default(info),
        }));
    });
    CATCHING.set(true);
    let result = panic::catch_unwind(AssertUnwindSafe(work));
    CATCHING.set(false);
    result.map_err(|_| LOCATION.take())
}

/// The checks of the watchdog within the timeout.
const CHECKS_PER_TIMEOUT: u32 = 10;
/// A disk that hangs must not prevent the halt.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(5);
