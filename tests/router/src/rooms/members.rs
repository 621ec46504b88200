//! What apps need to keep their lists of members and of groups.

use super::*;
use xmpp_core::modules::muc::{self, Affiliation, RoomChange};

const DAN: &str = "dan@example.test";

/// Ann owns a persistent private group that shows real JIDs, and Bob is a member in it.
fn group() -> Fixture {
    group_at(Level::NEWEST)
}

fn group_at(level: Level) -> Fixture {
    let mut fixture = Fixture::with_room_at(level, &["ann", "bob"]);
    fixture.administrate("ann", "<item affiliation='member' jid='bob@example.test'/>");
    let private = [("membersonly", "1"), ("persistentroom", "1")];
    fixture.configure("ann", &[private[0], private[1], ("whois", "anyone")]);
    fixture.forget();
    fixture
}

/// The affiliations of Dan that the room has announced to a user by messages.
fn announced(fixture: &mut Fixture, user: &str) -> Vec<String> {
    let queue = fixture.harness.session(session(user)).queue.after(0);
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
    fixture.heard(user);
    found
}

fn affiliate(fixture: &mut Fixture, affiliation: &str) {
    let item = format!("<item affiliation='{affiliation}' jid='{DAN}'/>");
    let query = format!("<query xmlns='{}'>{item}</query>", ns::MUC_ADMIN);
    fixture.ask("ann", "set", ROOM, &query);
}

fn invite(fixture: &mut Fixture, user: &str) -> String {
    let x = format!("<x xmlns='{}'><invite to='{DAN}'/></x>", ns::MUC_USER);
    fixture.say(user, "message", &format!("to='{ROOM}'>{x}"));
    let waiting = &fixture.harness.router.user("dan").expect("there").offline;
    waiting.after(0).map(text).last().expect("an invitation")
}

fn register(fixture: &mut Fixture, user: &str, content: &str) -> String {
    let query = format!("<query xmlns='{}'>{content}</query>", ns::REGISTER);
    fixture.answer(user, "set", ROOM, &query)
}

fn put(fixture: &mut Fixture, affiliation: Affiliation) {
    let expected = fixture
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
    fixture.harness.propose(1, &command.into());
}

fn destroy(fixture: &mut Fixture, attributes: &str) {
    let query = format!(
        "<query xmlns='{}'><destroy {attributes}/></query>",
        ns::MUC_OWNER
    );
    assert_eq!(fixture.answer("ann", "set", ROOM, &query), "");
    fixture.forget();
}

#[test]
fn xep_0045_9_3_every_change_of_an_absent_users_affiliation_is_announced() {
    let mut fixture = group();
    invite(&mut fixture, "ann");
    affiliate(&mut fixture, "admin");
    affiliate(&mut fixture, "admin");
    affiliate(&mut fixture, "outcast");
    put(&mut fixture, Affiliation::Member);
    assert_eq!(register(&mut fixture, "dan", "<remove/>"), "");
    assert_eq!(
        announced(&mut fixture, "ann"),
        ["member", "admin", "outcast", "member", "none"]
    );
    affiliate(&mut fixture, "member");
    let remove = Command::RemoveUser { name: "dan" };
    fixture.harness.propose(1, &remove);
    assert_eq!(
        announced(&mut fixture, "bob"),
        [
            "member", "admin", "outcast", "member", "none", "member", "none"
        ]
    );
    check(&fixture.harness.router);
}

#[test]
fn an_affiliation_is_announced_only_to_those_who_see_real_jids_and_get_no_presence() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    affiliate(&mut fixture, "member");
    assert_eq!(announced(&mut fixture, "ann"), ["member"]);
    assert_eq!(fixture.heard("bob"), [""; 0]);
    fixture.enter("dan");
    affiliate(&mut fixture, "none");
    assert_eq!(announced(&mut fixture, "ann"), [""; 0]);
    // Nobody gets the presence of a participant now.
    fixture.leave("dan");
    fixture.configure("ann", &[("presencebroadcast", "moderator")]);
    fixture.enter("dan");
    affiliate(&mut fixture, "member");
    assert_eq!(announced(&mut fixture, "ann"), ["member"]);
}

