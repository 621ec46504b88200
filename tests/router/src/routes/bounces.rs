//! Errors for senders who have left.

use super::*;
use xmpp_core::modules::push;
use xmpp_core::modules::store::Model;

const FAILED: &str = "1!remote-server-not-found";
const ANN: &str = "ann@example.test";

fn log_out(fixture: &mut Fixture) {
    let stream = fixture.streams[0];
    fixture.harness.detach(2, session("ann"), stream, true);
}

/// Ann becomes available with another resource, as session 50.
fn log_in(fixture: &mut Fixture) {
    let stream = fixture.harness.propose(2, &rooms::client("ann", 50, "new"));
    let presence = format!("<presence from='{ANN}/new'/>");
    fixture.harness.send(2, 50, stream, &[&presence]);
}

fn stored(fixture: &Fixture) -> u64 {
    let ann = fixture.harness.router.user("ann");
    ann.expect("a user").offline_messages()
}

fn error(from: &str, to: &str, id: &str) -> String {
    let condition = format!("<service-unavailable xmlns='{}'/>", ns::STANZA_ERRORS);
    format!(
        "<message from='{from}' to='{to}' id='{id}' type='error'><body>b</body><error type='cancel'>{condition}</error></message>"
    )
}

#[test]
fn the_error_for_a_message_waits_for_the_next_login() {
    let mut fixture = open();
    write(&mut fixture, BOB, "1");
    let typing = "><composing xmlns='http://jabber.org/protocol/chatstates'/>";
    fixture.say("ann", "message", &format!("to='{BOB}' type='chat'{typing}"));
    fixture.ask("ann", "get", REMOTE, PING);
    fixture.presence("ann", BOB, "");
    write(&mut fixture, BOB, "2");
    log_out(&mut fixture);
    fixture.harness.give_up(DOMAIN, REMOTE);
    assert_eq!(stored(&fixture), 2);
    log_in(&mut fixture);
    let expected = [FAILED, "2!remote-server-not-found"];
    assert_eq!(fixture.harness.waiting(50), expected);
    let queue = &fixture.harness.session(50).queue;
    let errors = queue.items().filter(|it| it.stanza.kind == Kind::Message);
    let positions: BTreeSet<_> = errors.map(|it| (it.index, it.offset)).collect();
    assert_eq!(positions.len(), 2, "each has its own id");
}

#[test]
fn an_unconfirmed_error_outlives_its_session() {
    let mut fixture = open();
    write(&mut fixture, BOB, "1");
    let (ann, stream) = (session("ann"), fixture.streams[0]);
    fixture.harness.detach(2, ann, stream, false);
    fixture.harness.give_up(DOMAIN, REMOTE);
    fixture.harness.receive(&[&error(BOB, &full("ann"), "2")]);
    let epoch = fixture.harness.session(ann).epoch;
    fixture.harness.expire(ann, epoch);
    log_in(&mut fixture);
    assert_eq!(
        fixture.harness.waiting(50),
        [FAILED, "2!service-unavailable"]
    );
}

#[test]
fn an_error_moves_to_the_store_and_back() {
    let (mut fixture, mut model) = (open(), Model::default());
    fixture.harness.start_store();
    write(&mut fixture, BOB, "1");
    log_out(&mut fixture);
    fixture.harness.give_up(DOMAIN, REMOTE);
    fixture.harness.wait(120);
    fixture.harness.serve_store(&mut model);
    assert_eq!(model.rows.len(), 1);
    log_in(&mut fixture);
    fixture.harness.serve_store(&mut model);
    assert_eq!(fixture.harness.waiting(50), [FAILED]);
}

#[test]
fn an_error_of_the_remote_server_waits_too_and_wakes_no_phone() {
    let mut fixture = open();
    let enable = push::Command::Enable(true);
    fixture.harness.propose(1, &enable.into());
    let request = "<enable xmlns='urn:xmpp:push:0' jid='push.test' node='n'/>";
    assert_eq!(fixture.answer("ann", "set", ANN, request), "");
    log_out(&mut fixture);
    fixture.harness.receive(&[
        &error(BOB, &full("ann"), "1"),
        &error(BOB, ANN, "event"),
        &error(BOB, "nobody@example.test/r", "unknown"),
    ]);
    fixture.harness.wait(60);
    assert_eq!(queued(&fixture, "push.test"), NONE);
    assert_eq!(queued(&fixture, REMOTE), NONE);
    log_in(&mut fixture);
    fixture.harness.receive(&[&error(BOB, &full("ann"), "2")]);
    let expected = ["1!service-unavailable", "2!service-unavailable"];
    assert_eq!(fixture.harness.waiting(50), expected);
}

#[test]
fn errors_of_strangers_have_the_limits_of_their_messages() {
    for (refuses, of_stranger) in [(false, 2), (true, 0)] {
        let mut fixture = open_with(Limits {
            queue_stanzas: 80,
            ..Limits::default()
        });
        let change = Change::RefuseStrangers(DOMAIN.to_owned(), refuses);
        fixture.harness.change_federation(vec![change]);
        write(&mut fixture, BOB, "1");
        log_out(&mut fixture);
        for from in [BOB, "eve@remote.test"] {
            let error = error(from, &full("ann"), "1");
            fixture.harness.receive(&[error.as_str(); 5]);
        }
        assert_eq!(stored(&fixture), 5 + of_stranger);
    }
}

#[test]
fn the_errors_of_one_recipient_leave_half_of_the_offline_queue() {
    let mut fixture = open_with(Limits {
        queue_stanzas: 8,
        ..Limits::default()
    });
    (0..3).for_each(|_| write(&mut fixture, BOB, "1"));
    log_out(&mut fixture);
    let earlier = error(BOB, &full("ann"), "0");
    fixture.harness.receive(&[earlier.as_str(); 2]);
    let dropped = fixture.harness.router.ledger().replies_dropped;
    fixture.harness.give_up(DOMAIN, REMOTE);
    assert_eq!(stored(&fixture), 4);
    assert_eq!(fixture.harness.router.ledger().replies_dropped, dropped + 1);
    fixture.send("bob", &chat(&full("bob"), ANN, "local"));
    assert_eq!(stored(&fixture), 5);
}

#[test]
fn errors_from_local_senders_are_not_stored() {
    let mut fixture = open();
    log_out(&mut fixture);
    fixture.send("bob", &error(&full("bob"), &full("ann"), "1"));
    assert_eq!(stored(&fixture), 0);
}
