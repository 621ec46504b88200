//! Discards the secrets whose Secrets have the annotation [`REVOKE`].
//!
//! The bridge is removed from the cluster first, which ends its streams. Then the Secret is
//! deleted, so that the next reconciliation generates a new one and adds the bridge again.
//! The operator cannot replace the value in a `secretRef`, so such a bridge stays out until its
//! owner has.

use std::collections::BTreeMap;

use super::claims::Namespaces;
use crate::api::Object;
use crate::crd::XmppBridge;
use crate::model::names::REVOKE;
use crate::observe::{content, is_revoked};
use crate::reconcile::write::objects::retention::bridge_of;
use crate::reconcile::{ReconcileContext, Reconciler};
use crate::settings::bridges::holders::Holders;

/// By the name of a bridge: the Secrets to delete, in order, or what its owner must do.
pub(super) type Revoked<'a> = BTreeMap<String, Result<Vec<&'a Object>, String>>;

/// *Pure.* Finds the revoked secrets. After a move, two Secrets may have the same one.
pub(super) fn revoked<'a>(
    ctx: &'a ReconcileContext<'_>,
    read: &'a Namespaces,
    granted: &[&XmppBridge],
    holders: &Holders,
) -> Revoked<'a> {
    let mut revoked = Revoked::new();
    for (name, holder) in &holders.names {
        let is_shared = holder.namespace.is_none() || holder.namespace == holder.moved_to;
        let of_spec = ctx
            .observed
            .object("Secret", &ctx.cluster.names.bridge(name));
        let of_spec = of_spec.filter(|it| is_shared && bridge_of(ctx.cluster, it).is_some());
        let claim = granted.iter().find(|it| it.key().1 == name);
        let of_claim = claim.and_then(|it| read.binding(it));

        // The annotation goes last, so that an interrupted revocation continues.
        let mut secrets: Vec<&Object> = of_spec.into_iter().chain(of_claim).collect();
        secrets.sort_by_key(|it| is_revoked(it));
        let given = match claim {
            Some(claim) => given_by_claim(read, claim),
            None if holder.namespace.is_none() => given_by_spec(ctx, name),
            None => None,
        };

        if let Some(what) = given {
            revoked.insert(
                name.clone(),
                Err(format!("bridge {name} is locked out: {what}")),
            );
        } else if secrets.iter().any(|it| is_revoked(it)) {
            revoked.insert(name.clone(), Ok(secrets));
        }
    }
    revoked
}

fn given_by_spec(ctx: &ReconcileContext<'_>, name: &str) -> Option<String> {
    let listed = ctx.cluster.spec.bridges.iter().find(|it| it.name == name)?;
    let secret = &listed.secret_ref.as_ref()?.name;
    ctx.observed
        .revoked
        .contains(secret)
        .then(|| advice(secret))
}

fn given_by_claim(read: &Namespaces, claim: &XmppBridge) -> Option<String> {
    let given = read.given(claim)?;
    if is_revoked(given) {
        return Some(advice(given.name()));
    }

    let copy = read.binding(claim).filter(|it| is_revoked(it))?;
    let key = claim.spec.secret_ref.as_ref()?.key.as_deref();
    let is_same = content(given).get(key.unwrap_or("secret")) == content(copy).get("secret");
    is_same.then(|| {
        format!(
            "Secret {} still has the revoked value: change it",
            given.name()
        )
    })
}

fn advice(secret: &str) -> String {
    format!("Secret {secret} is revoked: change its value, then remove the annotation {REVOKE}")
}

impl Reconciler {
    /// *Writes.* Deletes revoked Secrets, whose values the cluster no longer accepts.
    pub(in crate::reconcile) async fn discard(&self, secrets: &[&Object]) -> Result<(), String> {
        for secret in secrets {
            let name = secret.name();
            if secret.is_terminating() {
                return Err(format!(
                    "Secret {name} is revoked, but still exists: remove its finalizers"
                ));
            }

            let namespace = secret.namespace();
            let deleted = self
                .access
                .delete("Secret", namespace, name, secret.uid())
                .await;
            deleted.map_err(|error| {
                format!(
                    "Secret {name} is revoked, but cannot be deleted ({}): delete it",
                    error.reason()
                )
            })?;
        }
        Ok(())
    }
}
