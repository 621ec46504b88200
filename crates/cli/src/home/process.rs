//! Starts the node as a background process of this host, finds it, and stops it.
//!
//! The node is the process that holds the lock in the state directory. The lock file contains its
//! process id. Signals are sent through a process descriptor that was opened while the node held
//! the lock, so they never reach another process.
//!
//! Bounds: those of [`log_file`]. A start or stop takes at most [`START_STOP_TIMEOUT`].

use std::fs::{self, File, TryLockError};
use std::io::{ErrorKind, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::DirBuilderExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};
use tokio::time::sleep;
use xmpp_base::runtime::log_file;

use super::{Home, damaged, local, node_file, program};
use crate::Failure;

/// The longest wait for a start, which may read a long log, and for a stop.
const START_STOP_TIMEOUT: Duration = Duration::from_secs(60);
/// Pause between two checks.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The most bytes of the log that an error quotes.
const MAX_QUOTED_BYTES: u64 = 4096;

/// The process that holds the node's lock; `None` if the node does not run.
pub(crate) fn holder(home: &Home) -> Result<Option<Pid>, Failure> {
    let path = home.state()?.join("lock");
    let mut lock = match File::open(&path) {
        Ok(lock) => lock,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(local(&path, &error)),
    };
    match lock.try_lock_shared() {
        Ok(()) => return Ok(None),
        Err(TryLockError::WouldBlock) => {}
        Err(TryLockError::Error(error)) => return Err(local(&path, &error)),
    }
    let mut text = String::new();
    let read = lock.read_to_string(&mut text);
    read.map_err(|error| local(&path, &error))?;
    let pid = text.trim().parse().ok().and_then(Pid::from_raw);
    let pid = pid.ok_or_else(|| damaged(&path, &"is locked by an unknown process"))?;
    Ok(Some(pid))
}

/// Stops the node, however it was started, and waits for its end. Returns whether it ran.
pub(crate) async fn stop(home: &Home) -> Result<bool, Failure> {
    let Some(pid) = holder(home)? else {
        return Ok(false);
    };
    let failed = |error: rustix::io::Errno| {
        Failure::Local(format!(
            "cannot stop the node (process {}): {error}",
            pid.as_raw_nonzero()
        ))
    };
    match pidfd_open(pid, PidfdFlags::empty()) {
        // Another process may have got the process id meanwhile. Then it does not hold the lock.
        Ok(process) if holder(home)? == Some(pid) => {
            pidfd_send_signal(process, Signal::TERM).map_err(failed)?;
        }
        Ok(_) | Err(rustix::io::Errno::SRCH) => {}
        Err(error) => return Err(failed(error)),
    }
    let deadline = Instant::now() + START_STOP_TIMEOUT;
    while holder(home)?.is_some() {
        if Instant::now() > deadline {
            return Err(Failure::Local(format!(
                "the node (process {}) did not stop within {} s",
                pid.as_raw_nonzero(),
                START_STOP_TIMEOUT.as_secs()
            )));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(true)
}

/// The log file of a node that runs as a background process.
pub(crate) fn log(home: &Home) -> PathBuf {
    home.path("log").join("xmpp-node.log")
}

/// A node that was started as a background process.
pub(crate) struct Started {
    child: Child,
    log: PathBuf,
    from: u64,
}

/// Starts the node as a background process, which continues when the command ends.
pub(crate) fn start(home: &Home) -> Result<Started, Failure> {
    let log = log(home);
    let output = open_log(home, &log).map_err(|error| local(&log, &error))?;
    let at = |error| local(&log, &error);
    let from = output.metadata().map_err(at)?.len();
    let program = program::path();
    let child = Command::new(&program)
        .arg("--config")
        .arg(home.path(node_file::NAME))
        .env("XMPP_LOG_FILE", &log)
        .stdin(Stdio::null())
        .stdout(output.try_clone().map_err(at)?)
        .stderr(output)
        // A process group of its own keeps interrupts of the terminal away from the node.
        .process_group(0)
        .spawn()
        .map_err(|error| local(&program, &error))?;
    Ok(Started { child, log, from })
}

impl Started {
    /// The failure if the process has ended, with the end of its output.
    pub(crate) fn ended(&mut self) -> Option<Failure> {
        let status = self.child.try_wait().ok().flatten()?;
        let said = tail(&self.log, self.from).unwrap_or_default();
        // The cause follows what the node logs at each start.
        let lines = said.lines().filter(|line| !line.contains(" INFO "));
        let said = lines.collect::<Vec<_>>().join("\n");
        let said = match said.trim() {
            "" => "no output",
            said => said,
        };
        Some(Failure::refused(
            format!("the node exited immediately ({status}): {said}"),
            format!(
                "correct the problem, then run `xmpp enable`; the log is {}",
                self.log.display()
            ),
        ))
    }
}

/// Waits until `answers` returns true, or `ended` returns a failure.
pub(crate) async fn wait_for(
    mut answers: impl AsyncFnMut() -> bool,
    mut ended: impl FnMut() -> Option<Failure>,
) -> Result<(), Failure> {
    let deadline = Instant::now() + START_STOP_TIMEOUT;
    while !answers().await {
        if let Some(failure) = ended() {
            return Err(failure);
        }
        if Instant::now() > deadline {
            return Err(Failure::Local(format!(
                "the node was started but does not respond on its admin socket after {} s; check its log",
                START_STOP_TIMEOUT.as_secs()
            )));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

fn open_log(home: &Home, log: &Path) -> std::io::Result<File> {
    let dir = log.parent().unwrap_or_else(|| home.dir());
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(dir)?;
    log_file::open(log)
}

fn tail(log: &Path, from: u64) -> std::io::Result<String> {
    let mut file = File::open(log)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(
        from.max(length.saturating_sub(MAX_QUOTED_BYTES)),
    ))?;
    let mut bytes = Vec::new();
    file.take(MAX_QUOTED_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
