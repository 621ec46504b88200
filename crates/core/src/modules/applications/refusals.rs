//! The last post of each incoming hook that has not arrived. Few senders show their errors to
//! anybody, so the cluster keeps them for its administrators.

use serde::{Deserialize, Serialize};

use super::{THIS, TokenHash, all, with_token};
use crate::module::Outcome;
use crate::router::{ConfigureError, Effects, Router, checksum, checksum_numbers};
use crate::stanza::RoutedStanza;

/// A post that a hook or its recipient has refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    /// The time of the refusal, in milliseconds since 1970.
    pub at: u64,
    /// The error, which quotes nothing of the post.
    pub cause: String,
    /// Whether a later post was accepted.
    pub recovered: bool,
}

impl Refusal {
    pub(super) fn checksum(&self, name: &str) -> u64 {
        let texts = checksum(&(name, &self.cause));
        checksum_numbers([texts, self.at, u64::from(self.recovered)])
    }
}

/// The last refusal of an application's hook since its sender or recipient has changed.
pub fn last<'a>(router: &'a Router, name: &str) -> Option<&'a Refusal> {
    router.state(THIS).refusals.get(name)
}

/// Notes that a message with this token was accepted.
pub(in crate::modules) fn note_accepted(cx: &mut Effects<'_>, token: TokenHash) {
    let failing = with_token(cx, token).and_then(|it| Some((&it.name, last(cx, &it.name)?)));
    if let Some((name, refusal)) = failing.filter(|(_, it)| !it.recovered) {
        let name = name.clone();
        let refusal = Refusal {
            recovered: true,
            ..refusal.clone()
        };
        set(cx, &name, Some(refusal));
    }
}

pub(super) fn record(cx: &mut Effects<'_>, name: &str, cause: &str) -> Result<(), ConfigureError> {
    super::get(cx, name).ok_or(ConfigureError::Unknown)?;

    let refusal = Refusal {
        at: cx.now(),
        cause: cause[..cause.floor_char_boundary(MAX_CAUSE_BYTES)].to_owned(),
        recovered: false,
    };
    set(cx, name, Some(refusal));
    Ok(())
}

/// A bridge or another server returns a post, or is unreachable, after the hook has answered `ok`.
pub(super) fn note_error(cx: &mut Effects<'_>, error: &RoutedStanza) {
    // The error for the message of a client goes to its full JID, and matches no hook.
    let Some((from, to)) = error.parties() else {
        return;
    };
    let hooks = all(cx).filter(|it| {
        it.user.as_ref() == Some(&to) && it.post_to.iter().any(|it| it.as_str() == from.bare_str())
    });
    let names: Vec<String> = hooks.map(|it| it.name.clone()).collect();

    for name in names {
        if let Some(bounce) = cx.bounce_of(&Outcome::Bounce(error.clone())) {
            let cause = format!(
                "the message to {} was returned with {}; check that its server or bridge is \
                 reachable, and that the address is not a room's",
                from.bare_str(),
                bounce.condition()
            );
            // The application exists, so this cannot fail.
            let _ = record(cx, &name, &cause);
        }
    }
}

pub(super) fn forget(cx: &mut Effects<'_>, name: &str) {
    if last(cx, name).is_some() {
        set(cx, name, None);
    }
}

fn set(cx: &mut Effects<'_>, name: &str, refusal: Option<Refusal>) {
    let level = cx.level();
    cx.change_state(THIS, |table| {
        let all = table.refusals.get_mut(level)?;
        match refusal {
            Some(refusal) => all.insert(name.to_owned(), refusal),
            None => all.remove(name),
        }
    });
}

const MAX_CAUSE_BYTES: usize = 1024;
