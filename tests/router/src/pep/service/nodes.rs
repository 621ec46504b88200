//! The switch, nodes, items, and their limits.

use super::*;

fn retraction(id: &str) -> String {
    format!("<retract node='n'><item id='{id}'/></retract>")
}

fn used(world: &World) -> u64 {
    testing::module_summary(&world.harness.router, "pubsub").used
}

#[test]
fn the_affiliation_and_the_publish_model_decide_who_changes_items() {
    // Bob publishes, replaces Ann's item, retracts her other one, retracts his own, and purges.
    for (model, affiliation, subscribes, expected) in [
        ("publishers", "none", true, "---+-"),
        ("publishers", "member", true, "---+-"),
        ("publishers", "publisher", false, "++++-"),
        ("publishers", "owner", false, "+++++"),
        ("subscribers", "member", false, "---+-"),
        ("subscribers", "none", true, "+--+-"),
        ("open", "none", false, "+--+-"),
        ("open", "outcast", false, "-----"),
    ] {
        let mut world = World::with_node(&[("publish_model", "open")]);
        world.put("bob", "own");
        world.reconfigure(&[("publish_model", model)]);
        world.put("ann", "a");
        world.put("ann", "b");
        world.grant(&bare("bob"), affiliation);
        if subscribes {
            world.follow("bob", &full("bob"));
        }

        let answers = [
            world.put("bob", "own"),
            world.put("bob", "a"),
            world.act("bob", &retraction("b")),
            world.act("bob", &retraction("own")),
            world.as_owner("bob", "set", "<purge node='n'/>"),
        ];
        let signs = answers.map(|it| {
            if it.is_empty() {
                "+".to_owned()
            } else {
                it.replace("forbidden", "-")
            }
        });
        assert_eq!(signs.concat(), expected, "{model} {affiliation}");
    }
}

#[test]
fn xep_0060_4_3_the_settings_decide_whether_a_publication_has_an_item_and_a_payload() {
    for (persists, payloads, expected) in [
        ("1", "1", ["item-required", "payload-required", ""]),
        ("1", "0", ["item-required", "", ""]),
        ("0", "1", ["item-required", "payload-required", ""]),
        ("0", "0", ["", "item-forbidden", "item-forbidden"]),
    ] {
        let mut world =
            World::with_node(&[("persist_items", persists), ("deliver_payloads", payloads)]);
        let actions = [
            "<publish node='n'/>".to_owned(),
            publication("a", ""),
            publication("a", "<p/>"),
        ];
        let answers = actions.map(|it| world.act("ann", &it).replace("bad-request ", ""));
        assert_eq!(answers, expected);
        assert_eq!(world.listed("bob").is_empty(), persists == "0");
    }
}

#[test]
fn settings_that_cannot_be_met_are_refused_and_names_select_no_rules() {
    let mut world = World::with_node(&[]);
    for field in [
        ("access_model", "presence"),
        ("access_model", "authorize"),
        ("node_type", "collection"),
        ("max_items", "2001"),
        ("notification_type", "chat"),
        ("subscribe", "0"),
    ] {
        assert!(
            world.reconfigure(&[field]).starts_with("not-acceptable"),
            "{field:?}"
        );
    }

    for name in [
        "urn:xmpp:bookmarks:1",
        "storage:bookmarks",
        "urn:xmpp:mds:displayed:0",
        "a/b",
    ] {
        let publish = publication("a", "<p/>").replace("'n'", &format!("'{name}'"));
        assert_eq!(world.act("ann", &publish), "item-not-found");
        assert_eq!(world.create("ann", name, OPEN), "");
        assert_eq!(world.create("bob", name, OPEN), "conflict");
        assert_eq!(world.act("ann", &publish), "");

        let items = world.pubsub("bob", "get", SERVICE, &format!("<items node='{name}'/>"));
        assert!(
            items.contains(&format!("<item id='a' publisher='{ANN}'>")),
            "{items}"
        );
    }
}

#[test]
fn memory_and_the_store_follow_any_sequence_of_changes() {
    seeds::chosen(0..1).for_each(follow_changes);
}

fn follow_changes(seed: u64) {
    let mut world = World::with_node(&[("publish_model", "open"), ("max_items", "20")]);
    world.grant(&bare("bob"), "publisher");
    let mut expected: Vec<String> = Vec::new();
    // This generator would stay at 0.
    let mut seed = seed % 0x7fff_fffe + 1;

    for step in 1..=300 {
        seed = seed * 48_271 % 0x7fff_ffff;
        let id = (seed / 16 % 40).to_string();
        let user = ["ann", "bob"][step % 2];
        expected.retain(|it| *it != id);

        if step % 130 == 0 {
            world.as_owner("ann", "set", "<purge node='n'/>");
            expected.clear();
        } else if seed % 16 < 3 {
            world.act(user, &retraction(&id));
        } else {
            assert_eq!(world.put(user, &id), "");
            expected.push(id);
            expected.drain(..expected.len().saturating_sub(20));
        }

        assert_eq!(world.listed("cat"), expected.join(" "), "step {step}");
        assert_eq!(world.model.rows.len(), expected.len());
        world.forget();
    }

    let router = &world.harness.router;
    assert_eq!(
        restored(&snapshot(router)).expect("whole").digest(),
        router.digest()
    );
    world.as_owner("ann", "set", "<delete node='n'/>");
    assert_eq!((used(&world), world.model.rows.len()), (0, 0));
}

