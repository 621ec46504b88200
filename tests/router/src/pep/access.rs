//! Who may read and change nodes, and what strangers learn.

use super::*;
use xmpp_core::modules::erasure;

fn affiliate(world: &mut World, node: &str, user: &str, affiliation: &str) {
    let change = format!(
        "<affiliation jid='{}' affiliation='{affiliation}'/>",
        bare(user)
    );
    assert_eq!(
        world.manage(
            "set",
            &format!("<affiliations node='{node}'>{change}</affiliations>")
        ),
        ""
    );
}

#[test]
fn what_a_user_has_published_is_hidden_while_its_erasure_is_pending() {
    let mut world = World::new();
    world.befriend("bob");
    world.request(
        "ann",
        "set",
        ANN,
        "<vCard xmlns='vcard-temp'><FN>private</FN></vCard>",
    );
    let publish = "<publish node='n'><item><a xmlns='a'>private</a></item></publish>";
    world.pubsub("ann", "set", ANN, publish);
    world.say("ann", "presence", ">");
    world.say(
        "ann",
        "presence",
        "type='unavailable'><status>private</status>",
    );

    let ann = || erasure::Target::User(Jid::parse(ANN).expect("a JID"));
    for (command, is_served) in [
        (erasure::Command::Schedule(ann(), 1_000_000), false),
        (erasure::Command::Cancel(ann()), true),
    ] {
        world.harness.propose(1, &command.into());
        for answer in [
            world.request("bob", "get", ANN, "<vCard xmlns='vcard-temp'/>"),
            world.pubsub("bob", "get", ANN, "<items node='n'/>"),
            world.request("bob", "get", ANN, "<query xmlns='jabber:iq:last'/>"),
        ] {
            assert_eq!(answer.contains("private"), is_served, "{answer}");
        }
    }
}

#[test]
fn xep_0060_4_5_each_access_model_admits_its_readers() {
    let mut world = World::new();
    world.befriend("bob");
    world.befriend("cat");
    world.request("ann", "set", ANN, "<query xmlns='jabber:iq:roster'><item jid='cat@example.test'><group>Family</group></item></query>");
    let hidden = "item-not-found";
    for (model, expected) in [
        ("open", ["i", "i", "i", "i"]),
        ("presence", ["i", "i", "i", hidden]),
        (
            "roster",
            ["i", "not-authorized not-in-roster-group", "i", hidden],
        ),
        (
            "whitelist",
            [
                "i",
                "not-allowed closed-node",
                "not-allowed closed-node",
                hidden,
            ],
        ),
    ] {
        world.publish(
            model,
            "i",
            "<p/>",
            &[("access_model", model), ("roster_groups_allowed", "Family")],
        );
        assert_eq!(
            rooms::USERS.map(|it| world.ids(it, model)),
            expected,
            "{model}"
        );
    }
    affiliate(&mut world, "whitelist", "dan", "member");
    affiliate(&mut world, "open", "bob", "outcast");
    assert_eq!(
        [world.ids("dan", "whitelist"), world.ids("bob", "open")],
        ["i", "forbidden"]
    );
    let listed = world.request(
        "dan",
        "get",
        ANN,
        &format!("<query xmlns='{}'/>", ns::DISCO_ITEMS),
    );
    assert_eq!(
        listed
            .split("node='")
            .skip(1)
            .filter_map(|it| it.split('\'').next())
            .collect::<Vec<_>>(),
        ["open", "whitelist"]
    );
}

#[test]
fn no_answer_to_a_stranger_shows_whether_a_user_exists() {
    let mut world = World::new();
    world.publish("n", "i", "<p/>", &[]);
    let pubsub =
        |suffix: &str, action: &str| format!("<pubsub xmlns='{PUBSUB}{suffix}'>{action}</pubsub>");
    let mut requests = vec![
        ("get", "<vCard xmlns='vcard-temp'/>".to_owned()),
        ("set", "<vCard xmlns='vcard-temp'/>".to_owned()),
    ];
    for namespace in [ns::DISCO_INFO, ns::DISCO_ITEMS] {
        requests.extend(
            ["", " node='n'"].map(|node| ("get", format!("<query xmlns='{namespace}'{node}/>"))),
        );
    }
    requests.extend(
        ["<items node='n'/>", "<subscriptions/>", "<affiliations/>"]
            .map(|it| ("get", pubsub("", it))),
    );
    requests.extend(["subscribe", "unsubscribe"].map(|it| {
        (
            "set",
            pubsub("", &format!("<{it} node='n' jid='dan@example.test'/>")),
        )
    }));
    for (kind, request) in requests {
        assert_eq!(
            world.request("dan", kind, ANN, &request),
            world.request("dan", kind, NOBODY, &request),
            "{request}"
        );
    }
    for to in [ANN, NOBODY] {
        for action in [
            "<publish node='n'><item><p/></item></publish>",
            "<retract node='n'><item id='i'/></retract>",
            "<create node='m'/>",
        ] {
            assert_eq!(
                world.request("dan", "set", to, &pubsub("", action)),
                "forbidden"
            );
        }
        for (kind, action) in [
            ("set", "delete"),
            ("set", "purge"),
            ("get", "configure"),
            ("get", "affiliations"),
            ("get", "subscriptions"),
        ] {
            assert_eq!(
                world.request(
                    "dan",
                    kind,
                    to,
                    &pubsub("#owner", &format!("<{action} node='n'/>"))
                ),
                "forbidden"
            );
        }
    }
}

