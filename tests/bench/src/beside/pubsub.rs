//! Measures the publish-subscribe service: the cost of a delivered event beside the peers, and that
//! of a publication in an empty and in a full node.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail};
use bytes::Bytes;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use xmpp_core::ns;
use xmpp_demo::site::DOMAIN;
use xmpp_tests::client::Client;
use xmpp_tests::crowd::{crowd, user};

use super::comparison::Comparison;
use super::tally::Tally;
use super::{Part, Plan};
use crate::load::{Mode, ticks};
use crate::measure::Meter;
use crate::population::Population;
use crate::record::{Figure, Figures, Record};
use crate::server::{OURS, Server};

pub(super) async fn run(binary: &Path, plan: &Plan, say: &dyn Fn(&str)) -> Result<Record> {
    let subscribers = plan.crowd.unwrap_or(SUBSCRIBERS);
    let cases = cases(plan, subscribers)?;
    let population = Population {
        has_pubsub: true,
        ..Population::new(subscribers + 1, 0)
    };

    let mut servers = vec![Server::ours_with(binary, population).await?];
    for &peer in plan.peers.iter().filter(|peer| peer.package().is_some()) {
        say(&format!("starting {}", peer.name()));
        servers.push(Server::peer_with(peer, population).await?);
    }
    // Erlang compiles a module when it is first used.
    for server in &servers {
        let warmed = deliver(server, 2, 10, Duration::from_secs(1)).await;
        warmed.with_context(|| server.name.clone())?;
    }

    let mut comparison = Comparison::new(Part::Pubsub, plan, servers.iter().collect(), say).await?;
    let turn = async |server: &Server, rate| deliver(server, subscribers, rate, plan.measure).await;
    comparison.take(&cases, turn).await;

    let mut record = comparison.record;
    let owners = [("service", service()), ("PEP", address(PUBLISHER))];
    for round in 1..=plan.rounds {
        say(&format!("pubsub, round {round}: empty and full nodes"));
        for (title, owner) in &owners {
            for items in [0, MAX_ITEMS] {
                let figures = publish(&servers[0], owner, items).await;
                record.note(&format!("{title}, {items} items"), OURS, figures);
            }
        }
    }
    Ok(record)
}

fn cases(plan: &Plan, subscribers: usize) -> Result<Vec<(String, u32)>> {
    let modes = match plan.crowd_modes.as_slice() {
        [] => RATES,
        given => given,
    };
    let case = |mode: &Mode| match *mode {
        Mode::Rate(rate) => Ok((format!("{subscribers} subscribers, {mode}"), rate)),
        Mode::Window(_) => bail!("the part `pubsub` needs --mode rate:N, in items per second"),
    };
    modes.iter().map(case).collect()
}

/// Publishes `rate` items a second to subscribers on all nodes.
async fn deliver(
    server: &Server,
    subscribers: usize,
    rate: u32,
    during: Duration,
) -> Result<Figures> {
    let (tally, clock) = (Arc::<Tally>::default(), Instant::now());
    let (node, publisher) = Node::create(server, &service(), FEW_ITEMS).await?;
    let audience = crowd(subscribers, async |number| {
        subscribe(server, &node, number + 1, Arc::clone(&tally), clock).await
    })
    .await?;
    let errors = Arc::clone(&tally);
    let publisher = publisher.serve(move |stanza| drop(errors.type_of(stanza)));
    server.calm().await;

    let items = (f64::from(rate) * during.as_secs_f64()).ceil() as usize;
    let begun = (Meter::start(server.pids()), Instant::now());
    let sender = publisher.clone();
    spawn_blocking(move || {
        ticks(rate.into()).take(items).try_for_each(|due| {
            let id = (due - clock).as_micros();
            let iq = format!("<iq id='{id}' {}>{}</iq>", node.attributes, node.item(id));
            sender.blocking_send(iq.into())
        })
    })
    .await?
    .context("the publisher has lost its stream")?;
    let due = (items * subscribers) as u64;
    let mut figures = tally.figures(server, due, begun).await?;
    figures.retain(|figure, _| SHOWN.contains(figure));

    drop((audience, publisher));
    tally.left().await;
    Ok(figures)
}

