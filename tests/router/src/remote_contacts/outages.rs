//! What clients see of contacts at a server that is unreachable or blocked.

use super::*;
use xmpp_core::modules::federation::Mode;

const NOTHING: [&str; 0] = [];

/// Ann sees the phone of her contact.
fn with_contact() -> Place {
    let mut place = federated();
    befriend(&mut place);
    receive(&mut place, "presence", FAR_PHONE, ANN, ">");
    got(&mut place, "ann");
    place
}

/// The route gives up on a message of Bob.
fn lose_server(place: &mut Place) {
    place.say("bob", "message", &format!("to='{FAR}' {BODY}"));
    place.harness.give_up(DOMAIN, REMOTE);
}

/// What Ann has got after the pending ticks.
fn seen(place: &mut Place) -> Vec<String> {
    place.harness.wait(0);
    brief(&got(place, "ann"))
}

/// The same for the other server.
fn sent(place: &mut Place) -> Vec<String> {
    place.harness.wait(0);
    brief(&routed(place))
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
        let mut place = with_contact();
        let laptop = format!("{FAR}/laptop");
        receive(&mut place, "presence", &laptop, ANN, ">");
        receive(&mut place, "presence", &laptop, ANN, "type='unavailable'>");
        receive(&mut place, "presence", "eve@remote.test/r", ANN, ">");
        block_domain(&mut place, "other.test", true);
        assert_eq!(seen(&mut place).len(), 3);
        let roster = |place: &Place| {
            let ann = place.harness.router.user("ann").expect("there");
            testing::roster(ann)
        };
        let before = roster(&place);

        place.harness.change_federation(vec![close]);
        place.harness.router = restored(&snapshot(&place.harness.router)).expect("whole");
        assert_eq!(seen(&mut place), [gone(FAR_PHONE)]);
        place.harness.wait(3600);
        assert_eq!(sent(&mut place), NOTHING);

        place.harness.change_federation(vec![open]);
        assert_eq!(sent(&mut place), exchange());
        assert_eq!(seen(&mut place), NOTHING);
        assert_eq!(roster(&place), before);
    }
}

#[test]
fn a_client_that_logs_in_during_a_block_gets_its_contacts_afterwards() {
    let mut place = with_contact();
    block_domain(&mut place, REMOTE, true);
    log_in_again(&mut place);
    block_domain(&mut place, REMOTE, false);
    assert_eq!(sent(&mut place), exchange());
}

#[test]
fn a_block_that_is_reverted_before_the_first_tick_is_still_repaired() {
    let mut place = with_contact();
    block_domain(&mut place, REMOTE, true);
    block_domain(&mut place, REMOTE, false);
    assert_eq!(seen(&mut place), [gone(FAR_PHONE)]);
    assert_eq!(sent(&mut place), exchange());
}

#[test]
fn contacts_are_unavailable_from_when_the_route_gives_up_until_a_ping_is_confirmed() {
    let mut place = with_contact();
    place.say("bob", "message", &format!("to='{FAR}' {BODY}"));
    let route = SessionId::of_route(DOMAIN, REMOTE);
    place.harness.fail_route(1, route, LinkFault::Connect, 0);
    assert_eq!(seen(&mut place), NOTHING, "the route still waits");
    lose_server(&mut place);
    assert_eq!(seen(&mut place), [gone(FAR_PHONE)]);
    assert_eq!(sent(&mut place), NOTHING);

    place.harness.wait(60);
    place.harness.give_up(DOMAIN, REMOTE);
    assert_eq!(seen(&mut place), NOTHING);
    place.harness.wait(900);
    assert_eq!(sent(&mut place), ping());
    assert_eq!(sent(&mut place), exchange());
    place.harness.wait(3600);
    assert_eq!(sent(&mut place), NOTHING);
}

#[test]
fn pings_end_after_a_day_and_any_confirmed_stanza_still_brings_contacts_back() {
    let mut place = with_contact();
    lose_server(&mut place);
    place.harness.wait(0);
    place.harness.wait(86_400);
    place.harness.give_up(DOMAIN, REMOTE);
    place.harness.wait(86_400);
    assert!(place.harness.route(DOMAIN, REMOTE).is_none());
    place.say("bob", "message", &format!("to='{FAR}' {BODY}"));
    assert_eq!(sent(&mut place).len(), 1);
    assert_eq!(sent(&mut place), exchange());
}

#[test]
fn a_server_that_only_sends_is_pinged_but_not_probed() {
    let mut place = with_contact();
    lose_server(&mut place);
    seen(&mut place);
    receive(&mut place, "presence", FAR_PHONE, ANN, ">");
    assert_eq!(seen(&mut place), [format!("available {FAR_PHONE}>{ANN}")]);
    assert_eq!(brief(&place.harness.routed(DOMAIN, REMOTE)), ping());
    place.harness.give_up(DOMAIN, REMOTE);
    assert_eq!(seen(&mut place), [gone(FAR_PHONE)]);
}

