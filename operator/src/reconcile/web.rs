//! The step *reconcile*, for `spec.web`: sends the changes of [`crate::settings::web`] to the leader. A fault affects only the condition `WebReady`.

use kube::ResourceExt as _;
use ring::hmac;
use xmpp_node_api::admin::call;
use xmpp_node_api::status::NodeStatus;

use super::domains::{level, refusal, refused};
use super::{ReconcileContext, Reconciler, Result};
use crate::api::NewEvent;
use crate::keyring::KeyError;
use crate::model::Verdict;
use crate::model::names::SERVES_WEB;
use crate::settings::domains::Fault;
use crate::settings::web::{Entry, Record, Wanted, trim};

/// Key of the cluster's record: the [`Record`] of web accounts.
const NOTE: &str = "webAccounts";
/// The level from which a cluster replicates web accounts.
const LEVEL: u16 = 6;
/// The maximum number of changes in one reconciliation. A member needs a tenth of a second to hash a password.
const MAX_CHANGES: usize = 10;

/// The web accounts after this step.
#[derive(Default)]
pub(super) struct WebResult {
    /// The condition, if the spec enables the pages.
    pub(super) told: Option<Verdict>,
    /// An account was changed.
    pub(super) changed: bool,
}

impl Reconciler {
    /// *Writes.* Brings the web accounts in line with their Secrets.
    pub(super) async fn reconcile_web(&self, ctx: &ReconcileContext<'_>) -> Result<WebResult> {
        let spec = &ctx.cluster.spec;
        let record: Record = ctx.noted(NOTE).unwrap_or_default();
        if spec.web.is_none() && record.values().all(|it| *it == Entry::Removed) {
            return Ok(WebResult::default());
        }
        let mut wanted = Wanted::read(ctx.cluster, &ctx.observed.secrets, &hash_key(ctx)?);
        let changed = match ctx.started_leader().filter(|it| level(it) >= LEVEL) {
            Some(leader) => {
                self.set_web_accounts(ctx, leader, &mut wanted, record)
                    .await?
            }
            None => false,
        };
        let told = spec
            .web
            .as_ref()
            .map(|_| condition(ctx, wanted.faults.first(), changed));
        Ok(WebResult { told, changed })
    }

    /// *Writes.* Notes that old passwords and removed accounts may be back.
    pub(super) async fn rewind_web(&self, ctx: &ReconcileContext<'_>) -> Result<()> {
        let Some(record) = ctx.noted::<Record>(NOTE) else {
            return Ok(());
        };
        let record: Record = record.into_keys().map(|it| (it, Entry::Unknown)).collect();
        self.write_note(ctx, NOTE, Some(&record)).await
    }

    /// Returns whether an account was changed. Each account is recorded before its request, so that an interruption loses none.
    async fn set_web_accounts(
        &self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        wanted: &mut Wanted,
        mut record: Record,
    ) -> Result<bool> {
        let state = Some(format!(
            "{} {record:?} {}",
            wanted.summary(),
            leader.configuration_digest
        ));
        if self.memory.of(ctx.cluster, |it| it.reconciled_web == state) {
            return Ok(false);
        }
        let held = ctx.request(&leader.name, call::ListWebAccounts {}).await?;
        let mut changes = wanted.changes(&record, &held);
        if changes.is_empty() {
            self.memory.of(ctx.cluster, |it| it.reconciled_web = state);
            return Ok(false);
        }
        // A cluster with the maximum number of accounts rejects new ones, which must not hold back the other changes.
        changes.sort_by_key(|change| held.iter().all(|it| it.name != change.name));
        changes.truncate(MAX_CHANGES);
        let before = record.clone();
        record.extend(changes.iter().map(|it| (it.name.clone(), Entry::Unknown)));
        if record != before {
            self.write_note(ctx, NOTE, Some(&record)).await?;
        }
        let mut changed = Vec::new();
        for change in changes {
            if let Some(error) = refusal(ctx, leader, &change.request).await? {
                wanted.faults.push(refused(
                    &format!("spec.web: account {}", change.name),
                    &error,
                ));
                continue;
            }
            let verb = if change.after == Entry::Removed {
                "removed"
            } else {
                "set"
            };
            changed.push(format!("{verb} {}", change.name));
            record.insert(change.name, change.after);
        }
        if changed.is_empty() {
            return Ok(false);
        }
        trim(&mut record);
        self.write_note(ctx, NOTE, Some(&record)).await?;
        let event = NewEvent {
            warning: false,
            reason: "WebAccountsChanged".to_owned(),
            subject: String::new(),
            note: format!("web accounts now match spec.web: {}", changed.join(", ")),
        };
        self.access.publish(ctx.resource, event).await;
        Ok(true)
    }
}

/// The record is a ConfigMap, so the key of its hashes comes from a Secret: that of the internal CA, which grants full access anyway.
fn hash_key(ctx: &ReconcileContext<'_>) -> Result<hmac::Key, KeyError> {
    let name = ctx.cluster.names.internal_ca();
    let key = ctx
        .observed
        .secrets
        .own
        .get(&name)
        .and_then(|it| it.get("ca.key"));
    Ok(hmac::Key::new(
        hmac::HMAC_SHA256,
        key.ok_or(KeyError::Damaged(name))?,
    ))
}

fn condition(ctx: &ReconcileContext<'_>, fault: Option<&Fault>, changed: bool) -> Verdict {
    let is_served = ctx
        .observed
        .pods
        .iter()
        .all(|it| it.annotations().contains_key(SERVES_WEB));
    let (holds, reason, message) = match (fault, ctx.started_leader()) {
        (Some((reason, message)), _) => (Some(false), *reason, message.as_str()),
        _ if ctx.cluster.spec.web_port().is_none() => (
            Some(false),
            "Disabled",
            "spec.config.web.listen disables the web pages: remove that key",
        ),
        (_, None) => (None, "NoQuorum", "the cluster has no leader"),
        (_, Some(leader)) if level(leader) < LEVEL => (
            Some(false),
            "WaitsForLevel",
            "spec.web requires cluster level 6: upgrade all members to release 0.4.0 or later",
        ),
        _ if changed => (
            None,
            "Changing",
            "the operator is updating the web accounts",
        ),
        _ if !is_served => (
            None,
            "RestartPending",
            "each member serves the web pages after the operator has restarted its pod",
        ),
        _ => (
            Some(true),
            "Served",
            "open the web pages with `kubectl xmpp web`",
        ),
    };
    Verdict {
        kind: "WebReady",
        holds,
        reason: reason.to_owned(),
        message: message.to_owned(),
    }
}
