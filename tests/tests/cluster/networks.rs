//! Faults of the network between real nodes, in which no socket closes. The simulation has many
//! more of them.

use std::time::Duration;

use anyhow::{Result, ensure};
use callbridge::Event;
use tokio::time::sleep;
use xmpp_demo::traffic::Run;
use xmpp_node_api::admin::Request;
use xmpp_tests::lab::{Lab, TIMEOUT, until};
use xmpp_tests::links::Links;

/// The bridges. Each prefers the node with its number.
const BRIDGES: [&str; 3] = ["cb1", "cb2", "cb3"];
const RATE: u32 = 120;

/// Starts bridges that stay at their nodes until those close the streams, as most clients do. They
/// send nothing yet.
async fn bridges(lab: &Lab) -> Result<Run> {
    let with_long_timeouts = |name| {
        let mut config = lab.cluster.bridge_config(name);
        config.timing.silence = 2 * TIMEOUT;
        config.timing.next_address = TIMEOUT;
        config
    };
    Ok(Run::register(BRIDGES.map(with_long_timeouts).into(), TIMEOUT).await?)
}

/// Waits until each pair of bridges has got more messages than could be under way.
async fn all_are_served(lab: &Lab, run: &Run) -> Result<()> {
    let before = run.delivered();
    let served = async || {
        let mut pairs = before.iter().zip(run.delivered());
        pairs.all(|(before, now)| now > before + 20)
    };
    let waited = until("each pair of bridges is served", served).await;
    waited.map_err(|error| error.context(lab.tails()))
}

async fn is_ready(lab: &Lab, node: usize) -> bool {
    lab.status(node).await.is_ok_and(|status| status.ready.ok)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_returns_from_a_cut_closes_no_stream_of_another_node() -> Result<()> {
    let links = Links::default();
    let tune = links.tune();
    let lab = Lab::tuned(move |config| {
        tune(config);
        // A node that a busy machine lets wait for longer than this counts as silent.
        config.timing.silence = Duration::from_secs(2);
    })
    .await?;
    let mut run = bridges(&lab).await?;
    run.offer(RATE);
    let leader = lab.leader().await?;
    let others = [1, 2].map(|next| (leader + next) % 3);
    let events = others.map(|node| run.bridges()[node].events());

    links.cut_off(&lab.cluster, leader);
    until("the leader gives up", async || {
        !is_ready(&lab, leader).await
    })
    .await?;
    links.heal();
    lab.leader().await?;
    // A node's commands are applied in order. So whatever the old leader has kept takes effect
    // before this does.
    let (name, secret) = ("last".to_owned(), None);
    lab.cluster
        .call(leader, &Request::PutBridge { name, secret })
        .await?;
    all_are_served(&lab, &run).await?;

    for (node, mut events) in others.into_iter().zip(events) {
        while let Ok(event) = events.try_recv() {
            let lost = matches!(event, Event::Lost { .. });
            ensure!(!lost, "{}: {event:?}\n{}", BRIDGES[node], lab.tails());
        }
    }
    lab.settle(run, false).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_bridges_are_served_while_the_peer_port_of_the_leader_is_closed() -> Result<()> {
    let links = Links::default();
    let tune = links.tune();
    let lab = Lab::tuned(move |config| {
        tune(config);
        config.timing.quorum_grace = Duration::from_secs(2);
    })
    .await?;
    let mut run = bridges(&lab).await?;
    run.offer(RATE);
    links.close_port(&lab.cluster, lab.leader().await?);
    all_are_served(&lab, &run).await?;
    links.heal();
    lab.settle(run, false).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_distant_cluster_serves_after_a_pause_and_elects_a_leader() -> Result<()> {
    /// Many heartbeats without a command.
    const PAUSE: Duration = Duration::from_secs(3);
    let links = Links::default();
    let lab = Lab::tuned(links.tune()).await?;
    let mut run = bridges(&lab).await?;
    links.delay(Duration::from_millis(300));
    sleep(PAUSE).await;
    run.offer(RATE);
    all_are_served(&lab, &run).await?;

    let leader = lab.leader().await?;
    lab.cluster.kill(leader).await;
    all_are_served(&lab, &run).await?;
    lab.cluster.start_node(leader)?;
    lab.leader().await?;
    links.delay(Duration::ZERO);
    lab.settle(run, false).await.map(drop)
}
