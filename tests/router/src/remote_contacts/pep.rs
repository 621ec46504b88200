//! Capabilities, PEP events and vCards (XEP-0163, 4).

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};

use super::*;
use xmpp_core::modules::store::{self, Model};

const PUBSUB: &str = "http://jabber.org/protocol/pubsub";
const DEVICES: &str = "urn:xmpp:omemo:2:devices";

fn with_pep() -> Place {
    let mut place = federated();
    place.harness.start_store();
    let enable = xmpp_core::modules::pep::Command::Enable(true);
    place.harness.propose(1, &enable.into());
    place
}

/// A remote client sends its presence with an interest, and answers the question if there is one.
/// Returns whether there was.
pub(super) fn announce(place: &mut Place, client: &str, node: &str) -> bool {
    announce_as(place, client, node, node)
}

/// The same with the hash of the interest `named`.
fn announce_as(place: &mut Place, client: &str, named: &str, node: &str) -> bool {
    let text = format!("{named}+notify<");
    let hash = BASE64_STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, text.as_bytes()));
    let caps = format!(
        "><c xmlns='{}' hash='sha-1' node='urn:app' ver='{hash}'/>",
        ns::CAPABILITIES
    );
    receive(place, "presence", client, ANN, &caps);
    let question = format!("get {ANN}>{client}");
    let is_asked = brief(&place.harness.routed(DOMAIN, REMOTE)).contains(&question);
    if is_asked {
        routed(place);
        let answer = format!(
            "type='result' id='caps sha-1 {hash}'><query xmlns='{}'><feature var='{node}+notify'/></query>",
            ns::DISCO_INFO
        );
        receive(place, "iq", client, ANN, &answer);
    }
    is_asked
}

fn publish(place: &mut Place, node: &str, access: &str, text: &str) {
    let field = format!("<field var='pubsub#access_model'><value>{access}</value></field>");
    let request = format!(
        "<pubsub xmlns='{PUBSUB}'><publish node='{node}'><item id='i'><p xmlns='p'>{text}</p></item></publish>\
         <publish-options><x xmlns='jabber:x:data' type='submit'>{field}</x></publish-options></pubsub>"
    );
    assert!(
        place
            .answer("ann", "set", ANN, &request)
            .starts_with("<pubsub")
    );
}

/// The recipients of the events that the other server has got.
fn notified(place: &mut Place) -> Vec<String> {
    let (all, start) = (brief(&routed(place)), format!("headline {ANN}>"));
    let events = all.iter().filter_map(|it| it.strip_prefix(&start));
    events.map(String::from).collect()
}

#[test]
fn a_remote_contact_gets_last_items_and_new_devices_also_if_it_came_while_the_owner_was_away() {
    let mut place = with_pep();
    befriend(&mut place);
    publish(&mut place, DEVICES, "open", "1");
    publish(&mut place, "other", "open", "1");
    place.say("ann", "presence", "type='unavailable'>");
    assert!(announce(&mut place, FAR_PHONE, DEVICES));
    assert_eq!(notified(&mut place), [FAR_PHONE]);
    assert!(!announce(&mut place, FAR_PHONE, DEVICES));
    assert_eq!(notified(&mut place), [""; 0]);

    place.harness.router = restored(&snapshot(&place.harness.router)).expect("whole");
    publish(&mut place, DEVICES, "open", "2");
    publish(&mut place, "other", "open", "2");
    assert_eq!(notified(&mut place), [FAR_PHONE]);
    // It logs in again, and its unavailable presence was lost.
    place.harness.index += 60;
    receive(&mut place, "presence", FAR_PHONE, ANN, "type='probe'>");
    assert_eq!(notified(&mut place), [FAR_PHONE]);
    receive(
        &mut place,
        "presence",
        FAR_PHONE,
        ANN,
        "type='unavailable'>",
    );
    publish(&mut place, DEVICES, "open", "3");
    assert_eq!(notified(&mut place), [""; 0]);
}

