//! The step *reconcile*, for third-party controllers: an Ingress or HTTPRoute for browsers, a
//! Certificate of cert-manager, and the records of ExternalDNS.
//!
//! Their CRDs may be missing, and a rejected object affects nothing else, so neither ends the
//! reconciliation.

use super::route;
use crate::api::{ApiError, Object};
use crate::build::{Integration, integrations};
use crate::keyring;
use crate::model::cluster::Cluster;
use crate::model::names::MANAGER;
use crate::model::{Record, Verdict};
use crate::reconcile::{ReconcileContext, Reconciler, Result};

/// The third-party objects after this step.
#[derive(Default)]
pub(in crate::reconcile) struct IntegrationsResult {
    /// Why an object is refused: a reason in one word, and a message with field and remedy.
    pub(in crate::reconcile) refused: Option<(String, String)>,
    /// What cert-manager says about a certificate that is not issued yet.
    pub(in crate::reconcile) certificate: Option<String>,
    /// What controllers say about the route or the Ingress, if the spec asks for one.
    pub(in crate::reconcile) route: Option<Verdict>,
}

impl Reconciler {
    /// *Writes.* Brings the third-party objects in line with the spec.
    pub(in crate::reconcile) async fn reconcile_integrations(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<IntegrationsResult> {
        let cluster = ctx.cluster;
        let trusted = keyring::trust(cluster, &ctx.observed.secrets).is_some();
        let mut result = IntegrationsResult::default();

        // An unwanted object that is known to be absent needs no further request.
        let known_absent = self.memory.of(cluster, |memory| {
            std::mem::take(&mut memory.absent_integrations)
        });
        let mut absent = known_absent.clone();

        let mut found_ingress = None;
        let mut found_route = None;
        let mut found_policy = None;
        for one in integrations(cluster, trusted, &ctx.observed.outside(cluster)) {
            let Some(field) = one.field.filter(|_| !cluster.withholds(one.kind)) else {
                if !known_absent.contains(one.kind) {
                    self.remove(cluster, &one).await?;
                }
                absent.insert(one.kind);
                continue;
            };
            absent.remove(one.kind);

            // Volumes without a record may be a copy. Members need their certificate to tell.
            let may_be_copy = ctx.view.record == Record::Lost || ctx.may_be_drill();
            if may_be_copy && one.kind != "Certificate" {
                continue;
            }
            match self.put(cluster, &one).await {
                Ok(found) if one.kind == "Certificate" => {
                    result.certificate = found.as_ref().and_then(pending_reason);
                }
                Ok(found) if one.kind == "Ingress" => found_ingress = found,
                Ok(found) if one.kind == "HTTPRoute" => found_route = found,
                Ok(found) if one.kind == "BackendTLSPolicy" => found_policy = found,
                Ok(_) => {}
                Err(refused) => {
                    let (reason, what) = refusal(&one, refused)?;
                    let message = format!("{field}: {what}");
                    result.refused.get_or_insert((reason, message));
                }
            }
        }
        self.memory
            .of(cluster, |memory| memory.absent_integrations = absent);

        let asked = cluster
            .spec
            .web_socket()
            .and_then(|it| it.http_route.as_ref())
            .filter(|_| !cluster.withholds("HTTPRoute"));
        result.route = asked.map(|_| route::condition(found_route.as_ref(), found_policy.as_ref()));
        if result.route.is_none() {
            result.route = self.judge_ingress(cluster, found_ingress.as_ref()).await?;
        }
        Ok(result)
    }

    /// Only an Ingress with its own certificate is judged: trial clusters get one by default, and
    /// often have no controller.
    async fn judge_ingress(
        &self,
        cluster: &Cluster,
        ingress: Option<&Object>,
    ) -> Result<Option<Verdict>, ApiError> {
        let asked = cluster.spec.web_socket().and_then(|it| it.ingress.as_ref());
        let name = asked.and_then(|it| it.tls_secret_name.as_deref());
        let Some(name) = name.filter(|_| !cluster.withholds("Ingress")) else {
            return Ok(None);
        };

        let namespace = &cluster.names.namespace;
        let secret = self.access.find("Secret", namespace, name).await?;
        Ok(Some(route::of_ingress(ingress, name, secret.is_some())))
    }

    /// Applies an object, and returns it as it was before.
    pub(super) async fn put(
        &self,
        cluster: &Cluster,
        one: &Integration,
    ) -> Result<Option<Object>, ApiError> {
        let namespace = &cluster.names.namespace;
        let found = self.access.find(one.kind, namespace, &one.name).await?;
        if found.as_ref().is_some_and(|found| !is_ours(cluster, found)) {
            return Err(ApiError::Taken {
                kind: one.kind.to_owned(),
                name: one.name.clone(),
            });
        }

        if let Some(object) = &one.object
            && !found
                .as_ref()
                .is_some_and(|found| crate::api::is_applied(object, found))
        {
            self.write_object(cluster, object, found.as_ref()).await?;
        }
        Ok(found)
    }

    /// Deletes an object that the spec no longer asks for. If its kind or the right to it is
    /// missing, there is none.
    pub(super) async fn remove(
        &self,
        cluster: &Cluster,
        one: &Integration,
    ) -> Result<(), ApiError> {
        let namespace = &cluster.names.namespace;
        match self.access.find(one.kind, namespace, &one.name).await {
            Ok(Some(found)) if is_ours(cluster, &found) => {
                self.forget_writes(cluster, &found);
                self.access
                    .delete(one.kind, namespace, &one.name, found.uid())
                    .await
            }
            Ok(_) => Ok(()),
            Err(error) if error.is_refusal() => Ok(()),
            Err(error) => Err(error),
        }
    }
}

/// Whether the operator made the object for this cluster.
fn is_ours(cluster: &Cluster, object: &Object) -> bool {
    object.label("app.kubernetes.io/managed-by") == Some(MANAGER)
        && object.label("app.kubernetes.io/instance") == Some(cluster.names.cluster())
}

/// The refusal in an error. Any other error ends the reconciliation.
fn refusal(one: &Integration, error: ApiError) -> Result<(String, String), ApiError> {
    if error.is_missing() {
        let of = match one.kind {
            "Certificate" => "cert-manager",
            "DNSEndpoint" => "ExternalDNS with its CRD, and enable its `crd` source",
            _ => "the Gateway API 1.4 or later, and a Gateway",
        };
        let what = format!(
            "the resource kind {} is not available in this Kubernetes cluster: install {of}",
            one.kind
        );
        return Ok(("KindMissing".to_owned(), what));
    }
    if error.is_refusal() {
        Ok((error.reason().to_owned(), error.to_string()))
    } else {
        Err(error)
    }
}

/// What cert-manager says about a certificate that is not ready.
fn pending_reason(certificate: &Object) -> Option<String> {
    let conditions = certificate.dynamic().data["status"]["conditions"].as_array()?;
    let mut waiting = conditions.iter().filter(|one| one["status"] != "True");
    let ready = waiting.find(|one| one["type"] == "Ready")?;
    let message = ready["message"].as_str().filter(|text| !text.is_empty())?;
    Some(message.chars().take(500).collect())
}
