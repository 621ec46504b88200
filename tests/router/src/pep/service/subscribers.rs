//! Subscriptions, affiliations, events and discovery.

use xmpp_core::modules::federation::{self, Change};
use xmpp_core::modules::pubsub::cost;
use xmpp_core::modules::pubsub::events::{Counters, counters};
use xmpp_core::modules::{archive, erasure};

use super::*;
use crate::any_domain::Clients;
use crate::remote::REMOTE;

const BOB: &str = "bob@example.test";
const EVE: &str = "eve@remote.test";
const BOT: &str = "bot@a.example.test";
const NORMAL: &[(&str, &str)] = &[("notification_type", "normal")];
const CLOSED: &[(&str, &str)] = &[("access_model", "whitelist")];
const TOO_MANY: &str = "resource-constraint too-many-subscriptions";

impl World {
    /// Bob is available, a member, and subscribed.
    fn followed(settings: &[(&str, &str)]) -> Self {
        let mut world = Self::with_node(settings);
        world.say("bob", "presence", ">");
        assert_eq!(world.grant(BOB, "member"), "");
        assert_eq!(world.follow("bob", BOB), "");
        world
    }

    /// The ids of the items in a user's new events, and the states of its changed subscriptions.
    fn notified(&mut self, user: &str) -> String {
        let said = |stanza: &RoutedStanza| {
            let event = stanza.children().find(|it| it.name == "event")?;
            let what = event.children().next()?;
            let state = what.value("subscription").map(String::from);
            Some(state.unwrap_or_else(|| ids(what.whole)))
        };
        let all: Vec<String> = self.got(user).iter().filter_map(said).collect();
        all.join(" ")
    }

    fn counted(&self) -> Counters {
        counters(&self.harness.router)
    }

    fn followers(&self) -> Vec<&str> {
        let node = pubsub::node(&self.harness.router, NODE).expect("the node");
        node.subscribers().collect()
    }

    fn enrol(&mut self, jids: &[impl AsRef<str>]) -> String {
        let entry = |jid| format!("<subscription jid='{jid}' subscription='subscribed'/>");
        let all: Vec<String> = jids.iter().map(|it| entry(it.as_ref())).collect();
        let action = format!("<subscriptions node='n'>{}</subscriptions>", all.concat());
        self.as_owner("ann", "set", &action)
    }

    fn blocklist(&mut self, verb: &str, jid: &str) {
        let request = format!("<{verb} xmlns='urn:xmpp:blocking'><item jid='{jid}'/></{verb}>");
        self.ask("bob", "set", BOB, &request);
    }

    fn open_service(&mut self, is_open: bool) {
        let change = Change::Service(SERVICE.to_owned(), is_open);
        self.harness.change_federation(vec![change]);
    }

    fn follow_remotely(&mut self, jid: &str) {
        let action = format!("<subscribe node='n' jid='{jid}'/>");
        self.harness.receive(&[&set_by(jid, &action)]);
    }

    fn shorten_queues(&mut self, stanzas: u32) {
        self.forget();
        let change = LimitChange {
            queue_stanzas: Some(stanzas),
            ..LimitChange::default()
        };
        self.harness
            .propose(1, &Command::SetLimits(Box::new(change)));
    }
}

fn set_by(from: &str, action: &str) -> String {
    let payload = wrapped(action);
    format!("<iq from='{from}' to='{SERVICE}' type='set' id='r'>{payload}</iq>")
}

#[test]
fn clients_share_one_text_and_get_it_once() {
    let mut world = World::followed(&[]);
    for (user, jid) in [
        ("bob", full("bob")),
        ("cat", full("cat")),
        ("dan", bare("dan")),
    ] {
        assert_eq!(world.follow(user, &jid), "");
    }
    world.forget();
    world.put("ann", "a");

    let (of_bob, of_cat) = (world.got("bob"), world.got("cat"));
    assert_eq!((of_bob.len(), of_cat.len()), (1, 1));
    assert_eq!(of_bob[0].bytes.as_ptr(), of_cat[0].bytes.as_ptr());
    assert_eq!((world.counted().queued, world.counted().offline), (2, 1));
}

