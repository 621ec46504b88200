//! The switch of the service, its addresses, and who may create nodes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use xmpp_rules::pubsub::address;

use super::access::domain_of;
use super::{NodeId, THIS, state};
use crate::jid::Jid;
use crate::modules::store;
use crate::router::{ConfigureError, Effects, Router};

/// The settings of the service, for all domains.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// Whether the service is switched on.
    pub is_on: bool,
    /// The bare JIDs and domains that may create nodes; if empty, all registered users and
    /// bridges.
    pub creators: Vec<String>,
    /// Whether the service was on when chat was disabled, so that enabling chat switches it on
    /// again.
    pub is_paused: bool,
}

/// The settings of the service.
pub fn settings(router: &Router) -> &Settings {
    &router.state(THIS).settings
}

/// The addresses at which the service runs.
pub fn services(router: &Router) -> impl Iterator<Item = &str> {
    router.state(THIS).addresses.keys().map(String::as_str)
}

/// Whether the service runs at this address.
pub fn serves(router: &Router, address: &str) -> bool {
    router.state(THIS).addresses.contains_key(address)
}

/// Whether the creators have exactly this entry.
pub(super) fn lists(router: &Router, address: &str) -> bool {
    settings(router).creators.iter().any(|it| it == address)
}

/// Users create nodes only at the service of their own domain. So do bridges, unless they are
/// listed.
pub(super) fn may_create(router: &Router, id: NodeId<'_>, jid: &Jid) -> bool {
    let creators = &settings(router).creators;
    let is_listed = lists(router, jid.bare_str()) || lists(router, jid.domain());

    if router.bridge(jid.domain()).is_some() {
        return is_listed
            || creators.is_empty() && router.domain_above(jid.domain()) == id.domain();
    }
    jid.domain() == id.domain()
        && jid.entity().is_some_and(|it| !router.is_anonymous(it))
        && (is_listed || creators.is_empty())
}

pub(super) fn set(cx: &mut Effects<'_>, new: Settings) -> Result<(), ConfigureError> {
    if new.is_on && !store::is_on(cx) {
        return Err(ConfigureError::Unknown);
    }
    if new.is_on && !settings(cx).is_on && wanted(cx).any(|it| cx.is_domain_taken(&it)) {
        return Err(ConfigureError::Exists);
    }

    cx.change_state(THIS, |it| it.settings = new);
    take_addresses(cx);
    Ok(())
}

/// Serves a new domain, or deletes the nodes of a removed one.
pub(super) fn follow_domain(cx: &mut Effects<'_>, domain: &str) {
    if !cx.is_local(domain) {
        let keys: Vec<String> = state::nodes(cx, &address(domain))
            .map(|(id, _)| id.key())
            .collect();
        for key in keys {
            state::remove(cx, NodeId::of(&key));
        }
        unlist(cx, |it| domain_of(it) == domain);
    }

    take_addresses(cx);
}

/// The bridge may have been a creator, or have had an address of the service.
pub(super) fn forget_bridge(cx: &mut Effects<'_>, domain: &str) {
    unlist(cx, |it| domain_of(it) == domain);
    take_addresses(cx);
}

/// Takes addresses off the list of creators, which stays restricted.
pub(super) fn unlist(cx: &mut Effects<'_>, is_gone: impl Fn(&str) -> bool) {
    if settings(cx).creators.iter().any(|it| is_gone(it)) {
        cx.change_state(THIS, |state| {
            let creators = &mut state.settings.creators;
            creators.retain(|it| !is_gone(it));
            if creators.is_empty() {
                creators.push(NOBODY.to_owned());
            }
        });
    }
}

/// A domain that is added later has no service while something else has the address.
fn take_addresses(cx: &mut Effects<'_>) {
    let is_on = settings(cx).is_on;
    let free = wanted(cx).filter(|it| is_on && (serves(cx, it) || !cx.is_domain_taken(it)));
    let addresses: BTreeMap<String, ()> = free.map(|it| (it, ())).collect();
    cx.change_state(THIS, |it| it.addresses = addresses.into());
}

fn wanted(router: &Router) -> impl Iterator<Item = String> {
    let domains = router.taken_domains().filter(|it| router.is_local(it));
    domains.map(address)
}

/// Stays in a list whose last entry was removed.
const NOBODY: &str = "nobody.invalid";