#[test]
fn the_bare_jid_stands_for_the_resources_of_a_contact_beyond_sixteen() {
    let mut place = with_contact();
    for number in 0..20 {
        receive(&mut place, "presence", &format!("{FAR}/{number}"), ANN, ">");
    }
    got(&mut place, "ann");
    block_domain(&mut place, REMOTE, true);
    let seen = seen(&mut place);
    assert_eq!((seen.len(), &seen[0]), (17, &gone(FAR)));
}

#[test]
fn presence_is_delivered_also_if_the_budget_is_used_up_and_a_logout_frees_all() {
    let mut place = with_contact();
    let entry = |place: &Place| testing::module_summary(&place.harness.router, "remote_presence");
    let used = entry(&place).used;
    place
        .harness
        .set_module_budget("remote_presence", Some(used));
    receive(&mut place, "presence", &format!("{FAR}/more"), ANN, ">");
    assert_eq!((seen(&mut place).len(), entry(&place).used), (1, used));

    lose_server(&mut place);
    let stream = place.streams[0];
    place.harness.detach(2, session("ann"), stream, true);
    let left = entry(&place);
    assert_eq!((left.used, left.checksum), (0, 0));
    assert_eq!(left.deadline, None);
}

#[test]
fn many_clients_are_visited_in_several_ticks_and_their_probes_wait_for_the_route() {
    let mut place = federated();
    let clients: Vec<u128> = (50..61).chain([session("ann")]).collect();
    for number in 50..61 {
        let bind = Command::BindResource {
            session: id(number),
            username: "ann",
            generation: 1,
            resource: &number.to_string(),
            on_conflict: OnConflict::Replace,
            most: 99,
        };
        let stream = place.harness.propose(2, &bind);
        let presence = format!("<presence from='{ANN}/{number}'/>");
        place.harness.send(2, number, stream, &[&presence]);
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
            place.harness.receive_on(1, (DOMAIN, REMOTE), &texts);
        } else {
            let stream = place.streams[0];
            place.harness.send(2, session("ann"), stream, &texts);
        }
    }
    block_domain(&mut place, REMOTE, true);
    for visited in [10, 12] {
        place.harness.propose(1, &Command::Tick);
        let all = clients.iter().flat_map(|it| place.harness.queue(*it));
        let gone = all.filter(|it| it.contains("type='unavailable'"));
        assert_eq!(gone.count(), visited * 400);
    }

    block_domain(&mut place, REMOTE, false);
    for probes in [1600, 1600, 1600, 0] {
        place.harness.wait(5);
        place.harness.wait(5);
        assert_eq!(routed(&mut place).len(), probes);
    }
}

#[test]
fn presence_is_exchanged_after_a_gap_and_a_contact_that_does_not_answer_becomes_unavailable() {
    let mut place = with_contact();
    let laptop = format!("{FAR}/laptop");
    receive(&mut place, "presence", &laptop, ANN, ">");
    seen(&mut place);

    let down = Command::NodeDown { node: 1, run: 1 };
    place.harness.propose(2, &down);
    assert_eq!(sent(&mut place), ping());
    place.harness.wait(1);
    receive(
        &mut place,
        "iq",
        REMOTE,
        DOMAIN,
        "type='result' id='reachable'>",
    );
    place.harness.wait(1);
    assert_eq!(sent(&mut place), exchange());
    assert_eq!(seen(&mut place), NOTHING);

    receive(&mut place, "presence", &laptop, ANN, ">");
    assert_eq!(seen(&mut place).len(), 1);
    place.harness.wait(30);
    assert_eq!(seen(&mut place), [gone(FAR_PHONE)]);
    place.harness.wait(86_400);
    assert_eq!(
        sent(&mut place),
        NOTHING,
        "only rooms are checked without a cause"
    );
}

#[test]
fn a_contact_whose_bare_jid_answers_a_probe_becomes_unavailable_by_its_full_jid() {
    let mut place = with_contact();
    let down = Command::NodeDown { node: 1, run: 1 };
    place.harness.propose(2, &down);
    assert_eq!(sent(&mut place), ping());
    place.harness.wait(1);
    let answer = "type='result' id='reachable'>";
    receive(&mut place, "iq", REMOTE, DOMAIN, answer);
    place.harness.wait(1);
    assert_eq!(sent(&mut place), exchange());

    receive(&mut place, "presence", FAR, ANN, "type='unavailable'>");
    seen(&mut place);
    place.harness.wait(30);
    assert_eq!(seen(&mut place), [gone(FAR_PHONE)]);
}

#[test]
fn the_presence_that_a_login_asks_for_leaves_space_for_the_messages_of_that_server() {
    let mut place = federated_with(Limits {
        queue_stanzas: 40,
        ..Limits::default()
    });
    befriend(&mut place);
    log_in_again(&mut place);
    routed(&mut place);
    got(&mut place, "ann");

    for number in 0..30 {
        receive(&mut place, "presence", &format!("{FAR}/{number}"), ANN, ">");
    }
    receive(&mut place, "message", FAR_PHONE, &full("ann"), BODY);
    assert_eq!(sent(&mut place), NOTHING);
    assert_eq!(seen(&mut place).len(), 31);
}
