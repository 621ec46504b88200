//! Push notifications. Each entry of these tests takes a second.

mod answers;
mod catch_up;
mod extensions;
mod recipients;
mod refusals;

use super::rooms::{Place, ROOM, client, full, session};
use super::*;
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::{abuse, push};

const BOB: &str = "bob@example.test";
const SERVER: &str = "a.example.test";
const BRIDGE: u128 = 99;
const PROPOSE: &str = "<propose xmlns='urn:xmpp:jingle-message:0' id='c'>\
    <description xmlns='urn:xmpp:jingle:apps:rtp:1' media='audio'/><description xmlns='urn:xmpp:jingle:apps:rtp:1' media='smell'/></propose>";

fn enable(place: &mut Place, server: &str, node: &str) -> String {
    let form = "<x xmlns='jabber:x:data' type='submit'><field var='secret'><value>s&amp;t</value></field></x>";
    place.answer(
        "bob",
        "set",
        BOB,
        &format!("<enable xmlns='urn:xmpp:push:0' jid='{server}' node='{node}'>{form}</enable>"),
    )
}

/// Bob has registered, and is in a room with Ann.
fn registered() -> Place {
    let mut place = Place::with_room(&["ann", "bob"]);
    assert_eq!(enable(&mut place, SERVER, "n"), "service-unavailable");
    place
        .harness
        .propose(1, &push::Command::Enable(true).into());
    assert_eq!(enable(&mut place, SERVER, "n"), "");
    place
}

fn write(place: &mut Place, content: &str) {
    place.say(
        "ann",
        "message",
        &format!("to='{}' type='chat'>{content}", full("bob")),
    );
}

/// Several messages in one entry, and so at the same time.
fn write_together(place: &mut Place, contents: &[&str]) {
    let (from, to) = (full("ann"), full("bob"));
    let message = |it| format!("<message from='{from}' to='{to}' type='chat'>{it}</message>");
    let messages: Vec<String> = contents.iter().map(message).collect();
    let messages: Vec<&str> = messages.iter().map(String::as_str).collect();
    place
        .harness
        .send(2, session("ann"), place.streams[0], &messages);
}

/// Bob loses his stream, and also his session if it is `closed`.
fn disconnect(place: &mut Place, closed: bool) {
    place
        .harness
        .detach(2, session("bob"), place.streams[1], closed);
}

/// What the app server has got since the last call. Confirming that takes a second.
fn sent(place: &mut Place) -> Vec<String> {
    let (all, end) = (
        place.harness.queue(BRIDGE),
        place.harness.session(BRIDGE).queue.end(),
    );
    place.harness.acknowledge(1, BRIDGE, place.bridge, end);
    all
}

/// The same after a tick that follows a pause of so many seconds.
fn after(place: &mut Place, seconds: u64) -> Vec<String> {
    place.harness.index += seconds;
    place.harness.propose(1, &Command::Tick);
    sent(place)
}

/// The same after ten more seconds, with as many ticks as a new leader may repeat.
fn notified(place: &mut Place) -> Vec<String> {
    for _ in 0..10 {
        place.harness.router = restored(&snapshot(&place.harness.router)).expect("whole");
        place.harness.propose(1, &Command::Tick);
    }
    assert_eq!(
        testing::module_summary(&place.harness.router, "push").deadline,
        None
    );
    sent(place)
}

#[track_caller]
fn one(mut requests: Vec<String>) -> String {
    assert_eq!(requests.len(), 1, "{requests:?}");
    requests.remove(0)
}

fn reply(place: &mut Place, request: &str, kind: &str, content: &str) {
    let id = request.split(" id='").nth(1);
    let id = id.and_then(|it| it.split('\'').next()).expect("an id");
    let iq = format!("<iq from='{SERVER}' to='{DOMAIN}' type='{kind}' id='{id}'>{content}</iq>");
    place.harness.send(1, BRIDGE, place.bridge, &[&iq]);
}

