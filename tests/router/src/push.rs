//! Push notifications. Each entry of these tests takes a second.

mod answers;
mod catch_up;
mod day;
mod extensions;
mod recipients;
mod refusals;

use super::rooms::{Fixture, ROOM, client, full, session};
use super::*;
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::{abuse, push};

const BOB: &str = "bob@example.test";
const SERVER: &str = "a.example.test";
const BRIDGE: u128 = 99;
const PROPOSE: &str = "<propose xmlns='urn:xmpp:jingle-message:0' id='c'>\
    <description xmlns='urn:xmpp:jingle:apps:rtp:1' media='audio'/><description xmlns='urn:xmpp:jingle:apps:rtp:1' media='smell'/></propose>";

fn enable(fixture: &mut Fixture, server: &str, node: &str) -> String {
    let form = "<x xmlns='jabber:x:data' type='submit'><field var='secret'><value>s&amp;t</value></field></x>";
    fixture.answer(
        "bob",
        "set",
        BOB,
        &format!("<enable xmlns='urn:xmpp:push:0' jid='{server}' node='{node}'>{form}</enable>"),
    )
}

/// Bob has registered, and is in a room with Ann.
fn registered() -> Fixture {
    registered_at(Level::NEWEST)
}

fn registered_at(level: Level) -> Fixture {
    let mut fixture = Fixture::with_room_at(level, &["ann", "bob"]);
    assert_eq!(enable(&mut fixture, SERVER, "n"), "service-unavailable");
    fixture
        .harness
        .propose(1, &push::Command::Enable(true).into());
    assert_eq!(enable(&mut fixture, SERVER, "n"), "");
    fixture
}

fn write(fixture: &mut Fixture, content: &str) {
    fixture.say(
        "ann",
        "message",
        &format!("to='{}' type='chat'>{content}", full("bob")),
    );
}

/// Several messages in one entry, and so at the same time.
fn write_together(fixture: &mut Fixture, contents: &[&str]) {
    let (from, to) = (full("ann"), full("bob"));
    let message = |it| format!("<message from='{from}' to='{to}' type='chat'>{it}</message>");
    let messages: Vec<String> = contents.iter().map(message).collect();
    let messages: Vec<&str> = messages.iter().map(String::as_str).collect();
    fixture
        .harness
        .send(2, session("ann"), fixture.streams[0], &messages);
}

/// Bob loses his stream, and also his session if it is `closed`.
fn disconnect(fixture: &mut Fixture, closed: bool) {
    fixture
        .harness
        .detach(2, session("bob"), fixture.streams[1], closed);
}

/// What the app server has got since the last call. Confirming that takes a second.
fn sent(fixture: &mut Fixture) -> Vec<String> {
    let (all, end) = (
        fixture.harness.queue(BRIDGE),
        fixture.harness.session(BRIDGE).queue.end(),
    );
    fixture.harness.acknowledge(1, BRIDGE, fixture.bridge, end);
    all
}

/// What the app server has got after a tick that follows a pause of `seconds`.
fn after(fixture: &mut Fixture, seconds: u64) -> Vec<String> {
    fixture.harness.index += seconds;
    fixture.harness.propose(1, &Command::Tick);
    sent(fixture)
}

/// Like [`after`], and the app server accepts them.
fn accepted_after(fixture: &mut Fixture, seconds: u64) -> Vec<String> {
    fixture.harness.index += seconds;
    fixture.harness.propose(1, &Command::Tick);
    accepted(fixture)
}

/// What the app server has got and accepted after ten more seconds, with as many ticks as a new
/// leader may repeat.
fn notified(fixture: &mut Fixture) -> Vec<String> {
    let mut requests = Vec::new();
    for _ in 0..10 {
        fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");
        fixture.harness.propose(1, &Command::Tick);
        if !fixture.harness.queue(BRIDGE).is_empty() {
            requests.extend(accepted(fixture));
        }
    }
    let push = testing::module_summary(&fixture.harness.router, "push");
    assert_eq!(push.deadline, None);
    requests
}

/// Like [`sent`], and the app server accepts them if the cluster waits for that.
fn accepted(fixture: &mut Fixture) -> Vec<String> {
    let requests = sent(fixture);
    if fixture.harness.router.level() >= Level::PUSH_TRACKING {
        for request in requests.iter().filter(|it| it.starts_with("<iq")) {
            reply(fixture, request, "result", "");
        }
    }
    requests
}

#[track_caller]
fn one(mut requests: Vec<String>) -> String {
    assert_eq!(requests.len(), 1, "{requests:?}");
    requests.remove(0)
}

fn reply(fixture: &mut Fixture, request: &str, kind: &str, content: &str) {
    let id = request.split(" id='").nth(1);
    let id = id.and_then(|it| it.split('\'').next()).expect("an id");
    let iq = format!("<iq from='{SERVER}' to='{DOMAIN}' type='{kind}' id='{id}'>{content}</iq>");
    fixture.harness.send(1, BRIDGE, fixture.bridge, &[&iq]);
}

#[test]
fn a_jingle_request_notifies_a_phone_that_can_still_get_it() {
    for (action, closed, confirms, expected) in [
        ("session-initiate", Some(false), false, 1),
        ("session-initiate", None, false, 1),
        ("session-initiate", None, true, 0),
        ("session-initiate", Some(true), false, 0),
        ("transport-info", Some(false), false, 0),
    ] {
        let mut fixture = registered();
        if let Some(closed) = closed {
            disconnect(&mut fixture, closed);
        }

        let jingle = format!("<jingle xmlns='urn:xmpp:jingle:1' action='{action}' sid='s'/>");
        fixture.ask("ann", "set", &full("bob"), &jingle);
        if confirms {
            fixture.heard("bob");
        }
        assert_eq!(
            notified(&mut fixture).len(),
            expected,
            "{action} {closed:?} {confirms}"
        );
    }
}

