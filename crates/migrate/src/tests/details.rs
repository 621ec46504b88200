//! Rights that must not change silently, details that cost only themselves, and new names.

use std::os::unix::fs::symlink;

use super::ejabberd::{mnesia, postgresql};
use super::*;

impl Read {
    /// The names of the one difference whose text has this part.
    fn differs(&self, part: &str) -> Vec<&str> {
        let all = self.remarks.differences.0.iter();
        let found = all.filter(|it| it.0.contains(part));
        let mut names = Vec::from_iter(found.flat_map(|it| &it.1.names).map(String::as_str));
        names.sort_unstable();
        names
    }
}

fn item(body: &str) -> String {
    format!("item({{\n\tname = 'message';\n\twhen = 1;\n\t{{ name = 'body'; '{body}' }};\n}});\n")
}

#[test]
fn a_placeholder_password_is_dropped_and_its_user_disabled() {
    let users = "<user name='ann' password='ann'/><user name='bob' password='ann'/>";
    let read = read_text(document(users)).expect("read");
    assert_eq!(read.of(ANN), json!([{"user": {"disabled": true}}]));
    assert_eq!(
        read.of("bob@x.test"),
        json!([{"user": {"password": "ann", "disabled": false}}])
    );
    assert_eq!(read.differs("Openfire"), [ANN]);
}

#[test]
fn only_an_active_account_of_tigase_is_enabled() {
    let statuses = [
        "active", "vip", "disabled", "banned", "spam", "pending", "new",
    ];
    for (at, status) in statuses.into_iter().enumerate() {
        let user = format!(
            "<user name='ann' xmlns:t='tigase:xep-0227:user:0' t:status='{status}' locked='1'>\
             <plain-credentials xmlns='tigase:xep-0227:sasl:0#plain'><password>cHc=</password></plain-credentials></user>"
        );
        let read = read_text(document(&user)).expect("read");
        assert_eq!(
            read.of(ANN),
            json!([{"user": {"password": "pw", "disabled": at >= 2}}])
        );
        read.leaves_out(&[("`locked`", 1)]);
    }
}

