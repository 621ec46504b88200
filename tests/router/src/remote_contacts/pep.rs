//! Capabilities, PEP events and vCards (XEP-0163, 4).

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::*;
use xmpp_core::modules::store::{self, Model};

const PUBSUB: &str = "http://jabber.org/protocol/pubsub";
const DEVICES: &str = "urn:xmpp:omemo:2:devices";

fn with_pep() -> Fixture {
    let mut fixture = federated();
    fixture.harness.start_store();
    let enable = xmpp_core::modules::pep::Command::Enable(true);
    fixture.harness.propose(1, &enable.into());
    fixture
}

/// A remote client sends its presence with an interest, and answers the question if there is one.
/// Returns whether there was.
pub(super) fn announce(fixture: &mut Fixture, client: &str, node: &str) -> bool {
    announce_as(fixture, client, node, node)
}

/// Like [`announce`], with the hash of the interest `named`.
fn announce_as(fixture: &mut Fixture, client: &str, named: &str, node: &str) -> bool {
    let text = format!("{named}+notify<");
    let hash = BASE64_STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, text.as_bytes()));
    let caps = format!(
        "><c xmlns='{}' hash='sha-1' node='urn:app' ver='{hash}'/>",
        ns::CAPABILITIES
    );
    receive(fixture, "presence", client, ANN, &caps);
    let question = format!("get {ANN}>{client}");
    let is_asked = brief(&fixture.harness.routed(DOMAIN, REMOTE)).contains(&question);
    if is_asked {
        routed(fixture);
        let answer = format!(
            "type='result' id='caps sha-1 {hash}'><query xmlns='{}'><feature var='{node}+notify'/></query>",
            ns::DISCO_INFO
        );
        receive(fixture, "iq", client, ANN, &answer);
    }
    is_asked
}

fn publish(fixture: &mut Fixture, node: &str, access: &str, text: &str) {
    let field = format!("<field var='pubsub#access_model'><value>{access}</value></field>");
    let request = format!(
        "<pubsub xmlns='{PUBSUB}'><publish node='{node}'><item id='i'><p xmlns='p'>{text}</p></item></publish>\
         <publish-options><x xmlns='jabber:x:data' type='submit'>{field}</x></publish-options></pubsub>"
    );
    assert!(
        fixture
            .answer("ann", "set", ANN, &request)
            .starts_with("<pubsub")
    );
}

/// The recipients of the events that the other server has got.
fn notified(fixture: &mut Fixture) -> Vec<String> {
    let (all, start) = (brief(&routed(fixture)), format!("headline {ANN}>"));
    let events = all.iter().filter_map(|it| it.strip_prefix(&start));
    events.map(String::from).collect()
}

#[test]
fn a_remote_contact_gets_last_items_and_new_devices_also_if_it_came_while_the_owner_was_away() {
    let mut fixture = with_pep();
    befriend(&mut fixture);
    publish(&mut fixture, DEVICES, "open", "1");
    publish(&mut fixture, "other", "open", "1");
    fixture.say("ann", "presence", "type='unavailable'>");
    assert!(announce(&mut fixture, FAR_PHONE, DEVICES));
    assert_eq!(notified(&mut fixture), [FAR_PHONE]);
    assert!(!announce(&mut fixture, FAR_PHONE, DEVICES));
    assert_eq!(notified(&mut fixture), [""; 0]);

    fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");
    publish(&mut fixture, DEVICES, "open", "2");
    publish(&mut fixture, "other", "open", "2");
    assert_eq!(notified(&mut fixture), [FAR_PHONE]);
    // The remote client logs in again, and its unavailable presence was lost.
    fixture.harness.index += 60;
    receive(&mut fixture, "presence", FAR_PHONE, ANN, "type='probe'>");
    assert_eq!(notified(&mut fixture), [FAR_PHONE]);
    receive(
        &mut fixture,
        "presence",
        FAR_PHONE,
        ANN,
        "type='unavailable'>",
    );
    publish(&mut fixture, DEVICES, "open", "3");
    assert_eq!(notified(&mut fixture), [""; 0]);
}

