//! Items expire by `pubsub#item_expire`.

use super::*;

const STORY: &[(&str, &str)] = &[("item_expire", "86400"), ("max_items", "max")];

fn configure(world: &mut World, node: &str, seconds: &str) -> String {
    let form = form(&[("item_expire", seconds)]);
    world.manage(
        "set",
        &format!("<configure node='{node}'>{form}</configure>"),
    )
}

#[test]
fn each_item_leaves_the_node_and_the_store_at_its_own_time() {
    let mut world = World::new();
    let large = format!("<p>{}</p>", "x".repeat(5000));
    assert_eq!(world.publish("n", "first", &large, STORY), "");
    assert_eq!(world.publish("other", "kept", "<p/>", &[]), "");
    world.harness.wait(50_000);
    assert_eq!(world.publish("n", "second", "<p/>", STORY), "");
    world.harness.wait(36_000);
    assert!(world.ids("ann", "n").contains("first") && world.model.rows.len() == 1);
    world.harness.wait(400);
    assert_eq!(world.ids("ann", "n"), "second");
    assert!(world.model.rows.is_empty());
    world.harness.wait(50_000);
    assert_eq!(world.ids("ann", "n"), "");
    assert_eq!(world.ids("ann", "other"), "kept");
    assert_eq!(world.harness.router.deadline(), None);
}

#[test]
fn a_new_setting_applies_to_existing_items() {
    let mut world = World::new();
    world.publish("n", "a", "<p/>", &[]);
    assert!(
        world
            .publish("n", "b", "<p/>", &STORY[..1])
            .contains("precondition-not-met")
    );
    assert!(configure(&mut world, "n", "soon").contains("not-acceptable"));
    for (seconds, expected) in [("max", "a"), ("100", "")] {
        assert_eq!(configure(&mut world, "n", "100"), "");
        assert_eq!(configure(&mut world, "n", seconds), "");
        let form = world.manage("get", "<configure node='n'/>");
        let (_, field) = form.split_once("pubsub#item_expire").expect("a field");
        let (field, _) = field.split_once("</field>").expect("its end");
        assert!(
            field.contains(&format!("<value>{seconds}</value>")),
            "{field}"
        );
        world.harness.wait(200);
        assert_eq!(world.ids("ann", "n"), expected);
    }
    let bookmark = "<conference xmlns='urn:xmpp:bookmarks:1'/>";
    let refusal = world.publish("urn:xmpp:bookmarks:1", "r@a.test", bookmark, STORY);
    assert!(refusal.contains("precondition-not-met"), "{refusal}");
}

#[test]
fn below_level_6_the_setting_is_ignored() {
    let mut world = World::of(Fixture::new().at_level(Level(5)));
    world.publish("n", "a", "<p/>", &[]);
    assert_eq!(configure(&mut world, "n", "1"), "");
    assert!(
        !world
            .manage("get", "<configure node='n'/>")
            .contains("item_expire")
    );
}

#[test]
fn items_stay_for_a_day_after_a_jump_of_the_clock() {
    let mut world = World::new();
    world.harness.set_clocks(1, true);
    world.publish("n", "a", "<p/>", STORY);

    world.harness.set_clocks(9000, true);
    for (hours, expected) in [(23, "a"), (1, "")] {
        world.harness.run_hours(hours);
        assert_eq!(world.ids("ann", "n"), expected);
    }
}
