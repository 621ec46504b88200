//! Backups, and disaster recovery when all disks or a majority of them are lost.
//!
//! While a node runs, its disk belongs to consensus. So [`crate::run`] ends the node, lets
//! [`Recovery::write`] change the directory, and starts the node again, all in the same process.
//!
//! Bounds: one backup and one restoration at a time. A backup is written from a clone of the state,
//! which shares queues and stanzas with it. A backup locks the state only while it is cloned, and
//! may hold as much memory as the state has until it is read.

mod backup;
mod input;
mod restored_ca;

use std::io::{self, BufRead};
use std::time::Duration;

use anyhow::Context as _;
use data_encoding::HEXLOWER;
use secrecy::ExposeSecret as _;
use tokio::time::{Instant, sleep};
use xmpp_base::runtime::managed;
use xmpp_base::security::identity::Identity;
use xmpp_base::security::sealing;
use xmpp_base::security::tls::authorities;
use xmpp_base::system;
use xmpp_core::modules::store::journal;
use xmpp_core::router::Router;
use xmpp_node_api::admin::{AdminError, ErrorCode};
use xmpp_node_api::backup::{Contents, DomainCa};
use xmpp_node_api::config::validate_cluster_id;
use xmpp_node_api::status::{DIFFERS, OUTDATED};
use xmpp_replication::consensus::recovery;

use self::input::{reading, sealing_key};
use super::Node;
use super::membership::Removed;
use crate::node::settings::Settings;
use crate::store::backup::Destination;
use crate::store::embedded::Embedded;
use crate::store::gap::Gap;

/// How long a node waits for a leader before a backup or a recovery.
const LEADER_TIMEOUT: Duration = Duration::from_secs(10);
/// Before a recovery, so many consecutive checks must find no majority. They are counted, because a
/// paused process must not pass them.
const MAJORITY_CHECKS: u32 = 20;
/// The pause after each check for a majority. Members redial twice a second.
const CHECK_PERIOD: Duration = Duration::from_millis(100);

/// The source from which the cluster of this node is recovered.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Recovery {
    /// The content of a backup, as a new cluster.
    Restored {
        contents: Box<Contents>,
        router: Box<Router>,
        /// The id of the new cluster.
        cluster: String,
    },
    /// The data of this member, which becomes the only one.
    Recovered {
        /// This member was the last leader, as far as is known.
        led: bool,
        /// Members that its log does not know.
        unknown_peers: Vec<u64>,
    },
}

impl std::fmt::Debug for Recovery {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Restored { .. } => "Restored",
            Self::Recovered { .. } => "Recovered",
        })
    }
}

impl Recovery {
    /// Changes the directory of the node, which does not run.
    pub(crate) async fn write(self, settings: &Settings) -> anyhow::Result<()> {
        let dir = &settings.dir;
        let mut identity = Identity::open(dir)?;
        let local = super::parts::local(identity.id(), settings);
        match self {
            Self::Recovered { led, unknown_peers } => {
                let epoch = u64::from_le_bytes(sealing::random()?);
                let prepare = |router: &mut Router| Gap::after_recovery(router, epoch);
                let embedded = recovery::recover(dir, &local, led, unknown_peers, prepare)
                    .await
                    .context("cannot recover the cluster from this node's data")?;
                // A store that cannot be opened stops no bridge. The node reports it when it runs.
                if let Some((cluster, trimmed)) = embedded
                    && let Err(error) =
                        Embedded::new(dir, &settings.store, local.id).accept_gap(&cluster, trimmed)
                {
                    tracing::warn!(%error, "cannot recover the store");
                }
                Ok(())
            }
            Self::Restored {
                contents,
                router,
                cluster,
            } => {
                // The snapshot comes last: without it the node is empty, and can be restored again.
                identity.set_sealing_key(&sealing_key(&contents)?)?;
                identity.set_cluster_id(&cluster)?;
                if journal(&router)
                    .settings()
                    .is_some_and(|it| it.backend.is_empty())
                {
                    Embedded::new(dir, &settings.store, local.id).adopt_restored()?;
                }
                if !managed::resource().is_empty() {
                    restored_ca::keep(dir, &sealing_key(&contents)?, contents.domain_ca.as_ref())?;
                }
                if let Some(ca) = &contents.domain_ca {
                    restore_ca(settings, ca);
                }
                recovery::restore(dir, &local, &cluster, *router, contents.applied).await
            }
        }
    }
}

