//! The log entries that the steps of a login cause.

use std::sync::Arc;

use xmpp_node::admin::Control as _;
use xmpp_node_api::admin::Request;

use super::steady::cluster;
use crate::world::World;

fn entries(world: &World, host: usize) -> u64 {
    let node = world.hosts[host].node().expect("it runs");
    *node.streams.applied.index().borrow()
}

#[test]
fn the_answers_to_archive_queries_share_entries() {
    let (mut world, leader, [mut client, ..]) = cluster();
    let node = Arc::clone(world.hosts[leader].node().expect("it runs"));
    world.hosts[leader].run(async move {
        let set = node.call(Request::SetChat(Box::default())).await;
        set.expect("the level has a store");
    });
    client.listen(&mut world, 2);
    client.send("<message type='chat' to='user0@example.test'><body>hi</body></message>");
    client.listen(&mut world, 2);

    let before = entries(&world, leader);
    for _ in 0..10 {
        client.send(&"<iq type='set' id='q'><query xmlns='urn:xmpp:mam:2'/></iq>".repeat(4));
        (0..4).for_each(|_| client.wait_for(&mut world, "<fin "));
    }

    // Ten entries have the queries. Each answer alone would add forty.
    let used = entries(&world, leader) - before;
    assert!(used < 40, "{used}");
}

#[test]
fn presences_are_confirmed_late_and_messages_at_once() {
    let (mut world, leader, [mut client, ..]) = cluster();
    let queued = |world: &World| {
        let node = world.hosts[leader].node().expect("it runs");
        node.streams.applied.router().queued_bytes()
    };
    client.send("<message to='user0@example.test'><body>hi</body></message>");
    client.listen(&mut world, 1);
    let of_others = queued(&world);

    client.send("<presence><status>here</status></presence>");
    client.listen(&mut world, 2);
    assert_eq!(client.statuses, ["here"]);
    assert!(queued(&world) > of_others);

    client.send("<message to='user0@example.test'><body>hi</body></message>");
    client.listen(&mut world, 1);
    assert_eq!(queued(&world), of_others);
}
