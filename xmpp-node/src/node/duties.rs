//! Tests whether this node reaches the services that a leader needs. No test changes anything at a
//! service, and each takes the same way as the real work: the same proxy, CAs and address rules.

use std::sync::Arc;

use futures::future::BoxFuture;
use xmpp_replication::consensus::handover::{LeaderDuty, Services};

use super::{Node, acme, webhooks};
use crate::ports::upload::bucket;

impl Node {
    /// Hands over whenever this node leads, and another member would do that much better.
    pub(crate) async fn run_handovers(self: Arc<Self>) {
        self.consensus.run_handovers(self.services()).await;
    }

    pub(crate) fn services(&self) -> &dyn Services {
        #[cfg(feature = "simulation")]
        if let Some(host) = crate::simulation::host() {
            return host;
        }
        self
    }

    async fn reaches_directory(&self, domain: &str) -> Option<bool> {
        let context = &self.streams;
        let served = context.domains.get(&context.applied.router(), domain)?;
        served.directory.as_ref()?.is_reachable().await
    }
}

impl Services for Node {
    fn reaches<'a>(&'a self, duty: &'a LeaderDuty) -> BoxFuture<'a, Option<bool>> {
        match duty {
            LeaderDuty::Database => Box::pin(self.streams.store.reaches_database()),
            LeaderDuty::Webhook(application) => Box::pin(webhooks::is_reachable(self, application)),
            LeaderDuty::Directory(domain) => Box::pin(self.reaches_directory(domain)),
            LeaderDuty::Acme => Box::pin(acme::reaches_ca(self)),
            LeaderDuty::AcmeCheck(name) => Box::pin(acme::passes_check(self, name)),
            LeaderDuty::Bucket => Box::pin(bucket::is_reachable(&self.streams)),
        }
    }

    fn lacks_database(&self) -> bool {
        self.streams.store.lacks_database()
    }
}
