//! Reports on the claims while the record of holders has yet to be read from the data.

use super::claims::Namespaces;
use super::{BridgesResult, Pass};
use crate::model::Problem;
use crate::reconcile::{ReconcileContext, Reconciler};
use crate::report::claims::CLUSTER_UNAVAILABLE;
use crate::settings::bridges::holders::Decision;

impl Reconciler {
    /// *Writes* only statuses. No name is granted or released.
    pub(super) async fn postpone_claims(
        &self,
        ctx: &ReconcileContext<'_>,
        read: &Namespaces,
    ) -> BridgesResult {
        let pass = Pass::new(ctx);
        let mut decision = Decision::default();
        for claim in &read.claims.all {
            let (namespace, name) = claim.key();
            let holder = pass.holders.names.get(name);
            if holder.is_some_and(|it| it.namespace.as_deref() == Some(namespace)) {
                decision.granted.push(claim);
            } else {
                let message = "the cluster's data records who holds this name, and is not \
                               available yet: see the XmppCluster's status";
                let why = Problem::new(CLUSTER_UNAVAILABLE, message);
                decision.refused.push((claim, why));
            }
        }

        let mut claims = self.report_claims(ctx, read, &decision, &pass).await;
        claims.refused.clear();
        BridgesResult {
            claims,
            ..BridgesResult::default()
        }
    }
}
