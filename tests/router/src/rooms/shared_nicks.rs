//! Several clients of a user under one nick (XEP-0045, 7.2.8).

use proptest::prelude::*;

use super::*;

const PHONE: u128 = 50;

/// A room with ann and bob, and a second client of bob.
struct Two {
    fixture: Fixture,
    stream: u64,
}

impl Two {
    fn new(mut fixture: Fixture) -> Self {
        let stream = fixture.harness.propose(2, &client("bob", PHONE, "phone"));
        let (session, written) = (id(PHONE), 0);
        fixture.harness.propose(
            2,
            &Command::Enable {
                session,
                stream,
                written,
            },
        );
        Self { fixture, stream }
    }

    /// Both clients have the nick `bob`.
    fn sharing() -> Self {
        let mut two = Self::new(Fixture::with_room(&["ann", "bob"]));
        two.presence("bob", "", X);
        two.heard();
        two.fixture.forget();
        two
    }

    fn send(&mut self, kind: &str, rest: &str) {
        let text = format!("<{kind} from='bob@{DOMAIN}/phone' {rest}</{kind}>");
        self.fixture.harness.send(2, PHONE, self.stream, &[&text]);
    }

    fn presence(&mut self, nick: &str, attributes: &str, content: &str) {
        self.send(
            "presence",
            &format!("to='{ROOM}/{nick}' {attributes}>{content}"),
        );
    }

    fn heard(&mut self) -> Vec<String> {
        let queue = &self.fixture.harness.session(PHONE).queue;
        let (found, end) = (
            queue.after(0).map(|it| told(&it.stanza)).collect(),
            queue.end(),
        );
        self.fixture.harness.acknowledge(2, PHONE, self.stream, end);
        found
    }

    fn nicks(&self) -> Vec<&str> {
        self.fixture
            .room()
            .occupants
            .keys()
            .map(String::as_str)
            .collect()
    }
}

#[test]
fn a_second_client_gets_the_nick_that_it_asks_for_from_level_5_on() {
    for (level, nicks) in [(Level::CONFORMANCE, 3), (Level(5), 2)] {
        let mut two = Two::new(Fixture::with_room(&["ann", "bob"]).at_level(level));
        two.presence("bob", "", X);
        assert_eq!(two.nicks().len(), nicks);
        let shared = [
            "+ann owner moderator",
            "+bob none participant 110",
            "room: ",
        ];
        assert_eq!(two.heard() == shared, level == Level(5));
    }
}

#[test]
fn both_get_what_is_said_to_all_and_to_the_nick() {
    let mut two = Two::sharing();
    two.fixture.chat("ann", "all");
    two.fixture.say(
        "ann",
        "message",
        &format!("to='{ROOM}/bob' type='chat'><body>own</body>"),
    );
    assert_eq!(two.heard(), ["ann: all", "ann: own"]);
    assert_eq!(two.fixture.heard("bob"), ["ann: all", "ann: own"]);
    two.send(
        "message",
        &format!("to='{ROOM}' type='groupchat'><body>back</body>"),
    );
    assert_eq!(two.fixture.heard("ann"), ["ann: all", "bob: back"]);
}

#[test]
fn the_nick_stays_until_its_last_client_leaves() {
    let mut two = Two::sharing();
    two.presence("bob", "type='unavailable'", "");
    assert_eq!(two.heard(), ["-bob none none bob@example.test/phone 110"]);
    assert_eq!(
        two.fixture.heard("ann"),
        [format!("+bob none participant {}", full("bob"))]
    );
    two.fixture.leave("bob");
    assert_eq!(two.nicks(), ["ann"]);
}

#[test]
fn a_kick_removes_both() {
    let mut two = Two::sharing();
    two.fixture
        .administrate("ann", "<item nick='bob' role='none'/>");
    assert_eq!(
        two.heard(),
        ["-bob none none bob@example.test/phone 110 307"]
    );
    assert_eq!(
        two.fixture.heard("bob"),
        ["-bob none none bob@example.test/phone 110 307"]
    );
    assert_eq!(two.nicks(), ["ann"]);
}

#[test]
fn a_client_changes_its_nick_by_itself_and_may_come_back() {
    let mut two = Two::sharing();
    two.presence("away", "", "");
    assert_eq!(two.nicks(), ["ann", "away", "bob"]);
    assert!(
        two.fixture
            .heard("ann")
            .iter()
            .all(|it| it.starts_with('+'))
    );
    two.presence("bob", "", "");
    assert_eq!(two.nicks(), ["ann", "bob"]);
    assert_eq!(two.fixture.room().occupants["bob"].addresses().count(), 2);
}

#[test]
fn a_second_client_needs_the_password_too() {
    let mut two = Two::new(Fixture::with_room(&["ann", "bob"]));
    two.fixture.configure(
        "ann",
        &[("passwordprotectedroom", "1"), ("roomsecret", "s")],
    );
    two.presence("bob", "", X);
    assert_eq!(two.heard(), ["bob!not-authorized"]);
}

proptest! {
    /// What ann has been told always adds up to who is there, and a snapshot holds the same.
    #[test]
    fn others_know_the_nicks_whatever_the_two_clients_do(steps in prop::collection::vec((any::<bool>(), 0..3_usize, 0..4_u8), 1..30)) {
        let mut two = Two::new(Fixture::with_room(&["ann"]));
        let mut known = BTreeSet::from(["ann".to_owned()]);
        for (by_phone, nick, step) in steps {
            let nick = ["bob", "rob", "ann"][nick];
            let (attributes, content) = [("", X), ("", ""), ("type='unavailable'", ""), ("type='error'", "")][usize::from(step)];
            match by_phone {
                true => two.presence(nick, attributes, content),
                false => two.fixture.say("bob", "presence", &format!("to='{ROOM}/{nick}' {attributes}>{content}")),
            }
            for told in two.fixture.heard("ann") {
                let (sign, nick) = told.split(' ').next().expect("a word").split_at(1);
                match sign {
                    "+" => drop(known.insert(nick.to_owned())),
                    "-" => drop(known.remove(nick)),
                    _ => {}
                }
            }
            prop_assert_eq!(known.iter().collect::<Vec<_>>(), two.nicks());
            let router = &two.fixture.harness.router;
            prop_assert!(restored(&snapshot(router)).expect("whole") == *router);
        }
    }
}
