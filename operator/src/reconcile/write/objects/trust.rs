//! Keeps `ca.crt` in the Secrets of bridges and in `<cluster>-trust` in step with the members'
//! certificate. The step *apply* cannot do this in two cases: it cannot remove a key with which an
//! object was created, and it does not run while the cluster is paused.
//!
//! The Secrets of applications are never applied, so their CA and their URLs are always corrected
//! here.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use jiff::Timestamp;
use serde_json::json;

use super::retention::{application_of, bridge_of};
use crate::api::Object;
use crate::keyring::{self, Rollover};
use crate::observe::content;
use crate::reconcile::{ReconcileContext, Reconciler, Result};

impl Reconciler {
    /// *Writes.* Brings the URLs in the Secrets of applications in line with the spec and the
    /// tokens.
    pub(in crate::reconcile) async fn correct_application_urls(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<()> {
        let names = &ctx.cluster.names;
        for asked in &ctx.cluster.spec.applications {
            let Some(secret) = ctx
                .observed
                .object("Secret", &names.application(&asked.name))
            else {
                continue;
            };

            let mut data = keyring::applications::corrections(ctx.cluster, asked, &content(secret));
            for value in data.values_mut().flatten() {
                *value = STANDARD.encode(&*value);
            }
            if !data.is_empty() {
                let what = ("Secret", names.namespace.as_str(), secret.name());
                self.access
                    .patch(what, secret.uid(), json!({ "data": data }))
                    .await?;
            }
        }
        Ok(())
    }

    /// *Writes.* Replaces or removes each `ca.crt` in the cluster's namespace with which a bridge
    /// or an application would refuse the members.
    pub(in crate::reconcile) async fn correct_trust(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<()> {
        let cluster = ctx.cluster;
        let is_applied =
            keyring::trust(cluster, &ctx.observed.secrets).is_some() && !cluster.spec.paused;

        for (object, desired) in outdated(ctx) {
            if !is_applied || application_of(cluster, object).is_some() {
                self.write_trust(&cluster.names.namespace, object, desired)
                    .await?;
            }
        }
        Ok(())
    }

    /// *Writes.* Carries a replacement of the CA to the Secrets that the other steps have left out,
    /// such as that of a faulty `XmppBridge`, and records when all have the new CA.
    pub(in crate::reconcile) async fn publish_trust(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<()> {
        let cluster = ctx.cluster;
        let namespace = cluster.names.namespace.as_str();
        let Some(secret) = ctx.observed.object("Secret", &cluster.names.certificate()) else {
            return Ok(());
        };
        let data = content(secret);
        let version = &secret.meta().resource_version;
        let is_done = self.memory.of(cluster, |it| {
            version.is_some() && it.published_trust == *version
        });
        if is_done || !(cluster.spec.paused || data.contains_key(Rollover::KEY)) {
            return Ok(());
        }

        let (bindings, mut is_complete) = self.read_bindings(ctx).await;
        for (namespace, binding) in &bindings {
            let had = trust_of(binding);
            let desired = keyring::bridge_trust(cluster, &ctx.observed.secrets, had, ctx.now);
            if desired.as_deref() != had {
                is_complete &= self.write_trust(namespace, binding, desired).await.is_ok();
            }
        }
        for (object, desired) in outdated(ctx) {
            is_complete &= self.write_trust(namespace, object, desired).await.is_ok();
        }

        if let Some(state) = Rollover::read(&data).after_publishing(is_complete, Timestamp::now()) {
            // The version protects a newer state that the step *apply* may just have written.
            let patch = json!({
                "metadata": { "resourceVersion": version },
                "data": { Rollover::KEY: STANDARD.encode(state) },
            });
            let what = ("Secret", namespace, secret.name());
            self.access.patch(what, secret.uid(), patch).await?;
        }
        if is_complete {
            self.memory
                .of(cluster, |it| it.published_trust.clone_from(version));
        }
        Ok(())
    }

    async fn write_trust(
        &self,
        namespace: &str,
        object: &Object,
        ca: Option<String>,
    ) -> Result<()> {
        let value = match object.kind() {
            "Secret" => ca.map(|it| STANDARD.encode(it)),
            _ => ca,
        };
        let what = (object.kind(), namespace, object.name());
        let patch = json!({ "data": { "ca.crt": value } });
        Ok(self.access.patch(what, object.uid(), patch).await?)
    }
}

/// The objects of the cluster's namespace that need another `ca.crt`, or none.
fn outdated<'a>(ctx: &'a ReconcileContext<'_>) -> Vec<(&'a Object, Option<String>)> {
    let cluster = ctx.cluster;
    let secrets = &ctx.observed.secrets;
    let for_bridge = |had| keyring::bridge_trust(cluster, secrets, had, ctx.now);

    let map = ctx.observed.object("ConfigMap", &cluster.names.trust());
    let published = for_bridge(map.and_then(trust_of));
    let for_applications = keyring::application_trust(cluster, secrets, published.as_deref());

    let mut all = Vec::from_iter(map.map(|it| (it, published)));
    for secret in ctx
        .observed
        .objects
        .values()
        .filter(|it| it.kind() == "Secret")
    {
        let kept = || for_bridge(trust_of(secret));
        if application_of(cluster, secret).is_some() {
            all.push((secret, for_applications.clone().or_else(kept)));
        } else if bridge_of(cluster, secret).is_some() {
            all.push((secret, kept()));
        }
    }
    all.retain(|(object, desired)| trust_of(object) != desired.as_deref());
    all
}

fn trust_of(object: &Object) -> Option<&str> {
    match object.secret_data() {
        Some(data) => str::from_utf8(&data.get("ca.crt")?.0).ok(),
        None => object.text("ca.crt"),
    }
}
