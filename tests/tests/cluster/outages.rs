//! Without a majority no stanza is accepted, lost or expired.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use callbridge::{Bridge, Event, Failure};
use tokio::time::{Instant, sleep, timeout};
use xmpp_admin::text::cluster_status;
use xmpp_core::error::StreamCondition;
use xmpp_node_api::status::{BridgeState, NodeRole};
use xmpp_tests::lab::{Lab, TIMEOUT, progress, until};

const GRACE: Duration = Duration::from_secs(2);
/// Shorter than the outage, and far longer than bridges need to return after it.
const DETACH: Duration = Duration::from_secs(10);

async fn lab() -> Result<Lab> {
    Lab::tuned(|config| {
        config.timing.quorum_grace = GRACE;
        config.timing.detach_timeout = DETACH;
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_majority_nothing_is_accepted_and_nothing_expires() -> Result<()> {
    let lab = lab().await?;
    let quick = |name: &str| {
        let mut config = lab.cluster.bridge_config(name);
        // The bridges are back before the cluster's own timeout, which begins anew, is over.
        config.timing.retry_longest = Duration::from_millis(300);
        // The bridges wait for the node to speak: without a quorum it says nothing, then that it
        // closes.
        config.timing.silence = TIMEOUT;
        config
    };
    let run = lab
        .traffic_of(vec![quick("cb1"), quick("cb2"), quick("cb3")], 300)
        .await?;
    let (witness, _answers) = lab.bridge_of(quick("spare2")).await?;
    // Something waits for a bridge that is away.
    let (away, _incoming) = lab.bridge("spare1").await?;
    ensure!(away.stop().await == 0);
    let held =
        "<message from='spare2.example.test' to='spare1.example.test' id='held'><body/></message>";
    let held = witness.send(held.into()).await?;
    timeout(TIMEOUT, witness.accepted(held)).await??;

    let leader = lab.leader().await?;
    let survivor = (leader + 1) % 3;
    let mut home = run.bridges()[survivor].events();
    run.fault();
    let whole = Instant::now();
    tokio::join!(lab.cluster.kill(leader), lab.cluster.kill((leader + 2) % 3));
    let begun = Instant::now();
    let (code, reason) = {
        let not_ready = async || matches!(lab.page(survivor, "/readyz").await, Ok((503, _)));
        until("/readyz fails", not_ready).await?;
        lab.page(survivor, "/readyz").await?
    };
    ensure!(code == 503, "{code} {reason}");
    // Stanzas on their way at the end of the majority may still have been accepted. Later ones are
    // not.
    let ledger = lab.status(survivor).await?.ledger;
    let failure = timeout(TIMEOUT, async {
        loop {
            if let Event::Lost { failure, .. } = home.recv().await? {
                return anyhow::Ok(failure);
            }
        }
    })
    .await??;
    let closed = whole.elapsed();
    ensure!(
        matches!(failure, Failure::Stream(StreamCondition::SystemShutdown)),
        "{failure}"
    );
    ensure!(
        closed + Duration::from_millis(400) > GRACE,
        "closed after {closed:?}"
    );
    // The node's last acknowledgement covered everything that it had applied.
    let accepted = run.counters().accepted;
    // New connections are refused, so that a peer tries the next address.
    let config = lab.cluster.bridge_config("cb1");
    let mut config = callbridge::Config {
        name: "spare1".into(),
        ..config
    };
    config.secret = lab.cluster.bridge_config("spare1").secret;
    let (turned_away, _nothing) = Bridge::start(config)?;
    let mut events = turned_away.events();
    // All three refuse, so a whole round fails in that way.
    let mut refusals = 0;
    while refusals < 3 {
        match timeout(TIMEOUT, events.recv()).await?? {
            Event::Failed {
                failure: Failure::Connect(_),
                ..
            } => refusals += 1,
            Event::Failed { failure, .. } => anyhow::bail!("{failure}"),
            _ => {}
        }
    }
    drop(turned_away);
    // Longer than a queue may wait for its bridge.
    sleep((DETACH + Duration::from_millis(500)).saturating_sub(begun.elapsed())).await;
    let now = lab.status(survivor).await?.ledger;
    ensure!(
        now.expired == 0 && now.accepted == ledger.accepted,
        "{now:?}, before {ledger:?}"
    );
    ensure!(
        run.counters().accepted == accepted,
        "something was accepted without a majority"
    );
    ensure!(lab.page(survivor, "/livez").await?.0 == 200);

    lab.cluster.start_node(leader)?;
    progress(&run, 300).await?;
    let status = lab.status(survivor).await?;
    ensure!(status.ledger.expired == 0, "{:?}", status.ledger);
    let waiting = status.bridges.iter().find(|bridge| bridge.name == "spare1");
    let waiting = waiting.context("spare1 is gone")?;
    ensure!(
        waiting.state == BridgeState::Detached && waiting.queue.stanzas == 1,
        "{waiting:?}"
    );
    let (back, mut incoming) = lab.bridge_of(quick("spare1")).await?;
    let arrived = timeout(TIMEOUT, incoming.recv())
        .await?
        .context("stopped")?;
    ensure!(arrived.id().as_deref() == Some("held"), "{arrived:?}");
    ensure!(
        std::str::from_utf8(arrived.bytes())?.contains("urn:xmpp:delay"),
        "{arrived:?}"
    );
    // On a busy machine it may lose contact for a moment.
    until("it is ready again", async || {
        matches!(lab.page(survivor, "/readyz").await, Ok((200, _)))
    })
    .await?;
    ensure!(back.stop().await == 0 && witness.stop().await == 0);
    lab.cluster.start_node((leader + 2) % 3)?;
    lab.leader().await?;
    let totals = lab.settle(run, false).await?;
    println!("{totals:?}");
    Ok(())
}

/// `xmpp cluster status` of a node that has failed knows more than its own name, also when it
/// starts without the others.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_left_alone_tells_who_is_missing_even_after_a_restart() -> Result<()> {
    let lab = Lab::start().await?;
    for led in [false, true] {
        let leader = lab.leader().await?;
        let survivor = if led { leader } else { (leader + 1) % 3 };
        let others = [(survivor + 1) % 3, (survivor + 2) % 3];
        let whole = lab.status(survivor).await?;
        tokio::join!(lab.cluster.kill(others[0]), lab.cluster.kill(others[1]));
        let told = async || -> Result<String> {
            let status = lab.status(survivor).await?;
            let told = cluster_status(&status);
            let leads = status.leader.is_some() || status.role == NodeRole::Leader;
            ensure!(!leads && status.votes_seen == 1, "{told}");
            ensure!(!told.contains("(Leader)"), "{told}");
            ensure!(told.contains("\nLeader             : none, "), "{told}");
            let quorum = "\nQuorum             : lost, 1 of 2 required votes available, since ";
            ensure!(told.contains(quorum), "{told}");
            for peer in &whole.peers {
                let (name, address) = (&peer.name, &peer.address);
                let away = format!("\nUnreachable        : {name} (voter) at {address} since ");
                ensure!(told.contains(&away), "{told}");
            }
            Ok(told)
        };
        let is_told = async || told().await.is_ok();
        let went = until("it tells who is missing", is_told).await;
        ensure!(went.is_ok(), "{:?}", told().await);
        lab.cluster.kill(survivor).await;
        lab.cluster.start_node(survivor)?;
        let went = until("it tells so after a restart too", is_told).await;
        ensure!(went.is_ok(), "{:?}", told().await);
        let log = lab.log(survivor)?;
        ensure!(
            log.contains("a member of a cluster of 3: xmpp1, xmpp2, xmpp3; quorum of 2"),
            "{log}"
        );
        for node in others {
            lab.cluster.start_node(node)?;
        }
    }
    lab.leader().await?;
    Ok(())
}
