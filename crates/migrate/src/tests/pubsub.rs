//! The nodes of a publish-subscribe service.

use xmpp_node_api::admin::transfer::RecordData;

use super::*;

#[test]
fn a_pending_subscription_is_reported() {
    let dump = "--\n-- PostgreSQL database dump\n--\n\
        COPY public.users (username, server_host, password) FROM stdin;\nann\tx.test\tp\n\\.\n\
        COPY public.pubsub_node (host, node, nodeid) FROM stdin;\npubsub.x.test\tn\t1\n\\.\n\
        COPY public.pubsub_state (nodeid, jid, affiliation, subscriptions) FROM stdin;\n\
        1\ta@x.test\to\t\n1\tb@x.test\tn\tp:1\n1\tc@x.test\tn\tp:2,s:3\n\\.\n\
        --\n-- PostgreSQL database dump complete\n--\n";

    let found = read_text(dump).expect("readable");
    found.leaves_out(&[("not approved", 1)]);
    assert_eq!(
        found.of("pubsub.x.test")[0]["node"]["subscribers"],
        json!(["c@x.test"])
    );
}

#[test]
fn a_node_follows_all_users_keeps_its_newest_items_and_passes_an_export() {
    let item = |id: usize| {
        format!(
            r#"item({{["name"]="p";["attr"]={{["xmlns"]="n"}};["key"]="{id}";["when"]=9;["with"]="{ANN}/r";"{}"}});"#,
            "x".repeat(200)
        )
    };
    let items = Vec::from_iter((0..2002).map(item)).join("\n");
    let node = r#"return {["affiliations"]={["ann@x.test"]="owner";["b@x.test"]="publish_only"}};"#;
    let source = folder(&[
        ("x%2etest/accounts/zoe.dat", r#"return {["password"]="p"};"#),
        ("pubsub%2ex%2etest/pubsub_nodes/a%40b%2fc.dat", node),
        ("pubsub%2ex%2etest/pubsub_a%40b%2fc.list", items.as_str()),
        ("pubsub%2ex%2etest/pubsub_gone.list", item(0).as_str()),
    ]);

    let found = read(source.path()).expect("readable");
    found.leaves_out(&[("newest 2000", 2), ("deleted or damaged", 1)]);
    assert_eq!(found.records[0].owner, "zoe@x.test");
    assert_eq!(found.remarks.differences.0.len(), 1, "publish-only");
    assert_eq!(
        found.of("pubsub.x.test")[0]["node"]["roles"],
        json!({"owners": [ANN], "publishers": []})
    );

    let mut writer = Writer::new(Vec::new()).expect("begun");
    let mut kept = Vec::new();
    for record in &found.records[1..] {
        if let RecordData::Node(node) = &record.data {
            assert_eq!(node.name, "a@b/c");
            kept.extend(
                node.items
                    .iter()
                    .map(|it| (it.id.clone(), it.publisher.as_deref())),
            );
        }
        writer.add(record.clone()).expect("written");
    }
    assert!(
        kept.into_iter()
            .eq((2..2002).map(|it| (it.to_string(), Some(ANN))))
    );

    let again = read_text(writer.finish().expect("ended")).expect("readable");
    assert_eq!(again.records, found.records[1..]);
}
