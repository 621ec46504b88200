//! What rooms send, and what is sent to a user in person, do not take each other's space.

use super::*;

fn narrow(level: Level) -> Fixture {
    let limits = Limits {
        queue_stanzas: 10,
        ..Limits::default()
    };
    let mut fixture = Fixture::with_limits(limits).at_level(level);
    fixture.enter("ann");
    fixture.configure("ann", &[]);
    fixture.enter("bob");
    fixture.forget();
    fixture
}

/// Cat writes to bob, who reads nothing. Returns how many messages are refused.
fn write_to_bob(fixture: &mut Fixture, messages: usize) -> usize {
    for _ in 0..messages {
        fixture.say(
            "cat",
            "message",
            &format!("to='{}' type='chat' id='p'><body>p</body>", full("bob")),
        );
    }
    fixture.heard("cat").len()
}

fn talk(fixture: &mut Fixture, messages: usize) {
    for _ in 0..messages {
        fixture.chat("ann", "m");
        fixture.heard("ann");
    }
}

#[test]
fn talk_in_a_room_leaves_all_space_for_personal_messages() {
    for (level, refused) in [(Level::CONFORMANCE, 11), (Level(5), 1)] {
        let mut fixture = narrow(level);
        talk(&mut fixture, 14);
        assert_eq!(write_to_bob(&mut fixture, 11), refused, "{level:?}");
    }
}

#[test]
fn personal_messages_leave_all_space_for_a_room() {
    let mut fixture = narrow(Level(5));
    assert_eq!(write_to_bob(&mut fixture, 10), 0);
    talk(&mut fixture, 15);
    let backlog =
        |fixture: &Fixture, except| fixture.harness.router.backlog("hall", id(session(except)));
    assert_eq!(
        (backlog(&fixture, "ann"), backlog(&fixture, "bob")),
        (1.5, 0.0)
    );
    fixture
        .harness
        .detach(2, session("bob"), fixture.streams[1], false);
    assert_eq!(
        (backlog(&fixture, "ann"), backlog(&fixture, "bob")),
        (0.9, 0.0)
    );
    talk(&mut fixture, 1);
    assert!(!fixture.room().occupants.contains_key("bob"));
}

#[test]
fn rooms_cannot_fill_the_space_of_the_whole_state() {
    let limits = Limits {
        state_bytes: 1 << 20,
        ..Limits::default()
    };
    let mut fixture = Fixture::with_limits(limits);
    fixture.enter("ann");
    fixture.configure("ann", &[]);
    fixture.enter("bob");
    let large = "x".repeat(4000);
    while fixture.room().occupants.contains_key("bob") {
        fixture.chat("ann", &large);
        fixture.heard("ann");
    }
    assert_eq!(write_to_bob(&mut fixture, 100), 0);
}
