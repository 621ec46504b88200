//! The order in which clients get stanzas, and that none is lost, while clients come and go.

use super::*;

fn waiting(place: &Place, client: &Client) -> Vec<String> {
    place.harness.waiting(client.session)
}

#[test]
fn what_waits_for_an_address_comes_before_what_is_sent_to_it_later() {
    let mut place = Place::new();
    let phone = place.client(1, "phone");
    let address = phone.address();
    place.harness.detach(2, 1, phone.stream, true);
    let (first, other) = (place.message(&address), place.message(&bare()));
    assert_eq!(place.offline(), [first.as_str(), other.as_str()]);
    // The client requests its contacts before it sends presence.
    let phone = place.client(2, "phone");
    let second = place.message(&address);
    assert_eq!(waiting(&place, &phone), [first.as_str(), &second]);
    assert_eq!(place.offline(), [other.as_str()]);
    place.available(&phone, 0);
    assert_eq!(waiting(&place, &phone), [first, second, other]);
    check(&place.harness.router);
}

#[test]
fn rfc_6121_8_5_2_1_1_of_equals_one_that_is_away_gets_nothing() {
    let mut place = Place::new();
    let desktop = place.present(1, "desktop", 0);
    let phone = place.present(2, "phone", 0);
    for show in ["away", "xa", "dnd"] {
        let text = format!(
            "<presence from='{}'><show>{show}</show></presence>",
            desktop.address()
        );
        place.send(&desktop, &text);
        let message = place.message(&bare());
        assert_eq!(waiting(&place, &phone).last(), Some(&message), "{show}");
    }
    place.available(&desktop, 0);
    let message = place.message(&bare());
    assert_eq!(waiting(&place, &desktop).last(), Some(&message));
}

#[test]
fn what_two_sessions_had_waits_in_the_order_in_which_it_was_sent() {
    let mut place = Place::new();
    let (a, b) = (place.present(1, "a", 1), place.present(2, "b", 0));
    let first = place.message(&a.address());
    let second = place.message(&b.address());
    // The queue of the first client moves to the second, after the stanzas that wait there.
    place.harness.detach(2, a.session, a.stream, true);
    assert_eq!(waiting(&place, &b), [second.as_str(), &first]);
    place.harness.detach(2, b.session, b.stream, true);
    assert_eq!(place.offline(), [first, second]);
    check(&place.harness.router);
}

#[test]
fn what_finds_no_room_at_another_client_waits_for_the_user() {
    let mut place = Place::with_limits(Limits {
        queue_stanzas: 8,
        ..Limits::default()
    });
    let (a, b) = (place.present(1, "a", 1), place.present(2, "b", 0));
    let mut sent: Vec<String> = (0..3).map(|_| place.message(&b.address())).collect();
    sent.extend((0..4).map(|_| place.message(&a.address())));
    place.harness.detach(2, a.session, a.stream, true);
    let there = waiting(&place, &b);
    assert!((4..sent.len()).contains(&there.len()), "{there:?}");
    assert_eq!([there, place.offline()].concat(), sent);
    assert_eq!(place.ledger().expired, 0);
    check(&place.harness.router);
}

#[test]
fn sessions_that_wait_for_a_stream_do_not_lock_their_user_out() {
    let mut place = Place::new();
    let resources = ["a", "b", "c"];
    let clients: Vec<Client> = (1..)
        .zip(resources)
        .map(|(session, resource)| place.client(session, resource))
        .collect();
    place.harness.propose(2, &bind(9, "d", OnConflict::Replace));
    assert_eq!(
        place.harness.refusals(),
        [(id(9), Refusal::TooManyResources)]
    );
    for client in &clients[1..] {
        place.enable(client);
        place.drop_stream(client);
    }
    place.client(4, "d");
    assert!(
        place.is_over(&clients[1]) && !place.is_over(&clients[0]) && !place.is_over(&clients[2])
    );
}

#[test]
fn users_who_read_no_answers_leave_room_for_what_others_say() {
    let mut place = Place::with_limits(Limits {
        queue_bytes: 1 << 20,
        state_bytes: 1 << 20,
        ..Limits::default()
    });
    let deaf = place.client(1, "deaf");
    let question = format!(
        "<iq from='{}' to='nowhere.test' type='get' id='{}'><ping xmlns='urn:xmpp:ping'/></iq>",
        deaf.address(),
        "i".repeat(10_000)
    );
    for _ in 0..400 {
        place.send(&deaf, &question);
    }
    let queued = place.harness.router.queued_bytes();
    assert!(queued <= (1 << 20) / 2, "{queued}");
}
