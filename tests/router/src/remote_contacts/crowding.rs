//! Strangers use up a limit, and contacts are still served.

use super::*;
use xmpp_core::modules::archive;
use xmpp_core::modules::shares::spent_quotas;

const FULL: &str = "resource-constraint";
const ASKS: &str = "type='subscribe'>";
const DAY: u64 = 86_400;

/// A remote domain can store 40 000 bytes in a day, which is 9 messages of [`write`].
fn with_archive() -> Fixture {
    let mut fixture = federated();
    fixture.harness.start_store();
    let settings = archive::Settings {
        is_on: true,
        days: None,
        daily_bytes: Some(10_000),
    };
    let set = archive::Command::Set(settings);
    fixture.harness.propose(1, &set.into());
    befriend(&mut fixture);
    fixture
}

/// The error for a message of 4 KiB to Ann, or nothing.
fn write(fixture: &mut Fixture, from: &str) -> String {
    let rest = format!("type='chat'><body>{}</body>", "b".repeat(4096));
    receive(fixture, "message", from, ANN, &rest);
    got(fixture, "ann");
    let from = Jid::parse(from).expect("a JID");
    fixture.harness.take_routed(DOMAIN, from.domain()).concat()
}

/// Writes until a message is refused, and returns its error.
fn exhaust(fixture: &mut Fixture, from: &str) -> String {
    let mut errors = (0..12).map(|_| write(fixture, from));
    errors.find(|it| !it.is_empty()).expect("a refusal")
}

/// Each spent quota, with its largest senders in alphabetical order.
fn spent(fixture: &Fixture) -> Vec<String> {
    let all = spent_quotas(&fixture.harness.router, 0).into_iter();
    let each = all.map(|mut it| {
        let kind = if it.is_for_contacts {
            "contacts"
        } else {
            "strangers"
        };
        it.largest.sort();
        let name = it.name.as_deref().unwrap_or("all");
        format!("{kind} {name}: {}", it.largest.join(" "))
    });
    each.collect()
}

fn ask(fixture: &mut Fixture, from: &str) -> String {
    answers(fixture, "presence", from, ANN, ASKS)
}

/// Lets `count` JIDs at a domain ask Ann for a subscription.
fn ask_many(fixture: &mut Fixture, domain: &str, count: usize) {
    let all = (0..count)
        .map(|it| format!("<presence from='u{it}@{domain}' to='{ANN}' type='subscribe'/>"));
    let all: Vec<String> = all.collect();
    let all: Vec<&str> = all.iter().map(String::as_str).collect();
    fixture.harness.receive_on(1, (DOMAIN, domain), &all);
    got(fixture, "ann");
}

/// The senders of the requests that Ann gets at a login.
fn shown_requests(fixture: &mut Fixture) -> Vec<String> {
    log_in_again(fixture);
    let all = brief(&got(fixture, "ann"));
    let senders = all
        .iter()
        .filter_map(|it| it.strip_prefix("subscribe ")?.split('>').next());
    senders.map(str::to_owned).collect()
}

#[test]
fn the_daily_quota_of_strangers_refuses_no_contact_reply_or_joined_room() {
    for (level, is_served) in [(Level(6), false), (Level::NEWEST, true)] {
        let mut fixture = with_archive().at_level(level);
        fixture.say("ann", "message", &format!("to='max@{REMOTE}' {BODY}"));
        fixture.presence("ann", "den@remote.test/ann", "");
        routed(&mut fixture);

        assert!(exhaust(&mut fixture, "eve@remote.test").contains("for your server is used up"));
        assert_eq!(spent(&fixture), ["strangers *.remote.test: remote.test"]);

        for known in [FAR_PHONE, "max@remote.test/r", "den@remote.test/zoe"] {
            assert_eq!(write(&mut fixture, known).is_empty(), is_served, "{known}");
        }
        assert!(write(&mut fixture, "zoe@remote.test").contains(FULL));
    }
}

#[test]
fn a_block_frees_the_daily_quota_of_all_strangers_until_it_is_reverted() {
    let mut fixture = with_archive();
    for domain in ["a.test", "chat.b.test", "c.test", "d.test", "e.test"] {
        exhaust(&mut fixture, &format!("eve@{domain}"));
    }
    let is_refused =
        |fixture: &mut Fixture| write(fixture, "zoe@new.test").contains("for other servers");
    assert!(is_refused(&mut fixture));
    assert!(spent(&fixture)[0].starts_with("strangers all: a.test b.test c.test d.test"));
    assert_eq!(write(&mut fixture, FAR), "");

    for blocked in ["a.test", "chat.b.test", "b.test"] {
        block_domain(&mut fixture, blocked, true);
        assert!(!is_refused(&mut fixture), "{blocked}");
        assert!(spent(&fixture).iter().all(|it| !it.contains("all")));
        block_domain(&mut fixture, blocked, false);
        assert!(is_refused(&mut fixture), "{blocked}");
    }
    assert!(write(&mut fixture, "eve@a.test").contains("for your server"));
}

#[test]
fn a_block_from_level_6_frees_the_daily_quota_when_the_level_rises() {
    let mut fixture = with_archive().at_level(Level(6));
    for domain in ["a.test", "b.test", "c.test", "d.test", "e.test"] {
        exhaust(&mut fixture, &format!("eve@{domain}"));
    }
    block_domain(&mut fixture, "a.test", true);
    assert!(write(&mut fixture, "zoe@new.test").contains(FULL));

    fixture.harness.raise();
    assert_eq!(write(&mut fixture, "zoe@new.test"), "");
}