#[test]
fn normal_events_outlast_a_session_and_wait_in_the_store() {
    for jid in [bare("bob"), full("bob")] {
        let mut world = World::with_node(NORMAL);
        world.say("bob", "presence", ">");
        world.follow("bob", &jid);
        world.put("ann", "a");

        let stream = world.streams[1];
        world.harness.detach(2, session("bob"), stream, true);
        world.put("ann", "b");
        world.harness.wait(3600);
        world.put("ann", "c");

        renames::log_in(&mut world, "bob");
        world.say("bob", "presence", ">");
        assert_eq!(world.notified("bob"), "a b c", "{jid}");
    }
}

#[test]
fn each_event_is_delivered_or_counted_and_chat_still_finds_space() {
    for (settings, jid) in [(&[][..], full("bob")), (NORMAL, bare("bob"))] {
        let mut world = World::with_node(settings);
        world.follow("bob", &jid);
        world.shorten_queues(20);
        for number in 0..30 {
            assert_eq!(world.put("ann", &number.to_string()), "");
            world.heard("ann");
        }

        world.say(
            "cat",
            "message",
            &format!("to='{jid}' type='chat'><body>b</body>"),
        );
        assert!(world.got("cat").is_empty());

        world.say("bob", "presence", ">");
        let received = world.notified("bob").split(' ').count() as u64;
        let counted = world.counted();
        assert!(received < 30);
        assert_eq!(
            (counted.queued, counted.queue_full),
            (received, 30 - received)
        );

        let node = pubsub::node(&world.harness.router, NODE).expect("the node");
        assert_eq!(
            node.dropped().next(),
            (settings == NORMAL).then_some((BOB, 30 - received))
        );
    }
}

#[test]
fn several_subscriptions_bring_a_client_one_normal_event() {
    let own = full("bob");
    let jids = [BOB, &own, "bob@example.test/0", "bob@example.test/zz"];
    for choice in 1..16 {
        let mut world = World::with_node(NORMAL);
        world.say("bob", "presence", ">");
        for at in (0..jids.len()).filter(|at| choice >> at & 1 == 1) {
            world.follow("bob", jids[at]);
        }
        world.put("ann", "a");

        let stream = world.streams[1];
        world.harness.detach(2, session("bob"), stream, true);
        world.put("ann", "b");
        renames::log_in(&mut world, "bob");
        world.say("bob", "presence", ">");
        assert_eq!(world.notified("bob"), "a b", "{choice:04b}");
    }
}

#[test]
fn a_normal_event_that_cannot_wait_is_refused_with_its_item() {
    let quota = archive::Settings {
        is_on: true,
        days: None,
        daily_bytes: Some(200_000),
    };
    let queues = LimitChange {
        state_bytes: Some(200_000),
        ..LimitChange::default()
    };

    for limit in [
        archive::Command::Set(quota).into(),
        Command::SetLimits(Box::new(queues)),
    ] {
        let mut world = World::with_node(NORMAL);
        world.follow("bob", BOB);
        world.harness.set_module_budget("store", Some(64 << 20));
        world.harness.propose(1, &limit);

        let large = publication("a", &payload("x", 160_000));
        assert_eq!(world.act("ann", &large), "resource-constraint");
        assert_eq!(world.listed("ann"), "");
        world.reconfigure(&[("notification_type", "headline")]);
        assert_eq!(world.act("ann", &large), "");
    }
}

#[test]
fn each_available_device_gets_a_normal_event_once() {
    let mut world = World::followed(NORMAL);
    let bind = Command::BindResource {
        session: id(50),
        username: "bob",
        generation: world
            .harness
            .router
            .user("bob")
            .expect("a user")
            .generation(),
        resource: "tablet",
        on_conflict: OnConflict::Refuse,
        max: 9,
    };
    let stream = world.harness.propose(2, &bind);
    world.harness.send(
        2,
        50,
        stream,
        &[&format!("<presence from='{BOB}/tablet'/>")],
    );

    world.put("ann", "a");
    world.ask("bob", "set", BOB, "<enable xmlns='urn:xmpp:carbons:2'/>");
    world.put("ann", "b");
    world.follow("bob", &full("bob"));
    world.put("ann", "c");

    // The second subscription brings the last item.
    assert_eq!(ids(&world.harness.queue(50).concat()), "a b c");
    assert_eq!(
        ids(&world.harness.queue(session("bob")).concat()),
        "a b b c"
    );
}

