//! Groups, their rooms, and bookmarks. The tests of each subject are in the files of this folder.

mod everyone;
mod members;
mod personal;

use super::accounts::jid;
use super::rooms::{Place, ROOM, session};
use super::shared_roster::set;
use super::*;
use xmpp_core::modules::groups::{self, Change};
use xmpp_core::modules::{muc, pep};

const NODE: &str = "urn:xmpp:bookmarks:1";
const GIVEN: &str =
    "<conference jid='hall@conference.example.test' name='Hall' autojoin='true'></conference>";

/// Ann is in a group that has a room.
pub(super) fn use_groups(place: &mut Place) {
    let change = RoomChange {
        expected: None,
        settings: private(),
        affiliations: Vec::new(),
    };
    let room = "club".to_owned();
    run(place, muc::Command::Put { room, change });

    let add_rooms = Vec::from_iter(place.harness.router.room_jid("club"));
    run(
        place,
        groups::Command::Put(Change {
            add_rooms,
            ..group("sales")
        }),
    );
    run(place, set("ann", &["sales"]));
}

fn attempt<'a>(place: &mut Place, command: impl Into<Command<'a>>) -> Result<(), ConfigureError> {
    place.harness.take_events();
    place.harness.propose(1, &command.into());
    let decided = place
        .harness
        .take_events()
        .into_iter()
        .find_map(|event| match event {
            ApplyEvent::Configured { result, .. } => Some(result),
            _ => None,
        });

    let router = &place.harness.router;
    assert!(restored(&snapshot(router)).expect("whole") == *router);
    decided.expect("a decision")
}

fn run<'a>(place: &mut Place, command: impl Into<Command<'a>>) {
    attempt(place, command).expect("done");
}

/// Works off the backlog, and returns the number of ticks.
fn settle(place: &mut Place) -> usize {
    let mut ticks = 0;
    while !groups::is_settled(&place.harness.router) {
        assert_eq!(place.harness.router.deadline(), Some(0));
        place.harness.propose(1, &Command::Tick);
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

fn room_change(place: &Place, settings: RoomSettings, users: &[(&str, Affiliation)]) -> RoomChange {
    RoomChange {
        expected: place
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

fn put_hall(place: &mut Place, settings: RoomSettings, users: &[(&str, Affiliation)]) {
    let (room, change) = ("hall".to_owned(), room_change(place, settings, users));
    run(place, muc::Command::Put { room, change });
}

fn enable_pep(place: &mut Place) {
    place.harness.start_store();
    run(place, pep::Command::Enable(true));
}

/// Ann owns a private room, which the empty group `sales` has.
fn office() -> Place {
    let mut place = Place::new();
    enable_pep(&mut place);
    put_hall(&mut place, private(), &[("ann", Affiliation::Owner)]);
    run(&mut place, link("sales"));
    place
}

fn storage(content: &str) -> String {
    format!(
        "<query xmlns='jabber:iq:private'><storage xmlns='storage:bookmarks'>{content}</storage></query>"
    )
}

fn bookmarks(place: &mut Place, user: &str) -> String {
    let answer = place.answer(user, "get", jid(user).as_str(), &storage(""));
    let result = xmpp_core::stanza::RoutedStanza::made(Kind::Iq, &[], &answer);
    let list = result
        .children()
        .next()
        .and_then(|it| it.child("storage"))
        .expect("a list");
    list.children().map(|it| it.whole).collect()
}

fn store(place: &mut Place, user: &str, content: &str) {
    assert_eq!(
        place.answer(user, "set", jid(user).as_str(), &storage(content)),
        ""
    );
}

fn affiliation(place: &Place, user: &str) -> Affiliation {
    place
        .room()
        .affiliations
        .get(jid(user).as_str())
        .copied()
        .unwrap_or_default()
}

#[track_caller]
fn check(place: &mut Place, user: &str, wanted: Affiliation, list: &str) {
    assert_eq!(
        (affiliation(place, user), &*bookmarks(place, user)),
        (wanted, list)
    );
}

fn queue(place: &Place, user: &str) -> String {
    place
        .harness
        .session(session(user))
        .queue
        .after(0)
        .map(text)
        .collect()
}

fn pubsub(place: &mut Place, user: &str, kind: &str, action: &str) -> String {
    let request = format!("<pubsub xmlns='http://jabber.org/protocol/pubsub'>{action}</pubsub>");
    place.answer(user, kind, jid(user).as_str(), &request)
}
