//! What XEP-0227 and Prosody's folder become.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::*;

fn archived(id: &str, stamp: &str) -> String {
    format!(
        "<result xmlns='urn:xmpp:mam:2' id='{id}'><forwarded xmlns='urn:xmpp:forward:0'><delay xmlns='urn:xmpp:delay' stamp='{stamp}'/>\
         <message xmlns='jabber:client'><body>{id}</body></message></forwarded></result>"
    )
}

#[test]
fn keys_of_xep_0227_are_the_same_in_each_spelling() {
    let element = |[salt, stored, server]: [String; 3]| {
        format!(
            "<user name='ann'><scram-credentials xmlns='urn:xmpp:pie:0#scram' mechanism='SCRAM-SHA-1'><iter-count> 4096 </iter-count>\
             <salt>{salt}</salt><server-key>{server}</server-key><stored-key>\n{stored}\n</stored-key></scram-credentials></user>"
        )
    };
    let once = ["c2FsdA==", STORED, SERVER];
    let attribute = format!("<user name='ann' password='scram:{STORED},{SERVER},c2FsdA==,4096'/>");
    for user in [
        element(once.map(String::from)),
        element(once.map(|it| BASE64_STANDARD.encode(it))),
        attribute,
    ] {
        assert_eq!(
            read_text(document(&user)).expect(&user).of(ANN),
            json!([{"user": {"scram_sha_1": keys(), "disabled": false}}])
        );
    }
    let long = read_text(document(&element([
        "c2FsdA==".to_owned(),
        BASE64_STANDARD.encode([0; 64]),
        BASE64_STANDARD.encode([1; 64]),
    ])));
    long.expect("read").leaves_out(&[("SHA-512", 1)]);
}

#[test]
fn xep_0227_is_read_through_includes_and_names_what_is_unknown() {
    let main = "<server-data xmlns='urn:xmpp:pie:0' xmlns:xi='http://www.w3.org/2001/XInclude'><xi:include href='a%20host.xml'/></server-data>";
    let host = "<?xml version='1.0' encoding='UTF-8'?><!-- a host --><host xmlns='urn:xmpp:pie:0' jid='X.test'><user name='ann' password='p&amp;w'>
        <presence type='subscribe' from='bob@x.test/r'><status>hi</status></presence>
        <query xmlns='jabber:iq:roster'><item jid='bob@x.test' subscription='to'><group><![CDATA[A&B]]></group></item></query>
        <query xmlns='jabber:iq:privacy'><default name='d'/><list name='other'><item type='jid' value='no@x.test' action='deny'/></list>
          <list name='d'><item type='jid' value='spam.test' action='deny'/><item type='jid' value='a@b' action='deny'><iq/></item></list></query>
        <query xmlns='jabber:iq:private' xmlns:p='urn:p'><p:note p:key='&#10;'>&#228;</p:note></query>
        <offline-messages><message><delay xmlns='urn:xmpp:delay' from='x.test' stamp='2020-01-01T01:00:00+01:00'/></message></offline-messages>
        <hobby xmlns='urn:other'/></user></host>";
    let folder = folder(&[("main.xml", main), ("a host.xml", host)]);
    for path in [folder.path(), &folder.path().join("main.xml")] {
        let read = read(path).expect("read");
        let request = "<presence xmlns='jabber:client' type='subscribe' from='bob@x.test/r'><status>hi</status></presence>";
        let expected = json!([
            {"user": {"password": "p&w", "disabled": false}},
            {"contacts": [{"jid": "bob@x.test", "groups": ["A&B"], "to": true, "pending_in": true, "request": request}]},
            {"blocked": ["spam.test"]},
            {"private": "<note xmlns='urn:p' xmlns:p='urn:p' p:key='&#10;'>ä</note>"},
            {"waiting": [{"time": "2020-01-01T00:00:00.000Z", "stanza": "<message xmlns='jabber:client'/>"}]},
        ]);
        assert_eq!(read.of(ANN), expected);
        read.leaves_out(&[("privacy lists", 2), ("<hobby xmlns='urn:other'/>", 1)]);
    }
}

#[test]
fn messages_of_this_server_keep_their_time_in_any_era() {
    let time = "2020-01-01T00:00:01.001Z";
    for era in [0_u64, 1, 62] {
        let id = |tag: u64| format!("{:012x}{tag:016x}", (era << 42) + 1_577_836_801_001);
        let results = archived(&id(1), time) + &archived(&id(2), time);
        let read = read_text(document(&format!(
            "<user name='ann'><archive xmlns='urn:xmpp:pie:0#mam'>{results}</archive></user>"
        )));
        assert_eq!(read.expect("read").of(ANN)[1]["archive"][1]["time"], time);
    }
}

#[test]
fn an_archive_is_sorted_and_keeps_the_order_within_a_second() {
    let ids: Vec<_> = (0..200).map(|it| format!("{}", it * 7919 % 1000)).collect();
    let results: String = ids
        .iter()
        .map(|it| archived(it, "2020-01-01T00:00:01Z"))
        .collect();
    let first = archived("first", "2020-01-01T00:00:00Z");
    let read = read_text(document(&format!(
        "<user name='ann'><archive xmlns='urn:xmpp:pie:0#mam'>{results}{first}{first}</archive></user>"
    )));
    let messages = read.expect("read").of(ANN)[1]["archive"]
        .as_array()
        .cloned()
        .expect("a list");
    assert_eq!(
        messages[1..]
            .iter()
            .map(|it| it["id"].as_str().expect("an id"))
            .collect::<Vec<_>>(),
        ids
    );
    assert_eq!(
        (&messages[0]["id"], &messages[200]["time"]),
        (&json!("first"), &json!("2020-01-01T00:00:01.199Z"))
    );
}

