//! The limits of strangers, and spam reports.

use super::*;
use xmpp_core::modules::spam_reports::{self, Reason, reports};

const EVE: &str = "eve@remote.test";
const FULL: &str = "resource-constraint";

pub(super) fn report(fixture: &mut Fixture, user: &str, jid: &str, content: &str) {
    let block = format!(
        "<block xmlns='{}'><item jid='{jid}'><report xmlns='urn:xmpp:reporting:1' reason='urn:xmpp:reporting:spam'>{content}</report></item></block>",
        ns::BLOCKING
    );
    assert_eq!(
        fixture.answer(user, "set", &format!("{user}@{DOMAIN}"), &block),
        ""
    );
}

#[test]
fn the_strangers_of_a_domain_share_a_small_part_of_an_offline_queue() {
    let mut fixture = federated_with(Limits {
        queue_stanzas: 80,
        ..Limits::default()
    });
    befriend(&mut fixture);
    let round = |fixture: &mut Fixture| {
        fixture.say("ann", "presence", "type='unavailable'>");
        routed(fixture);
        [
            "a@remote.test",
            "b@x.remote.test",
            "c@y.remote.test",
            FAR,
            "d@other.test",
        ]
        .map(|from| answers(fixture, "message", from, ANN, BODY))
    };
    assert_eq!(round(&mut fixture), ["", "", FULL, "", ""]);
    fixture.say("ann", "presence", ">");
    got(&mut fixture, "ann");
    assert_eq!(
        round(&mut fixture),
        ["", "", FULL, "", ""],
        "delivered messages do not count"
    );

    let mut write = |from: &str| answers(&mut fixture, "message", from, ANN, BODY);
    let stored = (0..50).take_while(|it| write(&format!("e@d{it}.test")).is_empty());
    assert_eq!(
        stored.count() + 4,
        40,
        "all strangers leave half of the queue"
    );
    assert_eq!(write(FAR), "");
}

#[test]
fn remote_requests_leave_space_for_other_domains_and_local_users() {
    let mut fixture = federated();
    let ask = |fixture: &mut Fixture, from: String| {
        answers(fixture, "presence", &from, ANN, "type='subscribe'>")
    };
    for domain in 0..8 {
        let all = (0..25).map(|it| {
            format!("<presence from='u{it}@d{domain}.test' to='{ANN}' type='subscribe'/>")
        });
        let all: Vec<String> = all.collect();
        fixture
            .harness
            .receive(&all.iter().map(String::as_str).collect::<Vec<_>>());
        assert_eq!(ask(&mut fixture, format!("more@sub.d{domain}.test")), FULL);
        assert_eq!(ask(&mut fixture, format!("u0@d{domain}.test")), "");
        assert_eq!(got(&mut fixture, "ann").len(), 25);
    }
    assert_eq!(ask(&mut fixture, EVE.to_owned()), FULL);
    fixture.say("bob", "presence", &format!("to='{ANN}' type='subscribe'>"));
    block_domain(&mut fixture, "d3.test", true);
    assert_eq!(ask(&mut fixture, EVE.to_owned()), "");
    assert_eq!(got(&mut fixture, "ann").len(), 2);
}

#[test]
fn the_switch_refuses_strangers_but_not_contacts_replies_rooms_or_requests() {
    let mut fixture = federated();
    befriend(&mut fixture);
    let refuse = Change::RefuseStrangers(DOMAIN.to_owned(), true);
    fixture.harness.change_federation(vec![refuse]);
    let (client, den, refused) = (full("ann"), "den@remote.test", "policy-violation");
    let invitation = |from| format!("><x xmlns='{}'><invite from='{from}'/></x>", ns::MUC_USER);
    let said = "type='groupchat'><body>b</body>";
    let passes = |fixture: &mut Fixture, kind, from: &str, rest: &str| {
        let answer = answers(fixture, kind, from, &client, rest);
        assert_eq!(
            got(fixture, "ann").len(),
            usize::from(answer.is_empty()),
            "{rest}"
        );
        answer
    };
    for (kind, from, rest, expected) in [
        ("message", EVE, BODY, refused),
        (
            "iq",
            EVE,
            "type='set' id='j'><jingle xmlns='urn:xmpp:jingle:1'/>",
            refused,
        ),
        ("presence", EVE, "type='subscribe'>", ""),
        ("message", EVE, BODY, refused),
        ("message", FAR_PHONE, BODY, ""),
        ("message", den, &invitation(EVE), refused),
        ("message", den, &invitation(FAR_PHONE), ""),
        (
            "message",
            "den@remote.test/eve",
            said,
            "service-unavailable",
        ),
    ] {
        assert_eq!(
            passes(&mut fixture, kind, from, rest),
            expected,
            "{from} {rest}"
        );
    }
    assert_eq!(
        answers(&mut fixture, "message", EVE, "nobody@example.test", BODY),
        refused
    );

    fixture.presence("ann", "den@remote.test/ann", "");
    fixture.ask(
        "ann",
        "set",
        "old@remote.test",
        "<query xmlns='urn:xmpp:mam:2'/>",
    );
    fixture.ask("ann", "get", EVE, "<vCard xmlns='vcard-temp'/>");
    fixture.say(
        "ann",
        "message",
        &format!("to='{EVE}'><received xmlns='{}' id='m'/>", ns::RECEIPTS),
    );
    routed(&mut fixture);
    assert_eq!(
        passes(&mut fixture, "message", "den@remote.test/eve", said),
        ""
    );
    assert_eq!(
        passes(
            &mut fixture,
            "message",
            "old@remote.test",
            "><result xmlns='urn:xmpp:mam:2'/>"
        ),
        ""
    );
    assert_eq!(passes(&mut fixture, "message", EVE, BODY), refused);
    fixture.say("ann", "message", &format!("to='{EVE}' {BODY}"));
    routed(&mut fixture);
    assert_eq!(
        passes(&mut fixture, "message", "eve@remote.test/x", BODY),
        ""
    );
    fixture.say("bob", "message", &format!("to='{client}' {BODY}"));
    assert_eq!(
        got(&mut fixture, "ann").len(),
        1,
        "local users are no strangers"
    );
}

