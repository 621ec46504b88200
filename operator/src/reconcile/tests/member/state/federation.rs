//! The member's answers to the requests about federation.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, from_value, json};
use xmpp_node_api::admin::{
    AdminError, Contacts, ErrorCode, FederationChange, FederationPolicy, FederationState,
};

use super::Settings;

impl Settings {
    /// `None` for another request.
    pub(super) fn show_federation(&self, request: &str) -> Option<Value> {
        Some(match request {
            "show_federation" => json!(FederationState {
                settings: self.federation.clone(),
                ..FederationState::default()
            }),
            "list_blocked_domains" => json!({ "domains": self.blocked }),
            "show_contacts" => json!(self.contacts),
            _ => return None,
        })
    }

    /// A name that contains `typo` does not exist.
    pub(super) fn change_federation(
        &mut self,
        request: &str,
        fields: &Value,
    ) -> Result<(), AdminError> {
        let domains: BTreeSet<String> = from_value(fields["domains"].clone()).unwrap_or_default();
        match request {
            "block_domains" => self.blocked.extend(domains),
            "unblock_domains" => self.blocked.retain(|it| !domains.contains(it)),
            "set_contacts" => {
                self.contacts.extend(
                    from_value::<Contacts>(fields["addresses"].clone()).expect("addresses"),
                );
                self.contacts.retain(|_, it| !it.is_empty());
            }
            _ if fields.to_string().contains("typo") => {
                return Err(AdminError::new(
                    ErrorCode::Conflict,
                    "there is no such name",
                ));
            }
            _ => {
                let change: FederationChange = from_value(fields.clone()).expect("a change");
                let held = &mut self.federation;
                for (name, change) in change.domains {
                    let policy = held.domains.entry(name).or_default();
                    policy.mode = change.mode.unwrap_or(policy.mode);
                    policy.allow = &(&policy.allow | &change.allow) - &change.disallow;
                    policy.push = change.push.unwrap_or(policy.push);
                    policy.reject_strangers =
                        change.reject_strangers.unwrap_or(policy.reject_strangers);
                }
                held.domains
                    .retain(|_, it| *it != FederationPolicy::default());
                toggle(&mut held.room_services, change.room_services);
                toggle(&mut held.bridges, change.bridges);
                toggle(&mut held.allowed_networks, change.allowed_networks);
                held.ca = change.ca.unwrap_or_else(|| held.ca.clone());
                for (domain, pem) in change.trusted {
                    held.trusted.remove(&domain);
                    held.trusted.extend(pem.map(|it| (domain, it)));
                }
                for (domain, address) in change.addresses {
                    held.addresses.remove(&domain);
                    held.addresses.extend(address.map(|it| (domain, it)));
                }
            }
        }
        Ok(())
    }
}

fn toggle(set: &mut BTreeSet<String>, changes: BTreeMap<String, bool>) {
    for (name, is_in) in changes {
        set.remove(&name);
        set.extend(is_in.then_some(name));
    }
}
