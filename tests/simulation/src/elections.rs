//! Elections among five members in two distant places, of which each has two that survive the
//! leader.

use std::sync::Arc;
use std::time::Duration;

use xmpp_core::router::Command;
use xmpp_node::node::Node;

use super::host::Setup;
use super::world::World;
use super::{first_seed, log};

/// The founder.
const LEADER: usize = 0;
/// The machines beside the leader, and those at a distance.
const NEAR: [usize; 2] = [2, 3];
const FAR: [usize; 2] = [1, 4];

/// A cluster at rest, in which all logs are equal.
fn cluster() -> World {
    log();
    let mut setup = Setup::default();
    setup.distances.round_trips = [300, 300, 0];
    // Raising the level would be an entry at an unknown time.
    setup.timing.raise_level_after = Duration::from_secs(3600);
    let mut world = World::of(first_seed(), Some(5), setup);
    for host in &mut world.hosts {
        host.has_slow_syncs = false;
    }

    pass(&mut world, 2000);
    assert_eq!(world.leader(), Some(LEADER));
    world
}

fn pass(world: &mut World, time: u64) {
    (0..time).for_each(|_| world.step(false));
}

fn node(world: &World, host: usize) -> Arc<Node> {
    Arc::clone(world.hosts[host].node().expect("it runs"))
}

/// Nothing gets from this machine to the distant ones, or back.
fn cut_off_from_far(world: &World, host: usize) {
    for far in FAR {
        let one = world.hosts[host].address;
        let other = world.hosts[far].address;
        world.network.way(one, other, |way| way.blocked = true);
        world.network.way(other, one, |way| way.blocked = true);
    }
}

#[test]
fn rivals_that_each_have_a_neighbour_do_not_split_the_votes() {
    for rivals in [[NEAR[0], FAR[0]], [FAR[0], NEAR[0]]] {
        let mut world = cluster();
        let term = node(&world, LEADER).consensus.term();
        world.hosts[LEADER].lose_power();
        pass(&mut world, 200);
        for host in NEAR.into_iter().chain(FAR) {
            let node = node(&world, host);
            world.hosts[host].run(async move { node.consensus.end_lease() });
        }
        pass(&mut world, 1);

        // The second one asks before it can hear of the first.
        for rival in rivals {
            let node = node(&world, rival);
            world.hosts[rival].run(async move { node.consensus.time_out().await });
            pass(&mut world, 50);
        }

        world.until("one of them leads", 1000, |world| world.leader().is_some());
        let leader = world.leader().expect("it was just elected");
        assert_eq!(node(&world, leader).consensus.term(), term + 1);
    }
}

#[test]
fn a_rival_that_reaches_no_quorum_does_not_keep_another_from_winning() {
    let mut world = cluster();
    let mut near = NEAR;
    near.sort_by_key(|host| node(&world, *host).consensus.local.id);
    let [hopeless, winner] = near;

    // Once it has forgotten the distance, it asks more often than answers from there can arrive.
    cut_off_from_far(&world, hopeless);
    pass(&mut world, 6000);

    // The distant members lack the last entry, so they cannot win.
    cut_off_from_far(&world, LEADER);
    node(&world, LEADER)
        .streams
        .proposals
        .propose(&Command::NodeUp);
    pass(&mut world, 200);
    world.hosts[LEADER].lose_power();

    world.until("a member leads", 10_000, |world| world.leader().is_some());
    assert_eq!(world.leader(), Some(winner));
}
