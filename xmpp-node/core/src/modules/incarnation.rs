//! Separates a user from former users of the same name, and records what an administrator has last erased, so that nodes scrub
//! their logs at once. That costs a snapshot, so no action of a user may request it.
//!
//! Anonymous users are not concerned: their names are random, and they store nothing.

use serde::{Deserialize, Serialize};

use super::{roster, store};
use crate::jid::BareJid;
use crate::module::{Module, NoCommand, Stored};
use crate::router::{Effects, Level, Router, checksum_numbers};

#[derive(Clone, Copy)]
pub(crate) struct Incarnations(());

const THIS: Incarnations = Incarnations(());

/// Higher than that of every former user of the same name. It is 0 for a user who was created below level 6.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Incarnation(pub(crate) u32);

/// The last erasure by an administrator.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Removal {
    /// The index of its log entry.
    index: u64,
    /// The last record of the journal at that time.
    record: u64,
}

/// The index of the entry by which an administrator has last erased data, once the journal has none of those rows; otherwise 0.
#[must_use]
pub fn removed_at(router: &Router) -> u64 {
    let removal = router.state(THIS);
    match store::journal(router).trimmed() >= removal.record {
        true => removal.index,
        false => 0,
    }
}

/// The [`Incarnation`] of the user with this bare JID; 0 for other addresses.
pub(super) fn of(router: &Router, address: &str) -> u32 {
    let state = BareJid::of(address).and_then(|it| router.user_state(THIS, it));
    state.map_or(0, |it| it.0)
}

/// A user was created. `removed_generation` is the highest generation of credentials that a removed user had.
pub(crate) fn begin(cx: &mut Effects<'_>, user: BareJid<'_>, removed_generation: u32) {
    if cx.level() >= Incarnations::SINCE {
        cx.change_user(THIS, user, |it| it.0 = removed_generation);
    }
}

/// A user was removed, and all modules have cleaned up.
pub(crate) fn end(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if cx.level() >= Incarnations::SINCE {
        roster::revoke_grants(cx, user.as_str());
        request_scrubbing(cx);
    }
}

/// Makes the nodes remove from their logs what this command of an administrator has erased.
pub(super) fn request_scrubbing(cx: &mut Effects<'_>) {
    if cx.level() < Incarnations::SINCE {
        return;
    }
    let (index, record) = (cx.position().0, store::journal(cx).last());
    cx.change_state(THIS, |it| *it = Removal { index, record });
}

impl Module for Incarnations {
    const SINCE: Level = Level::V0_4;

    type State = Removal;
    type User = Incarnation;
    type Session = ();
    type Command = NoCommand;
}

impl Stored for Incarnation {
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.0.into()
    }
}

impl Stored for Removal {
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        match self.index {
            0 => 0,
            index => checksum_numbers([index, self.record]),
        }
    }
}
