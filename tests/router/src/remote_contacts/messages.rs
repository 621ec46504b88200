//! Messages and calls, and the services that only local senders get.

use super::*;
use xmpp_core::modules::store::{self, Change as Record};
use xmpp_core::modules::{archive, password};

/// Ann also has a second client with carbons, whose session is this.
const LAPTOP: u128 = 50;

fn with_archive_and_laptop() -> Fixture {
    let mut fixture = federated();
    fixture.harness.start_store();
    let settings = archive::Settings {
        is_on: true,
        ..archive::Settings::default()
    };
    fixture
        .harness
        .propose(1, &archive::Command::Set(settings).into());
    let stream = fixture
        .harness
        .propose(2, &rooms::client("ann", LAPTOP, "laptop"));
    let enable = format!(
        "<iq from='{ANN}/laptop' to='{ANN}' type='set' id='c'><enable xmlns='{}'/></iq>",
        ns::CARBONS
    );
    fixture.harness.send(2, LAPTOP, stream, &[&enable]);
    fixture.harness.acknowledge(2, LAPTOP, stream, 1);
    fixture
}

#[test]
fn messages_and_calls_are_archived_and_copied_in_both_directions() {
    let propose = "type='chat' id='m'><propose xmlns='urn:xmpp:jingle-message:0' id='c'/>";
    for rest in [BODY, propose] {
        let mut fixture = with_archive_and_laptop();
        fixture.say("ann", "message", &format!("to='{FAR}' {rest}"));
        let sent = routed(&mut fixture);
        assert_eq!(brief(&sent), [format!("chat {ANN}/r>{FAR}")]);
        assert!(!sent[0].contains("stanza-id"), "{sent:?}");
        assert_eq!(answers(&mut fixture, "message", FAR_PHONE, ANN, rest), "");
        let received = got(&mut fixture, "ann");
        assert!(
            received.len() == 1 && received[0].contains(&format!("by='{ANN}'")),
            "{received:?}"
        );
        let copies = fixture.harness.queue(LAPTOP);
        assert!(
            matches!(&copies[..], [one, two] if one.contains("<sent ") && two.contains("<received ")),
            "{copies:?}"
        );
        let records = store::journal(&fixture.harness.router).after(0);
        let peers = records.filter_map(|it| match &it.change {
            Record::Put(_, row) => Some(row.peer.as_str()),
            _ => None,
        });
        assert_eq!(peers.collect::<Vec<_>>(), [FAR, FAR_PHONE]);
    }
}

#[test]
fn jingle_passes_between_full_jids() {
    let mut fixture = federated();
    let jingle =
        "type='set' id='j'><jingle xmlns='urn:xmpp:jingle:1' action='session-initiate' sid='s'/>";
    assert_eq!(
        answers(&mut fixture, "iq", FAR_PHONE, &full("ann"), jingle),
        ""
    );
    assert_eq!(
        brief(&got(&mut fixture, "ann")),
        [format!("set {FAR_PHONE}>{ANN}/r")]
    );
    fixture.say(
        "ann",
        "iq",
        &format!("to='{FAR_PHONE}' type='result' id='j'>"),
    );
    assert_eq!(
        brief(&routed(&mut fixture)),
        [format!("result {ANN}/r>{FAR_PHONE}")]
    );
    let gone = answers(
        &mut fixture,
        "iq",
        FAR_PHONE,
        &format!("{ANN}/gone"),
        jingle,
    );
    assert_eq!(gone, "service-unavailable");
}

#[test]
fn xep_0424_only_the_remote_author_retracts_an_offline_message() {
    let mut fixture = federated();
    let (bob, retract) = (
        "bob@example.test",
        "type='chat' id='r'><retract xmlns='urn:xmpp:message-retract:1' id='m'/>",
    );
    fixture.say("ann", "message", &format!("to='{bob}' {BODY}"));
    receive(&mut fixture, "message", FAR_PHONE, bob, BODY);
    receive(
        &mut fixture,
        "message",
        "ann@other.test/phone",
        bob,
        retract,
    );
    receive(&mut fixture, "message", FAR_PHONE, bob, retract);
    let offline = &fixture.harness.router.user("bob").expect("there").offline;
    let left: Vec<String> = offline
        .items()
        .map(text)
        .filter(|it| it.contains("<body>"))
        .collect();
    assert_eq!(brief(&left), [format!("chat {ANN}/r>{bob}")]);
}

