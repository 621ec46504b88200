//! `xmpp cluster join` makes this node a member of a cluster.
//!
//! The node sends its kept bridges, and the leader compares them: it refuses the node if the
//! cluster lacks one of them or has another secret for it. A node that had begun a cluster by
//! itself leaves that one first, and gets its state back if the new cluster refuses it.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use xmpp_admin::connection::{AdminClient, ClientError, Obstacle, REQUEST_TIMEOUT};
use xmpp_admin::progress::{say, with_wait_notice};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{ErrorCode, KnownBridge, Request, Response, call};
use xmpp_node_api::status::{IncomingSnapshot, NodeRole, NodeStatus};

use super::catching_up::{note, until_complete, with_progress};
use crate::home::Home;
use crate::home::bridge_file::{self, BridgeFile};
use crate::home::cluster_file::ClusterFile;
use crate::{Answer, Failure, Output, lifecycle};

/// How long an admitted node may neither apply an entry nor receive a piece of a snapshot.
const STALL_TIMEOUT: Duration = Duration::from_secs(600);
/// Installing a snapshot shows no progress, so it gets another second for so many bytes.
const INSTALLED_PER_SECOND: u64 = 1 << 20;
const POLL_PERIOD: Duration = Duration::from_millis(500);

/// What changes while a node catches up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Progress {
    applied: u64,
    snapshot: Option<IncomingSnapshot>,
}

impl Progress {
    /// How long the progress may stay unchanged.
    fn timeout(self) -> Duration {
        let installing = self
            .snapshot
            .filter(|it| it.received_bytes == it.total_bytes);
        let bytes = installing.map_or(0, |it| it.total_bytes);
        STALL_TIMEOUT + Duration::from_secs(bytes / INSTALLED_PER_SECOND)
    }
}

/// Joins with the bridges in the node's directory.
pub(super) async fn join(
    home: &Home,
    address: HostPort,
    discard: bool,
    output: Output,
) -> Result<Answer, Failure> {
    let mut file = ClusterFile::read_enabled(home)?;
    let client = lifecycle::client(home);
    let status = client.status().await?;
    let before = BridgeFile::read(home)?;
    let alone = status.cluster_id.is_some() && status.cluster_id == file.alone;
    if alone {
        give_up(home, &client, &status, discard).await?;
        lifecycle::start(home, &client).await?;
    }
    let kept = BridgeFile::read(home)?.known();
    let joined = through(&client, address, kept, output).await;
    if joined.is_ok() {
        // The cluster has the same bridges with the same secrets.
        home.remove(bridge_file::NAME)?;
        home.forget_former_state()?;
        (file.alone, file.initialize) = (None, None);
        file.save(home)?;
    } else if alone && !lifecycle::is_member(&client).await {
        lifecycle::stop(home).await?;
        home.take_state_back()?;
        before.save(home)?;
        lifecycle::start(home, &client).await?;
        say("Note: this node is standalone again, and its data is unchanged\n");
    }
    joined
}

/// Sends the request and waits for the result.
pub(super) async fn through(
    client: &AdminClient,
    address: HostPort,
    bridges: Vec<KnownBridge>,
    output: Output,
) -> Result<Answer, Failure> {
    let text = format!("joined through {address}");
    let waiting =
        format!("joining through {address}: waiting for this node to catch up with the cluster");
    let request = Request::Join { address, bridges };
    let joined = async {
        let response = until_voter(client, &request).await?;
        say(note(&until_complete(client).await?));
        Ok::<_, Failure>(response)
    };
    let response = with_wait_notice(&waiting, with_progress(client, joined)).await?;
    Answer::of(output, &response, || format!("Success: {text}\n"))
}

/// Sends a request to join. An admitted node goes on by itself if the request fails or times out,
/// so this then waits while it makes progress.
pub(crate) async fn until_voter(
    client: &AdminClient,
    request: &Request,
) -> Result<Response, Failure> {
    let was_admitted = client.status().await?.cluster_id.is_some();
    let began = Instant::now();
    let error = match client.call(request).await {
        Ok(response) => return Ok(response),
        Err(error) => error,
    };
    if was_admitted && matches!(&error, ClientError::Refused(it) if it.code != ErrorCode::Timeout) {
        return Err(error.into());
    }
    let status = async || client.status().await;
    match catch_up(status, began).await? {
        true => Ok(Response::Done {}),
        false => Err(error.into()),
    }
}