#[test]
fn events_need_a_subscription_and_access() {
    let mut fixture = with_pep();
    publish(&mut fixture, DEVICES, "open", "1");
    assert!(
        !announce(&mut fixture, FAR_PHONE, DEVICES),
        "a stranger is not asked"
    );
    fixture.say("ann", "presence", &format!("to='{FAR}' type='subscribe'>"));
    receive(&mut fixture, "presence", FAR, ANN, "type='subscribed'>");
    assert!(announce(&mut fixture, FAR_PHONE, DEVICES));
    publish(&mut fixture, DEVICES, "open", "2");
    assert_eq!(notified(&mut fixture), [""; 0]);
    receive(&mut fixture, "presence", FAR, ANN, "type='subscribe'>");
    fixture.say("ann", "presence", &format!("to='{FAR}' type='subscribed'>"));
    assert_eq!(notified(&mut fixture), [FAR_PHONE]);

    publish(&mut fixture, "private", "whitelist", "1");
    assert!(announce(&mut fixture, "ann@remote.test/r", "private"));
    publish(&mut fixture, "private", "whitelist", "2");
    block(&mut fixture, "block", FAR);
    publish(&mut fixture, DEVICES, "open", "3");
    assert_eq!(notified(&mut fixture), [""; 0]);

    let remove = format!(
        "<query xmlns='{}'><item jid='{FAR}' subscription='remove'/></query>",
        ns::ROSTER
    );
    assert_eq!(fixture.answer("ann", "set", ANN, &remove), "");
    let ann = fixture.harness.router.user("ann").expect("there");
    assert_eq!(testing::caps_size(ann), 0);
}

#[test]
fn a_false_answer_serves_only_its_sender_and_a_contact_has_eight_clients() {
    let mut fixture = with_pep();
    befriend(&mut fixture);
    assert!(announce_as(&mut fixture, FAR_PHONE, DEVICES, "false"));
    let clients: Vec<String> = (1..=9).map(|it| format!("{FAR}/{it}")).collect();
    for (number, client) in clients.iter().enumerate() {
        assert_eq!(announce(&mut fixture, client, DEVICES), number == 0);
        if number == 0 {
            publish(&mut fixture, "false", "open", "1");
            assert_eq!(notified(&mut fixture), [FAR_PHONE]);
        }
    }
    publish(&mut fixture, DEVICES, "open", "1");
    assert_eq!(notified(&mut fixture), clients[1..]);
    receive(&mut fixture, "presence", FAR, ANN, "type='unavailable'>");
    publish(&mut fixture, DEVICES, "open", "2");
    assert_eq!(notified(&mut fixture), [""; 0]);
}

#[test]
fn the_other_server_can_ask_a_client_for_its_capabilities_and_send_it_events() {
    let mut fixture = with_pep();
    befriend(&mut fixture);
    let caps = format!(
        "><c xmlns='{}' hash='sha-1' node='urn:app' ver='v'/>",
        ns::CAPABILITIES
    );
    fixture.say("ann", "presence", &caps);
    assert!(routed(&mut fixture).concat().contains("ver='v'"));
    got(&mut fixture, "ann");
    let refuse = Change::RefuseStrangers(DOMAIN.to_owned(), true);
    fixture.harness.change_federation(vec![refuse]);
    let query = format!("type='get' id='q'><query xmlns='{}'/>", ns::DISCO_INFO);
    receive(&mut fixture, "iq", REMOTE, &full("ann"), &query);
    let event = format!("type='headline'><event xmlns='{PUBSUB}#event'/>");
    receive(&mut fixture, "message", FAR, ANN, &event);
    let expected = [
        format!("get {REMOTE}>{ANN}/r"),
        format!("headline {FAR}>{ANN}"),
    ];
    assert_eq!(brief(&got(&mut fixture, "ann")), expected);
}

