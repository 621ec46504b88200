//! Shows the progress of a backup, a restore or a verification, and ends the command if there is
//! none.
//!
//! No transfer has a deadline. Requests to nodes and buckets have short timeouts of their own;
//! [`STALL_TIMEOUT_SECONDS`] catches the rest, such as a network file system that hangs. That
//! blocks the command's thread, so another thread watches.

use std::io::{self, IsTerminal as _, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use bytesize::ByteSize;
use clap::Args;
use xmpp_admin::progress::say;

use super::is_on;
use crate::{Failure, Output};

/// How long no byte may move. One part of an upload can take minutes.
const STALL_TIMEOUT_SECONDS: u64 = 15 * 60;
/// Seconds between two lines at a terminal, and in a log.
const TERMINAL_PERIOD: u64 = 5;
const LOG_PERIOD: u64 = 60;

#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct ProgressOption {
    /// Report progress even if standard error is not a terminal [env: XMPP_BACKUP_PROGRESS=true].
    #[arg(long)]
    progress: bool,
}

/// Counts the bytes that a command moves.
#[derive(Clone, Debug)]
pub(crate) struct Meter {
    bytes: Arc<AtomicU64>,
    output: Output,
    is_requested: bool,
}

/// Watches a [`Meter`] until it is dropped.
pub(super) struct Watch(Option<(mpsc::Sender<()>, JoinHandle<()>)>);

/// Counts what is read through it.
pub(super) struct Counted<R>(R, Meter);

/// One step of a command. Pure.
#[derive(Debug, Default)]
struct Step {
    what: &'static str,
    total: Option<u64>,
    bytes: u64,
    seconds: u64,
    idle_seconds: u64,
}

impl Meter {
    pub(crate) fn new(option: ProgressOption, output: Output) -> Self {
        Self {
            bytes: Arc::default(),
            output,
            is_requested: option.progress || is_on("XMPP_BACKUP_PROGRESS"),
        }
    }

    pub(super) fn add(&self, bytes: usize) {
        self.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(super) fn counting<R>(&self, input: R) -> Counted<R> {
        Counted(input, self.clone())
    }

    /// Begins a step that moves about `total` bytes. It must not include a prompt.
    pub(super) fn watch(&self, what: &'static str, total: Option<u64>) -> Watch {
        let ((sender, end), meter) = (mpsc::channel(), self.clone());
        let before = self.bytes.load(Ordering::Relaxed);
        let period = match io::stderr().is_terminal() {
            true => Some(TERMINAL_PERIOD),
            false => self.is_requested.then_some(LOG_PERIOD),
        };
        let watch = move || {
            let mut step = Step {
                what,
                total,
                ..Step::default()
            };
            let moved = || meter.bytes.load(Ordering::Relaxed) - before;
            while end.recv_timeout(Duration::from_secs(1)) == Err(RecvTimeoutError::Timeout) {
                if let Err(failure) = step.tick(moved()) {
                    say(failure.print(meter.output));
                    std::process::exit(failure.exit_code().into());
                }
                if period.is_some_and(|it| step.seconds % it == 1) {
                    say(step.line());
                }
            }
            if meter.is_requested {
                step.bytes = moved();
                say(step.line());
            }
        };
        let thread = thread::Builder::new().spawn(watch).ok();
        Watch(thread.map(|it| (sender, it)))
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        if let Some((sender, thread)) = self.0.take() {
            drop(sender);
            let _ = thread.join();
        }
    }
}

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.0.read(into).inspect(|read| self.1.add(*read))
    }
}

impl Step {
    /// Notes that a second has passed. Fails if the step has stalled.
    fn tick(&mut self, bytes: u64) -> Result<(), Failure> {
        self.idle_seconds = if bytes > self.bytes {
            0
        } else {
            self.idle_seconds + 1
        };
        (self.bytes, self.seconds) = (bytes, self.seconds + 1);
        if self.idle_seconds < STALL_TIMEOUT_SECONDS {
            return Ok(());
        }
        Err(Failure::refused(
            format!(
                "{} has stalled: no progress for {} minutes, after {}",
                self.what,
                STALL_TIMEOUT_SECONDS / 60,
                ByteSize(bytes)
            ),
            "check the node's log, and the volume or bucket with the backups; then run the command again",
        ))
    }

    fn line(&self) -> String {
        let share = self.total.filter(|it| *it > 0).map(|total| {
            let percent = self.bytes.min(total).saturating_mul(100) / total;
            format!(" of {}, {percent} %", ByteSize(total))
        });
        let bytes = ByteSize(self.bytes);
        let share = share.unwrap_or_default();
        format!("{}: {bytes}{share} ({} s)\n", self.what, self.seconds)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_step_continues_for_days_and_a_stalled_one_ends() {
        let mut step = Step {
            what: "restoring the backup",
            total: Some(4 << 20),
            ..Step::default()
        };
        for second in 0..300_000 {
            assert!(step.tick(second / 600).is_ok());
        }
        assert!(step.tick(1 << 20).is_ok());
        assert_eq!(
            step.line(),
            "restoring the backup: 1.0 MiB of 4.0 MiB, 25 % (300001 s)\n"
        );
        let stalled = (1..=STALL_TIMEOUT_SECONDS)
            .find_map(|second| Some((second, step.tick(1 << 20).err()?)));
        let (second, failure) = stalled.expect("it ends");
        assert_eq!(second, STALL_TIMEOUT_SECONDS);
        assert!(
            failure
                .as_error()
                .message
                .contains("no progress for 15 minutes")
        );
    }
}
