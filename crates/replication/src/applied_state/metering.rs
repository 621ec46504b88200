//! Charges the time of each command to its sender, and logs what the node's users delete.
//!
//! The monotonic clock is cheap, but also runs while the thread is preempted. The thread's CPU
//! clock needs a system call, so it is read only after a [`LONG_THRESHOLD`] command or each
//! [`CHECK_INTERVAL`], and bounds what the other clock has measured.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_base::info;
use xmpp_base::system::thread_cpu_time;
use xmpp_core::modules::store;
use xmpp_core::router::{Command, Deletion, NodeRun, Observer, Router, SessionId, Step, Traffic};

use crate::meter::{Account, Cost, Meter, sender_of};

const LONG_THRESHOLD: Duration = Duration::from_micros(200);
const CHECK_INTERVAL: Duration = Duration::from_millis(1);

/// Observes entries that one thread applies without a pause.
pub(super) struct Metering<'a> {
    meter: &'a Meter,
    node: u64,
    /// The last reading of both clocks.
    checked: (Instant, Duration),
    running: Option<Running>,
}

struct Running {
    session: SessionId,
    /// A session may begin or end with the command, so its account is looked for both before and
    /// after it.
    account: Option<Arc<Account>>,
    other_node: Option<u64>,
    began: Instant,
    stanzas: u32,
    stored_bytes: u64,
}

impl<'a> Metering<'a> {
    pub(super) fn new(meter: &'a Meter, node: u64, router: &Router) -> Self {
        let now = Instant::now();
        meter.sweep(now);
        let journal = store::budget(router);
        meter.observe_journal(journal.used, journal.limit, now);

        Self {
            meter,
            node,
            checked: (now, thread_cpu_time()),
            running: None,
        }
    }
}

impl Observer for Metering<'_> {
    fn begin(&mut self, router: &Router, step: Step<'_>) -> bool {
        let Step::Command(command, at, subject) = step else {
            return true;
        };
        let stanzas = match command {
            // What others send causes these commands. They are free, so that nobody can get a
            // recipient throttled.
            Command::Acknowledge { .. }
            | Command::Condense { .. }
            | Command::Poll { .. }
            | Command::Route { .. } => {
                return true;
            }
            Command::Stanzas { count, .. } | Command::Remote { count, .. } => *count,
            _ => 0,
        };

        self.running = subject.id.map(|session| Running {
            session,
            account: subject
                .session
                .map(|it| self.meter.named(router, &sender_of(it))),
            other_node: (at.node != self.node).then_some(at.node),
            began: Instant::now(),
            stanzas,
            stored_bytes: router.persistent_bytes(),
        });
        true
    }

    fn deleted(&mut self, at: NodeRun, deletion: &Deletion) {
        match deletion {
            _ if at.node != self.node => {}
            Deletion::Account(user) => info!(%user, "user has deleted the own account"),
            Deletion::Room { room, by } => info!(%room, %by, "owner has destroyed a room"),
        }
    }

    fn end(&mut self, router: &Router, traffic: Traffic) {
        let Some(running) = self.running.take() else {
            return;
        };

        let now = Instant::now();
        let mut time = now - running.began;
        if time > LONG_THRESHOLD || now - self.checked.0 > CHECK_INTERVAL {
            let (_, before) = std::mem::replace(&mut self.checked, (now, thread_cpu_time()));
            time = time.min(self.checked.1.saturating_sub(before));
        }

        let cost = Cost {
            time,
            stanzas: running.stanzas,
            traffic,
            stored_bytes: router
                .persistent_bytes()
                .saturating_sub(running.stored_bytes),
        };
        if let Some(account) = running
            .account
            .or_else(|| self.meter.account(router, running.session))
        {
            account.charge(cost, running.other_node, now);
        }
    }
}
