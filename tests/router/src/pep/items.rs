//! Nodes and their items, in the router and in the store.

use super::*;

const MANY: &[(&str, &str)] = &[("max_items", "max"), ("access_model", "open")];
const ITEMS: &str = "<pubsub xmlns='http://jabber.org/protocol/pubsub'><items node='n'/></pubsub>";

#[test]
fn nothing_is_served_or_announced_until_it_is_switched_on() {
    let mut fixture = Fixture::new();
    let info = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
    for to in [ANN, DOMAIN, rooms::ROOMS] {
        let answer = fixture.answer("ann", "get", to, &info);
        assert!(
            !answer.contains("pubsub") && !answer.contains("vcard"),
            "{answer}"
        );
    }
    for request in [ITEMS, "<vCard xmlns='vcard-temp'/>"] {
        assert_eq!(
            fixture.answer("ann", "get", ANN, request),
            "service-unavailable"
        );
    }
    assert!(!announce(&mut fixture, "ann", "h", &["n"]));
    let mut world = World::of(fixture);
    let answer = world.request("ann", "get", ANN, &info);
    assert!(
        answer.contains("<identity category='pubsub' type='pep'/>")
            && answer.contains("#publish-options")
    );
}

#[test]
fn a_small_item_needs_no_store_and_a_large_one_no_memory() {
    let mut world = World::new();
    world.publish("n", "small", &payload("s", 100), MANY);
    let id = world.ask("bob", "get", ANN, ITEMS);
    assert!(
        world
            .answer_to("bob", &id)
            .expect("at once")
            .contains(&payload("s", 100))
    );
    assert_eq!(world.model.cursor, 0);

    let before = world.harness.router.persistent_bytes();
    world.publish("n", "large", &payload("l", 250_000), MANY);
    assert!(world.harness.router.persistent_bytes() - before < 100);
    let answer = world.request("bob", "get", ANN, ITEMS);
    assert!(answer.contains(&payload("s", 100)) && answer.contains(&payload("l", 250_000)));
}

#[test]
fn rows_leave_the_store_with_their_items_their_node_and_their_user() {
    let mut world = World::new();
    let large = payload("l", 5000);
    let rows = |world: &mut World| {
        world.serve();
        world.model.rows.len()
    };
    for id in ["a", "b", "c", "b"] {
        world.publish("n", id, &large, &[("max_items", "2")]);
    }
    assert_eq!(
        (world.ids("ann", "n").as_str(), rows(&mut world)),
        ("c b", 2)
    );
    assert_eq!(
        world.pubsub(
            "ann",
            "set",
            ANN,
            "<retract node='n'><item id='c'/></retract>"
        ),
        ""
    );
    assert_eq!(rows(&mut world), 1);
    let fewer = format!(
        "<configure node='n'>{}</configure>",
        form(&[("max_items", "1")])
    );
    for (request, left) in [
        (fewer.as_str(), 1),
        ("<purge node='n'/>", 0),
        ("<delete node='n'/>", 0),
    ] {
        world.publish("n", "d", &large, &[]);
        assert_eq!(world.manage("set", request), "");
        assert_eq!(rows(&mut world), left, "{request}");
    }
    assert_eq!(world.ids("ann", "n"), "item-not-found");
    world.publish("n", "e", &large, &[]);
    world
        .harness
        .propose(1, &Command::RemoveUser { name: "ann" });
    assert_eq!(rows(&mut world), 0);
}

/// Lets the store read its answer now. The returned command brings it.
fn read_answer(world: &mut World) -> Command<'static> {
    let journal = store::journal(&world.fixture.harness.router);
    let (number, lookup) = journal.lookups().next().expect("a lookup");
    store::Command::Answer(lookup.session, number, world.model.query(&lookup.query)).into()
}

#[test]
fn a_late_answer_is_not_older_than_a_notification_and_respects_a_closed_node() {
    let mut world = World::new();
    world.publish("n", "i", &payload("old", 5000), OPEN);
    let id = world.ask("bob", "get", ANN, ITEMS);
    let late = read_answer(&mut world);
    let new = payload("new", 5000);
    world.ask("ann", "set", ANN, &format!("<pubsub xmlns='{PUBSUB}'><publish node='n'><item id='i'>{new}</item></publish></pubsub>"));
    world.harness.propose(1, &late);
    assert_eq!(world.answer_to("bob", &id), None);
    world.serve();
    assert!(
        world
            .answer_to("bob", &id)
            .expect("an answer")
            .contains(&new)
    );

    let id = world.ask("bob", "get", ANN, ITEMS);
    let late = read_answer(&mut world);
    let closed = form(&[("access_model", "whitelist")]);
    world.ask(
        "ann",
        "set",
        ANN,
        &format!(
            "<pubsub xmlns='{PUBSUB}#owner'><configure node='n'>{closed}</configure></pubsub>"
        ),
    );
    world.harness.propose(1, &late);
    assert_eq!(
        world.answer_to("bob", &id).as_deref(),
        Some("item-not-found")
    );
}