#[test]
fn a_contact_who_floods_is_refused_alone_and_contacts_have_a_limit_together() {
    let mut fixture = with_archive();
    for name in ["eve", "max"] {
        fixture.say("ann", "message", &format!("to='{name}@{REMOTE}' {BODY}"));
    }
    routed(&mut fixture);

    assert!(exhaust(&mut fixture, "eve@remote.test").contains("Your daily quota"));
    assert_eq!(
        spent(&fixture),
        ["contacts eve@remote.test: eve@remote.test"]
    );
    assert_eq!(write(&mut fixture, FAR), "");

    assert!(exhaust(&mut fixture, "max@remote.test").contains("for contacts at your server"));
    assert_eq!(write(&mut fixture, "zoe@remote.test"), "");
}

#[test]
fn strangers_at_many_servers_leave_a_quarter_of_the_queue_of_a_client() {
    let mut fixture = federated_with(Limits {
        queue_stanzas: 40,
        ..Limits::default()
    });
    befriend(&mut fixture);
    let mut write = |from: &str| answers(&mut fixture, "message", from, &full("ann"), BODY);

    let queued = (0..50).filter(|it| write(&format!("eve@d{it}.test")).is_empty());
    assert_eq!(queued.count(), 30);
    assert_eq!([write("eve@remote.test"), write(FAR)], [FULL, ""]);
}

#[test]
fn replies_to_strangers_leave_space_on_the_route_for_contacts() {
    let mut fixture = federated_with(Limits {
        queue_stanzas: 40,
        ..Limits::default()
    });
    befriend(&mut fixture);
    for number in 0..90 {
        let nobody = format!("nobody{number}@{DOMAIN}");
        receive(&mut fixture, "message", "eve@remote.test", &nobody, BODY);
    }
    assert_eq!(fixture.harness.routed(DOMAIN, REMOTE).len(), 30);

    fixture.say("ann", "presence", "><show>away</show>");
    receive(
        &mut fixture,
        "iq",
        FAR_PHONE,
        ANN,
        "type='get' id='q'><unknown xmlns='u'/>",
    );
    let last = brief(&routed(&mut fixture)).split_off(30);
    let expected = [
        format!("available {}>{FAR}", full("ann")),
        format!("service-unavailable {ANN}>{FAR_PHONE}"),
    ];
    assert_eq!(last, expected);
}

#[test]
fn a_hidden_request_keeps_its_place_only_until_another_needs_it() {
    let mut fixture = federated();
    ask_many(&mut fixture, REMOTE, 23);
    ask_many(&mut fixture, "spam.remote.test", 2);
    assert_eq!(ask(&mut fixture, FAR), FULL);

    for jid in ["u0@remote.test", "u1@remote.test"] {
        block(&mut fixture, "block", jid);
    }
    block_domain(&mut fixture, "spam.remote.test", true);
    let asked = [FAR, "bob@remote.test", "cyd@remote.test"].map(|it| ask(&mut fixture, it));
    assert_eq!(asked, [""; 3]);

    block(&mut fixture, "unblock", "u1@remote.test");
    block_domain(&mut fixture, "spam.remote.test", false);
    let shown = shown_requests(&mut fixture);
    assert_eq!(shown.len(), 25);
    assert!(shown.contains(&"u1@spam.remote.test".to_owned()));
    assert_eq!(ask(&mut fixture, "dan@remote.test"), FULL);
}

#[test]
fn requests_at_many_servers_give_way_to_blocks_and_refuse_nobody_whom_the_user_has_addressed() {
    let mut fixture = federated();
    for domain in 0..8 {
        ask_many(&mut fixture, &format!("d{domain}.test"), 25);
    }
    receive(&mut fixture, "presence", FAR, ANN, ASKS);
    assert!(routed(&mut fixture)[0].contains("requests from other servers"));

    block(&mut fixture, "block", "u7@d3.test");
    assert_eq!(ask(&mut fixture, FAR), "");
    assert_eq!(ask(&mut fixture, "max@remote.test"), FULL);

    fixture.say("ann", "message", &format!("to='max@{REMOTE}' {BODY}"));
    routed(&mut fixture);
    assert_eq!(ask(&mut fixture, "max@remote.test"), "");
    assert_eq!(subscription(&fixture, "max@remote.test"), "none");
}

#[test]
fn a_request_expires_a_month_after_it_was_last_sent_also_one_from_level_6() {
    let mut fixture = federated().at_level(Level(6));
    let wait = |fixture: &mut Fixture, days| (0..days).for_each(|_| fixture.harness.wait(DAY));
    fixture.say("bob", "presence", &format!("to='{ANN}' {ASKS}"));
    fixture.say("ann", "presence", &format!("to='{FAR}' {ASKS}"));
    routed(&mut fixture);
    ask(&mut fixture, FAR);
    ask_many(&mut fixture, REMOTE, 2);
    wait(&mut fixture, 40);

    fixture.harness.raise();
    ask(&mut fixture, FAR);
    wait(&mut fixture, 30);
    assert_eq!(shown_requests(&mut fixture).len(), 4);
    ask(&mut fixture, "u1@remote.test");
    wait(&mut fixture, 1);
    let lasting = [FAR, "bob@example.test"];
    assert_eq!(
        shown_requests(&mut fixture),
        [lasting[0], lasting[1], "u1@remote.test"]
    );

    wait(&mut fixture, 30);
    assert_eq!(
        fixture
            .harness
            .routed(DOMAIN, REMOTE)
            .iter()
            .filter(|it| it.contains("unsubscribed"))
            .count(),
        0
    );
    assert_eq!(shown_requests(&mut fixture), lasting);
}