#[test]
fn forged_ids_delays_and_carbons_are_removed() {
    let id = |by| format!("<stanza-id xmlns='{}' id='1' by='{by}'/>", ns::STANZA_ID);
    let delay = |from| {
        format!(
            "<delay xmlns='{}' from='{from}' stamp='2001-01-01T00:00:00Z'/>",
            ns::DELAY
        )
    };
    let kept = id(FAR) + &delay(REMOTE) + "<forwarded xmlns='urn:xmpp:forward:0'/>";
    let forged = id("Ann@Example.test")
        + &delay("Example.test")
        + "<c:sent xmlns:c='urn:xmpp:carbons&#58;2'><forwarded xmlns='urn:xmpp:forward:0'/></c:sent>";
    let mut message = stanza(&format!(
        "<message from='{FAR}' to='{ANN}'>{forged}{kept}</message>"
    ));
    message.remove_forgeries(|it| it == DOMAIN);
    let message = message.to_routed();
    assert_eq!(
        message.children().map(|it| it.whole).collect::<String>(),
        kept
    );
}

#[test]
fn a_remote_namesake_gets_no_service_of_the_local_user() {
    let mut fixture = with_archive_and_laptop();
    super::super::pep::use_pep(&mut fixture);
    upload::use_upload(&mut fixture);
    for command in [
        password::Command::Enable(true).into(),
        xmpp_core::modules::push::Command::Enable(true).into(),
    ] {
        fixture.harness.propose(1, &command);
    }
    got(&mut fixture, "ann");
    let (client, unavailable) = (full("ann"), "service-unavailable");
    let roster = "<query xmlns='jabber:iq:roster'><item jid='eve@remote.test'/></query>";
    let register =
        "<query xmlns='jabber:iq:register'><username>ann</username><password>p</password></query>";
    let publish = "<pubsub xmlns='http://jabber.org/protocol/pubsub'><publish node='n'><item><p/></item></publish></pubsub>";
    for (kind, to, payload, expected) in [
        ("get", ANN, "<query xmlns='jabber:iq:roster'/>", unavailable),
        ("set", ANN, roster, "forbidden"),
        ("set", &client, roster, unavailable),
        (
            "get",
            ANN,
            "<blocklist xmlns='urn:xmpp:blocking'/>",
            unavailable,
        ),
        (
            "set",
            &client,
            "<unblock xmlns='urn:xmpp:blocking'/>",
            unavailable,
        ),
        (
            "get",
            ANN,
            "<query xmlns='jabber:iq:private'><a xmlns='a'/></query>",
            unavailable,
        ),
        ("set", ANN, "<query xmlns='urn:xmpp:mam:2'/>", "forbidden"),
        (
            "set",
            ANN,
            "<enable xmlns='urn:xmpp:carbons:2'/>",
            unavailable,
        ),
        (
            "set",
            ANN,
            "<enable xmlns='urn:xmpp:push:0' jid='remote.test'/>",
            unavailable,
        ),
        ("set", ANN, "<vCard xmlns='vcard-temp'/>", "forbidden"),
        ("set", ANN, publish, "forbidden"),
        ("set", ANN, register, unavailable),
        ("set", DOMAIN, register, unavailable),
        (
            "get",
            DOMAIN,
            "<services xmlns='urn:xmpp:extdisco:2'/>",
            "forbidden",
        ),
        (
            "get",
            DOMAIN,
            "<query xmlns='jabber:iq:last' seconds='1'/>",
            unavailable,
        ),
        ("get", DOMAIN, "<ping xmlns='urn:xmpp:ping'/>", "result"),
    ] {
        let rest = format!("type='{kind}' id='q'>{payload}");
        assert_eq!(
            answers(&mut fixture, "iq", "ann@remote.test/r", to, &rest),
            expected,
            "{payload}"
        );
    }
    assert_eq!(got(&mut fixture, "ann"), [""; 0]);

    let slots = |fixture: &Fixture| {
        xmpp_core::modules::upload::uploads(&fixture.harness.router)
            .slots()
            .len()
    };
    let before = slots(&fixture);
    let request =
        "type='get' id='q'><request xmlns='urn:xmpp:http:upload:0' filename='a' size='1'/>";
    receive(
        &mut fixture,
        "iq",
        FAR_PHONE,
        "upload.example.test",
        request,
    );
    assert_eq!(slots(&fixture), before);
}