#[test]
fn the_keys_of_omemo_are_open_and_private_nodes_closed_without_any_options() {
    let mut world = World::new();
    world.befriend("bob");
    for (node, reader, expected) in [
        ("eu.siacs.conversations.axolotl.devicelist", "dan", "i"),
        ("urn:xmpp:omemo:2:bundles", "dan", "i"),
        (
            "urn:xmpp:openpgp:0:secret-key",
            "bob",
            "not-allowed closed-node",
        ),
    ] {
        world.publish(node, "i", "<p/>", &[]);
        assert_eq!(world.ids(reader, node), expected);
    }
}

#[test]
fn a_blocked_contact_reads_nothing_and_gets_no_events() {
    let mut world = World::new();
    for user in ["bob", "cat"] {
        world.befriend(user);
        world.log_in(user, &["n"]);
    }
    world.request(
        "ann",
        "set",
        ANN,
        "<block xmlns='urn:xmpp:blocking'><item jid='bob@example.test'/></block>",
    );
    world.request(
        "cat",
        "set",
        &bare("cat"),
        "<block xmlns='urn:xmpp:blocking'><item jid='ann@example.test'/></block>",
    );
    world.publish("n", "i", "<p/>", OPEN);
    assert_eq!(world.ids("bob", "n"), "service-unavailable");
    for user in ["bob", "cat"] {
        assert_eq!(world.events(user), [""; 0]);
        world.say(user, "presence", "type='unavailable'>");
        world.log_in(user, &["n"]);
        assert_eq!(world.events(user), [""; 0]);
    }
}

#[test]
fn a_bridge_reads_and_subscribes() {
    let mut world = World::new();
    world.publish("n", "1", &payload("l", 5000), OPEN);
    let stream = world.bridge;
    for (kind, action) in [
        ("get", "<items node='n'/>"),
        ("set", "<subscribe node='n' jid='x@a.example.test'/>"),
    ] {
        let request = format!(
            "<iq from='x@a.example.test/r' to='{ANN}' id='b' type='{kind}'><pubsub xmlns='{PUBSUB}'>{action}</pubsub></iq>"
        );
        world.harness.send(1, 99, stream, &[&request]);
        world.serve();
    }
    world.publish("n", "2", "<p/>", &[]);
    let got: Vec<_> = world
        .harness
        .session(99)
        .queue
        .after(0)
        .map(|it| &it.stanza)
        .collect();
    assert!(content(got[0]).contains(&payload("l", 5000)));
    assert_eq!(
        got.iter().filter_map(|it| event(it)).collect::<Vec<_>>(),
        ["ann n +1", "ann n +2"]
    );
    assert_eq!(got[3].to().as_deref(), Some("x@a.example.test"));
}

#[test]
fn the_next_user_of_a_name_inherits_no_membership_and_no_subscription() {
    let mut world = World::new();
    world.publish("n", "i", "<p/>", &[("access_model", "whitelist")]);
    let before = world.harness.router.budgets();
    affiliate(&mut world, "n", "dan", "member");
    world.pubsub(
        "dan",
        "set",
        ANN,
        "<subscribe node='n' jid='dan@example.test'/>",
    );
    let lists = |world: &mut World| {
        ["subscriptions", "affiliations"].map(|it| {
            world
                .manage("get", &format!("<{it} node='n'/>"))
                .contains("dan@")
        })
    };
    assert_eq!(lists(&mut world), [true; 2]);
    world
        .harness
        .propose(1, &Command::RemoveUser { name: "dan" });
    assert_eq!(lists(&mut world), [false; 2]);
    assert_eq!(world.harness.router.budgets(), before);
}

#[test]
fn one_user_cannot_take_all_subscriptions_of_a_node() {
    let mut world = World::new();
    world.publish("n", "i", "<p/>", OPEN);
    for number in 0..20 {
        world.pubsub(
            "dan",
            "set",
            ANN,
            &format!("<subscribe node='n' jid='dan@example.test/{number}'/>"),
        );
    }
    let own = world.pubsub("dan", "get", ANN, "<subscriptions/>");
    assert!(
        own.matches("<subscription ").count() == 8 && own.contains("/19'"),
        "{own}"
    );
}

#[test]
fn subscriptions_leave_space_for_items() {
    let mut world = World::new();
    world.publish("n", "i", "<p/>", OPEN);
    let budgets = vec![("pep".to_owned(), Some(20_000))];
    world.harness.propose(
        1,
        &Command::SetLimits(Box::new(LimitChange {
            budgets,
            ..LimitChange::default()
        })),
    );
    let mut subscribe = |(user, number)| {
        world.pubsub(
            user,
            "set",
            ANN,
            &format!("<subscribe node='n' jid='{user}@{DOMAIN}/{number:0900}'/>"),
        )
    };
    let answers: String = ["bob", "cat", "dan"]
        .into_iter()
        .flat_map(|user| (0..8).map(move |it| (user, it)))
        .map(&mut subscribe)
        .collect();
    assert!(answers.contains("resource-constraint"));
    world.publish("keys", "i", &payload("k", 1500), OPEN);
    assert_eq!(world.ids("dan", "keys"), "i");
}

#[test]
fn only_its_owner_finds_a_missing_list_of_devices_empty() {
    let mut world = World::new();
    let request = "<items node='eu.siacs.conversations.axolotl.devicelist'/>";
    assert_eq!(
        ["ann", "bob"].map(|it| world
            .pubsub(it, "get", ANN, request)
            .contains("item-not-found")),
        [false, true]
    );
}
