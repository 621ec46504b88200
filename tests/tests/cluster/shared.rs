//! A bridge with three connections, one at each node. Each conversation stays at one connection and
//! in order, whichever node fails.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use callbridge::config::HostPort;
use callbridge::{Bridge, Confirmation, Event, Failure, Receiver, Servers};
use tokio::sync::mpsc;
use tokio::time::timeout;
use xmpp_core::error::StreamCondition;
use xmpp_node_api::admin::Request;
use xmpp_node_api::status::BridgeStatus;
use xmpp_tests::lab::{Lab, TIMEOUT, until};

const CONVERSATIONS: usize = 300;
/// Requests of each connection.
const REQUESTS: usize = 30;

/// A stanza that a connection received: number of the connection, type and id.
type Read = (usize, String, String);

/// Forwards the received stanzas, and confirms each one afterwards.
fn read(at: usize, bridge: Bridge, mut receiver: Receiver, reads: mpsc::UnboundedSender<Read>) {
    tokio::spawn(async move {
        while let Some(stanza) = receiver.recv().await {
            let kind = stanza.stanza_type().unwrap_or_default().into_owned();
            let id = stanza.id().unwrap_or_default().into_owned();
            if reads.send((at, kind, id)).is_err() {
                break;
            }
            bridge.confirm(stanza.receipt);
        }
    });
}

/// Answers each request.
fn answer(bridge: Bridge, mut receiver: Receiver) {
    tokio::spawn(async move {
        while let Some(request) = receiver.recv().await {
            let (Some(from), Some(to)) = (request.from(), request.to()) else {
                continue;
            };
            let id = request.id().unwrap_or_default();
            let result = format!("<iq type='result' from='{to}' to='{from}' id='{id}'/>");
            if bridge.send(result.into()).await.is_err() {
                break;
            }
        }
    });
}

/// A connection of the shared bridge that prefers a node.
async fn connection(lab: &Lab, node: usize) -> Result<(Bridge, Receiver)> {
    let mut config = lab.cluster.bridge_config("cb2");
    let sites = lab.cluster.sites();
    let order = (0..sites.len()).map(|more| &sites[(node + more) % sites.len()]);
    let servers = order.map(|site| HostPort {
        host: site.addresses.component.ip().to_string(),
        port: site.addresses.component.port(),
    });
    config.servers = Servers::List(servers.collect());
    config.confirmation = Confirmation::Explicit;
    lab.bridge_of(config).await
}

async fn shared_status(lab: &Lab, node: usize) -> Option<BridgeStatus> {
    let bridges = lab.status(node).await.ok()?.bridges;
    bridges.into_iter().find(|bridge| bridge.name == "cb2")
}

/// One message of each conversation.
async fn round(sender: &Bridge, round: usize) -> Result<()> {
    for conversation in 0..CONVERSATIONS {
        let text = format!(
            "<message from='u{conversation}@cb1.example.test/r' to='line@cb2.example.test' id='{conversation}-{round}'/>"
        );
        sender.send(text.into()).await?;
    }
    Ok(())
}

/// Waits for one message of each conversation, so many rounds of them.
async fn rounds(
    reads: &mut mpsc::UnboundedReceiver<Read>,
    many: usize,
    got: &mut Vec<Read>,
) -> Result<()> {
    let wanted = got.len() + many * CONVERSATIONS;
    while got.len() < wanted {
        let next = timeout(2 * TIMEOUT, reads.recv()).await;
        let next = next.with_context(|| format!("{} of {wanted} came", got.len()))?;
        got.push(next.context("all readers stopped")?);
    }
    Ok(())
}

