//! Replaces the process of a node after a [`Fault`]. Nothing else stops a thread that hangs. The
//! process keeps its id, so it needs no service manager, and a pod stays available for `kubectl
//! exec`.
//!
//! The fault is passed in the environment. So any other start, such as that of a fixed release,
//! tries the step again.

use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use std::{env, io};

use xmpp_base::error;
use xmpp_base::halt::Fault;

use super::Guard;

/// How long a step may take by default. The liveness probe of a pod fails after 25 to 30 seconds.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(20);
const VARIABLE: &str = "XMPP_NODE_HALTED";

static TIMEOUT: OnceLock<Duration> = OnceLock::new();

/// Allows a node to replace this process, if a step panics or runs for `timeout`. Without this
/// call, a panic ends the node with an error, and steps have no timeout.
pub fn enable(timeout: Duration) {
    TIMEOUT.get_or_init(|| timeout);
}

/// The fault that has ended the previous process.
pub fn inherited() -> Option<Fault> {
    serde_json::from_str(&env::var(VARIABLE).ok()?).ok()
}

pub(super) fn watch(guard: &Arc<Guard>) -> io::Result<()> {
    TIMEOUT.get().map_or(Ok(()), |timeout| {
        guard.watch(*timeout, |fault| halt(&fault))
    })
}

/// Ends the node. The caller still holds the lock of the router, so that nobody sees the incomplete
/// state.
pub(crate) fn halt(fault: &Fault) -> ! {
    assert!(TIMEOUT.get().is_some(), "{fault}");
    let mut arguments = env::args_os();
    let name = arguments.next().unwrap_or_default();
    // An upgrade of the package may have replaced the file.
    let program = env::current_exe().ok().filter(|it| it.exists());
    let cause = Command::new(program.unwrap_or_else(|| "/proc/self/exe".into()))
        .arg0(name)
        .args(arguments)
        .env(VARIABLE, serde_json::to_string(fault).unwrap_or_default())
        .exec();
    error!(%cause, "{fault}, and the process cannot restart");
    std::process::exit(1)
}
