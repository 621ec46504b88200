//! One short case for each kind of silent fault. [`super::liveness`] has the rules that judge them
//! all.

use std::sync::Arc;

use tokio::sync::oneshot;
use xmpp_core::router::Command;
use xmpp_node_api::admin::ErrorCode;

use super::host::Setup;
use super::liveness::{RECOVERY, SERVICE};
use super::silent::{CUT, Fault, Traffic, Trial};
use super::ways::{Distances, Firewall};
use super::world::World;
use super::{first_seed, log};

/// Three nodes at these distances.
fn cluster(distances: Distances) -> Trial {
    log();
    Trial::new(first_seed(), 3, distances)
}

/// Three nodes side by side.
fn near() -> Trial {
    cluster(Distances::default())
}

impl Trial {
    /// A fault lasts for longer than the cluster may take to serve again. Then the cluster gets
    /// over it.
    fn endure(mut self, fault: Fault, host: fn(&Self) -> usize) {
        self.cause(fault, host(&self), self.limit(SERVICE) + 1000);
        self.finish();
    }

    /// The cluster rests, and then gets commands again.
    fn pause(&mut self) {
        self.traffic = Traffic::None;
        self.pass(5000);
        self.traffic = Traffic::Light;
        self.pass(2000);
    }

    fn finish(mut self) {
        self.outlast();
        self.pass(2000);
        self.world.end();
    }
}

#[test]
fn a_cluster_founded_at_a_distance_serves_after_a_pause() {
    for round_trip in [70, 300] {
        let mut trial = cluster(Distances::equal(round_trip));
        trial.pause();
        trial.finish();
    }
}

#[test]
fn a_distance_may_begin_and_end_at_rest_and_under_traffic() {
    let mut trial = near();
    for traffic in [Traffic::None, Traffic::Dense] {
        for round_trip in [300, 0] {
            trial.traffic = traffic;
            trial.pass(1000);
            trial.world.network.spread(Distances::equal(round_trip));
            trial.pass(2000);
        }
    }
    trial.traffic = Traffic::Light;
    trial.finish();
}

#[test]
fn a_distant_cluster_replaces_a_leader_that_is_killed() {
    cluster(Distances::equal(150)).endure(Fault::Killed, Trial::leader);
}

#[test]
fn a_distant_cluster_replaces_a_leader_that_loses_power() {
    cluster(Distances::equal(300)).endure(Fault::PowerCut, Trial::leader);
}

#[test]
fn a_new_leader_commits_after_a_few_round_trips_however_long_its_log_is() {
    commit_after_failover(false);
}

#[test]
fn a_new_leader_commits_as_soon_if_its_follower_lacks_an_entry() {
    commit_after_failover(true);
}

fn commit_after_failover(is_follower_behind: bool) {
    let mut trial = near();
    trial.traffic = Traffic::Dense;
    let committed = |trial: &Trial, host: usize| {
        let node = trial.world.hosts[host].node().expect("it runs");
        node.consensus.committed()
    };
    while committed(&trial, trial.leader()) < 1000 {
        for host in &trial.world.hosts {
            let node = host.node().expect("it runs");
            node.streams.proposals.propose(&Command::NodeUp);
        }
        trial.pass(2);
    }
    trial.traffic = Traffic::None;
    trial.world.network.spread(Distances::equal(300));
    trial.pass(3000);
    let former = trial.leader();
    let before = committed(&trial, former);
    for host in &mut trial.world.hosts {
        host.has_slow_syncs = false;
    }
    if is_follower_behind {
        trial.cause(Fault::OneLink, former, 8000);
        let node = trial.world.hosts[former].node().expect("it runs");
        node.streams.proposals.propose(&Command::NodeUp);
        trial.pass(200);
    }

    trial.cause(Fault::Killed, former, 8000);
    let leads = |trial: &Trial, host: &usize| {
        let node = trial.world.hosts[*host].node();
        node.is_some_and(|node| node.consensus.leader() == Some(node.consensus.local.id))
    };
    let leader = loop {
        trial.pass(10);
        if let Some(leader) = (0..3).find(|host| *host != former && leads(&trial, host)) {
            break leader;
        }
    };
    // The question, the entries after it, and half a round trip to spare.
    trial.pass(750);
    assert!(committed(&trial, leader) > before);
    trial.traffic = Traffic::Light;
    trial.finish();
}

#[test]
fn a_distant_member_with_jitter_takes_the_place_of_a_near_one() {
    let mut trial = cluster(Distances {
        round_trips: [0, 300, 200],
        jitter: 40,
    });
    trial.pause();
    trial.endure(CUT, Trial::leader);
}

#[test]
fn a_leader_that_returns_from_a_short_cut_ends_no_stream_of_another_node() {
    let mut trial = near();
    for time in [1000, 150, 250, 350, 500] {
        trial.cause(CUT, trial.leader(), time);
        trial.pass(time + trial.limit(RECOVERY));
    }
    trial.finish();
}