/// Each message once, those of a conversation in order.
fn check(got: &[Read], rounds: usize) -> Result<()> {
    let mut next: BTreeMap<usize, usize> = BTreeMap::new();
    for (_, kind, id) in got {
        let (conversation, number) = id.split_once('-').context("not ours")?;
        let next = next.entry(conversation.parse()?).or_default();
        let expected = *next;
        ensure!(
            kind.is_empty() && number.parse() == Ok(expected),
            "{id} {kind}, expected {expected}"
        );
        *next += 1;
    }
    ensure!(next.len() == CONVERSATIONS && next.values().all(|count| *count == rounds));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_connections_share_a_bridge_through_the_death_of_the_leader() -> Result<()> {
    let lab = Lab::start().await?;
    let share = |shared| Request::ShareBridge {
        name: "cb2".to_owned(),
        shared,
    };
    lab.cluster.call(1, &share(true)).await?;
    let (sender, incoming) = lab.bridge("cb1").await?;
    answer(sender.clone(), incoming);
    let (tell, mut reads) = mpsc::unbounded_channel();
    let mut connections = Vec::new();
    for node in 0..3 {
        let (bridge, receiver) = connection(&lab, node).await?;
        read(node, bridge.clone(), receiver, tell.clone());
        connections.push(bridge);
    }
    let status = shared_status(&lab, 2).await.context("no cb2")?;
    let nodes: BTreeSet<_> = status
        .connections
        .iter()
        .filter_map(|one| Some(one.attached.as_ref()?.node.clone()))
        .collect();
    ensure!(status.shared && nodes.len() == 3, "{status:?}");
    let series = "xmpp_bridge_connections{bridge=\"cb2\"} 3";
    let counted = async || {
        let page = lab.page(0, "/metrics").await;
        page.is_ok_and(|(_, metrics)| metrics.lines().any(|line| line == series))
    };
    until(series, counted).await?;

    for (at, connection) in connections.iter().enumerate() {
        for request in 0..REQUESTS {
            let text = format!(
                "<iq type='get' from='line@cb2.example.test' to='u@cb1.example.test' id='{at}-{request}'><q xmlns='q'/></iq>"
            );
            connection.send(text.into()).await?;
        }
    }
    for _ in 0..3 * REQUESTS {
        let read = timeout(TIMEOUT, reads.recv()).await?.context("stopped")?;
        let (at, kind, id) = &read;
        let asker = id.split('-').next();
        ensure!(
            kind == "result" && asker == Some(at.to_string().as_str()),
            "{read:?}"
        );
    }

    let mut got = Vec::new();
    let leader = lab.leader().await?;
    round(&sender, 0).await?;
    rounds(&mut reads, 1, &mut got).await?;
    round(&sender, 1).await?;
    lab.cluster.kill(leader).await;
    round(&sender, 2).await?;
    rounds(&mut reads, 2, &mut got).await?;
    lab.cluster.start_node(leader)?;
    lab.agree(|status| status.ledger.queued == 0).await?;
    check(&got, 3)?;
    // Later rounds avoid the connection of the killed leader for as long as it is away.
    for at in 0..3 {
        let first = got[..CONVERSATIONS].iter();
        let own = first.filter(|(by, ..)| *by == at).count();
        ensure!(own > CONVERSATIONS / 6, "connection {at} read {own}");
    }

    // One that goes leaves its conversations to the others.
    ensure!(connections.remove(0).stop().await == 0);
    let two = async || {
        let status = shared_status(&lab, 1).await;
        status.is_some_and(|status| status.connections.len() == 2)
    };
    until("two connections are left", two).await?;
    round(&sender, 3).await?;
    rounds(&mut reads, 1, &mut got).await?;
    check(&got, 4)?;

    // Shared no more, one is left. What it had read and not confirmed would come again, to the one
    // that stays.
    lab.agree(|status| status.ledger.queued == 0).await?;
    let mut events = connections[1].events();
    lab.cluster.call(0, &share(false)).await?;
    let conflict = async {
        loop {
            if let Event::Lost { failure, .. } = events.recv().await? {
                return anyhow::Ok(failure);
            }
        }
    };
    let failure = timeout(TIMEOUT, conflict).await??;
    ensure!(
        matches!(failure, Failure::Stream(StreamCondition::Conflict)),
        "{failure}"
    );
    ensure!(connections.remove(1).stop().await == 0);
    round(&sender, 4).await?;
    rounds(&mut reads, 1, &mut got).await?;
    check(&got, 5)?;
    lab.agree(|status| status.ledger.queued == 0).await?;
    Ok(())
}