#[test]
fn events_need_a_subscription_and_access() {
    let mut place = with_pep();
    publish(&mut place, DEVICES, "open", "1");
    assert!(
        !announce(&mut place, FAR_PHONE, DEVICES),
        "a stranger is not asked"
    );
    place.say("ann", "presence", &format!("to='{FAR}' type='subscribe'>"));
    receive(&mut place, "presence", FAR, ANN, "type='subscribed'>");
    assert!(announce(&mut place, FAR_PHONE, DEVICES));
    publish(&mut place, DEVICES, "open", "2");
    assert_eq!(notified(&mut place), [""; 0]);
    receive(&mut place, "presence", FAR, ANN, "type='subscribe'>");
    place.say("ann", "presence", &format!("to='{FAR}' type='subscribed'>"));
    assert_eq!(notified(&mut place), [FAR_PHONE]);

    publish(&mut place, "private", "whitelist", "1");
    assert!(announce(&mut place, "ann@remote.test/r", "private"));
    publish(&mut place, "private", "whitelist", "2");
    block(&mut place, "block", FAR);
    publish(&mut place, DEVICES, "open", "3");
    assert_eq!(notified(&mut place), [""; 0]);

    let remove = format!(
        "<query xmlns='{}'><item jid='{FAR}' subscription='remove'/></query>",
        ns::ROSTER
    );
    assert_eq!(place.answer("ann", "set", ANN, &remove), "");
    let ann = place.harness.router.user("ann").expect("there");
    assert_eq!(testing::caps_size(ann), 0);
}

#[test]
fn a_false_answer_serves_only_its_sender_and_a_contact_has_eight_clients() {
    let mut place = with_pep();
    befriend(&mut place);
    assert!(announce_as(&mut place, FAR_PHONE, DEVICES, "false"));
    let clients: Vec<String> = (1..=9).map(|it| format!("{FAR}/{it}")).collect();
    for (number, client) in clients.iter().enumerate() {
        assert_eq!(announce(&mut place, client, DEVICES), number == 0);
        if number == 0 {
            publish(&mut place, "false", "open", "1");
            assert_eq!(notified(&mut place), [FAR_PHONE]);
        }
    }
    publish(&mut place, DEVICES, "open", "1");
    assert_eq!(notified(&mut place), clients[1..]);
    receive(&mut place, "presence", FAR, ANN, "type='unavailable'>");
    publish(&mut place, DEVICES, "open", "2");
    assert_eq!(notified(&mut place), [""; 0]);
}

#[test]
fn the_other_server_can_ask_a_client_for_its_capabilities_and_send_it_events() {
    let mut place = with_pep();
    befriend(&mut place);
    let caps = format!(
        "><c xmlns='{}' hash='sha-1' node='urn:app' ver='v'/>",
        ns::CAPABILITIES
    );
    place.say("ann", "presence", &caps);
    assert!(routed(&mut place).concat().contains("ver='v'"));
    got(&mut place, "ann");
    let refuse = Change::RefuseStrangers(DOMAIN.to_owned(), true);
    place.harness.change_federation(vec![refuse]);
    let query = format!("type='get' id='q'><query xmlns='{}'/>", ns::DISCO_INFO);
    receive(&mut place, "iq", REMOTE, &full("ann"), &query);
    let event = format!("type='headline'><event xmlns='{PUBSUB}#event'/>");
    receive(&mut place, "message", FAR, ANN, &event);
    let expected = [
        format!("get {REMOTE}>{ANN}/r"),
        format!("headline {FAR}>{ANN}"),
    ];
    assert_eq!(brief(&got(&mut place, "ann")), expected);
}