impl Node {
    /// Makes this empty node a new cluster with the content of a backup, and with this `id` if
    /// there is one. Returns when the node is about to start again.
    pub(crate) async fn restore(
        &self,
        mut input: Box<dyn BufRead + Send>,
        id: Option<String>,
    ) -> Result<(), AdminError> {
        if let Some(fault) = id.as_deref().and_then(validate_cluster_id) {
            return Err(AdminError::new(ErrorCode::Invalid, format!("id: {fault}")));
        }
        // Nobody joins meanwhile.
        let _one = self.joining.lock().await;
        if !self.consensus.members().is_empty() || self.joins_through().is_some() {
            return Err(AdminError::new(
                ErrorCode::AlreadyInitialized,
                "this node has data, and a restore never overwrites data",
            )
            .with_fix(managed::either(
                "restore on an empty node; to empty this node, save its stanzas with `xmpp rescue \
                 <file>`, then run `xmpp reset`",
                "restore into a new XmppCluster with spec.restoreFrom",
            )));
        }
        let ((database, mut contents), mut input) =
            reading(move || Ok((input::first_lines(&mut *input)?, input))).await?;
        self.fits(&contents, id.as_deref())?;
        let cluster = match id.or_else(|| self.settings.cluster_id.clone()) {
            Some(id) => id,
            None => HEXLOWER.encode(
                &sealing::random::<8>()
                    .map_err(|error| AdminError::new(ErrorCode::Internal, error.to_string()))?,
            ),
        };
        let settings = &self.settings;
        let embedded = Embedded::new(&settings.dir, &settings.store, self.consensus.local.id);
        let dir = settings.dir.clone();
        let how = reading(move || {
            let destination = match database.filter(|_| contents.store.is_some()) {
                Some(it) => Destination::server(&it, &sealing_key(&contents)?, &cluster, &dir)
                    .map_err(io::Error::other)?,
                None => Destination::Embedded(embedded),
            };
            let router = input::rest(&mut input, &mut contents, &destination, &cluster);
            let router = router.inspect_err(|_| destination.abandon())?;
            Ok(Recovery::Restored {
                contents: Box::new(contents),
                router: Box::new(router),
                cluster,
            })
        })
        .await?;
        self.begin_recovery(how).await;
        Ok(())
    }

    /// Lets this member go on alone. Returns when the node is about to start again.
    pub async fn recover(&self) -> Result<(), AdminError> {
        if self.consensus.members().is_empty() {
            let text = "this node is not in a cluster, so there is nothing to recover";
            return Err(AdminError::new(ErrorCode::NotInitialized, text).with_fix(
                managed::either(
                    "to create a cluster from a backup, run `xmpp restore <file>`",
                    "to create a cluster from a backup, set spec.restoreFrom in a new XmppCluster",
                ),
            ));
        }

        // The recovery reads the files, and memory may hold the last intact copy of the state.
        self.consensus.repair_files().await.map_err(|error| {
            AdminError::new(
                ErrorCode::Internal,
                format!("cannot recover from this node's files: {error}"),
            )
            .with_fix("keep the node running, free disk space or repair the disk, and try again")
        })?;

        self.require_lost_majority().await?;
        let survivors = self.consensus.survivors().await;
        let led = survivors.led && survivors.lacks == 0;
        let unknown_peers = self.consensus.unknown_peers();
        self.begin_recovery(Recovery::Recovered { led, unknown_peers })
            .await;
        Ok(())
    }

