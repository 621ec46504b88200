//! Read markers (XEP-0490) in the store.

use super::*;
use xmpp_core::modules::transfer::{self, Part, PepNode, Text};

const NODE: &str = "urn:xmpp:mds:displayed:0";

fn marker(text: &str) -> String {
    format!("<displayed xmlns='{NODE}'>{text}</displayed>")
}

impl World {
    fn mark(&mut self, id: &str, text: &str) {
        assert_eq!(self.publish(NODE, id, &marker(text), &[]), "");
        self.heard("ann");
    }

    fn rest(&mut self) {
        self.harness.wait(3601);
        self.serve();
    }

    /// Ann's markers, each as `id=text`.
    fn markers(&mut self) -> String {
        let answer = self.pubsub("ann", "get", ANN, &format!("<items node='{NODE}'/>"));
        let items = answer.split("<item id='").skip(1).map(|item| {
            let (id, rest) = item.split_once('\'').expect("an id");
            let text = rest.split(['<', '>']).nth(3).expect("a text");
            format!("{id}={text}")
        });
        items.collect::<Vec<_>>().join(" ")
    }

    fn memory(&self) -> u64 {
        testing::module_summary(&self.harness.router, "pep").used
    }
}

#[test]
fn markers_leave_memory_and_are_read_as_before() {
    let mut world = World::new();
    (0..40).for_each(|it| world.mark(&format!("c{it}"), "1"));
    let discovery = format!("<query xmlns='{}' node='{NODE}'/>", ns::DISCO_ITEMS);
    let one = format!("<items node='{NODE}'><item id='c7'/></items>");
    let read = |world: &mut World| {
        [
            world.markers(),
            world.request("ann", "get", ANN, &discovery),
            world.pubsub("ann", "get", ANN, &one),
            world.pubsub("bob", "get", ANN, &one),
        ]
    };
    let (before, memory) = (read(&mut world), world.memory());
    assert!(before[0].starts_with("c0=1 c1=1 "), "{before:?}");
    world.rest();
    assert_eq!(read(&mut world), before);
    assert!(world.memory() < memory / 10);
    assert_eq!(world.model.rows.len(), 1);
}

#[test]
fn a_new_marker_replaces_the_stored_one_and_rows_stay_few() {
    let mut world = World::new();
    world.mark("a", "0");
    world.mark("b", "0");
    for round in 1..=40 {
        world.rest();
        world.mark("a", &round.to_string());
        assert!(world.model.rows.len() <= 16);
    }
    assert_eq!(world.markers(), "b=0 a=40");
}

#[test]
fn stored_markers_are_retracted_and_purged() {
    let mut world = World::new();
    world.mark("a", "1");
    world.mark("b", "1");
    world.rest();
    world.mark("a", "2");
    world.rest();
    let retract = format!("<retract node='{NODE}'><item id='a'/></retract>");
    assert_eq!(world.pubsub("bob", "set", ANN, &retract), "forbidden");
    assert_eq!(world.pubsub("ann", "set", ANN, &retract), "");
    assert_eq!(world.pubsub("ann", "set", ANN, &retract), "item-not-found");
    assert_eq!(world.markers(), "b=1");
    assert_eq!(world.manage("set", &format!("<purge node='{NODE}'/>")), "");
    assert_eq!((world.markers().as_str(), world.model.rows.len()), ("", 0));
}

#[test]
fn a_publication_waits_for_an_earlier_retraction() {
    let mut world = World::new();
    world.mark("a", "1");
    world.rest();
    let retract = format!(
        "<pubsub xmlns='{PUBSUB}'><retract node='{NODE}'><item id='a'/></retract></pubsub>"
    );
    world.ask("ann", "set", ANN, &retract);
    world.mark("a", "2");
    assert_eq!(world.markers(), "a=2");
}

#[test]
fn other_settings_bring_the_markers_back_to_memory() {
    let mut world = World::new();
    ["a", "b", "c"]
        .into_iter()
        .for_each(|it| world.mark(it, "1"));
    world.rest();
    let configure = format!(
        "<configure node='{NODE}'>{}</configure>",
        form(&[("max_items", "2")])
    );
    assert_eq!(world.manage("set", &configure), "");
    world.rest();
    assert_eq!(
        (world.markers().as_str(), world.model.rows.len()),
        ("b=1 c=1", 0)
    );
}

#[test]
fn more_markers_than_one_page_are_all_read() {
    let mut world = World::new();
    let text = "x".repeat(1900);
    for number in 0..200 {
        world.mark(&format!("c{number}"), &text);
        if number % 40 == 39 {
            world.rest();
        }
    }
    let expected: Vec<_> = (0..200).map(|it| format!("c{it}={text}")).collect();
    assert!(world.markers() == expected.join(" "));
}

#[test]
fn a_failed_store_refuses_reading_but_not_publishing() {
    let mut world = World::new();
    world.mark("a", "1");
    world.rest();
    let id = world.ask(
        "ann",
        "get",
        ANN,
        &format!("<pubsub xmlns='{PUBSUB}'><items node='{NODE}'/></pubsub>"),
    );
    world.harness.fail_lookup();
    assert_eq!(
        world.answer_to("ann", &id).as_deref(),
        Some("resource-constraint")
    );
    let begun = store::journal(&world.harness.router).lookups_begun();
    world.mark("b", "1");
    assert_eq!(store::journal(&world.harness.router).lookups_begun(), begun);
    assert_eq!(world.markers(), "a=1 b=1");
}

