//! Strangers use up a limit, and contacts are still served.

use super::*;
use xmpp_core::modules::archive;
use xmpp_core::modules::shares::spent_quotas;

const FULL: &str = "resource-constraint";
const ASKS: &str = "type='subscribe'>";
const DAY: u64 = 86_400;

/// A remote domain can store 40 000 bytes in a day, which is 9 messages of [`write`].
fn with_archive() -> Place {
    let mut place = federated();
    place.harness.start_store();
    let settings = archive::Settings {
        is_on: true,
        days: None,
        daily_bytes: Some(10_000),
    };
    let set = archive::Command::Set(settings);
    place.harness.propose(1, &set.into());
    befriend(&mut place);
    place
}

/// The error for a message of 4 KiB to Ann, or nothing.
fn write(place: &mut Place, from: &str) -> String {
    let rest = format!("type='chat'><body>{}</body>", "b".repeat(4096));
    receive(place, "message", from, ANN, &rest);
    got(place, "ann");
    let from = Jid::parse(from).expect("a JID");
    place.harness.take_routed(DOMAIN, from.domain()).concat()
}

/// Writes until a message is refused, and returns its error.
fn exhaust(place: &mut Place, from: &str) -> String {
    let mut errors = (0..12).map(|_| write(place, from));
    errors.find(|it| !it.is_empty()).expect("a refusal")
}

