//! What apps need to keep their lists of members and of groups.

use super::*;
use xmpp_core::modules::muc::{self, Affiliation, RoomChange};

const DAN: &str = "dan@example.test";

/// Ann owns a persistent private group that shows real JIDs, and Bob is a member in it.
fn group() -> Place {
    group_at(Level::NEWEST)
}

fn group_at(level: Level) -> Place {
    let mut place = Place::with_room_at(level, &["ann", "bob"]);
    place.administrate("ann", "<item affiliation='member' jid='bob@example.test'/>");
    let private = [("membersonly", "1"), ("persistentroom", "1")];
    place.configure("ann", &[private[0], private[1], ("whois", "anyone")]);
    place.forget();
    place
}

/// The affiliations of Dan that the room has announced to a user by messages.
fn announced(place: &mut Place, user: &str) -> Vec<String> {
    let queue = place.harness.session(session(user)).queue.after(0);
    let messages = queue.map(|it| &it.stanza);
    let found = messages
        .filter(|it| it.kind == Kind::Message && it.from().as_deref() == Some(ROOM))
        .filter_map(|it| {
            it.children()
                .find(|it| it.is("x", ns::MUC_USER))?
                .child("item")
        })
        .filter(|it| it.value("jid").as_deref() == Some(DAN))
        .filter_map(|it| it.value("affiliation").map(String::from))
        .collect();
    place.heard(user);
    found
}

fn affiliate(place: &mut Place, affiliation: &str) {
    let item = format!("<item affiliation='{affiliation}' jid='{DAN}'/>");
    let query = format!("<query xmlns='{}'>{item}</query>", ns::MUC_ADMIN);
    place.ask("ann", "set", ROOM, &query);
}

fn invite(place: &mut Place, user: &str) -> String {
    let x = format!("<x xmlns='{}'><invite to='{DAN}'/></x>", ns::MUC_USER);
    place.say(user, "message", &format!("to='{ROOM}'>{x}"));
    let waiting = &place.harness.router.user("dan").expect("there").offline;
    waiting.after(0).map(text).last().expect("an invitation")
}

fn register(place: &mut Place, user: &str, content: &str) -> String {
    let query = format!("<query xmlns='{}'>{content}</query>", ns::REGISTER);
    place.answer(user, "set", ROOM, &query)
}

fn put(place: &mut Place, affiliation: Affiliation) {
    let expected = place
        .harness
        .router
        .room("hall")
        .map(|it| it.settings.clone());
    let settings = RoomSettings {
        persistent: true,
        ..expected.clone().unwrap_or_default()
    };
    let change = RoomChange {
        expected,
        settings,
        affiliations: vec![(DAN.to_owned(), affiliation)],
    };
    let room = "hall".to_owned();
    let command = muc::Command::Put { room, change };
    place.harness.propose(1, &command.into());
}

fn destroy(place: &mut Place, attributes: &str) {
    let query = format!(
        "<query xmlns='{}'><destroy {attributes}/></query>",
        ns::MUC_OWNER
    );
    assert_eq!(place.answer("ann", "set", ROOM, &query), "");
    place.forget();
}

#[test]
fn xep_0045_9_3_every_change_of_an_absent_users_affiliation_is_announced() {
    let mut place = group();
    invite(&mut place, "ann");
    affiliate(&mut place, "admin");
    affiliate(&mut place, "admin");
    affiliate(&mut place, "outcast");
    put(&mut place, Affiliation::Member);
    assert_eq!(register(&mut place, "dan", "<remove/>"), "");
    assert_eq!(
        announced(&mut place, "ann"),
        ["member", "admin", "outcast", "member", "none"]
    );
    affiliate(&mut place, "member");
    let remove = Command::RemoveUser { name: "dan" };
    place.harness.propose(1, &remove);
    assert_eq!(
        announced(&mut place, "bob"),
        [
            "member", "admin", "outcast", "member", "none", "member", "none"
        ]
    );
    check(&place.harness.router);
}

