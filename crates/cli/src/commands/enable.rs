//! `xmpp enable` checks the configuration, starts the node on this host, waits until it answers,
//! and then runs the requests that were kept for this start.

use std::time::Duration;

use serde_json::json;
use tokio::time::sleep;
use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_node_api::status::reason;
use xmpp_node_api::version::TooOld;

use super::cluster;
use crate::home::bridge_file::{self, BridgeFile};
use crate::home::cluster_file::ClusterFile;
use crate::home::{Home, process};
use crate::lifecycle::{check, client, found, initialize, start, votes};
use crate::{Answer, Failure, Output};

/// Runs `xmpp enable`.
pub(super) async fn enable(home: &Home, output: Output) -> Result<Answer, Failure> {
    let file = ClusterFile::read(home)?;
    check(home)?;
    let client = client(home);
    let former = process::holder(home)?;
    if former.is_none() && home.cluster_id().is_none() {
        // An interrupted `cluster join` had set the state aside.
        home.take_state_back()?;
    }
    start(home, &client).await?;
    let mut text = begin(home, file, &client).await?;
    if former.is_some() && former == process::holder(home)? {
        text.push_str("; it was already running, so configuration changes take effect after you run `xmpp disable` and `xmpp enable`");
    }
    if awaits_upgrade(&client).await {
        say(format_args!(
            "Warning: the node does not serve, because other members run a release that is too old\nFix: {}\n",
            TooOld::FIX
        ));
    }
    Answer::of(output, &json!({ "running": true, "cluster": text }), || {
        format!("Success: xmpp is enabled; {text}\n")
    })
}

/// Whether the node waits beside older members. It learns their release soon after its start.
async fn awaits_upgrade(client: &AdminClient) -> bool {
    for _ in 0..10 {
        let status = client.status().await;
        match status.ok().map(|it| it.ready.reason).as_deref() {
            Some(reason::NO_CONTACT) => sleep(Duration::from_millis(50)).await,
            other => return other == Some(reason::TOO_OLD),
        }
    }
    false
}

/// Creates or keeps the cluster of this node, and describes the result.
async fn begin(
    home: &Home,
    mut file: ClusterFile,
    client: &AdminClient,
) -> Result<String, Failure> {
    let cluster = client.status().await?.cluster_id;
    let given = match (file.initialize.clone(), &cluster) {
        (Some(id), _) => found(home, &mut file, id, client).await?,
        (None, None) if file.clustered => {
            return Ok(
                "the node is not in a cluster yet; next, run `xmpp cluster join <address>`"
                    .to_owned(),
            );
        }
        (None, None) => {
            let id = cluster::random_id()?;
            file.alone = Some(id.clone());
            file.save(home)?;
            initialize(client, id).await?;
            BridgeFile::read(home)?.hand_over(home, client).await?
        }
        (None, Some(_)) if file.alone == cluster => {
            BridgeFile::read(home)?.hand_over(home, client).await?
        }
        (None, Some(cluster)) if !votes(client).await => {
            return Ok(format!("the node is still joining cluster {cluster}"));
        }
        (None, Some(_)) => {
            // The node has joined, perhaps after `cluster join` was interrupted. So it has the
            // bridges of the cluster.
            home.remove(bridge_file::NAME)?;
            home.forget_former_state()?;
            0
        }
    };
    let cluster = client.status().await?.cluster_id;
    let bridges = match given {
        0 => String::new(),
        given => format!(", with {given} previously added bridge(s)"),
    };
    Ok(match file.alone.is_some() && file.alone == cluster {
        true => format!("the node is standalone, without resilience{bridges}"),
        false => format!(
            "the node is a member of cluster {}{bridges}",
            cluster.unwrap_or_default()
        ),
    })
}
