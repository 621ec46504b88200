//! What a restored cluster holds back until it takes over from its original, and the requests that
//! are under way.

use xmpp_base::security::sealing::SealingKey;
use xmpp_core::modules::events;
use xmpp_core::modules::upload::uploads;
use xmpp_core::router::Router;
use xmpp_node_api::status::HeldBack;

use crate::node::unfinished::{self, Record, Standing};
use crate::node::webhooks;

/// `None` if nothing is held back.
pub(super) fn held_back(router: &Router, key: Option<&SealingKey>) -> Option<HeldBack> {
    let everything = router.awaits_takeover();
    let files = uploads(router);
    let deletions = files.held_deletions().filter(|_| files.bucket().is_some());
    let has_webhooks = || {
        events::feeds(router)
            .values()
            .any(|it| it.webhook().is_some())
    };
    let routed = || router.routes().map(|it| it.1.queue.len() as u64).sum();
    let pending = || webhooks::statuses(router).iter().map(|it| it.pending).sum();

    let held = HeldBack {
        everything,
        stanzas: everything.then(routed).filter(|it| *it > 0),
        events: everything.then(pending).filter(|it| *it > 0),
        requests: requests(router, key, |it| it == Standing::Held),
        deletions: deletions.map(|it| it as u64),
        webhooks: events::holds_webhooks(router) || everything && has_webhooks(),
    };
    (held != HeldBack::default()).then_some(held)
}

pub(super) fn requests_under_way(router: &Router, key: Option<&SealingKey>) -> Vec<String> {
    requests(router, key, |it| it != Standing::Held)
}

fn requests(
    router: &Router,
    key: Option<&SealingKey>,
    is_chosen: fn(Standing) -> bool,
) -> Vec<String> {
    let chosen = unfinished::all(router).filter(|(_, it)| is_chosen(*it));
    let records = chosen.filter_map(|(name, _)| Record::open(router, key?, name));
    records.map(|it| it.described()).collect()
}