#[test]
fn a_stranger_reads_vcards_and_open_nodes_also_from_the_store() {
    let mut fixture = with_pep();
    let card = "<vCard xmlns='vcard-temp'><FN>Ann</FN><PHOTO><TYPE>image/png</TYPE><BINVAL>YWJj</BINVAL></PHOTO></vCard>";
    assert_eq!(fixture.answer("ann", "set", ANN, card), "");
    let large = "k".repeat(4096);
    publish(&mut fixture, "bundle", "open", &large);
    publish(&mut fixture, "mood", "presence", "m");
    let items = |node| format!("<pubsub xmlns='{PUBSUB}'><items node='{node}'/></pubsub>");
    let mut model = Model::default();
    for (request, expected) in [
        ("<vCard xmlns='vcard-temp'/>".to_owned(), "<BINVAL>YWJj<"),
        (items("bundle"), &large),
        (items("mood"), "<item-not-found "),
    ] {
        receive(
            &mut fixture,
            "iq",
            FAR_PHONE,
            ANN,
            &format!("type='get' id='q'>{request}"),
        );
        fixture.harness.serve_store(&mut model);
        let answer = routed(&mut fixture).concat();
        assert!(answer.contains(expected), "{request}: {answer}");
    }
}

#[test]
fn a_request_whose_answer_exceeds_the_share_of_its_owner_gets_an_error() {
    let mut fixture = with_pep();
    publish(&mut fixture, "n", "open", &"x".repeat(1500));
    testing::limits_mut(&mut fixture.harness.router).queue_bytes = 16 << 10;
    let get = format!("type='get' id='g'><pubsub xmlns='{PUBSUB}'><items node='n'/></pubsub>");
    for _ in 0..7 {
        receive(&mut fixture, "iq", FAR_PHONE, ANN, &get);
    }
    let answers = routed(&mut fixture);
    assert_eq!(answers.len(), 7);
    assert!(answers[0].contains("xxx") && answers[6].contains("resource-constraint"));
}

#[test]
fn the_strangers_of_one_domain_cannot_take_all_subscriptions() {
    let mut fixture = with_pep();
    publish(&mut fixture, "n", "open", "1");
    let subscribe = |fixture: &mut Fixture, jid: &str| {
        let request = format!(
            "type='set' id='q'><pubsub xmlns='{PUBSUB}'><subscribe node='n' jid='{jid}'/></pubsub>"
        );
        answers(fixture, "iq", jid, ANN, &request)
    };
    for number in 0..128 {
        assert_eq!(
            subscribe(&mut fixture, &format!("u{number}@{REMOTE}")),
            "headline result"
        );
    }
    assert_eq!(
        subscribe(&mut fixture, "u@sub.remote.test"),
        "resource-constraint"
    );
    assert_eq!(subscribe(&mut fixture, "u@other.test"), "headline result");

    block(&mut fixture, "block", "u0@remote.test");
    assert_eq!(
        subscribe(&mut fixture, "u@sub.remote.test"),
        "headline result"
    );
    assert_eq!(
        subscribe(&mut fixture, "v@sub.remote.test"),
        "resource-constraint"
    );
}

#[test]
fn the_unanswered_queries_of_strangers_leave_space_for_those_of_a_contact() {
    let mut fixture = with_pep();
    befriend(&mut fixture);
    publish(&mut fixture, "n", "open", &"x".repeat(20_000));
    let request = |from: &str| {
        let padding = " ".repeat(7000);
        format!(
            "<iq from='{from}' to='{ANN}' type='get' id='q'><pubsub xmlns='{PUBSUB}'><items node='n'/>{padding}</pubsub></iq>"
        )
    };

    let flood = request("eve@remote.test/r");
    fixture
        .harness
        .receive_on(1, (DOMAIN, REMOTE), &[flood.as_str(); 80]);
    let refusals = routed(&mut fixture);
    assert!(
        refusals[0].contains("share of strangers"),
        "{}",
        refusals[0]
    );

    fixture.harness.receive(&[&request(FAR_PHONE)]);
    assert_eq!(routed(&mut fixture), [""; 0]);
}

