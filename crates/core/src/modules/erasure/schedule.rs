//! The pending erasures, by target and by deadline.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Holds, Period, Target};
use crate::jid::BareJid;
use crate::module::Stored;
use crate::modules::store::Content;
use crate::router::{checksum, checksum_numbers};

/// All pending erasures.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredSchedule", into = "StoredSchedule")]
pub struct Schedule {
    periods: BTreeMap<Target, Period>,
    deadlines: BTreeSet<(u64, Target)>,
    /// Whether the next tick begins all grace periods anew.
    pub(super) restarts: bool,
    pub(in crate::modules) holds: Holds,
    checksum: u64,
}

#[derive(Serialize, Deserialize)]
struct StoredSchedule(BTreeMap<Target, Period>, bool, Holds);

impl Schedule {
    /// The grace period of a target, if its erasure is pending.
    pub fn get(&self, target: &Target) -> Option<Period> {
        self.periods.get(target).copied()
    }

    /// The number of pending erasures.
    pub fn count(&self) -> usize {
        self.periods.len()
    }

    /// All pending erasures, by their deadlines.
    pub fn iter(&self) -> impl Iterator<Item = (&Target, Period)> {
        let targets = self.deadlines.iter().map(|(_, target)| target);
        targets.filter_map(|target| Some((target, self.get(target)?)))
    }

    /// The pending retention of a room, in days.
    pub fn room_retention(&self, room: BareJid<'_>) -> Option<(u32, Period)> {
        // Each join asks this.
        if self.periods.is_empty() {
            return None;
        }

        let mut from = self
            .periods
            .range(Target::RoomRetention(room.to_jid(), 0)..);
        match from.next()? {
            (Target::RoomRetention(of, days), period) if of.as_str() == room.as_str() => {
                Some((*days, *period))
            }
            _ => None,
        }
    }

    /// The domains of the room services that are out of service.
    pub(super) fn services(&self) -> impl Iterator<Item = &str> {
        let from = self.periods.range(Target::RoomService(String::new())..);
        from.map_while(|(target, _)| match target {
            Target::RoomService(domain) => Some(domain.as_str()),
            _ => None,
        })
    }

    /// The pending retentions of a content in days, the shortest first.
    pub(super) fn retentions(&self, content: Content) -> impl Iterator<Item = (u32, Period)> {
        let from = self.periods.range(Target::Retention(content, 0)..);
        from.map_while(move |(target, period)| match *target {
            Target::Retention(of, days) if of == content => Some((days, *period)),
            _ => None,
        })
    }

    /// Adds an erasure. One that is pending keeps the earlier start and the later deadline.
    pub(super) fn extend(&mut self, target: Target, new: Period) {
        let old = self.remove(&target).unwrap_or(new);
        let period = Period {
            since: old.since.min(new.since),
            due: old.due.max(new.due),
        };
        self.checksum = self.checksum.wrapping_add(summand(&target, period));
        self.deadlines.insert((period.due, target.clone()));
        self.periods.insert(target, period);
    }

    pub(super) fn remove(&mut self, target: &Target) -> Option<Period> {
        let (target, period) = self.periods.remove_entry(target)?;
        self.checksum = self.checksum.wrapping_sub(summand(&target, period));
        self.deadlines.remove(&(period.due, target));
        Some(period)
    }

    /// Removes the pending retentions of a content whose days are `chosen`, and returns their
    /// periods.
    pub(super) fn remove_retentions(
        &mut self,
        content: Content,
        chosen: impl Fn(u32) -> bool,
    ) -> Vec<Period> {
        let all = self.retentions(content).map(|(days, _)| days);
        let chosen: Vec<u32> = all.filter(|days| chosen(*days)).collect();
        let remove = |days| self.remove(&Target::Retention(content, days));
        chosen.into_iter().filter_map(remove).collect()
    }

    /// A shorter retention erases all that a longer one does, so it must not be due before that.
    pub(super) fn order_retentions(&mut self, content: Content) {
        let mut due = 0;
        let all: Vec<_> = self.retentions(content).collect();
        for (days, period) in all.into_iter().rev() {
            due = period.due.max(due);
            self.extend(Target::Retention(content, days), Period { due, ..period });
        }
    }

    /// Begins all grace periods anew, each with the length that it had.
    pub(super) fn restart(&mut self, now: u64) {
        let Self { periods, holds, .. } = std::mem::take(self);
        self.holds = holds;
        for (target, old) in periods {
            let due = now.saturating_add(old.due.saturating_sub(old.since));
            self.extend(target, Period { since: now, due });
        }
        self.order_retentions(Content::Messages);
        self.order_retentions(Content::Files);
    }
}

impl Stored for Schedule {
    /// Each entry stands for something that has a limit of its own.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.checksum.wrapping_add(self.restarts.into()) ^ self.holds.checksum
    }
}

impl From<Schedule> for StoredSchedule {
    fn from(schedule: Schedule) -> Self {
        Self(schedule.periods, schedule.restarts, schedule.holds)
    }
}

impl From<StoredSchedule> for Schedule {
    fn from(StoredSchedule(periods, restarts, holds): StoredSchedule) -> Self {
        let mut schedule = Self {
            restarts,
            holds,
            ..Self::default()
        };
        for (target, period) in periods {
            schedule.extend(target, period);
        }
        schedule
    }
}

fn summand(target: &Target, Period { since, due }: Period) -> u64 {
    let (kind, name) = match target {
        Target::User(user) => (0, checksum(user.as_str())),
        Target::RoomService(domain) => (1, checksum(domain)),
        Target::Domain(name) => (2, checksum(name)),
        Target::Retention(content, days) => (3 + *content as u64, (*days).into()),
        Target::RoomRetention(room, days) => (8, checksum(&(room.as_str(), days))),
        Target::QueuedMessages => (9, 0),
        Target::RoomFiles => (10, 0),
        Target::LeftFiles => (11, 0),
    };
    checksum_numbers([kind, name, since, due])
}
