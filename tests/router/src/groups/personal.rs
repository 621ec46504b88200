//! Rooms that an administrator or an invitation gives to single users.

use super::*;
use xmpp_core::modules::invitations::{Command as Invite, TokenHash};
use xmpp_core::modules::shared_roster::{Membership, membership};

fn set_bookmark(
    place: &mut Place,
    bookmark: bool,
    users: &[(&str, Affiliation)],
) -> Result<(), ConfigureError> {
    let command = muc::Command::PutWithBookmark {
        room: "hall".to_owned(),
        change: room_change(place, private(), users),
        extras: muc::RoomExtras::default(),
        bookmark,
    };
    attempt(place, command)
}

fn invite_dan(place: &mut Place, group: &str) -> Result<(), ConfigureError> {
    renames::remove(place, "dan");
    let command = Invite::CreateWithWelcome {
        hash: TokenHash::of("t"),
        address: jid("dan"),
        seconds: 600,
        membership: Membership::new("Dan <D>", [group.to_owned()]).expect("within bounds"),
        rooms: vec![hall()],
    };
    attempt(place, command)
}

/// Returns Dan's groups.
fn redeem(place: &mut Place) -> Vec<String> {
    run(
        place,
        Invite::Redeem {
            hash: TokenHash::of("t"),
            user: jid("dan"),
            sealed: vec![1],
            most: 9,
        },
    );
    renames::log_in(place, "dan");

    let own = membership(&place.harness.router, "dan@example.test").expect("a name");
    assert_eq!(own.name, "Dan <D>");
    own.groups.clone()
}

#[test]
fn an_administrators_new_member_is_told_only_of_a_private_room() {
    let mut place = office();
    for (new, list) in [(Affiliation::Member, GIVEN), (Affiliation::None, "")] {
        put_hall(&mut place, private(), &[("bob", new)]);
        check(&mut place, "bob", new, list);
    }

    let listed = RoomSettings {
        public: true,
        ..private()
    };
    put_hall(&mut place, listed, &[("cat", Affiliation::Member)]);
    check(&mut place, "cat", Affiliation::Member, "");
}

#[test]
fn a_member_without_an_account_here_gets_one_invitation() {
    let mut place = office();
    for _ in 0..2 {
        let mut change = room_change(&place, private(), &[]);
        change
            .affiliations
            .push(("x@a.example.test".to_owned(), Affiliation::Member));
        run(
            &mut place,
            muc::Command::Put {
                room: "hall".to_owned(),
                change,
            },
        );
    }

    let bridge: String = place.harness.session(99).queue.after(0).map(text).collect();
    assert_eq!(
        bridge.matches(&format!("<invite from='{ROOM}'/>")).count(),
        1,
        "{bridge}"
    );
}

#[test]
fn the_setting_covers_all_members_and_can_be_reverted() {
    let mut place = office();
    let all = |place: &mut Place| ["bob", "cat"].map(|it| bookmarks(place, it));
    set_bookmark(&mut place, false, &[("bob", Affiliation::Member)]).expect("done");
    assert_eq!(all(&mut place), ["", ""]);

    set_bookmark(&mut place, true, &[]).expect("done");
    assert_eq!(all(&mut place), [GIVEN, ""]);
    place.administrate("ann", "<item jid='bob@example.test' affiliation='none'/><item jid='cat@example.test' affiliation='admin'/>");
    settle(&mut place);
    assert_eq!(all(&mut place), ["", GIVEN]);

    set_bookmark(&mut place, false, &[]).expect("done");
    assert_eq!(all(&mut place), ["", ""]);
}

#[test]
fn an_invitation_gives_a_name_groups_and_rooms() {
    for group in ["sales", "new"] {
        let mut place = office();
        invite_dan(&mut place, group).expect("done");
        assert_eq!(redeem(&mut place), [group]);
        let nick = pubsub(
            &mut place,
            "dan",
            "get",
            &format!("<items node='{}'/>", ns::NICK),
        );
        assert!(nick.contains(">Dan &lt;D"), "{nick}");

        run(&mut place, set("dan", &[]));
        check(&mut place, "dan", Affiliation::Member, GIVEN);
    }
}

#[test]
fn an_invitation_opens_neither_a_removed_group_nor_another_room_of_that_name() {
    let mut place = office();
    invite_dan(&mut place, "sales").expect("done");
    run(&mut place, remove("sales"));
    run(&mut place, Command::DestroyRoom { room: "hall" });
    put_hall(&mut place, private(), &[]);

    assert!(redeem(&mut place).is_empty());
    check(&mut place, "dan", Affiliation::None, "");
}

#[test]
fn level_6_has_none_of_this() {
    let mut place = Place::new().at_level(Level(6));
    put_hall(&mut place, private(), &[("bob", Affiliation::Member)]);
    check(&mut place, "bob", Affiliation::Member, "");

    let results = [
        attempt(&mut place, link("sales")),
        set_bookmark(&mut place, true, &[]),
        invite_dan(&mut place, "sales"),
    ];
    assert_eq!(results, [Err(ConfigureError::LevelTooLow); 3]);
}
