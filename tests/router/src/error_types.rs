//! Apps give up for good after an error of the type `cancel`, so a cause that can pass has `wait`.

use xmpp_core::modules::erasure::{self, Target};

use super::rooms::{Fixture, ROOM, ROOMS, session};
use super::*;

/// Makes Bob get an error. Before that, Ann is in a room that she has not configured.
type Cause = fn(&mut Fixture);

fn configured(fixture: &mut Fixture, settings: &[(&str, &str)]) {
    assert_eq!(fixture.configure("ann", settings), "");
}

fn ask_for_features(fixture: &mut Fixture, room: &str) {
    let query = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
    fixture.ask("bob", "get", room, &query);
}

fn join_full_room(fixture: &mut Fixture) {
    configured(fixture, &[("maxusers", "1")]);
    fixture.enter("bob");
}

fn join_removed_service(fixture: &mut Fixture) {
    let target = Target::RoomService(ROOMS.to_owned());
    let removal = erasure::Command::Schedule(target, 1 << 40);
    fixture.harness.propose(1, &removal.into());
    fixture.enter("bob");
}

fn probe_room(fixture: &mut Fixture) {
    configured(fixture, &[]);
    fixture.say("bob", "presence", &format!("to='{ROOM}/b' type='probe'>"));
}

fn join_private_room(fixture: &mut Fixture) {
    configured(fixture, &[("membersonly", "1")]);
    fixture.enter("bob");
}

#[test]
fn an_error_has_the_type_wait_if_a_retry_can_succeed() {
    let cases: [(Cause, &str, [&str; 2]); 7] = [
        (join_full_room, "service-unavailable", ["cancel", "wait"]),
        (
            join_removed_service,
            "service-unavailable",
            ["cancel", "wait"],
        ),
        (|it| it.enter("bob"), "item-not-found", ["cancel", "wait"]),
        (
            |it| ask_for_features(it, ROOM),
            "item-not-found",
            ["cancel", "wait"],
        ),
        // An app creates the room after this one.
        (
            |it| ask_for_features(it, "new@conference.example.test"),
            "item-not-found",
            ["cancel"; 2],
        ),
        (probe_room, "service-unavailable", ["cancel"; 2]),
        (join_private_room, "registration-required", ["auth"; 2]),
    ];

    for (number, (cause, condition, types)) in cases.into_iter().enumerate() {
        for (level, expected) in [Level(8), Level::TEMPORARY_ERRORS].into_iter().zip(types) {
            let mut fixture = Fixture::new().at_level(level);
            fixture.enter("ann");
            cause(&mut fixture);

            let error = fixture.harness.queue(session("bob")).concat();
            let expected = format!("<error type='{expected}'><{condition} ");
            assert!(error.contains(&expected), "{number} at {level:?}: {error}");
        }
    }
}
