//! Reads the `XmppBridge`s of a cluster, and writes their Secrets.
//!
//! Nothing that goes wrong in an application's namespace fails the cluster's reconciliation.

use std::collections::{BTreeMap, BTreeSet};

use crate::api::{ApiError, Object};
use crate::build::binding::Binding;
use crate::crd::XmppBridge;
use crate::model::names::{self, MANAGER, XMPP_BRIDGE};
use crate::observe::content;
use crate::reconcile::{ReconcileContext, Reconciler};
use crate::settings::bridges::holders::{Claims, Holders, Refusal};

/// What was read in the applications' namespaces.
#[derive(Default)]
pub(super) struct Namespaces {
    pub(super) claims: Claims,
    /// The Secrets that are labelled for an `XmppBridge`, by namespace.
    secrets: BTreeMap<String, Vec<Object>>,
    /// Why an allowed namespace is not served.
    pub(super) trouble: Option<Refusal>,
}

impl Namespaces {
    /// The Secret that the operator has written for a claim.
    pub(super) fn binding(&self, claim: &XmppBridge) -> Option<&Object> {
        let found = self.secret(claim, &names::binding(claim.key().1));
        found.filter(|it| it.label("app.kubernetes.io/managed-by") == Some(MANAGER))
    }

    /// The Secret in a claim's `secretRef`.
    pub(super) fn given(&self, claim: &XmppBridge) -> Option<&Object> {
        self.secret(claim, &claim.spec.secret_ref.as_ref()?.name)
    }

    /// A Secret that a claim may use. Without the label, whoever may create an `XmppBridge` could
    /// have any Secret of the namespace sent to a cluster of their own.
    fn secret(&self, claim: &XmppBridge, name: &str) -> Option<&Object> {
        let (namespace, bridge) = claim.key();
        let mut all = self.secrets.get(namespace)?.iter();
        all.find(|it| it.name() == name && it.label(XMPP_BRIDGE) == Some(bridge))
    }
}

impl Reconciler {
    /// *Reads.* The claims to the cluster's names, with their Secrets.
    pub(super) async fn read_claims(&self, ctx: &ReconcileContext<'_>) -> Namespaces {
        let spec = &ctx.cluster.spec;
        let mut read = Namespaces::default();
        let allowed: BTreeSet<&str> = spec.bridge_namespaces().collect();
        for namespace in allowed {
            let trouble = if self.bridges.watches(namespace) {
                match self.read_namespace(ctx, namespace, &mut read).await {
                    Ok(()) => continue,
                    // The operator's Role is deleted together with the namespace.
                    Err(_) if self.access.is_namespace_gone(namespace).await => continue,
                    Err(error) => unreadable(&error),
                }
            } else {
                let what =
                    "the operator does not watch it: add it to the Helm value bridgeNamespaces";
                ("NamespaceNotWatched", what.to_owned())
            };

            let (reason, mut what) = trouble;
            if reason != KIND_MISSING {
                read.claims.unreadable.insert(namespace.to_owned());
                what += "; its bridges keep their access until you remove it from this list";
            }
            let message = format!("spec.bridgeResources.allowedNamespaces: {namespace}: {what}");
            read.trouble.get_or_insert((reason, message));
        }

        // These are only told that they are refused, so the cache is good enough.
        for claim in self.bridges.all() {
            if refers_to(ctx, &claim) && !spec.allows_bridges_of(claim.key().0) {
                read.claims.all.push(XmppBridge::clone(&claim));
            }
        }
        read
    }

    async fn read_namespace(
        &self,
        ctx: &ReconcileContext<'_>,
        namespace: &str,
        read: &mut Namespaces,
    ) -> Result<(), ApiError> {
        let mut claims = self.access.bridges(namespace).await?;
        claims.retain(|it| refers_to(ctx, it));
        if !claims.is_empty() {
            let secrets = self.access.list("Secret", namespace, XMPP_BRIDGE).await?;
            read.secrets.insert(namespace.to_owned(), secrets);
            read.claims.all.extend(claims);
        }
        Ok(())
    }

    /// *Writes.* Brings the Secret of a granted claim up to date. Returns the readings of the
    /// secret.
    pub(super) async fn write_binding(
        &self,
        ctx: &ReconcileContext<'_>,
        read: &Namespaces,
        claim: &XmppBridge,
        holders: &Holders,
    ) -> Result<Vec<String>, Refusal> {
        let found = read.binding(claim);
        let has_moved = holders
            .names
            .get(claim.key().1)
            .is_some_and(|it| it.has_moved);
        let moved = match claim.spec.secret_ref {
            Some(_) => None,
            None if has_moved && found.is_some() => None,
            None => self.moving_secret(ctx, claim.key().1, holders).await?,
        };

        let binding = Binding {
            bridge: claim,
            found,
            given: read.given(claim).map(content),
            moved,
        };

        let built = binding.build(ctx.cluster, &ctx.observed.secrets, ctx.now);
        let (secret, readings) = built.map_err(|message| ("SecretInvalid", message))?;
        self.access
            .apply(&secret, found)
            .await
            .map_err(not_written)?;
        Ok(readings)
    }
}

fn refers_to(ctx: &ReconcileContext<'_>, claim: &XmppBridge) -> bool {
    let names = &ctx.cluster.names;
    claim.cluster() == (names.namespace.as_str(), names.cluster())
        && claim.metadata.deletion_timestamp.is_none()
}

fn unreadable(error: &ApiError) -> Refusal {
    if error.is_missing() {
        let what =
            "the kind XmppBridge is not installed: upgrade the Helm release that has the CRDs";
        return (KIND_MISSING, what.to_owned());
    }

    let fix = "if the operator lacks permissions there, run `helm upgrade` to create its Role";
    ("NamespaceUnreadable", format!("{error}; {fix}"))
}

pub(super) fn not_written(error: ApiError) -> Refusal {
    let message = match error {
        ApiError::Taken { name, .. } => {
            format!(
                "Secret {name} exists and does not belong to this XmppBridge: delete or rename it"
            )
        }
        other => other.to_string(),
    };
    (NOT_WRITTEN, message)
}

/// Reason of a claim whose Secret the API server did not accept.
pub(super) const NOT_WRITTEN: &str = "SecretNotWritten";
const KIND_MISSING: &str = "KindMissing";
