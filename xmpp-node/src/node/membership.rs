//! How a node becomes a member of a cluster, and finds out whether it still is one.
//!
//! A joining node stores the address of the member that it asked until it is a voter or is rejected, so it continues after a
//! restart or a failed attempt. A node that an administrator added as a learner has no such address, and stays a learner.

use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use secrecy::ExposeSecret as _;
use tokio::time::sleep;
use tracing::{debug, info, warn};
use xmpp_node_api::admin::KnownBridge;

use super::Node;
use super::parts::differing_limits;
use super::recovery::Recovery;
use crate::node::settings::Settings;
use crate::observability::events::Event;
use crate::replication::consensus::membership_check::MembershipState;
use crate::replication::consensus::{ConsensusError, rescue};
use crate::runtime::managed;
use crate::runtime::ticks;
use crate::security::identity::Identity;
use crate::security::sealing::SealingKey;

/// How often a node without a cluster asks its seeds.
const JOIN_PERIOD: Duration = Duration::from_millis(500);
/// How many refusals in a row end the attempts of a node without seeds.
const REFUSALS: u32 = 10;
/// How often a member asks at its start whether it still is one, until a quorum answers.
const CHECK_PERIOD: Duration = Duration::from_millis(50);
/// How often a member asks again later.
const STAYING_PERIOD: Duration = Duration::from_millis(500);
/// How often in a row the others must have a leader before a member with an outdated memory gives up what it has.
const REPLACED: u32 = 3;
/// How often a member without a leader looks for others elsewhere.
const LOOKING_PERIOD: Duration = Duration::from_secs(2);

/// Why a node starts again within its process. Most often its id is no member of the cluster any more.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Removed {
    /// While it was away, for example because another node replaced it.
    Away,
    /// While it ran, so an administrator has removed it on purpose.
    Running,
    /// It was not removed, but its memory is outdated. It joins again as a new member.
    Outdated {
        /// Through the member at this address.
        through: String,
    },
    /// Its cluster begins anew with this node alone.
    Recovery(Recovery),
}

