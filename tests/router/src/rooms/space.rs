//! What rooms send, and what is sent to a user in person, do not take each other's space.

use super::*;

fn narrow(level: Level) -> Place {
    let limits = Limits {
        queue_stanzas: 10,
        ..Limits::default()
    };
    let mut place = Place::with_limits(limits).at_level(level);
    place.enter("ann");
    place.configure("ann", &[]);
    place.enter("bob");
    place.forget();
    place
}

/// Cat writes to bob, who reads nothing. Returns how many messages are refused.
fn write_to_bob(place: &mut Place, messages: usize) -> usize {
    for _ in 0..messages {
        place.say(
            "cat",
            "message",
            &format!("to='{}' type='chat' id='p'><body>p</body>", full("bob")),
        );
    }
    place.heard("cat").len()
}

fn talk(place: &mut Place, messages: usize) {
    for _ in 0..messages {
        place.chat("ann", "m");
        place.heard("ann");
    }
}

#[test]
fn talk_in_a_room_leaves_all_space_for_personal_messages() {
    for (level, refused) in [(Level::CONFORMANCE, 11), (Level(5), 1)] {
        let mut place = narrow(level);
        talk(&mut place, 14);
        assert_eq!(write_to_bob(&mut place, 11), refused, "{level:?}");
    }
}

#[test]
fn personal_messages_leave_all_space_for_a_room() {
    let mut place = narrow(Level(5));
    assert_eq!(write_to_bob(&mut place, 10), 0);
    talk(&mut place, 15);
    let backlog = |place: &Place, except| place.harness.router.backlog("hall", id(session(except)));
    assert_eq!((backlog(&place, "ann"), backlog(&place, "bob")), (1.5, 0.0));
    place
        .harness
        .detach(2, session("bob"), place.streams[1], false);
    assert_eq!((backlog(&place, "ann"), backlog(&place, "bob")), (0.9, 0.0));
    talk(&mut place, 1);
    assert!(!place.room().occupants.contains_key("bob"));
}

#[test]
fn rooms_cannot_fill_the_space_of_the_whole_state() {
    let limits = Limits {
        state_bytes: 1 << 20,
        ..Limits::default()
    };
    let mut place = Place::with_limits(limits);
    place.enter("ann");
    place.configure("ann", &[]);
    place.enter("bob");
    let large = "x".repeat(4000);
    while place.room().occupants.contains_key("bob") {
        place.chat("ann", &large);
        place.heard("ann");
    }
    assert_eq!(write_to_bob(&mut place, 100), 0);
}
