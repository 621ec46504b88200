//! `xmpp init` offers federation for push only. That opens ports, so it is never the default.
//! It asks no question, because a script that runs in a terminal would stop there.

use xmpp_node_api::admin::{FederationChange, FederationMode, FederationPolicyChange, Request};

/// The request that enables it.
pub(super) fn request(domain: &str) -> Request {
    let policy = FederationPolicyChange {
        mode: Some(FederationMode::Push),
        ..FederationPolicyChange::default()
    };
    Request::ChangeFederation(Box::new(FederationChange {
        domains: [(domain.to_owned(), policy)].into(),
        ..FederationChange::default()
    }))
}

/// What is left to do for push.
pub(super) const fn advice(is_enabled: bool) -> &'static str {
    match is_enabled {
        true => {
            "Federation for push is enabled. App servers need a public certificate, and access to the ports in the server records below."
        }
        false => {
            "For push notifications to phone apps such as Monal, run `xmpp federation enable --mode push`."
        }
    }
}
