//! Reports what a restore lacks, and takes the owner's decision about a backup without records.
//!
//! Such a backup does not tell what the operator created from what existed before the spec named
//! it. A wrong guess would later erase data, so the operator owns nothing until it is told to.

use xmpp_node_api::shell::word;

use crate::keyring;
use crate::model::Verdict;
use crate::model::names::ADOPT;
use crate::reconcile::{ReconcileContext, Reconciler, Result};
use crate::settings::domains::{self, Desired, Origin};
use crate::settings::erasure::some_of;
use crate::settings::records::{BRIDGES, DOMAINS, UNKNOWN_OWNERS};

impl Reconciler {
    /// *Writes.* Acts on the annotation [`ADOPT`], and returns whether it has.
    pub(super) async fn adopt(&self, ctx: &ReconcileContext<'_>) -> Result<bool> {
        let answer = ctx.cluster.annotations.get(ADOPT);
        let answer = answer.and_then(|it| it.to_ascii_lowercase().parse::<bool>().ok());
        let Some(adopts) = answer.filter(|_| has_unknown_owners(ctx)) else {
            return Ok(false);
        };

        if adopts {
            // A Secret that arrives late must not leave its users out.
            let desired = keyring::desired_users(ctx.cluster, &ctx.observed.secrets);
            if !desired.unusable.is_empty() {
                return Ok(false);
            }

            self.adopt_users(ctx, desired).await?;
            self.write_note(ctx, DOMAINS, Some(&adopted_domains(ctx)))
                .await?;
            self.adopt_blocked_domains(ctx).await?;
        }

        self.write_note(ctx, UNKNOWN_OWNERS, None).await?;
        Ok(true)
    }

    /// This includes the users who have left their Secret since the restore.
    async fn adopt_users(
        &self,
        ctx: &ReconcileContext<'_>,
        desired: keyring::DesiredUsers,
    ) -> Result<()> {
        let Some(mut record) = ctx.user_record() else {
            return Ok(());
        };

        for name in desired.users.into_keys() {
            record.users.entry(name).or_default();
        }
        for entry in record.users.values_mut() {
            entry.made = entry.removal.is_none();
            entry.restored |= entry.unused_since.is_some();
        }
        self.write_users(ctx, &record).await
    }
}

/// *Pure.* The condition `RecordsRestored`, while a restore lacks something.
pub(in crate::reconcile) fn condition(ctx: &ReconcileContext<'_>) -> Option<Verdict> {
    let names = &ctx.cluster.names;
    let awaited = ctx.noted(BRIDGES).unwrap_or_default().awaited();
    let is_due = ctx.view.leader().is_some() && !ctx.cluster.spec.paused;

    let (holds, reason, message) = if ctx.awaits_records() && is_due {
        let message = "settings and bridges wait until the operator has read its records from a \
                       ready leader";
        (None, "Importing", message.to_owned())
    } else if has_unknown_owners(ctx) {
        let message = format!(
            "the backup does not record what the operator owns, because it was made below cluster \
             level 8 (release 0.6.0) or outside Kubernetes. Restored users, domains, room services \
             and blocked domains therefore stay when they leave the manifest or its Secrets. Remove \
             by hand what has left since the backup (see `kubectl xmpp user list`), and check the \
             namespaces in status.bridges; an XmppBridge that has lost its Secret gets a new secret. \
             Then run `kubectl annotate xmc {} -n {} --overwrite \
             {ADOPT}=true` so that the operator owns what the manifest names, or set it to false \
             to leave things as they are",
            word(&names.cluster),
            word(&names.namespace)
        );
        (Some(false), "NotInBackup", message)
    } else if !awaited.is_empty() && !ctx.cluster.is_isolated() {
        let message = format!(
            "these XmppBridges have not been recreated, and their bridges keep their access for 24 \
             hours after the restore: {}; apply them again, or end a bridge now by assigning its \
             name to another namespace in spec.bridgeResources.assignments",
            some_of(awaited.iter().cloned(), awaited.len())
        );
        (Some(false), "BridgesAwaited", message)
    } else {
        return None;
    };

    Some(Verdict {
        kind: "RecordsRestored",
        holds,
        reason: reason.to_owned(),
        message,
    })
}

fn has_unknown_owners(ctx: &ReconcileContext<'_>) -> bool {
    ctx.noted(UNKNOWN_OWNERS).is_some()
}

fn adopted_domains(ctx: &ReconcileContext<'_>) -> domains::Record {
    let mut record = ctx.noted(DOMAINS).unwrap_or_default();
    let desired = domains::desired(&ctx.cluster.spec, &ctx.observed.secrets, ctx.now);
    for item in desired.iter().flat_map(Desired::items) {
        record.0.insert(item.clone(), Origin::Restored);
    }
    record
}
