//! A pause of a member only delays its peers, and a member that stays away loses its sessions.

use std::time::Duration;

use super::host::{DOMAIN, Setup};
use super::liveness::{Liveness, RECOVERY};
use super::silent::{Fault, Traffic, Trial};
use super::visitor::Visitor;
use super::{first_seed, log};

fn cluster(setup: Setup) -> Trial {
    log();
    Trial::of(first_seed(), 3, setup)
}

/// A client without XEP-0198 that begins to log in.
fn connect(trial: &Trial, host: usize, resource: u16) -> Visitor {
    Visitor::new(&trial.world.hosts, host, Liveness::USER, resource).unmanaged()
}

fn log_in(trial: &mut Trial, visitor: &mut Visitor) {
    while !visitor.is_in() {
        trial.pass(10);
        assert_eq!(visitor.step(), None);
    }
}

/// For each session on a node: whether another machine takes it for reachable.
fn sessions(trial: &Trial, observer: usize, id: u64) -> Vec<bool> {
    let node = trial.world.hosts[observer].node().expect("it runs");
    let router = node.streams.applied.router();
    let clients = router.sessions().filter(|(_, it)| it.is_client());
    let there = clients.filter(|(_, it)| it.attached.is_some_and(|at| at.node == id));
    there.map(|(_, it)| router.is_reachable(it)).collect()
}

fn id(trial: &Trial, host: usize) -> u64 {
    let node = trial.world.hosts[host].node().expect("it runs");
    node.consensus.local.id
}

/// Pauses a member for each of these times, while its client and another one write to each other.
fn only_delays(trial: &mut Trial, role: fn(&Trial) -> usize, times: &[u64]) {
    const RESOURCES: [u16; 2] = [1000, 1001];

    for &time in times {
        let host = role(trial);
        let mut pair = [0, 1].map(|it| connect(trial, (host + it) % 3, RESOURCES[it]));
        for visitor in &mut pair {
            log_in(trial, visitor);
        }
        let mut late = connect(trial, host, 1002);
        trial.pass(1);

        trial.cause(Fault::Paused, host, time);
        let bodies: Vec<String> = (0..10).map(|it| format!("{it} of {time}")).collect();
        for body in &bodies {
            for (visitor, resource) in pair.iter_mut().rev().zip(RESOURCES) {
                let to = format!("{}@{DOMAIN}/{resource}", Liveness::USER);
                visitor
                    .client
                    .send(&format!("<message to='{to}'><body>{body}</body></message>"));
            }
            trial.pass(time / 10);
        }
        log_in(trial, &mut late);
        trial.pass(trial.limit(RECOVERY));

        for mut visitor in pair {
            assert_eq!(visitor.step(), None, "after {time} ms");
            // These clients confirm nothing, so the messages of earlier rounds come again.
            let received = &visitor.client.bodies;
            assert!(received.ends_with(&bodies), "{received:?}");
        }
    }
}

#[test]
fn a_pause_of_a_follower_only_delays() {
    only_delays(
        &mut cluster(Setup::default()),
        Trial::follower,
        &[500, 1100, 4000, 4950],
    );
}

#[test]
fn a_pause_of_the_leader_only_delays() {
    only_delays(
        &mut cluster(Setup::default()),
        Trial::leader,
        &[500, 1100, 4000, 4950],
    );
}

#[test]
fn a_pause_does_not_count_towards_the_timeouts_of_peers() {
    let mut setup = Setup::default();
    setup.timing.quorum_grace = Duration::from_secs(20);
    setup.timing.idle_timeout = Duration::from_secs(5);
    only_delays(&mut cluster(setup), Trial::follower, &[16_000]);
}

#[test]
fn a_leader_that_pauses_for_less_than_the_election_timeout_stays() {
    let mut setup = Setup::default();
    setup.timing.election_min = Duration::from_secs(2);
    setup.timing.election_max = Duration::from_secs(3);
    setup.timing.quorum_grace = Duration::from_secs(12);
    let mut trial = cluster(setup);
    let leader = trial.leader();

    only_delays(&mut trial, Trial::leader, &[2500]);

    assert_eq!(trial.leader(), leader);
}

#[test]
fn a_member_loses_its_sessions_after_the_grace_or_once_its_port_is_closed() {
    for (fault, time, early, late) in [
        (Fault::Paused, 4000, &[false][..], &[true][..]),
        (Fault::PowerCut, 9000, &[false], &[]),
        (Fault::Killed, 9000, &[], &[]),
    ] {
        let mut trial = cluster(Setup::default());
        trial.traffic = Traffic::None;
        trial.pass(500);
        let leader = trial.leader();
        let follower = trial.follower();
        let id = id(&trial, follower);

        trial.cause(fault, follower, time);
        trial.pass(900);
        assert_eq!(sessions(&trial, leader, id), early, "{fault:?}");

        trial.pass(5200);
        assert_eq!(sessions(&trial, leader, id), late, "{fault:?}");
    }
}

#[test]
fn a_leader_that_stalls_often_still_detaches_the_sessions_of_a_dead_member() {
    let mut trial = cluster(Setup::default());
    let leader = trial.leader();
    let follower = trial.follower();
    let id = id(&trial, follower);

    trial.cause(Fault::PowerCut, follower, 20_000);
    for _ in 0..4 {
        trial.cause(Fault::Paused, leader, 310);
        trial.pass(2500);
    }

    assert!(sessions(&trial, leader, id).is_empty());
}
