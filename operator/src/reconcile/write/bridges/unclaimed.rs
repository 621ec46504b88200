//! Hands each restored secret to the `XmppBridge` of its holder, at most once: deleting the
//! Secret afterwards is a rotation.

use super::Pass;
use crate::keyring::restored::Unclaimed;
use crate::reconcile::{ReconcileContext, Reconciler, Result};
use crate::settings::bridges::holders::Holders;

/// *Pure.* The restored secret that waits for the present holder of a name.
pub(super) fn secret(ctx: &ReconcileContext<'_>, name: &str, holders: &Holders) -> Option<Vec<u8>> {
    let unclaimed = ctx.filled_secrets()?.unclaimed.remove(name)?;
    is_held(name, &unclaimed, holders).then(|| unclaimed.secret.expose().into())
}

impl Reconciler {
    /// *Writes.* Forgets the restored secrets whose holders have a Secret, or have lost the name.
    pub(super) async fn forget_claimed(
        &self,
        ctx: &ReconcileContext<'_>,
        pass: &Pass,
    ) -> Result<()> {
        let Some(mut filled) = ctx.filled_secrets() else {
            return Ok(());
        };

        let count = filled.unclaimed.len();
        filled.unclaimed.retain(|name, unclaimed| {
            let has_secret = pass.desired.get(name).is_some_and(|it| it.secret.is_some());
            !has_secret && is_held(name, unclaimed, &pass.holders)
        });

        if filled.unclaimed.len() < count {
            self.write_stage(ctx, Some(filled)).await?;
        }
        Ok(())
    }
}

/// A revocation, and each change of the holder, clears the generation.
fn is_held(name: &str, unclaimed: &Unclaimed, holders: &Holders) -> bool {
    holders.names.get(name).is_some_and(|holder| {
        holder.generation.is_some() && holder.namespace.as_ref() == Some(&unclaimed.namespace)
    })
}
