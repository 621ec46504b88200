//! The one list behind XEP-0402, XEP-0411 and private storage.

use super::*;

const NODE: &str = "urn:xmpp:bookmarks:1";
const LEGACY: &str = "storage:bookmarks";
const PAGE: &str = "<url name='Page' url='https://example.test/'/>";

fn private(content: &str) -> String {
    format!(
        "<query xmlns='jabber:iq:private'><storage xmlns='{LEGACY}'>{content}</storage></query>"
    )
}

fn conference(content: &str) -> String {
    format!("<conference xmlns='{NODE}' autojoin='1'>{content}</conference>")
}

#[test]
fn bookmarks_from_before_pep_are_in_all_three_views_and_stay_when_it_is_switched_off() {
    let mut fixture = Fixture::new();
    let old = "<conference jid='a@m' name='A &amp; B' autojoin='true'><nick>N</nick><password>P</password></conference>";
    assert_eq!(
        fixture.answer("ann", "set", ANN, &private(&format!("{PAGE}{old}"))),
        ""
    );
    let mut world = World::of(fixture);
    world.log_in("ann", &[LEGACY]);
    assert!(world.got("ann").iter().any(|it| content(it).contains(old)));
    let items = world.pubsub("ann", "get", ANN, &format!("<items node='{NODE}'/>"));
    let new = format!(
        "<item id='a@m'><conference xmlns='{NODE}' name='A &amp; B' autojoin='true'><nick>N</nick><password>P</password></conference></item>"
    );
    assert!(items.contains(&new), "{items}");

    assert_eq!(
        world.publish(
            NODE,
            "b@m",
            &conference(""),
            &[("max_items", "1"), ("access_model", "whitelist")]
        ),
        ""
    );
    let all = format!("{old}<conference jid='b@m' autojoin='true'></conference>{PAGE}");
    assert!(
        world
            .pubsub("ann", "get", ANN, &format!("<items node='{LEGACY}'/>"))
            .contains(&all)
    );
    world
        .harness
        .propose(1, &pep::Command::Enable(false).into());
    assert_eq!(
        world.request("ann", "get", ANN, &private("")),
        private(&all)
    );
    world.request("ann", "set", ANN, &private(old));
    world.harness.propose(1, &pep::Command::Enable(true).into());
    assert_eq!(world.ids("ann", NODE), "a@m");
}

#[test]
fn xep_0402_5_3_an_older_client_changes_only_what_it_means_to_change() {
    let mut world = World::new();
    let extended = conference("<extensions><pinned xmlns='urn:pin'/></extensions>");
    for id in ["kept@m", "renamed@m", "gone@m"] {
        world.publish(NODE, id, &extended, &[]);
    }
    world.log_in("ann", &[NODE, LEGACY]);
    assert_eq!(world.events("ann"), [format!("ann {LEGACY} +current")]);
    let list = "<conference jid='kept@m' autojoin='true'/><conference jid='renamed@m' name='R'/><conference jid='new@m'/>";
    let options = [("persist_items", "true"), ("access_model", "whitelist")];
    assert_eq!(
        world.publish(
            LEGACY,
            "current",
            &format!("<storage xmlns='{LEGACY}'>{list}</storage>"),
            &options
        ),
        ""
    );
    let mut expected = ["+renamed@m", "+new@m", "-gone@m"]
        .map(|it| format!("ann {NODE} {it}"))
        .to_vec();
    expected.push(format!("ann {LEGACY} +current"));
    assert_eq!(world.events("ann"), expected);
    let items = world.pubsub("ann", "get", ANN, &format!("<items node='{NODE}'/>"));
    assert_eq!(
        items
            .matches("<extensions><pinned xmlns='urn:pin'/></extensions>")
            .count(),
        2
    );
    assert_eq!(
        world.manage("set", &format!("<delete node='{LEGACY}'/>")),
        "not-allowed"
    );
}

#[test]
fn private_storage_keeps_a_second_bookmark_of_one_room() {
    let mut world = World::new();
    let both = private(
        "<conference jid='a@m' autojoin='true'></conference><conference jid='a@m' name='B'/>",
    );
    world.request("ann", "set", ANN, &both);
    assert_eq!(world.request("ann", "get", ANN, &private("")), both);
    assert_eq!(world.ids("ann", NODE), "a@m");
}

#[test]
fn bookmarks_are_private_whatever_a_client_asks_for() {
    let mut world = World::new();
    world.befriend("bob");
    world.log_in("bob", &[NODE, LEGACY]);
    assert_eq!(
        world.publish(NODE, "a@m", &conference(""), OPEN),
        "conflict precondition-not-met"
    );
    assert_eq!(world.publish(NODE, "a@m", &conference(""), &[]), "");
    for node in [NODE, LEGACY] {
        assert_eq!(
            world.manage(
                "set",
                &format!("<configure node='{node}'>{}</configure>", form(OPEN))
            ),
            "not-acceptable"
        );
    }
    assert_eq!(
        [world.ids("bob", NODE), world.ids("bob", LEGACY)],
        ["not-allowed closed-node", "item-not-found"]
    );
    assert_eq!(world.events("bob"), [""; 0]);
}

#[test]
fn two_thousand_bookmarks_come_in_one_answer_and_none_is_displaced() {
    let mut world = World::new();
    let list = |count: u32| {
        let rooms = (0..count).map(|it| format!("<conference jid='room{it}@muc.example.test' name='Room {it}'><nick>Ann</nick></conference>"));
        private(&rooms.collect::<Vec<_>>().concat())
    };
    assert_eq!(
        world.request("ann", "set", ANN, &list(2001)),
        "resource-constraint"
    );
    assert_eq!(world.request("ann", "set", ANN, &list(2000)), "");
    assert_eq!(
        world.publish(NODE, "more@m", &conference(""), &[]),
        "resource-constraint"
    );
    assert_eq!(
        world.publish(NODE, "room7@muc.example.test", &conference(""), &[]),
        ""
    );
    assert_eq!(world.ids("ann", NODE).split(' ').count(), 2000);
}

#[test]
fn the_tags_of_all_bookmarks_are_limited_in_both_forms() {
    let mut world = World::new();
    let many = "<a/>".repeat(4000);
    let dense = format!("<conference xmlns='{NODE}'><extensions>{many}</extensions></conference>");
    for number in (0..8).chain([0]) {
        assert_eq!(world.publish(NODE, &format!("{number}@m"), &dense, &[]), "");
    }
    assert_eq!(
        world.publish(NODE, "8@m", &dense, &[]),
        "resource-constraint"
    );
    let kept = (0..8).map(|it| format!("<conference jid='{it}@m'/>"));
    let list: String = kept
        .chain([format!("<conference jid='8@m'>{many}</conference>")])
        .collect();
    assert_eq!(
        world.request("ann", "set", ANN, &private(&list)),
        "resource-constraint"
    );
}
