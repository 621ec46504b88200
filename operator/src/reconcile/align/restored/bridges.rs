//! Decides who gets the restored secret of each bridge.

use std::collections::BTreeMap;

use xmpp_node_api::admin::{Bridge, Secret, call};
use xmpp_node_api::status::NodeStatus;

use crate::keyring::desired_secret;
use crate::keyring::restored::Unclaimed;
use crate::reconcile::{ReconcileContext, Result};
use crate::settings::bridges::holders::Holders;
use crate::settings::records::BRIDGES;

/// The restored secrets, by the name of the bridge.
#[derive(Default)]
pub(super) struct Adopted {
    pub(super) of_spec: BTreeMap<String, Secret>,
    pub(super) unclaimed: BTreeMap<String, Unclaimed>,
}

/// *Writes.* Reads the secrets for the holders of the names, and ends those that were replaced.
pub(super) async fn adopt(ctx: &ReconcileContext<'_>, leader: &NodeStatus) -> Result<Adopted> {
    // Backups from below level 8 name no holders.
    let mut holders: Holders = ctx.noted(BRIDGES).unwrap_or_default();
    for listed in &ctx.cluster.spec.bridges {
        holders.add_of_spec(&listed.name);
    }

    let held = ctx.request(&leader.name, call::ListBridges { reveal: true });
    let mut adopted = Adopted::default();
    for bridge in held.await? {
        let name = &bridge.name;
        let Some((holder, newest)) = holders.names.get(name).zip(bridge.secrets.last()) else {
            continue;
        };
        let is_holders = holder.generation.is_some_and(|it| it <= newest.generation);
        let Some(secret) = newest.secret.as_ref().filter(|_| is_holders) else {
            continue;
        };

        let desired = desired_secret(ctx.cluster, &ctx.observed.secrets, name).unwrap_or_default();
        let is_replaced =
            holder.namespace.is_none() && desired.iter().all(|it| it != secret.expose());
        let replacement = desired.into_iter().next().filter(|_| is_replaced);
        end_old_secrets(ctx, &leader.name, &bridge, replacement).await?;

        // A secret that has moved from `spec.bridges` to a namespace is in both Secrets.
        let is_of_spec = holder.namespace.is_none() || holder.namespace == holder.moved_to;
        if is_of_spec && holder.secret_ref.is_none() {
            adopted.of_spec.insert(name.clone(), secret.clone());
        }
        if let Some(namespace) = holder.namespace.clone().filter(|_| !holder.is_moving) {
            let secret = secret.clone();
            let unclaimed = Unclaimed { namespace, secret };
            adopted.unclaimed.insert(name.clone(), unclaimed);
        }
    }
    Ok(adopted)
}

/// Leaves a bridge only its newest secret, or the replacement of that. The overlap of these
/// rotations was before the restore.
async fn end_old_secrets(
    ctx: &ReconcileContext<'_>,
    leader: &str,
    bridge: &Bridge,
    replacement: Option<String>,
) -> Result<()> {
    let Some((newest, older)) = bridge.secrets.split_last() else {
        return Ok(());
    };
    let retire = |generation| call::RetireSecret {
        name: bridge.name.clone(),
        generation,
    };

    for secret in older {
        ctx.request(leader, retire(secret.generation)).await?;
    }
    if let Some(secret) = replacement {
        let rotate = call::RotateBridge {
            name: bridge.name.clone(),
            secret: Some(Secret::new(secret)),
        };
        ctx.request(leader, rotate).await?;
        ctx.request(leader, retire(newest.generation)).await?;
    }
    Ok(())
}
