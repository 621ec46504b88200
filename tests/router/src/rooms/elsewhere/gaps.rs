//! After a gap, a client is still in its remote rooms, or is told.

use super::*;
use xmpp_core::modules::remote_presence;

const LOST: &str =
    "-ann none none 'The room has lost this client while its server was unreachable' 110 333";
const NOTHING: [&str; 0] = [];

/// Ann has been in the room for a minute. Node 1 has its incoming stream.
fn joined() -> Fixture {
    let mut fixture = Fixture::in_remote_room(100);
    fixture.see_in_den("ann", "", &[110]);
    fixture.harness.wait(60);
    fixture
}

/// The recipients of what the service gets within so many seconds.
fn asked(fixture: &mut Fixture, seconds: u64) -> Vec<String> {
    fixture.harness.wait(seconds);
    let to = |text: &String| stanza(text).to.expect("a recipient").to_string();
    fixture.sent_to_den().iter().map(to).collect()
}

fn nick() -> [String; 1] {
    [format!("{DEN}/ann")]
}

/// The service answers a ping, and the next step of the check becomes due.
fn hear_service(fixture: &mut Fixture) {
    fixture.harness.wait(1);
    let answer = format!("<iq from='{SERVICE}' to='{DOMAIN}' type='result' id='reachable'/>");
    fixture.harness.receive(&[&answer]);
    fixture.harness.wait(1);
}

fn lose_stream(fixture: &mut Fixture) {
    let (local, remote) = (DOMAIN.to_owned(), SERVICE.to_owned());
    let lost = remote_presence::Command::StreamLost { local, remote };
    fixture.harness.propose(1, &lost.into());
}

fn open_port(fixture: &mut Fixture, node: u64) {
    let opened = remote_presence::Command::PortOpened(node);
    fixture.harness.propose(node, &opened.into());
}

/// The room was just pinged for Ann.
fn pinged() -> Fixture {
    let mut fixture = joined();
    fixture.harness.receive_on(1, (DOMAIN, SERVICE), &[]);
    assert_eq!(asked(&mut fixture, 0), nick());
    fixture
}

/// The room answers that ping with an error of this type and condition. Returns what Ann gets.
fn answer(fixture: &mut Fixture, error: Option<(&str, &str)>) -> Vec<String> {
    let rest = error.map_or_else(
        || "type='result'>".to_owned(),
        |(kind, condition)| {
            let errors = ns::STANZA_ERRORS;
            format!("type='error'><error type='{kind}'><{condition} xmlns='{errors}'/></error>")
        },
    );
    let to = full("ann");
    let answer = format!("<iq from='{DEN}/ann' to='{to}' id='server-self-ping' {rest}</iq>");
    fixture.harness.receive(&[&answer]);
    fixture.heard("ann")
}

#[test]
fn each_sign_of_a_gap_makes_the_cluster_ping_the_server_and_then_the_room() {
    let signs: [fn(&mut Fixture); 6] = [
        |it| {
            it.harness.restart(1);
            it.harness.propose(1, &Command::NodeUp);
        },
        |it| {
            _ = it
                .harness
                .propose(2, &Command::NodeDown { node: 1, run: 1 })
        },
        |it| open_port(it, 1),
        lose_stream,
        |it| {
            it.say("ann", "message", &format!("to='{DEN}' type='groupchat'>"));
            let route = SessionId::of_route(DOMAIN, SERVICE);
            it.harness.fail_route(1, route, LinkFailureKind::Lost, 0);
            it.sent_to_den();
        },
        |it| it.harness.wait(1800),
    ];
    for (number, sign) in signs.into_iter().enumerate() {
        let mut fixture = joined();
        sign(&mut fixture);
        assert_eq!(asked(&mut fixture, 0), [SERVICE], "sign {number}");
        fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");

        hear_service(&mut fixture);
        assert_eq!(asked(&mut fixture, 0), nick(), "sign {number}");
        assert_eq!(
            answer(&mut fixture, Some(("cancel", "not-acceptable"))),
            [LOST]
        );
        assert!(is_leave_of("ann", &fixture.sent_to_den()));
    }
}

#[test]
fn the_failure_of_a_node_without_the_stream_and_an_expected_stream_are_no_signs() {
    let mut fixture = Fixture::in_remote_room(100);
    fixture.see_in_den("ann", "", &[110]);
    fixture.harness.receive_on(1, (DOMAIN, SERVICE), &[]);
    fixture
        .harness
        .propose(1, &Command::NodeDown { node: 3, run: 1 });
    open_port(&mut fixture, 2);
    assert_eq!(asked(&mut fixture, 600), NOTHING);
}