#[test]
fn xep_0377_a_report_is_kept_until_it_is_dismissed_or_expires() {
    let mut fixture = federated();
    block(&mut fixture, "block", FAR);
    report(&mut fixture, "ann", EVE, "<text>replaced</text>");
    let id = format!("<stanza-id xmlns='{}' by='{ANN}' id='7'/>", ns::STANZA_ID);
    report(
        &mut fixture,
        "ann",
        EVE,
        &format!("{}<text>{}</text>", id.repeat(9), "ä".repeat(600)),
    );
    assert_eq!(
        answers(&mut fixture, "message", EVE, ANN, BODY),
        "service-unavailable"
    );
    let all: Vec<_> = reports(&fixture.harness.router)
        .map(|(number, it)| (number, it.clone()))
        .collect();
    let [(number, kept)] = &all[..] else {
        panic!("{all:?}")
    };
    assert_eq!(
        (kept.reporter.as_str(), kept.reported.as_str(), kept.reason),
        (ANN, EVE, Reason::Spam)
    );
    assert_eq!(
        (kept.text.len(), kept.stanza_ids.concat()),
        (1024, "7".repeat(8))
    );

    report(&mut fixture, "bob", EVE, "");
    let dismiss = spam_reports::Command::Dismiss(vec![*number, 99]);
    fixture.harness.propose(1, &dismiss.into());
    for (days, left) in [(89, 1), (1, 0)] {
        fixture.harness.index += days * 86_400;
        fixture.harness.propose(1, &Command::Tick);
        assert_eq!(reports(&fixture.harness.router).len(), left);
    }
}

#[test]
fn one_reporter_displaces_only_its_own_reports() {
    let mut fixture = Fixture::new();
    report(&mut fixture, "bob", EVE, "");
    for number in 0..52 {
        report(&mut fixture, "ann", &format!("u{number}@{REMOTE}"), "");
    }
    let all = reports(&fixture.harness.router).map(|(_, it)| it.reported.as_str());
    let all: Vec<&str> = all.collect();
    assert_eq!((all.len(), &all[..2]), (51, &[EVE, "u2@remote.test"][..]));
}

#[test]
fn the_oldest_report_gives_way_at_the_maximum_and_one_request_makes_at_most_fifty() {
    let mut fixture = Fixture::new();
    report(&mut fixture, "bob", EVE, "");
    let item =
        |it| format!("<item jid='s{it}@{REMOTE}'><report xmlns='urn:xmpp:reporting:1'/></item>");
    let items = (0..51).map(item).collect::<Vec<_>>().concat();
    for number in 0..20 {
        let oldest = reports(&fixture.harness.router).next().expect("a report").1;
        assert_eq!(oldest.reported.as_str(), EVE);
        let (name, session) = (format!("u{number}"), 100 + number);
        let put = Command::PutUser {
            name: &name,
            expected: 0,
            sealed: b"sealed",
            max_users: 99,
        };
        fixture.harness.propose(1, &put);
        let bind = Command::BindResource {
            session: id(session),
            username: &name,
            generation: 1,
            resource: "r",
            on_conflict: OnConflict::Replace,
            max: 9,
        };
        let stream = fixture.harness.propose(2, &bind);
        let request = format!(
            "<iq from='{name}@{DOMAIN}/r' to='{name}@{DOMAIN}' type='set' id='b'><block xmlns='{}'>{items}</block></iq>",
            ns::BLOCKING
        );
        fixture.harness.send(2, session, stream, &[&request]);
    }
    let all: Vec<_> = reports(&fixture.harness.router).map(|(_, it)| it).collect();
    assert_eq!(all.len(), spam_reports::MAX_REPORTS);
    let ends = [all[0], all[999]].map(|it| format!("{} {}", it.reporter, it.reported));
    assert_eq!(
        ends,
        [
            "u0@example.test s0@remote.test",
            "u19@example.test s49@remote.test"
        ]
    );
}

#[test]
fn reports_stay_for_a_day_after_a_jump_of_the_clock() {
    let mut fixture = Fixture::new();
    fixture.harness.set_clocks(1, true);
    report(&mut fixture, "bob", EVE, "");

    for (hours, left) in [(9000, 1), (9024, 0)] {
        fixture.harness.set_clocks(hours, true);
        assert_eq!(reports(&fixture.harness.router).len(), left);
    }
}
