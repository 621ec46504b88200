//! Roles and affiliations (XEP-0045, 5, 8, 9 and 10).

use super::*;

/// A room with an owner (`ann`), an admin (`bob`), a moderator without affiliation (`cat`) and a
/// participant (`dan`).
fn ranks() -> Fixture {
    let mut fixture = Fixture::with_room(&USERS);
    let items =
        "<item affiliation='admin' jid='BOB@example.test/x'/><item role='moderator' nick='cat'/>";
    assert_eq!(fixture.administrate("ann", items), "");
    fixture.forget();
    fixture
}

#[test]
fn each_change_needs_its_rank() {
    for (who, item, expected) in [
        ("cat", "role='none' nick='dan'", ""),
        ("bob", "role='visitor' nick='dan'", ""),
        ("cat", "role='moderator' nick='dan'", "forbidden"),
        ("cat", "role='none' nick='bob'", "not-allowed"),
        ("cat", "role='participant' nick='bob'", "not-allowed"),
        ("bob", "role='participant' nick='ann'", "not-allowed"),
        ("bob", "role='moderator' nick='dan'", ""),
        ("bob", "role='participant' nick='cat'", ""),
        ("ann", "role='visitor' nick='bob'", "not-allowed"),
        ("dan", "role='none' nick='cat'", "forbidden"),
        ("ann", "role='none' nick='nobody'", "item-not-found"),
        ("ann", "role='king' nick='dan'", "bad-request"),
        (
            "cat",
            "affiliation='outcast' jid='dan@example.test'",
            "forbidden",
        ),
        ("bob", "affiliation='outcast' jid='dan@example.test'", ""),
        ("bob", "affiliation='outcast' nick='dan'", ""),
        (
            "bob",
            "affiliation='outcast' jid='ann@example.test'",
            "not-allowed",
        ),
        (
            "bob",
            "affiliation='admin' jid='dan@example.test'",
            "forbidden",
        ),
        (
            "bob",
            "affiliation='outcast' jid='bob@example.test'",
            "conflict",
        ),
        (
            "ann",
            "affiliation='outcast' jid='ann@example.test'",
            "conflict",
        ),
        (
            "ann",
            "affiliation='none' jid='ann@example.test'",
            "conflict",
        ),
        ("ann", "affiliation='owner' jid='dan@example.test'", ""),
        ("ann", "affiliation='member' jid='@'", "bad-request"),
    ] {
        let mut fixture = ranks();
        let before = fixture.room().clone();
        let answer = fixture.administrate(who, &format!("<item {item}/>"));
        assert_eq!(answer, expected, "{who} {item}");
        assert_eq!(
            *fixture.room() == before,
            !expected.is_empty(),
            "{who} {item}"
        );
        // If one of several changes is refused, none has an effect.
        let mut fixture = ranks();
        let both = format!("<item affiliation='member' jid='x@example.test'/><item {item}/>");
        let both = fixture.administrate(who, &both);
        let known = fixture.harness.router.affiliation("hall", "x@example.test");
        assert_eq!(
            both.is_empty(),
            known == Affiliation::Member,
            "{who} {item}"
        );
    }
}

#[test]
fn everybody_is_told_of_a_change() {
    for (item, told, own) in [
        (
            "role='none' nick='dan'><reason>out</reason>",
            "-dan none none 'out' 307",
            "-dan none none dan@example.test/r 'out' 110 307",
        ),
        (
            "affiliation='outcast' jid='dan@example.test'>",
            "-dan outcast none 301",
            "-dan outcast none dan@example.test/r 110 301",
        ),
        (
            "affiliation='admin' jid='dan@example.test'>",
            "+dan admin moderator",
            "+dan admin moderator dan@example.test/r 110",
        ),
        (
            "role='visitor' nick='dan'>",
            "+dan none visitor",
            "+dan none visitor dan@example.test/r 110",
        ),
    ] {
        let mut fixture = Fixture::with_room(&USERS);
        assert_eq!(
            fixture.administrate("ann", &format!("<item {item}</item>")),
            ""
        );
        assert_eq!(fixture.heard("bob"), [told]);
        assert_eq!(fixture.heard("dan"), [own]);
    }
}

#[test]
fn who_is_no_member_any_more_leaves_a_members_only_room() {
    let mut fixture = Fixture::with_room(&["ann", "bob", "cat"]);
    let member = "<item affiliation='member' jid='cat@example.test'/>";
    fixture.administrate("ann", member);
    fixture.forget();
    fixture.configure("ann", &[("membersonly", "1")]);
    assert_eq!(
        fixture.heard("bob"),
        ["-bob none none bob@example.test/r 110 322"]
    );
    assert_eq!(fixture.heard("cat"), ["-bob none none 322", "room:  104"]);
    fixture.administrate("ann", &member.replace("member", "none"));
    assert_eq!(
        fixture.heard("cat"),
        ["-cat none none cat@example.test/r 110 321"]
    );
}

#[test]
fn lists_are_shown_to_who_may_see_them() {
    let list = |what: &str| format!("<query xmlns='{}'><item {what}/></query>", ns::MUC_ADMIN);
    for (who, what, expected) in [
        ("ann", "affiliation='admin'", "bob@example.test"),
        ("bob", "affiliation='owner'", "ann@example.test"),
        ("cat", "affiliation='owner'", "forbidden"),
        ("cat", "role='participant'", "nick='dan'"),
        ("dan", "role='participant'", "forbidden"),
        ("ann", "", "bad-request"),
    ] {
        let answer = ranks().answer(who, "get", ROOM, &list(what));
        assert!(answer.contains(expected), "{who} {what}: {answer}");
    }
}

#[test]
fn a_removed_user_leaves_no_affiliation_to_the_next_one_of_this_name() {
    let mut fixture = ranks();
    fixture
        .harness
        .propose(1, &Command::RemoveUser { name: "bob" });
    let rank = fixture
        .harness
        .router
        .affiliation("hall", "bob@example.test");
    assert_eq!(rank, Affiliation::None);
    assert_eq!(fixture.heard("dan"), ["-bob admin none"]);
}
