//! The request `check_users`, which applies the rules of `put_user` without adding anybody.

use xmpp_core::jid::BareJid;
use xmpp_core::router::Level;
use xmpp_node_api::admin::{AdminError, UserCheck};

use super::{confusable, require_passwords, user_name};
use crate::admin::requests::state::Reader;
use crate::auth::domains::address;

pub(crate) fn check_users(state: &Reader, names: Vec<String>) -> UserCheck {
    let users = state.router().lasting_users() as u64;
    let mut check = UserCheck {
        space: u64::from(state.max_users()).saturating_sub(users),
        ..UserCheck::default()
    };

    for name in names {
        match is_name_available(state, &name) {
            Ok(true) => check.available.push(name),
            Ok(false) => {}
            Err(error) => {
                check.rejected.insert(name, error.message);
            }
        }
    }
    check
}

/// False if the user exists.
fn is_name_available(state: &Reader, typed: &str) -> Result<bool, AdminError> {
    let name = user_name(state, typed)?;
    let (_, domain) = state.split_name(&name);
    require_passwords(state, &name, domain, false)?;

    let router = state.router();
    if router.user(&name).is_some() {
        return Ok(false);
    }

    let jid = address(&name, domain);
    let user = BareJid::of(&jid).filter(|_| router.level() >= Level::CONFUSABLE_NAMES);
    match user.and_then(|it| router.confusable_user(it)) {
        Some(other) => Err(confusable("name", &jid, other.as_str())),
        None => Ok(true),
    }
}