    /// A healthy node also lacks contact with a leader for a moment: after its start, during an
    /// election, or under load.
    async fn require_lost_majority(&self) -> Result<(), AdminError> {
        let end = Instant::now() + LEADER_TIMEOUT;
        let mut failed_checks = 0;
        loop {
            if self.streams.contact.is_open() {
                let text = "the cluster has a leader and a majority, so it needs no recovery";
                return Err(
                    AdminError::new(ErrorCode::Conflict, text).with_fix(managed::either(
                        "to remove a permanently lost member, run `xmpp rescue <file>` on that \
                         member's data directory, then run `xmpp cluster remove <name>`",
                        "to replace a member whose volume is permanently lost, run `kubectl \
                         annotate pod <pod> xmppcluster.dev/replace=volume`",
                    )),
                );
            }
            // An administrator may prefer this node's state to that of a majority.
            if failed_checks == MAJORITY_CHECKS
                || matches!(self.readiness(), Err(DIFFERS | OUTDATED))
            {
                return Ok(());
            }
            if !self.consensus.reaches_majority().await {
                failed_checks += 1;
            } else if Instant::now() < end {
                failed_checks = 0;
            } else {
                let text = "a majority of the members is running, so the cluster can elect a leader without a recovery";
                return Err(AdminError::new(ErrorCode::Conflict, text).with_fix(
                    "run `xmpp doctor` to find the cause; to recover from this member anyway, stop the other members first",
                ));
            }
            sleep(CHECK_PERIOD).await;
        }
    }

    async fn begin_recovery(&self, how: Recovery) {
        self.removed.send_replace(Some(Removed::Recovery(how)));
        self.stop.cancelled().await;
    }

    /// Whether this node's configuration, and the `id` that was chosen for the new cluster, fit a
    /// backup.
    fn fits(&self, contents: &Contents, id: Option<&str>) -> Result<(), AdminError> {
        let settings = &self.settings;
        let conflict =
            |text: String, fix: &str| Err(AdminError::new(ErrorCode::Conflict, text).with_fix(fix));
        if contents.label.domain != settings.domain {
            return conflict(
                format!(
                    "the backup is for the domain {}, but this node serves {}",
                    contents.label.domain, settings.domain
                ),
                &managed::either(
                    "set this node's domain to match the backup: run `xmpp domain <domain>`",
                    "restore into an XmppCluster whose spec.domain is the domain of the backup",
                ),
            );
        }
        if let Some((id, own)) = id.zip(settings.cluster_id.as_deref())
            && id != own
        {
            return conflict(
                format!("cluster.id: this node is configured for cluster {own}, not {id}"),
                "use the configured id, or remove `cluster.id` and restart the node",
            );
        }
        if id.or(settings.cluster_id.as_deref()) == Some(&*contents.cluster) {
            return conflict(
                format!(
                    "cluster.id: a restored cluster cannot reuse the id of the previous cluster, {}",
                    contents.cluster
                ),
                "change or remove `cluster.id`, and restart the node",
            );
        }
        let own = settings
            .sealing_key
            .as_ref()
            .map(|key| HEXLOWER.encode(key.expose_secret()));
        if own.is_some_and(|own| own != contents.sealing_key.expose()) {
            return conflict(
                "cluster.sealing_key: the secrets in the backup are encrypted with another key"
                    .to_owned(),
                "remove `cluster.sealing_key` and restart the node; the backup includes its sealing key",
            );
        }
        Ok(())
    }

    /// The address through which this node joins, if it does.
    pub(super) fn joins_through(&self) -> Option<String> {
        let identity = self.identity.lock();
        identity.as_ref()?.joining().map(str::to_owned)
    }
}

/// Puts the CA of a backup in force, if the node has CAs of its own. A fault does not stop the
/// restore: `xmpp restore` warns of it.
fn restore_ca(settings: &Settings, ca: &DomainCa) {
    let Some(dir) = settings.tls.ca_dir() else {
        return;
    };
    match authorities::backup::adopt(dir, &settings.domain, ca, system::jiff_now()) {
        Ok(()) => tracing::info!("the domain CA was restored"),
        Err(error) => tracing::warn!(
            error = format!("{error:#}"),
            "the domain CA was not restored"
        ),
    }
    // The running node tries again, and logs the faults.
    let _ = settings.tls.reload();
}
