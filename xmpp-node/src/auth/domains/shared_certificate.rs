//! Decides whether clients get the shared certificate in place of the node's own.
//!
//! The shared certificate must have the same issuer and names as the node's. So it overrides
//! neither a certificate that an administrator has given to the node, nor that of a cluster which
//! was restored with another CA.

use std::sync::Arc;

use xmpp_base::security::tls::Shown;
use xmpp_base::security::tls::authorities::shared::{self, Sealed};
use xmpp_base::system;
use xmpp_core::modules::shared_certificate::{self, Certificate};
use xmpp_core::router::Router;
use xmpp_net::issue::Facts;

use super::Domains;

/// The decision for one shared chain and one certificate of the node.
#[derive(Debug)]
pub(super) struct Opened {
    chain: String,
    own: Arc<Shown>,
    usable: Option<(Arc<Shown>, Facts)>,
}

impl Domains {
    /// The shared certificate, if it replaces the node's own now.
    pub(crate) fn shared_certificate(&self, router: &Router) -> Option<Arc<Shown>> {
        let stored = shared_certificate::get(router)?;
        let own = self.own.in_force();
        let mut known = self.shared.lock();

        let is_current = |it: &Opened| it.chain == stored.chain && Arc::ptr_eq(&it.own, &own);
        if !known.as_ref().is_some_and(is_current) {
            let sealing = self.sealing.load_full()?;
            let Certificate { chain, key } = stored.clone();
            let usable = shared::open(&Sealed { chain, key }, &self.first.settings.name, &sealing)
                .inspect_err(|error| tracing::warn!(%error, "cannot use the shared certificate"))
                .ok()
                .filter(|(shown, _)| shown.key().cert.first().is_some_and(|it| own.is_like(it)))
                .map(|(shown, facts)| (Arc::new(shown), facts));
            let chain = stored.chain.clone();
            *known = Some(Opened { chain, own, usable });
        }

        let (shown, facts) = known.as_ref()?.usable.as_ref()?;
        let is_valid = (facts.not_before..facts.not_after).contains(&system::jiff_now());
        is_valid.then(|| Arc::clone(shown))
    }
}
