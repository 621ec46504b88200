//! The periodic work for directories: the leader compares LDAP with the users, and each node tries
//! a directory again that has failed.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::sleep;
use tracing::warn;
use xmpp_base::system;
use xmpp_node_api::admin::DirectoryFault;
use xmpp_node_api::status::NodeRole;
use xmpp_replication::consensus::Consensus;
use xmpp_replication::consensus::handover::LeaderDuty;
use xmpp_replication::steps;

use super::comparison::{SuspectListing, compare};
use super::ldap::Ldap;
use super::users::Users;
use super::{Directory, Kind};

/// The longest time until a call that has failed is repeated.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(30);

impl Directory {
    pub(crate) async fn sync(&self, users: Users<'_>, consensus: &Consensus) {
        tokio::join!(self.retry(), self.compare_as_leader(users, consensus));
    }

    /// Whether this node reaches a server; `None` if the directory is not synchronised.
    pub(crate) async fn is_reachable(&self) -> Option<bool> {
        match &self.kind {
            Kind::Ldap(ldap) if !ldap.period().is_zero() => Some(ldap.is_reachable().await),
            Kind::Ldap(_) | Kind::Oidc(_) | Kind::Hook(_) => None,
        }
    }

    /// Otherwise a node without log-ins would report a fault that is long over.
    async fn retry(&self) {
        if let Kind::Oidc(oidc) = &self.kind {
            return self.refresh_keys(oidc).await;
        }
        loop {
            sleep(MAX_RETRY_DELAY).await;
            if self.fault.lock().is_some() {
                self.try_out_in_use().await;
            }
        }
    }

    async fn compare_as_leader(&self, users: Users<'_>, consensus: &Consensus) {
        let Kind::Ldap(ldap) = &self.kind else { return };
        let mut leadership = consensus.leadership();
        while !ldap.period().is_zero()
            && leadership
                .wait_for(|it| it.role == NodeRole::Leader)
                .await
                .is_ok()
        {
            tokio::select! {
                () = self.keep_comparing(ldap, &users, consensus) => {}
                () = async { drop(leadership.wait_for(|it| it.role != NodeRole::Leader).await) } => {}
            }
            let mut status = self.status.lock();
            status.fault = None;
            status.compared = None;
            status.skipped = Vec::new();
        }
    }

    async fn keep_comparing(&self, ldap: &Ldap, users: &Users<'_>, consensus: &Consensus) {
        let suspect_listing = Mutex::default();
        loop {
            let comparison =
                ldap.at_any_server(|session| compare(self, session, users, &suspect_listing));
            let outcome = steps::fenced(users.applied, comparison).await;
            let pause = if outcome.is_ok() {
                *suspect_listing.lock() = SuspectListing::default();
                ldap.period()
            } else {
                ldap.period().min(MAX_RETRY_DELAY)
            };
            consensus.note_duty(LeaderDuty::Directory(self.domain.clone()), outcome.is_err());
            self.compared(outcome);
            sleep(pause).await;
        }
    }

    fn compared(&self, outcome: Result<Vec<String>, DirectoryFault>) {
        let mut status = self.status.lock();
        match outcome {
            Ok(skipped) => {
                status.fault = None;
                status.compared = Some(system::now());
                status.skipped = skipped;
            }
            Err(fault) => {
                if status.fault.is_none() {
                    warn!(domain = self.domain, %fault, fix = fault.fix, "cannot compare the directory with the users");
                }
                status.fault = Some(fault);
            }
        }
    }
}
