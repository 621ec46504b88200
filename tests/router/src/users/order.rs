//! The order in which clients get stanzas, and that none is lost, while clients come and go.

use super::*;

fn waiting(fixture: &Fixture, client: &Client) -> Vec<String> {
    fixture.harness.waiting(client.session)
}

#[test]
fn what_waits_for_an_address_comes_before_what_is_sent_to_it_later() {
    let mut fixture = Fixture::new();
    let phone = fixture.client(1, "phone");
    let address = phone.address();
    fixture.harness.detach(2, 1, phone.stream, true);
    let (first, other) = (fixture.message(&address), fixture.message(&bare()));
    assert_eq!(fixture.offline(), [first.as_str(), other.as_str()]);
    // The client requests its contacts before it sends presence.
    let phone = fixture.client(2, "phone");
    let second = fixture.message(&address);
    assert_eq!(waiting(&fixture, &phone), [first.as_str(), &second]);
    assert_eq!(fixture.offline(), [other.as_str()]);
    fixture.available(&phone, 0);
    assert_eq!(waiting(&fixture, &phone), [first, second, other]);
    check(&fixture.harness.router);
}

#[test]
fn rfc_6121_8_5_2_1_1_of_equals_one_that_is_away_gets_nothing() {
    let mut fixture = Fixture::new();
    let desktop = fixture.present(1, "desktop", 0);
    let phone = fixture.present(2, "phone", 0);
    for show in ["away", "xa", "dnd"] {
        let text = format!(
            "<presence from='{}'><show>{show}</show></presence>",
            desktop.address()
        );
        fixture.send(&desktop, &text);
        let message = fixture.message(&bare());
        assert_eq!(waiting(&fixture, &phone).last(), Some(&message), "{show}");
    }
    fixture.available(&desktop, 0);
    let message = fixture.message(&bare());
    assert_eq!(waiting(&fixture, &desktop).last(), Some(&message));
}

#[test]
fn what_two_sessions_had_waits_in_the_order_in_which_it_was_sent() {
    let mut fixture = Fixture::new();
    let (a, b) = (fixture.present(1, "a", 1), fixture.present(2, "b", 0));
    let first = fixture.message(&a.address());
    let second = fixture.message(&b.address());
    // The queue of the first client moves to the second, after the stanzas that wait there.
    fixture.harness.detach(2, a.session, a.stream, true);
    assert_eq!(waiting(&fixture, &b), [second.as_str(), &first]);
    fixture.harness.detach(2, b.session, b.stream, true);
    assert_eq!(fixture.offline(), [first, second]);
    check(&fixture.harness.router);
}

#[test]
fn what_finds_no_room_at_another_client_waits_for_the_user() {
    let mut fixture = Fixture::with_limits(Limits {
        queue_stanzas: 8,
        ..Limits::default()
    });
    let (a, b) = (fixture.present(1, "a", 1), fixture.present(2, "b", 0));
    let mut sent: Vec<String> = (0..3).map(|_| fixture.message(&b.address())).collect();
    sent.extend((0..4).map(|_| fixture.message(&a.address())));
    fixture.harness.detach(2, a.session, a.stream, true);
    let there = waiting(&fixture, &b);
    assert!((4..sent.len()).contains(&there.len()), "{there:?}");
    assert_eq!([there, fixture.offline()].concat(), sent);
    assert_eq!(fixture.ledger().expired, 0);
    check(&fixture.harness.router);
}

#[test]
fn sessions_that_wait_for_a_stream_do_not_lock_their_user_out() {
    let mut fixture = Fixture::new();
    let resources = ["a", "b", "c"];
    let clients: Vec<Client> = (1..)
        .zip(resources)
        .map(|(session, resource)| fixture.client(session, resource))
        .collect();
    fixture
        .harness
        .propose(2, &bind(9, "d", OnConflict::Replace));
    assert_eq!(
        fixture.harness.refusals(),
        [(id(9), Refusal::TooManyResources)]
    );
    for client in &clients[1..] {
        fixture.enable(client);
        fixture.drop_stream(client);
    }
    fixture.client(4, "d");
    assert!(
        fixture.is_over(&clients[1])
            && !fixture.is_over(&clients[0])
            && !fixture.is_over(&clients[2])
    );
}

#[test]
fn users_who_read_no_answers_leave_room_for_what_others_say() {
    let mut fixture = Fixture::with_limits(Limits {
        queue_bytes: 1 << 20,
        state_bytes: 1 << 20,
        ..Limits::default()
    });
    let deaf = fixture.client(1, "deaf");
    let question = format!(
        "<iq from='{}' to='nowhere.test' type='get' id='{}'><ping xmlns='urn:xmpp:ping'/></iq>",
        deaf.address(),
        "i".repeat(10_000)
    );
    for _ in 0..400 {
        fixture.send(&deaf, &question);
    }
    let queued = fixture.harness.router.queued_bytes();
    assert!(queued <= (1 << 20) / 2, "{queued}");
}
