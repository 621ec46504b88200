//! `notify_config`, `notify_sub` and `itemreply` in a user's nodes, and the pages that Movim turns.

use super::*;
use crate::remote::REMOTE;
use crate::rooms::ROOM;

const MOVIM: &[(&str, &str)] = &[
    ("access_model", "open"),
    ("max_items", "max"),
    ("itemreply", "publisher"),
    ("notify_sub", "true"),
];
const STAMP: &str = "publisher='ann@example.test'";

impl World {
    fn set(&mut self, settings: &[(&str, &str)]) -> String {
        let action = format!("<configure node='n'>{}</configure>", form(settings));
        self.manage("set", &action)
    }

    /// The contents of a user's new events.
    pub(super) fn told(&mut self, user: &str) -> String {
        let all = self.got(user);
        let events = all.iter().flat_map(RoutedStanza::children);
        let events = events.filter(|it| it.name == "event");
        let contents = events.flat_map(|it| it.children());
        contents.map(|it| it.whole).collect()
    }

    fn subscribe_bob(&mut self, verb: &str) {
        let action = format!("<{verb} node='n' jid='{}'/>", full("bob"));
        self.pubsub("bob", "set", ANN, &action);
    }
}

#[test]
fn xep_0060_7_1_2_3_items_name_their_publisher_but_not_through_a_room() {
    let mut world = World::of(Fixture::with_room(&["ann", "bob"]));
    world.harness.federate();
    world.publish("plain", "1", "<p/>", OPEN);
    assert!(
        !world
            .pubsub("bob", "get", ANN, "<items node='plain'/>")
            .contains("publisher")
    );

    assert_eq!(world.publish("n", "1", "<p/>", MOVIM), "");
    world.subscribe_bob("subscribe");
    assert!(world.told("bob").contains(STAMP), "the last item");
    assert_eq!(world.publish("n", "2", "<p/>", MOVIM), "");
    assert!(world.told("bob").contains(STAMP), "the event");
    assert!(
        world
            .pubsub("bob", "get", ANN, "<items node='n'/>")
            .contains(STAMP)
    );

    let node = "urn:xmpp:avatar:metadata";
    world.publish(
        node,
        "a",
        "<metadata xmlns='urn:xmpp:avatar:metadata'/>",
        MOVIM,
    );
    let answer = world.pubsub(
        "bob",
        "get",
        &format!("{ROOM}/ann"),
        &format!("<items node='{node}'/>"),
    );
    assert!(ids(&answer) == "a" && !answer.contains(ANN), "{answer}");

    // A room at another server relays this for one of its occupants.
    let request = format!("<pubsub xmlns='{PUBSUB}'><items node='n'/></pubsub>");
    let relayed =
        format!("<iq from='den@{REMOTE}/eve' to='{ANN}' type='get' id='r'>{request}</iq>");
    world.harness.receive(&[&relayed]);
    let route = world.harness.route(DOMAIN, REMOTE).expect("a route");
    let answer: String = route.queue.after(0).map(text).collect();
    assert!(
        ids(&answer) == "1 2" && !answer.contains("publisher"),
        "{answer}"
    );
}

#[test]
fn only_the_owner_learns_who_subscribes_and_only_on_request() {
    let mut world = World::new();
    world.publish(
        "n",
        "1",
        "<p/>",
        &[
            ("access_model", "open"),
            ("send_last_published_item", "never"),
        ],
    );
    world.befriend("cat");
    world.log_in("cat", &["n"]);
    world.say("ann", "presence", ">");

    for is_on in [false, true] {
        world.set(&[("notify_sub", &is_on.to_string())]);
        for (verb, state) in [("subscribe", "subscribed"), ("unsubscribe", "none")] {
            world.subscribe_bob(verb);
            let event = format!(
                "<subscription node='n' jid='{}' subscription='{state}'/>",
                full("bob")
            );
            assert_eq!(world.told("ann"), if is_on { event.as_str() } else { "" });
            assert_eq!(world.told("cat"), "");
        }
    }
}

#[test]
fn xep_0060_8_2_5_3_readers_learn_of_new_settings_but_not_who_may_read() {
    let mut world = World::new();
    world.publish("n", "1", "<p/>", OPEN);
    world.subscribe_bob("subscribe");
    world.told("bob");

    world.set(&[("title", "Quiet")]);
    assert_eq!(world.told("bob"), "");

    let settings = [
        ("notify_config", "1"),
        ("title", "News"),
        ("roster_groups_allowed", "Secret"),
    ];
    world.set(&settings);
    let event = world.told("bob");
    assert!(event.starts_with("<configuration node='n'><x "), "{event}");
    assert!(
        event.contains("News") && !event.contains("Secret"),
        "{event}"
    );

    world.set(&settings);
    assert_eq!(world.told("bob"), "", "nothing has changed");
    world.set(&[("deliver_payloads", "0")]);
    assert_eq!(
        world.told("bob"),
        "<configuration node='n'></configuration>"
    );
    world.set(&[("access_model", "whitelist")]);
    assert_eq!(world.told("bob"), "", "he may no longer read");
}

#[test]
fn a_form_that_level_8_accepts_stays_accepted() {
    for level in [Level(8), Level::NODE_DISCLOSURES] {
        let mut world = World::of(Fixture::new().at_level(level));
        assert_eq!(
            world.publish("n", "1", "<p/>", &[("notify_config", "0")]),
            ""
        );
        for field in [
            ("notify_config", "yes"),
            ("notify_sub", "2"),
            ("itemreply", "room"),
            ("itemreply", ""),
        ] {
            assert_eq!(world.set(&[field]), "", "{field:?}");
        }

        let is_new = level == Level::NODE_DISCLOSURES;
        assert_eq!(world.publish("m", "1", "<p/>", MOVIM).is_empty(), is_new);
        let shown = world.manage("get", "<configure node='n'/>");
        assert_eq!(shown.contains("pubsub#itemreply"), is_new);
    }
}

#[test]
fn pages_turn_from_max_items_by_either_end_of_the_result_set() {
    let mut world = World::new();
    for id in ["a", "b", "c", "d", "e", "f", "g"] {
        world.publish("n", id, "<p/>", MOVIM);
    }
    let mut ask = |action: &str| world.pubsub("bob", "get", ANN, action);
    let turn = |page: &str, direction: &str, end: &str| {
        let (before, _) = page.split_once(&format!("</{end}>")).expect("a result set");
        let uid = before.rsplit('>').next().expect("a UID");
        let set = format!("<{direction}>{uid}</{direction}><max>3</max>");
        format!(
            "<set xmlns='{}'>{set}</set><items node='n'/>",
            ns::RESULT_SET
        )
    };

    let newest = ask("<items node='n' max_items='3'/>");
    assert_eq!(ids(&newest), "e f g");
    assert!(newest.contains("<first index='4'>e</first>") && newest.contains("<count>7</count>"));
    assert!(ask("<items node='n' max_items='12'/>").contains("<count>7</count>"));

    // XEP-0059 names the nearer end of the page, and Movim the other one.
    for (older, newer) in [("first", "last"), ("last", "first")] {
        let second = ask(&turn(&newest, "before", older));
        assert_eq!(ids(&second), "b c d", "{older}");
        assert_eq!(ids(&ask(&turn(&second, "before", older))), "a", "{older}");
        assert_eq!(
            ids(&ask(&turn(&second, "after", newer))),
            "e f g",
            "{newer}"
        );
    }
    assert_eq!(ids(&ask(&turn(&newest, "after", "last"))), "");
    assert_eq!(
        ask(&turn("<last>last-1-2</last>", "before", "last")),
        "item-not-found"
    );
}
