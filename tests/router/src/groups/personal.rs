//! Rooms that an administrator or an invitation gives to single users.

use super::*;
use xmpp_core::modules::invitations::{Command as Invite, TokenHash};
use xmpp_core::modules::shared_roster::{Membership, membership};

fn set_bookmark(
    fixture: &mut Fixture,
    bookmark: bool,
    users: &[(&str, Affiliation)],
) -> Result<(), ConfigureError> {
    let command = muc::Command::PutWithBookmark {
        room: "hall".to_owned(),
        change: room_change(fixture, private(), users),
        extras: muc::RoomExtras::default(),
        bookmark,
    };
    attempt(fixture, command)
}

pub(super) fn invite_dan(fixture: &mut Fixture, group: &str) -> Result<(), ConfigureError> {
    renames::remove(fixture, "dan");
    let command = Invite::CreateWithWelcome {
        hash: TokenHash::of("t"),
        address: jid("dan"),
        seconds: 600,
        membership: Membership::new("Dan <D>", [group.to_owned()]).expect("within bounds"),
        rooms: vec![hall()],
    };
    attempt(fixture, command)
}

/// Returns Dan's groups.
pub(super) fn redeem(fixture: &mut Fixture) -> Vec<String> {
    run(
        fixture,
        Invite::Redeem {
            hash: TokenHash::of("t"),
            user: jid("dan"),
            sealed: vec![1],
            max_users: 9,
        },
    );
    renames::log_in(fixture, "dan");

    let own = membership(&fixture.harness.router, "dan@example.test").expect("a name");
    assert_eq!(own.name, "Dan <D>");
    own.groups.clone()
}

#[test]
fn an_administrators_new_member_is_told_only_of_a_private_room() {
    let mut fixture = office();
    for (new, list) in [(Affiliation::Member, GIVEN), (Affiliation::None, "")] {
        put_hall(&mut fixture, private(), &[("bob", new)]);
        check(&mut fixture, "bob", new, list);
    }

    let listed = RoomSettings {
        public: true,
        ..private()
    };
    put_hall(&mut fixture, listed, &[("cat", Affiliation::Member)]);
    check(&mut fixture, "cat", Affiliation::Member, "");
}

fn add_orders(fixture: &mut Fixture, numbers: std::ops::Range<u32>) {
    for number in numbers {
        let change = RoomChange {
            expected: None,
            settings: private(),
            affiliations: vec![(jid("bob").to_string(), Affiliation::Member)],
        };
        let room = format!("order{number:03}");
        fixture
            .harness
            .propose(1, &muc::Command::Put { room, change }.into());
    }
}

#[test]
fn a_member_of_many_rooms_keeps_the_bookmarks_of_groups_and_of_active_rooms() {
    let mut fixture = office();
    run(&mut fixture, set("bob", &["sales"]));
    add_orders(&mut fixture, 0..90);

    let list = bookmarks(&mut fixture, "bob");
    let unchanged = "order001@conference.example.test' name='Hall'";
    let changed = list.replace(unchanged, &unchanged.replace("Hall", "Mine"));
    store(&mut fixture, "bob", &changed);
    fixture.harness.wait(5);
    let bob = sending::author("bob");
    assert_eq!(
        fixture.post(&bob, "order000@conference.example.test", "Shipped"),
        "sent"
    );

    add_orders(&mut fixture, 90..93);
    settle(&mut fixture);

    let list = bookmarks(&mut fixture, "bob");
    let missing = (0..93).filter(|it| !list.contains(&format!("order{it:03}")));
    assert_eq!(missing.collect::<Vec<u32>>(), [2, 3]);
    assert!(list.contains(GIVEN));
    let kept = fixture
        .harness
        .router
        .affiliation("order002", "bob@example.test");
    assert_eq!(kept, Affiliation::Member);
}

#[test]
fn the_bookmarks_of_level_7_shrink_gradually() {
    let mut fixture = Fixture::new().at_level(Level(7));
    enable_pep(&mut fixture);
    let count = |it: &mut Fixture| bookmarks(it, "bob").matches("<conference").count();
    add_orders(&mut fixture, 0..95);
    assert_eq!(count(&mut fixture), 95);

    fixture = fixture.at_level(Level::RECENT_BOOKMARKS);
    for (number, expected) in [(95, 92), (96, 90), (97, 90)] {
        add_orders(&mut fixture, number..number + 1);
        assert_eq!(count(&mut fixture), expected);
    }
}

#[test]
fn a_member_without_an_account_here_gets_one_invitation() {
    let mut fixture = office();
    for _ in 0..2 {
        let mut change = room_change(&fixture, private(), &[]);
        change
            .affiliations
            .push(("x@a.example.test".to_owned(), Affiliation::Member));
        run(
            &mut fixture,
            muc::Command::Put {
                room: "hall".to_owned(),
                change,
            },
        );
    }

    let bridge: String = fixture
        .harness
        .session(99)
        .queue
        .after(0)
        .map(text)
        .collect();
    assert_eq!(
        bridge.matches(&format!("<invite from='{ROOM}'/>")).count(),
        1,
        "{bridge}"
    );
}

#[test]
fn the_setting_covers_all_members_and_can_be_reverted() {
    let mut fixture = office();
    let all = |fixture: &mut Fixture| ["bob", "cat"].map(|it| bookmarks(fixture, it));
    set_bookmark(&mut fixture, false, &[("bob", Affiliation::Member)]).expect("done");
    assert_eq!(all(&mut fixture), ["", ""]);

    set_bookmark(&mut fixture, true, &[]).expect("done");
    assert_eq!(all(&mut fixture), [GIVEN, ""]);
    fixture.administrate("ann", "<item jid='bob@example.test' affiliation='none'/><item jid='cat@example.test' affiliation='admin'/>");
    settle(&mut fixture);
    assert_eq!(all(&mut fixture), ["", GIVEN]);

    set_bookmark(&mut fixture, false, &[]).expect("done");
    assert_eq!(all(&mut fixture), ["", ""]);
}

#[test]
fn an_invitation_gives_a_name_groups_and_rooms() {
    for group in ["sales", "new"] {
        let mut fixture = office();
        invite_dan(&mut fixture, group).expect("done");
        assert_eq!(redeem(&mut fixture), [group]);
        let nick = pubsub(
            &mut fixture,
            "dan",
            "get",
            &format!("<items node='{}'/>", ns::NICK),
        );
        assert!(nick.contains(">Dan &lt;D"), "{nick}");

        run(&mut fixture, set("dan", &[]));
        check(&mut fixture, "dan", Affiliation::Member, GIVEN);
    }
}

#[test]
fn an_invitation_opens_neither_a_removed_group_nor_another_room_of_that_name() {
    let mut fixture = office();
    invite_dan(&mut fixture, "sales").expect("done");
    run(&mut fixture, remove("sales"));
    run(&mut fixture, Command::DestroyRoom { room: "hall" });
    put_hall(&mut fixture, private(), &[]);

    assert!(redeem(&mut fixture).is_empty());
    check(&mut fixture, "dan", Affiliation::None, "");
}

#[test]
fn level_6_has_none_of_this() {
    let mut fixture = Fixture::new().at_level(Level(6));
    put_hall(&mut fixture, private(), &[("bob", Affiliation::Member)]);
    check(&mut fixture, "bob", Affiliation::Member, "");

    let results = [
        attempt(&mut fixture, link("sales")),
        set_bookmark(&mut fixture, true, &[]),
        invite_dan(&mut fixture, "sales"),
    ];
    assert_eq!(results, [Err(ConfigureError::LevelTooLow); 3]);
}
