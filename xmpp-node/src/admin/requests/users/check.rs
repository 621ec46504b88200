//! The request `check_users`, which applies the rules of `put_user` without adding anybody.

use xmpp_core::jid::BareJid;
use xmpp_core::router::Level;
use xmpp_node_api::admin::{AdminError, UserCheck};

use super::confusable;
use crate::auth::domains::address;
use crate::node::Node;

impl Node {
    pub(in crate::admin::requests) fn check_users(&self, names: Vec<String>) -> UserCheck {
        let users = self.streams.applied.router().lasting_users() as u64;
        let mut check = UserCheck {
            space: u64::from(self.max_users()).saturating_sub(users),
            ..UserCheck::default()
        };

        for name in names {
            match self.is_name_available(&name) {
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
    fn is_name_available(&self, typed: &str) -> Result<bool, AdminError> {
        let name = self.user_name(typed)?;
        let domain = name
            .split_once('@')
            .map_or(&*self.settings.domain, |(_, domain)| domain);
        self.require_passwords(&name, domain, false)?;

        let router = self.streams.applied.router();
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
}