#[test]
fn a_member_leaves_by_removing_the_registration_and_an_owner_stays() {
    let mut fixture = group();
    assert_eq!(register(&mut fixture, "bob", "<remove/>"), "");
    assert_eq!(
        fixture.heard("ann"),
        [format!("-bob none none {} 321", full("bob"))]
    );
    fixture.enter("bob");
    assert_eq!(fixture.heard("bob"), ["bob!registration-required"]);
    assert_eq!(register(&mut fixture, "ann", "<username>a</username>"), "");
    assert_eq!(register(&mut fixture, "ann", "<remove/>"), "");
    let room = fixture.room();
    assert_eq!((room.affiliations.len(), room.reserved_nicks.len()), (1, 0));
}

#[test]
fn xep_0045_7_8_2_an_invitation_has_the_real_jid_if_the_invitee_will_see_it() {
    let real = format!("<invite from='{}'", full("ann"));
    let mut fixture = group();
    assert!(invite(&mut fixture, "ann").contains(&real));
    for to in [&full("ann"), "ann@example.test"] {
        fixture.forget();
        let x = format!("<x xmlns='{}'><decline to='{to}'/></x>", ns::MUC_USER);
        fixture.say("dan", "message", &format!("to='{ROOM}'>{x}"));
        let got = fixture.harness.queue(session("ann")).concat();
        assert!(got.contains(&format!("<decline from='{DAN}'")), "{to}");
    }
    fixture.configure("ann", &[("whois", "moderators")]);
    assert!(!invite(&mut fixture, "ann").contains("ann@"));
    affiliate(&mut fixture, "admin");
    assert!(invite(&mut fixture, "ann").contains(&real));
}

#[test]
fn a_destroyed_persistent_room_is_gone_for_31_days() {
    let mut fixture = group();
    destroy(&mut fixture, &format!("jid='tée@{ROOMS}'"));
    fixture.harness.wait(31 * 86_400 - 60);
    fixture.enter("bob");
    let error = fixture.harness.queue(session("bob")).concat();
    let venue = format!(">xmpp:t%c3%a9e@{ROOMS}?join</gone>");
    assert!(error.contains(&venue) && error.contains(X), "{error}");
    fixture.chat("bob", "hello");
    assert_eq!(fixture.heard("bob"), ["bob!gone", "room!gone"]);
    let info = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
    assert_eq!(fixture.answer("ann", "get", ROOM, &info), "gone");
    fixture.harness.wait(3660);
    fixture.enter("bob");
    assert!(fixture.heard("bob")[0].ends_with("201"));
}

#[test]
fn administrators_and_owners_of_all_rooms_create_a_destroyed_room_again() {
    let mut fixture = group();
    let remove = Command::DestroyRoom { room: "hall" };
    fixture.harness.propose(1, &remove);
    fixture.forget();
    fixture.enter("dan");
    assert_eq!(fixture.heard("dan"), ["dan!gone"]);
    put(&mut fixture, Affiliation::Owner);
    fixture.enter("dan");
    assert_eq!(fixture.room().occupants.len(), 1);

    fixture.harness.propose(1, &remove);
    let serve = Command::ServeRooms {
        domain: ROOMS,
        salt: 7,
        creators: Vec::new(),
        owners: vec!["cat@example.test"],
    };
    fixture.harness.propose(1, &serve);
    fixture.enter("cat");
    // The new room is temporary, and leaves no tombstone.
    fixture.harness.propose(1, &remove);
    fixture.enter("bob");
    assert_eq!(fixture.room().occupants.len(), 1);
}

#[test]
fn level_5_has_none_of_these_rules() {
    let mut fixture = group_at(Level(5));
    assert!(invite(&mut fixture, "ann").contains(&format!("<invite from='{ROOM}/ann'")));
    assert_eq!(register(&mut fixture, "dan", "<remove/>"), "item-not-found");
    assert_eq!(fixture.heard("bob"), [""; 0]);
    destroy(&mut fixture, "");
    fixture.enter("bob");
    assert_eq!(fixture.room().occupants.len(), 1);
}
