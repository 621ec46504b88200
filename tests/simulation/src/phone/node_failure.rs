//! How long sessions wait after their node has failed. See [`xmpp_replication::detach_times`].

use std::sync::Arc;
use std::time::Duration;

use xmpp_core::ns;
use xmpp_core::router::{Command, Level, Limits};
use xmpp_node::connection::StreamGate;
use xmpp_node_api::config::{Clients, Timing};

use super::{Client, DIES, LIVES, OTHER, TIMEOUT_MS, at_desk, plain};
use crate::host::{DOMAIN, Setup};
use crate::world::World;

const RESUMABLE: &str = "resume='true'";

#[test]
fn only_resumable_sessions_of_a_failed_node_wait_for_ten_minutes() {
    let (mut world, mut romeo) = cluster(None);
    let mut late = bound(&mut world, DIES, "late", RESUMABLE);
    let _others = [
        bound(&mut world, DIES, "never", RESUMABLE),
        bound(&mut world, DIES, "hasty", "resume='true' max='20'"),
        bound(&mut world, DIES, "counting", ""),
    ];
    drop(bound(&mut world, LIVES, "dropped", RESUMABLE));
    world.hosts[DIES].lose_power();
    // For the first 20 seconds, the node may only be paused.
    romeo.listen(&mut world, 20 + 60);
    assert_eq!(sessions(&world), ["late", "never"]);
    // The node comes back as a new run, and then all nodes start from their disks and elect a
    // leader.
    world.start(DIES);
    romeo.listen(&mut world, 60);
    write_to(&mut romeo, "late", "I waited");
    romeo.listen(&mut world, 1);
    for host in [DIES, LIVES, OTHER] {
        world.hosts[host].kill();
        world.start(host);
    }
    let mut nobody = Client::new();
    nobody.listen(&mut world, 590);
    resume(&mut late, &mut world, LIVES);
    late.wait_for(&mut world, "I waited");
    assert_eq!(sessions(&world), ["late", "never"]);
    drop(late);
    nobody.listen(&mut world, 60);
    assert_eq!(sessions(&world), [""; 0]);
}

#[test]
fn a_resumed_session_waits_long_again_also_if_its_node_closed_the_stream_for_lack_of_a_quorum() {
    let (mut world, mut romeo) = cluster(None);
    // With the leader as its node, nothing but the end of the stream detaches the session.
    let leader = world.leader().expect("the cluster is complete");
    let others = [1, 2].map(|next| (leader + next) % 3);
    let mut phone = bound(&mut world, others[0], "phone", RESUMABLE);
    phone.connection = Client::new().connection;
    romeo.listen(&mut world, 5);
    resume(&mut phone, &mut world, leader);
    for host in others {
        world.hosts[host].lose_power();
    }
    let node = Arc::clone(world.hosts[leader].node().expect("it runs"));
    let is_shut = |_: &World| *node.streams.stream_gate.borrow() == StreamGate::Shut;
    world.until("it closes its streams", 1_000, is_shut);
    phone.listen(&mut world, 1);
    world.start(others[0]);
    phone.listen(&mut world, 120);
    resume(&mut phone, &mut world, others[0]);
}

#[test]
fn a_time_that_was_set_also_holds_after_a_node_has_failed() {
    let (mut world, mut romeo) = cluster(Some(Duration::from_secs(30)));
    let _phone = bound(&mut world, DIES, "phone", RESUMABLE);
    world.hosts[DIES].lose_power();
    // The time begins after the 20 seconds in which the node may only be paused.
    romeo.listen(&mut world, 20 + 25);
    assert_eq!(sessions(&world), ["phone"]);
    romeo.listen(&mut world, 35);
    assert_eq!(sessions(&world), [""; 0]);
}

