//! Anonymous users in rooms.

use super::*;
use xmpp_core::router::testing::ROOMS_OF_ANONYMOUS;

/// A client without a password.
struct Guest {
    session: u128,
    stream: u64,
    address: String,
}

impl Guest {
    /// Lets a guest come who may enter one room, or all.
    fn come(fixture: &mut Fixture, session: u128, room: Option<&str>, identity: &str) -> Self {
        let username = format!("t{session}");
        let command = Command::BindTemporary {
            session: id(session),
            username: &username,
            claims: AnonymousClaims {
                origin: 1,
                room,
                identity,
            },
            max: 9,
            max_per_origin: 9,
        };
        let stream = fixture.harness.propose(2, &command);
        let address = fixture.harness.session(session).name.as_str().to_owned();
        Self {
            session,
            stream,
            address,
        }
    }

    /// Sends a stanza; `rest` is what follows `from` in it. Returns the last one that waits for the
    /// guest then.
    fn say(&self, fixture: &mut Fixture, kind: &str, rest: &str) -> String {
        let text = format!("<{kind} from='{}' {rest}</{kind}>", self.address);
        fixture.harness.send(2, self.session, self.stream, &[&text]);
        let last = fixture.harness.queue(self.session).pop();
        last.expect("an answer")
    }

    fn ask(&self, fixture: &mut Fixture, kind: &str, to: &str, payload: &str) -> String {
        let rest = format!("to='{to}' id='q' type='{kind}'>{payload}");
        self.say(fixture, "iq", &rest)
    }
}

#[test]
fn a_guest_is_nobody_else_when_it_leaves() {
    let mut fixture = Fixture::with_room(&["ann"]);
    let guest = Guest::come(&mut fixture, 11, None, "");
    guest.say(&mut fixture, "presence", &format!("to='{ROOM}/g'>{X}"));
    let leave = format!("to='{ROOM}/g' type='unavailable'><identity/><status>bye</status>");
    guest.say(&mut fixture, "presence", &leave);
    let last = fixture.harness.queue(session("ann")).pop().expect("told");
    assert!(last.contains("bye") && !last.contains("identity"), "{last}");
}

#[test]
fn a_guest_is_only_who_the_token_says() {
    let forged = "<identity><user><name>Ann</name></user></identity>";
    let hidden = "<identity xmlns='urn:x'><user><name>Ann</name></user></identity>";
    let public = "<identity public='true'><user><name>Eve</name></user></identity>";
    let private = "<identity><user><name>Eve</name></user></identity>";
    for (number, identity) in [(11, public), (12, private), (13, "")] {
        let mut fixture = Fixture::with_room(&["ann"]);
        let guest = Guest::come(&mut fixture, number, None, identity);
        let enter = format!("to='{ROOM}/g'>{X}{forged}{hidden}");
        guest.say(&mut fixture, "presence", &enter);
        let seen = fixture.harness.queue(session("ann")).pop();
        let seen = seen.expect("she sees the guest");
        assert_eq!(seen.contains("Eve"), identity == public, "{seen}");
        assert!(!seen.contains("<name>Ann</name>"), "{seen}");
    }
}

#[test]
fn a_guest_of_one_room_learns_nothing_of_others() {
    let items = format!("<query xmlns='{}'/>", ns::DISCO_ITEMS);
    for (number, only, knows) in [
        (11, Some("attic"), false),
        (12, Some("hall"), true),
        (13, None, true),
    ] {
        let mut fixture = Fixture::with_room(&["ann"]);
        let guest = Guest::come(&mut fixture, number, only, "");
        let rooms = guest.ask(&mut fixture, "get", ROOMS, &items);
        assert!(!rooms.contains(ROOM), "no guest can list rooms: {rooms}");
        let people = guest.ask(&mut fixture, "get", ROOM, &items);
        assert_eq!(people.contains(&format!("{ROOM}/ann")), knows, "{people}");
        assert_eq!(people.contains("<not-allowed "), !knows, "{people}");
    }
}

#[test]
fn a_guest_leaves_nothing_behind() {
    let mut fixture = Fixture::new();
    let guest = Guest::come(&mut fixture, 11, None, "");
    guest.say(&mut fixture, "presence", &format!("to='{ROOM}/g'>{X}"));
    for (persistent, refused) in [("1", true), ("0", false)] {
        let form = format!(
            "<query xmlns='{}'><x xmlns='jabber:x:data' type='submit'>\
             <field var='muc#roomconfig_persistentroom'><value>{persistent}</value></field></x></query>",
            ns::MUC_OWNER
        );
        let answer = guest.ask(&mut fixture, "set", ROOM, &form);
        assert_eq!(answer.contains("<not-allowed "), refused, "{answer}");
    }
    let register = format!(
        "<query xmlns='{}'><username>g</username></query>",
        ns::REGISTER
    );
    let answer = guest.ask(&mut fixture, "set", ROOM, &register);
    assert!(answer.contains("<not-allowed "), "{answer}");
    let Guest {
        session, stream, ..
    } = guest;
    fixture.harness.detach(2, session, stream, true);
    assert_eq!(fixture.harness.router.rooms().count(), 0);
}

#[test]
fn a_guest_is_in_few_rooms_at_once() {
    let mut fixture = Fixture::new();
    let guest = Guest::come(&mut fixture, 11, None, "");
    for number in 0..=ROOMS_OF_ANONYMOUS {
        let enter = format!("to='r{number}@{ROOMS}/g'>{X}");
        let last = guest.say(&mut fixture, "presence", &enter);
        let refused = last.contains("<resource-constraint ");
        assert_eq!(refused, number == ROOMS_OF_ANONYMOUS, "{last}");
    }
}
