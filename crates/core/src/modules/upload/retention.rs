//! How long files stay: for their own retention, or else as long as archived messages.
//!
//! [`Settings::days`](super::Settings::days) is the age at which all files of a day expire. From
//! [`Level::REFERENCES`] on, that never happens to files that follow the archive, because a later
//! message may still name one of them. The module `references` deletes them one by one.

use xmpp_rules::file_retention::{EARLIER_DEFAULT_DAYS, FOLLOW_ARCHIVE, FOREVER, following};

use super::{THIS, uploads, usage};
use crate::modules::archive;
use crate::modules::erasure::{self, Step, Target};
use crate::modules::store::Content;
use crate::router::{Effects, Level};

/// Takes the `wanted` days of a command, and returns the days in force from now on.
pub(super) fn set(cx: &mut Effects<'_>, wanted: u32) -> u32 {
    let follows = wanted == FOLLOW_ARCHIVE && cx.level() >= Level::FILES_FOLLOW_ARCHIVE;
    let days = match follows {
        true => following_days(cx, archive::settings(cx).days),
        false => wanted,
    };

    let kept = uploads(cx).kept_days();
    if !erasure::set_retention(cx, Content::Files, kept, days) {
        return kept;
    }
    set_following(cx, follows);
    days
}

/// Follows a new retention of the archive.
pub(super) fn follow(cx: &mut Effects<'_>, archive_days: Option<u32>) {
    if uploads(cx).follows_archive() {
        // A pending retention is a choice, although it is not in force yet.
        let chosen = erasure::pending_retention(cx, Content::Files).unwrap_or(0);
        set_days(cx, following_days(cx, archive_days).max(chosen));
    }
}

/// Follows a step of the erasure `target`, which shortens the retention to so many `days`.
pub(super) fn take_step(cx: &mut Effects<'_>, target: &Target, days: u32, step: Step) {
    match step {
        Step::Suspend if days >= uploads(cx).kept_days() => erasure::forget(cx, target),
        Step::Suspend => {}
        Step::Resume => follow(cx, archive::settings(cx).days),
        Step::Erase => {
            set_following(cx, false);
            set_days(cx, days);
            usage::expire(cx);
        }
    }
}

/// Nothing tells whether somebody has chosen the earlier default, and keeping files loses nothing.
pub(super) fn replace_earlier_default(cx: &mut Effects<'_>) {
    if uploads(cx).kept_days() == EARLIER_DEFAULT_DAYS {
        set_following(cx, true);
        follow(cx, archive::settings(cx).days);
    }
}

fn following_days(cx: &Effects<'_>, archive_days: Option<u32>) -> u32 {
    match cx.level() >= Level::REFERENCES {
        true => FOREVER,
        false => following(archive_days),
    }
}

fn set_days(cx: &mut Effects<'_>, days: u32) {
    cx.change_state(THIS, |it| {
        it.settings.iter_mut().for_each(|it| it.days = days)
    });
}

fn set_following(cx: &mut Effects<'_>, follows: bool) {
    let level = cx.level();
    cx.change_state(THIS, |it| {
        if let Some(stored) = it.follows_archive.get_mut(level) {
            *stored = follows;
        }
    });
}
