//! Links in simulated time, against a remote server in memory.

mod cluster;
mod dialling;
mod network;

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::sleep;
use xmpp_core::modules::federation::{self, Change};
use xmpp_core::router::{Command, LinkFailureKind, OnConflict, SessionId, StanzaPacker};

use self::cluster::{Cluster, LOCAL, REMOTE, packed, tls_for};
use self::network::Listener;
use crate::connection::StreamGate;

const SM: &str = "<sm xmlns='urn:xmpp:sm:3'/>";

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// A cluster whose remote server has no SRV records, and offers these features.
async fn federated(features: &str) -> Cluster {
    let cluster = Cluster::new().await;
    let mut world = cluster.network.world();
    let address = "192.0.2.1:5269".parse().expect("an address");
    world
        .listeners
        .insert(address, Listener::StartTls(tls_for(REMOTE)));
    world
        .addresses
        .insert(format!("{REMOTE}."), vec![address.ip()]);
    world.features = features.to_owned();
    drop(world);
    cluster
}

/// Checks that nothing was lost or bounced, and that the first copies are in order. Returns the
/// number of duplicates.
fn duplicates(cluster: &Cluster, sent: usize) -> usize {
    let received = cluster.received();
    let mut next = 0;
    for id in &received {
        assert!(*id <= next, "{id} overtook {next}");
        next += usize::from(*id == next);
    }
    assert_eq!((next, cluster.bounces()), (sent, Vec::new()));
    received.len() - sent
}

