//! Keeps `ca.crt` in the Secrets of bridges and in `<cluster>-trust` in step with the members' certificate. The step *apply* cannot do
//! this in two cases: it cannot remove a key with which an object was created, and it does not run while the cluster is paused.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::retention::bridge_of;
use super::{ReconcileContext, Reconciler, Result};
use crate::keyring;

impl Reconciler {
    /// *Writes.* Replaces or removes each `ca.crt` with which a bridge would refuse the members.
    pub(super) async fn correct_trust(&self, ctx: &ReconcileContext<'_>) -> Result<()> {
        let (cluster, secrets) = (ctx.cluster, &ctx.observed.secrets);
        let known = keyring::trust(cluster, secrets);
        let known = known.as_deref();
        if known.is_some() && !cluster.spec.paused {
            return Ok(());
        }
        for ((kind, name), object) in &ctx.observed.objects {
            let (held, value) = if *kind == "Secret" && bridge_of(cluster, object).is_some() {
                let held = secrets.own.get(name).and_then(|data| data.get("ca.crt"));
                let value = known.map(|ca| STANDARD.encode(ca));
                (held.map(Vec::as_slice), Value::from(value))
            } else if *kind == "ConfigMap" && *name == cluster.names.trust() {
                let held = object.0["data"]["ca.crt"].as_str();
                (held.map(str::as_bytes), Value::from(known))
            } else {
                continue;
            };
            let wrong = match known {
                Some(ca) => held != Some(ca.as_bytes()),
                // A certificate of the same CA may come without `ca.crt`, and bridges then still need theirs.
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
