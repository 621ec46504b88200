//! `notify_config`, `notify_sub` and `itemreply` in the nodes of the service.

use super::*;

const BOB: &str = "bob@example.test";

#[test]
fn xep_0060_7_1_2_3_itemreply_chooses_the_publisher_in_every_form_of_retrieval() {
    for (reply, expected) in [
        ("publisher", Some("cat")),
        ("owner", Some("ann")),
        ("none", None),
    ] {
        let mut world = World::with_node(&[("publish_model", "open"), ("itemreply", reply)]);
        world.follow("bob", &full("bob"));
        assert_eq!(world.put("cat", "1"), "");
        let event = world.told("bob");
        world.follow("dan", &full("dan"));
        let last = world.told("dan");
        let answer = world.pubsub("bob", "get", SERVICE, "<items node='n' max_items='1'/>");
        assert!(answer.contains("<count>1</count>"), "{answer}");

        let stamp = expected.map(|it| format!(" publisher='{}'", bare(it)));
        let item = format!("<item id='1'{}>", stamp.unwrap_or_default());
        for text in [event, last, answer] {
            assert!(text.contains(&item), "{reply}: {text}");
        }
        assert_eq!(
            world.act("cat", "<retract node='n'><item id='1'/></retract>"),
            ""
        );
    }
}

#[test]
fn only_owners_learn_who_subscribes() {
    let mut world = World::with_node(&[]);
    for user in ["ann", "cat", "dan"] {
        world.say(user, "presence", ">");
    }
    world.grant(&bare("cat"), "publisher");
    world.follow("cat", &bare("cat"));
    assert_eq!(world.told("ann"), "");

    world.grant(&bare("dan"), "owner");
    world.reconfigure(&[("notify_sub", "1")]);
    for (verb, state) in [("subscribe", "subscribed"), ("unsubscribe", "none")] {
        assert_eq!(
            world.act("bob", &format!("<{verb} node='n' jid='{BOB}'/>")),
            ""
        );
        let event = format!("<subscription node='n' jid='{BOB}' subscription='{state}'/>");
        assert_eq!(
            ["ann", "dan", "cat"].map(|it| world.told(it)),
            [event.as_str(), &event, ""]
        );
    }

    let block = format!("<block xmlns='urn:xmpp:blocking'><item jid='{BOB}'/></block>");
    world.ask("ann", "set", ANN, &block);
    world.follow("bob", BOB);
    assert_eq!(
        ["ann", "dan"].map(|it| world.told(it).is_empty()),
        [true, false]
    );
}

#[test]
fn xep_0060_8_2_5_3_subscribers_learn_of_the_settings_that_discovery_shows() {
    let mut world = World::with_node(&[("notify_config", "1")]);
    world.follow("bob", &full("bob"));
    let rename = Action::Set {
        fields: vec![("pubsub#title".to_owned(), "News".to_owned())],
        affiliations: Vec::new(),
        subscriptions: Vec::new(),
    };

    assert_eq!(world.order("example.test", rename.clone()), "");
    let event = world.told("bob");
    assert!(event.starts_with("<configuration node='n'><x "), "{event}");
    assert!(
        event.contains("News") && !event.contains("notify_"),
        "{event}"
    );

    world.order("example.test", rename);
    assert_eq!(world.told("bob"), "", "nothing has changed");
    world.reconfigure(&[("access_model", "whitelist"), ("title", "Secret")]);
    assert!(
        !world.told("bob").contains("<configuration"),
        "he may no longer read"
    );
}
