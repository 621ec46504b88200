//! How a node becomes a member of a cluster, and finds out whether it still is one.
//!
//! A joining node stores the address of the member that it asked until it is a voter or is
//! rejected, so it continues after a restart or a failed attempt. A node that an administrator
//! added as a learner has no such address, and stays a learner.
//!
//! A starting node participates only after a majority has confirmed its id, and an id is never used
//! in another cluster. A removed node deletes its log and becomes a new, empty node. If it was
//! removed while offline, it asks its seeds to readmit it; otherwise it waits to be told.

mod joining;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use secrecy::ExposeSecret as _;
use tokio::time::sleep;
use tracing::warn;
use xmpp_base::runtime::ticks;
use xmpp_base::security::identity::{self, Identity};
use xmpp_base::security::sealing::SealingKey;
use xmpp_node_api::status::StoreStatus;
use xmpp_observability::events::Event;
use xmpp_replication::consensus::membership_check::MembershipState;
use xmpp_replication::consensus::{ConsensusError, rescue};

use super::Node;
use super::parts::differing_limits;
use super::recovery::Recovery;
use crate::node::settings::Settings;

/// How often a node without a cluster asks its seeds.
const JOIN_PERIOD: Duration = Duration::from_millis(500);
/// How many refusals in a row end the attempts of a node without seeds.
const MAX_REFUSALS: u32 = 10;
/// How often a member asks at its start whether it still is one, until a quorum answers.
const CHECK_PERIOD: Duration = Duration::from_millis(50);
/// How often a member asks again later.
const STAYING_PERIOD: Duration = Duration::from_millis(500);
/// How often in a row the others must have a leader before a member with an outdated memory gives
/// up what it has.
const MIN_REPLACED_CHECKS: u32 = 3;
/// How often a member without a leader looks for others elsewhere.
const LOOKING_PERIOD: Duration = Duration::from_secs(2);

/// Why a node starts again within its process. Most often its id is no member of the cluster any
/// more.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Removed {
    /// While it was away, for example because another node replaced it.
    Away,
    /// While it ran, so an administrator has removed it on purpose.
    Running,
    /// The node was not removed, but its memory is outdated. It joins again as a new member.
    Outdated {
        /// Through the member at this address.
        through: String,
        /// Whether the cluster was recovered without it.
        left_behind: bool,
    },
    /// The node's cluster begins anew with this node alone.
    Recovery(Recovery),
}

impl Removed {
    /// Prepares the next start of the node. `seeded` says whether it asks its seeds to take it in.
    pub(crate) async fn conclude(self, seeded: bool, settings: &Settings) -> anyhow::Result<()> {
        match self {
            Self::Away | Self::Running => warn!(
                seeded,
                "this node was removed from its cluster, and its state was deleted"
            ),
            Self::Outdated { through, .. } => {
                Identity::open(&settings.dir)?.set_joining(Some(&through))?;
                warn!(through, "discarded the outdated data; rejoining");
            }
            Self::Recovery(how) => {
                warn!(
                    ?how,
                    "restarting the cluster with this node as its only member"
                );
                how.write(settings).await?;
            }
        }
        Ok(())
    }
}

impl Node {
    /// Becomes a member, or finds out whether it still is one, and stays one until it is removed.
    pub(crate) async fn maintain_membership(self: Arc<Self>) {
        if self.consensus.members().is_empty() {
            self.consensus.follow_anyone();
            // This node may have been admitted, and restarted before it knew the other members.
            self.go_on_joining().await;
            if self.seeded {
                self.join_a_seed().await;
            }
        } else if let Some(removed) = self.still_belongs().await {
            self.removed.send_replace(Some(removed));
            return;
        } else {
            self.go_on_joining().await;
        }
        let removed = tokio::select! {
            removed = self.stay() => removed,
            never = self.finish_joining() => match never {},
        };
        self.removed.send_replace(Some(removed));
    }