#[test]
fn a_last_item_that_the_store_cannot_give_is_counted() {
    let mut world = World::with_node(&[]);
    world.act("ann", &publication("a", &payload("x", 5000)));
    world.ask(
        "bob",
        "set",
        SERVICE,
        &wrapped(&format!("<subscribe node='n' jid='{BOB}'/>")),
    );
    world.harness.fail_lookup();
    assert!(world.counted().dropped().contains(&("last_item", 1)));
}

#[test]
fn the_dropped_events_of_pep_are_counted() {
    let mut world = World::new();
    world.publish("n", "a", "<p/>", OPEN);
    world.pubsub(
        "bob",
        "set",
        ANN,
        &format!("<subscribe node='n' jid='{}'/>", full("bob")),
    );
    world.shorten_queues(4);

    for _ in 0..10 {
        world.publish("n", "a", "<p/>", OPEN);
        world.heard("ann");
    }
    assert_eq!(
        (world.events("bob").len(), world.counted().queue_full),
        (4, 6)
    );
}

#[test]
fn nodes_rest_with_a_suspended_domain_and_end_with_a_removed_one() {
    const AT: &str = "pubsub.t.test";
    let domain = |exists: bool| Command::PutDomain {
        name: "t.test",
        settings: exists.then(|| Domain { sealed: vec![1] }),
        ends_anonymous: true,
    };
    let target = || erasure::Target::Domain("t.test".to_owned());

    let mut world = World::with_node(&[]);
    world.harness.propose(1, &domain(true));
    world.harness.propose(1, &switch(true, &[BOT]));
    for action in ["<create node='n'/>".to_owned(), publication("a", "<p/>")] {
        let stream = world.bridge;
        world
            .harness
            .send(1, 99, stream, &[&set_by(BOT, &action).replace(SERVICE, AT)]);
    }

    for (command, expected) in [
        (
            erasure::Command::Schedule(target(), 1 << 40).into(),
            "service-unavailable",
        ),
        (erasure::Command::Cancel(target()).into(), "a"),
        (domain(false), "remote-server-not-found"),
        (domain(true), "item-not-found"),
    ] {
        world.harness.propose(1, &command);
        assert_eq!(
            ids(&world.pubsub("ann", "get", AT, "<items node='n'/>")),
            expected
        );
    }
    assert!(world.model.rows.is_empty());
}

#[test]
fn a_slow_subscriber_slows_publishers_until_its_queue_is_full() {
    let mut world = World::followed(&[]);
    world.follow("cat", &full("cat"));
    world.shorten_queues(4);
    let audience =
        |action: &str| cost::audience(&world.harness.router, &stanza(&set_by(ANN, action)));
    assert_eq!(audience(&publication("a", "<p/>")), Some((NODE.key(), 2)));
    assert_eq!(audience("<subscribe node='n'/>"), None);

    let is_publication =
        |action: &str| cost::is_publication(&world.harness.router, &stanza(&set_by(ANN, action)));
    assert!(is_publication("<publish node='n'/>"));
    assert!(!is_publication("<subscriptions/><publish node='n'/>"));

    for expected in [0.25, 0.5, 0.75, 0.0] {
        world.put("ann", "a");
        world.heard("ann");
        let backlog = cost::backlog(&world.harness.router, &NODE.key(), SessionId::NONE);
        assert!((backlog - expected).abs() < 0.01, "{backlog}");
    }
}

