//! The writer of a simulated node: a task on the node's clock, whose disk takes a random time for
//! each sync.
//!
//! If the node is killed, everything that still waits here is lost, as in a power cut.

use std::time::Duration;

use tokio::time::sleep;

use super::writer::{Serving, Writer};
use crate::simulation::Machine;

/// The time between two checks of the queue.
const POLL_PERIOD: Duration = Duration::from_millis(1);

/// Writes until the log is closed.
pub(super) async fn run(writer: Writer, machine: &dyn Machine) {
    let mut serving = Serving::new(writer);
    let mut quiet = Duration::ZERO;
    loop {
        if serving.shared.is_quiet() {
            quiet += POLL_PERIOD;
            sleep(POLL_PERIOD).await;
            if quiet < serving.idle {
                continue;
            }
        } else {
            let _writing = serving.shared.writing.begin();
            sleep(machine.disk_delay()).await;
        }
        quiet = Duration::ZERO;
        // There is work, or a time-out of zero finds none. So this never waits.
        if !serving.work(serving.shared.next_work(true, Duration::ZERO)) {
            return;
        }
    }
}
