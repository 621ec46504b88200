//! How a node joins the cluster.
//!
//! The node asks any member, which names the leader. The leader makes it a learner, and a voter
//! once it keeps up.
//!
//! A node may bring the secrets of bridges that were set up on it before. The leader compares them
//! with the cluster's before it takes the node in. So an administrator sees a difference at once,
//! in the answer to the command, and nothing has to be undone. The secrets travel over the link by
//! which the leader sends the sealing key.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use secrecy::ExposeSecret as _;
use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq as _;
use tokio::time::sleep;
use xmpp_base::security::sealing::SealingKey;

use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::KnownBridge;
use xmpp_node_api::config::validate_name;
use xmpp_node_api::shell::word;

use super::levels::Build;
use super::members::CHANGE_TIMEOUT;
use super::types::Member;
use super::{Consensus, ConsensusError, rpc};
use crate::peer::Link;

/// The time between two requests of a node that joins.
const JOIN_PERIOD: Duration = Duration::from_millis(200);

/// A request to become a member.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct JoinRequest {
    /// The joining node's id.
    pub id: u64,
    /// The joining node's name and address.
    pub member: Member,
    /// Bridges that the cluster must know by these secrets.
    pub bridges: Vec<KnownBridge>,
}

/// The answer to a [`JoinRequest`].
#[derive(Debug, Serialize, Deserialize)]
pub enum JoinAnswer {
    /// The leader is at this address.
    Elsewhere(String),
    /// The node may not join, for this reason.
    Refused(String),
    /// The node is a learner. It asks again until it is a voter.
    Learner(Invitation),
    /// The node is a voter.
    Voter(Invitation),
}

/// The facts about the cluster that a new member needs.
#[derive(Clone, Serialize, Deserialize)]
pub struct Invitation {
    /// The cluster's id.
    pub cluster_id: String,
    /// The XMPP domain. The node compares it with its own.
    pub domain: String,
    sealing_key: Vec<u8>,
}

impl Invitation {
    /// The sealing key.
    ///
    /// # Errors
    /// If the bytes are no key.
    pub fn sealing_key(&self) -> Result<SealingKey, xmpp_base::security::sealing::SealingError> {
        SealingKey::new(&self.sealing_key)
    }
}

impl std::fmt::Debug for Invitation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "invitation to {}", self.cluster_id)
    }
}

/// Answers a request to become a member.
pub(super) async fn answer_join(consensus: &Arc<Consensus>, body: &[u8]) -> Option<Bytes> {
    let (request, build): (JoinRequest, Build) = rpc::decode("request to join", body).ok()?;
    Some(rpc::encode(&consensus.join_step(request, &build).await))
}

/// Why this name or address cannot be part of the membership, if it cannot.
fn why_invalid(member: &Member) -> Option<String> {
    let name = validate_name(&member.name).map(|rule| format!("name: {rule}"));
    let peer = || member.peer.parse::<HostPort>().err();
    name.or_else(|| peer().map(|error| format!("address: {error}")))
}

impl Consensus {
    /// Takes a node one step further: to a learner, then to a voter. The node asks again until it
    /// is a voter.
    async fn join_step(&self, request: JoinRequest, build: &Build) -> JoinAnswer {
        // Only the leader can change the membership.
        if !self.raft.is_leader() {
            return match self.leader_member() {
                Some(leader) => JoinAnswer::Elsewhere(leader.peer),
                None => JoinAnswer::Refused("no leader is known to this node".to_owned()),
            };
        }

        // The name and the address come from the joining node, and would be replicated to all.
        if let Some(reason) = why_invalid(&request.member) {
            return JoinAnswer::Refused(reason);
        }

        // A member must have the cluster's id and the sealing key before it takes part.
        let Some(invitation) = self.invitation() else {
            return JoinAnswer::Refused("the cluster is not configured yet".to_owned());
        };

        // A removed id is never used again: `apply` would ignore its commands.
        if self.applied.router().was_removed(request.id) {
            let text =
                "this node was removed; wait a second for the node to reset, then join again";
            return JoinAnswer::Refused(text.to_owned());
        }

        // In a joint configuration, the change that adds this voter is not complete yet.
        if self.voters().contains(&request.id) && !self.is_joint() {
            return JoinAnswer::Voter(invitation);
        }

        // The secrets are compared before any change, so that a refusal leaves nothing to undo.
        if let Some(differences) = self.differences(&request.bridges) {
            return JoinAnswer::Refused(differences);
        }

        let learner = self.members().into_iter().find(|(id, _)| *id == request.id);
        // A learner that has never got an entry knows no member to which it could report a move.
        let has_moved = |(id, known): (u64, Member)| {
            let is_unreached = !self.peers.connected(id) && self.member_reports.of(id).is_none();
            is_unreached && known.name == request.member.name && known.peer != request.member.peer
        };
        let step = if learner.is_none() {
            self.take_learner(request.id, request.member, Some(build))
                .await
        } else if learner.is_some_and(has_moved) {
            self.set_addresses([(request.id, request.member)].into())
                .await
        } else if self.keeps_up(request.id).await {
            // The check above keeps a slow learner from holding up other changes.
            self.add_voter(request.id).await
        } else {
            Ok(())
        };
        match step {
            // A learner that is behind has not failed: it catches up, and asks again.
            Err(ConsensusError::Behind(_)) => JoinAnswer::Learner(invitation),
            Err(ConsensusError::Unsafe(error)) => {
                let fix = error.fix.map(|it| format!("; {it}")).unwrap_or_default();
                JoinAnswer::Refused(error.message + &fix)
            }
            Err(error) => JoinAnswer::Refused(error.to_string()),
            Ok(()) if self.voters().contains(&request.id) => JoinAnswer::Voter(invitation),
            Ok(()) => JoinAnswer::Learner(invitation),
        }
    }

