//! The events of memberships and blocks, and the former JIDs that the history needs.

use super::*;
use xmpp_core::modules::events::Format;

fn affiliate(fixture: &mut Fixture, affiliation: &str) {
    let item = format!("<item jid='bob@example.test' affiliation='{affiliation}'/>");
    fixture.administrate("ann", &item);
}

#[test]
fn each_change_of_an_affiliation_is_reported() {
    let mut fixture = Fixture::with_room(&["ann"]);
    let mut shop = Shop::new(&mut fixture.harness, "member.*");

    for (affiliation, kinds) in [
        ("member", "added"),
        ("member", ""),
        ("admin", "updated"),
        ("outcast", "removed banned"),
        ("member", "unbanned added"),
        ("none", "removed"),
        ("outcast", "banned"),
        ("none", "unbanned"),
        ("member", "added"),
    ] {
        affiliate(&mut fixture, affiliation);
        let expected = kinds.split_whitespace();
        let expected: Vec<_> = expected
            .map(|it| format!("member.{it} {affiliation}"))
            .collect();
        assert_eq!(shop.news(&mut fixture.harness), expected);
    }

    renames::rename(&mut fixture, "bob", "robert");
    renames::remove(&mut fixture, "robert");
    assert_eq!(
        shop.news(&mut fixture.harness),
        [
            "member.removed none",
            "member.added member",
            "member.removed none"
        ]
    );
}

#[test]
fn only_patterns_in_the_standard_format_gain_types_and_only_with_their_level() {
    for (level, types, format, count) in [
        (Level::CHAT_EVENTS, "*", Format::default(), 1),
        (Level::CHAT_EVENTS, "*", Format::EventSync, 0),
        (Level::CHAT_EVENTS, "room.joined", Format::default(), 0),
        (Level::EVENTS, "*", Format::default(), 0),
    ] {
        let mut fixture = Fixture::with_room_at(level, &["ann"]);
        fixture.harness.start_store();
        let put = applications::Command::Put {
            application: Box::new(Application {
                name: "shop".to_owned(),
                ..Application::default()
            }),
            events: Some(Settings {
                types: vec![types.to_owned()],
                webhook: Some(Webhook {
                    format,
                    ..Webhook::default()
                }),
            }),
            adopts_user: false,
            max_users: 9,
        };
        fixture.harness.propose(1, &put.into());

        let before = feed(&fixture.harness).last;
        affiliate(&mut fixture, "member");
        assert_eq!(
            feed(&fixture.harness).count_after(before),
            count,
            "{level} {types} {format:?}"
        );
    }
}

#[test]
fn blocks_and_reports_are_reported() {
    let (mut fixture, mut shop) = chat("user.*");
    let report = "<report xmlns='urn:xmpp:reporting:1'><stanza-id id='7'/></report>";
    for (name, content) in [
        ("block", report),
        ("block", ""),
        ("unblock", ""),
        ("unblock", ""),
    ] {
        let item = format!("<item jid='bob@example.test'>{content}</item>");
        let payload = format!("<{name} xmlns='urn:xmpp:blocking'>{item}</{name}>");
        fixture.ask("ann", "set", "ann@example.test", &payload);
    }

    assert_eq!(
        shop.news(&mut fixture.harness),
        [
            "user.reported ann bob 7",
            "user.blocked ann bob@example.test",
            "user.unblocked ann bob@example.test"
        ]
    );
}

#[test]
fn the_next_holder_of_a_name_is_not_the_author_of_a_removed_user() {
    const BOB: &str = "bob@example.test";
    let (mut fixture, _) = chat("user.*");
    let authors = |fixture: &Fixture| {
        let router = restored(&snapshot(&fixture.harness.router)).expect("whole");
        [1, 3, 5].map(|hours| router.author_jid(BOB, hours * 3_600_000).map(str::to_owned))
    };

    fixture.harness.set_clocks(2, true);
    renames::remove(&mut fixture, "bob");
    assert_eq!(authors(&fixture)[0].as_deref(), Some(BOB));

    renames::rename(&mut fixture, "cat", "bob");
    fixture.harness.set_clocks(4, true);
    renames::rename(&mut fixture, "bob", "kit");
    renames::rename(&mut fixture, "dan", "bob");
    assert_eq!(
        authors(&fixture).each_ref().map(Option::as_deref),
        [None, Some("kit@example.test"), Some(BOB)]
    );
}

#[test]
fn a_jid_leads_to_the_user_who_had_it_then_until_that_user_is_erased() {
    const BOB: &str = "bob@example.test";
    let (mut fixture, _) = chat("user.*");
    for (hours, old, new) in [
        (2, "bob", "rob"),
        (3, "cat", "bob"),
        (4, "bob", "kit"),
        (5, "rob", "robert"),
    ] {
        fixture.harness.set_clocks(hours, true);
        renames::rename(&mut fixture, old, new);
    }

    let router = &fixture.harness.router;
    assert_eq!(
        [1, 3, 5].map(|hours| router.present_jid(BOB, hours * 3_600_000)),
        ["robert@example.test", "kit@example.test", BOB]
    );
    assert_eq!(
        router.former_jids("robert@example.test"),
        [BOB, "rob@example.test"]
    );

    renames::remove(&mut fixture, "robert");
    assert_eq!(
        fixture.harness.router.former_jids("robert@example.test"),
        NOTHING
    );
}
