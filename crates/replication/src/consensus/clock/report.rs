//! Tells administrators of wrong clocks and of holds, in the status and the log of every member.

use std::collections::BTreeSet;

use xmpp_base::{info, warn};
use xmpp_core::modules::clock::{self, Jump, Reading};
use xmpp_core::router::Level;
use xmpp_node_api::status::{ClockStatus, ExpiryHold, HoldCause, MemberClock};
use xmpp_node_api::time::Timestamp;

use super::agreement::is_close;
use crate::consensus::Consensus;

/// What this node has warned of, so that it logs only changes.
#[derive(Default)]
pub(in crate::consensus) struct Warnings {
    wrong: BTreeSet<String>,
    is_disputed: bool,
    jump: Option<Jump>,
}

impl Warnings {
    pub(in crate::consensus) fn update(&mut self, consensus: &Consensus, reading: Reading) {
        let status = consensus.clock_status();
        self.update_members(consensus, &status.members);

        if !self.is_disputed
            && status
                .hold
                .is_some_and(|it| it.cause == HoldCause::NoMajority)
        {
            self.is_disputed = true;
            warn!(
                "no majority of the members' clocks agrees on the time; no data is erased by age \
                 until one does"
            );
        }

        if let Some(jump) = consensus.held_jump().filter(|it| self.jump != Some(*it)) {
            self.jump = Some(jump);
            warn!(
                from = %Timestamp::from_unix_ms(jump.from),
                to = %Timestamp::from_unix_ms(jump.to),
                "the clock has jumped by more than a day, or the cluster was down for that long; \
                 no data is erased by age for 24 hours. If the time is wrong, correct it before then"
            );
            if consensus.applied.router().level() < Level::CONFIRMED_TIME {
                warn!("until the cluster's level rises, that can also delay pushes and timeouts");
            }
        }

        if reading.is_agreed && status.hold.is_none() && (self.is_disputed || self.jump.is_some()) {
            self.is_disputed = false;
            self.jump = None;
            info!("the time is confirmed; data is erased by age again");
        }
    }

    fn update_members(&mut self, consensus: &Consensus, clocks: &[MemberClock]) {
        self.wrong
            .retain(|name| consensus.members().iter().any(|(_, it)| it.name == *name));

        for clock in clocks {
            if clock.wrong && self.wrong.insert(clock.name.clone()) {
                warn!(
                    member = %clock.name,
                    seconds_ahead = clock.offset_ms / 1000,
                    "the clock of a member differs from the cluster's time, and is ignored; \
                     synchronize it with a time service such as chrony"
                );
            } else if !clock.wrong && self.wrong.remove(&clock.name) {
                info!(member = %clock.name, "the clock of a member is right again");
            }
        }
    }
}

impl Consensus {
    /// The members' clocks as this node sees them, and whether erasure by age is suspended. The
    /// caller must not hold the lock of the router.
    pub fn clock_status(&self) -> ClockStatus {
        let view = self.clock_view();
        let mut clocks = self.clocks.lock().clone();
        let reading = clocks.read(&view);
        let members = self.members().into_iter().filter_map(|(id, member)| {
            let time = clocks.of(id, &view)?;
            Some(MemberClock {
                name: member.name,
                offset_ms: time.wrapping_sub(reading.time).cast_signed(),
                wrong: !is_close(time, reading.time),
            })
        });

        // Without a leader, the reading in the state may be outdated.
        let by_leader = self.contact.is_open() && clock::state(&self.applied.router()).is_disputed;
        let is_disputed = self.clocks.lock().dispute_lasts(reading, by_leader, &view);
        let hold = if is_disputed {
            Some(ExpiryHold {
                cause: HoldCause::NoMajority,
                remaining_seconds: None,
            })
        } else {
            self.held_jump().map(|it| ExpiryHold {
                cause: HoldCause::Jump,
                remaining_seconds: Some(it.held_until().saturating_sub(reading.time) / 1000),
            })
        };

        ClockStatus {
            members: members.collect(),
            hold,
        }
    }

    fn held_jump(&self) -> Option<Jump> {
        let state = *clock::state(&self.applied.router());
        match state.confirmed {
            Some(_) => state.jump,
            None => self.clocks.lock().jump(),
        }
    }
}
