//! Renames a user within its domain.
//!
//! | What | How it follows |
//! |---|---|
//! | credentials, queue, and each module's state of the user | The kernel moves them as a whole. |
//! | rows in the store | Collections have numbers, not names, so no row changes. Modules correct the old JID when they read a row. |
//! | the state that a module has for the cluster | by the hook `user_renamed` |
//! | the lists of other users | by [`Event::Renamed`](crate::module::Event::Renamed): at once for contacts, and by the sweep for all others |
//!
//! One command does all but the sweep, so a change of leader cannot leave a user half renamed.

use serde::{Deserialize, Serialize};

use super::{THIS, begin, complete_renames, former, sweep_for, visit};
use crate::jid::{BareJid, Jid};
use crate::module::{Module, RenameObstacle};
use crate::router::{ConfigureError, Effects, Level, Router, User, each, first, levels};

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Ends the sessions of a user, and gives it a new name. It fails if there is a
    /// [`rename_obstacle`].
    Rename {
        /// The bare JID of the user.
        user: Jid,
        /// The user's new bare JID.
        new: Jid,
        /// The present generation of its credentials, or else the command fails with
        /// [`ConfigureError::Changed`].
        expected: u32,
        /// The user's credentials, sealed for the new JID.
        sealed: Vec<u8>,
    },
    /// Notes that an imported user had the second JID until a time, as in the ids of rows.
    Import(Jid, Jid, u64),
}

levels!(Command {
    Rename => Level::RENAMES,
    Import => Level::CARRIED_RESTRICTIONS,
});

/// Why a user cannot get a new bare JID now; `None` if it can.
pub fn rename_obstacle(router: &Router, user: &Jid, new: &Jid) -> Option<RenameObstacle> {
    check(router, user, new).err()
}

fn check<'a>(
    router: &Router,
    user: &'a Jid,
    new: &'a Jid,
) -> Result<(BareJid<'a>, BareJid<'a>), RenameObstacle> {
    let is_registered = |it: &BareJid<'_>| router.account(*it).is_some_and(|it| !it.is_temporary());
    let old = user
        .entity()
        .filter(|it| user.is_bare() && is_registered(it));
    let old = old.ok_or(RenameObstacle::Unknown)?;
    let new = new
        .entity()
        .filter(|it| new.is_bare() && it.domain() == old.domain());
    let new = new.ok_or(RenameObstacle::OtherDomain)?;
    if router.account(new).is_some() {
        return Err(RenameObstacle::Taken);
    }
    if router.level() >= Level::CONFUSABLE_NAMES
        && let Some(other) = confusable_user(router, old, new)
    {
        return Err(RenameObstacle::Confusable(other));
    }

    let obstacle = first!(router, M => M::rename_obstacle(router, old, new));
    obstacle.map_or(Ok((old, new)), Err)
}

/// A user, other than the renamed one, whose name apps cannot tell from the new name.
fn confusable_user(router: &Router, old: BareJid<'_>, new: BareJid<'_>) -> Option<Jid> {
    let found = router.confusable_user(new)?;
    match found.entity() == Some(old) {
        true => router.confusable_user(old),
        false => Some(found),
    }
}

pub(super) fn execute(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
    match command {
        Command::Rename {
            user,
            new,
            expected,
            sealed,
        } => rename(cx, &user, &new, expected, sealed),
        Command::Import(user, old, until) => {
            let user = user.entity().filter(|it| cx.account(*it).is_some());
            former::import(cx, &old, until, user.ok_or(ConfigureError::Unknown)?);
            Ok(())
        }
    }
}

fn rename(
    cx: &mut Effects<'_>,
    user: &Jid,
    new: &Jid,
    expected: u32,
    sealed: Vec<u8>,
) -> Result<(), ConfigureError> {
    let (old, new) = check(cx, user, new).map_err(|obstacle| match obstacle {
        RenameObstacle::Unknown | RenameObstacle::OtherDomain => ConfigureError::Unknown,
        RenameObstacle::Taken | RenameObstacle::Invited => ConfigureError::Exists,
        RenameObstacle::Confusable(_) => ConfigureError::Confusable,
        RenameObstacle::PendingErasure
        | RenameObstacle::RoomService(_)
        | RenameObstacle::Jitsi
        | RenameObstacle::PubsubCreator => ConfigureError::InUse,
    })?;
    if cx.account(old).map(User::generation) != Some(expected) {
        return Err(ConfigureError::Changed);
    }
    complete_renames(cx, old);
    complete_renames(cx, new);
    let incarnation = super::of(cx, old.as_str());
    let removed_generation = cx
        .move_user(old, new, sealed)
        .ok_or(ConfigureError::Unknown)?;
    begin(cx, new, removed_generation);
    former::remember(cx, old, new, incarnation);
    cx.change_state(THIS, |it| it.sweep.renames.insert(old, new));
    // The new name may come before the cursor of the current pass.
    let sweep = cx.state(THIS).sweep.clone();
    visit(cx, new, &sweep.current, &sweep.renames);
    each!(cx, M => M::user_renamed(cx, old, new));
    sweep_for(cx, old);
    Ok(())
}
