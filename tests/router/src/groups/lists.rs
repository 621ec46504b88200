//! Affiliations, bans and reserved nicks in the room of a group.

use super::*;
use xmpp_core::modules::shared_roster::{self, Membership};

fn affiliate(fixture: &mut Fixture, user: &str, new: &str) -> String {
    fixture.administrate(
        "ann",
        &format!("<item jid='{}' affiliation='{new}'/>", jid(user)),
    )
}

#[test]
fn a_demoted_or_unbanned_member_loses_the_room_with_the_group() {
    for (level, left) in [
        (Level::GROUP_ROOMS, Affiliation::Member),
        (Level::NEWEST, Affiliation::None),
    ] {
        for between in ["admin", "owner", "outcast"] {
            let mut fixture = office_at(level);
            run(&mut fixture, set("bob", &["sales"]));
            for user in ["bob", "cat"] {
                assert_eq!(affiliate(&mut fixture, user, between), "");
                assert_eq!(affiliate(&mut fixture, user, "member"), "");
            }
            settle(&mut fixture);
            check(&mut fixture, "bob", Affiliation::Member, GIVEN);

            run(&mut fixture, set("bob", &[]));
            assert_eq!(affiliation(&fixture, "bob"), left, "{between}");
            assert_eq!(affiliation(&fixture, "cat"), Affiliation::Member);
        }
    }
}

#[test]
fn members_bans_and_groups_do_not_take_each_others_space() {
    let mut fixture = office();
    fixture.harness.twins = None;
    for (prefix, count, new) in [
        ("m", 999, Affiliation::Member),
        ("b", 999, Affiliation::Outcast),
    ] {
        let names = Vec::from_iter((0..count).map(|at| format!("{prefix}{at}")));
        let users = Vec::from_iter(names.iter().map(|it| (it.as_str(), new)));
        put_hall(&mut fixture, private(), &users);
    }
    run(&mut fixture, set("bob", &["sales"]));
    assert_eq!(affiliation(&fixture, "bob"), Affiliation::Member);

    let full = "resource-constraint";
    for (user, new, answer) in [
        ("cat", "member", full),
        ("bob", "member", ""),
        ("bob", "admin", full),
        ("m1", "admin", ""),
        ("cat", "outcast", ""),
        ("dan", "outcast", full),
        ("m2", "outcast", full),
        ("b1", "member", full),
    ] {
        assert_eq!(affiliate(&mut fixture, user, new), answer, "{user} {new}");
    }

    let change = room_change(&fixture, private(), &[("m2", Affiliation::Outcast)]);
    let room = "hall".to_owned();
    assert_eq!(
        attempt(&mut fixture, muc::Command::Put { room, change }),
        Err(ConfigureError::Full)
    );
}

#[test]
fn the_member_list_omits_a_user_whose_erasure_is_pending() {
    use xmpp_core::modules::erasure::{Command, Target};

    let query = format!(
        "<query xmlns='{}'><item affiliation='member'/></query>",
        ns::MUC_ADMIN
    );
    for (level, is_listed) in [(Level(8), true), (Level::NEWEST, false)] {
        let mut fixture = office_at(level);
        assert_eq!(affiliate(&mut fixture, "bob", "member"), "");
        let lists_bob = |it: &mut Fixture| it.answer("ann", "get", ROOM, &query).contains("bob@");

        run(
            &mut fixture,
            Command::Schedule(Target::User(jid("bob")), 1 << 40),
        );
        assert_eq!(lists_bob(&mut fixture), is_listed);
        run(&mut fixture, Command::Cancel(Target::User(jid("bob"))));
        assert!(lists_bob(&mut fixture));
    }
}

#[test]
fn nobody_registers_the_name_of_a_colleague() {
    for (level, refusal) in [(Level::GROUP_ROOMS, ""), (Level::NEWEST, "conflict")] {
        let mut fixture = office_at(level);
        for (user, name) in [("bob", "Kim Lee"), ("cat", "Cat Fox"), ("dan", "Kim Lee")] {
            let membership = Membership::new(name, ["sales".to_owned()]).expect("valid");
            run(
                &mut fixture,
                shared_roster::Command::Set(jid(user), membership),
            );
        }

        for (nick, answer) in [
            ("cat", refusal),
            ("Cat", refusal),
            ("Cat Fox", refusal),
            ("Kim Lee", ""),
            ("bob", ""),
            ("Tiger", ""),
        ] {
            let query =
                format!("<query xmlns='jabber:iq:register'><username>{nick}</username></query>");
            assert_eq!(fixture.answer("bob", "set", ROOM, &query), answer, "{nick}");
        }
    }
}
