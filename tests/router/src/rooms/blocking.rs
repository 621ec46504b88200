//! Blocked addresses (XEP-0191) in what rooms send.

use super::*;

fn set(place: &mut Place, name: &str, address: &str) {
    let request = format!(
        "<{name} xmlns='{}'><item jid='{address}'/></{name}>",
        ns::BLOCKING
    );
    place.say(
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
        let mut place = Place::with_room(&["ann", "bob", "cat"]).at_level(level);
        set(&mut place, "block", blocked);
        place.harness.acknowledge(
            2,
            session("bob"),
            place.streams[1],
            place.harness.session(session("bob")).queue.end(),
        );
        place.chat("ann", "one");
        place.chat("cat", "two");
        assert_eq!(place.heard("bob"), heard, "{blocked}");
    }
}

#[test]
fn history_and_presence_of_a_blocked_occupant_are_left_out_until_it_is_unblocked() {
    let mut place = Place::with_room(&["ann"]);
    place.chat("ann", "one");
    place.say(
        "ann",
        "message",
        &format!("to='{ROOM}' type='groupchat'><subject>s</subject>"),
    );
    let ann = format!("{ROOM}/ann");
    set(&mut place, "block", &ann);
    place.enter("bob");
    assert_eq!(
        place.heard("bob")[1..],
        ["+bob none participant bob@example.test/r 110", "room: "]
    );
    set(&mut place, "unblock", &ann);
    assert!(
        place
            .heard("bob")
            .contains(&"+ann owner moderator".to_owned())
    );
}
