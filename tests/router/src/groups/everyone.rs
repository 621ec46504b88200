//! The group of all users.

use super::*;
use crate::accounts::admit;
use xmpp_core::modules::accounts::{Command as Account, DisabledBy};
use xmpp_core::modules::shared_roster::members_of;
use xmpp_rules::limits::MAX_GROUP_MEMBERS;

fn everyone(name: &str, is_on: bool) -> groups::Command {
    groups::Command::Put(Change {
        everyone: Some(is_on),
        ..group(name)
    })
}

fn members(fixture: &Fixture) -> Vec<&str> {
    members_of(&fixture.harness.router, DOMAIN, "sales")
        .filter_map(|it| it.split('@').next())
        .collect()
}

fn company(level: Level, size: usize) -> Fixture {
    let mut fixture = office_at(level);
    fixture.harness.twins = None;

    let users = (rooms::USERS.len()..size).map(|at| admit(&format!("u{at}"), None, "s").encode());
    let users: Vec<Bytes> = users.collect();
    let header = fixture.harness.header(9, 1, users.len() as u32);
    fixture.harness.chunk(header, &users);
    fixture
}

fn roster(fixture: &mut Fixture) -> String {
    fixture.answer(
        "ann",
        "get",
        "ann@example.test",
        "<query xmlns='jabber:iq:roster'/>",
    )
}

#[test]
fn it_has_all_who_can_log_in_whatever_their_other_groups() {
    let mut fixture = office();
    run(&mut fixture, everyone("sales", true));
    assert_eq!(
        attempt(&mut fixture, everyone("other", true)),
        Err(ConfigureError::Exists)
    );
    roster(&mut fixture);

    run(&mut fixture, admit("eve", None, "s"));
    assert!(queue(&fixture, "ann").contains("eve@example.test"));
    run(
        &mut fixture,
        Command::PutUser {
            name: "bot",
            expected: 0,
            sealed: b"",
            max_users: 9,
        },
    );
    run(&mut fixture, set("bob", &["sports"]));
    run(
        &mut fixture,
        Account::Disable(jid("cat"), DisabledBy::Administrator),
    );
    renames::rename(&mut fixture, "dan", "don");
    assert_eq!(members(&fixture), ["ann", "bob", "don", "eve"]);
    assert_eq!(fixture.room().affiliations.len(), 4);
    check(&mut fixture, "bob", Affiliation::Member, GIVEN);

    run(&mut fixture, Account::Enable(jid("cat")));
    renames::remove(&mut fixture, "don");
    assert_eq!(members(&fixture), ["ann", "bob", "cat", "eve"]);
    assert_eq!(
        roster(&mut fixture).matches("<group>sales</group>").count(),
        3
    );
}

#[test]
fn turning_it_off_leaves_the_members_who_were_added_by_name() {
    let mut fixture = office();
    run(&mut fixture, set("bob", &["sales"]));
    run(&mut fixture, everyone("sales", true));
    roster(&mut fixture);

    run(&mut fixture, everyone("sales", false));
    assert_eq!(
        queue(&fixture, "ann")
            .matches("subscription='remove'")
            .count(),
        3
    );
    assert_eq!(members(&fixture), ["bob"]);
    check(&mut fixture, "bob", Affiliation::Member, GIVEN);
    check(&mut fixture, "cat", Affiliation::None, "");
}

#[test]
fn a_large_group_changes_in_steps_and_fills_its_vacancies() {
    let mut fixture = company(Level::NEWEST, MAX_GROUP_MEMBERS);
    run(&mut fixture, everyone("sales", true));
    assert!(members(&fixture).len() < MAX_GROUP_MEMBERS / 4);
    settle(&mut fixture);
    assert_eq!(
        [members(&fixture).len(), fixture.room().affiliations.len()],
        [MAX_GROUP_MEMBERS; 2]
    );

    for name in ["x", "y", "z"] {
        run(&mut fixture, admit(name, None, "s"));
    }
    for name in ["u5", "u6"] {
        renames::remove(&mut fixture, name);
    }
    settle(&mut fixture);
    assert_eq!(members(&fixture)[MAX_GROUP_MEMBERS - 2..], ["x", "y"]);

    run(
        &mut fixture,
        groups::Command::Put(Change {
            remove_rooms: vec![hall()],
            ..group("sales")
        }),
    );
    assert!(settle(&mut fixture) > 1);
    assert_eq!(fixture.room().affiliations.len(), 1);
}

#[test]
fn users_beyond_its_contacts_get_and_lose_its_rooms() {
    let size = MAX_GROUP_MEMBERS + 300;
    let mut fixture = company(Level::NEWEST, size);
    run(&mut fixture, everyone("sales", true));
    settle(&mut fixture);
    assert_eq!(members(&fixture).len(), MAX_GROUP_MEMBERS);
    assert_eq!(fixture.room().affiliations.len(), size);

    run(&mut fixture, admit("x", None, "s"));
    assert_eq!(affiliation(&fixture, "x"), Affiliation::Member);
    renames::rename(&mut fixture, "x", "y");
    run(
        &mut fixture,
        Account::Disable(jid("y"), DisabledBy::Administrator),
    );
    assert_eq!(fixture.room().affiliations.len(), size);
    run(&mut fixture, Account::Enable(jid("y")));
    assert_eq!(affiliation(&fixture, "y"), Affiliation::Member);

    // Guests and bans fit, and the shortened list has all members who are in no group.
    let items =
        "<item jid='z@x.test' affiliation='member'/><item jid='spam.test' affiliation='outcast'/>";
    assert_eq!(fixture.administrate("ann", items), "");
    let query =
        "<query xmlns='http://jabber.org/protocol/muc#admin'><item affiliation='member'/></query>";
    let list = fixture.answer("ann", "get", ROOM, query);
    assert!(
        list.contains("z@x.test")
            && (MAX_GROUP_MEMBERS..size).contains(&list.matches("<item").count())
    );

    let all = fixture.room().affiliations.values();
    let count = all.filter(|it| **it == Affiliation::Member).count();
    assert!(list.contains(&format!("<count>{count}</count>")));
    assert!(groups::cut_rooms(&fixture.harness.router).contains(ROOM));

    run(&mut fixture, everyone("sales", false));
    settle(&mut fixture);
    assert!(!fixture.answer("ann", "get", ROOM, query).contains("<count"));
    assert_eq!(fixture.room().affiliations.len(), 3);
}

#[test]
fn those_who_were_left_out_get_the_rooms_when_the_level_rises() {
    let mut fixture = company(Level::GROUP_ROOMS, MAX_GROUP_MEMBERS);
    run(&mut fixture, everyone("sales", true));
    settle(&mut fixture);
    run(&mut fixture, admit("x", None, "s"));
    assert_eq!(affiliation(&fixture, "x"), Affiliation::None);

    let to = Level::COMMON_ROOMS;
    fixture.harness.propose(1, &Command::Raise { to });
    settle(&mut fixture);
    assert_eq!(affiliation(&fixture, "x"), Affiliation::Member);
}
