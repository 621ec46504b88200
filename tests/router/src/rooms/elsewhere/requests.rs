//! What a client has asked other servers for arrives, however slowly it reads.

use super::*;

const ARCHIVE: &str = "<query xmlns='urn:xmpp:mam:2'/>";
const VCARD: &str = "<vCard xmlns='vcard-temp'/>";

fn federated(queue_stanzas: u32) -> Fixture {
    let mut fixture = Fixture::with_limits(Limits {
        queue_stanzas,
        ..Limits::default()
    });
    fixture.harness.federate();
    fixture.harness.wait(0);
    fixture
}

fn join(fixture: &mut Fixture, user: &str, rooms: std::ops::Range<usize>, service: &str) {
    for number in rooms {
        fixture.presence(user, &format!("r{number}@{service}/{user}"), X);
    }
}

/// The recipients of what a service has got since the last call.
fn asked(fixture: &mut Fixture, service: &str) -> Vec<String> {
    let texts = fixture.harness.take_routed(DOMAIN, service);
    let to = |text: &String| stanza(text).to.expect("a recipient").to_string();
    let short = |to: String| to.replace(&format!("@{service}"), "");
    texts.iter().map(to).map(short).collect()
}

/// A service answers each of its requests at once with `size` stanzas, and those that end the
/// answer. It must get no error.
fn serve(fixture: &mut Fixture, service: &str, size: usize) {
    for text in fixture.harness.take_routed(DOMAIN, service) {
        let request = stanza(&text).to_routed();
        assert!(request.answerable, "{text}");
        let (client, to) = request.parties().expect("addresses");
        let (room, user) = (to.bare_str(), ns::MUC_USER);
        let head = |from: &str| format!("from='{from}' to='{client}'");
        let presence = |from: &str, more| {
            format!(
                "<presence {}><x xmlns='{user}'>{more}</x></presence>",
                head(from)
            )
        };

        let mut answers: Vec<String> = Vec::new();
        if request.kind == Kind::Presence {
            answers.extend((0..size).map(|it| presence(&format!("{room}/{it}"), "")));
            answers.push(presence(to.as_str(), "<status code='110'/>"));
            answers.push(format!(
                "<message {} type='groupchat'><subject/></message>",
                head(room)
            ));
        } else {
            let result = format!(
                "<message {}><result xmlns='{}'/></message>",
                head(room),
                ns::MAM
            );
            answers.extend(std::iter::repeat_n(
                result,
                size * usize::from(text.contains(ns::MAM)),
            ));
            let id = request.id().expect("an id");
            answers.push(format!(
                "<iq {} type='result' id='{id}'/>",
                head(to.as_str())
            ));
        }
        let answers: Vec<&str> = answers.iter().map(String::as_str).collect();
        fixture.harness.receive_on(1, (DOMAIN, service), &answers);
    }
}

/// Ann reads ten stanzas in a second until nothing more comes. Returns their number.
fn read_slowly(fixture: &mut Fixture, services: &[String], size: usize) -> u64 {
    let (ann, stream) = (session("ann"), fixture.streams[0]);
    let first = fixture.harness.session(ann).queue.confirmed();
    loop {
        services.iter().for_each(|it| serve(fixture, it, size));
        let queue = &fixture.harness.session(ann).queue;
        if queue.is_empty() {
            return queue.confirmed() - first;
        }
        let upto = queue.end().min(queue.confirmed() + 10);
        fixture.harness.acknowledge(2, ann, stream, upto);
        fixture.harness.wait(1);
    }
}

#[test]
fn all_joins_succeed_at_one_service_or_at_many() {
    for domains in [1, 15] {
        let mut fixture = federated(200);
        let services: Vec<String> = (0..domains).map(|it| format!("rooms.s{it}.test")).collect();
        for service in &services {
            join(&mut fixture, "ann", 0..15 / domains, service);
        }
        assert_eq!(read_slowly(&mut fixture, &services, 30), 15 * 32);
        assert_eq!(
            fixture
                .harness
                .router
                .budgets()
                .iter()
                .find(|it| it.0 == "remote_requests")
                .map(|it| it.1.used),
            Some(0)
        );
    }
}

#[test]
fn all_archive_pages_and_other_results_arrive() {
    for (kind, payload, count, each) in [("set", ARCHIVE, 60, 6), ("get", VCARD, 250, 1)] {
        let mut fixture = federated(200);
        for number in 0..count {
            fixture.ask("ann", kind, &format!("r{number}@{SERVICE}"), payload);
        }
        assert_eq!(
            read_slowly(&mut fixture, &[SERVICE.to_owned()], 5),
            count * each
        );
    }
}

