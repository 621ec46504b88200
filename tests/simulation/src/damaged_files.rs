//! A snapshot or a log is changed, truncated or deleted: a running node repairs it, and a starting
//! node refuses it.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use xmpp_core::router::Command;
use xmpp_replication::consensus::is_damage;
use xmpp_replication::consensus::rescue::Rescued;

use super::host::{Host, Setup};
use super::world::World;
use super::{first_seed, log};

#[test]
fn a_returning_member_gets_an_intact_snapshot_from_a_leader_with_a_damaged_one() {
    for damage in [Damage::Changed, Damage::Truncated] {
        let mut world = cluster(3);
        let leader = world.leader().expect("the cluster is complete");
        let away = (leader + 1) % 3;
        world.hosts[away].kill();
        purge_log(&mut world, leader);

        damage.apply(&world.hosts[leader].dir.join("snapshots"));
        world.start(away);

        await_service(&mut world);
        assert!(is_readable(&world.hosts[leader]));
        let node = world.hosts[leader].node().expect("it runs");
        assert_eq!(node.streams.metrics.damaged_files.get(), 1);
    }
}

#[test]
fn a_node_repairs_its_files_before_it_stops() {
    let mut world = cluster(1);
    purge_log(&mut world, 0);

    for folder in FOLDERS {
        for damage in [Damage::Changed, Damage::Truncated, Damage::Deleted] {
            damage.apply(&world.hosts[0].dir.join(folder));
            world.hosts[0].stop();
            world.until("it stops", TIMEOUT, |it| !it.hosts[0].is_up());

            world.start(0);
            await_service(&mut world);
        }
    }
}

#[test]
fn a_running_node_repairs_its_files_within_a_minute() {
    let mut world = cluster(1);
    purge_log(&mut world, 0);
    for folder in FOLDERS {
        Damage::Changed.apply(&world.hosts[0].dir.join(folder));
    }

    (0..60_000).for_each(|_| world.step(false));
    world.hosts[0].kill();

    world.start(0);
    await_service(&mut world);
}

#[test]
fn a_node_that_cannot_rewrite_its_snapshot_keeps_serving_and_tries_again() {
    let mut world = cluster(1);
    purge_log(&mut world, 0);
    let folder = world.hosts[0].dir.join("snapshots");
    Damage::Changed.apply(&folder);
    fs::create_dir(folder.join("state.tmp")).expect("the directory is ours");

    let node = Arc::clone(world.hosts[0].node().expect("it runs"));
    world.hosts[0].run(async move { drop(node.consensus.repair_files().await) });
    (0..1000).for_each(|_| world.step(false));
    assert!(world.hosts[0].is_ready() && !is_readable(&world.hosts[0]));

    fs::remove_dir(folder.join("state.tmp")).expect("the directory is ours");
    (0..10_000).for_each(|_| world.step(false));
    assert!(is_readable(&world.hosts[0]));
}

#[test]
fn the_last_survivor_recovers_the_cluster_although_its_files_are_gone() {
    let mut world = cluster(2);
    purge_log(&mut world, 0);
    world.hosts.remove(1).kill();
    (0..5000).for_each(|_| world.step(false));
    for folder in FOLDERS {
        Damage::Deleted.apply(&world.hosts[0].dir.join(folder));
    }

    let node = Arc::clone(world.hosts[0].node().expect("it runs"));
    world.hosts[0].run(async move { node.recover().await.expect("it has no majority") });

    await_service(&mut world);
}

#[test]
fn a_start_with_damaged_or_missing_files_ends_with_advice() {
    for folder in FOLDERS {
        let mut world = cluster(1);
        purge_log(&mut world, 0);
        world.hosts[0].kill();

        for damage in [Damage::Changed, Damage::Deleted] {
            damage.apply(&world.hosts[0].dir.join(folder));
            assert!(!is_readable(&world.hosts[0]));

            world.start(0);
            let ended = (0..TIMEOUT).find_map(|_| world.hosts[0].step(world.now, 1));
            let error = ended.expect("it ends").expect_err("it fails");
            assert!(is_damage(&error), "{error:#}");
            assert!(error.to_string().contains("`xmpp rescue"), "{error:#}");
        }
    }
}

#[derive(Clone, Copy)]
enum Damage {
    Changed,
    Truncated,
    Deleted,
}

impl Damage {
    /// Damages the snapshot or the segments in this folder.
    fn apply(self, folder: &Path) {
        let files = fs::read_dir(folder).expect("the directory is ours");
        let paths = files.flatten().map(|it| it.path());
        for path in paths.filter(|it| {
            it.extension()
                .is_some_and(|it| it == "seg" || it == "snapshot")
        }) {
            let mut bytes = fs::read(&path).expect("the file is ours");
            // A changed secret can still be decoded, so only a checksum reveals it.
            let secret = bytes.windows(SECRET.len()).position(|it| it == SECRET);
            let at = secret.unwrap_or(100);
            match self {
                Self::Changed => bytes[at] ^= 8,
                Self::Truncated => bytes.truncate(at),
                Self::Deleted => return fs::remove_dir_all(folder).expect("the directory is ours"),
            }
            fs::write(path, bytes).expect("the file is ours");
        }
    }
}

fn cluster(nodes: usize) -> World {
    log();
    World::of(first_seed(), Some(nodes), Setup::default())
}

/// Stores [`SECRET`], and then so many entries that the log is purged beyond it.
fn purge_log(world: &mut World, host: usize) {
    let node = Arc::clone(world.hosts[host].node().expect("it runs"));
    let consensus = Arc::clone(&node.consensus);
    let enough = consensus.committed() + 600;
    world.hosts[host].run(async move {
        let put = Command::PutBridge {
            domain: "bank.example.test",
            sealed: SECRET,
        };
        node.consensus.configure(&put).await.expect("a bridge");
    });

    while consensus.snapshot_index() < enough {
        assert!(world.now < 10 * TIMEOUT, "there is no snapshot");
        world.step(true);
    }
    // No later snapshot may replace the damaged one by chance.
    (0..2000).for_each(|_| world.step(false));
}

/// Waits until all nodes are ready, and checks that each has [`SECRET`].
fn await_service(world: &mut World) {
    world.until("all nodes are ready", TIMEOUT, |it| {
        it.hosts.iter().all(Host::is_ready)
    });

    for node in world.hosts.iter().filter_map(Host::node) {
        let mut state = Vec::new();
        let written = node.streams.applied.router().write_snapshot(&mut state);
        written.expect("a vector takes everything");
        assert!(state.windows(SECRET.len()).any(|it| it == SECRET));
    }
}

/// Whether `xmpp rescue` would report success.
fn is_readable(host: &Host) -> bool {
    Rescued::read(&host.dir).is_ok_and(|it| it.summary.incomplete.is_none())
}

const FOLDERS: [&str; 2] = ["snapshots", "log"];
const SECRET: &[u8] = b"100 euros";
/// Milliseconds; less than the period in which a node verifies its files.
const TIMEOUT: u64 = 20_000;