#[test]
fn stored_roles_that_do_not_hold_are_named() {
    let roles = [
        ("a", "moderator"),
        ("m", "visitor"),
        ("p", "participant"),
        ("s", "moderator"),
    ]
    .map(|(name, role)| format!(r#"{{{{<<"{name}">>,<<"x.test">>,<<>>}},{role}}}"#))
    .join(",");
    let names = |options: &str| {
        let with_roles = format!("{options},{{roles,[{roles}]}}");
        let dump = mnesia().replace("{moderated,true},{members_by_default,true}", &with_roles);
        let read = read_text(dump).expect("read");
        ["muted", "lose voice"].map(|it| {
            read.differs(it)
                .concat()
                .replace("@x.test in hall@muc.x.test", "")
        })
    };
    assert_eq!(
        names("{moderated,true},{members_by_default,true}"),
        ["m", "s"]
    );
    assert_eq!(
        names("{moderated,true},{members_by_default,false}"),
        ["", "ps"]
    );
    assert_eq!(names("{moderated,false}"), ["", ""]);
}

#[test]
fn a_user_without_keys_for_the_offered_mechanism_is_named() {
    let sha_256 = format!("{}=", "A".repeat(43));
    let user = |name, key: &str| {
        format!("<user name='{name}' password='scram:{key},{key},c2FsdA==,4096'/>")
    };
    let (ann, bob) = (user("ann", &sha_256), user("bob", STORED));
    for (users, expected) in [(ann.clone(), vec![]), (ann + &bob, vec![ANN])] {
        let read = read_text(document(&users)).expect("read");
        assert_eq!(read.differs("SCRAM-SHA-256"), expected);
    }
}

#[test]
fn damage_in_prosodys_folder_costs_only_the_damaged_file_or_item() {
    let cut = &item("cut")[..30];
    let archive = [
        &item("one"),
        cut,
        "\n});\n",
        &item("\\255"),
        &item("two"),
        cut,
    ]
    .concat();
    let root = folder(&[
        ("outside.dat", "return { password = 'outside' }"),
        ("data/x.test/accounts/ann.dat", "return { password = 'pw' }"),
        ("data/x.test/accounts/empty.dat", ""),
        (
            "data/x.test/roster/ann.dat",
            "return { ['b@x.test'] = { name = 'B\\255' } }",
        ),
        (
            "data/x.test/pep/ann.dat",
            "return { diary = { config = { access_mo",
        ),
        (
            "data/x.test/pep_diary/ann.list",
            "item({ name = 'day'; key = 'k' });",
        ),
        (
            "data/x.test/pep_urn:xmpp:omemo:2:devices/ann.list",
            "item({ name = 'devices'; key = 'k' });",
        ),
        ("data/x.test/archive/ann.list", archive.as_str()),
        (
            "data/x.test/cloud_notify/ann.dat",
            "return { a = { jid = 'push.test' } }",
        ),
    ]);
    let (data, outside) = (root.path().join("data"), root.path().join("outside.dat"));
    for (target, link) in [
        (&*outside, "x.test.crt"),
        (root.path(), "certs"),
        (Path::new("missing"), "broken"),
        (&*outside, "x.test/accounts/link.dat"),
    ] {
        symlink(target, data.join(link)).expect("a link");
    }
    let read = read(&data).expect("read");
    let ann = read.of(ANN);
    assert_eq!(ann[0]["user"]["password"], "pw");
    assert_eq!(ann[1]["contacts"][0]["name"], "B\u{fffd}");
    assert_eq!(
        ann[2]["node"]["config"],
        json!({"pubsub#access_model": ["whitelist"]})
    );
    let message = |id, time, body| {
        let stanza = format!("<message xmlns='jabber:client'><body>{body}</body></message>");
        json!({"id": id, "time": time, "stanza": stanza})
    };
    let expected = [
        message("imported-1000", "1970-01-01T00:00:01.000Z", "one"),
        message("imported-1001", "1970-01-01T00:00:01.001Z", "two"),
    ];
    assert_eq!(ann[3]["node"]["config"], json!({}));
    assert_eq!(ann[4]["archive"], json!(expected));
    let damaged = [ANN, "empty@x.test", "link@x.test"];
    for user in &damaged[1..] {
        assert_eq!(read.of(user), json!([{"user": {"disabled": false}}]));
    }
    assert_eq!(read.differs("damaged"), damaged);
    let all = read.remarks.left_out.0.iter();
    let of_messages = all.filter(|it| it.0.starts_with("damaged messages"));
    assert_eq!(of_messages.map(|it| it.1.count).sum::<u64>(), 3);
    let source = Source::read(&[data], Options::default()).expect("read");
    assert!(damaged.iter().all(|it| source.is_damaged(it)) && !source.is_damaged("b@x.test"));
    assert_eq!(source.push_services()["push.test"], 1);
}

#[test]
fn an_incomplete_element_or_a_users_damaged_file_costs_only_itself() {
    let ann = "<user/><user name='ann'><presence type='subscribe'/><query xmlns='jabber:iq:roster'><item/><item jid='b@x.test'/></query>\
        <archive xmlns='urn:xmpp:pie:0#mam'><result xmlns='urn:xmpp:mam:2' id='1'/></archive></user>";
    let (ann, bob) = (
        document(ann),
        document("<user name='bob' password='pw'><vCard/></user>"),
    );
    let cut = &bob[..bob.find("<vCard").expect("a vCard")];
    let files = [("ann@x.test.xml", &*ann), ("bob@x.test.xml", cut)];
    let read = read(folder(&files).path()).expect("read");
    assert_eq!(read.of(ANN)[1], json!({"contacts": [{"jid": "b@x.test"}]}));
    assert_eq!(read.of("bob@x.test")[0]["user"]["password"], "pw");
    assert_eq!(read.differs("damaged"), ["bob@x.test"]);
    read.leaves_out(&[
        ("`name`", 1),
        ("`from`", 1),
        ("`jid`", 1),
        ("<delay/>", 1),
        ("truncated", 1),
    ]);
    assert!(super::read(folder(&[("all.xml", cut)]).path()).is_err());
}

#[test]
fn a_damaged_row_of_ejabberd_costs_only_itself() {
    let dump = mnesia()
        .replace("{1577,836800,1}", "never")
        .replace("<<84,101,97>>", "<<84,233>>");
    let database = postgresql()
        .replace("1577836800000001", "never")
        .replace("<<84,101,97>>", "<<84,233>>");
    for text in [dump, database] {
        let read = read_text(text).expect("read");
        let hall = read.of("hall@muc.x.test");
        assert_eq!(
            (&hall[0]["room"]["subject"], &hall[1]),
            (&json!("T\u{fffd}"), &Value::Null)
        );
        assert_eq!(read.of(ANN)[0]["user"]["scram_sha_1"], keys());
        read.leaves_out(&[("timestamp", 1), ("last activity", 1), ("captcha", 1)]);
    }
}

#[test]
fn a_new_name_replaces_the_old_one_in_all_records() {
    let files = folder(&[("dump", mnesia().replace(r#"<<"a">>"#, r#"<<"ann">>"#))]);
    let renamed = |pairs: &[(&str, &str)]| {
        let renames = pairs.iter().map(|it| (it.0.to_owned(), it.1.to_owned()));
        let options = Options {
            renames: renames.collect(),
            ..Options::default()
        };
        read_with(&[&files.path().join("dump")], options).map(|it| it.records)
    };
    let mut expected = renamed(&[]).expect("read");
    let text = json!(expected).to_string();
    assert_eq!(text.matches(ANN).count(), 6);
    let text = text.replace(ANN, "amy@x.test").replace("hall@", "room@");
    expected = serde_json::from_str(&text).expect("records");
    let pairs = [(ANN, "amy@x.test"), ("hall@muc.x.test", "room@muc.x.test")];
    assert_eq!(renamed(&pairs), Ok(expected));
    assert!(renamed(&[("b@x.test", ANN)]).is_err_and(|it| it.contains("already contains ann@")));
    assert!(
        renamed(&[("b@x.test", "c@x.test")]).is_err_and(|it| it.contains("no user or room b@"))
    );
}

#[test]
fn only_a_public_avatar_is_exported_in_the_vcard() {
    for (access, is_exported) in [("open", true), ("presence", false)] {
        let node = |kind: &str, content: &str| {
            let name = format!("urn:xmpp:avatar:{kind}");
            let items = json!([{"id": "1", "payload": format!("<{kind} xmlns='{name}'>{content}</{kind}>")}]);
            json!({"node": {"name": name, "config": {"pubsub#access_model": [access]}, "items": items}})
        };
        let mut writer = Writer::new(Vec::new()).expect("begun");
        for data in [
            json!({"user": {}}),
            json!({"vcard": "<vCard xmlns='vcard-temp'/>"}),
            node("data", "AAAA"),
            node("metadata", "<info id='1' type='image/png'/>"),
        ] {
            let record = serde_json::from_value(json!({"owner": ANN, "data": data}));
            writer.add(record.expect("a record")).expect("written");
        }
        let read = read_text(writer.finish().expect("ended")).expect("read");
        let card = read.of(ANN)[1]["vcard"].to_string();
        let photo = "<TYPE>image/png</TYPE><BINVAL>AAAA</BINVAL></PHOTO></vCard>";
        assert_eq!(card.contains(photo), is_exported, "{card}");
    }
}

#[test]
fn whatever_is_unknown_in_our_namespace_is_reported() {
    let ours = "xmlns='urn:xmpp-cluster:pie:0'";
    for (account, unknown) in [
        (format!("<account {ours} suspended='true'/>"), "`suspended`"),
        (format!("<account {ours}><quota/></account>"), "quota"),
        (
            format!("<account {ours}><group hidden='1'>A</group></account>"),
            "`hidden`",
        ),
        (
            format!("<query xmlns='jabber:iq:roster'><frozen {ours}/></query>"),
            "frozen",
        ),
        (
            "<query xmlns='jabber:iq:roster' xmlns:c='urn:xmpp-cluster:pie:0' c:frozen='1'/>"
                .to_owned(),
            "`c:frozen`",
        ),
    ] {
        let user = format!("<user name='ann' password='correct horse'>{account}</user>");
        let read = read_text(document(&user)).expect("read");
        read.leaves_out(&[(unknown, 1)]);
    }

    let room = format!("<room {ours} name='news' sealed='true'/>");
    let read = read_text(document(&room)).expect("read");
    read.leaves_out(&[("`sealed`", 1)]);
}
