//! Two histories that part in one term, because an old copy of a directory votes while all who know
//! better are away.
//!
//! Raft cannot tell such logs apart: their entries have the same terms and indexes. So the states
//! of members differ, and the nodes must notice that themselves.

use std::fs;
use std::sync::Arc;

use xmpp_core::router::Command;
use xmpp_node::admin::Control as _;
use xmpp_node_api::admin::Request;

use super::bridge::domain;
use super::client::add_user;
use super::host::{Host, Setup, copy};
use super::liveness::Liveness;
use super::seeds;
use super::world::World;

/// The number of seeds that always run.
const SEEDS: u64 = 2;
/// Milliseconds for each step.
const TIMEOUT_MS: u64 = 30_000;
/// The machine that alone keeps the first history.
const KEEPS: usize = 0;
/// The machine that misses the first history.
const MISSES: usize = 1;
/// The machine that takes part in both, since it gets its old copy back.
const FORGETS: usize = 2;

#[test]
fn nodes_with_different_histories_do_not_all_serve() {
    seeds(SEEDS, part);
}

/// Makes two histories, and lets them meet. Returns a summary.
fn part(seed: u64) -> String {
    let mut random = fastrand::Rng::with_seed(seed);
    let short = random.usize(1..10);
    let long = random.usize(20..40);
    let (first, second) = if seed.is_multiple_of(2) {
        (long, short)
    } else {
        (short, long)
    };
    let mut world = World::of(seed, Some(3), Setup::default());
    // The level rises, and all members get that on their disks.
    (0..3000).for_each(|_| world.step(false));
    world.bridges.clear();
    // With the shortest log it loses both elections, so each history begins with the next term.
    world.hosts[FORGETS].kill();
    add_user(&mut world, KEEPS, Liveness::USER);
    world.hosts.iter_mut().for_each(Host::kill);
    let dir = world.hosts[FORGETS].dir.clone();
    let old = world.dir.path().join("copy");
    copy(&dir, &old).expect("a copy");
    write(&mut world, KEEPS, "first", first);
    world.hosts.iter_mut().for_each(Host::kill);
    fs::remove_dir_all(&dir).expect("the directory is ours");
    fs::rename(old, dir).expect("the directory is ours");
    world.has_forgotten = true;
    write(&mut world, MISSES, "second", second);
    // A debug build of openraft ends when it meets a second leader of its term.
    hand_over(&mut world, MISSES, FORGETS);
    hand_over(&mut world, FORGETS, MISSES);
    world.start(KEEPS);
    // One of the histories has to give way, and its nodes need not serve.
    for host in &mut world.hosts {
        host.excused = u64::MAX;
    }
    world.liveness = Some(Liveness::new(world.network.distances().round_trips));
    (0..8000).for_each(|_| world.step(false));
    let ready = world.hosts.iter().filter(|host| host.is_ready());
    let ready: Vec<&str> = ready.map(|host| host.name.as_str()).collect();
    assert!(ready.len() >= 2, "the two that agree must serve: {ready:?}");
    format!("{ready:?} serve")
}

/// The leader hands over to the only other node that runs.
fn hand_over(world: &mut World, from: usize, to: usize) {
    let node = Arc::clone(world.hosts[from].node().expect("it leads"));
    world.hosts[from].run(async move {
        let transfer = node.call(Request::TransferLeader { to: None }).await;
        transfer.expect("the other node takes over");
    });
    world.until("the other node leads", TIMEOUT_MS, |world| {
        world.hosts[to].leads()
    });
    (0..300).for_each(|_| world.step(false));
}

/// Starts a machine and the one that forgets, and adds so many bridges.
fn write(world: &mut World, host: usize, name: &'static str, count: usize) {
    world.start(host);
    world.start(FORGETS);
    world.until("two nodes are ready", TIMEOUT_MS, |world| {
        world.hosts[host].is_ready() && world.hosts[FORGETS].is_ready()
    });
    let node = Arc::clone(world.hosts[host].node().expect("it is ready"));
    let term = node.consensus.term();
    println!(
        "{}: the {name} history has {count} commands in term {term}",
        world.now
    );
    world.hosts[host].run(async move {
        for number in 1..=count {
            let domain = &domain(&format!("{name}{number}"));
            let put = Command::PutBridge {
                domain,
                sealed: b"s",
            };
            node.consensus.configure(&put).await.expect("a bridge");
        }
    });
    let last = domain(&format!("{name}{count}"));
    world.until("both have the history", TIMEOUT_MS, |world| {
        let mut nodes = world.hosts.iter().filter_map(Host::node);
        nodes.all(|node| node.streams.applied.router().bridge(&last).is_some())
    });
}
