//! Members that come back at another address.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use anyhow::{Result, ensure};
use xmpp_node_api::admin::Request;
use xmpp_node_api::status::NodeStatus;
use xmpp_tests::lab::{Lab, TIMEOUT, until};

use super::disasters::BRIDGES;

/// A cluster whose nodes move to the addresses of `moved` when they start again, one bit for each
/// node.
async fn movable() -> Result<(Lab, Arc<AtomicU8>)> {
    let moved = Arc::new(AtomicU8::new(0));
    let now = Arc::clone(&moved);
    let lab = Lab::tuned(move |config| {
        let number: u8 = config
            .node
            .name
            .trim_start_matches("xmpp")
            .parse()
            .unwrap_or(0);
        if now.load(Ordering::Relaxed) & 1 << number != 0 {
            config.peer.listen.set_ip([127, 0, 0, number + 100].into());
            let address = config.peer.listen.to_string().parse();
            config.peer.advertise = address.unwrap_or_else(|_| config.peer.advertise.clone());
        }
    });
    Ok((lab.await?, moved))
}

/// Everybody knows every member by its new address.
async fn knows_new_addresses(lab: &Lab, nodes: &[usize]) -> Result<()> {
    let known = async || {
        let Ok(statuses) = lab.all().await else {
            return false;
        };
        let address = |node: &usize| statuses[*node].address.clone();
        let seen = |address| {
            let mut others = statuses.iter().filter(|status| status.address != address);
            let knows =
                |status: &NodeStatus| status.peers.iter().any(|peer| peer.address == address);
            others.clone().count() == 2 && others.all(knows)
        };
        nodes.iter().map(address).all(seen)
    };
    until("the members know the new addresses", known).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_at_a_new_address_tells_the_others() -> Result<()> {
    let (lab, moved) = movable().await?;
    let run = lab.traffic(&BRIDGES, 300).await?;
    let leader = lab.leader().await?;
    for node in [(leader + 1) % 3, leader] {
        let before = lab.status(node).await?.id;
        moved.fetch_or(1 << (node + 1), Ordering::Relaxed);
        run.fault();
        lab.cluster.terminate(node, TIMEOUT).await;
        lab.cluster.start_node(node)?;
        knows_new_addresses(&lab, &[node]).await?;
        ensure!(lab.status(node).await?.id == before);
    }
    lab.settle(run, false).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_that_all_moved_meet_again_by_one_command() -> Result<()> {
    let (lab, moved) = movable().await?;
    lab.leader().await?;
    let stop = |node| lab.cluster.terminate(node, TIMEOUT);
    tokio::join!(stop(0), stop(1), stop(2));
    moved.store(u8::MAX, Ordering::Relaxed);
    for node in 0..3 {
        lab.cluster.start_node(node)?;
    }
    let port = lab.cluster.sites()[0].addresses.peer.port();
    let at = |number: u8| format!("127.0.0.{number}:{port}").parse();
    let reach = Request::Reach {
        addresses: vec![at(102)?, at(103)?],
    };
    let answered = async || lab.status(0).await.is_ok();
    until("the first node answers", answered).await?;
    ensure!(
        lab.status(0).await?.votes_seen == 1,
        "they met by themselves"
    );
    let met = async || lab.cluster.call(0, &reach).await.is_ok();
    until("the members have met", met).await?;
    knows_new_addresses(&lab, &[0, 1, 2]).await
}