#[tokio::test(start_paused = true)]
async fn a_burst_arrives_once_with_few_requests_and_the_idle_link_closes() {
    for (features, rejects_sasl) in [(SM, false), ("", false), ("", true)] {
        let cluster = federated(features).await;
        cluster.network.world().rejects_sasl = rejects_sasl;
        assert!(cluster.network.world().lookups.is_empty());
        cluster.send(0..2000, "hello").await;
        assert!(cluster.drained().await < seconds(2));
        assert_eq!(duplicates(&cluster, 2000), 0);
        assert!(cluster.until(|| cluster.server().is_none()).await > seconds(590));
        let world = cluster.network.world();
        assert_eq!((world.dialled.len(), world.closing_tags), (1, 1));
        // The first requests come more often, while the window grows.
        assert!(world.requests <= 10, "{}", world.requests);
        assert_eq!(
            world.messages[0].child_count(),
            1,
            "no stanza-id and no delay"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_burst_to_a_server_that_throttles_hardly_delays_another_user() {
    for features in [SM, ""] {
        let cluster = federated(features).await;
        cluster.network.world().rate = Some(30);
        let session = SessionId(2);
        cluster.propose(&Command::PutUser {
            name: "cat",
            expected: 0,
            sealed: b"",
            max_users: 2,
        });
        let stream = cluster.propose(&Command::BindResource {
            session,
            username: "cat",
            generation: 1,
            resource: "r",
            on_conflict: OnConflict::Replace,
            max: 1,
        });
        cluster.send(0..300, &"x".repeat(3000)).await;
        for id in 1000..1003 {
            sleep(seconds(3)).await;
            let text = format!(
                "<message from='cat@{LOCAL}/r' to='bob@{REMOTE}' id='{id}'><body>hi</body></message>"
            );
            let (command, raw) = packed(&text, REMOTE).finish(session, stream);
            cluster.links().proposals.push(command, raw);
            let delay = cluster.until(|| cluster.received().contains(&id)).await;
            assert!(delay < seconds(2), "{delay:?}");
        }
        assert!(cluster.drained().await < seconds(22), "the link stays busy");
        let mut received = cluster.received();
        received.retain(|it| *it < 1000);
        assert_eq!(received, Vec::from_iter(0..300));
        assert_eq!(cluster.network.world().dialled.len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_server_that_cannot_answer_pings_gets_a_burst_on_the_first_link() {
    let cluster = federated("").await;
    cluster.network.world().return_path = None;
    cluster.send(0..100, &"x".repeat(3000)).await;
    assert!(cluster.until(|| cluster.received().len() == 100).await < seconds(7));
}

#[tokio::test(start_paused = true)]
async fn nothing_is_lost_if_the_link_is_cut() {
    for (features, outage) in [(SM, 3), ("", 3), (SM, 300), ("", 300)] {
        let cluster = federated(features).await;
        cluster.send(0..1, "hello").await;
        cluster.drained().await;
        cluster.network.world().cuts_at = Some(900);
        let listeners = std::mem::take(&mut cluster.network.world().listeners);
        cluster.send(1..2000, "hello").await;
        sleep(seconds(outage)).await;
        cluster.network.world().listeners = listeners;
        assert!(cluster.drained().await < seconds(33));
        assert!(duplicates(&cluster, 2000) < 900);
        let world = cluster.network.world();
        assert!(world.dialled.len() < 20, "attempts back off");
        let last = world.messages.last().expect("received");
        assert!(outage < 300 || last.children().any(|(name, _)| name == "delay"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_delay_names_no_server_and_is_not_added_for_a_room() {
    let cluster = federated(SM).await;
    cluster.network.world().stalls_at = Some(1);
    cluster.send(0..1, "hello").await;
    cluster.send_as("groupchat", 1..2, "hello").await;
    cluster.drained().await;
    assert_eq!(cluster.received(), [0, 0, 1]);
    let world = cluster.network.world();
    let text = |at: usize| String::from_utf8_lossy(world.messages[at].bytes()).into_owned();
    assert!(text(1).contains("<delay xmlns='urn:xmpp:delay' stamp="));
    assert!(!text(2).contains("<delay"));
}

#[tokio::test(start_paused = true)]
async fn a_server_that_stops_reading_is_replaced() {
    for features in [SM, ""] {
        let cluster = federated(features).await;
        cluster.network.world().stalls_at = Some(10);
        cluster.send(0..100, "hello").await;
        assert!(cluster.drained().await < seconds(60));
        assert_eq!(duplicates(&cluster, 100), 10);
    }
}

#[tokio::test(start_paused = true)]
async fn a_server_that_cannot_answer_pings_gets_no_duplicates() {
    let cluster = federated("").await;
    cluster.network.world().return_path = None;
    cluster.send(0..100, "hello").await;
    assert!(cluster.drained().await > seconds(30));
    assert_eq!(duplicates(&cluster, 100), 0);
    assert!(cluster.network.world().requests > 1, "the ping is repeated");
}

#[tokio::test(start_paused = true)]
async fn a_route_that_waits_is_tried_as_soon_as_the_remote_server_connects() {
    let cluster = federated(SM).await;
    cluster.send(0..1, "hello").await;
    cluster.drained().await;
    cluster.network.world().cuts_at = Some(2);
    let listeners = std::mem::take(&mut cluster.network.world().listeners);
    cluster.send(1..2, "hello").await;
    cluster
        .until(|| cluster.network.world().dialled.len() >= 9)
        .await;
    cluster.network.world().listeners = listeners;
    let (command, raw) = StanzaPacker::default().finish_remote(LOCAL, REMOTE);
    cluster.links().proposals.push(command, raw);
    assert!(cluster.drained().await < seconds(2));
}

#[tokio::test(start_paused = true)]
async fn another_node_takes_over_from_one_that_is_killed() {
    let cluster = federated(SM).await;
    cluster.network.world().stalls_at = Some(1500);
    cluster.send(0..2000, "hello").await;
    cluster.until(|| cluster.received().len() == 1500).await;
    let server = cluster.server().expect("served");
    cluster.members[server]
        .is_isolated
        .store(true, Ordering::Relaxed);
    cluster.tasks[server].abort();
    cluster.propose(&Command::NodeDown {
        node: server as u64 + 1,
        run: 1,
    });
    assert!(cluster.drained().await < seconds(2));
    assert!(duplicates(&cluster, 2000) <= 1500);
}

#[tokio::test(start_paused = true)]
async fn a_node_without_contact_with_the_leader_writes_nothing() {
    let cluster = federated("").await;
    cluster.network.world().return_path = None;
    cluster.send(0..1, "hello").await;
    cluster
        .until(|| cluster.network.world().requests == 1)
        .await;
    let server = cluster.server().expect("served");
    cluster.members[server]
        .is_isolated
        .store(true, Ordering::Relaxed);
    sleep(seconds(60)).await;
    let world = cluster.network.world();
    assert_eq!((world.requests, world.closing_tags), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn a_node_that_stops_hands_over_without_duplicates() {
    for features in [SM, ""] {
        let cluster = federated(features).await;
        cluster.send(0..1, "hello").await;
        cluster.drained().await;
        cluster.send(1..100, "hello").await;
        sleep(Duration::from_millis(10)).await;
        assert_eq!(cluster.route(|it| it.queue.len()), 99);
        let member = &cluster.members[cluster.server().expect("served")];
        member.stream_gate.send_replace(StreamGate::Shut);
        member.links.applied.wake_all();
        cluster.send(100..200, "hello").await;
        assert!(cluster.drained().await < seconds(3));
        assert_eq!(duplicates(&cluster, 200), 0);
        assert_eq!(member.links.applied.streams(), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn links_that_take_turns_repeat_nothing_and_do_not_fail() {
    for features in [SM, ""] {
        let cluster = federated(features).await;
        cluster.tasks[1].abort();
        cluster.members[0].links.set_files(0);
        cluster.network.world().rate = Some(30);
        cluster.send(0..4, &"x".repeat(200_000)).await;
        // The only link must give way to a route of the same sender.
        let text = format!("<message from='ann@{LOCAL}/r' to='bob@c.test' id='c'/>");
        cluster.until(|| cluster.server().is_some()).await;
        cluster.submit(&text, "c.test").await;
        cluster.drained().await;
        assert_eq!(cluster.received(), [0, 1, 2, 3]);
        assert!(cluster.network.world().dialled.len() > 1, "it gave way");
        cluster.until(|| cluster.bounces().len() == 1).await;
        let totals = federation::totals(&cluster.links().applied.router());
        assert_eq!(totals.failures[LinkFailureKind::Lost as usize], 0);
    }
}

#[tokio::test(start_paused = true)]
async fn xep_0478_only_a_stanza_above_the_limit_is_bounced() {
    for features in [SM, ""] {
        let limit =
            "<limits xmlns='urn:xmpp:stream-limits:0'><max-bytes>10000</max-bytes></limits>";
        let cluster = federated(&format!("{features}{limit}")).await;
        cluster.send(0..1, "hello").await;
        cluster.send(1..2, &"x".repeat(10_000)).await;
        cluster.send(2..3, "hello").await;
        cluster.drained().await;
        assert_eq!(cluster.received(), [0, 2]);
        let bounces = cluster.bounces();
        assert!(
            bounces.len() == 1 && bounces[0].contains("id='1'"),
            "{bounces:?}"
        );
        assert_eq!(cluster.network.world().dialled.len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn an_answer_above_the_limit_reaches_the_server_as_an_error() {
    let limit = "<limits xmlns='urn:xmpp:stream-limits:0'><max-bytes>10000</max-bytes></limits>";
    let cluster = federated(&format!("{SM}{limit}")).await;
    let long = "x".repeat(10_000);
    let result = format!(
        "<iq from='ann@{LOCAL}/r' to='bob@{REMOTE}/r' type='result' id='7'><x xmlns='x'>{long}</x></iq>"
    );
    cluster.submit(&result, REMOTE).await;
    cluster.drained().await;

    assert_eq!(cluster.received(), [7]);
    let error = cluster.network.world().messages[0].bytes().clone();
    assert!(String::from_utf8_lossy(&error).contains("<policy-violation "));
    assert_eq!(dropped(&cluster, "replaced"), 1);
}

#[tokio::test(start_paused = true)]
async fn an_error_on_the_link_reaches_the_sender_once_for_each_stanza() {
    let cluster = federated("").await;
    cluster.network.world().cannot_decode = true;
    for ids in [0..1, 1..4000] {
        cluster.send(ids, "hello").await;
        cluster.drained().await;
    }

    let bounces = cluster.bounces();
    assert_eq!(bounces.len(), 4000);
    assert!(bounces.iter().all(|it| it.contains("<bad-request ")));
    assert_eq!(dropped(&cluster, "unexpected"), 1);
    assert_eq!(cluster.network.world().dialled.len(), 1);
}

/// The sum of the nodes' counters for this cause.
fn dropped(cluster: &Cluster, cause: &str) -> u64 {
    let name = format!("xmpp_remote_dropped_total{{cause=\"{cause}\"}} ");
    let count = |text: String| {
        text.lines()
            .find_map(|it| it.strip_prefix(&name)?.parse::<u64>().ok())
    };
    let members = cluster.members.iter();
    members
        .filter_map(|it| count(it.links.applied.metrics().encode()))
        .sum()
}

#[tokio::test(start_paused = true)]
async fn blocking_a_domain_ends_its_link() {
    let cluster = federated(SM).await;
    cluster.send(0..1, "hello").await;
    cluster.drained().await;
    let member = &cluster.members[cluster.server().expect("served")];
    cluster.change(Change::Block(REMOTE.to_owned(), true)).await;
    assert!(cluster.until(|| member.links.applied.streams() == 0).await < seconds(1));
}