/// Each spent quota, with its largest senders in alphabetical order.
fn spent(place: &Place) -> Vec<String> {
    let all = spent_quotas(&place.harness.router, 0).into_iter();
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

fn ask(place: &mut Place, from: &str) -> String {
    answers(place, "presence", from, ANN, ASKS)
}

/// So many JIDs at a domain ask Ann for a subscription.
fn ask_many(place: &mut Place, domain: &str, count: usize) {
    let all = (0..count)
        .map(|it| format!("<presence from='u{it}@{domain}' to='{ANN}' type='subscribe'/>"));
    let all: Vec<String> = all.collect();
    let all: Vec<&str> = all.iter().map(String::as_str).collect();
    place.harness.receive_on(1, (DOMAIN, domain), &all);
    got(place, "ann");
}

/// The senders of the requests that Ann gets at a login.
fn shown_requests(place: &mut Place) -> Vec<String> {
    log_in_again(place);
    let all = brief(&got(place, "ann"));
    let senders = all
        .iter()
        .filter_map(|it| it.strip_prefix("subscribe ")?.split('>').next());
    senders.map(str::to_owned).collect()
}

#[test]
fn the_daily_quota_of_strangers_refuses_no_contact_reply_or_joined_room() {
    for (level, is_served) in [(Level(6), false), (Level::NEWEST, true)] {
        let mut place = with_archive().at_level(level);
        place.say("ann", "message", &format!("to='max@{REMOTE}' {BODY}"));
        place.presence("ann", "den@remote.test/ann", "");
        routed(&mut place);

        assert!(exhaust(&mut place, "eve@remote.test").contains("for your server is used up"));
        assert_eq!(spent(&place), ["strangers *.remote.test: remote.test"]);

        for known in [FAR_PHONE, "max@remote.test/r", "den@remote.test/zoe"] {
            assert_eq!(write(&mut place, known).is_empty(), is_served, "{known}");
        }
        assert!(write(&mut place, "zoe@remote.test").contains(FULL));
    }
}

#[test]
fn a_block_frees_the_daily_quota_of_all_strangers_until_it_is_reverted() {
    let mut place = with_archive();
    for domain in ["a.test", "chat.b.test", "c.test", "d.test", "e.test"] {
        exhaust(&mut place, &format!("eve@{domain}"));
    }
    let is_refused = |place: &mut Place| write(place, "zoe@new.test").contains("for other servers");
    assert!(is_refused(&mut place));
    assert!(spent(&place)[0].starts_with("strangers all: a.test b.test c.test d.test"));
    assert_eq!(write(&mut place, FAR), "");

    for blocked in ["a.test", "chat.b.test", "b.test"] {
        block_domain(&mut place, blocked, true);
        assert!(!is_refused(&mut place), "{blocked}");
        assert!(spent(&place).iter().all(|it| !it.contains("all")));
        block_domain(&mut place, blocked, false);
        assert!(is_refused(&mut place), "{blocked}");
    }
    assert!(write(&mut place, "eve@a.test").contains("for your server"));
}

#[test]
fn a_block_from_level_6_frees_the_daily_quota_when_the_level_rises() {
    let mut place = with_archive().at_level(Level(6));
    for domain in ["a.test", "b.test", "c.test", "d.test", "e.test"] {
        exhaust(&mut place, &format!("eve@{domain}"));
    }
    block_domain(&mut place, "a.test", true);
    assert!(write(&mut place, "zoe@new.test").contains(FULL));

    place.harness.raise();
    assert_eq!(write(&mut place, "zoe@new.test"), "");
}

#[test]
fn a_contact_who_floods_is_refused_alone_and_contacts_have_a_limit_together() {
    let mut place = with_archive();
    for name in ["eve", "max"] {
        place.say("ann", "message", &format!("to='{name}@{REMOTE}' {BODY}"));
    }
    routed(&mut place);

    assert!(exhaust(&mut place, "eve@remote.test").contains("Your daily quota"));
    assert_eq!(spent(&place), ["contacts eve@remote.test: eve@remote.test"]);
    assert_eq!(write(&mut place, FAR), "");

    assert!(exhaust(&mut place, "max@remote.test").contains("for contacts at your server"));
    assert_eq!(write(&mut place, "zoe@remote.test"), "");
}

#[test]
fn strangers_at_many_servers_leave_a_quarter_of_the_queue_of_a_client() {
    let mut place = federated_with(Limits {
        queue_stanzas: 40,
        ..Limits::default()
    });
    befriend(&mut place);
    let mut write = |from: &str| answers(&mut place, "message", from, &full("ann"), BODY);

    let queued = (0..50).filter(|it| write(&format!("eve@d{it}.test")).is_empty());
    assert_eq!(queued.count(), 30);
    assert_eq!([write("eve@remote.test"), write(FAR)], [FULL, ""]);
}

#[test]
fn replies_to_strangers_leave_space_on_the_route_for_contacts() {
    let mut place = federated_with(Limits {
        queue_stanzas: 40,
        ..Limits::default()
    });
    befriend(&mut place);
    for number in 0..90 {
        let nobody = format!("nobody{number}@{DOMAIN}");
        receive(&mut place, "message", "eve@remote.test", &nobody, BODY);
    }
    assert_eq!(place.harness.routed(DOMAIN, REMOTE).len(), 30);

    place.say("ann", "presence", "><show>away</show>");
    receive(
        &mut place,
        "iq",
        FAR_PHONE,
        ANN,
        "type='get' id='q'><unknown xmlns='u'/>",
    );
    let last = brief(&routed(&mut place)).split_off(30);
    let expected = [
        format!("available {}>{FAR}", full("ann")),
        format!("service-unavailable {ANN}>{FAR_PHONE}"),
    ];
    assert_eq!(last, expected);
}

#[test]
fn a_hidden_request_keeps_its_place_only_until_another_needs_it() {
    let mut place = federated();
    ask_many(&mut place, REMOTE, 23);
    ask_many(&mut place, "spam.remote.test", 2);
    assert_eq!(ask(&mut place, FAR), FULL);

    for jid in ["u0@remote.test", "u1@remote.test"] {
        block(&mut place, "block", jid);
    }
    block_domain(&mut place, "spam.remote.test", true);
    let asked = [FAR, "bob@remote.test", "cyd@remote.test"].map(|it| ask(&mut place, it));
    assert_eq!(asked, [""; 3]);

    block(&mut place, "unblock", "u1@remote.test");
    block_domain(&mut place, "spam.remote.test", false);
    let shown = shown_requests(&mut place);
    assert_eq!(shown.len(), 25);
    assert!(shown.contains(&"u1@spam.remote.test".to_owned()));
    assert_eq!(ask(&mut place, "dan@remote.test"), FULL);
}

#[test]
fn requests_at_many_servers_give_way_to_blocks_and_refuse_nobody_whom_the_user_has_addressed() {
    let mut place = federated();
    for domain in 0..8 {
        ask_many(&mut place, &format!("d{domain}.test"), 25);
    }
    receive(&mut place, "presence", FAR, ANN, ASKS);
    assert!(routed(&mut place)[0].contains("requests from other servers"));

    block(&mut place, "block", "u7@d3.test");
    assert_eq!(ask(&mut place, FAR), "");
    assert_eq!(ask(&mut place, "max@remote.test"), FULL);

    place.say("ann", "message", &format!("to='max@{REMOTE}' {BODY}"));
    routed(&mut place);
    assert_eq!(ask(&mut place, "max@remote.test"), "");
    assert_eq!(subscription(&place, "max@remote.test"), "none");
}

#[test]
fn a_request_expires_a_month_after_it_was_last_sent_also_one_from_level_6() {
    let mut place = federated().at_level(Level(6));
    let wait = |place: &mut Place, days| (0..days).for_each(|_| place.harness.wait(DAY));
    place.say("bob", "presence", &format!("to='{ANN}' {ASKS}"));
    place.say("ann", "presence", &format!("to='{FAR}' {ASKS}"));
    routed(&mut place);
    ask(&mut place, FAR);
    ask_many(&mut place, REMOTE, 2);
    wait(&mut place, 40);

    place.harness.raise();
    ask(&mut place, FAR);
    wait(&mut place, 30);
    assert_eq!(shown_requests(&mut place).len(), 4);
    ask(&mut place, "u1@remote.test");
    wait(&mut place, 1);
    let lasting = [FAR, "bob@example.test"];
    assert_eq!(
        shown_requests(&mut place),
        [lasting[0], lasting[1], "u1@remote.test"]
    );

    wait(&mut place, 30);
    assert_eq!(
        place
            .harness
            .routed(DOMAIN, REMOTE)
            .iter()
            .filter(|it| it.contains("unsubscribed"))
            .count(),
        0
    );
    assert_eq!(shown_requests(&mut place), lasting);
}
