//! The step *fill*: creates the missing generated Secrets with the values of a restored backup.
//!
//! It runs once, after the operator's records are imported, and before bridges and applications are
//! reconciled. The [`Stage`] is written last, so an interrupted step is repeated.

mod bridges;

use xmpp_node_api::admin::{RestoredSecrets, call};
use xmpp_node_api::status::NodeStatus;

use crate::api::Object;
use crate::keyring::applications::{self, SIGNING_SECRET};
use crate::keyring::restored::{self, Awaited, Filled, Stage};
use crate::keyring::{self, Secrets};
use crate::members::view::Pod;
use crate::model::names::{APPLICATION, BRIDGE};
use crate::model::{Plan, Step, Verdict, Waiting};
use crate::observe::content;
use crate::reconcile::write::backups::is_restored;
use crate::reconcile::{Done, ReconcileContext, Reconciler, Result};
use crate::settings::records::APPLICATIONS;

impl ReconcileContext<'_> {
    /// Whether the Secrets of bridges and applications still wait for a restore.
    pub(in crate::reconcile) fn awaits_secrets(&self) -> bool {
        restored::is_awaited(self.cluster, &self.observed.secrets)
    }

    pub(in crate::reconcile) fn filled_secrets(&self) -> Option<Filled> {
        match Stage::read(self.cluster, &self.observed.secrets)? {
            Stage::Filled(filled) => Some(filled),
            Stage::Awaited(_) => None,
        }
    }
}

impl Reconciler {
    /// *Writes.* Fills the Secrets if that is due. Returns whether the reconciliation has to begin
    /// again.
    pub(in crate::reconcile) async fn fill_secrets(
        &self,
        ctx: &ReconcileContext<'_>,
        plan: &Plan,
        done: &mut Done,
    ) -> Result<bool> {
        if ctx.cluster.spec.paused {
            return Ok(false);
        }

        // A restore that has kept its Secrets does not need the CA of the backup.
        let has_restored = matches!(plan.step, Step::Record { .. }) && ctx.view.restoring.is_some();
        if has_restored && !ctx.awaits_secrets() {
            discard_ca(ctx).await;
        }

        let Some(leader) = ctx.started_leader().filter(|it| it.ready.ok) else {
            return Ok(false);
        };
        let result = match Stage::read(ctx.cluster, &ctx.observed.secrets) {
            Some(Stage::Awaited(awaited)) => self.fill(ctx, leader, &awaited).await,
            Some(Stage::Filled(filled)) => self.finish_filling(ctx, plan, &filled).await,
            None => Ok(false),
        };

        match result {
            Err(error) if error.is_refusal() => {
                let message = format!("cannot fill the Secrets from the backup: {error}");
                done.refused
                    .get_or_insert_with(|| (error.reason().to_owned(), message));
                Ok(false)
            }
            other => other,
        }
    }

    async fn fill(
        &self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        awaited: &Awaited,
    ) -> Result<bool> {
        if !is_restored(ctx) || leader.cluster_id == awaited.former_id {
            self.write_stage(ctx, None).await?;
            return Ok(true);
        }

        // The Job has restored the backup into this member, so no other has the CA.
        let cluster = ctx.cluster;
        let first = ctx.view.pod(0).and_then(|it| it.node.as_ref());
        let Some(first) = first.filter(|it| it.ready.ok && it.cluster_id == leader.cluster_id)
        else {
            return Ok(false);
        };

        let revealed = ctx
            .request(&first.name, call::RevealRestoredSecrets {})
            .await?;
        let mut secrets = ctx.observed.secrets.clone();
        let new_ca = self.fill_ca(ctx, awaited, &revealed, &mut secrets).await?;
        let bridges = bridges::adopt(ctx, leader).await?;

        let mut missing = keyring::missing(cluster, &secrets, ctx.now)?;
        for secret in &mut missing {
            if awaited.survivors.contains(secret.name()) {
                continue;
            }
            if let Some(value) = secret.label(BRIDGE).and_then(|it| bridges.of_spec.get(it)) {
                keyring::set_key(secret, "secret", value);
            }
            fill_application(ctx, secret, &revealed);
        }
        for secret in missing {
            self.create_once(cluster, secret).await?;
        }

        // Otherwise the difference from the backup would count as a rotation, whose overlap revives
        // credentials that were replaced after the backup.
        self.write_note(ctx, APPLICATIONS, None).await?;

        let filled = Filled {
            since: ctx.now.as_second(),
            new_ca: new_ca.map(str::to_owned),
            placeholder: restored::placeholder_serial(cluster, &secrets),
            member_has_ca: revealed.domain_ca.is_some(),
            unclaimed: bridges.unclaimed,
        };
        self.write_stage(ctx, Some(filled)).await?;
        Ok(true)
    }

    /// Creates the Secret of a lost CA, and adds it to `secrets`. Otherwise it returns why the
    /// cluster needs a new CA.
    async fn fill_ca(
        &self,
        ctx: &ReconcileContext<'_>,
        awaited: &Awaited,
        revealed: &RestoredSecrets,
        secrets: &mut Secrets,
    ) -> Result<Option<&'static str>> {
        let cluster = ctx.cluster;
        let name = cluster.names.public_ca();
        // A drill has a temporary CA in place of the issuer that its manifest names.
        if ctx.resource.spec.tls_secret().is_some() || awaited.survivors.contains(&name) {
            return Ok(None);
        }

