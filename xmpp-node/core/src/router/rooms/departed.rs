//! Departures of which a room is told later.
//!
//! One command may remove thousands of occupants: a node dies, the last session of a bridge ends, a
//! room becomes members-only. They all leave at once. But once the command has queued [`AT_ONCE`]
//! stanzas about departures, the remaining announcements are postponed. The leader proposes
//! [`TellDepartures`](crate::router::Command::TellDepartures) until nothing is left.
//!
//! A postponed departure is announced before anybody else takes that occupant's nick. Occupants who
//! have entered meanwhile get the announcement too. Postponed announcements count towards the byte
//! limit of the rooms, at which rooms admit nobody.

use super::room::{Counted, Counts};
use crate::router::{ChecksumHasher, ChecksumInput, Context, Level, Router};
use crate::stanza::Routed;

/// The stanzas about departures after which a command puts further ones off.
const AT_ONCE: usize = 4096;

/// The presence that says that an occupant has left: without its real address, and with it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Departed(pub(crate) [Routed; 2]);

impl Counts for Departed {
    fn bytes(&self) -> usize {
        self.0.iter().map(|form| form.bytes.len()).sum()
    }
}

impl ChecksumInput for Departed {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        self.0.iter().for_each(|form| hasher.bytes(&form.bytes));
    }
}

/// The name of a room has no slash.
fn key(room: &str, nick: &str) -> String {
    format!("{room}/{nick}")
}

impl Router {
    /// The number of departures of which rooms have not been told yet.
    #[must_use]
    pub fn untold_departures(&self) -> usize {
        self.rooms.departed.len()
    }

    /// Whether a room still believes that somebody has this nick who has left.
    pub(super) fn is_departed(&self, room: &str, nick: &str) -> bool {
        self.rooms.departed.contains_key(&key(room, nick))
    }

    /// Whether the current command has told enough.
    pub(super) fn must_put_off(&self, context: &Context<'_>) -> bool {
        self.level >= Level::DEPARTURES && context.departures_told >= AT_ONCE
    }

    pub(super) fn put_off(&mut self, room: &str, nick: &str, departed: Departed) {
        self.change_departed(|all| all.insert(&key(room, nick), departed));
    }

    /// Tells as many departures as one command may.
    pub(in crate::router) fn tell_departures(&mut self, context: &mut Context<'_>) {
        while !self.must_put_off(context)
            && let Some(first) = self.rooms.departed.keys().next().cloned()
            && let Some((room, nick)) = first.split_once('/')
        {
            self.tell_departed(room, nick, context);
        }
    }

    /// Tells a room that this nick has left, if that was put off.
    pub(super) fn tell_departed(&mut self, room: &str, nick: &str, context: &mut Context<'_>) {
        let Some(Departed(forms)) = self.change_departed(|all| all.remove(&key(room, nick))) else {
            return;
        };
        context.departures_told += self.size_of_room(room).max(1);
        let full = self.tell_each(
            room,
            |room, _, occupant| {
                let form = room.shows_addresses_to(occupant.role);
                Some((form.into(), forms[usize::from(form)].clone()))
            },
            context,
        );
        self.remove_full(room, full, context);
    }

    /// Forgets the departures from a room that has ended. The next room of its name must not learn of them.
    pub(super) fn forget_departed(&mut self, room: &str) {
        let prefix = key(room, "");
        while let Some((next, _)) = self.rooms.departed.range(prefix.clone()..).next()
            && next.starts_with(&prefix)
        {
            let next = next.clone();
            self.change_departed(|all| all.remove(&next));
        }
    }

    fn change_departed<T>(&mut self, change: impl FnOnce(&mut Counted<Departed>) -> T) -> T {
        let before = self.rooms.departed.bytes();
        let done = change(&mut self.rooms.departed);
        self.kept_bytes = self.kept_bytes - before + self.rooms.departed.bytes();
        done
    }
}
