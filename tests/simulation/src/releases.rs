//! Members whose release is older than the previous one.

use xmpp_node_api::status::reason::TOO_OLD;
use xmpp_node_api::version::{TooOld, VERSION};

use super::host::{Host, Setup};
use super::world::World;

#[test]
fn a_member_waits_beside_old_ones_until_a_majority_is_upgraded() {
    let mut world = cluster(VERSION_TOO_OLD);
    restart_as(&mut world, &[0], VERSION);
    world.until("the others serve", TIMEOUT_MS, |it| {
        it.hosts[1..].iter().all(Host::is_ready)
    });
    let applied = |world: &World| node(world, 0).streams.applied.router().digest();
    pass(&mut world, 1000);
    let before = applied(&world);
    pass(&mut world, 10_000);

    assert_eq!(obstacle(&world, 0), Some(TOO_OLD));
    assert!(TOO_OLD.ends_with(TooOld::FIX));
    assert!(!node(&world, 0).consensus.is_confirmed_member());
    assert_eq!(applied(&world), before);
    assert!(world.hosts[1..].iter().all(Host::is_ready));

    restart_as(&mut world, &[1, 2], VERSION);
    world.until("all are ready", TIMEOUT_MS, all_are_ready);
}

#[test]
fn an_old_member_that_returns_stops_nobody() {
    let mut world = cluster(VERSION);
    let old = (world.leader().expect("a leader") + 1) % 3;
    let others = [(old + 1) % 3, (old + 2) % 3];

    restart_as(&mut world, &[old], VERSION_TOO_OLD);
    for _ in 0..100 {
        pass(&mut world, 50);
        assert!(others.iter().all(|it| world.hosts[*it].is_ready()));
    }

    restart_as(&mut world, &others[..1], VERSION);
    world.until("the others are ready again", TIMEOUT_MS, |world| {
        others.iter().all(|it| world.hosts[*it].is_ready())
    });
}

#[test]
fn no_node_joins_across_the_gap() {
    for (members, newcomer) in [(VERSION, VERSION_TOO_OLD), (VERSION_TOO_OLD, VERSION)] {
        let mut world = cluster(members);
        let host = world.add_host();
        world.hosts[host].version = newcomer;
        world.start(host);
        pass(&mut world, 5000);
        assert_eq!(node(&world, 0).consensus.members().len(), 3, "{newcomer}");
    }
}

/// Three members that report this version. They have started as this build, because an old one
/// would not check the others.
fn cluster(version: &'static str) -> World {
    super::log();
    let mut world = World::of(1, Some(3), Setup::default());
    world.until("all are ready", TIMEOUT_MS, all_are_ready);
    world.hosts.iter_mut().for_each(|it| it.version = version);
    world
}

fn restart_as(world: &mut World, hosts: &[usize], version: &'static str) {
    hosts.iter().for_each(|it| world.hosts[*it].kill());
    for &host in hosts {
        world.hosts[host].version = version;
        world.start(host);
    }
}

fn all_are_ready(world: &World) -> bool {
    world.hosts.iter().all(Host::is_ready)
}

fn pass(world: &mut World, milliseconds: u64) {
    (0..milliseconds).for_each(|_| world.step(false));
}

fn node(world: &World, host: usize) -> &xmpp_node::node::Node {
    world.hosts[host].node().expect("it runs")
}

fn obstacle(world: &World, host: usize) -> Option<&'static str> {
    let clock = world.hosts[host].handle().expect("it runs");
    let _its_time = clock.enter();
    node(world, host).readiness().err()
}

const VERSION_TOO_OLD: &str = "0.7.0 (5f41567)";
const TIMEOUT_MS: u64 = 20_000;
