//! The rules of rooms at level 4. Each case says what happens below that level, and what from it
//! on.

use super::*;

/// Plays a case at both levels, in a room of `ann` with `bob`.
fn before_and_after<T>(case: impl Fn(&mut Fixture) -> T) -> [T; 2] {
    [Level::GUARDS, Level::CONFORMANCE].map(|level| {
        let mut fixture = Fixture::with_room(&["ann", "bob"]);
        testing::set_level(&mut fixture.harness.router, level);
        case(&mut fixture)
    })
}

fn error(condition: &str) -> String {
    format!(
        "<error type='cancel'><{condition} xmlns='urn:ietf:params:xml:ns:xmpp-stanzas'/></error>"
    )
}

/// Whether something that waits for `bob` has this text.
fn bob_gets(fixture: &Fixture, text: &str) -> bool {
    let queue = fixture.harness.queue(session("bob"));
    queue.iter().any(|stanza| stanza.contains(text))
}

#[test]
fn xep_0045_an_address_that_its_bridge_has_forgotten_leaves_with_333() {
    for (kind, condition, leaves) in [
        ("message", "recipient-unavailable", true),
        ("presence", "item-not-found", true),
        ("presence", "not-acceptable", false),
    ] {
        let heard = before_and_after(|fixture| {
            let (from, stream) = (format!("from='x@a.{DOMAIN}/r'"), fixture.bridge);
            let enter = format!("<presence {from} to='{ROOM}/x'>{X}</presence>");
            fixture.harness.send(1, BRIDGE, stream, &[&enter]);
            fixture.forget();
            let error = error(condition);
            let answer = format!("<{kind} {from} to='{ROOM}/bob' type='error'>{error}</{kind}>");
            fixture.harness.send(1, BRIDGE, stream, &[&answer]);
            fixture.heard("bob").concat()
        });
        let after = if leaves { "-x none none 333" } else { "" };
        assert_eq!(heard, ["", after], "{kind}, {condition}");
    }
}

#[test]
fn xep_0045_7_5_the_error_for_a_private_message_returns_through_the_room() {
    let heard = before_and_after(|fixture| {
        let rest = format!("to='{ROOM}/bob' type='error'>{}", error("item-not-found"));
        fixture.say("ann", "message", &rest);
        fixture.say("cat", "message", &rest);
        assert_eq!(fixture.heard("cat"), [""; 0], "an error is never answered");
        fixture.heard("bob").concat()
    });
    assert_eq!(heard, ["", "ann!item-not-found"]);
}

#[test]
fn xep_0359_the_id_of_the_sender_stays() {
    for to in [
        format!("to='{ROOM}' type='groupchat'"),
        format!("to='{ROOM}/bob'"),
    ] {
        let stays = before_and_after(|fixture| {
            let id = format!("<origin-id xmlns='{}' id='own'/>", ns::STANZA_ID);
            fixture.say("ann", "message", &format!("{to}><body>b</body>{id}"));
            bob_gets(fixture, "<origin-id")
        });
        assert_eq!(stays, [false, true], "{to}");
    }
}

#[test]
fn xep_0203_nobody_dates_a_message_in_the_name_of_the_room() {
    let stays = before_and_after(|fixture| {
        let delay = format!("<delay xmlns='{}' from='{ROOM}.'/>", ns::DELAY);
        let rest = format!("to='{ROOM}' type='groupchat'><body>b</body>{delay}");
        fixture.say("ann", "message", &rest);
        bob_gets(fixture, "<delay")
    });
    assert_eq!(stays, [true, false]);
}

#[test]
fn xep_0030_an_unknown_node_is_not_found() {
    for (to, kind) in [
        (ROOMS, ns::DISCO_INFO),
        (ROOMS, ns::DISCO_ITEMS),
        (ROOM, ns::DISCO_ITEMS),
    ] {
        let query = format!("<query xmlns='{kind}' node='x'/>");
        let refused = before_and_after(|fixture| {
            fixture.answer("ann", "get", to, &query) == "item-not-found"
        });
        assert_eq!(refused, [false, true], "{to}, {kind}");
    }
}

#[test]
fn xep_0191_who_is_blocked_gets_nothing_through_by_a_room() {
    for content in [
        format!("<invite to='bob@{DOMAIN}'><reason>psst</reason></invite>"),
        format!("<decline to='{ROOM}/bob'><reason>psst</reason></decline>"),
    ] {
        let arrives = before_and_after(|fixture| {
            let item = format!("<item jid='ann@{DOMAIN}'/>");
            let block = format!("<block xmlns='{}'>{item}</block>", ns::BLOCKING);
            fixture.say("bob", "presence", ">");
            fixture.answer("bob", "set", &format!("bob@{DOMAIN}"), &block);
            let rest = format!("to='{ROOM}'><x xmlns='{}'>{content}</x>", ns::MUC_USER);
            fixture.say("ann", "message", &rest);
            bob_gets(fixture, "psst")
        });
        assert_eq!(arrives, [true, false], "{content}");
    }
}

#[test]
fn xep_0359_an_account_says_that_it_gives_ids() {
    let query = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
    let says = before_and_after(|fixture| {
        let answer = fixture.answer("ann", "get", &format!("ann@{DOMAIN}"), &query);
        answer.contains(ns::STANZA_ID)
    });
    assert_eq!(says, [false, true]);
}

#[test]
fn histories_leave_space_for_newcomers() {
    let entered = before_and_after(|fixture| {
        testing::limits_mut(&mut fixture.harness.router).state_bytes = 128 << 10;
        for _ in 0..40 {
            fixture.chat("ann", &"x".repeat(600));
            fixture.forget();
        }
        fixture.enter("cat");
        fixture.room().occupants.contains_key("cat")
    });
    assert_eq!(entered, [false, true]);
}