#[test]
fn a_stranger_reads_vcards_and_open_nodes_also_from_the_store() {
    let mut place = with_pep();
    let card = "<vCard xmlns='vcard-temp'><FN>Ann</FN><PHOTO><TYPE>image/png</TYPE><BINVAL>YWJj</BINVAL></PHOTO></vCard>";
    assert_eq!(place.answer("ann", "set", ANN, card), "");
    let large = "k".repeat(4096);
    publish(&mut place, "bundle", "open", &large);
    publish(&mut place, "mood", "presence", "m");
    let items = |node| format!("<pubsub xmlns='{PUBSUB}'><items node='{node}'/></pubsub>");
    let mut model = Model::default();
    for (request, expected) in [
        ("<vCard xmlns='vcard-temp'/>".to_owned(), "<BINVAL>YWJj<"),
        (items("bundle"), &large),
        (items("mood"), "<item-not-found "),
    ] {
        receive(
            &mut place,
            "iq",
            FAR_PHONE,
            ANN,
            &format!("type='get' id='q'>{request}"),
        );
        place.harness.serve_store(&mut model);
        let answer = routed(&mut place).concat();
        assert!(answer.contains(expected), "{request}: {answer}");
    }
}

#[test]
fn a_request_whose_answer_exceeds_the_share_of_its_owner_gets_an_error() {
    let mut place = with_pep();
    publish(&mut place, "n", "open", &"x".repeat(1500));
    testing::limits_mut(&mut place.harness.router).queue_bytes = 16 << 10;
    let get = format!("type='get' id='g'><pubsub xmlns='{PUBSUB}'><items node='n'/></pubsub>");
    for _ in 0..7 {
        receive(&mut place, "iq", FAR_PHONE, ANN, &get);
    }
    let answers = routed(&mut place);
    assert_eq!(answers.len(), 7);
    assert!(answers[0].contains("xxx") && answers[6].contains("resource-constraint"));
}

#[test]
fn the_strangers_of_one_domain_cannot_take_all_subscriptions() {
    let mut place = with_pep();
    publish(&mut place, "n", "open", "1");
    let subscribe = |place: &mut Place, jid: &str| {
        let request = format!(
            "type='set' id='q'><pubsub xmlns='{PUBSUB}'><subscribe node='n' jid='{jid}'/></pubsub>"
        );
        answers(place, "iq", jid, ANN, &request)
    };
    for number in 0..128 {
        assert_eq!(
            subscribe(&mut place, &format!("u{number}@{REMOTE}")),
            "headline result"
        );
    }
    assert_eq!(
        subscribe(&mut place, "u@sub.remote.test"),
        "resource-constraint"
    );
    assert_eq!(subscribe(&mut place, "u@other.test"), "headline result");

    block(&mut place, "block", "u0@remote.test");
    assert_eq!(
        subscribe(&mut place, "u@sub.remote.test"),
        "headline result"
    );
    assert_eq!(
        subscribe(&mut place, "v@sub.remote.test"),
        "resource-constraint"
    );
}

#[test]
fn the_unanswered_queries_of_strangers_leave_space_for_those_of_a_contact() {
    let mut place = with_pep();
    befriend(&mut place);
    publish(&mut place, "n", "open", &"x".repeat(20_000));
    let request = |from: &str| {
        let padding = " ".repeat(7000);
        format!(
            "<iq from='{from}' to='{ANN}' type='get' id='q'><pubsub xmlns='{PUBSUB}'><items node='n'/>{padding}</pubsub></iq>"
        )
    };

    let flood = request("eve@remote.test/r");
    place
        .harness
        .receive_on(1, (DOMAIN, REMOTE), &[flood.as_str(); 80]);
    let refusals = routed(&mut place);
    assert!(
        refusals[0].contains("share of strangers"),
        "{}",
        refusals[0]
    );

    place.harness.receive(&[&request(FAR_PHONE)]);
    assert_eq!(routed(&mut place), [""; 0]);
}

