//! The answers of a node's metrics port.

use std::sync::Arc;

use xmpp_node_api::status::Readiness;

use crate::admin::health::Health;
use crate::node::Node;

impl Node {
    pub(super) fn health(self: &Arc<Self>) -> Health {
        let ready = Arc::clone(self);
        let metrics = Arc::clone(self);
        Health {
            ready: Arc::new(move || {
                let ready = ready.readiness();
                Readiness {
                    ok: ready.is_ok(),
                    reason: ready.err().unwrap_or("ready").to_owned(),
                }
            }),
            metrics: Arc::new(move || metrics.observe()),
        }
    }

    /// The metrics as they are now.
    fn observe(&self) -> String {
        self.metrics.observe(&self.status_without_digest());
        self.metrics
            .observe_reload_failures(self.settings.tls.reload_failures());
        if let Some(site) = self.site.get() {
            self.metrics.web.observe(site.counts());
        }
        let count = |value: usize| i64::try_from(value).unwrap_or(i64::MAX);
        self.metrics
            .streams
            .set(count(self.streams.applied.streams()));
        self.metrics
            .unauthenticated
            .set(count(self.admission.unauthenticated()));
        self.metrics
            .log_bytes
            .set(i64::try_from(self.consensus.log_bytes()).unwrap_or(i64::MAX));
        self.metrics
            .snapshot_index
            .set(i64::try_from(self.consensus.snapshot_index()).unwrap_or(i64::MAX));
        let signed = |value: u64| i64::try_from(value).unwrap_or(i64::MAX);
        let router = self.streams.applied.router();
        self.metrics.state_bytes.set(signed(router.queued_bytes()));
        self.metrics
            .kept_bytes
            .set(signed(router.persistent_bytes()));
        if !router.cluster().is_empty() {
            self.metrics.show_quotas(&router);
            self.show_size(&router);
        }
        self.metrics
            .store
            .set_unmigrated(xmpp_core::modules::offload::pending(&router));
        self.metrics.show_pubsub(&router);
        let totals = router.user_totals();
        let rooms = count(router.room_count());
        let occupants = router.occupant_count();
        let skipped = xmpp_core::modules::offline::skipped(&router);
        let shown = self.metrics.offline_skipped.inner();
        shown.store(skipped, std::sync::atomic::Ordering::Relaxed);
        let temporary = count(router.temporary_users());
        drop(router);
        self.metrics.rooms.set(rooms);
        self.metrics.occupants.set(count(occupants));
        self.metrics.users.set(count(totals.users) - temporary);
        self.metrics.temporary_users.set(temporary);
        self.metrics.clients.set(count(totals.sessions));
        self.metrics
            .offline_stanzas
            .set(count(totals.offline_stanzas));
        self.metrics.encode()
    }
}
