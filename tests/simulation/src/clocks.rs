//! Clocks that are wrong or jump. A user whose grace period ends in two days stands for all data
//! that is erased by age.

use std::sync::Arc;

use xmpp_core::jid::Jid;
use xmpp_core::modules::erasure::{self, Target};
use xmpp_core::router::Level;
use xmpp_node_api::status::HoldCause;

use super::EPOCH;
use super::client::add_user;
use super::host::{DOMAIN, Host, Setup};
use super::world::World;

const HOUR: i64 = 3_600_000;
const YEAR: i64 = 365 * 24 * HOUR;

#[test]
fn a_leader_with_a_wrong_clock_erases_nothing_and_all_members_name_it() {
    for level in [Level(7), Level::NEWEST] {
        let mut world = cluster(3, level);
        let wrong = world.leader().expect("a leader");
        let name = vec![world.hosts[wrong].name.clone()];
        world.hosts[wrong].clock_offset = YEAR;
        pass(&mut world, 1500);
        for host in 0..3 {
            assert_eq!(status(&mut world, host), (name.clone(), None));
        }

        // The two that remain disagree, and after a restart neither has an agreed time.
        let right = (wrong + 1) % 3;
        world.hosts[(wrong + 2) % 3].kill();
        for restarted in [&[][..], &[right], &[wrong, right]] {
            restart(&mut world, restarted);
            pass(&mut world, 6000);

            for host in [wrong, right] {
                assert_eq!(
                    status(&mut world, host),
                    (name.clone(), Some(HoldCause::NoMajority))
                );
                let node = world.hosts[host].node().expect("it runs");
                assert!(node.streams.applied.stamp() < EPOCH + world.now + 1000);
            }
            assert!(is_kept(&world));
        }

        world.hosts[wrong].clock_offset = 0;
        pass(&mut world, 2500);
        assert_eq!(status(&mut world, right), (Vec::new(), None));
    }
}

#[test]
fn a_single_node_erases_nothing_for_a_day_after_a_jump_despite_restarts() {
    for restarted in [&[][..], &[0]] {
        let mut world = cluster(1, Level::NEWEST);
        for hours in [0, 12, 23] {
            world.hosts[0].clock_offset = YEAR + hours * HOUR;
            restart(&mut world, restarted);
            pass(&mut world, 1500);
            assert_eq!(status(&mut world, 0).1, Some(HoldCause::Jump));
            assert!(is_kept(&world));
        }

        world.hosts[0].clock_offset += HOUR;
        world.until("the hold ends", 1000, |it| !is_kept(it));
    }
}

#[test]
fn a_jump_below_the_level_of_readings_erases_nothing() {
    let mut world = cluster(1, Level(7));
    world.hosts[0].clock_offset = YEAR;
    pass(&mut world, 1500);
    assert!(is_kept(&world));

    world.hosts[0].clock_offset += 24 * HOUR;
    world.until("the hold ends", 1000, |it| !is_kept(it));
}

fn cluster(nodes: usize, newest: Level) -> World {
    super::log();
    let mut world = World::of(
        1,
        Some(nodes),
        Setup {
            newest,
            ..Setup::default()
        },
    );
    add_user(&mut world, 0, "ann");

    let node = Arc::clone(world.hosts[0].node().expect("it runs"));
    assert_eq!(node.streams.applied.router().level(), newest);
    world.hosts[0].run(async move {
        let user = Jid::parse(&format!("ann@{DOMAIN}")).expect("an address");
        let grace = 48 * HOUR.cast_unsigned();
        let schedule = erasure::Command::Schedule(Target::User(user), grace).into();
        node.consensus.configure(&schedule).await.expect("a user");
    });
    pass(&mut world, 1500);
    world
}

fn pass(world: &mut World, milliseconds: u64) {
    (0..milliseconds).for_each(|_| world.step(false));
}

fn restart(world: &mut World, hosts: &[usize]) {
    for &host in hosts {
        world.hosts[host].kill();
        world.start(host);
    }
}

fn is_kept(world: &World) -> bool {
    let mut nodes = world.hosts.iter().filter_map(Host::node);
    nodes.all(|it| it.streams.applied.router().user("ann").is_some())
}

/// The members whose clocks a node takes for wrong, and why it sees erasure suspended.
fn status(world: &mut World, host: usize) -> (Vec<String>, Option<HoldCause>) {
    let node = Arc::clone(world.hosts[host].node().expect("it runs"));
    let status = world.hosts[host].within(world.now, |runtime| {
        let _its_time = runtime.enter();
        // Tokens and invitations expire by this time.
        let is_alone = node.consensus.members().len() == 1;
        assert!(is_alone || node.streams.applied.now().abs_diff(EPOCH + world.now) < 1000);
        node.consensus.clock_status()
    });

    let status = status.expect("it runs");
    let wrong = status.members.into_iter().filter(|it| it.wrong);
    (
        wrong.map(|it| it.name).collect(),
        status.hold.map(|it| it.cause),
    )
}
