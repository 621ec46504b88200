//! Finds the Secrets of the `XmppBridge`s that hold their names.

use crate::api::Object;
use crate::reconcile::{ReconcileContext, Reconciler};
use crate::settings::records::BRIDGES;

impl Reconciler {
    /// *Reads.* The Secrets with their namespaces, and whether these are all.
    pub(in crate::reconcile) async fn read_bindings(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> (Vec<(String, Object)>, bool) {
        let holders = ctx.noted(BRIDGES).unwrap_or_default();
        let read = self.read_claims(ctx, &holders).await;

        let bindings = read.claims.all.iter().filter_map(|claim| {
            let (namespace, name) = claim.key();
            let holder = holders.names.get(name)?.namespace.clone();
            holder
                .filter(|it| it == namespace)
                .zip(read.binding(claim).cloned())
        });
        let mut namespaces = holders
            .names
            .values()
            .filter_map(|it| it.namespace.as_ref());
        let is_complete = !namespaces.any(|it| read.claims.unreadable.contains(it));
        (bindings.collect(), is_complete)
    }
}
