//! The member's answers about users, and what the removal of a user does to room services.

use serde_json::{Value, json};
use xmpp_node_api::admin::{AdminError, ErrorCode};

use super::State;

impl State {
    pub(super) fn user(&self, name: &str) -> Value {
        let is_reused = self.erased.contains(&format!("user/{name}"));
        json!({ "name": name, "jid": "", "resources": [], "keys": [], "devices": [], "waiting": 0, "name_reused": is_reused })
    }

    pub(super) fn show_user(&self, address: &str) -> Result<Value, AdminError> {
        let name = address.trim_end_matches("@example.test");
        let found = self.settings.passwords.get(name).map(|_| self.user(name));
        found.ok_or_else(|| AdminError::new(ErrorCode::UnknownUser, "name: there is no such user"))
    }

    /// The users of a domain, or without one the disabled users.
    pub(super) fn find_users(&self, domain: &str) -> Value {
        let found = self.settings.passwords.keys().filter(|it| match domain {
            "" => self.settings.disabled.contains(*it),
            _ => it.ends_with(&format!("@{domain}")),
        });
        json!({ "users": found.map(|it| self.user(it)).collect::<Value>(), "total": 0 })
    }

    pub(in crate::reconcile) fn unlist(&mut self, address: &str) {
        self.settings.pubsub.creators.retain(|it| it != address);

        let services = self.settings.services.values_mut();
        let fields = services
            .filter_map(Value::as_object_mut)
            .flat_map(|it| it.values_mut());
        for list in fields.filter_map(Value::as_array_mut) {
            list.retain(|it| it != address);
        }
    }

    pub(super) fn removed_users_listed(&self) -> Vec<String> {
        let removed = self.erased.iter().filter_map(|it| it.strip_prefix("user/"));
        let vacant = removed.filter(|it| !self.settings.passwords.contains_key(*it));
        let addresses = vacant.map(|it| format!("{it}@example.test"));
        addresses
            .filter(|it| json!(self.settings.services).to_string().contains(it))
            .collect()
    }
}
