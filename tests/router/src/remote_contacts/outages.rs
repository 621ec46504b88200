//! What clients see of contacts at a server that is unreachable or blocked.

use super::*;
use xmpp_core::modules::federation::Mode;

const NOTHING: [&str; 0] = [];

/// Ann sees the phone of her contact.
fn with_contact() -> Fixture {
    let mut fixture = federated();
    befriend(&mut fixture);
    receive(&mut fixture, "presence", FAR_PHONE, ANN, ">");
    got(&mut fixture, "ann");
    fixture
}

/// The route gives up on a message of Bob.
fn lose_server(fixture: &mut Fixture) {
    fixture.say("bob", "message", &format!("to='{FAR}' {BODY}"));
    fixture.harness.give_up(DOMAIN, REMOTE);
}

/// What Ann has got after the pending ticks.
fn seen(fixture: &mut Fixture) -> Vec<String> {
    fixture.harness.wait(0);
    brief(&got(fixture, "ann"))
}

/// What the other server has got after the pending ticks.
fn sent(fixture: &mut Fixture) -> Vec<String> {
    fixture.harness.wait(0);
    brief(&routed(fixture))
}

fn gone(jid: &str) -> String {
    format!("unavailable {jid}>{ANN}/r")
}

fn exchange() -> [String; 2] {
    ["available", "probe"].map(|it| format!("{it} {ANN}/r>{FAR}"))
}

fn ping() -> [String; 1] {
    [format!("get {DOMAIN}>{REMOTE}")]
}

#[test]
fn contacts_are_unavailable_while_the_policy_closes_their_pair() {
    let block = |on| Change::Block(REMOTE.to_owned(), on);
    let mode = |mode| Change::Mode(DOMAIN.to_owned(), mode);
    for (close, open) in [
        (block(true), block(false)),
        (mode(Mode::Off), mode(Mode::Open)),
        (mode(Mode::Push), mode(Mode::Open)),
    ] {
        let mut fixture = with_contact();
        let laptop = format!("{FAR}/laptop");
        receive(&mut fixture, "presence", &laptop, ANN, ">");
        receive(
            &mut fixture,
            "presence",
            &laptop,
            ANN,
            "type='unavailable'>",
        );
        receive(&mut fixture, "presence", "eve@remote.test/r", ANN, ">");
        block_domain(&mut fixture, "other.test", true);
        assert_eq!(seen(&mut fixture).len(), 3);
        let roster = |fixture: &Fixture| {
            let ann = fixture.harness.router.user("ann").expect("there");
            testing::roster(ann)
        };
        let before = roster(&fixture);

        fixture.harness.change_federation(vec![close]);
        fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");
        assert_eq!(seen(&mut fixture), [gone(FAR_PHONE)]);
        fixture.harness.wait(3600);
        assert_eq!(sent(&mut fixture), NOTHING);

        fixture.harness.change_federation(vec![open]);
        assert_eq!(sent(&mut fixture), exchange());
        assert_eq!(seen(&mut fixture), NOTHING);
        assert_eq!(roster(&fixture), before);
    }
}

#[test]
fn a_client_that_logs_in_during_a_block_gets_its_contacts_afterwards() {
    let mut fixture = with_contact();
    block_domain(&mut fixture, REMOTE, true);
    log_in_again(&mut fixture);
    block_domain(&mut fixture, REMOTE, false);
    assert_eq!(sent(&mut fixture), exchange());
}

#[test]
fn a_block_that_is_reverted_before_the_first_tick_is_still_repaired() {
    let mut fixture = with_contact();
    block_domain(&mut fixture, REMOTE, true);
    block_domain(&mut fixture, REMOTE, false);
    assert_eq!(seen(&mut fixture), [gone(FAR_PHONE)]);
    assert_eq!(sent(&mut fixture), exchange());
}

