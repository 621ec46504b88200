//! A member that receives entries more slowly than they are written, for a long time.

use super::Announce;
use super::world::World;

/// Bytes a millisecond that the slow member takes: a tenth of the traffic.
const RATE: usize = 20;
/// Milliseconds for which it is slow.
const SLOW: u64 = 25_000;

#[test]
fn a_slow_member_neither_keeps_the_log_nor_the_others_waiting() {
    let _announce = Announce(1);
    let mut world = World::new(1);
    let leader = world.leader().expect("the cluster is complete");
    let slow = (leader + 1) % world.hosts.len();
    let (from, to) = (world.hosts[leader].address, world.hosts[slow].address);
    world.network.way(from, to, |way| way.rate = RATE);
    let end = world.now + SLOW;
    let (mut longest, mut written) = (0, 0);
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
    assert!(longest < 1_500_000, "the log had {longest} bytes");
    world.network.heal();
    world.until("the slow member catches up", 20_000, World::rests);
}
