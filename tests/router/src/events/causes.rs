//! What causes which event.

use super::*;
use xmpp_core::modules::erasure;

#[test]
fn each_accepted_message_is_reported_once_and_refers_to_an_archive() {
    let (mut fixture, mut shop) = chat("message.created");
    for user in ["ann", "bob"] {
        fixture.enter(user);
        fixture.configure("ann", &[("persistentroom", "1")]);
    }

    write(&mut fixture, "bob", "online");
    write(&mut fixture, "cat", "offline");
    write(&mut fixture, "ann", "self");
    write(&mut fixture, "x@a.example.test", "bridge");
    write(&mut fixture, &format!("{ROOM}/bob"), "private");
    fixture.chat("bob", "all");
    write(&mut fixture, "nobody", "bounced");
    let typing = "to='bob@example.test'><composing xmlns='http://jabber.org/protocol/chatstates'/>";
    fixture.say("ann", "message", typing);

    let expected = [
        "ann>bob 'online'",
        "ann>cat 'offline'",
        "ann>ann 'self'",
        "ann>x 'bridge'",
        "hall>bob 'private'",
        "bob>hall 'all'",
    ];
    assert_eq!(
        shop.news(&mut fixture.harness),
        expected.map(|it| format!("message.created {it}"))
    );
}

#[test]
fn the_erasure_of_an_archive_leaves_no_text_in_its_events() {
    let (mut fixture, mut shop) = chat("message.*");
    write(&mut fixture, "cat", "confidential");
    for user in ["ann", "cat"] {
        renames::remove(&mut fixture, user);
    }

    let news = shop.news(&mut fixture.harness);
    assert_eq!(
        news,
        ["message.created ann>cat", "message.missed ann>cat cat"]
    );
    let mut rows = shop.model.rows.values();
    assert!(rows.all(|it| !String::from_utf8_lossy(&it.data.0).contains("confidential")));
}

#[test]
fn a_message_is_missed_without_a_stream_or_a_confirmation_in_five_seconds() {
    let (mut fixture, mut shop) = chat("message.missed");
    write(&mut fixture, "bob", "confirmed");
    fixture.heard("bob");
    write(&mut fixture, "bob", "ignored");
    fixture.harness.wait(4);
    assert_eq!(shop.news(&mut fixture.harness), NOTHING);

    fixture.harness.wait(1);
    assert_eq!(
        shop.news(&mut fixture.harness),
        ["message.missed ann>bob 'ignored' bob"]
    );

    disconnect(&mut fixture, "bob", false);
    write(&mut fixture, "bob", "asleep");
    assert_eq!(
        shop.news(&mut fixture.harness),
        ["message.missed ann>bob 'asleep' bob"]
    );
}

#[test]
fn a_client_that_logs_out_has_missed_only_what_it_has_not_confirmed() {
    let (mut fixture, mut shop) = chat("message.missed");
    write(&mut fixture, "bob", "read");
    fixture.heard("bob");
    write(&mut fixture, "bob", "unread");
    disconnect(&mut fixture, "bob", true);

    fixture.harness.propose(1, &Command::Tick);
    fixture.harness.wait(5);
    assert_eq!(
        shop.news(&mut fixture.harness),
        ["message.missed ann>bob 'unread' bob"]
    );
}

#[test]
fn one_event_lists_the_absent_members_of_a_private_group() {
    let (mut fixture, mut shop) = chat("message.missed");
    fixture.enter("ann");
    fixture.configure("ann", &[("persistentroom", "1")]);
    for (user, affiliation) in [("bob", "member"), ("cat", "admin"), ("dan", "outcast")] {
        let item = format!("<item jid='{user}@{DOMAIN}' affiliation='{affiliation}'/>");
        fixture.administrate("ann", &item);
    }

    fixture.chat("ann", "open");
    fixture.configure("ann", &[("membersonly", "1")]);
    fixture.chat("ann", "one");
    fixture.enter("bob");
    fixture.chat("ann", "two");
    fixture.forget();
    fixture.harness.wait(5);

    assert_eq!(
        shop.news(&mut fixture.harness),
        [
            "message.missed ann>hall 'one' bob cat",
            "message.missed ann>hall 'two' cat"
        ]
    );
}

#[test]
fn only_the_first_and_the_last_session_of_a_user_are_reported() {
    let (mut fixture, mut shop) = chat("user.*");
    let second = fixture.harness.propose(2, &client("bob", 20, "phone"));
    disconnect(&mut fixture, "bob", true);
    assert_eq!(shop.news(&mut fixture.harness), NOTHING);

    fixture.harness.detach(2, 20, second, true);
    fixture.harness.propose(2, &client("bob", 21, "phone"));
    assert_eq!(
        shop.news(&mut fixture.harness),
        ["user.offline bob", "user.online bob"]
    );
}

#[test]
fn a_user_is_removed_once_and_created_again_by_an_undo_or_a_rename() {
    let (mut fixture, mut shop) = chat("user.created user.removed");
    let dan = || erasure::Target::User(accounts::jid("dan"));
    for command in [
        erasure::Command::Schedule(dan(), 1000),
        erasure::Command::Cancel(dan()),
        erasure::Command::Schedule(dan(), 1000),
        erasure::Command::Erase(dan()),
    ] {
        fixture.harness.propose(1, &command.into());
    }
    renames::rename(&mut fixture, "cat", "kit");
    renames::remove(&mut fixture, "kit");
    renames::log_in(&mut fixture, "cat");

    let expected = [
        "removed dan",
        "created dan",
        "removed dan",
        "removed cat kit",
        "created kit cat",
        "removed kit",
        "created cat",
    ];
    assert_eq!(
        shop.news(&mut fixture.harness),
        expected.map(|it| format!("user.{it}"))
    );
}

#[test]
fn each_client_joins_once_and_leaves_before_its_room_ends() {
    let (mut fixture, mut shop) = chat("room.*");
    fixture.enter("ann");
    fixture.configure("ann", &[]);
    for user in ["bob", "bob", "cat"] {
        fixture.enter(user);
    }

    fixture.presence("bob", &format!("{ROOM}/rob"), "");
    disconnect(&mut fixture, "cat", true);
    fixture
        .harness
        .propose(1, &Command::DestroyRoom { room: "hall" });

    let expected = [
        "created hall",
        "joined ann 1",
        "joined bob 2",
        "joined cat 3",
        "left cat 2",
        "left ann 1",
        "left rob 0",
        "ended hall",
    ];
    assert_eq!(
        shop.news(&mut fixture.harness),
        expected.map(|it| format!("room.{it}"))
    );
}

#[test]
fn an_application_learns_nothing_of_other_domains_not_even_from_earlier_events() {
    let (mut fixture, mut shop) = chat("*");
    write(&mut fixture, "bob", "earlier");
    subscribe(&mut fixture.harness, "shop", "*", &["other.test"]);
    assert_eq!(shop.news(&mut fixture.harness), ["gap"]);

    write(&mut fixture, "cat", "later");
    fixture.enter("ann");
    fixture.chat("ann", "all");
    renames::remove(&mut fixture, "dan");
    fixture.harness.wait(5);
    assert_eq!(shop.news(&mut fixture.harness), NOTHING);
}
