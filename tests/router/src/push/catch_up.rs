//! Silent wake-ups for contact requests, and for alerts that were read on another device.

use super::*;
use xmpp_core::modules::pep;

const LAPTOP: u128 = 50;
const ANN: &str = "ann@example.test";

/// Bob's phone sleeps. Returns the stream of his laptop, which is in the room too.
fn with_laptop() -> (Fixture, u64) {
    let mut fixture = registered();
    fixture.harness.start_store();
    fixture
        .harness
        .propose(1, &pep::Command::Enable(true).into());

    let stream = fixture.harness.propose(2, &client("bob", LAPTOP, "laptop"));
    let join = format!(
        "<presence from='{BOB}/laptop' to='{ROOM}/bob'><x xmlns='{}'/></presence>",
        ns::MUC
    );
    fixture.harness.send(2, LAPTOP, stream, &[&join]);
    disconnect(&mut fixture, false);
    (fixture, stream)
}

fn marker(to: &str, kind: &str) -> String {
    let displayed = format!("<displayed xmlns='{}' id='1'/>", ns::CHAT_MARKERS);
    from_laptop(to, kind, &displayed)
}

fn from_laptop(to: &str, kind: &str, content: &str) -> String {
    format!("<message from='{BOB}/laptop' to='{to}' type='{kind}'>{content}</message>")
}

fn request(fixture: &mut Fixture) {
    for kind in ["unsubscribe", "subscribe"] {
        fixture.say("ann", "presence", &format!("to='{BOB}' type='{kind}'>"));
    }
}

fn is_silent(notification: &str) -> bool {
    !notification.contains("last-message-body")
}

#[test]
fn each_kind_of_read_marker_or_reply_wakes_an_alerted_phone_once() {
    let published = format!(
        "<iq from='{BOB}/laptop' to='{BOB}' type='set' id='1'>\
         <pubsub xmlns='http://jabber.org/protocol/pubsub'><publish node='urn:xmpp:mds:displayed:0'>\
         <item id='{ANN}'><displayed xmlns='urn:xmpp:mds:displayed:0'/></item></publish></pubsub></iq>"
    );
    for read in [
        marker(&full("ann"), "chat"),
        marker(ROOM, "groupchat"),
        published,
        from_laptop(ANN, "chat", "<body>yes</body>"),
        from_laptop(
            ANN,
            "chat",
            "<encrypted xmlns='urn:xmpp:omemo:2'><payload/></encrypted>",
        ),
        from_laptop(ROOM, "groupchat", "<body>yes</body>"),
    ] {
        let (mut fixture, laptop) = with_laptop();
        write(&mut fixture, "<body>tea</body>");
        fixture.chat("ann", "coffee");
        assert_eq!(notified(&mut fixture).len(), 2);

        fixture.harness.send(2, LAPTOP, laptop, &[&read]);
        fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");
        assert!(is_silent(&one(accepted_after(&mut fixture, 20))), "{read}");

        let other = marker("cat@example.test", "chat");
        fixture.harness.send(2, LAPTOP, laptop, &[&read, &other]);
        assert_eq!(accepted_after(&mut fixture, 30).len(), 0, "{read}");
    }
}

#[test]
fn an_automatic_receipt_is_no_reply() {
    let (mut fixture, laptop) = with_laptop();
    write(&mut fixture, "<body>tea</body>");
    one(notified(&mut fixture));

    let receipt = from_laptop(ANN, "chat", "<received xmlns='urn:xmpp:receipts' id='1'/>");
    fixture.harness.send(2, LAPTOP, laptop, &[&receipt]);
    assert_eq!(accepted_after(&mut fixture, 30).len(), 0);
}

#[test]
fn a_contact_request_wakes_a_phone_that_has_not_confirmed_it() {
    for closed in [None, Some(false), Some(true)] {
        let mut fixture = registered();
        fixture.say("bob", "presence", ">");
        request(&mut fixture);
        fixture.heard("bob");
        assert_eq!(accepted_after(&mut fixture, 30).len(), 0);

        if let Some(closed) = closed {
            disconnect(&mut fixture, closed);
        }
        request(&mut fixture);
        assert!(
            is_silent(&one(accepted_after(&mut fixture, 30))),
            "{closed:?}"
        );
    }
}

#[test]
fn wake_ups_beyond_the_rate_are_late_but_not_lost_and_delay_no_alert() {
    let mut fixture = registered();
    disconnect(&mut fixture, true);
    for expected in [1, 1, 1, 0, 0] {
        request(&mut fixture);
        assert_eq!(accepted_after(&mut fixture, 30).len(), expected);
    }
    assert!(is_silent(&one(accepted_after(&mut fixture, 200))));

    request(&mut fixture);
    write(&mut fixture, "<body>tea</body>");
    assert!(!is_silent(&one(accepted(&mut fixture))));
    assert_eq!(accepted_after(&mut fixture, 600).len(), 0);
}

fn bookmark(fixture: &mut Fixture) {
    let event = "<event xmlns='http://jabber.org/protocol/pubsub#event'><items node='urn:xmpp:bookmarks:1'/></event>";
    let attributes = [("from", BOB), ("to", &full("bob")), ("type", "headline")];
    let stanza = xmpp_core::stanza::RoutedStanza::made(Kind::Message, &attributes, event);

    let harness = &mut fixture.harness;
    (harness.index, harness.twins) = (harness.index + 1, None);
    let mut context = testing::EntryContext::new(harness.index, harness.index * 1000);
    assert!(context.send(&mut harness.router, id(session("bob")), stanza));
}

#[test]
fn a_bookmark_wakes_a_phone_that_sleeps_or_whose_stream_was_dead() {
    for (is_asleep, confirms, expected) in [(true, false, 1), (false, false, 1), (false, true, 0)] {
        let mut fixture = registered();
        if is_asleep {
            disconnect(&mut fixture, false);
        }
        bookmark(&mut fixture);
        if confirms {
            fixture.heard("bob");
        }
        if !is_asleep {
            disconnect(&mut fixture, false);
        }
        assert_eq!(
            accepted_after(&mut fixture, 30).len(),
            expected,
            "{is_asleep} {confirms}"
        );
    }
}

#[test]
fn a_retry_for_an_acknowledged_message_swallows_no_wake_up() {
    let mut fixture = registered();
    write(&mut fixture, "<body>tea</body>");
    for seconds in [5, 5, 30] {
        let request = one(after(&mut fixture, seconds));
        reply(&mut fixture, &request, "error", "<error type='wait'/>");
    }
    fixture.heard("bob");
    disconnect(&mut fixture, false);
    bookmark(&mut fixture);
    assert!(is_silent(&one(accepted_after(&mut fixture, 30))));
    assert_eq!(accepted_after(&mut fixture, 300).len(), 0);
}
