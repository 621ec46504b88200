//! What ejabberd's dump and its databases become.

use super::*;

/// The tables of one user and one room of ejabberd, with what depends on others first: a name,
/// columns, and a row.
fn tables() -> Vec<(&'static str, &'static str, Vec<&'static str>)> {
    let message =
        "<message xmlns='jabber:client' from='ann@x.test/r'><body>it's\t\\ ä</body></message>";
    vec![
        (
            "archive",
            "username timestamp peer xml kind nick",
            vec![
                "hall@muc.x.test",
                "1577836800000001",
                "ann@x.test/r",
                message,
                "groupchat",
                "A",
            ],
        ),
        (
            "pubsub_item",
            "nodeid itemid modification payload",
            vec!["7", "i", "001577:836800:000000", "<p xmlns='n'/>"],
        ),
        (
            "pubsub_node_option",
            "nodeid name val",
            vec!["7", "access_model", "open"],
        ),
        (
            "pubsub_state",
            "nodeid jid affiliation subscriptions",
            vec!["7", "b@x.test", "m", "s:1"],
        ),
        ("pubsub_node", "host node nodeid", vec![ANN, "n", "7"]),
        (
            "privacy_list_data",
            "id t value action match_all",
            vec!["7", "j", "spam.test", "d", "1"],
        ),
        ("privacy_list", "username name id", vec!["ann", "d", "7"]),
        ("privacy_default_list", "username name", vec!["ann", "d"]),
        (
            "rostergroups",
            "username jid grp",
            vec!["ann", "b@x.test", "G"],
        ),
        (
            "rosterusers",
            "username jid nick subscription ask askmessage",
            vec!["ann", "b@x.test", "", "F", "O", ""],
        ),
        ("sr_user", "jid grp", vec![ANN, "s"]),
        (
            "sr_group",
            "name opts",
            vec!["s", r#"[{label,<<"Staff">>},{displayed_groups,[<<"s">>]}]"#],
        ),
        ("last", "username seconds", vec!["ann", "1"]),
        (
            "muc_room",
            "name host opts",
            vec!["hall", "muc.x.test", ROOM_OPTIONS],
        ),
        (
            "users",
            "username password serverkey salt iterationcount",
            vec!["ann", STORED, SERVER, "c2FsdA==", "4096"],
        ),
    ]
}

const ROOM_OPTIONS: &str = r#"[{moderated,true},{members_by_default,true},{captcha_protected,true},{allowpm,moderators},
    {affiliations,[{{<<"a">>,<<"x.test">>,<<>>},{owner,<<>>}}]},{subject,[{text,<<>>,<<84,101,97>>}]},{subject_author,{<<"A">>,{jid}}}]"#;

