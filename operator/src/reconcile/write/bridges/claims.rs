//! Reads the `XmppBridge`s of a cluster, and writes their Secrets.
//!
//! Nothing that goes wrong in an application's namespace fails the cluster's reconciliation.

use std::collections::{BTreeMap, BTreeSet};

use crate::api::{ApiError, Object};
use crate::build::binding::Binding;
use crate::crd::{XmppBridge, XmppClusterSpec};
use crate::model::Problem;
use crate::model::names::{self, MANAGER, XMPP_BRIDGE};
use crate::observe::content;
use crate::reconcile::{ReconcileContext, Reconciler};
use crate::settings::bridges::holders::{Claims, Holders};

/// What was read in the applications' namespaces.
#[derive(Default)]
pub(super) struct Namespaces {
    pub(super) claims: Claims,
    /// The Secrets that are labelled for an `XmppBridge`, by namespace.
    secrets: BTreeMap<String, Vec<Object>>,
    /// Why an allowed namespace is not served.
    pub(super) trouble: Option<Problem>,
    /// The new claims of such namespaces, as far as the cache has them.
    pub(super) unserved: Vec<(XmppBridge, Problem)>,
    /// The namespaces that are listed, or not known to be excluded by the selector.
    pub(super) allowed: BTreeSet<String>,
}

impl Namespaces {
    /// The cluster's spec as if it listed the selected namespaces too.
    pub(super) fn spec(&self, ctx: &ReconcileContext<'_>) -> XmppClusterSpec {
        let mut spec = ctx.cluster.spec.clone();
        if let Some(asked) = &mut spec.bridge_resources {
            asked.allowed_namespaces.extend(self.allowed.clone());
        }
        spec
    }

    /// The Secret that the operator has written for a claim.
    pub(super) fn binding(&self, claim: &XmppBridge) -> Option<&Object> {
        let found = self.secret(claim, &names::binding(claim.key().1));
        found.filter(|it| it.label("app.kubernetes.io/managed-by") == Some(MANAGER))
    }

    /// The Secret in a claim's `secretRef`.
    pub(super) fn given(&self, claim: &XmppBridge) -> Option<&Object> {
        self.secret(claim, &claim.spec.secret_ref.as_ref()?.name)
    }

