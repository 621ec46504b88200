//! Members whose links to the leader are slow.

use std::sync::Arc;

use xmpp_core::router::Command;

use xmpp_node_api::status::MemberRole;

use super::Announce;
use super::host::Setup;
use super::world::World;

/// Bytes a millisecond that the slow member takes: a tenth of the traffic.
const RATE: usize = 20;
/// Milliseconds for which it is slow.
const SLOW: u64 = 25_000;

#[test]
fn a_slow_member_neither_keeps_the_log_nor_the_others_waiting() {
    let _announce = Announce(1);
    super::log();
    let mut world = World::new(1);
    let leader = world.leader().expect("the cluster is complete");
    let slow = (leader + 1) % world.hosts.len();
    let from = world.hosts[leader].address;
    let to = world.hosts[slow].address;
    world.network.way(from, to, |way| way.rate = RATE);
    let end = world.now + SLOW;
    let mut longest = 0;
    let mut written = 0;
    while world.now < end {
        let before = world.read();
        for _ in 0..1000 {
            world.step(true);
            let node = world.hosts[leader].node().expect("nobody ends it");
            longest = longest.max(node.consensus.log_bytes());
        }
        written += world.read() - before;
        assert!(
            world.read() > before + 100,
            "at {} the others wait",
            world.now
        );
    }
    println!("{written} stanzas, the log had at most {longest} bytes");
    // The leader looks once a second, in which the log grows by 200 kB.
    assert!(longest < 2_000_000, "the log had {longest} bytes");
    world.network.heal();
    world.until("the slow member catches up", 20_000, World::rests);
}

#[test]
fn a_member_that_is_a_little_faster_than_the_traffic_catches_up_after_a_snapshot() {
    // By then the leader has purged the entries that the member lacks.
    assert_eq!(snapshots_to_catch_up(8000), 1);
}

#[test]
fn entries_that_were_sent_to_a_slow_member_do_not_outdate_its_snapshot() {
    // The leader still has all entries and begins to send them. They are close to its bound, so it
    // may also send all of them.
    assert!(snapshots_to_catch_up(4200) <= 1);
}

/// A member returns after `away` milliseconds, with a link that is a third faster than the traffic.
fn snapshots_to_catch_up(away: usize) -> usize {
    let _announce = Announce(1);
    super::log();
    let mut world = World::of(1, Some(3), Setup::default());
    let leader = world.leader().expect("the cluster is complete");
    let slow = (leader + 1) % world.hosts.len();
    let node = Arc::clone(world.hosts[leader].node().expect("it leads"));
    world.hosts[leader].run(async move {
        // A state of 1 MiB, which takes long to send. It consists of users, because each digest
        // reads the secrets of all bridges.
        for number in 0..32 {
            let put = Command::PutUser {
                name: &format!("idle{number}"),
                expected: 0,
                sealed: &[0; 32 << 10],
                max_users: 32,
            };
            node.consensus.configure(&put).await.expect("a user");
        }
    });
    let from = world.hosts[leader].address;
    let to = world.hosts[slow].address;
    world.hosts[slow].kill();
    (0..away).for_each(|_| world.step(true));
    assert!(world.read() > 1000, "the other two do not serve");
    world.network.way(from, to, |way| way.rate = 15 * RATE);
    world.start(slow);
    let mut shown = Vec::new();
    let caught_up = (0..90_000).any(|step| {
        world.step(true);
        if step % 100 == 0 {
            shown.extend(world.hosts[slow].incoming_snapshot());
        }
        world.hosts[slow].is_ready()
    });
    shown.retain(|it| (1..it.total_bytes).contains(&it.received_bytes));
    shown.dedup_by_key(|it| it.total_bytes);
    assert!(caught_up, "it is still behind after {shown:?}");
    assert_eq!(world.hosts[slow].incoming_snapshot(), None);
    shown.len()
}

#[test]
fn a_new_leader_changes_no_members_before_an_entry_of_its_term_is_committed() {
    let _announce = Announce(1);
    let mut world = World::of(1, Some(3), Setup::default());
    let leader = world.leader().expect("the cluster is complete");
    let [behind, gone] = [1, 2].map(|next| (leader + next) % 3);
    let id = |host: usize| {
        world.hosts[host]
            .node()
            .expect("it runs")
            .consensus
            .local
            .id
    };
    let voters = [leader, behind].map(id);
    world.hosts[behind].kill();
    (0..500).for_each(|_| world.step(true));
    world.hosts[gone].kill();
    world.hosts[leader].kill();
    // The only other voter answers heartbeats long before it has the new leader's first entry.
    let from = world.hosts[leader].address;
    let to = world.hosts[behind].address;
    world.network.way(from, to, |way| way.rate = 5 * RATE);
    world.start(leader);
    world.start(behind);
    world.until("it leads again", 10_000, |world| {
        let node = world.hosts[leader].node();
        node.is_some_and(|node| node.consensus.leader() == Some(voters[0]))
    });
    let node = Arc::clone(world.hosts[leader].node().expect("it leads"));
    let consensus = Arc::clone(&node.consensus);
    world.hosts[leader].run(async move {
        let changed = node.consensus.change_voters(voters.into()).await;
        changed.expect("two voters remain");
    });
    world.until("the voters have changed", 10_000, |_| {
        assert!(!consensus.changes_members_too_early());
        consensus.voters().len() == 2
    });
}

#[test]
fn a_member_is_called_a_voter_only_when_a_majority_has_left_the_joint_configuration() {
    let _announce = Announce(1);
    let mut world = World::of(1, Some(3), Setup::default());
    let leader = world.leader().expect("the cluster is complete");
    let newcomer = world.add_host();
    world.start(newcomer);
    world.until("the leader names three other voters", 20_000, |world| {
        let clock = world.hosts[leader].handle().expect("it runs");
        let _its_time = clock.enter();
        let peers = world.hosts[leader].node().expect("it runs").status().peers;
        peers
            .iter()
            .filter(|it| it.role == MemberRole::Voter)
            .count()
            == 3
    });
    let nodes = world.hosts.iter().filter_map(|host| host.node());
    let done = nodes.filter(|it| it.consensus.voters().len() == 4 && !it.consensus.is_joint());
    assert!(done.count() >= 3);
}