#[test]
fn a_row_that_the_store_has_lost_ends_the_request() {
    let mut world = World::new();
    world.publish("n", "i", &payload("l", 5000), OPEN);
    world.model.rows.clear();
    assert_eq!(world.ids("bob", "n"), "item-not-found");
}

#[test]
fn xep_0060_7_1_5_publish_options_configure_a_new_node_and_must_match_an_old_one() {
    let mut world = World::new();
    let item = payload("p", 1);
    assert_eq!(world.publish("n", "1", &item, &[]), "");
    let unmet = "conflict precondition-not-met";
    for options in [
        OPEN,
        &[("max_items", "max")],
        &[("colour", "red")],
        &[("access_model", "authorize")],
    ] {
        assert_eq!(
            world.publish("n", "2", &item, options),
            unmet,
            "{options:?}"
        );
    }
    assert_eq!(
        world.publish(
            "n",
            "3",
            &item,
            &[("persist_items", "true"), ("publish_model", "publishers")]
        ),
        ""
    );
    // A client then changes the form that it is shown, and sends all of it back.
    let shown = world.manage("get", "<configure node='n'/>");
    let changed = shown
        .replacen("<value>presence</value>", "<value>open</value>", 1)
        .replace("type='form'", "type='submit'");
    assert_eq!(world.request("ann", "set", ANN, &changed), "");
    assert_eq!(world.publish("n", "4", &item, OPEN), "");
    assert_eq!(world.ids("bob", "n"), "4");
}

#[test]
fn xep_0060_6_5_items_are_chosen_by_ids_or_age_and_come_in_pages() {
    let mut world = World::new();
    for id in ["a", "b", "c", "d"] {
        world.publish("n", id, &payload(id, 100_000), MANY);
    }
    let set = |content: &str| {
        format!(
            "<items node='n'/><set xmlns='{}'>{content}</set>",
            ns::RESULT_SET
        )
    };
    for (request, expected) in [
        (
            "<items node='n'><item id='c'/><item id='x'/><item id='a'/></items>".to_owned(),
            "a c",
        ),
        ("<items node='n' max_items='1'/>".to_owned(), "d"),
        (
            "<items node='n' max_items='many'/>".to_owned(),
            "bad-request",
        ),
        ("<items node='n'/>".to_owned(), "c d"),
        (set("<before>c</before>"), "a b"),
        (set("<max>1</max>"), "a"),
        (set("<after>a</after>"), "b c"),
        (set("<after>d</after><before>a</before>"), ""),
        (set("<after>x</after>"), "item-not-found"),
    ] {
        assert_eq!(
            ids(&world.pubsub("bob", "get", ANN, &request)),
            expected,
            "{request}"
        );
        world.forget();
    }
    assert!(
        world
            .request("bob", "get", ANN, ITEMS)
            .contains("<first index='2'>c</first><last>d</last><count>4</count>")
    );
}

#[test]
fn a_payload_keeps_the_namespaces_that_it_has_inherited() {
    let mut world = World::new();
    let answer = world.pubsub(
        "ann",
        "set",
        ANN,
        "<publish node='n' xmlns:q='urn:q'><item><q:p q:a='1'/></item></publish>",
    );
    assert_eq!(ids(&answer).len(), 16, "the server names the item");
    let answer = world.request("ann", "get", ANN, ITEMS);
    assert!(
        answer.contains(&format!("<q:p xmlns:q='urn:q' xmlns='{PUBSUB}' q:a='1'/>")),
        "{answer}"
    );
}