    fn note_trouble(&mut self, spec: &XmppClusterSpec, namespace: &str, trouble: Problem) {
        let (field, end) = if spec.allows_bridges_of(namespace) {
            ("allowedNamespaces", "remove it from this list")
        } else {
            (
                "namespaceSelector",
                "assign their names to another namespace",
            )
        };

        let mut trouble = trouble.at(&format!("spec.bridgeResources.{field}: {namespace}"));
        if trouble.reason != KIND_MISSING {
            self.claims.unreadable.insert(namespace.to_owned());
            trouble = trouble.then(&format!("its bridges keep their access until you {end}"));
        }
        self.trouble.get_or_insert(trouble);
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
    pub(super) async fn read_claims(
        &self,
        ctx: &ReconcileContext<'_>,
        holders: &Holders,
    ) -> Namespaces {
        let spec = &ctx.cluster.spec;
        let mut read = Namespaces::default();
        let mut cached = self.bridges.all();
        cached.retain(|it| refers_to(ctx, it));
        let used = holders
            .names
            .iter()
            .filter(|it| it.1.unused_since.is_none());
        let actual: BTreeSet<(&str, &str)> = used
            .filter_map(|(name, it)| Some((it.namespace.as_deref()?, name.as_str())))
            .collect();

        let mut candidates: BTreeSet<&str> = spec.bridge_namespaces().collect();
        if spec.bridge_selector().is_some() {
            // The cache may be empty or behind, so it only adds to the namespaces that hold names.
            candidates.extend(actual.iter().map(|it| it.0));
            candidates.extend(cached.iter().map(|it| it.key().0));
            candidates.extend(self.bridges.0.iter().map(|it| it.0.as_str()));
            candidates.remove("*");
            if self.bridges.0.is_empty() {
                let message = "spec.bridgeResources.namespaceSelector: the operator serves no \
                               XmppBridges: set its Helm value bridgeNamespaceSelector";
                read.trouble = Some(Problem::new(NOT_WATCHED, message));
            }
        }

        let mut troubles = BTreeMap::new();
        for namespace in candidates {
            match self.read_if_allowed(ctx, namespace, &mut read).await {
                Ok(false) => continue,
                Ok(true) => {}
                Err(trouble) => {
                    read.note_trouble(spec, namespace, trouble.clone());
                    troubles.insert(namespace, trouble);
                }
            }
            read.allowed.insert(namespace.to_owned());
        }

        // Claims in namespaces that are not allowed are only told why they get no bridge, so the
        // cache is good enough.
        for claim in &cached {
            let namespace = claim.key().0;
            if !read.allowed.contains(namespace) {
                read.claims.all.push(XmppBridge::clone(claim));
            } else if let Some(trouble) = troubles.get(namespace)
                && !actual.contains(&claim.key())
            {
                let why = trouble.clone().at(&format!("namespace {namespace}"));
                read.unserved.push((XmppBridge::clone(claim), why));
            }
        }
        read
    }

    /// Returns `false` if the labels of a namespace exclude it. A deleted one just has no claims.
    async fn read_if_allowed(
        &self,
        ctx: &ReconcileContext<'_>,
        namespace: &str,
        read: &mut Namespaces,
    ) -> Result<bool, Problem> {
        let spec = &ctx.cluster.spec;
        let selector = spec.bridge_selector();
        let selector = selector.filter(|_| !spec.allows_bridges_of(namespace));
        let scope = self.bridge_scope.as_ref();
        if !self.bridges.watches(namespace) {
            let what = "the operator does not watch it: add it to the Helm value bridgeNamespaces";
            return Err(Problem::new(NOT_WATCHED, what));
        }

        if selector.is_some() || scope.is_some() {
            let labels = self.access.namespace_labels(namespace).await;
            let Some(labels) =
                labels.map_err(|error| Problem::new(UNREADABLE, error.to_string()))?
            else {
                return Ok(true);
            };
            if selector.is_some_and(|it| !it.matches(&labels)) {
                return Ok(false);
            }
            if scope.is_some_and(|it| !it.includes(namespace, &labels)) {
                let what = "the operator does not serve it: give it the labels of the Helm value \
                            bridgeNamespaceSelector";
                return Err(Problem::new(NOT_WATCHED, what));
            }
        }

        let Err(error) = self.read_namespace(ctx, namespace, read).await else {
            return Ok(true);
        };
        // The operator's Role is deleted together with the namespace.
        match self.access.namespace_labels(namespace).await {
            Ok(None) => Ok(true),
            Ok(Some(_)) | Err(_) => Err(unreadable(&error, scope.is_some())),
        }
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

    /// *Writes.* Brings the Secret of a granted claim up to date. Returns the interpretations of
    /// the secret.
    pub(super) async fn write_binding(
        &self,
        ctx: &ReconcileContext<'_>,
        read: &Namespaces,
        claim: &XmppBridge,
        holders: &Holders,
    ) -> Result<Vec<String>, Problem> {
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

        let restored = || super::unclaimed::secret(ctx, claim.key().1, holders);
        let is_lost = found.is_none() && claim.spec.secret_ref.is_none();
        let moved = moved.or_else(|| restored().filter(|_| is_lost));

        let binding = Binding {
            bridge: claim,
            found,
            given: read.given(claim).map(content),
            moved,
        };

        let built = binding.build(ctx.cluster, &ctx.observed.secrets, ctx.now);
        let (secret, interpretations) =
            built.map_err(|message| Problem::new("SecretInvalid", message))?;
        self.access
            .apply(&secret, found)
            .await
            .map_err(not_written)?;
        Ok(interpretations)
    }
}

fn refers_to(ctx: &ReconcileContext<'_>, claim: &XmppBridge) -> bool {
    let names = &ctx.cluster.names;
    claim.cluster() == (names.namespace.as_str(), names.cluster())
        && claim.metadata.deletion_timestamp.is_none()
}

fn unreadable(error: &ApiError, has_selector: bool) -> Problem {
    if error.is_missing() {
        let what =
            "the kind XmppBridge is not installed: upgrade the Helm release that has the CRDs";
        return Problem::new(KIND_MISSING, what);
    }

    let fix = if !error.is_refusal() {
        "the operator tries again"
    } else if has_selector {
        "the operator has no RoleBinding there yet: see the events of the namespace's XmppBridges"
    } else {
        "the operator's Role is missing there, as in any new or recreated namespace: run `helm \
         upgrade`, or set the Helm value bridgeNamespaceSelector, which also serves new namespaces"
    };
    Problem::new(UNREADABLE, format!("{error}; {fix}"))
}

pub(super) fn not_written(error: ApiError) -> Problem {
    let message = match error {
        ApiError::Taken { name, .. } => {
            format!(
                "Secret {name} exists and does not belong to this XmppBridge: delete or rename it"
            )
        }
        other => other.to_string(),
    };
    Problem::new(NOT_WRITTEN, message)
}

/// Reason of a claim whose Secret the API server did not accept.
pub(super) const NOT_WRITTEN: &str = "SecretNotWritten";
const NOT_WATCHED: &str = "NamespaceNotWatched";
const UNREADABLE: &str = "NamespaceUnreadable";
const KIND_MISSING: &str = "KindMissing";
