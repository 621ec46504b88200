//! Users register with a room and reserve a nick there (XEP-0045, 7.10 and 7.12).

use super::*;

pub(super) fn register(fixture: &mut Fixture, user: &str, nick: &str) -> String {
    let form = format!(
        "<query xmlns='{}'><x xmlns='jabber:x:data' type='submit'>\
         <field var='muc#register_roomnick'><value>{nick}</value></field></x></query>",
        ns::REGISTER
    );
    fixture.answer(user, "set", ROOM, &form)
}

fn reserved(fixture: &mut Fixture, user: &str) -> String {
    let query = format!("<query xmlns='{}' node='x-roomuser-item'/>", ns::DISCO_INFO);
    fixture.answer(user, "get", ROOM, &query)
}

#[test]
fn a_reserved_nick_is_kept_for_its_owner() {
    let get = format!("<query xmlns='{}'/>", ns::REGISTER);
    let mut fixture = Fixture::with_room(&["ann", "cat"]);
    fixture.set_affiliation("bob@example.test", "member");
    fixture.set_affiliation("dan@example.test", "member");
    let form = fixture.answer("bob", "get", ROOM, &get);
    assert!(form.contains("muc#register_roomnick"), "{form}");
    assert_eq!(register(&mut fixture, "bob", "cat"), "conflict", "in use");
    assert_eq!(register(&mut fixture, "bob", ""), "not-acceptable");
    assert_eq!(register(&mut fixture, "bob", "Боб 🙂"), "");
    let known = fixture.answer("bob", "get", ROOM, &get);
    assert!(
        known.contains("<registered/><username>Боб 🙂</username>"),
        "{known}"
    );
    assert!(reserved(&mut fixture, "bob").contains("name='Боб 🙂'"));
    assert!(!reserved(&mut fixture, "cat").contains("identity"));
    assert_eq!(register(&mut fixture, "dan", "Боб 🙂"), "conflict");
    fixture.presence("dan", &format!("{ROOM}/Боб 🙂"), X);
    assert_eq!(fixture.heard("dan"), ["Боб 🙂!conflict"]);
    fixture.presence("cat", &format!("{ROOM}/Боб 🙂"), "");
    assert_eq!(fixture.heard("cat"), ["Боб 🙂!conflict"]);
    fixture.presence("bob", &format!("{ROOM}/Боб 🙂"), X);
    assert!(
        fixture
            .heard("bob")
            .contains(&"+Боб 🙂 member participant bob@example.test/r 110".to_owned())
    );
    let again = restored(&snapshot(&fixture.harness.router)).expect("whole");
    assert_eq!(again, fixture.harness.router);
}

#[test]
fn a_nick_is_free_again_when_its_owner_has_no_affiliation_any_more() {
    let remove = format!("<query xmlns='{}'><remove/></query>", ns::REGISTER);
    let mut fixture = Fixture::with_room(&["ann"]);
    for way in 0..3 {
        fixture.set_affiliation("bob@example.test", "member");
        assert_eq!(register(&mut fixture, "bob", "b"), "", "{way}");
        assert_eq!(register(&mut fixture, "bob", "c"), "", "another nick");
        match way {
            0 => assert_eq!(fixture.answer("bob", "set", ROOM, &remove), ""),
            1 => {
                let none = "<item affiliation='none' jid='bob@example.test'/>";
                assert_eq!(fixture.administrate("ann", none), "");
            }
            _ => {
                let remove = Command::RemoveUser { name: "bob" };
                fixture.harness.propose(1, &remove);
            }
        }
        assert_eq!(fixture.room().reserved_nicks.len(), 0, "{way}");
        check(&fixture.harness.router);
    }
}

#[test]
fn registration_opens_no_room_that_is_closed() {
    for closed in ["membersonly", "moderatedroom"] {
        let mut fixture = Fixture::with_room(&["ann"]);
        fixture.configure("ann", &[(closed, "1")]);
        assert_eq!(
            register(&mut fixture, "bob", "b"),
            "not-allowed",
            "{closed}"
        );
        fixture.administrate("ann", "<item affiliation='member' jid='bob@example.test'/>");
        assert_eq!(register(&mut fixture, "bob", "b"), "", "{closed}");
        fixture.administrate(
            "ann",
            "<item affiliation='outcast' jid='bob@example.test'/>",
        );
        assert_eq!(register(&mut fixture, "bob", "b"), "forbidden", "{closed}");
    }
}