pub(super) fn mnesia() -> String {
    let fields = [
        "archive_msg us,id,timestamp,peer,packet,nick,type",
        "pubsub_item itemid,modification,payload",
        "pubsub_state stateid,affiliation,subscriptions",
        "pubsub_node nodeid,id,options",
        "privacy us,default,lists",
        "roster usj,jid,name,subscription,ask,groups,askmessage",
        "sr_user us,group_host",
        "sr_group group_host,opts",
        "last_activity us",
        "muc_room name_host,opts",
        "passwd us,password",
    ];
    let header = fields
        .map(|it| format!("{{{}]}}]}}", it.replace(' ', ",[{attributes,[")))
        .join(",");
    let rows = r#"
        {archive_msg,{<<"hall">>,<<"muc.x.test">>},<<"1577836800000001">>,{1577,836800,1},{ANN,<<"r">>},
          {xmlel,<<"message">>,[{<<"from">>,<<"ann@x.test/r">>}],[{xmlel,<<"body">>,[],[{xmlcdata,<<"it's\t\\ \303\244">>}]}]},<<"A">>,groupchat}.
        {pubsub_item,{<<"i">>,7},{{1577,836800,0},x},[{xmlel,<<"p">>,[{<<"xmlns">>,<<"n">>}],[]}]}.
        {pubsub_state,{{<<"b">>,<<"x.test">>,<<>>},7},member,[{subscribed,<<"1">>}]}.
        {pubsub_node,{{ANN,<<>>},<<"n">>},7,[{access_model,open}]}.
        {privacy,{ANN},<<"d">>,[{<<"d">>,[{listitem,jid,{<<>>,<<"spam.test">>,<<>>},deny,0,true}]}]}.
        {roster,{ANN,x},{<<"b">>,<<"x.test">>,<<>>},<<>>,from,out,[<<"G">>],<<>>}.
        {sr_user,{ANN},{<<"s">>,<<"x.test">>}}.
        {sr_group,{<<"s">>,<<"x.test">>},[{label,<<"Staff">>},{displayed_groups,[<<"s">>]}]}.
        {last_activity,{ANN}}."#;
    let rows = rows.replace("ANN", r#"<<"ann">>,<<"x.test">>"#);
    format!(
        r#"{{tables,[{header}]}}.{rows}
        {{muc_room,{{<<"hall">>,<<"muc.x.test">>}},{ROOM_OPTIONS}}}.
        {{passwd,{{<<"ann">>,<<"x.test">>,sha}},{{scram,<<"{STORED}">>,<<"{SERVER}">>,<<"c2FsdA==">>,sha,4096}}}}."#
    )
}

pub(super) fn postgresql() -> String {
    let copy = |(table, columns, row): (&str, &str, Vec<&str>)| {
        let row: Vec<_> = row
            .iter()
            .map(|it| {
                it.replace('\\', r"\\")
                    .replace('\t', r"\t")
                    .replace('\n', r"\n")
            })
            .collect();
        format!(
            "COPY public.{table} (\"{}\", server_host) FROM stdin;\n{}\tx.test\n\\.\n\n",
            columns.replace(' ', "\", \""),
            row.join("\t")
        )
    };
    format!(
        "--\n-- PostgreSQL database dump\n{}-- PostgreSQL database dump complete\n",
        tables().into_iter().map(copy).collect::<String>()
    )
}

pub(super) fn mysql() -> String {
    let insert = |(table, columns, row): (&str, &str, Vec<&str>)| {
        let columns: String = columns
            .split(' ')
            .map(|it| format!("  `{it}` varchar(191) NOT NULL,\n"))
            .collect();
        let row: Vec<_> = row
            .iter()
            .map(|it| {
                it.replace('\\', r"\\")
                    .replace('\'', r"\'")
                    .replace('\n', r"\n")
            })
            .collect();
        format!(
            "CREATE TABLE `{table}` (\n{columns}  `server_host` text\n);\nINSERT INTO `{table}` VALUES\n('{}','x.test');\n",
            row.join("','")
        )
    };
    format!(
        "-- MySQL dump 10.13\n{}-- Dump completed on 2020-01-01\n",
        tables().into_iter().map(insert).collect::<String>()
    )
}

#[test]
fn ejabberds_dump_and_databases_give_the_same_records() {
    let scratch = tempfile::tempdir().expect("a folder");
    let path = scratch.path().join("old schema");
    let database = rusqlite::Connection::open(&path).expect("a database");
    for (table, columns, row) in tables() {
        database
            .execute(
                &format!("CREATE TABLE {table} ('{}')", columns.replace(' ', "', '")),
                [],
            )
            .expect("a table");
        database
            .execute(
                &format!(
                    "INSERT INTO {table} VALUES ({})",
                    vec!["?"; row.len()].join(",")
                ),
                rusqlite::params_from_iter(row),
            )
            .expect("a row");
    }
    assert!(read(&path).is_err_and(
        |it| it.contains("table privacy_list, row 1") && it.contains("--database-domain")
    ));
    let sqlite = read_with(
        &[&path],
        Options {
            database_domain: Some("x.test".to_owned()),
            ..Options::default()
        },
    );
    for read in [
        read_text(mnesia()),
        read_text(postgresql()),
        read_text(postgresql().replace('\n', "\r\n")),
        read_text(mysql()),
        sqlite,
    ] {
        let read = read.expect("read");
        let (config, items) = (
            json!({"pubsub#access_model": ["open"]}),
            json!([{"id": "i", "payload": "<p xmlns='n'/>"}]),
        );
        let expected = json!([
            {"user": {"scram_sha_1": keys(), "disabled": false, "groups": ["Staff"]}},
            {"contacts": [{"jid": "b@x.test", "groups": ["G"], "from": true, "pending_out": true}]},
            {"blocked": ["spam.test"]},
            {"node": {"name": "n", "config": config, "members": ["b@x.test"], "outcasts": [], "subscribers": ["b@x.test"], "items": items}},
        ]);
        assert_eq!(read.of(ANN), expected);
        let stanza = "<message xmlns='jabber:client' from='hall@muc.x.test/A'><body>it's\t\\ ä</body>\
            <x xmlns='http://jabber.org/protocol/muc#user'><item jid='ann@x.test/r'/></x></message>";
        let settings = json!({"title": "", "description": "", "password": "", "persistent": true, "moderated": false, "private_messages": "moderator"});
        let expected = json!([
            {"room": {"settings": settings, "affiliations": {"a@x.test": "owner"}, "nicks": {}, "subject": "Tea", "subject_by": "A"}},
            {"archive": [{"id": "1577836800000001", "time": "2020-01-01T00:00:00.000Z", "stanza": stanza}]},
        ]);
        assert_eq!(read.of("hall@muc.x.test"), expected);
        read.leaves_out(&[("last activity", 1), ("`captcha_protected`", 1)]);
    }
}

#[test]
fn what_is_written_is_read_back_whole() {
    let before = read_text(mnesia()).expect("read").records;
    let mut writer = Writer::new(Vec::new()).expect("begun");
    before
        .iter()
        .for_each(|it| writer.add(it.clone()).expect("written"));
    let after = read_text(writer.finish().expect("ended")).expect("read");
    after.leaves_out(&[]);
    assert_eq!(after.records, before);
}