#[test]
fn a_leader_that_hears_one_follower_again_before_the_other_ends_no_stream() {
    let mut trial = near();
    for time in [350, 400, 450, 500, 550] {
        let leader = trial.leader();
        let block = |trial: &Trial, distance: usize, blocked: bool| {
            let World { hosts, network, .. } = &trial.world;
            let from = &hosts[(leader + distance) % 3];
            let to = &hosts[leader];
            network.way(from.address, to.address, |way| way.blocked = blocked);
        };

        block(&trial, 1, true);
        block(&trial, 2, true);
        trial.pass(time);
        block(&trial, 1, false);

        // The general rules excuse a follower that has no good way to the leader.
        for elapsed in 0..2000 {
            block(&trial, 2, elapsed < 50);
            trial.pass(1);
            let liveness = trial.world.liveness.as_ref().expect("it is watched");
            assert_eq!(liveness.clients(), 3, "after a cut of {time} ms");
        }
    }
    trial.finish();
}

#[test]
fn a_leader_that_returns_from_a_long_cut_ends_no_stream_of_another_node() {
    let mut trial = near();
    trial.cause(CUT, trial.leader(), 9000);
    trial.finish();
}

#[test]
fn a_leader_that_is_not_heard_is_replaced() {
    near().endure(Fault::Mute, Trial::leader);
}

#[test]
fn a_leader_that_hears_nothing_is_replaced() {
    near().endure(Fault::Deaf, Trial::leader);
}

#[test]
fn a_flapping_leader_ends_no_stream_of_another_node() {
    near().endure(Fault::Flapping(700), Trial::leader);
}

#[test]
fn a_flapping_follower_disturbs_nobody() {
    near().endure(Fault::Flapping(700), Trial::follower);
}

#[test]
fn one_broken_link_leaves_a_majority_that_serves() {
    near().endure(Fault::OneLink, Trial::leader);
}

#[test]
fn a_leader_whose_port_drops_packets_is_replaced() {
    near().endure(Fault::Port(Firewall::Drops), Trial::leader);
}

#[test]
fn a_leader_whose_port_rejects_packets_is_replaced() {
    near().endure(Fault::Port(Firewall::Rejects), Trial::leader);
}

#[test]
fn a_follower_whose_port_is_closed_disturbs_nobody() {
    near().endure(Fault::Port(Firewall::Drops), Trial::follower);
}

#[test]
fn a_follower_whose_port_is_closed_is_not_ready_at_rest_either() {
    let mut trial = near();
    trial.traffic = Traffic::None;
    trial.pass(2000);
    let follower = trial.follower();
    trial.cause(Fault::Port(Firewall::Drops), follower, 5000);
    trial.pass(3000);
    for _ in 0..50 {
        trial.pass(20);
        assert!(!trial.world.hosts[follower].is_ready());
    }
    trial.traffic = Traffic::Light;
    trial.finish();
}

#[test]
fn a_cluster_serves_while_packets_are_lost() {
    let mut trial = near();
    trial.traffic = Traffic::Dense;
    trial.endure(Fault::Loss(5), Trial::leader);
}

#[test]
fn a_follower_whose_disk_hangs_disturbs_nobody() {
    near().endure(Fault::DiskHangs, Trial::follower);
}

#[test]
fn nobody_says_ready_while_a_hanging_disk_is_needed_for_the_majority() {
    let mut trial = near();
    let follower = trial.follower();
    trial.cause(Fault::DiskHangs, trial.leader(), 11_000);
    trial.pass(2000);
    trial.cause(Fault::Killed, follower, 9000);
    trial.finish();
}

#[test]
fn a_flood_of_log_ins_causes_no_election() {
    let mut trial = near();
    trial.pass(500);
    for host in [trial.leader(), trial.follower()] {
        trial.cause(Fault::Flood, host, 0);
    }
    trial.finish();
}

#[test]
fn a_flood_of_log_ins_gets_in_while_the_leader_is_replaced() {
    let mut trial = cluster(Distances::equal(40));
    let leader = trial.leader();
    let follower = trial.follower();
    trial.cause(Fault::Flood, follower, 0);
    trial.pass(50);
    trial.cause(Fault::PowerCut, leader, 3000);
    trial.finish();
}

#[test]
fn a_member_that_has_no_leader_for_a_moment_rejects_a_recovery() {
    let mut world = World::of(1, Some(3), Setup::default());
    world.hosts[1].kill();
    world.start(1);
    world.until("it knows the members", 1000, |world| {
        let node = world.hosts[1].node();
        node.is_some_and(|it| !it.consensus.members().is_empty())
    });
    let node = Arc::clone(world.hosts[1].node().expect("it runs"));
    let (sender, answer) = oneshot::channel();
    world.hosts[1].run(async move {
        assert!(!node.streams.contact.is_open());
        let _ = sender.send(node.recover().await.map_err(|it| it.code));
    });
    world.until("it answers", 15_000, |_| !answer.is_empty());
    assert_eq!(answer.blocking_recv(), Ok(Err(ErrorCode::Conflict)));
}

#[test]
fn a_node_that_moves_before_it_gets_its_first_entry_completes_its_join() {
    let mut world = World::of(1, Some(3), Setup::default());
    let leader = world.leader().expect("the cluster is complete");
    let newcomer = world.add_host();
    let [from, to] = [leader, newcomer].map(|it| world.hosts[it].address);
    world
        .network
        .way(from, to, |way| way.firewall = Firewall::Rejects);
    world.start(newcomer);
    world.until("it is a learner", 10_000, |world| {
        let node = world.hosts[leader].node();
        node.is_some_and(|it| it.consensus.members().len() == 4)
    });

    world.hosts[newcomer].kill();
    world.hosts[newcomer].address = world.new_address();
    world.start(newcomer);
    world.until("it votes", 20_000, World::is_complete);
}
