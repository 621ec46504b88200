//! What a restored cluster holds back until it takes over from its original.

use xmpp_core::modules::events;
use xmpp_core::modules::upload::uploads;
use xmpp_core::router::Router;
use xmpp_node_api::status::HeldBack;

/// `None` if nothing is held back.
pub(super) fn held_back(router: &Router) -> Option<HeldBack> {
    let files = uploads(router);
    let deletions = files.held_deletions().filter(|_| files.bucket().is_some());
    let held = HeldBack {
        deletions: deletions.map(|it| it as u64),
        webhooks: events::holds_webhooks(router),
    };
    (held != HeldBack::default()).then_some(held)
}