        let secret = match restored::ca_secret(cluster, revealed.domain_ca.as_ref(), ctx.now) {
            Ok(secret) => secret,
            Err(why) => return Ok(Some(why)),
        };
        if restored::awaits_ca(cluster, secrets) {
            secrets.own.insert(name, content(&secret));
            self.create_once(cluster, secret).await?;
        }
        Ok(None)
    }

    /// Removes what the step has left behind, and at last its Secret.
    async fn finish_filling(
        &self,
        ctx: &ReconcileContext<'_>,
        plan: &Plan,
        before: &Filled,
    ) -> Result<bool> {
        let mut filled = before.clone();
        filled.member_has_ca = before.member_has_ca && !discard_ca(ctx).await;

        let behind = with_placeholder(ctx, before);
        if behind.is_empty() && plan.step == Step::Rest {
            filled.placeholder = None;
        }
        if restored::placeholder_serial(ctx.cluster, &ctx.observed.secrets).is_none() {
            for pod in behind {
                let namespace = &ctx.cluster.names.namespace;
                self.access
                    .refresh_mounts(namespace, &pod.name, &pod.uid, ctx.now)
                    .await?;
            }
        }

        let is_over = ctx.now.as_second() - filled.since >= REPORTED_SECONDS
            && filled.unclaimed.is_empty()
            && !filled.member_has_ca;
        if !is_over && filled == *before {
            return Ok(false);
        }
        self.write_stage(ctx, (!is_over).then_some(filled)).await?;
        Ok(true)
    }

    /// *Writes.* Updates the Secret of this step, or deletes it.
    pub(in crate::reconcile) async fn write_stage(
        &self,
        ctx: &ReconcileContext<'_>,
        filled: Option<Filled>,
    ) -> Result<()> {
        let namespace = ctx.cluster.names.namespace.as_str();
        let name = ctx.cluster.names.restored_secrets();
        let Some(uid) = ctx.observed.object("Secret", &name).map(Object::uid) else {
            return Ok(());
        };

        match filled {
            Some(filled) => {
                let what = ("Secret", namespace, name.as_str());
                let patch = Stage::Filled(filled).patch();
                self.access.patch(what, uid, patch).await?;
            }
            None => self.access.delete("Secret", namespace, &name, uid).await?,
        }
        Ok(())
    }
}

/// *Pure.* Keeps the cluster from becoming ready before its clients can verify it.
pub(in crate::reconcile) fn hold(ctx: &ReconcileContext<'_>, plan: Plan) -> Plan {
    match waits_for(ctx) {
        Some(why) if plan.step == Step::Rest => Plan {
            step: Step::Wait(Waiting::Restore),
            why: why.into(),
            ..plan
        },
        _ => plan,
    }
}

/// *Pure.* The condition `SecretsRestored`.
pub(in crate::reconcile) fn condition(ctx: &ReconcileContext<'_>) -> Option<Verdict> {
    let (holds, reason, message) = if let Some(why) = waits_for(ctx) {
        (None, "Waiting", why)
    } else if let Some(why) = ctx.filled_secrets()?.new_ca {
        let message = format!(
            "{why}, so the cluster has a new one: give clients and bridges the CA in ConfigMap {}",
            ctx.cluster.names.trust()
        );
        (Some(false), "NewCa", message)
    } else {
        let message = "the missing generated Secrets were filled from the backup";
        (Some(true), "Restored", message.to_owned())
    };

    Some(Verdict {
        kind: "SecretsRestored",
        holds,
        reason: reason.to_owned(),
        message,
    })
}

fn waits_for(ctx: &ReconcileContext<'_>) -> Option<String> {
    if ctx.awaits_secrets() {
        return Some(format!(
            "the missing generated Secrets are created when {} is ready with the restored data",
            ctx.cluster.names.pod(0)
        ));
    }

    let pod = *with_placeholder(ctx, &ctx.filled_secrets()?).first()?;
    Some(format!("{} has yet to load its certificate", pod.name))
}

fn with_placeholder<'a>(ctx: &'a ReconcileContext<'_>, filled: &Filled) -> Vec<&'a Pod> {
    let presents = |it: &NodeStatus| filled.placeholder.as_ref() == Some(&it.certificate.serial);
    let pods = ctx.view.pods.iter();
    pods.filter(|it| it.node.as_ref().is_some_and(presents))
        .collect()
}

/// Returns whether the first member has confirmed that it no longer has the CA.
async fn discard_ca(ctx: &ReconcileContext<'_>) -> bool {
    let Some(pod) = ctx.view.pod(0).filter(|it| it.node.is_some()) else {
        return false;
    };
    ctx.request(&pod.name, call::DiscardRestoredCa {})
        .await
        .is_ok()
}

/// Gives the new Secret of an application the restored signing secret, and names the restored
/// tokens in it.
fn fill_application(ctx: &ReconcileContext<'_>, secret: &mut Object, all: &RestoredSecrets) {
    let name = secret.label(APPLICATION);
    let Some((name, held)) = name.and_then(|it| all.applications.get_key_value(it)) else {
        return;
    };
    if let Some(value) = &held.signing_secret {
        keyring::set_key(secret, SIGNING_SECRET, value);
    }

    // Older tokens were about to end in a rotation, unless an earlier restore had kept them.
    let record = ctx.noted(APPLICATIONS).unwrap_or_default();
    let ids = match record.get(name) {
        Some(entry) if entry.keeps_restored() => held.token_ids.clone(),
        _ => held.token_ids.last().cloned().into_iter().collect(),
    };
    applications::keep_tokens(secret, ids, ctx.view.record.id().unwrap_or_default());
}

/// How long the condition stays after a restore.
const REPORTED_SECONDS: i64 = 7 * 86_400;