#[test]
fn a_room_that_has_ended_is_not_told_that_the_client_has_left() {
    let mut fixture = pinged();
    let error = Some(("cancel", "item-not-found"));
    assert_eq!(answer(&mut fixture, error), [LOST]);
    assert_eq!(asked(&mut fixture, 0), NOTHING);
}

#[test]
fn xep_0410_3_2_only_a_definite_error_removes_the_client() {
    for (error, is_removed) in [
        (None, false),
        (Some(("cancel", "service-unavailable")), false),
        (Some(("cancel", "feature-not-implemented")), false),
        (Some(("cancel", "remote-server-not-found")), false),
        (Some(("wait", "resource-constraint")), false),
        (Some(("modify", "not-acceptable")), true),
        (Some(("cancel", "item-not-found")), true),
        (Some(("cancel", "gone")), true),
    ] {
        let mut fixture = pinged();
        assert_eq!(
            answer(&mut fixture, error),
            [LOST][..usize::from(is_removed)],
            "{error:?}"
        );
        assert_eq!(fixture.block_den(true).is_empty(), is_removed, "{error:?}");
    }
}

#[test]
fn the_answer_does_not_undo_a_later_join() {
    let mut fixture = pinged();
    fixture.presence("ann", &format!("{DEN}/ann"), X);
    fixture.sent_to_den();
    assert_eq!(
        answer(&mut fixture, Some(("cancel", "not-acceptable"))),
        NOTHING
    );
    assert_eq!(asked(&mut fixture, 0), NOTHING);
}

#[test]
fn a_ping_that_the_room_passes_on_is_answered_for_the_client() {
    let mut fixture = pinged();
    let (to, ping) = (full("ann"), ns::PING);
    let passed =
        format!("<iq from='{DEN}/ann' to='{to}' type='get' id='p'><ping xmlns='{ping}'/></iq>");
    fixture.harness.receive(&[&passed]);
    assert!(fixture.sent_to_den().concat().contains("type='result'"));
    assert_eq!(answer(&mut fixture, None), NOTHING);
}

#[test]
fn many_signs_during_a_check_cause_one_more_after_a_rest() {
    let mut fixture = pinged();
    for _ in 0..5 {
        lose_stream(&mut fixture);
        assert_eq!(asked(&mut fixture, 5), NOTHING);
    }
    assert_eq!(asked(&mut fixture, 5), [SERVICE]);
    hear_service(&mut fixture);
    assert_eq!(asked(&mut fixture, 0), nick());
    assert_eq!(asked(&mut fixture, 30), NOTHING);
    assert_eq!(asked(&mut fixture, 1700), NOTHING);
}

#[test]
fn a_client_is_told_after_five_minutes_in_which_the_answers_of_the_server_do_not_arrive() {
    let mut fixture = joined();
    lose_stream(&mut fixture);
    let pings: usize = (0..151)
        .map(|it| asked(&mut fixture, 2 * u64::from(it > 0)).len())
        .sum();
    assert_eq!((pings, fixture.heard("ann").len()), (9, 0));

    fixture.harness.wait(2);
    fixture.harness.wait(0);
    let gone = "-ann none none 'The server of this room is unreachable' 110 333";
    assert_eq!(fixture.heard("ann"), [gone]);

    fixture.harness.receive_on(1, (DOMAIN, SERVICE), &[]);
    fixture.harness.wait(0);
    assert!(is_leave_of("ann", &fixture.sent_to_den()));
}

#[test]
fn nothing_is_checked_at_level_6() {
    let mut fixture = Fixture::with_limits(Limits::default());
    fixture.harness.federate();
    let mut fixture = fixture.at_level(Level(6));
    fixture.presence("ann", &format!("{DEN}/ann"), X);
    fixture.see_in_den("ann", "", &[110]);
    fixture.sent_to_den();
    fixture
        .harness
        .propose(2, &Command::NodeDown { node: 1, run: 1 });
    assert_eq!(asked(&mut fixture, 3600), NOTHING);

    fixture.harness.raise();
    open_port(&mut fixture, 1);
    assert_eq!(asked(&mut fixture, 0), [SERVICE]);
}