/// Connects a subscriber, who leaves when the result is dropped.
async fn subscribe(
    server: &Server,
    node: &Node,
    number: usize,
    tally: Arc<Tally>,
    clock: Instant,
) -> Result<mpsc::Sender<Bytes>> {
    let (_, mut client) = server.client_of(number, number).await?;
    let (name, jid) = (&node.name, address(number));
    let request =
        format!("<pubsub xmlns='{PUBSUB}'><subscribe node='{name}' jid='{jid}'/></pubsub>");
    client.send("<presence/>").await?;
    client.ask(&node.attributes, &request).await?;

    let mut last = 0;
    Ok(client.serve(move |stanza| {
        let due = stanza.text_at(&["event", "items", "item", "reading", "due"]);
        if let Some(Ok(due)) = due.map(|due| due.parse::<u64>()) {
            tally.count(due > last);
            tally.waited(clock + Duration::from_micros(due));
            last = last.max(due);
        }
    }))
}

/// Publishes one item at a time to a node that has so many `items`, and no subscribers.
async fn publish(server: &Server, owner: &str, items: u128) -> Result<Figures> {
    let (node, mut publisher) = Node::create(server, owner, MAX_ITEMS).await?;
    for id in 0..items {
        publisher.ask(&node.attributes, &node.item(id)).await?;
    }
    server.calm().await;

    let meter = Meter::start(server.pids());
    for id in items..items + u128::from(PUBLICATIONS) {
        publisher.ask(&node.attributes, &node.item(id)).await?;
    }
    let each = meter.stop()().each(PUBLICATIONS);

    let name = &node.name;
    let delete = format!("<pubsub xmlns='{PUBSUB}#owner'><delete node='{name}'/></pubsub>");
    publisher.ask(&node.attributes, &delete).await?;
    drop(publisher.serve(|_| ()));
    Ok([(Figure::AddMs, each.cpu_us / 1000.0)].into())
}

struct Node {
    name: String,
    /// The type and the recipient of requests.
    attributes: String,
}

impl Node {
    /// A new node at this address, and the client that has created it.
    async fn create(server: &Server, at: &str, max_items: u128) -> Result<(Self, Client)> {
        let (_, mut client) = server.client_of(PUBLISHER, server.first().await?).await?;
        let name = format!("n{}", server.clients().await?.next_number());
        let attributes = format!("type='set' to='{at}'");

        let request = format!(
            "<pubsub xmlns='{PUBSUB}'><create node='{name}'/><configure><x xmlns='{}' type='submit'>\
             <field var='FORM_TYPE' type='hidden'><value>{PUBSUB}#node_config</value></field>\
             <field var='pubsub#max_items'><value>{max_items}</value></field>\
             <field var='pubsub#send_last_published_item'><value>never</value></field>\
             </x></configure></pubsub>",
            ns::FORM
        );
        client.ask(&attributes, &request).await?;
        Ok((Self { name, attributes }, client))
    }

    fn item(&self, id: u128) -> String {
        format!(
            "<pubsub xmlns='{PUBSUB}'><publish node='{}'><item id='{id}'><reading xmlns='urn:example'>\
             <due>{id}</due><text>The temperature in the second hall is 21 degrees.</text>\
             </reading></item></publish></pubsub>",
            self.name
        )
    }
}

fn service() -> String {
    format!("pubsub.{DOMAIN}")
}

fn address(number: usize) -> String {
    format!("{}@{DOMAIN}", user(number))
}

const PUBSUB: &str = "http://jabber.org/protocol/pubsub";
/// Prosody lets only this user create nodes.
const PUBLISHER: usize = 0;
const SUBSCRIBERS: usize = 1000;
const RATES: &[Mode] = &[Mode::Rate(1), Mode::Rate(5), Mode::Rate(25)];
/// Keeps the cost of the peers' storage out of the comparison.
const FEW_ITEMS: u128 = 10;
const MAX_ITEMS: u128 = 2000;
const PUBLICATIONS: u64 = 200;
const SHOWN: [Figure; 5] = [
    Figure::CpuUs,
    Figure::P50Ms,
    Figure::P99Ms,
    Figure::Lost,
    Figure::Disorder,
];
