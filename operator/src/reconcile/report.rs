//! The phase *report*: concludes what is wrong, reports it, and tells the controller when the next
//! reconciliation is due.
//!
//! This file has the steps *look up*, which reads the SRV records, and *report*, which writes
//! status and events.

pub(super) mod conclude;
pub(super) mod fingerprint;
pub(super) mod requeue;

use std::time::Duration;

use jiff::Timestamp;
use tokio::time::Instant;
use tracing::warn;

use super::write::objects::conflicts::defers_to_other_operator;
use super::{ReconcileContext, ReconcileError, Reconciler, Result};
use crate::api::NewEvent;
use crate::crd::{XmppCluster, XmppClusterStatus};
use crate::model::cluster::Cluster;
use crate::model::condition::Subject;
use crate::model::condition::summary::is_timed;
use crate::report::dns::{self, DnsFinding};
use crate::report::refusals;
use crate::report::{self, Findings};

/// Least time between two writes of the status if only bridges have changed: bridges may connect
/// and disconnect at any rate.
const MIN_BRIDGES_INTERVAL: Duration = Duration::from_secs(10);
/// Most unknown bridges of one cluster for which events are written, in the life of this process:
/// anybody who can connect can invent names.
const MAX_UNKNOWN_BRIDGES: usize = 16;

impl Reconciler {
    /// *Reads.* Looks up the SRV records for bridges, and compares them with the members'
    /// addresses.
    pub(super) async fn look_up(&self, ctx: &ReconcileContext<'_>) -> DnsFinding {
        let cluster = ctx.cluster;
        let found = self.dns.look_up_targets(&dns::owner(cluster)).await;
        dns::compare(cluster, &ctx.observed.outside(cluster), &found)
    }

    /// *Writes.* Updates the status if it has changed, and writes an event for everything that got
    /// worse. Returns `false` if a later reconciliation must report more: a change of bridges that
    /// has to wait, or the end of a grace period.
    pub(super) async fn report(
        &self,
        ctx: &ReconcileContext<'_>,
        found: &Findings<'_>,
    ) -> Result<bool> {
        let resource = ctx.resource;
        let cluster = ctx.cluster;
        if defers_to_other_operator(cluster, &found.conflicts) {
            return Ok(true);
        }

        let before = resource.status.as_ref();
        let status = report::status(found, before);
        let only_bridges =
            before.is_some_and(|before| *before != status && differ_in_bridges(before, &status));
        let complete = !(only_bridges && self.wrote_lately(cluster));

        if complete && self.write_status(resource, cluster, &status).await? {
            for event in report::events(found, before, &status) {
                self.access.publish(resource, event).await;
            }
        }

        self.report_unknown_bridges(ctx).await;
        Ok(complete && !found.claims.is_timed && !is_timed(Subject::Cluster, &status.conditions))
    }

    /// *Writes.* Reports that a reconciliation failed.
    pub(super) async fn report_failure(
        &self,
        resource: &XmppCluster,
        cluster: &Cluster,
        error: &ReconcileError,
    ) {
        // Whatever fails with an incomplete spec may be a consequence of that.
        let (reason, text) = match &cluster.spec.gap {
            Some(gap) => (gap.reason, gap.message.clone()),
            None => (error.reason(), error.to_string()),
        };
        let before = resource.status.as_ref();
        let status = report::failed(cluster, reason, &text, before, Timestamp::now());
        if let Err(error) = self.write_status(resource, cluster, &status).await {
            warn!(%error, "cannot update the XmppCluster status");
        }

        let event = NewEvent {
            warning: true,
            reason: reason.to_owned(),
            subject: String::new(),
            note: text,
        };
        self.access.publish(resource, event).await;
    }

    /// Writes the status, unless it is the old one. Returns whether it was written.
    async fn write_status(
        &self,
        resource: &XmppCluster,
        cluster: &Cluster,
        status: &XmppClusterStatus,
    ) -> Result<bool> {
        self.metrics.status.observe(cluster, status);
        self.metrics
            .conditions
            .observe(&resource.metadata, &status.conditions);
        if resource.status.as_ref() == Some(status) {
            return Ok(false);
        }

        let names = &cluster.names;
        self.access
            .write_status(&names.namespace, &names.cluster, status)
            .await?;
        let now = Some(Instant::now());
        self.memory
            .of(cluster, |memory| memory.status_written = now);
        Ok(true)
    }

    /// Writes an event for each bridge that tried to connect and is not in the spec, once for each
    /// name.
    async fn report_unknown_bridges(&self, ctx: &ReconcileContext<'_>) {
        let statuses = ctx.view.statuses();
        for (name, note) in refusals::unknown_bridges(ctx.cluster, &statuses, ctx.now) {
            let new = self.memory.of(ctx.cluster, |memory| {
                let known = &mut memory.unknown_bridges;
                known.len() < MAX_UNKNOWN_BRIDGES && known.insert(name.clone())
            });
            if new {
                let event = NewEvent {
                    warning: true,
                    reason: "BridgeUnknown".to_owned(),
                    subject: name,
                    note,
                };
                self.access.publish(ctx.resource, event).await;
            }
        }
    }

    fn wrote_lately(&self, cluster: &Cluster) -> bool {
        let written = self.memory.of(cluster, |memory| memory.status_written);
        written.is_some_and(|written| written.elapsed() < MIN_BRIDGES_INTERVAL)
    }
}

/// Whether two statuses differ only in what they say about bridges.
fn differ_in_bridges(a: &XmppClusterStatus, b: &XmppClusterStatus) -> bool {
    let rest = |status: &XmppClusterStatus| {
        let mut rest = status.clone();
        rest.bridges.clear();
        rest.registered.clear();
        rest.conditions.retain(|one| one.type_ != "BridgesReady");
        rest
    };
    rest(a) == rest(b)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::crd::status::BridgeStatus;

    #[test]
    fn what_else_changed_is_never_held_back() {
        let before = XmppClusterStatus::default();
        let mut after = before.clone();
        after.registered = "1/2".to_owned();
        after.bridges.push(BridgeStatus::default());
        assert!(differ_in_bridges(&before, &after));
        after.votes = "2/3".to_owned();
        assert!(!differ_in_bridges(&before, &after));
    }
}
