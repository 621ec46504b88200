//! `xmpp cluster join` makes this node a member of a cluster.
//!
//! The node sends its kept bridges, and the leader compares them: it refuses the node if the cluster lacks one of them
//! or has another secret for it. A node that had begun a cluster by itself leaves that one first, and gets its state
//! back if the new cluster refuses it.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{ErrorCode, KnownBridge, Request, Response, call};
use xmpp_node_api::status::{NodeRole, NodeStatus};
use xmpp_node_client::admin::{AdminClient, ClientError, REQUEST_TIMEOUT};
use xmpp_node_client::progress::{say, told};

use super::home::Home;
use super::home::bridge_file::{self, BridgeFile};
use super::home::cluster_file::ClusterFile;
use super::{Answer, Failure, Output, enable};

/// How long an admitted node may make no visible progress. The transfer of a snapshot shows none.
const STALL_TIMEOUT: Duration = Duration::from_secs(600);
const POLL_PERIOD: Duration = Duration::from_millis(500);

/// Joins with the bridges in the node's directory.
pub(super) async fn join(
    home: &Home,
    address: HostPort,
    discard: bool,
    output: Output,
) -> Result<Answer, Failure> {
    let mut file = ClusterFile::read_enabled(home)?;
    let client = enable::client(home);
    let status = client.status().await?;
    let before = BridgeFile::read(home)?;
    let alone = status.cluster_id.is_some() && status.cluster_id == file.alone;
    if alone {
        give_up(home, &client, &status, discard).await?;
        enable::start(home, &client).await?;
    }
    let kept = BridgeFile::read(home)?.known();
    let joined = through(&client, address, kept, output).await;
    if joined.is_ok() {
        // The cluster has the same bridges with the same secrets.
        home.remove(bridge_file::NAME)?;
        home.forget_former_state()?;
        (file.alone, file.initialize) = (None, None);
        file.save(home)?;
    } else if alone && !enable::is_member(&client).await {
        enable::stop(home).await?;
        home.take_state_back()?;
        before.save(home)?;
        enable::start(home, &client).await?;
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
    let response = told(&waiting, until_voter(client, &request)).await?;
    Answer::of(output, &response, || format!("Success: {text}\n"))
}

/// Sends a request to join. An admitted node goes on by itself if the request fails or times out, so this then waits while it makes progress.
pub(super) async fn until_voter(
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
    let (mut progress, mut since) = (None, began);
    while let Ok(status) = client.status().await {
        if matches!(
            status.role,
            NodeRole::Leader | NodeRole::Follower | NodeRole::Candidate
        ) {
            return Ok(Response::Done {});
        }
        let is_unreached = status.term == 0 && began.elapsed() >= REQUEST_TIMEOUT;
        if status.cluster_id.is_none() || is_unreached {
            break;
        }
        if progress.replace(status.applied) != Some(status.applied) {
            since = Instant::now();
        } else if since.elapsed() >= STALL_TIMEOUT {
            return Err(Failure::refused(
                format!(
                    "this node was admitted to the cluster, but has made no progress for {} minutes",
                    STALL_TIMEOUT.as_secs() / 60
                ),
                "the node keeps trying; to find the cause, check its log, or run `xmpp cluster status -o wide` on a member",
            ));
        }
        sleep(POLL_PERIOD).await;
    }
    Err(error.into())
}

/// Leaves the cluster that the node began by itself and keeps only its bridges. Refuses if users, persistent rooms or
/// stanzas would be lost, unless `discard` allows it.
async fn give_up(
    home: &Home,
    client: &AdminClient,
    status: &NodeStatus,
    discard: bool,
) -> Result<(), Failure> {
    let users = client.request(call::ListUsers {}).await?.len();
    let waiting = status.ledger.queued;
    let rooms = super::room::list(client).await?.rooms;
    let rooms = rooms.iter().filter(|room| room.persistent).count();
    if !discard && (users > 0 || rooms > 0 || waiting > 0) {
        return Err(Failure::refused(
            format!(
                "this node has run standalone, and its {users} user(s), {rooms} persistent room(s) and {waiting} queued stanza(s) would be lost"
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
    enable::stop(home).await?;
    home.set_state_aside()
}
