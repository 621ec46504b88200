//! The answers of a node's metrics port.

use std::sync::Arc;

use xmpp_node_api::status::Readiness;

use crate::admin::health::Health;
use crate::node::Node;

pub(super) fn health(node: &Arc<Node>) -> Health {
    let ready = Arc::clone(node);
    let metrics = Arc::clone(node);
    Health {
        ready: Arc::new(move || {
            let ready = ready.readiness();
            Readiness {
                ok: ready.is_ok(),
                reason: ready.err().unwrap_or("ready").to_owned(),
            }
        }),
        metrics: Arc::new(move || observe(&metrics)),
    }
}

/// The metrics as they are now.
fn observe(node: &Node) -> String {
    node.metrics.observe(&node.status_without_digest());
    node.metrics
        .observe_reload_failures(node.settings.tls.reload_failures());
    if let Some(site) = node.site.get() {
        node.metrics.web.observe(site.counts());
    }
    if let Some(bytes) = allocated_bytes() {
        node.metrics.allocated_bytes.set(bytes);
    }
    let count = |value: usize| i64::try_from(value).unwrap_or(i64::MAX);
    node.metrics
        .streams
        .set(count(node.streams.applied.streams()));
    node.metrics
        .unauthenticated
        .set(count(node.admission.unauthenticated()));
    node.metrics
        .log_bytes
        .set(i64::try_from(node.consensus.log_bytes()).unwrap_or(i64::MAX));
    node.metrics
        .snapshot_index
        .set(i64::try_from(node.consensus.snapshot_index()).unwrap_or(i64::MAX));
    let signed = |value: u64| i64::try_from(value).unwrap_or(i64::MAX);
    let router = node.streams.applied.router();
    node.metrics.state_bytes.set(signed(router.queued_bytes()));
    node.metrics
        .kept_bytes
        .set(signed(router.persistent_bytes()));
    if !router.cluster().is_empty() {
        node.metrics.show_quotas(&router);
        node.show_size(&router);
    }
    node.metrics
        .store
        .set_unmigrated(xmpp_core::modules::offload::pending(&router));
    node.metrics.show_pubsub(&router);
    let totals = router.user_totals();
    let rooms = count(router.room_count());
    let occupants = router.occupant_count();
    let skipped = xmpp_core::modules::offline::skipped(&router);
    let shown = node.metrics.offline_skipped.inner();
    shown.store(skipped, std::sync::atomic::Ordering::Relaxed);
    let temporary = count(router.temporary_users());
    drop(router);
    node.metrics.rooms.set(rooms);
    node.metrics.occupants.set(count(occupants));
    node.metrics.users.set(count(totals.users) - temporary);
    node.metrics.temporary_users.set(temporary);
    node.metrics.clients.set(count(totals.sessions));
    node.metrics
        .offline_stanzas
        .set(count(totals.offline_stanzas));
    node.metrics.encode()
}

/// The allocator's bytes in use. Unlike resident memory, they include no free pages.
fn allocated_bytes() -> Option<i64> {
    // The allocator counts the blocks of a thread's pages only when it visits them.
    mimalloc::collect(false);
    let statistics: serde_json::Value = serde_json::from_str(&mimalloc::stats_json()?).ok()?;
    statistics["allocated"]["current"].as_i64()
}
