//! Follows members that come back at another address.
//!
//! A member reports its address with each membership check ([`super::membership_check`]), and they
//! dial the new one at once. The leader writes it into the membership, for nodes that join later.
//! So one member can move by itself: it still finds the others.
//!
//! If all members move, none finds another at its old address. Names in DNS are looked up at each
//! attempt, so members whose addresses are names meet again, and so do members whose seeds lead to
//! another member. Otherwise an administrator tells one member where others are, and they tell the
//! rest. Whoever answers there must have the certificate and the id of a member.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use openraft::ChangeMembers;
use xmpp_base::runtime::ticks;
use xmpp_base::{info, warn};

use super::state_machine::run_blocking;
use super::types::Member;
use super::{Consensus, ConsensusError};

/// How often the leader compares addresses, and how often reports are saved.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Keeps reports and addresses up to date, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut tick = ticks::every(CHECK_INTERVAL);
    let mut moved = consensus.member_reports.moved();
    loop {
        tokio::select! {
            _ = tick.tick() => {}
            // The sender lives as long as this does.
            _ = moved.changed() => {}
        }

        let members = consensus.members();
        if !members.is_empty() {
            let is_member = |id| members.iter().any(|(member, _)| *member == id);
            consensus.member_reports.retain(is_member);
        }

        let saving = Arc::clone(&consensus);
        if consensus.member_reports.is_unsaved()
            && let Err(error) = run_blocking(move || saving.member_reports.save()).await
        {
            warn!(%error, "cannot save the reports from other members");
        }

        if consensus.raft.is_leader()
            && let Err(error) = consensus.settle_addresses(&members).await
        {
            warn!(%error, "a member's new address has not been saved in the cluster membership yet");
        }
    }
}

impl Consensus {
    /// Writes the addresses that members have reported into the membership.
    async fn settle_addresses(&self, members: &[(u64, Member)]) -> Result<(), ConsensusError> {
        let moved = members.iter().filter_map(|(id, member)| {
            let peer = self.address(*id, member);
            let moved = Member {
                peer: peer.clone(),
                ..member.clone()
            };
            (peer != member.peer).then_some((*id, moved))
        });
        let moved: BTreeMap<u64, Member> = moved.collect();
        if moved.is_empty() {
            return Ok(());
        }
        self.set_addresses(moved).await
    }

    /// Writes new addresses of members into the membership. Only on the leader.
    pub(super) async fn set_addresses(
        &self,
        moved: BTreeMap<u64, Member>,
    ) -> Result<(), ConsensusError> {
        let _changing = self.changing.lock().await;
        // A member may have been removed during the wait for the lock.
        let present = self.members();
        if !moved
            .keys()
            .all(|id| present.iter().any(|(member, _)| member == id))
        {
            return Ok(());
        }

        let set = ChangeMembers::SetNodes(moved);
        self.change(|| self.raft.change_membership(set.clone(), true))
            .await
    }

    /// Where a member is reached: at the address of its last report, if there is one.
    pub(super) fn address(&self, id: u64, member: &Member) -> String {
        if id == self.local.id {
            return self.local.advertise.clone();
        }
        let said = self.member_reports.of(id);
        said.map_or_else(|| member.peer.clone(), |said| said.address)
    }

    /// Where members may be that are not reached where this node dials them: their reports and the
    /// membership may be out of date.
    pub fn other_addresses(&self) -> Vec<String> {
        let members = self.members().into_iter();
        let away = members.filter(|(id, member)| {
            !self.peers.connected(*id) && self.address(*id, member) != member.peer
        });
        away.map(|(_, member)| member.peer).collect()
    }

    /// Looks for a member at an address, and exchanges with it where all members are. Returns its
    /// name.
    ///
    /// # Errors
    /// [`ConsensusError::Unreachable`], [`ConsensusError::Untrusted`],
    /// [`ConsensusError::UnknownMember`].
    pub async fn reach(&self, address: &str) -> Result<String, ConsensusError> {
        let dialled = self.peers.dial_once(address).await;
        let (hello, link) = dialled.map_err(|error| ConsensusError::dialling(address, &error))?;
        let members = self.members();
        let is_it =
            |(id, member): &(u64, Member)| *id == hello.node_id && member.name == hello.name;
        if !members.iter().any(is_it) {
            return Err(ConsensusError::UnknownMember);
        }
        self.introduce(&hello, address, &link).await;
        info!(member = hello.name, address, "met");
        Ok(hello.name.clone())
    }
}
