//! Separates a user from former users of the same name, and records what an administrator has last
//! erased, so that nodes scrub their logs at once. Scrubbing makes each node write a snapshot, so
//! no action of a user may trigger it.
//!
//! The roster of a removed or [renamed](rename) user does not show who else has it in a list, so a
//! [`Sweep`] visits all users in the background. If a command reuses one of these names before the
//! sweep has finished, or removes or renames a user whose rename is pending, it first visits all
//! users at once.
//!
//! The module remembers up to [`MAX_FORMER_NAMES`] names that have become free, each as a hash, so
//! that only an administrator can assign them again.
//!
//! Anonymous users are not concerned: their names are random, and they store nothing.

mod former;
mod removed;
mod rename;

use std::mem::take;

use serde::{Deserialize, Serialize};

pub(super) use self::former::{renames, renames_of};
pub use self::removed::{ABSENT, FormerName, former_names, last_removal, removed_holders};
pub use self::rename::{Command, rename_obstacle};
use super::{roster, store};
use crate::jid::{BareJid, Jid};
pub use crate::module::RenameObstacle;
use crate::module::{Event, Fact, Module, Renames, Stored};
use crate::router::{
    Added, ConfigureError, Effects, LargeMap, Level, Router, checksum, checksum_numbers,
};

#[derive(Clone, Copy)]
pub(crate) struct Incarnations(());

const THIS: Incarnations = Incarnations(());
/// The number of users that one command visits.
const BATCH_SIZE: usize = 1024;
const MAX_FORMER_NAMES: usize = 100_000;

/// Higher than that of every former user of the same name. It is 0 for a user who was created below
/// [`Level::INCARNATIONS`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Incarnation(pub(crate) u32);

/// The last erasure by an administrator, and what is known of removed and renamed users.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    /// The index of the log entry of the last erasure.
    index: u64,
    /// The last record of the journal at that time.
    record: u64,
    sweep: Sweep,
    /// The hashes of the former bare JIDs of removed and renamed users.
    names: LargeMap<u64, ()>,
    /// The earlier JIDs of renamed users, by which readers of archives follow a rename.
    former: Added<{ Level::FORMER_JIDS.0 }, former::FormerJids>,
    /// The names and incarnations that each removed user has had, by the hash of the last JID and
    /// the time of the removal.
    removed_users: Added<{ Level::KNOWN_AUTHORS.0 }, LargeMap<(u64, u64), removed::MaskedNames>>,
}

/// The bare JIDs of removed and renamed users that the lists of others may still have.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Sweep {
    /// The JIDs that the current pass over all users searches for.
    current: LargeMap<String, ()>,
    /// The bare JID of the last owner that this pass has visited.
    cursor: String,
    /// The JIDs that became free after this pass began.
    next: LargeMap<String, ()>,
    /// The old and the new JID of each renamed user whose old JID is in `current` or `next`.
    renames: Renames,
}

impl Sweep {
    fn is_idle(&self) -> bool {
        self.current.is_empty() && self.next.is_empty()
    }
}

/// The log index of the last erasure by an administrator, or 0 if there was none.
///
/// The index is also 0 while the journal or the sweep still holds some of the erased data, because
/// a snapshot would then contain that data again.
pub fn last_erasure_index(router: &Router) -> u64 {
    let state = router.state(THIS);
    match store::journal(router).trimmed() >= state.record && state.sweep.is_idle() {
        true => state.index,
        false => 0,
    }
}

/// The [`Incarnation`] of the user with this bare JID; 0 for other addresses.
pub(super) fn of(router: &Router, address: &str) -> u32 {
    let state = BareJid::of(address).and_then(|it| router.user_state(THIS, it));
    state.map_or(0, |it| it.0)
}

/// Whether a user with this bare JID was removed or renamed.
pub(super) fn was_removed(router: &Router, user: &str) -> bool {
    router.state(THIS).names.contains_key(&checksum(user))
}

impl Router {
    /// A number that is higher than that of every former user of this name.
    pub fn incarnation(&self, user: BareJid<'_>) -> u32 {
        of(self, user.as_str())
    }

    /// Whether a user of this name was removed or renamed, even if the name is in use again.
    pub fn had_former_user(&self, name: BareJid<'_>) -> bool {
        was_removed(self, name.as_str())
    }
}

/// A user was created. `removed_generation` is the highest generation of credentials that a removed
/// user had.
pub(crate) fn begin(cx: &mut Effects<'_>, user: BareJid<'_>, removed_generation: u32) {
    if cx.level() < Incarnations::SINCE {
        return;
    }
    complete_renames(cx, user);
    // A user's generation is always above its incarnation. So this number exceeds the incarnation
    // of every former user, without a counter for each name.
    cx.change_user(THIS, user, |it| it.0 = removed_generation);
    let was_pending = cx.change_state(THIS, |State { sweep, .. }| {
        let name = user.as_str();
        let next = sweep.next.remove(name);
        sweep.current.remove(name).or(next)
    });
    // The new user must not inherit what the sweep has not reached yet.
    if was_pending.is_some() {
        let mut removed = LargeMap::default();
        removed.insert(user.to_string(), ());
        visit_all(cx, &removed);
    }
}

/// A user was removed, and all modules have cleaned up.
pub(crate) fn end(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if cx.level() < Incarnations::SINCE {
        return;
    }
    complete_renames(cx, user);
    former::forget(cx, user);
    sweep_for(cx, user);
    request_scrubbing(cx);
}