#[test]
fn contacts_are_unavailable_from_when_the_route_gives_up_until_a_ping_is_confirmed() {
    let mut fixture = with_contact();
    fixture.say("bob", "message", &format!("to='{FAR}' {BODY}"));
    let route = SessionId::of_route(DOMAIN, REMOTE);
    fixture
        .harness
        .fail_route(1, route, LinkFailureKind::Connect, 0);
    assert_eq!(seen(&mut fixture), NOTHING, "the route still waits");
    lose_server(&mut fixture);
    assert_eq!(seen(&mut fixture), [gone(FAR_PHONE)]);
    assert_eq!(sent(&mut fixture), NOTHING);

    fixture.harness.wait(60);
    fixture.harness.give_up(DOMAIN, REMOTE);
    assert_eq!(seen(&mut fixture), NOTHING);
    fixture.harness.wait(900);
    assert_eq!(sent(&mut fixture), ping());
    assert_eq!(sent(&mut fixture), exchange());
    fixture.harness.wait(3600);
    assert_eq!(sent(&mut fixture), NOTHING);
}

#[test]
fn pings_end_after_a_day_and_any_confirmed_stanza_still_brings_contacts_back() {
    let mut fixture = with_contact();
    lose_server(&mut fixture);
    fixture.harness.wait(0);
    fixture.harness.wait(86_400);
    fixture.harness.give_up(DOMAIN, REMOTE);
    fixture.harness.wait(86_400);
    assert!(fixture.harness.route(DOMAIN, REMOTE).is_none());
    fixture.say("bob", "message", &format!("to='{FAR}' {BODY}"));
    assert_eq!(sent(&mut fixture).len(), 1);
    assert_eq!(sent(&mut fixture), exchange());
}

#[test]
fn a_server_that_only_sends_is_pinged_but_not_probed() {
    let mut fixture = with_contact();
    lose_server(&mut fixture);
    seen(&mut fixture);
    receive(&mut fixture, "presence", FAR_PHONE, ANN, ">");
    assert_eq!(seen(&mut fixture), [format!("available {FAR_PHONE}>{ANN}")]);
    assert_eq!(brief(&fixture.harness.routed(DOMAIN, REMOTE)), ping());
    fixture.harness.give_up(DOMAIN, REMOTE);
    assert_eq!(seen(&mut fixture), [gone(FAR_PHONE)]);
}

#[test]
fn the_bare_jid_stands_for_the_resources_of_a_contact_beyond_sixteen() {
    let mut fixture = with_contact();
    for number in 0..20 {
        receive(
            &mut fixture,
            "presence",
            &format!("{FAR}/{number}"),
            ANN,
            ">",
        );
    }
    got(&mut fixture, "ann");
    block_domain(&mut fixture, REMOTE, true);
    let seen = seen(&mut fixture);
    assert_eq!((seen.len(), &seen[0]), (17, &gone(FAR)));
}

#[test]
fn presence_is_delivered_also_if_the_budget_is_used_up_and_a_logout_frees_all() {
    let mut fixture = with_contact();
    let entry =
        |fixture: &Fixture| testing::module_summary(&fixture.harness.router, "remote_presence");
    let used = entry(&fixture).used;
    fixture
        .harness
        .set_module_budget("remote_presence", Some(used));
    receive(&mut fixture, "presence", &format!("{FAR}/more"), ANN, ">");
    assert_eq!((seen(&mut fixture).len(), entry(&fixture).used), (1, used));

    lose_server(&mut fixture);
    let stream = fixture.streams[0];
    fixture.harness.detach(2, session("ann"), stream, true);
    let left = entry(&fixture);
    assert_eq!((left.used, left.checksum), (0, 0));
    assert_eq!(left.deadline, None);
}

