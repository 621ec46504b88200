//! The condition `UsersReady`.

use super::{Conditions, Findings, UsersState};
use crate::settings::erasure::some_of;

pub(super) fn set_condition(found: &Findings<'_>, conditions: &mut Conditions<'_>) {
    let (holds, reason, message) = match &found.users {
        UsersState::NotAsked => (
            Some(true),
            "NotAsked",
            "spec.clients.usersFrom is not set".to_owned(),
        ),
        UsersState::Paused => (None, "Paused", "reconciliation is paused".to_owned()),
        UsersState::NoQuorum => {
            let (reason, message) = found.leaderless();
            (None, reason, message.to_owned())
        }
        UsersState::Changing { left } => (
            None,
            "Changing",
            format!("{left} users are waiting to be updated"),
        ),
        UsersState::Settled {
            secret,
            count,
            spared,
        } => {
            let mut message = format!("users synchronized from Secret {secret}: {count}");
            if !spared.is_empty() {
                message += &format!(
                    "; no longer in the Secret, but not removed, because the operator did not create \
                     them: {}. To erase such a user, run `kubectl xmpp user remove NAME`",
                    some_of(spared.iter().cloned(), spared.len())
                );
            }
            (Some(true), "Accepted", message)
        }
        UsersState::Faulty { reason, message } => (Some(false), *reason, message.clone()),
    };
    conditions.set("UsersReady", holds, reason, &message);
}