#[test]
fn a_contact_that_returns_after_a_block_gets_the_items_that_it_has_missed() {
    let mut place = with_pep();
    befriend(&mut place);
    announce(&mut place, FAR_PHONE, DEVICES);
    block_domain(&mut place, REMOTE, true);
    place.harness.wait(0);
    publish(&mut place, DEVICES, "open", "1");
    block_domain(&mut place, REMOTE, false);
    place.harness.wait(0);
    announce(&mut place, FAR_PHONE, DEVICES);
    assert_eq!(notified(&mut place), [FAR_PHONE]);
}

#[test]
fn the_clients_of_contacts_count_towards_the_share_of_their_user() {
    let mut place = with_pep();
    befriend(&mut place);
    place.harness.set_module_budget("caps", Some(4000));
    let asked: Vec<bool> = (0..6)
        .map(|it| announce(&mut place, &format!("{FAR}/{it}"), &format!("n{it}")))
        .collect();
    assert_eq!(asked, [true, true, true, false, false, false]);
    assert!(caps_bytes(&place) < 2000, "most of the budget is free");
    receive(&mut place, "presence", FAR, ANN, "type='unavailable'>");
    assert!(announce(&mut place, FAR_PHONE, "n"));
}

#[test]
fn remote_clients_leave_a_quarter_of_the_capabilities_to_local_ones() {
    let mut place = with_pep();
    befriend(&mut place);
    // The table remembers this interest, and nobody is charged for it.
    announce(&mut place, FAR_PHONE, &"n".repeat(3000));
    receive(&mut place, "presence", FAR, ANN, "type='unavailable'>");
    let before = caps_bytes(&place);
    place.harness.set_module_budget("caps", Some(4000));
    assert!(!announce(&mut place, FAR_PHONE, "n"));
    assert_eq!(caps_bytes(&place), before);
    place.harness.set_module_budget("caps", Some(5000));
    assert!(announce(&mut place, FAR_PHONE, "n"));
}

fn caps_bytes(place: &Place) -> u64 {
    testing::module_summary(&place.harness.router, "caps").used
}

#[test]
fn a_remote_domain_with_its_subdomains_and_all_of_them_have_shares_of_the_lookups() {
    let mut place = with_pep();
    publish(&mut place, "bundle", "open", &"k".repeat(4096));
    let items = format!("<pubsub xmlns='{PUBSUB}'><items node='bundle'/></pubsub>");
    let waiting = |place: &Place| store::journal(&place.harness.router).lookups().count();
    // 40 requests, which take 1/28 of the space. Returns how many wait, and the errors.
    let flood = |place: &mut Place, remote: &str| {
        let (id, before) = ("i".repeat(7000), waiting(place));
        let request = format!("<iq from='{remote}' to='{ANN}' type='get' id='{id}'>{items}</iq>");
        let requests = [request.as_str(); 40];
        place.harness.receive_on(1, (DOMAIN, remote), &requests);
        let errors = place.harness.take_routed(DOMAIN, remote).concat();
        (waiting(place) - before, errors)
    };
    let fill = |place: &mut Place, pattern: &str, who: &str| {
        let rounds = (0..28).position(|it| {
            let (_, errors) = flood(place, &pattern.replace('#', &it.to_string()));
            errors.contains(&format!("{who} in the budget `lookups`"))
        });
        rounds.expect(who)
    };
    let rounds = fill(&mut place, "s#.spam.test", "one remote domain");
    // The first eighth is not counted, and a domain gets a third of the rest.
    assert_eq!(rounds, 12);
    assert_eq!(flood(&mut place, "new.spam.test").0, 0);
    let rounds = fill(&mut place, "other#.test", "all remote domains");
    assert!((3..=6).contains(&rounds), "{rounds}");
    assert_eq!(flood(&mut place, REMOTE).0, 0);

    let before = waiting(&place);
    place.ask("bob", "get", ANN, &items);
    assert_eq!(waiting(&place), before + 1, "local users still get answers");
}