#[test]
fn items_expire_also_while_the_service_is_off_and_the_others_return_with_it() {
    let mut world = World::with_node(&[("item_expire", "1000")]);
    world.put("ann", "old");
    world.harness.wait(600);
    world.put("ann", "new");

    world.harness.propose(1, &switch(false, &[]));
    assert_eq!(world.listed("bob"), "remote-server-not-found");
    world.harness.wait(600);
    world.harness.propose(1, &switch(true, &[]));
    assert_eq!(world.listed("bob"), "new");
    assert_eq!(world.model.rows.len(), 1);
}

#[test]
fn a_full_budget_refuses_growth_but_neither_replacements_nor_pep() {
    let mut world = World::with_node(&[]);
    world.harness.propose(1, &pep::Command::Enable(true).into());
    world.put("ann", "a");
    let full = used(&world);
    world.harness.set_module_budget("pubsub", Some(full));

    assert_eq!(world.put("ann", "b"), "resource-constraint");
    assert_eq!(world.create("bob", "other", &[]), "resource-constraint");
    assert_eq!(world.put("ann", "a"), "");
    assert_eq!(world.listed("bob"), "a");
    assert_eq!(world.publish("n", "a", "<p/>", &[]), "");
}

#[test]
fn the_removal_of_the_last_creator_does_not_let_all_create() {
    let mut world = World::with_node(&[]);
    world.harness.propose(1, &switch(true, &[&bare("bob")]));
    assert_eq!(world.act("bob", "<create/>"), "");
    assert_eq!(world.act("cat", "<create/>"), "forbidden");

    world
        .harness
        .propose(1, &Command::RemoveUser { name: "bob" });
    assert_eq!(world.act("cat", "<create/>"), "forbidden");
}

#[test]
fn a_last_item_from_the_store_neither_repeats_nor_follows_a_later_one() {
    for (is_overtaken, expected) in [
        (false, "pubsub.example.test n +a"),
        (true, "pubsub.example.test n +b"),
    ] {
        let mut world = World::with_node(&[]);
        world.act("ann", &publication("a", &payload("x", 5000)));

        let subscribe = format!("<subscribe node='n' jid='{}'/>", full("bob"));
        world.ask("bob", "set", SERVICE, &wrapped(&subscribe));
        if is_overtaken {
            world.put("ann", "b");
        }
        assert_eq!(world.events("bob"), [expected]);
    }
}

#[test]
fn an_order_has_the_rights_of_its_author_and_no_effect_if_a_part_fails() {
    let mut world = World::with_node(&[]);
    let publish = |id: &str| Action::Publish {
        id: id.to_owned(),
        payload: payload("x", 1),
    };
    let shrink = || Action::Set {
        fields: vec![("pubsub#max_items".to_owned(), "1".to_owned())],
        affiliations: Vec::new(),
        subscriptions: vec![(Jid::parse(NOBODY).expect("a JID"), true)],
    };

    for action in [publish("a"), shrink(), Action::Remove] {
        assert_eq!(world.order(&bare("bob"), action), "forbidden");
    }
    assert_eq!(world.order(ANN, publish("a")), "");
    assert_eq!(world.order(DOMAIN, publish("b")), "");
    assert_eq!(world.order(DOMAIN, shrink()), "not-acceptable");
    world.put("ann", "c");
    assert_eq!(world.listed("bob"), "a b c");

    assert_eq!(world.order(DOMAIN, Action::Remove), "");
    assert_eq!(world.order(DOMAIN, shrink()), "not-acceptable");
    assert_eq!(used(&world), 0);
}

#[test]
fn the_items_of_a_removed_user_are_hidden_and_then_erased() {
    use xmpp_core::modules::erasure::{self, Target};

    let mut world = World::with_node(&[("publish_model", "open")]);
    world.put("ann", "a");
    world.put("bob", "b");

    let bob = Target::User(Jid::parse(&bare("bob")).expect("a JID"));
    world
        .harness
        .propose(1, &erasure::Command::Schedule(bob, 1 << 40).into());
    assert_eq!(
        (world.listed("cat").as_str(), world.model.rows.len()),
        ("a", 2)
    );

    world.follow("cat", &full("cat"));
    world.events("cat");
    world
        .harness
        .propose(1, &Command::RemoveUser { name: "bob" });
    assert_eq!(world.events("cat"), ["pubsub.example.test n -b"]);
    assert_eq!(
        (world.listed("cat").as_str(), world.model.rows.len()),
        ("a", 1)
    );
}

#[test]
fn below_its_level_nothing_is_served() {
    let mut world = World::of(Fixture::new().at_level(Level(7)));
    world.harness.propose(1, &switch(true, &[]));
    assert_eq!(world.create("ann", "n", &[]), "remote-server-not-found");
    assert_eq!(world.order(DOMAIN, Action::Remove), "None");
}