#[test]
fn a_client_without_stream_or_session_is_woken_once_without_text_or_sender() {
    for closed in [false, true] {
        let mut fixture = registered();
        fixture
            .harness
            .detach(2, session("bob"), fixture.streams[1], closed);
        write(
            &mut fixture,
            &format!("<composing xmlns='{}'/>", ns::CHAT_STATES),
        );
        write(&mut fixture, "<body>tea</body>");
        assert_eq!(fixture.harness.queue(BRIDGE).len(), 1);
        let [request] = &notified(&mut fixture)[..] else {
            panic!("not one")
        };
        assert!(
            request.contains("<publish node='n'><item><notification xmlns='urn:xmpp:push:0'>")
                && request.contains("<field var='last-message-body'><value>New message<")
                && request.contains("s&amp;t"),
            "{request}"
        );
        assert!(
            !["tea", "ann", "bob"].iter().any(|it| request.contains(it)),
            "{request}"
        );
        fixture.chat("ann", "to all");
        assert_eq!(notified(&mut fixture).len(), usize::from(!closed));
    }
}

#[test]
fn a_client_with_a_stream_is_woken_only_for_what_it_does_not_confirm() {
    let mut fixture = registered();
    write(&mut fixture, "<body>1</body>");
    fixture.heard("bob");
    assert_eq!(notified(&mut fixture).len(), 0);
    write(&mut fixture, "<body>2</body>");
    write(&mut fixture, "<body>3</body>");
    assert_eq!(notified(&mut fixture).len(), 1);
    write(&mut fixture, "<body>4</body>");
    fixture.heard("bob");
    write(&mut fixture, "<body>5</body>");
    assert_eq!(notified(&mut fixture).len(), 1);
}

#[test]
fn calls_are_neither_delayed_nor_merged_up_to_a_limit() {
    for is_connected in [false, true] {
        let mut fixture = registered();
        if !is_connected {
            disconnect(&mut fixture, false);
        }
        write_together(&mut fixture, &[PROPOSE; 30]);
        assert_eq!(accepted(&mut fixture).len(), 20);
        assert_eq!(notified(&mut fixture).len(), 1);
    }
}

#[test]
fn a_registration_ends_by_request_or_by_newer_ones() {
    let mut fixture = registered();
    assert_eq!(
        enable(&mut fixture, "push.elsewhere.test", "n"),
        "remote-server-not-found"
    );
    for node in 0..9 {
        enable(&mut fixture, SERVER, &node.to_string());
    }
    write(&mut fixture, "<body>b</body>");
    assert_eq!(notified(&mut fixture).len(), 8);
    for node in 2..9 {
        fixture.answer(
            "bob",
            "set",
            BOB,
            &format!("<disable xmlns='urn:xmpp:push:0' jid='{SERVER}' node='{node}'/>"),
        );
    }
    write(&mut fixture, "<body>b</body>");
    assert!(one(notified(&mut fixture)).contains("node='1'"));
}

#[test]
fn at_level_5_a_notification_is_empty_and_eight_errors_end_a_registration() {
    let mut fixture = registered_at(Level(5));
    for kind in ["wait"; 9].into_iter().chain(["cancel"; 8]) {
        write(&mut fixture, "<body>b</body>");
        let request = one(notified(&mut fixture));
        assert!(request.contains("<notification xmlns='urn:xmpp:push:0'/>"));
        reply(
            &mut fixture,
            &request,
            "error",
            &format!("<error type='{kind}'/>"),
        );
    }
    write(&mut fixture, "<body>b</body>");
    assert_eq!(notified(&mut fixture).len(), 0);
}

#[test]
fn a_disabled_user_is_not_notified_and_only_a_lock_out_or_a_new_holder_ends_its_registrations() {
    let bob = || super::accounts::jid("bob");
    for (command, later) in [
        (
            accounts::Command::Disable(bob(), DisabledBy::Administrator).into(),
            1,
        ),
        (abuse::Command::LockOut(bob(), None).into(), 0),
        (super::accounts::admit("bob", None, "s"), 0),
        (abuse::Command::LockOut(bob(), Some(vec![1])).into(), 0),
    ] {
        let mut fixture = registered();
        fixture.harness.propose(1, &command);
        write(&mut fixture, "<body>1</body>");
        assert_eq!(notified(&mut fixture).len(), 0);
        fixture
            .harness
            .propose(1, &accounts::Command::Enable(bob()).into());
        write(&mut fixture, "<body>2</body>");
        assert_eq!(notified(&mut fixture).len(), later);
    }
}

#[test]
fn a_registration_of_a_former_password_does_not_outlive_its_session() {
    for is_connected in [false, true] {
        // From the next level on, a new password ends the session itself.
        let mut fixture = registered_at(Level(9));
        if is_connected {
            password::replace(&mut fixture, "bob");
            write(&mut fixture, "<body>1</body>");
            assert_eq!(notified(&mut fixture).len(), 1);
        }
        fixture
            .harness
            .detach(2, session("bob"), fixture.streams[1], true);
        if !is_connected {
            password::replace(&mut fixture, "bob");
        }
        write(&mut fixture, "<body>2</body>");
        assert_eq!(notified(&mut fixture).len(), 0);
    }
}
