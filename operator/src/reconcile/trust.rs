//! Keeps `ca.crt` in the Secrets of bridges and in `<cluster>-trust` in step with the members'
//! certificate. The step *apply* cannot do this in two cases: it cannot remove a key with which an
//! object was created, and it does not run while the cluster is paused.
//!
//! The Secrets of applications are never applied, so their CA and their URLs are always corrected
//! here.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::retention::{application_of, bridge_of};
use super::{ReconcileContext, Reconciler, Result};
use crate::keyring;
use crate::observe::content;

impl Reconciler {
    /// *Writes.* Brings the URLs in the Secrets of applications in line with the spec and the
    /// tokens.
    pub(super) async fn correct_application_urls(&self, ctx: &ReconcileContext<'_>) -> Result<()> {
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

    /// *Writes.* Replaces or removes each `ca.crt` with which a bridge would refuse the members.
    pub(super) async fn correct_trust(&self, ctx: &ReconcileContext<'_>) -> Result<()> {
        let cluster = ctx.cluster;
        let secrets = &ctx.observed.secrets;
        let known = keyring::trust(cluster, secrets);
        let known = known.as_deref();
        let is_applied = known.is_some() && !cluster.spec.paused;

        for ((kind, name), object) in &ctx.observed.objects {
            let is_of_application = application_of(cluster, object).is_some();
            if is_applied && !is_of_application {
                continue;
            }

            let is_binding = is_of_application || bridge_of(cluster, object).is_some();
            let (held, value) = if *kind == "Secret" && is_binding {
                let held = secrets.own.get(name).and_then(|data| data.get("ca.crt"));
                let value = known.map(|ca| STANDARD.encode(ca));
                (held.map(Vec::as_slice), Value::from(value))
            } else if *kind == "ConfigMap" && *name == cluster.names.trust() {
                let held = object.text("ca.crt");
                (held.map(str::as_bytes), Value::from(known))
            } else {
                continue;
            };

            let wrong = match known {
                Some(ca) => held != Some(ca.as_bytes()),
                // A certificate of the same CA may come without `ca.crt`, and bridges then still
                // need theirs.
                None => held.is_some_and(|ca| keyring::is_other_ca(cluster, secrets, ca, ctx.now)),
            };
            if wrong {
                let what = (&**kind, cluster.names.namespace.as_str(), name.as_str());
                let patch = json!({ "data": { "ca.crt": value } });
                self.access.patch(what, object.uid(), patch).await?;
            }
        }
        Ok(())
    }
}
