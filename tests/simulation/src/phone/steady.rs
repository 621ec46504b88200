//! Steady traffic of clients, during which the leader tells only those nodes of a commit at once
//! that wait for it.

use super::{Client, TIMEOUT_MS, add_user, script};
use crate::host::Setup;
use crate::world::World;

const MESSAGES: usize = 200;

/// A settled cluster, its leader, and a client on each node, beginning with the leader.
pub(super) fn cluster() -> (World, usize, [Client; 3]) {
    let mut world = World::of(1, Some(3), Setup::default());
    for host in &mut world.hosts {
        host.has_slow_syncs = false;
    }
    Client::new().listen(&mut world, 2);
    let leader = world.leader().expect("the cluster is complete");
    let clients = [0, 1, 2].map(|number| {
        let user = format!("user{number}");
        let host = (leader + number) % 3;
        add_user(&mut world, host, &user);
        let mut client = Client::new();
        client.play(&script("desk", &user), &mut world, host, &mut Client::new());
        client
    });
    (world, leader, clients)
}

/// One client writes to another, once in `apart` milliseconds. Returns the longest latency.
fn write(world: &mut World, clients: &mut [Client; 3], [from, to]: [usize; 2], apart: u64) -> u64 {
    clients[to].bodies.clear();
    let mut sent = Vec::new();
    let mut took = Vec::new();
    let end = world.now + TIMEOUT_MS;
    while took.len() < MESSAGES {
        if sent.len() < MESSAGES && world.now.is_multiple_of(apart) {
            let text = format!("<message to='user{to}@example.test'><body>hi</body></message>");
            clients[from].send(&text);
            sent.push(world.now);
        }
        world.step(false);
        clients.iter_mut().for_each(Client::read);
        let came = &sent[took.len()..clients[to].bodies.len()];
        took.extend(came.iter().map(|at| world.now - at));
        assert!(world.now < end, "only {} have arrived", took.len());
    }
    took.into_iter().max().expect("there are some")
}

#[test]
fn no_message_waits_for_what_the_leader_holds_back() {
    let (mut world, _, mut clients) = cluster();
    for way in [[1, 0], [2, 0], [1, 2], [2, 1], [1, 1], [2, 2]] {
        for apart in [2, 10] {
            let latency = write(&mut world, &mut clients, way, apart);
            assert!(latency < 40, "{way:?}, {apart} ms apart: {latency} ms");
        }
    }
}

#[test]
fn a_node_whose_client_only_sends_gets_no_packet_for_each_commit() {
    let (mut world, leader, mut clients) = cluster();
    let address = world.hosts[leader].address;
    for from in [1, 2] {
        let before = world.network.packets_from(address);
        write(&mut world, &mut clients, [from, 0], 10);
        let packets = world.network.packets_from(address) - before;
        assert!(packets < 9 * MESSAGES as u64 / 4, "{packets} from {from}");
    }
}