#[test]
fn prosodys_folder_is_read_also_below_jitsis_and_beside_its_groups() {
    let account = format!(
        "return {{ salt = 'salt', iteration_count = 4096, stored_key = '{}', server_key = '{}' }}",
        "00".repeat(20),
        "ff".repeat(20)
    );
    let files = [
        ("data/x%2etest/accounts/ann.dat", account.as_str()),
        (
            "data/x%2etest/accounts/b%c3%b6b.dat",
            r#"return { ["password"] = "a\"\195\164\n"; ["disabled"] = true; };"#,
        ),
        (
            "data/x%2etest/roster/ann.dat",
            r#"return { [false] = { pending = { ["c@x.test"] = true } }; ["b@x.test"] = { subscription = "from"; ask = "subscribe"; groups = { G = true } } };"#,
        ),
        ("data/x%2etest/roster/ldap.dat", "return {};"),
        (
            "data/x%2etest/pep/ann.dat",
            r#"return { ["urn:xmpp:vcard4"] = { config = { max_items = (1/0), include_payload = false }; affiliations = { ["p@x.test"] = "publisher" } } };"#,
        ),
        (
            "data/x%2etest/pep_urn%3axmpp%3avcard4/ann.list",
            r#"   item({ { { "Ann"; name = "text" }; name = "fn" }; name = "vcard"; key = "k"; attr = { xmlns = "v4"; stamp = "s" } });"#,
        ),
        (
            "data/x%2etest/archive/ann.list",
            r#"item({ name = "message"; key = "i"; when = 1577836800.25; attr = { ["urn:n\001a"] = "b" } });"#,
        ),
        ("data/x%2etest/archive/ann.lidx", "index"),
        ("data/x%2etest/cloud_notify/ann.dat", "return {};"),
        ("data/x%2etest/hobbies/ann.dat", "return {};"),
        (
            "data/muc%2ex%2etest/config/hall.dat",
            r#"return { _data = { persistent = true; whois = "anyone"; language = "de"; allow_pm = "moderator" }; ["a@x.test"] = "admin"; _affiliation_data = { ["a@x.test"] = { reserved_nickname = "A" } } }"#,
        ),
        (
            "data/muc%2ex%2etest/muc_log/gone.list",
            r#"item({ name = "message"; key = "i"; when = 1 });"#,
        ),
        (
            "groups",
            "# Who works here\r\n\r\n[Staff]\r\nann@x.test=Ann A.\r\n\r\nfar@away.test\r\n",
        ),
    ];
    let folder = folder(&files);
    let read = read_with(
        &[folder.path(), &folder.path().join("groups")],
        Options::default(),
    )
    .expect("read");
    let config = json!({"pubsub#access_model": ["presence"], "pubsub#deliver_payloads": ["false"], "pubsub#max_items": ["max"]});
    let items =
        json!([{"id": "k", "payload": "<vcard xmlns='v4'><fn><text>Ann</text></fn></vcard>"}]);
    let expected = json!([
        {"user": {"scram_sha_1": keys(), "disabled": false, "groups": ["Staff"], "display_name": "Ann A."}},
        {"contacts": [{"jid": "b@x.test", "groups": ["G"], "from": true, "pending_out": true}, {"jid": "c@x.test", "pending_in": true, "unlisted": true}]},
        {"vcard": "<vCard xmlns='vcard-temp'><FN>Ann</FN></vCard>"},
        {"node": {"name": "urn:xmpp:vcard4", "config": config, "members": ["p@x.test"], "outcasts": [], "subscribers": [], "items": items}},
        {"archive": [{"id": "i", "time": "2020-01-01T00:00:00.250Z", "stanza": "<message xmlns='jabber:client' xmlns:n0='urn:n' n0:a='b'/>"}]},
    ]);
    assert_eq!(read.of(ANN), expected);
    assert_eq!(
        read.of("böb@x.test"),
        json!([{"user": {"password": "a\"ä\n", "disabled": true}}])
    );
    assert_eq!(
        read.of("ldap@x.test"),
        json!([{"user": {"disabled": false}}])
    );
    let room = &read.of("hall@muc.x.test")[0]["room"];
    assert_eq!(
        (&room["nicks"], &room["affiliations"]),
        (&json!({"a@x.test": "A"}), &json!({"a@x.test": "admin"}))
    );
    assert_eq!(
        (
            &room["settings"]["non_anonymous"],
            &room["settings"]["private_messages"]
        ),
        (&json!(true), &json!("moderator"))
    );
    read.leaves_out(&[
        ("push", 1),
        ("`hobbies`", 1),
        ("`language`", 1),
        ("not persistent", 1),
        ("rights to publish", 1),
        ("shared groups", 1),
    ]);
    let only_rooms = read_with(
        &[folder.path()],
        Options {
            domains: ["muc.x.test".to_owned()].into(),
            ..Options::default()
        },
    );
    assert_eq!(only_rooms.expect("read").records.len(), 1);
}
