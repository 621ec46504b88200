//! The leader renews the certificate that all members present to clients.

use std::sync::Arc;
use std::time::Duration;

use tracing::{info, warn};
use xmpp_base::runtime::ticks;
use xmpp_base::security::tls::authorities::shared::{self, Sealed};
use xmpp_base::system::spawn_blocking;
use xmpp_core::modules::shared_certificate::{self, Certificate, Command};

use super::Node;

impl Node {
    /// Renews it whenever it is due. Ends only on a node without the cluster's CA.
    pub(crate) async fn keep_shared_certificate(self: Arc<Self>) {
        let mut logged = None;
        while self.settings.tls.ca_dir().is_some() {
            ticks::next(CHECK_INTERVAL).await;

            let renewed = self.renew_shared_certificate().await;
            let fault = renewed.err().map(|it| format!("{it:#}"));
            if let Some(fault) = fault.as_ref().filter(|_| fault != logged) {
                warn!(%fault, "the shared certificate cannot be renewed");
            }
            logged = fault;
        }
    }

    async fn renew_shared_certificate(&self) -> anyhow::Result<()> {
        if self.leader() != Some(self.consensus.local.id) {
            return Ok(());
        }

        let present = shared_certificate::get(&self.streams.applied.router()).cloned();
        let (Some(Certificate { chain, key }), Some(dir), Some(sealing)) = (
            present,
            self.settings.tls.ca_dir(),
            self.streams.sealing.load_full(),
        ) else {
            return Ok(());
        };

        // A leader with a wrong clock must not replace the certificate of all members.
        let now = jiff::Timestamp::from_millisecond(self.streams.applied.now().cast_signed())?;
        let dir = dir.to_owned();
        let domain = self.settings.domain.clone();
        let present = Sealed { chain, key };
        let renew = move || shared::renewed(&dir, &present, &domain, &sealing, now);
        if let Some(Sealed { chain, key }) = spawn_blocking(renew).await?? {
            let next = Certificate { chain, key };
            self.consensus.configure(&Command::Put(next).into()).await?;
            info!("the shared certificate was renewed");
        }
        Ok(())
    }
}

/// A cluster that was off for months needs its renewal soon after the start.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