    fn invitation(&self) -> Option<Invitation> {
        let sealing_key = self.sealing.load_full()?.expose().to_vec();
        let router = self.applied.router();
        (!router.cluster().is_empty()).then(|| Invitation {
            cluster_id: router.cluster().to_owned(),
            domain: router.domain().to_owned(),
            sealing_key,
        })
    }

    /// The bridges of a joining node that the cluster does not have, or has with another secret,
    /// each with what would help.
    fn differences(&self, bridges: &[KnownBridge]) -> Option<String> {
        let key = self.sealing.load_full()?;
        let router = self.applied.router();
        let found = bridges.iter().filter_map(|KnownBridge { name, secret }| {
            let domain = format!("{name}.{}", router.domain());
            let Some(bridge) = router.bridge(&domain) else {
                return Some(format!(
                    "the cluster has no bridge {name}: run `xmpp callbridge remove {name}` on this node, or `xmpp callbridge add-secret {name}` on a member", name = word(name)
                ));
            };
            let known = bridge.secrets.iter().any(|sealed| {
                let opened = key.open(&domain, &sealed.sealed);
                opened.is_ok_and(|opened| {
                    let given = secret.expose().as_bytes();
                    opened.expose_secret().ct_eq(given).into()
                })
            });
            (!known).then(|| {
                format!(
                    "the cluster has a different secret for bridge {name}: run `xmpp callbridge \
                     list --reveal` on a member to show that secret, then run `xmpp callbridge \
                     add-secret {name}` on this node", name = word(name)
                )
            })
        });

        let found = found.collect::<Vec<_>>();
        (!found.is_empty()).then(|| found.join("; "))
    }

    /// Whether this node is a voter, as far as it knows.
    pub fn votes(&self) -> bool {
        self.voters().contains(&self.local.id)
    }

    /// Joins the cluster of the node at `address`, if that cluster has these bridges with these
    /// secrets. Returns once this node is a voter. `admitted` gets what a member must know,
    /// before this node takes part.
    ///
    /// # Errors
    /// [`ConsensusError::Unreachable`], [`ConsensusError::Untrusted`],
    /// [`ConsensusError::JoinRefused`].
    pub async fn join(
        &self,
        address: &str,
        bridges: &[KnownBridge],
        mut admitted: impl FnMut(&Invitation) -> Result<(), ConsensusError>,
    ) -> Result<(), ConsensusError> {
        let member = Member {
            name: self.local.name.clone(),
            peer: self.local.advertise.clone(),
        };
        let request = JoinRequest {
            id: self.local.id,
            member,
            bridges: bridges.to_vec(),
        };
        let request = rpc::encode(&(request, Build::own()));

        let mut link = self.dial(address).await?;
        let mut is_admitted = false;
        loop {
            let answer = link.request(rpc::JOIN, vec![request.clone()], CHANGE_TIMEOUT * 2);
            let answer = answer
                .await
                .map_err(|error| ConsensusError::Unreachable(error.to_string()))?;
            match rpc::decode("answer to a request to join", &answer) {
                Ok(JoinAnswer::Elsewhere(leader)) => link = self.dial(&leader).await?,
                Ok(JoinAnswer::Refused(reason)) => return Err(ConsensusError::JoinRefused(reason)),
                Ok(JoinAnswer::Learner(invitation) | JoinAnswer::Voter(invitation))
                    if !is_admitted =>
                {
                    admitted(&invitation)?;
                    self.confirm_member();
                    is_admitted = true;
                }
                Ok(JoinAnswer::Voter(_)) => return Ok(()),
                Ok(JoinAnswer::Learner(_)) => {}
                Err(_) => {
                    return Err(ConsensusError::Unreachable(
                        "the response is invalid".to_owned(),
                    ));
                }
            }
            sleep(JOIN_PERIOD).await;
        }
    }

    /// Connects to a member whose release works together with this one.
    async fn dial(&self, address: &str) -> Result<Link, ConsensusError> {
        let dialled = self.peers.dial_once(address).await;
        let (member, link) = dialled.map_err(|error| ConsensusError::dialling(address, &error))?;

        let build = Build::of(&link).await.ok_or_else(|| {
            ConsensusError::Unreachable(format!("{} has not reported its release", member.name))
        })?;
        match build.too_old(&member.name) {
            Some(reason) => Err(ConsensusError::JoinRefused(reason)),
            None => Ok(link),
        }
    }
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::Secret;

    use super::*;

    #[test]
    fn requests_to_join_and_their_answers_are_written_as_before() {
        let request = JoinRequest {
            id: 7,
            member: Member {
                name: "a".to_owned(),
                peer: "p:1".to_owned(),
            },
            bridges: vec![KnownBridge {
                name: "cb".to_owned(),
                secret: Secret::new("s".to_owned()),
            }],
        };
        rpc::frozen(&request, b"\x07\x01a\x03p:1\x01\x02cb\x01s");
        let invitation = Invitation {
            cluster_id: "c".to_owned(),
            domain: "d".to_owned(),
            sealing_key: vec![5],
        };
        let elsewhere = JoinAnswer::Elsewhere("p:1".to_owned());
        rpc::frozen(&elsewhere, b"\x00\x03p:1");
        rpc::frozen(&JoinAnswer::Refused("no".to_owned()), b"\x01\x02no");
        let learner = JoinAnswer::Learner(invitation.clone());
        rpc::frozen(&learner, b"\x02\x01c\x01d\x01\x05");
        rpc::frozen(&JoinAnswer::Voter(invitation), b"\x03\x01c\x01d\x01\x05");
    }
}
