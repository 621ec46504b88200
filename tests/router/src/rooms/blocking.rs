//! Blocked addresses (XEP-0191) in what rooms send.

use super::*;

fn set(fixture: &mut Fixture, name: &str, address: &str) {
    let request = format!(
        "<{name} xmlns='{}'><item jid='{address}'/></{name}>",
        ns::BLOCKING
    );
    fixture.say(
        "bob",
        "iq",
        &format!("id='b' type='set' to='bob@{DOMAIN}'>{request}"),
    );
}

#[test]
fn an_occupant_a_room_or_all_rooms_are_blocked_but_no_real_address_gives_a_nick_away() {
    let ann = format!("{ROOM}/ann");
    let both = ["ann: one", "cat: two"];
    for (level, blocked, heard) in [
        (Level(5), &*ann, &both[1..]),
        (Level(5), ROOM, &[]),
        (Level(5), ROOMS, &[]),
        (Level(5), "ann@example.test", &both),
        (Level(5), "test", &both),
        (Level::CONFORMANCE, &*ann, &both),
    ] {
        let mut fixture = Fixture::with_room(&["ann", "bob", "cat"]).at_level(level);
        set(&mut fixture, "block", blocked);
        fixture.harness.acknowledge(
            2,
            session("bob"),
            fixture.streams[1],
            fixture.harness.session(session("bob")).queue.end(),
        );
        fixture.chat("ann", "one");
        fixture.chat("cat", "two");
        assert_eq!(fixture.heard("bob"), heard, "{blocked}");
    }
}

#[test]
fn history_and_presence_of_a_blocked_occupant_are_left_out_until_it_is_unblocked() {
    let mut fixture = Fixture::with_room(&["ann"]);
    fixture.chat("ann", "one");
    fixture.say(
        "ann",
        "message",
        &format!("to='{ROOM}' type='groupchat'><subject>s</subject>"),
    );
    let ann = format!("{ROOM}/ann");
    set(&mut fixture, "block", &ann);
    fixture.enter("bob");
    assert_eq!(
        fixture.heard("bob")[1..],
        ["+bob none participant bob@example.test/r 110", "room: "]
    );
    set(&mut fixture, "unblock", &ann);
    assert!(
        fixture
            .heard("bob")
            .contains(&"+ann owner moderator".to_owned())
    );
}