/// Waits until the node votes. Returns false if it has stopped, was not admitted, or was never
/// reached by the leader.
async fn catch_up(
    status: impl AsyncFn() -> Result<NodeStatus, ClientError>,
    began: Instant,
) -> Result<bool, Failure> {
    let mut progress = None;
    let mut since = began;
    loop {
        let now = match (status().await, progress) {
            (Ok(status), _) => {
                if matches!(
                    status.role,
                    NodeRole::Leader | NodeRole::Follower | NodeRole::Candidate
                ) {
                    return Ok(true);
                }
                let is_unreached = status.term == 0 && began.elapsed() >= REQUEST_TIMEOUT;
                if status.cluster_id.is_none() || is_unreached {
                    return Ok(false);
                }
                Progress {
                    applied: status.applied,
                    snapshot: status.incoming_snapshot,
                }
            }
            // A node that was catching up may be busy with a large snapshot.
            (
                Err(ClientError::Unreachable {
                    obstacle: Obstacle::Unresponsive,
                    ..
                }),
                Some(last),
            ) => last,
            (Err(_), _) => return Ok(false),
        };
        let before = progress.replace(now);
        if before != Some(now) {
            since = Instant::now();
        } else if since.elapsed() >= now.timeout() {
            return Err(Failure::refused(
                format!(
                    "this node was admitted to the cluster, but has made no progress for {} minutes",
                    now.timeout().as_secs() / 60
                ),
                "the node keeps trying; to find the cause, check its log, or run `xmpp cluster status -o wide` on a member",
            ));
        }
        sleep(POLL_PERIOD).await;
    }
}

/// Leaves the cluster that the node began by itself and keeps only its bridges. Refuses if users,
/// persistent rooms or stanzas would be lost, unless `discard` allows it.
async fn give_up(
    home: &Home,
    client: &AdminClient,
    status: &NodeStatus,
    discard: bool,
) -> Result<(), Failure> {
    let users = client.request(call::ListUsers {}).await?.len();
    let waiting = status.ledger.queued;
    let rooms = crate::commands::room::list(client).await?.rooms;
    let rooms = rooms.iter().filter(|room| room.persistent).count();
    if !discard && (users > 0 || rooms > 0 || waiting > 0) {
        return Err(Failure::refused(
            format!(
                "this node has run standalone, and joining a cluster would delete its {users} user(s), {rooms} persistent \
                 room(s) and {waiting} queued stanza(s)"
            ),
            "add --discard to delete this data; to keep it, create the cluster on this node with `xmpp cluster initialize`",
        ));
    }
    let own = client.request(call::ListBridges { reveal: true }).await?;
    let mut kept = BridgeFile::read(home)?;
    for bridge in own {
        if let Some(secret) = bridge
            .secrets
            .into_iter()
            .rev()
            .find_map(|entry| entry.secret)
        {
            kept.put(&bridge.name, secret)?;
        }
    }
    kept.save(home)?;
    lifecycle::stop(home).await?;
    home.set_state_aside()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Joins with a snapshot of 1 GiB that arrives at 1 MiB in 5 s until `stalls`. Returns the
    /// result, and the time in minutes.
    async fn joined(stalls: u64) -> (Result<bool, Failure>, u64) {
        let began = Instant::now();
        let status = async || {
            let second = began.elapsed().as_secs().min(stalls * 60);
            let mut status = xmpp_node_api::testing::sample(2);
            (status.cluster_id, status.term) = (Some("c1".to_owned()), 1);
            status.role = if second < 100 * 60 {
                NodeRole::Learner
            } else {
                NodeRole::Follower
            };
            status.incoming_snapshot = Some(IncomingSnapshot {
                received_bytes: (second / 5).min(1024) << 20,
                total_bytes: 1 << 30,
            });
            match second / 60 {
                90 => Err(ClientError::Unreachable {
                    at: String::new(),
                    reason: String::new(),
                    obstacle: Obstacle::Unresponsive,
                    may_take_effect: false,
                }),
                _ => Ok(status),
            }
        };
        (
            catch_up(status, began).await,
            began.elapsed().as_secs() / 60,
        )
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_join_continues_and_a_stalled_one_ends() {
        assert!(matches!(joined(999).await, (Ok(true), 100)));
        let (result, minutes) = joined(30).await;
        let message = result.err().map(|it| it.as_error().message);
        assert!(message.is_some_and(|it| it.ends_with("no progress for 10 minutes")));
        assert_eq!(minutes, 40);
    }
}
