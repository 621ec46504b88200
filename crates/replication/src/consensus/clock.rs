//! The time of day by which a leader stamps entries and erases data.
//!
//! Members tell each other their time with their health. [`agreement`] derives the cluster's time
//! from that, and [`report`] tells administrators. The leader passes its reading to
//! [`xmpp_core::modules::clock`], which decides whether data is erased by age.
//!
//! Below [`Level::CONFIRMED_TIME`], every tick erases by its stamp. So there the leader withholds
//! the ticks that would erase. That also delays the other deadlines of modules, so it does so only
//! while its time may be ahead, and after a jump that its own process has seen.

mod agreement;
mod report;

use tokio::time::Instant;
use xmpp_base::system;
use xmpp_core::modules::clock::{self, Reading};
use xmpp_core::modules::store::journal;
use xmpp_core::router::{Command, Level};

pub(super) use self::agreement::Clocks;
use self::agreement::{View, is_close};
pub(super) use self::report::Warnings;
use super::Consensus;

impl Consensus {
    /// The cluster's time, as far as this node can tell.
    pub(super) fn read_clocks(&self) -> Reading {
        let view = self.clock_view();
        let reading = self.clocks.lock().read(&view);

        let is_wrong = !is_close(view.own, reading.time);
        self.applied.correct_clock(is_wrong.then_some(reading.time));
        reading
    }

    /// The stamp for a new entry; `None` while the entry should wait for the others' times.
    pub(super) fn stamp(&self) -> Option<u64> {
        let view = self.clock_view();
        self.clocks.lock().stamp(&view)
    }

    /// Whether this node has too few clocks to compare its own with.
    pub(super) fn lacks_time(&self) -> bool {
        let view = self.clock_view();
        self.clocks.lock().lacks_time(&view)
    }

    /// The commands of a tick, if the leader should propose one now.
    pub(super) fn due_tick(&self) -> Vec<Command<'static>> {
        let mut reading = self.read_clocks();
        let view = self.clock_view();
        let may_be_ahead = self.clocks.lock().may_be_ahead(reading.time, &view);
        let jump = self.clocks.lock().jump();
        let router = self.applied.router();
        let is_due = router.deadline().is_some_and(|it| it <= reading.time);

        if router.level() < Level::CONFIRMED_TIME {
            let is_held = may_be_ahead || jump.is_some();
            let erases = router.expiry().is_some_and(|it| it <= reading.time);
            return Vec::from_iter((is_due && !(is_held && erases)).then_some(Command::Tick));
        }

        // A hold must survive the rise of the level, so the state gets to see that jump too.
        let state = clock::state(&router);
        if let Some(jump) = jump.filter(|_| state.confirmed.is_none()) {
            reading.time = jump.from;
        }

        match is_due || state.needs(reading) {
            true => vec![reading.into(), Command::Tick],
            false => Vec::new(),
        }
    }

    fn clock_view(&self) -> View {
        let voters = self.voters();
        let router = self.applied.router();
        View {
            id: self.local.id,
            voters,
            confirmed: clock::state(&router)
                .confirmed
                .unwrap_or_else(|| journal(&router).last_time()),
            own: system::now().unix_ms(),
            now: Instant::now(),
        }
    }
}