#[test]
fn a_subscription_ends_with_access_and_its_holder_is_told() {
    for (settings, affiliation) in [(CLOSED, "none"), (OPEN, "outcast"), (OPEN, "none")] {
        let mut world = World::followed(settings);
        world.put("ann", "a");
        assert_eq!(world.grant(BOB, affiliation), "");
        if (settings, affiliation) == (OPEN, "none") {
            assert_eq!(world.followers(), [BOB]);
            world.reconfigure(CLOSED);
        }

        world.put("ann", "b");
        assert_eq!(world.notified("bob"), "a none");
        assert!(world.followers().is_empty());
        assert_ne!(world.follow("bob", BOB), "");
    }
}

#[test]
fn an_owner_subscribes_only_those_whom_it_can_write_to() {
    let mut world = World::with_node(&[]);
    world.blocklist("block", ANN);
    world.grant(&bare("dan"), "outcast");
    for jid in [BOB, NOBODY, EVE, DOMAIN, SERVICE, rooms::ROOM, &bare("dan")] {
        assert_eq!(world.enrol(&[BOT, jid]), "not-acceptable", "{jid}");
    }
    assert!(world.followers().is_empty());

    assert_eq!(world.enrol(&[full("cat")]), "");
    assert_eq!(world.notified("cat"), "subscribed");
    assert_eq!(world.follow("cat", BOB), "bad-request invalid-jid");
    assert_eq!(world.grant(ANN, "member"), "not-acceptable");
}

#[test]
fn limits_have_errors() {
    let mut world = World::followed(NORMAL);
    for number in 0..20 {
        assert_eq!(world.follow("bob", &format!("{BOB}/{number}")), "");
    }
    assert_eq!((world.followers().len(), world.followers()[0]), (16, BOB));
    assert_eq!(world.enrol(&[full("bob")]), TOO_MANY);

    world.harness.federate();
    world.open_service(true);
    for domain in ["x.test", "sub.x.test", "y.test", "z.test"] {
        let subscribe = |number| {
            let jid = format!("{number}@{domain}");
            set_by(&jid, &format!("<subscribe node='n' jid='{jid}'/>"))
        };
        let requests: Vec<String> = (0..260).map(subscribe).collect();
        world
            .harness
            .receive(&requests.iter().map(String::as_str).collect::<Vec<_>>());
    }
    let at = |domain| {
        world
            .followers()
            .iter()
            .filter(|it| it.ends_with(domain))
            .count()
    };
    assert_eq!(["x.test", "y.test", "z.test"].map(at), [250, 250, 0]);

    let bots: Vec<String> = (0..484).map(|it| format!("{it}{BOT}")).collect();
    assert_eq!(world.enrol(&bots), "");
    assert_eq!(world.follow("cat", &bare("cat")), TOO_MANY);
    let large = publication("a", &payload("x", 20_000));
    assert_eq!(world.act("ann", &large), "not-acceptable payload-too-big");
}

#[test]
fn policies_stop_events_until_they_are_reverted() {
    for settings in [OPEN, NORMAL] {
        let mut world = World::followed(settings);
        world.harness.federate();
        world.follow_remotely(EVE);
        assert_eq!(world.followers(), [BOB]);
        world.open_service(true);
        world.follow_remotely(EVE);

        world.open_service(false);
        world.blocklist("block", SERVICE);
        world.put("ann", "a");
        world.open_service(true);
        world.blocklist("unblock", SERVICE);
        world
            .harness
            .propose(1, &reach::closing(DOMAIN, false, &[]));
        world.put("ann", "b");
        for command in [
            reach::opening(DOMAIN),
            switch(false, &[]),
            switch(true, &[]),
        ] {
            world.harness.propose(1, &command);
        }
        world.put("ann", "c");

        assert_eq!(
            ids(&world.harness.take_routed(SERVICE, REMOTE).concat()),
            "c"
        );
        assert_eq!(world.notified("bob"), "b c");
        let error = format!("<message from='{EVE}' to='{SERVICE}' type='error'><error/></message>");
        world.harness.receive(&[&error]);
        assert_eq!((world.counted().policy, world.counted().bounced), (3, 1));
    }
}