#[test]
fn markers_migrate_at_level_6_and_are_erased_with_their_user() {
    let mut world = World::of(Fixture::new().at_level(Level(5)));
    world.mark("a", "1");
    world.rest();
    assert_eq!(world.model.rows.len(), 0);
    world.harness.raise();
    assert_eq!(
        (world.markers().as_str(), world.model.rows.len()),
        ("a=1", 1)
    );
    world
        .harness
        .propose(1, &Command::RemoveUser { name: "ann" });
    world.serve();
    assert_eq!(world.model.rows.len(), 0);
}

#[test]
fn an_export_has_stored_markers_and_an_import_does_not_replace_them() {
    let mut world = World::new();
    world.mark("a", "1");
    world.rest();
    let ann = BareJid::of(ANN).expect("bare");
    let node = PepNode {
        name: NODE.to_owned(),
        items: ["a", "b"].map(|it| (it.to_owned(), marker("old"))).into(),
        ..PepNode::default()
    };
    let import = transfer::Command::Add(ann.to_jid(), Part::Node(node));
    world.harness.propose(1, &import.into());
    world.rest();
    let rows = world.harness.stored_rows(ann, &world.model);
    let parts = transfer::export(&world.harness.router, ann, &rows).expect("a user");
    let expected =
        [("b", "old"), ("a", "1")].map(|(id, text)| (id.to_owned(), Text::Inline(marker(text))));
    assert!(
        parts
            .iter()
            .any(|it| matches!(it, Part::Node(node) if node.items == expected)),
        "{parts:?}"
    );
}

#[test]
fn the_markers_of_a_user_with_much_in_memory_leave_it_too() {
    for level in [Level(5), Level(6)] {
        let mut world = World::of(Fixture::new().at_level(level));
        let text = "x".repeat(2000 - marker("").len());
        (0..130).for_each(|it| world.mark(&format!("c{it}"), &text));
        assert_eq!(world.model.rows.is_empty(), level == Level(6));
        if level == Level(5) {
            world.harness.raise();
        }
        world.mark("c130", &text);
        world.rest();
        assert_eq!(world.model.rows.len(), 1);
        assert!(world.memory() < 2000);
        let expected: Vec<_> = (0..=130).map(|it| format!("c{it}={text}")).collect();
        assert!(world.markers() == expected.join(" "));
    }
}

#[test]
fn markers_return_to_memory_only_within_the_budget() {
    let mut world = World::new();
    world.mark("a", &"x".repeat(1000));
    world.rest();
    let memory = world.memory();
    world.harness.set_module_budget("pep", Some(memory + 500));
    let form = form(&[("max_items", "2")]);
    let answer = world.manage(
        "set",
        &format!("<configure node='{NODE}'>{form}</configure>"),
    );
    assert_eq!(
        (answer.as_str(), world.memory()),
        ("resource-constraint", memory)
    );
    assert!(world.markers().starts_with("a=x"));
}

#[test]
fn a_plain_read_of_stored_markers_is_deferred() {
    let mut world = World::new();
    for (id, text) in [("a", "1"), ("b", "1"), ("a", "2")] {
        world.mark(id, text);
        world.rest();
    }
    let items = format!("<pubsub xmlns='{PUBSUB}'><items node='{NODE}'/></pubsub>");
    world.ask("ann", "get", ANN, &items);
    assert!(world.fixture.harness.defer(&world.model));
    let read = |query: &store::Query| world.model.query(query);
    let replies = world.harness.completed(id(session("ann")), 0, read);
    let reply = String::from_utf8_lossy(&replies.last().expect("a reply").bytes).into_owned();
    let [b, a] = ["1", "2"].map(marker);
    let expected = format!("<item id='b'>{b}</item><item id='a'>{a}</item></items>");
    assert!(reply.contains(&expected), "{reply}");
    assert_eq!(reply.matches("<item ").count(), 2);
}

#[test]
fn a_chunk_that_was_in_a_gap_hides_no_other_markers() {
    let mut world = World::new();
    for id in ["a", "b"] {
        world.mark(id, "1");
        world.rest();
    }
    world.model.rows.pop_first();
    assert_eq!(world.markers(), "b=1");
}

#[test]
fn a_large_marker_behind_a_retraction_needs_memory_for_all_markers() {
    let mut world = World::new();
    world.mark("a", "1");
    world.mark("b", &"x".repeat(1500));
    world.rest();
    let memory = world.memory();
    world.harness.set_module_budget("pep", Some(memory + 500));
    let retract = format!(
        "<pubsub xmlns='{PUBSUB}'><retract node='{NODE}'><item id='a'/></retract></pubsub>"
    );
    world.ask("ann", "set", ANN, &retract);
    let answer = world.publish(NODE, "c", &marker(&"y".repeat(3000)), &[]);
    assert_eq!(
        (answer.as_str(), world.memory()),
        ("resource-constraint", memory)
    );
}

#[test]
fn imported_markers_go_to_the_store_at_once_as_the_dry_run_says() {
    let mut world = World::new();
    let (ann, before) = (BareJid::of(ANN).expect("bare"), world.memory());
    let items = ["a", "b"].map(|it| (it.to_owned(), marker(&"x".repeat(1000))));
    let part = Part::Node(PepNode {
        name: NODE.to_owned(),
        items: items.into(),
        ..PepNode::default()
    });
    let (_, memory, stored) = part.cost(&world.harness.router, ann);
    let import = transfer::Command::Add(ann.to_jid(), part);
    world.harness.propose(1, &import.into());
    assert!(memory < 1000 && stored > 2000, "{memory}, {stored}");
    assert!(world.memory() - before < 1000);
    assert_eq!(world.markers().len(), 2005);
}