#[test]
fn a_client_without_stream_or_session_is_woken_once_without_text_or_sender() {
    for closed in [false, true] {
        let mut place = registered();
        place
            .harness
            .detach(2, session("bob"), place.streams[1], closed);
        write(
            &mut place,
            &format!("<composing xmlns='{}'/>", ns::CHAT_STATES),
        );
        write(&mut place, "<body>tea</body>");
        assert_eq!(place.harness.queue(BRIDGE).len(), 1);
        let [request] = &notified(&mut place)[..] else {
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
        place.chat("ann", "to all");
        assert_eq!(notified(&mut place).len(), usize::from(!closed));
    }
}

#[test]
fn a_client_with_a_stream_is_woken_only_for_what_it_does_not_confirm() {
    let mut place = registered();
    write(&mut place, "<body>1</body>");
    place.heard("bob");
    assert_eq!(notified(&mut place).len(), 0);
    write(&mut place, "<body>2</body>");
    write(&mut place, "<body>3</body>");
    assert_eq!(notified(&mut place).len(), 1);
    write(&mut place, "<body>4</body>");
    place.heard("bob");
    write(&mut place, "<body>5</body>");
    assert_eq!(notified(&mut place).len(), 1);
}

#[test]
fn calls_are_neither_delayed_nor_merged_up_to_a_limit() {
    for is_connected in [false, true] {
        let mut place = registered();
        if !is_connected {
            disconnect(&mut place, false);
        }
        write_together(&mut place, &[PROPOSE; 30]);
        assert_eq!(sent(&mut place).len(), 20);
        assert_eq!(notified(&mut place).len(), 1);
    }
}

#[test]
fn a_registration_ends_by_request_or_by_newer_ones() {
    let mut place = registered();
    assert_eq!(
        enable(&mut place, "push.elsewhere.test", "n"),
        "remote-server-not-found"
    );
    for node in 0..9 {
        enable(&mut place, SERVER, &node.to_string());
    }
    write(&mut place, "<body>b</body>");
    assert_eq!(notified(&mut place).len(), 8);
    for node in 2..9 {
        place.answer(
            "bob",
            "set",
            BOB,
            &format!("<disable xmlns='urn:xmpp:push:0' jid='{SERVER}' node='{node}'/>"),
        );
    }
    write(&mut place, "<body>b</body>");
    assert!(one(notified(&mut place)).contains("node='1'"));
}

#[test]
fn at_level_5_a_notification_is_empty_and_eight_errors_end_a_registration() {
    let mut place = registered().at_level(Level(5));
    for kind in ["wait"; 9].into_iter().chain(["cancel"; 8]) {
        write(&mut place, "<body>b</body>");
        let request = one(notified(&mut place));
        assert!(request.contains("<notification xmlns='urn:xmpp:push:0'/>"));
        reply(
            &mut place,
            &request,
            "error",
            &format!("<error type='{kind}'/>"),
        );
    }
    write(&mut place, "<body>b</body>");
    assert_eq!(notified(&mut place).len(), 0);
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
        let mut place = registered();
        place.harness.propose(1, &command);
        write(&mut place, "<body>1</body>");
        assert_eq!(notified(&mut place).len(), 0);
        place
            .harness
            .propose(1, &accounts::Command::Enable(bob()).into());
        write(&mut place, "<body>2</body>");
        assert_eq!(notified(&mut place).len(), later);
    }
}

#[test]
fn a_registration_of_a_former_password_does_not_outlive_its_session() {
    for is_connected in [false, true] {
        let mut place = registered();
        if is_connected {
            password::replace(&mut place, "bob");
            write(&mut place, "<body>1</body>");
            assert_eq!(notified(&mut place).len(), 1);
        }
        place
            .harness
            .detach(2, session("bob"), place.streams[1], true);
        if !is_connected {
            password::replace(&mut place, "bob");
        }
        write(&mut place, "<body>2</body>");
        assert_eq!(notified(&mut place).len(), 0);
    }
}
