//! The group of all users.

use super::*;
use crate::accounts::admit;
use xmpp_core::modules::accounts::{Command as Account, DisabledBy};
use xmpp_core::modules::shared_roster::{MEMBERS, members_of};

fn everyone(name: &str, is_on: bool) -> groups::Command {
    groups::Command::Put(Change {
        everyone: Some(is_on),
        ..group(name)
    })
}

fn members(place: &Place) -> Vec<&str> {
    members_of(&place.harness.router, DOMAIN, "sales")
        .filter_map(|it| it.split('@').next())
        .collect()
}

fn roster(place: &mut Place) -> String {
    place.answer(
        "ann",
        "get",
        "ann@example.test",
        "<query xmlns='jabber:iq:roster'/>",
    )
}

#[test]
fn it_has_all_who_can_log_in_whatever_their_other_groups() {
    let mut place = office();
    run(&mut place, everyone("sales", true));
    assert_eq!(
        attempt(&mut place, everyone("other", true)),
        Err(ConfigureError::Exists)
    );
    roster(&mut place);

    run(&mut place, admit("eve", None, "s"));
    assert!(queue(&place, "ann").contains("eve@example.test"));
    run(
        &mut place,
        Command::PutUser {
            name: "bot",
            expected: 0,
            sealed: b"",
            most: 9,
        },
    );
    run(&mut place, set("bob", &["sports"]));
    run(
        &mut place,
        Account::Disable(jid("cat"), DisabledBy::Administrator),
    );
    renames::rename(&mut place, "dan", "don");
    assert_eq!(members(&place), ["ann", "bob", "don", "eve"]);
    assert_eq!(place.room().affiliations.len(), 4);
    check(&mut place, "bob", Affiliation::Member, GIVEN);

    run(&mut place, Account::Enable(jid("cat")));
    renames::remove(&mut place, "don");
    assert_eq!(members(&place), ["ann", "bob", "cat", "eve"]);
    assert_eq!(
        roster(&mut place).matches("<group>sales</group>").count(),
        3
    );
}

#[test]
fn turning_it_off_leaves_the_members_who_were_added_by_name() {
    let mut place = office();
    run(&mut place, set("bob", &["sales"]));
    run(&mut place, everyone("sales", true));
    roster(&mut place);

    run(&mut place, everyone("sales", false));
    assert_eq!(
        queue(&place, "ann")
            .matches("subscription='remove'")
            .count(),
        3
    );
    assert_eq!(members(&place), ["bob"]);
    check(&mut place, "bob", Affiliation::Member, GIVEN);
    check(&mut place, "cat", Affiliation::None, "");
}

#[test]
fn a_large_group_changes_in_steps_and_fills_its_vacancies() {
    let mut place = office();
    place.harness.twins = None;
    let users =
        (rooms::USERS.len()..MEMBERS).map(|at| admit(&format!("u{at}"), None, "s").encode());
    let users: Vec<Bytes> = users.collect();
    let header = place.harness.header(9, 1, users.len() as u32);
    place.harness.chunk(header, &users);

    run(&mut place, everyone("sales", true));
    assert!(members(&place).len() < MEMBERS / 4);
    settle(&mut place);
    assert_eq!(
        [members(&place).len(), place.room().affiliations.len()],
        [MEMBERS; 2]
    );

    for name in ["x", "y", "z"] {
        run(&mut place, admit(name, None, "s"));
    }
    for name in ["u5", "u6"] {
        renames::remove(&mut place, name);
    }
    settle(&mut place);
    assert_eq!(members(&place)[MEMBERS - 2..], ["x", "y"]);

    run(
        &mut place,
        groups::Command::Put(Change {
            remove_rooms: vec![hall()],
            ..group("sales")
        }),
    );
    assert!(settle(&mut place) > 1);
    assert_eq!(place.room().affiliations.len(), 1);
}