#[test]
fn a_room_service_that_takes_the_address_starts_closed() {
    let mut world = World::with_node(&[]);
    world.harness.federate();
    world.open_service(true);
    for command in [switch(false, &[]), rooms::serve(""), rooms::serve(SERVICE)] {
        world.harness.propose(1, &command);
    }

    assert!(world.harness.router.is_service(SERVICE));
    assert!(
        federation::settings(&world.harness.router)
            .services
            .is_empty()
    );
}

#[test]
fn rights_follow_a_renamed_user_and_end_with_a_removed_user_or_bridge() {
    let mut world = World::followed(CLOSED);
    world.grant(BOT, "member");
    world.enrol(&[BOT]);
    world.put("ann", "a");
    assert_eq!(ids(&world.harness.queue(99).concat()), "a");

    renames::rename(&mut world, "bob", "rob");
    assert_eq!(world.followers(), [BOT, "rob@example.test"]);

    renames::remove(&mut world, "rob");
    let domain = "a.example.test";
    world.harness.propose(1, &Command::RemoveBridge { domain });
    let node = pubsub::node(&world.harness.router, NODE).expect("the node");
    assert_eq!((node.subscriber_count(), node.affiliation_count()), (0, 1));
}

#[test]
fn the_subscription_of_a_guest_ends_with_its_session() {
    let mut clients = Clients::new(&["guests.test"]);
    clients.harness.start_store();
    clients.harness.propose(1, &switch(true, &[]));
    clients.connect("ann", false);
    clients.connect("g@guests.test", true);
    for (name, action) in [
        ("ann", "<create node='n'/>"),
        ("g", "<subscribe node='n' jid='g@guests.test'/>"),
    ] {
        clients.say(
            name,
            "iq",
            &format!("to='{SERVICE}' type='set' id='r'>{}", wrapped(action)),
        );
    }
    let count =
        |it: &Clients| pubsub::node(&it.harness.router, NODE).map(pubsub::Node::subscriber_count);
    assert_eq!(count(&clients), Some(1));

    let stream = clients.all["g"].1;
    clients.harness.detach(2, 2, stream, true);
    assert_eq!(count(&clients), Some(0));
}

#[test]
fn the_last_item_follows_a_new_subscription_or_an_initial_presence() {
    for (value, expected) in [
        ("never", ""),
        ("on_sub", "a"),
        ("on_sub_and_presence", "a a"),
    ] {
        let mut world = World::with_node(&[("send_last_published_item", value)]);
        world.put("ann", "a");
        for _ in 0..2 {
            world.follow("bob", BOB);
            world.say("bob", "presence", ">");
        }
        assert_eq!(world.notified("bob"), expected);
    }
}

#[test]
fn only_readers_discover_a_node_and_long_lists_have_pages() {
    let mut world = World::followed(&[CLOSED[0], ("title", "Plans")]);
    world.put("ann", "first");
    for (namespace, node, secret) in [
        (ns::DISCO_ITEMS, "", "Plans"),
        (ns::DISCO_INFO, "n", ANN),
        (ns::DISCO_ITEMS, "n", "first"),
    ] {
        let query = format!("<query xmlns='{namespace}' node='{node}'/>");
        let knows = |user| world.request(user, "get", SERVICE, &query).contains(secret);
        assert_eq!(["bob", "cat"].map(knows), [true, false], "{query}");
    }
    for list in ["<subscriptions/>", "<affiliations/>"] {
        let has = |user| {
            world
                .pubsub(user, "get", SERVICE, list)
                .contains("node='n'")
        };
        assert_eq!(["bob", "cat"].map(has), [true, false], "{list}");
    }

    world.reconfigure(OPEN);
    for start in [0, 150] {
        let bots: Vec<String> = (start..start + 150)
            .map(|it| format!("{it:0900}{BOT}"))
            .collect();
        assert_eq!(world.enrol(&bots), "");
    }
    let page = world.as_owner("ann", "get", "<subscriptions node='n'/>");
    assert!(page.len() < 256 << 10 && page.contains("<count>301</count>"));
}
