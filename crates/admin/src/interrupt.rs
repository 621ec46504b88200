//! What a command does and says when Ctrl-C ends it.
//!
//! The process still dies of the signal, because a shell goes on with its loop or script otherwise.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, Once, PoisonError};

use signal_hook::consts::SIGINT;
use signal_hook::iterator::Signals;
use signal_hook::low_level::emulate_default_handler;

use crate::progress::say;

type Actions = BTreeMap<u64, Box<dyn FnOnce() + Send>>;

static ACTIONS: Mutex<Actions> = Mutex::new(BTreeMap::new());

/// An action for an interrupt. Of several, only the newest one runs. Dropping it withdraws it.
#[derive(Debug)]
#[must_use]
pub struct OnInterrupt(u64);

impl OnInterrupt {
    /// Runs `action` on another thread, so it works while the command is blocked.
    pub fn run(action: impl FnOnce() + Send + 'static) -> Self {
        static WATCHING: Once = Once::new();
        WATCHING.call_once(watch);

        let mut actions = actions();
        let number = actions.last_key_value().map_or(0, |(last, _)| last + 1);
        actions.insert(number, Box::new(action));
        Self(number)
    }

    /// Tells what the interrupt leaves behind.
    pub fn tell(text: impl Into<String>) -> Self {
        let text = text.into();
        Self::run(move || say(format_args!("\nInterrupted: {text}\n")))
    }
}

impl Drop for OnInterrupt {
    fn drop(&mut self) {
        actions().remove(&self.0);
    }
}

fn actions() -> MutexGuard<'static, Actions> {
    ACTIONS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Whether the parent has told this process to ignore the signal, as a script does for `command &`.
/// Only Linux tells that without unsafe code.
fn is_ignored() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|it| it.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|it| u64::from_str_radix(it.trim(), 16).ok());
    mask.is_some_and(|it| it & (1 << (SIGINT - 1)) != 0)
}

fn watch() {
    if is_ignored() {
        return;
    }

    // If the signal cannot be caught, it ends the command without any action.
    let Ok(mut signals) = Signals::new([SIGINT]) else {
        return;
    };
    std::thread::spawn(move || {
        signals.forever().next();
        // The lock keeps the command from sending a further request.
        let mut actions = actions();
        if let Some((_, action)) = actions.pop_last() {
            action();
        }
        emulate_default_handler(SIGINT)
    });
}