#[test]
fn an_anonymous_user_exchanges_nothing_with_other_servers() {
    let mut fixture = federated();

    let bind = Command::BindTemporary {
        session: id(60),
        username: "guest",
        claims: AnonymousClaims::default(),
        max: 3,
        max_per_origin: 2,
    };
    let stream = fixture.harness.propose(2, &bind);
    let client = &fixture.harness.session(60).name.to_string();
    assert_eq!(
        answers(&mut fixture, "message", FAR_PHONE, client, BODY),
        ""
    );
    assert_eq!(fixture.harness.queue(60), [""; 0]);
    let presence = format!("<presence from='{client}' to='{FAR}'/>");
    fixture.harness.send(2, 60, stream, &[&presence]);
    assert_eq!(
        brief(&fixture.harness.queue(60)),
        [format!("not-allowed {FAR}>{client}")]
    );
    fixture.harness.detach(2, 60, stream, true);
    assert_eq!(routed(&mut fixture), [""; 0]);
}

#[test]
fn service_discovery_shows_another_server_only_what_it_can_reach() {
    let mut fixture = federated();
    let items = |fixture: &mut Fixture| {
        let query = format!("type='get' id='q'><query xmlns='{}'/>", ns::DISCO_ITEMS);
        receive(fixture, "iq", FAR_PHONE, DOMAIN, &query);
        routed(fixture).concat()
    };
    assert!(!items(&mut fixture).contains("<item "));
    let open = Change::Service(rooms::ROOMS.to_owned(), true);
    fixture.harness.change_federation(vec![open]);
    let listed = items(&mut fixture);
    assert!(
        listed.matches("<item ").count() == 1 && listed.contains(rooms::ROOMS),
        "{listed}"
    );
}

#[test]
fn a_block_covers_the_other_spellings_of_a_remote_user_from_level_7() {
    for (blocked, sender, level, answer) in [
        ("weiss", "weiß", Level::NEWEST, "service-unavailable"),
        ("weiß", "weiss", Level::NEWEST, "service-unavailable"),
        ("οδος", "οδοσ", Level::NEWEST, "service-unavailable"),
        ("müller", "muller", Level::NEWEST, ""),
        ("weiss", "weiß", Level::FEDERATION, ""),
    ] {
        let mut fixture = federated();
        block(&mut fixture, "block", &format!("{blocked}@{REMOTE}"));
        testing::set_level(&mut fixture.harness.router, level);
        let from = format!("{sender}@{REMOTE}/r");
        assert_eq!(answers(&mut fixture, "message", &from, ANN, BODY), answer);
    }
}

#[test]
fn a_block_of_another_spelling_withdraws_the_presence() {
    let mut fixture = federated();
    fixture.say("ann", "presence", &format!("to='weiss@{REMOTE}/r'>"));
    routed(&mut fixture);

    block(&mut fixture, "block", &format!("weiß@{REMOTE}"));
    let sent = routed(&mut fixture);
    assert!(
        matches!(&sent[..], [it] if it.contains("unavailable")),
        "{sent:?}"
    );
}
