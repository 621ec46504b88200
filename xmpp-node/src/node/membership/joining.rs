//! How a node finds the members of a cluster, and asks to join them.

use std::convert::Infallible;
use std::sync::Arc;

use tokio::time::sleep;
use tracing::{debug, info, warn};
use xmpp_base::runtime::managed;
use xmpp_base::runtime::ticks;
use xmpp_node_api::admin::KnownBridge;
use xmpp_replication::consensus::ConsensusError;
use xmpp_replication::consensus::membership_check::MembershipState;

use super::{JOIN_PERIOD, LOOKING_PERIOD, MAX_REFUSALS, STAYING_PERIOD};
use crate::node::Node;

impl Node {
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
    pub(super) async fn join_a_seed(&self) {
        let own = &self.settings.advertise;
        let seeds = self.settings.seeds.iter().filter(|seed| *seed != own);
        self.join_one_of(seeds.map(ToString::to_string).collect())
            .await;
    }

    /// Goes on joining whenever a request to join has failed after the node was admitted, for
    /// example at a change of leader.
    pub(super) async fn finish_joining(&self) -> Infallible {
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
    pub(super) async fn go_on_joining(&self) {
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

    /// Tries until the node is a voter. An attempt may fail after it has become a learner, and it
    /// may be initialised meanwhile. A node without seeds gives up if its name stays in use: it
    /// may be a clone, which would otherwise take the place of its original at that one's next
    /// restart.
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
            if refusals >= MAX_REFUSALS && unknown && self.settings.seeds.is_empty() {
                return warn!(
                    "the cluster rejected this node; waiting for {}",
                    managed::either("`xmpp cluster join`", "the operator")
                );
            }
            sleep(JOIN_PERIOD).await;
        }
    }

    fn keep_joining(&self, through: Option<&str>) {
        let mut identity = self.identity.lock();
        if let Some(identity) = identity.as_mut()
            && let Err(error) = identity.set_joining(through)
        {
            warn!(%error, "cannot save the join state; it will be lost on restart");
        }
    }

    /// Joins the cluster that the node at `address` belongs to, if it knows these bridges by their
    /// secrets; returns once this node votes.
    ///
    /// # Errors
    /// As [`xmpp_replication::consensus::Consensus::join`].
    pub async fn join(&self, address: &str, bridges: &[KnownBridge]) -> Result<(), ConsensusError> {
        let _one = self.joining.lock().await;
        let before = self.joins_through();
        let was_unknown = self.consensus.members().is_empty();
        let mut is_admitted = false;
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
        // A large snapshot brings the members long after the answer, and the log may bring them
        // without one.
        is_admitted |= was_unknown && !self.consensus.members().is_empty();
        if joined.is_ok() {
            self.keep_joining(None);
        } else if !is_admitted {
            self.keep_joining(before.as_deref());
        }
        joined
    }
}
