//! Groups, their rooms, and bookmarks. The tests of each subject are in the files of this folder.

mod cost;
mod everyone;
mod lists;
mod members;
mod personal;
mod sources;

use super::accounts::jid;
use super::rooms::{Fixture, ROOM, session};
use super::shared_roster::set;
use super::*;
use xmpp_core::modules::groups::{self, Change};
use xmpp_core::modules::{muc, pep};

const NODE: &str = "urn:xmpp:bookmarks:1";
const GIVEN: &str =
    "<conference jid='hall@conference.example.test' name='Hall' autojoin='true'></conference>";

/// Ann is in a group that has a room.
pub(super) fn use_groups(fixture: &mut Fixture) {
    let change = RoomChange {
        expected: None,
        settings: private(),
        affiliations: Vec::new(),
    };
    let room = "club".to_owned();
    run(fixture, muc::Command::Put { room, change });

    let add_rooms = Vec::from_iter(fixture.harness.router.room_jid("club"));
    run(
        fixture,
        groups::Command::Put(Change {
            add_rooms,
            ..group("sales")
        }),
    );
    run(fixture, set("ann", &["sales"]));
}

fn attempt<'a>(
    fixture: &mut Fixture,
    command: impl Into<Command<'a>>,
) -> Result<(), ConfigureError> {
    fixture.harness.take_events();
    fixture.harness.propose(1, &command.into());
    let decided = fixture
        .harness
        .take_events()
        .into_iter()
        .find_map(|event| match event {
            ApplyEvent::Configured { result, .. } => Some(result),
            _ => None,
        });

    let router = &fixture.harness.router;
    assert!(restored(&snapshot(router)).expect("whole") == *router);
    decided.expect("a decision")
}

fn run<'a>(fixture: &mut Fixture, command: impl Into<Command<'a>>) {
    attempt(fixture, command).expect("done");
}

/// Works off the backlog, and returns the number of ticks.
fn settle(fixture: &mut Fixture) -> usize {
    let mut ticks = 0;
    while !groups::is_settled(&fixture.harness.router) {
        assert_eq!(fixture.harness.router.deadline(), Some(0));
        fixture.harness.propose(1, &Command::Tick);
        ticks += 1;
    }
    ticks
}

fn private() -> RoomSettings {
    RoomSettings {
        name: "Hall".to_owned(),
        persistent: true,
        members_only: true,
        public: false,
        shows_addresses: true,
        ..RoomSettings::default()
    }
}

fn hall() -> Jid {
    Jid::parse(ROOM).expect("a JID")
}

fn group(name: &str) -> Change {
    Change {
        domain: DOMAIN.to_owned(),
        name: name.to_owned(),
        ..Change::default()
    }
}

fn link(name: &str) -> groups::Command {
    groups::Command::Put(Change {
        add_rooms: vec![hall()],
        ..group(name)
    })
}

fn remove(name: &str) -> groups::Command {
    groups::Command::Remove {
        domain: DOMAIN.to_owned(),
        name: name.to_owned(),
    }
}

fn room_change(
    fixture: &Fixture,
    settings: RoomSettings,
    users: &[(&str, Affiliation)],
) -> RoomChange {
    RoomChange {
        expected: fixture
            .harness
            .router
            .room("hall")
            .map(|it| it.settings.clone()),
        settings,
        affiliations: users
            .iter()
            .map(|(it, new)| (jid(it).to_string(), *new))
            .collect(),
    }
}

fn put_hall(fixture: &mut Fixture, settings: RoomSettings, users: &[(&str, Affiliation)]) {
    let (room, change) = ("hall".to_owned(), room_change(fixture, settings, users));
    run(fixture, muc::Command::Put { room, change });
}

fn enable_pep(fixture: &mut Fixture) {
    fixture.harness.start_store();
    run(fixture, pep::Command::Enable(true));
}

/// Ann owns a private room, which the empty group `sales` has.
fn office() -> Fixture {
    office_at(Level::NEWEST)
}

fn office_at(level: Level) -> Fixture {
    let mut fixture = Fixture::new().at_level(level);
    enable_pep(&mut fixture);
    put_hall(&mut fixture, private(), &[("ann", Affiliation::Owner)]);
    run(&mut fixture, link("sales"));
    fixture
}

fn storage(content: &str) -> String {
    format!(
        "<query xmlns='jabber:iq:private'><storage xmlns='storage:bookmarks'>{content}</storage></query>"
    )
}

fn bookmarks(fixture: &mut Fixture, user: &str) -> String {
    let answer = fixture.answer(user, "get", jid(user).as_str(), &storage(""));
    let result = xmpp_core::stanza::RoutedStanza::made(Kind::Iq, &[], &answer);
    let list = result
        .children()
        .next()
        .and_then(|it| it.child("storage"))
        .expect("a list");
    list.children().map(|it| it.whole).collect()
}

fn store(fixture: &mut Fixture, user: &str, content: &str) {
    assert_eq!(
        fixture.answer(user, "set", jid(user).as_str(), &storage(content)),
        ""
    );
}

fn affiliation(fixture: &Fixture, user: &str) -> Affiliation {
    fixture
        .room()
        .affiliations
        .get(jid(user).as_str())
        .copied()
        .unwrap_or_default()
}

#[track_caller]
fn check(fixture: &mut Fixture, user: &str, wanted: Affiliation, list: &str) {
    assert_eq!(
        (affiliation(fixture, user), &*bookmarks(fixture, user)),
        (wanted, list)
    );
}

fn queue(fixture: &Fixture, user: &str) -> String {
    fixture
        .harness
        .session(session(user))
        .queue
        .after(0)
        .map(text)
        .collect()
}

fn pubsub(fixture: &mut Fixture, user: &str, kind: &str, action: &str) -> String {
    let request = format!("<pubsub xmlns='http://jabber.org/protocol/pubsub'>{action}</pubsub>");
    fixture.answer(user, kind, jid(user).as_str(), &request)
}
