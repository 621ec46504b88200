//! Finds the secret that moves with a name from `spec.bridges` to a namespace.

use xmpp_node_api::admin::call;

use super::claims::{NOT_WRITTEN, not_written};
use crate::keyring;
use crate::model::Problem;
use crate::observe::{content, is_revoked};
use crate::reconcile::{ReconcileContext, Reconciler};
use crate::report::claims::CLUSTER_UNAVAILABLE;
use crate::settings::bridges::holders::Holders;

impl Reconciler {
    /// *Reads.* The secret that a name had in `spec.bridges`, if it is to move and still exists.
    pub(super) async fn moving_secret(
        &self,
        ctx: &ReconcileContext<'_>,
        bridge: &str,
        holders: &Holders,
    ) -> Result<Option<Vec<u8>>, Problem> {
        let Some(holder) = holders.names.get(bridge).filter(|it| it.is_moving) else {
            return Ok(None);
        };

        let names = &ctx.cluster.names;
        let given = holder.secret_ref.as_ref();
        let data = match given {
            None => ctx.observed.secrets.own.get(&names.bridge(bridge)).cloned(),
            Some(given) => {
                let found = self
                    .access
                    .find("Secret", &names.namespace, &given.name)
                    .await;
                found
                    .map_err(not_written)?
                    .filter(|it| !is_revoked(it))
                    .as_ref()
                    .map(content)
            }
        };

        let mut data = data.unwrap_or_default();
        let key = given.and_then(|it| it.key.as_deref()).unwrap_or("secret");
        let Ok(interpretations) = keyring::interpretations("", &data, key) else {
            return Ok(None);
        };

        // A removed bridge counts too, because a revert brings it back.
        let mut others = holders.names.iter().filter(|it| it.0 != bridge);
        let has_same_ref = given.is_some() && others.any(|it| it.1.secret_ref.as_ref() == given);
        if has_same_ref || opens_another(ctx, bridge, &interpretations).await? {
            let message = format!(
                "the secret of {bridge} cannot move here, because another bridge has it too: set \
                 secretRef, or ask the cluster's owner to give {bridge} a secret of its own in \
                 spec.bridges"
            );
            return Err(Problem::new("SecretShared", message));
        }
        Ok(data.remove(key))
    }
}

/// *Reads.* Whether the cluster accepts one of these secrets from another bridge.
async fn opens_another(
    ctx: &ReconcileContext<'_>,
    bridge: &str,
    interpretations: &[String],
) -> Result<bool, Problem> {
    let Some(leader) = ctx.started_leader().filter(|it| it.ready.ok) else {
        let message = "the secret moves when the cluster has a ready leader";
        return Err(Problem::new(CLUSTER_UNAVAILABLE, message));
    };

    let actual = ctx
        .request(&leader.name, call::ListBridges { reveal: true })
        .await;
    let actual = actual.map_err(|error| Problem::new(NOT_WRITTEN, error.to_string()))?;
    let others = actual.iter().filter(|it| it.name != bridge);
    let mut secrets = others
        .flat_map(|it| &it.secrets)
        .filter_map(|it| it.secret.as_ref());
    Ok(secrets.any(|secret| interpretations.iter().any(|it| it == secret.expose())))
}
