//! What causes which event.

use super::*;
use xmpp_core::modules::erasure;

#[test]
fn each_accepted_message_is_reported_once_and_refers_to_an_archive() {
    let (mut place, mut shop) = chat("message.created");
    for user in ["ann", "bob"] {
        place.enter(user);
        place.configure("ann", &[("persistentroom", "1")]);
    }

    write(&mut place, "bob", "online");
    write(&mut place, "cat", "offline");
    write(&mut place, "ann", "self");
    write(&mut place, "x@a.example.test", "bridge");
    write(&mut place, &format!("{ROOM}/bob"), "private");
    place.chat("bob", "all");
    write(&mut place, "nobody", "bounced");
    let typing = "to='bob@example.test'><composing xmlns='http://jabber.org/protocol/chatstates'/>";
    place.say("ann", "message", typing);

    let expected = [
        "ann>bob 'online'",
        "ann>cat 'offline'",
        "ann>ann 'self'",
        "ann>x 'bridge'",
        "hall>bob 'private'",
        "bob>hall 'all'",
    ];
    assert_eq!(
        shop.news(&mut place.harness),
        expected.map(|it| format!("message.created {it}"))
    );
}

#[test]
fn the_erasure_of_an_archive_leaves_no_text_in_its_events() {
    let (mut place, mut shop) = chat("message.*");
    write(&mut place, "cat", "confidential");
    for user in ["ann", "cat"] {
        renames::remove(&mut place, user);
    }

    let news = shop.news(&mut place.harness);
    assert_eq!(
        news,
        ["message.created ann>cat", "message.missed ann>cat cat"]
    );
    let mut rows = shop.model.rows.values();
    assert!(rows.all(|it| !String::from_utf8_lossy(&it.data.0).contains("confidential")));
}

#[test]
fn a_message_is_missed_without_a_stream_or_a_confirmation_in_five_seconds() {
    let (mut place, mut shop) = chat("message.missed");
    write(&mut place, "bob", "confirmed");
    place.heard("bob");
    write(&mut place, "bob", "ignored");
    place.harness.wait(4);
    assert_eq!(shop.news(&mut place.harness), NOTHING);

    place.harness.wait(1);
    assert_eq!(
        shop.news(&mut place.harness),
        ["message.missed ann>bob 'ignored' bob"]
    );

    disconnect(&mut place, "bob", false);
    write(&mut place, "bob", "asleep");
    assert_eq!(
        shop.news(&mut place.harness),
        ["message.missed ann>bob 'asleep' bob"]
    );
}

#[test]
fn a_client_that_logs_out_has_missed_only_what_it_has_not_confirmed() {
    let (mut place, mut shop) = chat("message.missed");
    write(&mut place, "bob", "read");
    place.heard("bob");
    write(&mut place, "bob", "unread");
    disconnect(&mut place, "bob", true);

    place.harness.propose(1, &Command::Tick);
    place.harness.wait(5);
    assert_eq!(
        shop.news(&mut place.harness),
        ["message.missed ann>bob 'unread' bob"]
    );
}

#[test]
fn one_event_lists_the_absent_members_of_a_private_group() {
    let (mut place, mut shop) = chat("message.missed");
    place.enter("ann");
    place.configure("ann", &[("persistentroom", "1")]);
    for (user, affiliation) in [("bob", "member"), ("cat", "admin"), ("dan", "outcast")] {
        let item = format!("<item jid='{user}@{DOMAIN}' affiliation='{affiliation}'/>");
        place.administrate("ann", &item);
    }

    place.chat("ann", "open");
    place.configure("ann", &[("membersonly", "1")]);
    place.chat("ann", "one");
    place.enter("bob");
    place.chat("ann", "two");
    place.forget();
    place.harness.wait(5);

    assert_eq!(
        shop.news(&mut place.harness),
        [
            "message.missed ann>hall 'one' bob cat",
            "message.missed ann>hall 'two' cat"
        ]
    );
}

#[test]
fn only_the_first_and_the_last_session_of_a_user_are_reported() {
    let (mut place, mut shop) = chat("user.*");
    let second = place.harness.propose(2, &client("bob", 20, "phone"));
    disconnect(&mut place, "bob", true);
    assert_eq!(shop.news(&mut place.harness), NOTHING);

    place.harness.detach(2, 20, second, true);
    place.harness.propose(2, &client("bob", 21, "phone"));
    assert_eq!(
        shop.news(&mut place.harness),
        ["user.offline bob", "user.online bob"]
    );
}

#[test]
fn a_user_is_removed_once_and_created_again_by_an_undo_or_a_rename() {
    let (mut place, mut shop) = chat("user.created user.removed");
    let dan = || erasure::Target::User(accounts::jid("dan"));
    for command in [
        erasure::Command::Schedule(dan(), 1000),
        erasure::Command::Cancel(dan()),
        erasure::Command::Schedule(dan(), 1000),
        erasure::Command::Erase(dan()),
    ] {
        place.harness.propose(1, &command.into());
    }
    renames::rename(&mut place, "cat", "kit");
    renames::remove(&mut place, "kit");
    renames::log_in(&mut place, "cat");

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
        shop.news(&mut place.harness),
        expected.map(|it| format!("user.{it}"))
    );
}

#[test]
fn each_client_joins_once_and_leaves_before_its_room_ends() {
    let (mut place, mut shop) = chat("room.*");
    place.enter("ann");
    place.configure("ann", &[]);
    for user in ["bob", "bob", "cat"] {
        place.enter(user);
    }

    place.presence("bob", &format!("{ROOM}/rob"), "");
    disconnect(&mut place, "cat", true);
    place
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
        shop.news(&mut place.harness),
        expected.map(|it| format!("room.{it}"))
    );
}

#[test]
fn an_application_learns_nothing_of_other_domains_not_even_from_earlier_events() {
    let (mut place, mut shop) = chat("*");
    write(&mut place, "bob", "earlier");
    subscribe(&mut place.harness, "shop", "*", &["other.test"]);
    assert_eq!(shop.news(&mut place.harness), ["gap"]);

    write(&mut place, "cat", "later");
    place.enter("ann");
    place.chat("ann", "all");
    renames::remove(&mut place, "dan");
    place.harness.wait(5);
    assert_eq!(shop.news(&mut place.harness), NOTHING);
}