#[test]
fn a_client_that_does_not_read_delays_no_other_and_its_answers_do_not_count_against_their_server() {
    let mut fixture = federated(200);
    join(&mut fixture, "bob", 0..15, SERVICE);
    join(&mut fixture, "ann", 0..15, SERVICE);
    assert_eq!(
        read_slowly(&mut fixture, &[SERVICE.to_owned()], 30),
        15 * 32
    );
    assert_eq!(fixture.harness.session(session("bob")).queue.len(), 4 * 32);
    assert!(!testing::has_leases(&fixture.harness.router));
}

#[test]
fn a_message_never_waits_and_takes_the_earlier_stanzas_for_its_room_along() {
    let mut fixture = federated(200);
    join(&mut fixture, "ann", 0..7, SERVICE);
    assert_eq!(asked(&mut fixture, SERVICE).len(), 4);

    let ping = format!("<ping xmlns='{}'/>", ns::PING);
    fixture.ask("ann", "set", &format!("r5@{SERVICE}"), ARCHIVE);
    fixture.ask("ann", "get", &format!("r5@{SERVICE}/ann"), &ping);
    fixture.ask("ann", "get", &format!("r0@{SERVICE}/ann"), &ping);
    assert_eq!(asked(&mut fixture, SERVICE), ["r0/ann"]);

    fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");
    let talk = format!("to='r5@{SERVICE}' type='groupchat'><body>b</body>");
    fixture.say("ann", "message", &talk);
    let sent = fixture.harness.routed(DOMAIN, SERVICE);
    assert!(
        sent[1].contains(ns::MAM) && sent[2].contains("<body>"),
        "{sent:?}"
    );
    assert_eq!(asked(&mut fixture, SERVICE), ["r5/ann", "r5", "r5"]);

    fixture.harness.wait(30);
    assert_eq!(asked(&mut fixture, SERVICE), ["r4/ann", "r6/ann", "r5/ann"]);
}

#[test]
fn a_silent_service_delays_joins_elsewhere_by_three_seconds() {
    let mut fixture = federated(200);
    join(&mut fixture, "ann", 0..9, SERVICE);
    join(&mut fixture, "ann", 0..1, "rooms.other.test");
    assert_eq!(asked(&mut fixture, SERVICE).len(), 4);

    fixture.harness.wait(3);
    assert_eq!(asked(&mut fixture, "rooms.other.test"), ["r0/ann"]);
    assert!(asked(&mut fixture, SERVICE).is_empty());
}

#[test]
fn joins_do_not_gather_in_a_failing_route_and_each_gets_its_error() {
    let mut fixture = federated(200);
    join(&mut fixture, "ann", 0..6, SERVICE);
    let route = SessionId::of_route(DOMAIN, SERVICE);
    fixture
        .harness
        .fail_route(1, route, LinkFailureKind::Connect, 0);
    fixture.harness.wait(100);
    assert_eq!(fixture.harness.routed(DOMAIN, SERVICE).len(), 4);

    for errors in [4, 2] {
        assert_eq!(fixture.lose_den().len(), errors);
        fixture.harness.wait(3);
    }
}

#[test]
fn a_client_that_leaves_enters_no_further_room() {
    for ends_session in [false, true] {
        let mut fixture = federated(200);
        join(&mut fixture, "ann", 0..6, SERVICE);
        asked(&mut fixture, SERVICE);
        match ends_session {
            true => fixture
                .harness
                .detach(2, session("ann"), fixture.streams[0], true),
            false => fixture.say("ann", "presence", "type='unavailable'>"),
        }

        fixture.harness.wait(60);
        let sent = fixture.sent_to_den();
        assert!(
            sent.len() == 4 && sent.iter().all(|it| it.contains("unavailable")),
            "{sent:?}"
        );
    }
}

#[test]
fn nothing_waits_at_level_6_or_without_space_in_the_budget() {
    let mut old = federated(200).at_level(Level(6));
    let mut full = federated(200);
    join(&mut full, "ann", 0..4, SERVICE);
    full.harness.set_module_budget("remote_requests", Some(1));
    join(&mut full, "ann", 4..6, SERVICE);
    join(&mut old, "ann", 0..6, SERVICE);
    assert_eq!([old, full].map(|mut it| it.sent_to_den().len()), [6, 6]);
}