    /// Returns when a quorum has confirmed this node, or the reason why it is no member any more.
    async fn still_belongs(&self) -> Option<Removed> {
        let mut replaced = 0;
        loop {
            match self.consensus.check_membership().await {
                MembershipState::Member => {
                    self.remember();
                    return None;
                }
                MembershipState::Removed => return Some(Removed::Away),
                MembershipState::Unknown if self.consensus.divergence().is_some() => {
                    ticks::next(STAYING_PERIOD).await;
                }
                MembershipState::Unknown => sleep(CHECK_PERIOD).await,
                MembershipState::Outdated {
                    why,
                    through,
                    left_behind,
                } => {
                    if let Some(removed) = self.forget(why, through, left_behind, &mut replaced) {
                        return Some(removed);
                    }
                    sleep(STAYING_PERIOD).await;
                }
            }
        }
    }

    /// Asks the other members again and again, and returns why this node is no member any more. A
    /// quorum must say twice that it was removed. A node that hears its leader, and finds
    /// itself among the members, was not.
    async fn stay(&self) -> Removed {
        let mut denied = 0;
        let mut replaced = 0;
        loop {
            ticks::next(STAYING_PERIOD).await;
            let members = self.consensus.members();
            if members.is_empty() {
                continue;
            }
            let own = |(id, _): &(u64, _)| *id == self.consensus.local.id;
            let sure = self.streams.contact.is_open() && members.iter().any(own);
            match self.consensus.check_membership().await {
                MembershipState::Removed if !sure => denied += 1,
                MembershipState::Outdated {
                    why,
                    through,
                    left_behind,
                } => {
                    if let Some(removed) = self.forget(why, through, left_behind, &mut replaced) {
                        return removed;
                    }
                }
                MembershipState::Member => {
                    denied = 0;
                    replaced = 0;
                    self.remember();
                }
                MembershipState::Removed | MembershipState::Unknown => denied = 0,
            }
            if denied >= 2 {
                return Removed::Running;
            }
        }
    }

    /// This node takes part, as nobody remembers more of it than itself.
    fn remember(&self) {
        self.outdated.store(false, Ordering::Release);
        self.consensus.confirm_member();
    }

    /// The memory of this node is outdated, so it takes no part. It becomes a new member as soon as
    /// the others have had a leader without it for some time. Until then it may have the best
    /// copy that is left.
    fn forget(
        &self,
        why: String,
        through: Option<String>,
        left_behind: bool,
        replaced: &mut u32,
    ) -> Option<Removed> {
        self.consensus.suspend();
        if !self.outdated.swap(true, Ordering::AcqRel) {
            Event::Outdated { why }.tell();
        }
        *replaced = if through.is_some() { *replaced + 1 } else { 0 };
        let through = through.filter(|_| *replaced >= MIN_REPLACED_CHECKS)?;
        Some(Removed::Outdated {
            through,
            left_behind,
        })
    }

    /// Saves the stanzas that wait at this node, which has stopped and is about to delete its data.
    /// A node that was removed while it ran had the same ones as the others, unless its state
    /// differed.
    pub(crate) fn rescue(&self, how: &Removed) -> anyhow::Result<()> {
        let differs = self.consensus.divergence().is_some();
        if matches!(how, Removed::Recovery(_)) || (*how == Removed::Running && !differs) {
            return Ok(());
        }
        match rescue::keep(&self.settings.dir, self.consensus.local.id) {
            Err(error) if differs => anyhow::bail!(
                "this node was removed from the cluster, but its queued stanzas could not be saved: {error}. It keeps its data, which may hold the only copy; fix the error and restart the node"
            ),
            Err(error) => warn!(%error, "cannot save the stanzas queued on this node"),
            Ok(_) => {}
        }
        Ok(())
    }

