//! Makes Siskin and Snikket register again after their registration has ended.
//!
//! They register once, and again only if the feature for calls has come or gone since. A removed
//! registration must not be revived, because it may be that of a stolen phone with the same name.
//! So every other login of a resource without a registration does not see that feature. The app
//! then registers without calls, and once more with them at its next login.

use serde::{Deserialize, Serialize};

use super::registration::Registration;
use super::{THIS, is_registered};
use crate::jid::BareJid;
use crate::router::{Effects, Router, SessionId, checksum};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Renewal {
    /// The [`bit`] of each resource whose next login does not see the feature.
    hidden_next: u64,
    /// The session that has asked last, and whether the feature is hidden from it.
    last: Option<(SessionId, bool)>,
}

impl Renewal {
    /// The next login sees the opposite of what the app saw when it registered.
    pub(super) fn on_removed(&mut self, registration: &Registration) {
        let had_calls = registration.extensions().is_some_and(|it| it.has_calls);
        self.set(&registration.resource, had_calls);
    }

    fn set(&mut self, resource: &str, hides_next: bool) {
        match hides_next {
            true => self.hidden_next |= bit(resource),
            false => self.hidden_next &= !bit(resource),
        }
    }

    pub(super) fn checksum(&self) -> u64 {
        self.hidden_next ^ self.last.map_or(0, |(session, _)| checksum(&session))
    }
}

/// A client is about to get the features of its account.
pub(super) fn on_discovery(cx: &mut Effects<'_>, user: BareJid<'_>, session: SessionId) {
    let level = cx.level();
    let Some(client) = cx.jid_of(session).filter(|_| !is_registered(cx, session)) else {
        return;
    };
    let resource = client.resource().unwrap_or_default();

    cx.change_user(THIS, user, |it| {
        let renewal = it.renewal.get_mut(level)?;
        if renewal.last.is_none_or(|(last, _)| last != session) {
            let is_hidden = renewal.hidden_next & bit(resource) != 0;
            renewal.last = Some((session, is_hidden));
            renewal.set(resource, !is_hidden);
        }
        Some(())
    });
}

/// Whether this client does not see the feature for calls.
pub(super) fn hides_calls(router: &Router, session: SessionId) -> bool {
    let user = router.session(session).and_then(|it| it.name.entity());
    let state = user.and_then(|it| router.user_state(THIS, it));
    state.is_some_and(|it| it.renewal.last == Some((session, true)))
        && !is_registered(router, session)
}

/// If two resources share a bit, an app may need one more login.
fn bit(resource: &str) -> u64 {
    1 << (checksum(resource) % 64)
}
