//! Capabilities, events and last items.

use super::*;

const NONE: [&str; 0] = [];

#[test]
fn xep_0163_4_3_events_go_to_the_owner_and_to_contacts_that_ask_for_them() {
    let mut world = World::new();
    world.befriend("bob");
    world.befriend("cat");
    for (user, node) in [("ann", "n"), ("bob", "n"), ("cat", "other"), ("dan", "n")] {
        world.log_in(user, &[node]);
    }
    world.publish("n", "i", &payload("l", 5000), OPEN);
    let got = world.got("bob");
    assert!(content(got.last().expect("an event")).contains(&payload("l", 5000)));
    world.pubsub(
        "ann",
        "set",
        ANN,
        "<retract node='n'><item id='i'/></retract>",
    );
    world.manage("set", "<purge node='n'/>");
    world.manage("set", "<delete node='n'/>");
    world.publish("n", "private", "<p/>", &[("access_model", "whitelist")]);
    assert_eq!(
        world.events("ann"),
        [
            "ann n +i",
            "ann n -i",
            "ann n purge",
            "ann n delete",
            "ann n +private"
        ]
    );
    assert_eq!(
        world.events("bob"),
        ["ann n -i", "ann n purge", "ann n delete"]
    );
    assert_eq!([world.events("cat"), world.events("dan")], [NONE; 2]);
}

#[test]
fn xep_0163_4_3_4_the_last_item_comes_once_for_each_log_in_new_interest_and_new_contact() {
    let mut world = World::new();
    world.befriend("bob");
    world.publish("small", "s", "<p/>", &[]);
    world.publish("large", "l", &payload("l", 5000), &[]);
    world.publish(
        "quiet",
        "q",
        "<p/>",
        &[("send_last_published_item", "never")],
    );
    world.log_in("bob", &["small", "quiet"]);
    let got = world.got("bob");
    assert!(got.iter().any(|it| it.has_child("delay", ns::DELAY)));
    assert_eq!(
        got.iter().filter_map(event).collect::<Vec<_>>(),
        ["ann small +s"]
    );
    world.log_in("bob", &["small", "quiet"]);
    world.say("bob", "presence", "><show>away</show>");
    assert_eq!(world.events("bob"), NONE);
    world.log_in("bob", &["small", "large"]);
    assert_eq!(world.events("bob"), ["ann large +l"]);

    world.say("bob", "presence", "type='unavailable'>");
    world.publish("small", "t", "<p/>", &[]);
    assert_eq!(world.events("bob"), NONE);
    world.log_in("bob", &["small", "large"]);
    assert_eq!(world.events("bob"), ["ann small +t", "ann large +l"]);

    world.log_in("cat", &["small"]);
    assert_eq!(world.events("cat"), NONE);
    world.befriend("cat");
    assert_eq!(world.events("cat"), ["ann small +t"]);
}

#[test]
fn a_stranger_with_a_subscription_gets_events_and_what_it_has_missed() {
    let mut world = World::new();
    world.publish("n", "1", "<p/>", OPEN);
    let answer = world.pubsub(
        "dan",
        "set",
        ANN,
        "<subscribe node='n' jid='dan@example.test'/>",
    );
    assert!(answer.contains("subscription='subscribed'"));
    world.publish("n", "2", "<p/>", &[]);
    assert_eq!(world.events("dan"), ["ann n +1"]);
    world.say("dan", "presence", ">");
    world.publish("n", "3", "<p/>", &[]);
    assert_eq!(world.events("dan"), ["ann n +2", "ann n +3"]);
    assert_eq!(
        world.pubsub(
            "dan",
            "set",
            ANN,
            "<unsubscribe node='n' jid='dan@example.test'/>"
        ),
        ""
    );
    world.publish("n", "4", "<p/>", &[]);
    assert_eq!(world.events("dan"), NONE);
}

#[test]
fn xep_0115_5_4_only_an_answer_with_the_right_hash_serves_other_clients() {
    let mut world = World::new();
    world.publish("n", "i", "<p/>", &[]);
    world.publish("m", "i", "<p/>", &[]);
    for user in ["bob", "cat", "dan"] {
        world.befriend(user);
    }
    world.forget();
    assert!(announce(&mut world, "bob", &hash_of(&["n"]), &["m"]));
    assert!(world.log_in("cat", &["n"]));
    assert!(!world.log_in("dan", &["n"]));
    assert_eq!(
        ["bob", "cat", "dan"].map(|it| world.events(it)),
        [["ann m +i"], ["ann n +i"], ["ann n +i"]]
    );
}

#[test]
fn xep_0115_5_1_languages_and_forms_are_part_of_the_hash() {
    let mut world = World::new();
    let text = "client/pc/de/B<client/pc/en/A<a<b<urn:f<os<x<v<1<2<";
    let hash = BASE64_STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, text.as_bytes()));
    world.say(
        "ann",
        "presence",
        &format!(
            "><c xmlns='{}' hash='sha-1' node='urn:app' ver='{hash}'/>",
            ns::CAPABILITIES
        ),
    );
    let answer = "<identity xml:lang='en' category='client' name='A' type='pc'/><identity xml:lang='de' category='client' name='B' type='pc'/>\
        <feature var='b'/><feature var='a'/><x xmlns='jabber:x:data' type='result'><field var='v'><value>2</value><value>1</value></field>\
        <field var='FORM_TYPE' type='hidden'><value>urn:f</value></field><field var='os'><value>x</value></field></x>";
    world.say(
        "ann",
        "iq",
        &format!(
            "to='{DOMAIN}' id='caps sha-1 {hash}' type='result'><query xmlns='{}'>{answer}</query>",
            ns::DISCO_INFO
        ),
    );
    assert!(!announce(&mut world, "bob", &hash, &[]));
}

#[test]
fn the_table_of_capabilities_is_bounded_and_keeps_those_in_use() {
    let mut world = World::new();
    world.befriend("bob");
    world.log_in("bob", &["n"]);
    let used_after = |world: &mut World, numbers: std::ops::Range<u32>| {
        for number in numbers {
            assert!(world.log_in("dan", &[&number.to_string()]));
        }
        world
            .harness
            .router
            .budgets()
            .into_iter()
            .find(|it| it.0 == "caps")
            .expect("a budget")
            .1
            .used
    };
    assert_eq!(
        used_after(&mut world, 1000..2100),
        used_after(&mut world, 3000..3100)
    );
    world.publish("n", "i", "<p/>", &[]);
    assert_eq!(world.events("bob"), ["ann n +i"]);
}

#[test]
fn events_push_nobody_out_of_a_room() {
    let mut fixture = Fixture::with_limits(Limits {
        queue_stanzas: 20,
        ..Limits::default()
    });
    fixture.enter("bob");
    fixture.configure("bob", &[]);
    let mut world = World::of(fixture);
    world.befriend("bob");
    world.log_in("bob", &["n"]);
    for _ in 0..50 {
        world.heard("ann");
        world.publish("n", "i", "<p/>", &[]);
    }
    world.chat("bob", "here");
    assert_eq!(
        world.heard("bob").last().map(String::as_str),
        Some("bob: here")
    );
}
