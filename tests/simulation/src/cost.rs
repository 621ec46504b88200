//! The heartbeats and packets that a cluster saves: each wakes a process, and their number does not
//! depend on the machine.

use std::sync::Arc;
use std::time::Duration;

use xmpp_core::router::Command;
use xmpp_node_api::config::Timing;

use super::Announce;
use super::host::Setup;
use super::world::World;

const MILLISECONDS: u64 = 4000;

/// Three nodes that have settled, and their leader.
fn settled(timing: Timing) -> (World, usize) {
    let setup = Setup {
        timing,
        ..Setup::default()
    };
    let mut world = World::of(1, Some(3), setup);
    (0..2000).for_each(|_| world.step(false));
    let leader = world.leader().expect("the cluster is complete");
    (world, leader)
}

#[test]
fn members_take_their_snapshots_one_after_another() {
    let _announce = Announce(1);
    let (mut world, leader) = settled(Timing::default());
    let node = Arc::clone(world.hosts[leader].node().expect("it leads"));
    for host in &mut world.hosts {
        host.has_slow_syncs = false;
    }

    // One entry in 20 ms, so each index stands for a moment.
    let mut taken = [0; 3];
    while taken.contains(&0) {
        node.streams.proposals.propose(&Command::NodeUp);
        (0..20).for_each(|_| world.step(false));
        for (first, host) in taken.iter_mut().zip(&world.hosts) {
            if *first == 0 {
                *first = host.node().expect("it runs").consensus.snapshot_index();
            }
        }
    }

    // Without turns, all would begin within one period of the compaction.
    taken.sort_unstable();
    assert!(taken[2] - taken[0] > 6, "{taken:?}");
}

#[test]
fn a_cluster_at_rest_leaves_heartbeats_out_only_if_its_timeouts_allow_it() {
    let _announce = Announce(1);
    for (election_max, apart) in [(300, 100), (299, 50)] {
        let (mut world, leader) = settled(Timing {
            election_max: Duration::from_millis(election_max),
            ..Timing::default()
        });
        let follower = &world.hosts[(leader + 1) % world.hosts.len()];
        let contact = Arc::clone(&follower.node().expect("it runs").streams.contact);
        let clock = follower.handle().expect("it runs");
        let mut longest = 0;
        for _ in 0..MILLISECONDS {
            world.step(false);
            let _its_time = clock.enter();
            longest = longest.max(contact.age().as_millis());
        }
        assert!(longest.abs_diff(apart) < 10, "{longest} ms, not {apart}");
    }
}

#[test]
fn a_leader_at_rest_keeps_its_contact_through_a_pause_of_two_heartbeats() {
    let _announce = Announce(1);
    let (mut world, leader) = settled(Timing::default());
    let node = Arc::clone(world.hosts[leader].node().expect("it leads"));
    let gate = node.streams.contact.watch();
    // The pauses begin at all phases of the heartbeats.
    for _ in 0..50 {
        world.hosts[leader].frozen = Some((world.now, 120));
        (0..702).for_each(|_| world.step(false));
        assert!(!gate.has_changed().expect("it runs"), "at {}", world.now);
    }
}

#[test]
fn a_leader_ceases_to_rest_when_a_heartbeat_is_not_answered() {
    let _announce = Announce(1);
    let (mut world, leader) = settled(Timing::default());
    let follower = &world.hosts[(leader + 1) % world.hosts.len()];
    let contact = Arc::clone(&follower.node().expect("it runs").streams.contact);
    let clock = follower.handle().expect("it runs");
    let until_heartbeat = |world: &mut World| {
        let age = || {
            let _its_time = clock.enter();
            contact.age()
        };
        let heard = |_: &u64| {
            let before = age();
            world.step(false);
            age() < before
        };
        (1..1000).find(heard).expect("heartbeats go on")
    };
    until_heartbeat(&mut world);
    (0..20).for_each(|_| world.step(false));
    let to = world.hosts[leader].address;
    for host in &world.hosts {
        world
            .network
            .way(host.address, to, |way| way.blocked = true);
    }
    // The leader misses the answer to the first of these when it sends the second.
    let apart = [(); 3].map(|()| until_heartbeat(&mut world));
    // The leader waits for an answer for one period and two round trips.
    assert!((45..75).contains(&apart[2]), "{apart:?}");
}

#[test]
fn with_ordinary_disks_not_every_follower_gets_a_packet_for_each_entry() {
    let _announce = Announce(1);
    let (mut world, leader) = settled(Timing::default());
    let node = Arc::clone(world.hosts[leader].node().expect("it leads"));
    let from = world.hosts[leader].address;
    let before = (world.network.packets_from(from), node.consensus.committed());
    for _ in 0..MILLISECONDS {
        node.streams.proposals.propose(&Command::NodeUp);
        world.step(false);
    }
    let packets = world.network.packets_from(from) - before.0;
    let entries = node.consensus.committed() - before.1;
    assert!(packets < 2 * entries, "{packets} for {entries} entries");
}

#[test]
fn under_steady_traffic_the_slower_follower_gets_heartbeats_as_at_rest() {
    let _announce = Announce(1);
    let (mut world, leader) = settled(Timing::default());
    let node = Arc::clone(world.hosts[leader].node().expect("it leads"));
    for host in &mut world.hosts {
        host.has_slow_syncs = false;
    }
    let mut longest = 0;
    for now in 0..MILLISECONDS {
        if now % 10 == 0 {
            node.streams.proposals.propose(&Command::NodeUp);
        }
        world.step(false);
        // The cluster rested when the traffic began.
        for host in world.hosts.iter().filter(|_| now > 1000) {
            let clock = host.handle().expect("it runs");
            let _its_time = clock.enter();
            let contact = &host.node().expect("it runs").streams.contact;
            longest = longest.max(contact.age().as_millis());
        }
    }
    assert!((90..150).contains(&longest), "{longest} ms");
}

#[test]
fn a_follower_that_gets_committed_entries_syncs_several_at_once() {
    let _announce = Announce(1);
    let (mut world, leader) = settled(Timing::default());
    let slower = (leader + 1) % world.hosts.len();
    let node = Arc::clone(world.hosts[slower].node().expect("it runs"));
    let from = world.hosts[slower].address;
    let to = world.hosts[leader].address;
    for host in &mut world.hosts {
        host.has_slow_syncs = false;
    }
    let counts = || {
        let metrics = node.metrics.encode();
        let syncs = metrics.lines().find_map(|it| {
            it.strip_prefix("xmpp_fsync_seconds_count ")?
                .parse::<u64>()
                .ok()
        });
        (syncs.expect("is a metric"), node.consensus.committed())
    };

    let before = counts();
    for now in 0..2000 {
        // The follower's answers come in bursts, so it is not in the quickest majority.
        world
            .network
            .way(from, to, |way| way.blocked = now % 20 != 0);
        if now % 20 == 0 {
            node.streams.proposals.propose(&Command::NodeUp);
        }
        world.step(false);
    }

    let after = counts();
    let syncs = after.0 - before.0;
    let entries = after.1 - before.1;
    println!("{syncs} syncs for {entries} entries");
    assert!(4 * syncs < 3 * entries);
}