impl Removed {
    /// Prepares the next start of the node. `seeded` says whether it asks its seeds to take it in.
    pub(crate) async fn conclude(self, seeded: bool, settings: &Settings) -> anyhow::Result<()> {
        match self {
            Self::Away | Self::Running => warn!(
                seeded,
                "this node was removed from its cluster, and its data was deleted"
            ),
            Self::Outdated { through } => {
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
    pub(crate) async fn belong(self: Arc<Self>) {
        if self.consensus.members().is_empty() {
            self.consensus.follow_anyone();
            // It may have been admitted, and restarted before it knew the other members.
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
                MembershipState::Outdated { why, through } => {
                    if let Some(removed) = self.forget(why, through, &mut replaced) {
                        return Some(removed);
                    }
                    sleep(STAYING_PERIOD).await;
                }
            }
        }
    }

    /// Asks the other members again and again, and returns why this node is no member any more. A quorum must say twice
    /// that it was removed. A node that hears its leader, and finds itself among the members, was not.
    async fn stay(&self) -> Removed {
        let (mut denied, mut replaced) = (0, 0);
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
                MembershipState::Outdated { why, through } => {
                    if let Some(removed) = self.forget(why, through, &mut replaced) {
                        return removed;
                    }
                }
                MembershipState::Member => {
                    (denied, replaced) = (0, 0);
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

    /// The memory of this node is outdated, so it takes no part. It becomes a new member as soon as the others have had a
    /// leader without it for some time. Until then it may have the best copy that is left.
    fn forget(&self, why: String, through: Option<String>, replaced: &mut u32) -> Option<Removed> {
        self.consensus.suspend();
        if !self.outdated.swap(true, Ordering::AcqRel) {
            Event::Outdated { why }.tell();
        }
        *replaced = if through.is_some() { *replaced + 1 } else { 0 };
        let through = through.filter(|_| *replaced >= REPLACED)?;
        Some(Removed::Outdated { through })
    }

    /// Saves the stanzas that wait at this node, which has stopped and is about to delete its data. A node that was removed
    /// while it ran had the same ones as the others, unless its state differed.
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

    /// Looks for members elsewhere as long as this node has no leader: all of them may have moved.
    pub(crate) async fn look_for_members(self: Arc<Self>) {
        loop {
            sleep(LOOKING_PERIOD).await;
            if self.consensus.members().is_empty() || self.streams.contact.is_open() {
                continue;
            }
            let own = &self.settings.advertise;
            let seeds = self.settings.seeds.iter().filter(|seed| *seed != own);
            let mut addresses = self.consensus.other_addresses();
            addresses.extend(seeds.map(ToString::to_string));
            for address in addresses {
                if let Err(error) = self.consensus.reach(&address).await {
                    debug!(address, %error, "no member at this address");
                }
            }
        }
    }

    /// Joins through the first seed that takes this node in.
    async fn join_a_seed(&self) {
        let own = &self.settings.advertise;
        let seeds = self.settings.seeds.iter().filter(|seed| *seed != own);
        self.join_one_of(seeds.map(ToString::to_string).collect())
            .await;
    }

    /// Goes on joining whenever a request to join has failed after the node was admitted, for example at a change of leader.
    async fn finish_joining(&self) -> Infallible {
        loop {
            ticks::next(STAYING_PERIOD).await;
            let is_unfinished = self
                .joining
                .try_lock()
                .is_ok_and(|_idle| self.joins_through().is_some());
            if is_unfinished {
                self.go_on_joining().await;
            }
        }
    }

    /// Goes on joining, if the node has begun to.
    async fn go_on_joining(&self) {
        let Some(through) = self.joins_through() else {
            return;
        };
        info!(through, "resuming an interrupted join");
        let seeds = self.settings.seeds.iter().map(ToString::to_string);
        let known = seeds.chain(self.consensus.other_addresses());
        self.join_one_of(std::iter::once(through).chain(known).collect())
            .await;
        self.keep_joining(None);
    }

    /// Tries until the node is a voter. An attempt may fail after it has become a learner, and it may be initialised
    /// meanwhile. A node without seeds gives up if its name stays in use: it may be a clone, which would otherwise take
    /// the place of its original at that one's next restart.
    async fn join_one_of(&self, addresses: Vec<String>) {
        let mut refusals = 0;
        while !addresses.is_empty() && !self.consensus.votes() {
            if self.consensus.check_membership().await == MembershipState::Removed {
                return;
            }
            for address in &addresses {
                match self.join(address, &[]).await {
                    Ok(()) => return,
                    Err(error) => {
                        refusals = if error.is_name_taken() {
                            refusals + 1
                        } else {
                            0
                        };
                        info!(address, %error, "not admitted to the cluster yet");
                    }
                }
            }
            let unknown = self.consensus.members().is_empty();
            if refusals >= REFUSALS && unknown && self.settings.seeds.is_empty() {
                return warn!(
                    "the cluster rejected this node; waiting for {}",
                    managed::either("`xmpp cluster join`", "the operator")
                );
            }
            sleep(JOIN_PERIOD).await;
        }
    }

    fn keep_joining(&self, through: Option<&str>) {
        let mut identity = self.identity.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(identity) = identity.as_mut()
            && let Err(error) = identity.set_joining(through)
        {
            warn!(%error, "cannot save the join state; it will be lost on restart");
        }
    }

    /// Joins the cluster that the node at `address` belongs to, if it knows these bridges by their secrets; returns
    /// once this node votes.
    ///
    /// # Errors
    /// As [`crate::replication::consensus::Consensus::join`].
    pub async fn join(&self, address: &str, bridges: &[KnownBridge]) -> Result<(), ConsensusError> {
        let _one = self.joining.lock().await;
        let before = self.joins_through();
        let (was_unknown, mut is_admitted) = (self.consensus.members().is_empty(), false);
        // Before the request: the log may come before the answer.
        self.keep_joining(Some(address));
        let joined = self
            .consensus
            .join(address, bridges, |invitation| {
                if invitation.domain != self.settings.domain {
                    return Err(ConsensusError::JoinRefused(format!(
                        "the cluster's domain is {}, but this node's domain is {}",
                        invitation.domain, self.settings.domain
                    )));
                }
                let key = invitation
                    .sealing_key()
                    .map_err(|error| ConsensusError::JoinRefused(error.to_string()))?;
                self.belong_to(&invitation.cluster_id, key)?;
                is_admitted = true;
                Ok(())
            })
            .await;
        // A large snapshot brings the members long after the answer, and the log may bring them without one.
        is_admitted |= was_unknown && !self.consensus.members().is_empty();
        if joined.is_ok() {
            self.keep_joining(None);
        } else if !is_admitted {
            self.keep_joining(before.as_deref());
        }
        joined
    }

    /// Warns, once the replicated state is there, of limits in the configuration file that differ from the cluster's,
    /// which apply.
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
        let mut guard = self.identity.lock().unwrap_or_else(PoisonError::into_inner);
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

/// Compares the volume with the settings: the cluster's id and the node's name must be those of earlier starts. Keeps
/// the name, and the sealing key if there is one.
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