/// Remembers a JID that has become free, and adds it to the sweep.
fn sweep_for(cx: &mut Effects<'_>, user: BareJid<'_>) {
    let was_idle = cx.state(THIS).sweep.is_idle();
    cx.change_state(THIS, |State { sweep, names, .. }| {
        sweep.next.insert(user.to_string(), ());
        // At the limit, an arbitrary name becomes available again.
        let first = names.iter().next().map(|(hash, ())| *hash);
        if let Some(hash) = first.filter(|_| names.len() >= MAX_FORMER_NAMES) {
            names.remove(&hash);
        }
        names.insert(checksum(user.as_str()), ());
    });
    if was_idle {
        advance_sweep(cx);
    }
}

/// Completes all pending renames now, if this JID is the old or the new one in any of them.
fn complete_renames(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if !cx.state(THIS).sweep.renames.contains(user) {
        return;
    }
    // Each visit applies the pending renames. Removed users are left to the sweep.
    let no_removed_users = LargeMap::default();
    visit_all(cx, &no_removed_users);
    cx.change_state(THIS, |State { sweep, .. }| {
        for old in take(&mut sweep.renames).old_jids() {
            sweep.current.remove(old);
            sweep.next.remove(old);
        }
    });
}

/// Visits the next [`BATCH_SIZE`] users.
fn advance_sweep(cx: &mut Effects<'_>) {
    // Begins a new pass, or continues the current one.
    let (removed, after) = cx.change_state(THIS, |State { sweep, .. }| {
        let cursor = take(&mut sweep.cursor);
        match sweep.current.is_empty() {
            true => (take(&mut sweep.next), String::new()),
            false => (take(&mut sweep.current), cursor),
        }
    });
    let continue_after = visit_after(cx, &removed, &after, BATCH_SIZE);
    cx.change_state(THIS, |State { sweep, .. }| match continue_after {
        Some(last) => (sweep.current, sweep.cursor) = (removed, last),
        // The pass is over, so its renames are complete.
        None => removed
            .iter()
            .for_each(|(jid, ())| sweep.renames.remove(jid)),
    });
}

/// Visits all users within this command.
fn visit_all(cx: &mut Effects<'_>, removed: &LargeMap<String, ()>) {
    visit_after(cx, removed, "", usize::MAX);
}

/// Visits up to `count` users after a bare JID. Returns the last of them if more may follow.
fn visit_after(
    cx: &mut Effects<'_>,
    removed: &LargeMap<String, ()>,
    after: &str,
    count: usize,
) -> Option<String> {
    let owners = cx.users_after(after).take(count);
    let owners: Vec<Jid> = owners.map(|(owner, _)| owner.to_jid()).collect();
    cx.add_work(owners.len());
    let renames = cx.state(THIS).sweep.renames.clone();
    for owner in owners.iter().filter_map(Jid::entity) {
        visit(cx, owner, removed, &renames);
    }
    let is_last_batch = owners.len() < count;
    if is_last_batch {
        return None;
    }
    owners.last().map(|it| it.as_str().to_owned())
}

/// Updates the lists of one user. The items of renamed users move first, and so keep their grants.
fn visit(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    removed: &LargeMap<String, ()>,
    renames: &Renames,
) {
    if !renames.is_empty() {
        cx.emit(Event::Renamed(owner, renames));
    }
    roster::revoke_grants(cx, owner, removed);
}

/// Makes the nodes remove from their logs what this command of an administrator has erased.
pub(super) fn request_scrubbing(cx: &mut Effects<'_>) {
    if cx.level() < Incarnations::SINCE {
        return;
    }
    let index = cx.position().0;
    let record = store::journal(cx).last();
    cx.change_state(THIS, |it| (it.index, it.record) = (index, record));
}

impl Module for Incarnations {
    const SINCE: Level = Level::INCARNATIONS;

    type State = State;
    type User = Incarnation;
    type Session = ();
    type Command = Command;

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        rename::execute(cx, command)
    }

    fn old_jid<'a>(router: &'a Router, user: BareJid<'_>) -> Option<BareJid<'a>> {
        router.state(THIS).sweep.renames.old_jid(user)
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        matches!(fact, Fact::Vacated(user)
            if router.account(user).is_none() && was_removed(router, user.as_str()))
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if matches!(event, Event::Tick) && !cx.state(THIS).sweep.is_idle() {
            advance_sweep(cx);
        }
        if let Event::UserRemoving(user) = event
            && cx.level() >= Level::KNOWN_AUTHORS
            && !cx.is_anonymous(user)
        {
            removed::remember(cx, user);
        }
    }

    fn deadline(state: &State) -> Option<u64> {
        // The time 0 has always passed, so a sweep advances with every tick.
        (!state.sweep.is_idle()).then_some(0)
    }
}

impl Stored for Incarnation {
    /// Each user has one number, so the limit of users bounds it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.0.into()
    }
}

impl Stored for State {
    /// Fixed limits bound what is remembered of former users, and the sweep empties itself.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let sweep = &self.sweep;
        match self.index {
            // Nothing was ever erased or renamed: the default, whose checksum must be 0.
            0 if sweep.is_idle() && self.names.is_empty() => 0,
            index => checksum_numbers([
                index,
                self.record,
                sweep.current.checksum(),
                checksum(&sweep.cursor),
                sweep.next.checksum() ^ sweep.renames.checksum(),
                self.names.checksum() ^ self.former.checksum() ^ self.removed_users.checksum(),
            ]),
        }
    }
}
