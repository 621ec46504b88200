//! Silent wake-ups for contact requests, and for alerts that were read on another device.

use super::*;
use xmpp_core::modules::pep;

const LAPTOP: u128 = 50;
const ANN: &str = "ann@example.test";

/// Bob's phone sleeps. Returns the stream of his laptop, which is in the room too.
fn with_laptop() -> (Place, u64) {
    let mut place = registered();
    place.harness.start_store();
    place.harness.propose(1, &pep::Command::Enable(true).into());

    let stream = place.harness.propose(2, &client("bob", LAPTOP, "laptop"));
    let join = format!(
        "<presence from='{BOB}/laptop' to='{ROOM}/bob'><x xmlns='{}'/></presence>",
        ns::MUC
    );
    place.harness.send(2, LAPTOP, stream, &[&join]);
    disconnect(&mut place, false);
    (place, stream)
}

fn marker(to: &str, kind: &str) -> String {
    format!(
        "<message from='{BOB}/laptop' to='{to}' type='{kind}'><displayed xmlns='{}' id='1'/></message>",
        ns::CHAT_MARKERS
    )
}

fn request(place: &mut Place) {
    for kind in ["unsubscribe", "subscribe"] {
        place.say("ann", "presence", &format!("to='{BOB}' type='{kind}'>"));
    }
}

fn is_silent(notification: &str) -> bool {
    !notification.contains("last-message-body")
}

#[test]
fn each_kind_of_read_marker_wakes_an_alerted_phone_once() {
    let published = format!(
        "<iq from='{BOB}/laptop' to='{BOB}' type='set' id='1'>\
         <pubsub xmlns='http://jabber.org/protocol/pubsub'><publish node='urn:xmpp:mds:displayed:0'>\
         <item id='{ANN}'><displayed xmlns='urn:xmpp:mds:displayed:0'/></item></publish></pubsub></iq>"
    );
    for read in [
        marker(&full("ann"), "chat"),
        marker(ROOM, "groupchat"),
        published,
    ] {
        let (mut place, laptop) = with_laptop();
        write(&mut place, "<body>tea</body>");
        place.chat("ann", "coffee");
        assert_eq!(notified(&mut place).len(), 2);

        place.harness.send(2, LAPTOP, laptop, &[&read]);
        place.harness.router = restored(&snapshot(&place.harness.router)).expect("whole");
        assert!(is_silent(&one(after(&mut place, 20))), "{read}");

        let other = marker("cat@example.test", "chat");
        place.harness.send(2, LAPTOP, laptop, &[&read, &other]);
        assert_eq!(after(&mut place, 30).len(), 0, "{read}");
    }
}

#[test]
fn a_contact_request_wakes_a_phone_that_has_not_confirmed_it() {
    for closed in [None, Some(false), Some(true)] {
        let mut place = registered();
        place.say("bob", "presence", ">");
        request(&mut place);
        place.heard("bob");
        assert_eq!(after(&mut place, 30).len(), 0);

        if let Some(closed) = closed {
            disconnect(&mut place, closed);
        }
        request(&mut place);
        assert!(is_silent(&one(after(&mut place, 30))), "{closed:?}");
    }
}

#[test]
fn wake_ups_beyond_the_rate_are_late_but_not_lost_and_delay_no_alert() {
    let mut place = registered();
    disconnect(&mut place, true);
    for expected in [1, 1, 1, 0, 0] {
        request(&mut place);
        assert_eq!(after(&mut place, 30).len(), expected);
    }
    assert!(is_silent(&one(after(&mut place, 200))));

    request(&mut place);
    write(&mut place, "<body>tea</body>");
    assert!(!is_silent(&one(sent(&mut place))));
    assert_eq!(after(&mut place, 600).len(), 0);
}
