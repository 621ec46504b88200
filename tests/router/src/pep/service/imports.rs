//! First and repeated imports of nodes.

use xmpp_core::modules::origins::{self, NodeMerge};
use xmpp_core::modules::pubsub::Affiliation::{self, Member, Outcast, Owner, Publisher};
use xmpp_core::modules::transfer::{self, Part, ServiceItem, ServiceNode};
use xmpp_core::router::Level;

use super::*;

const READER: &str = "bob@example.test";

impl World {
    fn without_node() -> Self {
        let mut world = Self::with_node(&[]);
        world.order("example.test", Action::Remove);
        world
    }

    fn import_node(&mut self, node: ServiceNode, is_confirmed: bool) {
        let merge = NodeMerge {
            service: Jid::parse(SERVICE).expect("a JID"),
            node,
            keeps_withdrawn: !is_confirmed,
            is_outdated: false,
        };
        self.harness
            .propose(1, &origins::Command::MergeNode(merge.into()).into());
    }

    fn import_items(&mut self, items: &[(&str, u64)]) {
        let items = items.iter().map(|&(id, time)| ServiceItem {
            id: id.to_owned(),
            publisher: READER.to_owned(),
            time,
            payload: "<p xmlns='urn:p'/>".to_owned(),
        });
        let part = Part::ServiceItems(NODE.name.to_owned(), items.collect());
        let command = transfer::Command::Add(Jid::parse(SERVICE).expect("a JID"), part);
        self.harness.propose(1, &command.into());
    }

    /// The affiliation of [`READER`], and whether it is subscribed.
    fn standing(&self) -> (Option<Affiliation>, bool) {
        let node = pubsub::node(&self.harness.router, NODE).expect("a node");
        (node.affiliation(READER), node.is_subscribed(READER))
    }

    fn item_ids(&self) -> Option<String> {
        let all = pubsub::transfer::items_of(pubsub::node(&self.harness.router, NODE)?);
        Some(all.into_iter().map(|it| it.id).collect())
    }
}

/// A node of Ann for three items, to which [`READER`] is subscribed.
fn source(access: &str, reader: Option<Affiliation>) -> ServiceNode {
    let config = [("pubsub#access_model", access), ("pubsub#max_items", "3")];
    let mut node = ServiceNode {
        name: NODE.name.to_owned(),
        config: config
            .map(|(var, it)| (var.to_owned(), vec![it.to_owned()]))
            .into(),
        affiliations: [("ann@example.test".to_owned(), Owner)].into(),
        subscribers: [READER.to_owned()].into(),
    };

    node.affiliations
        .extend(reader.map(|it| (READER.to_owned(), it)));
    node.repair(Level::NEWEST);
    node
}

#[test]
fn another_access_model_admits_only_the_subscribers() {
    for (access, given, expected) in [
        ("authorize", None, (Some(Member), true)),
        ("presence", Some(Outcast), (Some(Outcast), false)),
        ("whitelist", None, (None, false)),
    ] {
        let mut world = World::without_node();
        world.import_node(source(access, given), false);

        let node = pubsub::node(&world.harness.router, NODE).expect("a node");
        assert_eq!(node.fields()["pubsub#access_model"], ["whitelist"]);
        assert_eq!(world.standing(), expected, "{access}");
    }
}

#[test]
fn disclosures_follow_the_source_and_are_exported_unless_they_are_the_default() {
    let mut world = World::without_node();
    let chosen = [
        ("pubsub#notify_config", "1"),
        ("pubsub#notify_sub", "1"),
        ("pubsub#itemreply", "none"),
    ];

    for is_chosen in [false, true, false] {
        let mut given = source("open", None);
        let fields = chosen.map(|(var, it)| (var.to_owned(), vec![it.to_owned()]));
        given
            .config
            .extend(fields.into_iter().filter(|_| is_chosen));
        given.repair(Level::NEWEST);
        world.import_node(given, false);

        let exported = pubsub::node(&world.harness.router, NODE)
            .expect("a node")
            .fields();
        for (var, value) in chosen {
            let found = exported.get(var).map(|it| it.concat());
            assert_eq!(found.as_deref(), is_chosen.then_some(value), "{var}");
        }
    }
}

#[test]
fn a_node_follows_its_source_but_gives_access_back_only_if_confirmed() {
    let mut world = World::without_node();
    for (access, given, is_confirmed, expected) in [
        ("open", None, false, (None, true)),
        ("whitelist", None, false, (None, false)),
        ("open", None, false, (None, false)),
        ("whitelist", Some(Publisher), false, (Some(Publisher), true)),
        ("whitelist", None, false, (None, false)),
        ("whitelist", Some(Member), false, (None, false)),
        ("whitelist", Some(Outcast), false, (Some(Outcast), false)),
        ("whitelist", None, false, (Some(Outcast), false)),
        ("whitelist", Some(Member), true, (Some(Member), true)),
    ] {
        world.import_node(source(access, given), is_confirmed);
        assert_eq!(world.standing(), expected, "{access}, {given:?}");
    }

    world.grant(READER, "none");
    for _ in 0..2 {
        world.import_node(source("whitelist", Some(Member)), true);
        assert_eq!(world.standing(), (None, false), "a change made here stays");
    }
}

#[test]
fn items_keep_their_order_and_displace_no_newer_ones() {
    let mut world = World::without_node();
    world.harness.wait(1000);
    world.import_node(source("open", None), false);

    for _ in 0..2 {
        world.import_items(&[("z", 1), ("c", 2), ("b", 2), ("a", 2)]);
        assert_eq!(world.item_ids().as_deref(), Some("cba"));
    }

    world.import_items(&[("c", 2), ("a", 2), ("b", 3)]);
    world.put("ann", "a");
    world.import_items(&[("a", 4), ("c", 5)]);
    assert_eq!(world.item_ids().as_deref(), Some("bac"));
}

#[test]
fn a_deleted_node_stays_away_and_its_successor_gets_nothing() {
    let mut world = World::without_node();
    world.import_node(source("open", None), false);
    world.order("example.test", Action::Remove);

    world.import_node(source("open", None), false);
    assert_eq!(world.item_ids(), None);

    world.create("ann", "n", &[]);
    world.import_node(source("open", Some(Owner)), true);
    world.import_items(&[("a", 1)]);
    assert_eq!(world.standing(), (None, false));
    assert_eq!(world.item_ids().as_deref(), Some(""));
}
