//! Progress messages on standard error. They are printed only to a terminal, so that programs find
//! nothing but errors there.

use std::fmt::Display;
use std::io::{IsTerminal as _, Write as _};
use std::time::Duration;

use tokio::time::{Instant, interval_at};

/// Time until the first message; the next ones follow every [`MESSAGE_INTERVAL`].
const FIRST_MESSAGE_DELAY: Duration = Duration::from_secs(1);
/// Time between two messages.
const MESSAGE_INTERVAL: Duration = Duration::from_secs(5);

/// Waits for `work`, and prints `what` at intervals if it takes long.
pub async fn with_wait_notice<T>(what: &str, work: impl Future<Output = T>) -> T {
    let began = Instant::now();
    let mut ticks = interval_at(began + FIRST_MESSAGE_DELAY, MESSAGE_INTERVAL);
    let mut work = std::pin::pin!(work);
    loop {
        tokio::select! {
            done = work.as_mut() => return done,
            _ = ticks.tick() => step(format_args!("{what} ({} s)", began.elapsed().as_secs())),
        }
    }
}

/// Prints a line if standard error is a terminal.
pub fn step(what: impl Display) {
    if std::io::stderr().is_terminal() {
        say(format_args!("{what}\n"));
    }
}

/// Writes to standard error and ignores a closed one.
pub fn say(text: impl Display) {
    let _ = write!(std::io::stderr().lock(), "{text}");
}