#[test]
fn a_contact_that_returns_after_a_block_gets_the_items_that_it_has_missed() {
    let mut fixture = with_pep();
    befriend(&mut fixture);
    announce(&mut fixture, FAR_PHONE, DEVICES);
    block_domain(&mut fixture, REMOTE, true);
    fixture.harness.wait(0);
    publish(&mut fixture, DEVICES, "open", "1");
    block_domain(&mut fixture, REMOTE, false);
    fixture.harness.wait(0);
    announce(&mut fixture, FAR_PHONE, DEVICES);
    assert_eq!(notified(&mut fixture), [FAR_PHONE]);
}

#[test]
fn the_clients_of_contacts_count_towards_the_share_of_their_user() {
    let mut fixture = with_pep();
    befriend(&mut fixture);
    fixture.harness.set_module_budget("caps", Some(4000));
    let asked: Vec<bool> = (0..6)
        .map(|it| announce(&mut fixture, &format!("{FAR}/{it}"), &format!("n{it}")))
        .collect();
    assert_eq!(asked, [true, true, true, false, false, false]);
    assert!(caps_bytes(&fixture) < 2000, "most of the budget is free");
    receive(&mut fixture, "presence", FAR, ANN, "type='unavailable'>");
    assert!(announce(&mut fixture, FAR_PHONE, "n"));
}

#[test]
fn remote_clients_leave_a_quarter_of_the_capabilities_to_local_ones() {
    let mut fixture = with_pep();
    befriend(&mut fixture);
    // The table remembers this interest, and nobody is charged for it.
    announce(&mut fixture, FAR_PHONE, &"n".repeat(3000));
    receive(&mut fixture, "presence", FAR, ANN, "type='unavailable'>");
    let before = caps_bytes(&fixture);
    fixture.harness.set_module_budget("caps", Some(4000));
    assert!(!announce(&mut fixture, FAR_PHONE, "n"));
    assert_eq!(caps_bytes(&fixture), before);
    fixture.harness.set_module_budget("caps", Some(5000));
    assert!(announce(&mut fixture, FAR_PHONE, "n"));
}

fn caps_bytes(fixture: &Fixture) -> u64 {
    testing::module_summary(&fixture.harness.router, "caps").used
}

#[test]
fn a_remote_domain_with_its_subdomains_and_all_of_them_have_shares_of_the_lookups() {
    let mut fixture = with_pep();
    publish(&mut fixture, "bundle", "open", &"k".repeat(4096));
    let items = format!("<pubsub xmlns='{PUBSUB}'><items node='bundle'/></pubsub>");
    let waiting = |fixture: &Fixture| store::journal(&fixture.harness.router).lookups().count();
    // 40 requests, which take 1/28 of the space. Returns how many wait, and the errors.
    let flood = |fixture: &mut Fixture, remote: &str| {
        let (id, before) = ("i".repeat(7000), waiting(fixture));
        let request = format!("<iq from='{remote}' to='{ANN}' type='get' id='{id}'>{items}</iq>");
        let requests = [request.as_str(); 40];
        fixture.harness.receive_on(1, (DOMAIN, remote), &requests);
        let errors = fixture.harness.take_routed(DOMAIN, remote).concat();
        (waiting(fixture) - before, errors)
    };
    let fill = |fixture: &mut Fixture, pattern: &str, who: &str| {
        let rounds = (0..28).position(|it| {
            let (_, errors) = flood(fixture, &pattern.replace('#', &it.to_string()));
            errors.contains(&format!("{who} in the budget `lookups`"))
        });
        rounds.expect(who)
    };
    let rounds = fill(&mut fixture, "s#.spam.test", "one remote domain");
    // The first eighth is not counted, and a domain gets a third of the rest.
    assert_eq!(rounds, 12);
    assert_eq!(flood(&mut fixture, "new.spam.test").0, 0);
    let rounds = fill(&mut fixture, "other#.test", "all remote domains");
    assert!((3..=6).contains(&rounds), "{rounds}");
    assert_eq!(flood(&mut fixture, REMOTE).0, 0);

    let before = waiting(&fixture);
    fixture.ask("bob", "get", ANN, &items);
    assert_eq!(
        waiting(&fixture),
        before + 1,
        "local users still get answers"
    );
}
