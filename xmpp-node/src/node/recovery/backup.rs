//! Writes a backup of this node's state and store.

use std::io::Write;
use std::sync::Arc;

use data_encoding::HEXLOWER;
use tokio::runtime::Handle;
use tokio::time::timeout;
use xmpp_base::runtime::managed;
use xmpp_base::security::tls::authorities;
use xmpp_base::system;
use xmpp_core::modules::store::journal;
use xmpp_core::router::Level;
use xmpp_node_api::admin::{AdminError, ErrorCode, Secret};
use xmpp_node_api::backup::{Contents, DomainCa, Label};
use xmpp_node_api::status::reason;
use xmpp_node_api::version::VERSION;

use super::LEADER_TIMEOUT;
use crate::node::{Node, WriteBackup};
use crate::store::backup::Position;

impl Node {
    /// Makes a backup with everything that was accepted before this call. The result writes it, and
    /// blocks on its output. `after` asks for an incremental backup.
    pub(crate) async fn backup(&self, after: Option<String>) -> Result<WriteBackup, AdminError> {
        let unavailable = |text: &str| AdminError::new(ErrorCode::Unavailable, text);
        let one = Arc::clone(&self.backups).try_lock_owned();
        let one = one.map_err(|_| {
            unavailable("a backup is already running on this node")
                .with_fix("wait for that backup to finish")
        })?;
        if self.consensus.members().is_empty() {
            return Err(AdminError::new(
                ErrorCode::NotInitialized,
                "this node is not in a cluster yet, so there is nothing to back up",
            ));
        }
        if self.consensus.obstacle_to_commands() == Some(reason::TOO_OLD) {
            let error = unavailable(reason::TOO_OLD);
            return Err(error.with_fix("take the backup on one of the other members"));
        }
        let contact = &self.streams.contact;
        let caught_up = timeout(contact.scaled_timeout(LEADER_TIMEOUT), contact.caught_up()).await;
        caught_up.map_err(|_| {
            unavailable("this node cannot reach a leader that has a quorum").with_fix(
                managed::either(
                    "`xmpp cluster status` shows the unreachable members; if a majority is \
                     permanently lost, run `xmpp cluster recover`",
                    "`kubectl xmpp status <cluster>` shows the unreachable members; if a majority \
                     is permanently lost, run the command in the condition Degraded of XmppCluster \
                     <cluster>",
                ),
            )
        })?;
        let key = self.streams.sealing.load_full();
        let key = key.ok_or_else(|| unavailable("this node has no sealing key yet"))?;
        let store = Arc::clone(&self.streams.store);
        let incomplete = |fault: &str| {
            unavailable(&format!(
                "no member has a complete store to back up: the store {fault}"
            ))
            .with_fix(
                "check `xmpp store show` on each member, and run `xmpp doctor` for instructions",
            )
        };
        let rows = store.contents().await.map_err(|fault| incomplete(&fault))?;
        let domain_ca = self.domain_ca().await;
        let (router, applied) = {
            let router = self.streams.applied.router();
            // The state may be some entries ahead, but it is never behind.
            (router.clone(), *self.streams.applied.index().borrow())
        };
        let (increment, cursor) = match after
            .filter(|_| router.level() >= Level::INCREMENTAL_BACKUPS)
        {
            Some(after) => {
                let answer = store
                    .increment(Position::of(&router, &key), &key, &after)
                    .await;
                let (increment, cursor) = answer.ok_or_else(|| incomplete("does not answer"))?;
                (Some(increment), cursor)
            }
            None => (None, 0),
        };
        let contents = Contents {
            label: Label {
                made: system::now(),
                domain: router.domain().to_owned(),
                level: router.level().0,
                release: VERSION.to_owned(),
            },
            cluster: router.cluster().to_owned(),
            applied,
            bridges: router.bridges().count() as u64,
            users: router.lasting_users() as u64,
            waiting: router.queued(),
            // The store may have been switched on a moment ago.
            store: journal(&router)
                .settings()
                .map(|_| rows.unwrap_or_default()),
            sealing_key: Secret::new(HEXLOWER.encode(key.expose())),
            domain_ca,
            increment,
        };
        // With a store, the state is taken again after the rows.
        let router = contents.store.is_none().then_some(router);
        let runtime = Handle::current();
        Ok(Box::new(move |out: &mut dyn Write| {
            let _one = one;
            writeln!(out, "{}", serde_json::to_string(&contents)?)?;
            let router = router.map_or_else(|| store.write_backup(&runtime, cursor, out), Ok)?;
            router.write_snapshot(out)?;
            out.flush()
        }))
    }

    /// A backup without the CA is better than none, so a fault is only logged.
    async fn domain_ca(&self) -> Option<DomainCa> {
        let dir = self.settings.tls.ca_dir()?.to_owned();
        let read = system::spawn_blocking(move || authorities::backup::export(&dir))
            .await
            .ok()?;
        read.inspect_err(|error| {
            tracing::warn!(
                error = format!("{error:#}"),
                "the backup lacks the domain CA"
            )
        })
        .ok()
    }
}