#[test]
fn many_clients_are_visited_in_several_ticks_and_their_probes_wait_for_the_route() {
    let mut fixture = federated();
    let clients: Vec<u128> = (50..61).chain([session("ann")]).collect();
    for number in 50..61 {
        let bind = Command::BindResource {
            session: id(number),
            username: "ann",
            generation: 1,
            resource: &number.to_string(),
            on_conflict: OnConflict::Replace,
            max: 99,
        };
        let stream = fixture.harness.propose(2, &bind);
        let presence = format!("<presence from='{ANN}/{number}'/>");
        fixture.harness.send(2, number, stream, &[&presence]);
    }
    // Each step is done for 400 contacts.
    for step in [
        format!("from='{ANN}/r' to='#@{REMOTE}' type='subscribe'"),
        format!("from='#@{REMOTE}' to='{ANN}' type='subscribed'"),
        format!("from='#@{REMOTE}/r' to='{ANN}'"),
    ] {
        let each = |it| format!("<presence {}/>", step.replace('#', &format!("u{it}")));
        let texts: Vec<String> = (0..400).map(each).collect();
        let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
        if step.starts_with("from='#") {
            fixture.harness.receive_on(1, (DOMAIN, REMOTE), &texts);
        } else {
            let stream = fixture.streams[0];
            fixture.harness.send(2, session("ann"), stream, &texts);
        }
    }
    block_domain(&mut fixture, REMOTE, true);
    for visited in [10, 12] {
        fixture.harness.propose(1, &Command::Tick);
        let all = clients.iter().flat_map(|it| fixture.harness.queue(*it));
        let gone = all.filter(|it| it.contains("type='unavailable'"));
        assert_eq!(gone.count(), visited * 400);
    }

    block_domain(&mut fixture, REMOTE, false);
    for probes in [1600, 1600, 1600, 0] {
        fixture.harness.wait(5);
        fixture.harness.wait(5);
        assert_eq!(routed(&mut fixture).len(), probes);
    }
}

#[test]
fn presence_is_exchanged_after_a_gap_and_a_contact_that_does_not_answer_becomes_unavailable() {
    let mut fixture = with_contact();
    let laptop = format!("{FAR}/laptop");
    receive(&mut fixture, "presence", &laptop, ANN, ">");
    seen(&mut fixture);

    let down = Command::NodeDown { node: 1, run: 1 };
    fixture.harness.propose(2, &down);
    assert_eq!(sent(&mut fixture), ping());
    fixture.harness.wait(1);
    receive(
        &mut fixture,
        "iq",
        REMOTE,
        DOMAIN,
        "type='result' id='reachable'>",
    );
    fixture.harness.wait(1);
    assert_eq!(sent(&mut fixture), exchange());
    assert_eq!(seen(&mut fixture), NOTHING);

    receive(&mut fixture, "presence", &laptop, ANN, ">");
    assert_eq!(seen(&mut fixture).len(), 1);
    fixture.harness.wait(30);
    assert_eq!(seen(&mut fixture), [gone(FAR_PHONE)]);
    fixture.harness.wait(86_400);
    assert_eq!(
        sent(&mut fixture),
        NOTHING,
        "only rooms are checked without a cause"
    );
}

#[test]
fn a_contact_whose_bare_jid_answers_a_probe_becomes_unavailable_by_its_full_jid() {
    let mut fixture = with_contact();
    let down = Command::NodeDown { node: 1, run: 1 };
    fixture.harness.propose(2, &down);
    assert_eq!(sent(&mut fixture), ping());
    fixture.harness.wait(1);
    let answer = "type='result' id='reachable'>";
    receive(&mut fixture, "iq", REMOTE, DOMAIN, answer);
    fixture.harness.wait(1);
    assert_eq!(sent(&mut fixture), exchange());

    receive(&mut fixture, "presence", FAR, ANN, "type='unavailable'>");
    seen(&mut fixture);
    fixture.harness.wait(30);
    assert_eq!(seen(&mut fixture), [gone(FAR_PHONE)]);
}

#[test]
fn the_presence_that_a_login_asks_for_leaves_space_for_the_messages_of_that_server() {
    let mut fixture = federated_with(Limits {
        queue_stanzas: 40,
        ..Limits::default()
    });
    befriend(&mut fixture);
    log_in_again(&mut fixture);
    routed(&mut fixture);
    got(&mut fixture, "ann");

    for number in 0..30 {
        receive(
            &mut fixture,
            "presence",
            &format!("{FAR}/{number}"),
            ANN,
            ">",
        );
    }
    receive(&mut fixture, "message", FAR_PHONE, &full("ann"), BODY);
    assert_eq!(sent(&mut fixture), NOTHING);
    assert_eq!(seen(&mut fixture).len(), 31);
}