#[test]
fn large_queues_of_a_failed_node_give_way_when_space_is_short() {
    let (mut world, mut romeo) = cluster(None);
    let _phones = ["busy", "quiet"].map(|name| bound(&mut world, DIES, name, RESUMABLE));
    world.hosts[DIES].lose_power();
    write_to(&mut romeo, "quiet", "short");
    write_to(&mut romeo, "busy", &"long ".repeat(20_000));
    romeo.listen(&mut world, 90);
    assert_eq!(sessions(&world), ["busy", "quiet"]);
    let node = Arc::clone(world.hosts[OTHER].node().expect("it runs"));
    world.hosts[OTHER].run(async move {
        let shrink = Command::Configure {
            cluster: "c1",
            domain: DOMAIN,
            limits: Limits {
                state_bytes: 190_000,
                ..Limits::default()
            },
            expected: 1,
        };
        node.consensus.configure(&shrink).await.expect("new limits");
    });
    romeo.listen(&mut world, 90);
    assert_eq!(sessions(&world), ["quiet"]);
}

/// Three nodes with this `clients.detach_timeout` and the user juliet, and romeo at the host
/// [`OTHER`].
fn cluster(detach_timeout: Option<Duration>) -> (World, Client) {
    let seconds = Duration::from_secs;
    let setup = Setup {
        timing: Timing {
            heartbeat: seconds(1),
            election_min: seconds(3),
            election_max: seconds(5),
            silence: seconds(4),
            quorum_grace: seconds(20),
            ..super::setup().timing
        },
        clients: Clients {
            plain: true,
            detach_timeout,
            ..Clients::default()
        },
        ..super::setup()
    };
    let mut world = World::of(7, Some(3), setup);
    world.until("the level rises", TIMEOUT_MS, |world| {
        let mut nodes = world.hosts.iter().filter_map(|host| host.node());
        nodes.all(|node| node.streams.applied.router().level() == Level::NEWEST)
    });
    at_desk(&mut world, "juliet").send("</stream:stream>");
    let romeo = at_desk(&mut world, "romeo");
    (world, romeo)
}

/// Logs juliet in on a new connection, and plays `then`.
fn log_in(client: &mut Client, world: &mut World, host: usize, then: &str) {
    let header = format!(
        "> <stream:stream xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams' to='{DOMAIN}' version='1.0'>"
    );
    let secret = plain("juliet");
    let sasl = ns::SASL;
    let script = format!(
        "connect\n{header}\n< PLAIN\n> <auth xmlns='{sasl}' mechanism='PLAIN'>{secret}</auth>\n< <success\n{header}\n< <bind\n{then}"
    );
    client.play(&script, world, host, &mut Client::new());
}

/// A client of juliet that has enabled XEP-0198 with these attributes.
fn bound(world: &mut World, host: usize, resource: &str, attributes: &str) -> Client {
    let bind = ns::BIND;
    let sm = ns::SM;
    let announced = match attributes {
        RESUMABLE => "max='30'",
        _ => "<enabled",
    };
    let script = format!(
        "> <iq type='set' id='b'><bind xmlns='{bind}'><resource>{resource}</resource></bind></iq>\n< <jid>\n\
         > <enable xmlns='{sm}' {attributes}/>\n< {announced}"
    );
    let mut client = Client::new();
    log_in(&mut client, world, host, &script);
    client
}

fn resume(client: &mut Client, world: &mut World, host: usize) {
    let sm = ns::SM;
    let script = format!("> <resume xmlns='{sm}' previd='{{id}}' h='{{h}}'/>\n< <resumed");
    log_in(client, world, host, &script);
}

fn write_to(romeo: &mut Client, resource: &str, body: &str) {
    romeo.send(&format!(
        "<message type='chat' to='juliet@{DOMAIN}/{resource}'><body>{body}</body></message>"
    ));
}

/// The resources of juliet's sessions.
fn sessions(world: &World) -> Vec<String> {
    let node = world.hosts[OTHER].node().expect("it runs");
    let router = node.streams.applied.router();
    let juliet = router.user("juliet").expect("she was added");
    juliet.sessions.keys().cloned().collect()
}