#[test]
fn each_bad_request_gets_the_error_of_xep_0060() {
    let mut world = World::new();
    assert_eq!(world.pubsub("ann", "set", ANN, "<create node='n'/>"), "");
    let long = "x".repeat(1024);
    let max = format!(
        "<create node='m'/><configure>{}</configure>",
        form(&[("max_items", "0")])
    );
    for (request, expected) in [
        ("", "bad-request"),
        ("<create node='n'/>", "conflict"),
        ("<create/>", "not-acceptable nodeid-required"),
        (&format!("<create node='{long}'/>"), "not-acceptable"),
        (&max, "not-acceptable"),
        (
            "<publish><item><p/></item></publish>",
            "bad-request nodeid-required",
        ),
        ("<publish node='n'/>", "bad-request item-required"),
        (
            "<publish node='n'><item/></publish>",
            "bad-request payload-required",
        ),
        (
            "<publish node='n'><item><p/><p/></item></publish>",
            "bad-request invalid-payload",
        ),
        (
            &format!("<publish node='n'><item id='{long}'><p/></item></publish>"),
            "not-acceptable",
        ),
        ("<retract node='n'/>", "bad-request item-required"),
        (
            "<retract node='n'><item id='x'/></retract>",
            "item-not-found",
        ),
        (
            "<subscribe node='n' jid='bob@example.test'/>",
            "bad-request invalid-jid",
        ),
        (
            "<unsubscribe node='n' jid='ann@example.test'/>",
            "unexpected-request not-subscribed",
        ),
        ("<options node='n'/>", "feature-not-implemented unsupported"),
    ] {
        assert_eq!(
            world.pubsub("ann", "set", ANN, request),
            expected,
            "{request}"
        );
    }
}

#[test]
fn a_full_account_budget_or_journal_refuses_only_what_would_grow() {
    let mut world = World::new();
    let (small, large) = (payload("s", 10), payload("l", 5000));
    for number in 0..1000 {
        assert_eq!(world.publish(&format!("n{number}"), "i", &small, &[]), "");
        world.heard("ann");
    }
    assert_eq!(
        world.publish("more", "i", &small, &[]),
        "resource-constraint max-nodes-exceeded"
    );
    let limit = |world: &mut World, module: &str| {
        let change = LimitChange {
            budgets: vec![(module.to_owned(), Some(1))],
            ..LimitChange::default()
        };
        world
            .harness
            .propose(1, &Command::SetLimits(Box::new(change)));
    };
    limit(&mut world, "pep");
    assert_eq!(
        world.publish("n0", &"i".repeat(200), &small, &[]),
        "resource-constraint"
    );
    assert_eq!(world.publish("n0", "j", &large, &[]), "");
    limit(&mut world, "store");
    assert_eq!(world.publish("n0", "k", &large, &[]), "resource-constraint");
    assert_eq!(world.ids("ann", "n0"), "j");
}

#[test]
fn a_deferred_answer_has_the_item_and_the_access_of_its_delivery() {
    let mut world = World::new();
    world.publish("n", "i", &payload("old", 5000), OPEN);
    world.got("bob");
    world.ask("bob", "get", ANN, ITEMS);
    assert!(world.fixture.harness.defer(&world.model));
    assert!(world.harness.session(session("bob")).queue.cost() < 500);
    let delivered = |world: &World| {
        let read = |query: &store::Query| world.model.query(query);
        content(&world.harness.completed(id(session("bob")), 0, read)[0])
    };
    assert!(delivered(&world).contains(&payload("old", 5000)));
    world.publish("n", "i", &payload("new", 5000), OPEN);
    assert!(delivered(&world).contains(&payload("new", 5000)));
    let closed = form(&[("access_model", "whitelist")]);
    world.manage("set", &format!("<configure node='n'>{closed}</configure>"));
    assert_eq!(delivered(&world), "item-not-found");
}

#[test]
fn errors_keep_their_released_texts_below_level_6() {
    for (level, text) in [
        (Level(5), "the most items must be a number"),
        (Level(6), "max_items must be a number"),
    ] {
        let mut world = World::of(Fixture::new().at_level(level));
        world.publish("n", "a", "<a xmlns='a'/>", &[]);
        let request =
            format!("<pubsub xmlns='{PUBSUB}'><items node='n' max_items='many'/></pubsub>");
        let id = world.ask("ann", "get", ANN, &request);
        world.serve();
        let mut got = world.got("ann").into_iter();
        let answer = got.find(|it| it.id().as_deref() == Some(id.as_str()));
        let answer = answer.expect("an answer");
        let error = answer.children().next().expect("an error").whole;
        assert!(error.contains(&format!(">{text}</text>")), "{error}");
    }
}

#[test]
fn a_setting_of_access_or_erasure_is_applied_or_refused() {
    let mut world = World::new();
    world.publish("n", "1", &payload("1", 10), OPEN);
    for (name, value, is_refused) in [
        ("purge_offline", "1", true),
        ("purge_offline", "0", false),
        ("subscribe", "false", true),
        ("publish_model", "open", true),
        ("notify_config", "1", false),
    ] {
        let request = format!(
            "<configure node='n'><x xmlns='jabber:x:data' type='submit'>\
             <field var='pubsub#{name}'><value>{value}</value></field></x></configure>"
        );
        let expected = if is_refused { "not-acceptable" } else { "" };
        assert_eq!(world.manage("set", &request), expected, "{name}");
    }
}
