//! Users register with a room and reserve a nick there (XEP-0045, 7.10 and 7.12).

use super::*;

pub(super) fn register(place: &mut Place, user: &str, nick: &str) -> String {
    let form = format!(
        "<query xmlns='{}'><x xmlns='jabber:x:data' type='submit'>\
         <field var='muc#register_roomnick'><value>{nick}</value></field></x></query>",
        ns::REGISTER
    );
    place.answer(user, "set", ROOM, &form)
}

fn reserved(place: &mut Place, user: &str) -> String {
    let query = format!("<query xmlns='{}' node='x-roomuser-item'/>", ns::DISCO_INFO);
    place.answer(user, "get", ROOM, &query)
}

#[test]
fn a_reserved_nick_is_kept_for_its_owner() {
    let get = format!("<query xmlns='{}'/>", ns::REGISTER);
    let mut place = Place::with_room(&["ann", "cat"]);
    place.set_affiliation("bob@example.test", "member");
    place.set_affiliation("dan@example.test", "member");
    let form = place.answer("bob", "get", ROOM, &get);
    assert!(form.contains("muc#register_roomnick"), "{form}");
    assert_eq!(register(&mut place, "bob", "cat"), "conflict", "in use");
    assert_eq!(register(&mut place, "bob", ""), "not-acceptable");
    assert_eq!(register(&mut place, "bob", "Боб 🙂"), "");
    let known = place.answer("bob", "get", ROOM, &get);
    assert!(
        known.contains("<registered/><username>Боб 🙂</username>"),
        "{known}"
    );
    assert!(reserved(&mut place, "bob").contains("name='Боб 🙂'"));
    assert!(!reserved(&mut place, "cat").contains("identity"));
    assert_eq!(register(&mut place, "dan", "Боб 🙂"), "conflict");
    place.presence("dan", &format!("{ROOM}/Боб 🙂"), X);
    assert_eq!(place.heard("dan"), ["Боб 🙂!conflict"]);
    place.presence("cat", &format!("{ROOM}/Боб 🙂"), "");
    assert_eq!(place.heard("cat"), ["Боб 🙂!conflict"]);
    place.presence("bob", &format!("{ROOM}/Боб 🙂"), X);
    assert!(
        place
            .heard("bob")
            .contains(&"+Боб 🙂 member participant bob@example.test/r 110".to_owned())
    );
    let again = restored(&snapshot(&place.harness.router)).expect("whole");
    assert_eq!(again, place.harness.router);
}

#[test]
fn a_nick_is_free_again_when_its_owner_has_no_affiliation_any_more() {
    let remove = format!("<query xmlns='{}'><remove/></query>", ns::REGISTER);
    let mut place = Place::with_room(&["ann"]);
    for way in 0..3 {
        place.set_affiliation("bob@example.test", "member");
        assert_eq!(register(&mut place, "bob", "b"), "", "{way}");
        assert_eq!(register(&mut place, "bob", "c"), "", "another nick");
        match way {
            0 => assert_eq!(place.answer("bob", "set", ROOM, &remove), ""),
            1 => {
                let none = "<item affiliation='none' jid='bob@example.test'/>";
                assert_eq!(place.administrate("ann", none), "");
            }
            _ => {
                let remove = Command::RemoveUser { name: "bob" };
                place.harness.propose(1, &remove);
            }
        }
        assert_eq!(place.room().reserved_nicks.len(), 0, "{way}");
        check(&place.harness.router);
    }
}

#[test]
fn registration_opens_no_room_that_is_closed() {
    for closed in ["membersonly", "moderatedroom"] {
        let mut place = Place::with_room(&["ann"]);
        place.configure("ann", &[(closed, "1")]);
        assert_eq!(register(&mut place, "bob", "b"), "not-allowed", "{closed}");
        place.administrate("ann", "<item affiliation='member' jid='bob@example.test'/>");
        assert_eq!(register(&mut place, "bob", "b"), "", "{closed}");
        place.administrate(
            "ann",
            "<item affiliation='outcast' jid='bob@example.test'/>",
        );
        assert_eq!(register(&mut place, "bob", "b"), "forbidden", "{closed}");
    }
}