    /// Deletes the data of a node that has stopped. `members` are the stores of the others.
    pub(crate) async fn bury(&self, how: &Removed, members: &[StoreStatus]) -> anyhow::Result<()> {
        let Some(identity) = self.identity.lock().take() else {
            return Ok(());
        };
        // The numbers of an abandoned history's records mean something else in the cluster.
        let is_abandoned = match how {
            // The directory belongs to whoever changes it next.
            Removed::Recovery(_) => return Ok(()),
            Removed::Outdated { left_behind, .. } => *left_behind,
            Removed::Away | Removed::Running => self.consensus.divergence().is_some(),
        };

        let cluster = identity.cluster_id().unwrap_or_default().to_owned();
        if !is_abandoned && self.streams.store.has_more_than(members, cluster).await {
            let kept = identity.keep_store()?;
            warn!(path = %kept.display(), "keeping the store, which has records that no member has");
        }
        Ok(identity.bury()?)
    }

    pub(super) fn kept_stores(&self) -> Vec<String> {
        let all = identity::kept_stores(&self.settings.dir);
        all.iter().map(|it| it.display().to_string()).collect()
    }

    /// Warns, once the replicated state is there, of limits in the configuration file that differ
    /// from the cluster's, which apply.
    pub(crate) async fn compare(self: Arc<Self>) {
        let applied = &self.streams.applied;
        let mut index = applied.index();
        // The sender lives as long as this does.
        let _ = index
            .wait_for(|_| !applied.router().cluster().is_empty())
            .await;
        let ruling = applied.router().limits();
        let mut differing = differing_limits(&self.settings.limits, ruling);
        differing.retain(|it| !self.settings.size.leaves_to_size(it.0));
        for (key, file, cluster) in differing {
            warn!(
                key,
                file,
                cluster,
                "this limit in the configuration file has no effect, because the cluster has another value; run `xmpp cluster limits` to change the cluster's value"
            );
        }
    }

    /// This node belongs to a cluster from now on, for life.
    pub(crate) fn belong_to(
        &self,
        cluster_id: &str,
        key: SealingKey,
    ) -> Result<(), ConsensusError> {
        let mut guard = self.identity.lock();
        let Some(identity) = guard.as_mut() else {
            return Err(ConsensusError::Timeout);
        };
        let expected = self
            .settings
            .cluster_id
            .as_deref()
            .or_else(|| identity.cluster_id());
        if expected.is_some_and(|expected| expected != cluster_id) {
            return Err(ConsensusError::JoinRefused(format!(
                "the member belongs to cluster {cluster_id}, not to the expected cluster"
            )));
        }
        identity
            .set_sealing_key(&key)
            .and_then(|()| identity.set_cluster_id(cluster_id))
            .map_err(|error| ConsensusError::Raft(error.to_string()))?;
        self.streams.sealing.store(Some(Arc::new(key)));
        self.peers.set_cluster_id(cluster_id);
        Ok(())
    }
}

/// Compares the volume with the settings: the cluster's id and the node's name must be those of
/// earlier starts. Keeps the name, and the sealing key if there is one.
pub(crate) fn adopt(settings: &Settings, identity: &mut Identity) -> anyhow::Result<()> {
    if let (Some(expected), Some(found)) = (settings.cluster_id.as_deref(), identity.cluster_id()) {
        anyhow::ensure!(
            expected == found,
            "cluster.id: the volume in {} belongs to cluster {found}, not {expected}",
            settings.dir.display()
        );
    }
    if let (Some(cluster), Some(known)) = (identity.cluster_id(), identity.name()) {
        // The other members expect this name, and would refuse another one.
        anyhow::ensure!(
            known == settings.name,
            "node.name: the node in {} is member {known} of cluster {cluster} and cannot be renamed to {}",
            settings.dir.display(),
            settings.name
        );
    }
    identity.set_name(&settings.name)?;
    if let Some(key) = &settings.sealing_key {
        identity.set_sealing_key(&SealingKey::new(key.expose_secret())?)?;
    }
    Ok(())
}
