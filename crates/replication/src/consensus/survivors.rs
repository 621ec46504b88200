//! What is left of a cluster that has lost its majority for good: compares the log of this member
//! with the logs of the others that still run.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use openraft::RaftLogReader as _;
use openraft::async_runtime::WatchReceiver as _;
use tokio::time::timeout;
use xmpp_core::router::stamp_of;
use xmpp_node_api::admin::{Place as Shown, Survivor, Survivors};
use xmpp_node_api::status::{DIFFERS, Health, OUTDATED};
use xmpp_node_api::time::Timestamp;

use super::member_reports::LogPosition;
use super::types::Payload;
use super::{Consensus, rpc};

/// How long another member may take to answer.
const TIMEOUT: Duration = Duration::from_secs(1);
/// This many of the last entries are searched for a time stamp.
const LAST_ENTRIES: u64 = 256;

impl From<LogPosition> for Shown {
    fn from(LogPosition { term, index }: LogPosition) -> Self {
        Self { term, index }
    }
}

impl Consensus {
    /// The end of this node's log, committed or not.
    fn end(&self) -> LogPosition {
        let snapshot = self.raft.data_metrics().borrow_watched().snapshot;
        let last = self.log.last_log_id().max(snapshot);
        last.map(LogPosition::from).unwrap_or_default()
    }

    /// Whether this node is connected to other voters that form a majority with it. Outdated and
    /// diverged members do not count.
    pub async fn reaches_majority(&self) -> bool {
        // A member that does not answer in time counts with what it said before.
        let _ = timeout(TIMEOUT, self.ask_all()).await;
        let is_excluded = |it: Health| [OUTDATED, DIFFERS].contains(&&*it.ready.reason);
        let mut present = self.voters();
        present.retain(|id| {
            *id == self.local.id
                || self.peers.connected(*id) && !self.health(*id).is_some_and(is_excluded)
        });
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let configs = metrics.membership_config.membership().get_joint_config();
        let has_majority = |it: &BTreeSet<u64>| it.intersection(&present).count() > it.len() / 2;
        present.iter().any(|id| *id != self.local.id) && configs.iter().all(has_majority)
    }

    /// Compares what the members have that can be reached.
    pub async fn survivors(&self) -> Survivors {
        let members = self.members();
        let others = members.iter().filter(|(id, _)| *id != self.local.id);
        let others = others.map(|(id, member)| (member.name.clone(), self.peers.link(*id)));
        // These peers joined after this node's directory was copied.
        let unknown_peers = self.reach_unknown_peers().await.into_iter();
        let others =
            others.chain(unknown_peers.map(|(hello, link, _)| (hello.name.clone(), Some(link))));
        let others: Vec<_> = others.collect();

        let others = join_all(others.into_iter().map(|(name, link)| async move {
            let end = async {
                let answer = link?.request(rpc::END, Vec::new(), TIMEOUT).await.ok()?;
                rpc::decode::<LogPosition>("end of the log", &answer).ok()
            };
            Survivor {
                name,
                end: end.await.map(Shown::from),
            }
        }))
        .await;

        let end = self.end();
        let reported = members
            .iter()
            .filter_map(|(id, _)| self.member_reports.of(*id));
        let held = reported
            .map(|reported| reported.holds)
            .max()
            .unwrap_or_default();
        Survivors {
            store_lacks: 0,
            name: self.local.name.clone(),
            end: end.into(),
            led: self.led_last(),
            lacks: if held > end {
                held.index.saturating_sub(end.index).max(1)
            } else {
                0
            },
            until: self.complete_until(end).await,
            others,
        }
    }

    /// Until when this node surely has everything that was accepted.
    async fn complete_until(&self, end: LogPosition) -> Option<Timestamp> {
        let committed = self.raft.data_metrics().borrow_watched().cluster_committed;
        let complete = committed.is_some_and(|committed| LogPosition::from(committed) <= end);
        let contact = self.contact.last().filter(|_| complete);
        let mut reader = self.log.clone();
        let last = end.index.saturating_sub(LAST_ENTRIES)..=end.index;
        let entries = reader.try_get_log_entries(last).await.unwrap_or_default();
        let stamp = entries.iter().rev().find_map(|entry| match &entry.payload {
            Payload::Normal(batch) => stamp_of(&batch.0),
            Payload::Blank | Payload::Membership(_) => None,
        });
        contact.max(stamp.map(Timestamp::from_unix_ms))
    }
}

/// Answers where this node's log ends.
pub(super) fn answer(consensus: &Consensus) -> Bytes {
    rpc::encode(&consensus.end())
}