#[test]
fn an_affiliation_is_announced_only_to_those_who_see_real_jids_and_get_no_presence() {
    let mut place = Place::with_room(&["ann", "bob"]);
    affiliate(&mut place, "member");
    assert_eq!(announced(&mut place, "ann"), ["member"]);
    assert_eq!(place.heard("bob"), [""; 0]);
    place.enter("dan");
    affiliate(&mut place, "none");
    assert_eq!(announced(&mut place, "ann"), [""; 0]);
    // Nobody gets the presence of a participant now.
    place.leave("dan");
    place.configure("ann", &[("presencebroadcast", "moderator")]);
    place.enter("dan");
    affiliate(&mut place, "member");
    assert_eq!(announced(&mut place, "ann"), ["member"]);
}

#[test]
fn a_member_leaves_by_removing_the_registration_and_an_owner_stays() {
    let mut place = group();
    assert_eq!(register(&mut place, "bob", "<remove/>"), "");
    assert_eq!(
        place.heard("ann"),
        [format!("-bob none none {} 321", full("bob"))]
    );
    place.enter("bob");
    assert_eq!(place.heard("bob"), ["bob!registration-required"]);
    assert_eq!(register(&mut place, "ann", "<username>a</username>"), "");
    assert_eq!(register(&mut place, "ann", "<remove/>"), "");
    let room = place.room();
    assert_eq!((room.affiliations.len(), room.reserved_nicks.len()), (1, 0));
}

#[test]
fn xep_0045_7_8_2_an_invitation_has_the_real_jid_if_the_invitee_will_see_it() {
    let real = format!("<invite from='{}'", full("ann"));
    let mut place = group();
    assert!(invite(&mut place, "ann").contains(&real));
    for to in [&full("ann"), "ann@example.test"] {
        place.forget();
        let x = format!("<x xmlns='{}'><decline to='{to}'/></x>", ns::MUC_USER);
        place.say("dan", "message", &format!("to='{ROOM}'>{x}"));
        let got = place.harness.queue(session("ann")).concat();
        assert!(got.contains(&format!("<decline from='{DAN}'")), "{to}");
    }
    place.configure("ann", &[("whois", "moderators")]);
    assert!(!invite(&mut place, "ann").contains("ann@"));
    affiliate(&mut place, "admin");
    assert!(invite(&mut place, "ann").contains(&real));
}

#[test]
fn a_destroyed_persistent_room_is_gone_for_31_days() {
    let mut place = group();
    destroy(&mut place, &format!("jid='tée@{ROOMS}'"));
    place.harness.wait(31 * 86_400 - 60);
    place.enter("bob");
    let error = place.harness.queue(session("bob")).concat();
    let venue = format!(">xmpp:t%c3%a9e@{ROOMS}?join</gone>");
    assert!(error.contains(&venue) && error.contains(X), "{error}");
    place.chat("bob", "hello");
    assert_eq!(place.heard("bob"), ["bob!gone", "room!gone"]);
    let info = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
    assert_eq!(place.answer("ann", "get", ROOM, &info), "gone");
    place.harness.wait(3660);
    place.enter("bob");
    assert!(place.heard("bob")[0].ends_with("201"));
}

#[test]
fn administrators_and_owners_of_all_rooms_create_a_destroyed_room_again() {
    let mut place = group();
    let remove = Command::DestroyRoom { room: "hall" };
    place.harness.propose(1, &remove);
    place.forget();
    place.enter("dan");
    assert_eq!(place.heard("dan"), ["dan!gone"]);
    put(&mut place, Affiliation::Owner);
    place.enter("dan");
    assert_eq!(place.room().occupants.len(), 1);

    place.harness.propose(1, &remove);
    let serve = Command::ServeRooms {
        domain: ROOMS,
        salt: 7,
        creators: Vec::new(),
        owners: vec!["cat@example.test"],
    };
    place.harness.propose(1, &serve);
    place.enter("cat");
    // The new room is temporary, and leaves no tombstone.
    place.harness.propose(1, &remove);
    place.enter("bob");
    assert_eq!(place.room().occupants.len(), 1);
}

#[test]
fn level_5_has_none_of_these_rules() {
    let mut place = group_at(Level(5));
    assert!(invite(&mut place, "ann").contains(&format!("<invite from='{ROOM}/ann'")));
    assert_eq!(register(&mut place, "dan", "<remove/>"), "item-not-found");
    assert_eq!(place.heard("bob"), [""; 0]);
    destroy(&mut place, "");
    place.enter("bob");
    assert_eq!(place.room().occupants.len(), 1);
}
