//! What follows a renamed user, and what a newcomer with the old name does not get.
//! `archive::renames` has the messages.
//!
//! The harness knows four names, so these tests remove Dan and give his name to Ann.

mod sweep;

use super::accounts::jid;
use super::rooms::{Fixture, ROOM, ROOMS, session};
use super::*;
use xmpp_core::modules::incarnation::{self, RenameObstacle};
use xmpp_core::modules::invitations::{self, TokenHash};
use xmpp_core::modules::{erasure, jitsi, pep};

const ANN: &str = "ann@example.test";
const BOB: &str = "bob@example.test";
const DAN: &str = "dan@example.test";
const ROSTER: &str = "<query xmlns='jabber:iq:roster'/>";

fn command(router: &Router, old: &str, new: &str) -> incarnation::Command {
    incarnation::Command::Rename {
        user: jid(old),
        new: Jid::parse(new).expect("a JID"),
        expected: router.user(old).map_or(0, User::generation),
        sealed: b"resealed".to_vec(),
    }
}

fn run(fixture: &mut Fixture, command: incarnation::Command) -> Result<(), ConfigureError> {
    fixture.harness.take_events();
    fixture.harness.propose(1, &command.into());
    let mut events = fixture.harness.take_events().into_iter();
    let decided = events.find_map(|event| match event {
        ApplyEvent::Configured { result, .. } => Some(result),
        _ => None,
    });
    decided.expect("a decision")
}

/// Renames a user, and continues with a snapshot of the result.
pub(super) fn rename(fixture: &mut Fixture, old: &str, new: &str) {
    let command = command(&fixture.harness.router, old, jid(new).as_str());
    run(fixture, command).expect("no obstacle");
    let again = restored(&snapshot(&fixture.harness.router)).expect("whole");
    assert!(again == fixture.harness.router);
    fixture.harness.router = again;
}

pub(super) fn remove(fixture: &mut Fixture, name: &str) {
    fixture.harness.propose(1, &Command::RemoveUser { name });
}

fn put(name: &str) -> Command<'_> {
    Command::PutUser {
        name,
        expected: 0,
        sealed: b"sealed",
        max_users: u32::MAX,
    }
}

/// Begins the session of a user, who is added if it does not exist.
pub(super) fn log_in(fixture: &mut Fixture, name: &str) {
    if fixture.harness.router.user(name).is_none() {
        fixture.harness.propose(1, &put(name));
    }
    let bind = Command::BindResource {
        session: id(session(name)),
        username: name,
        generation: fixture
            .harness
            .router
            .user(name)
            .map_or(0, User::generation),
        resource: "r",
        on_conflict: OnConflict::Replace,
        max: 9,
    };
    let stream = fixture.harness.propose(2, &bind);
    let enable = Command::Enable {
        session: id(session(name)),
        stream,
        written: 0,
    };
    fixture.harness.propose(2, &enable);
    fixture.streams[session(name) as usize - 1] = stream;
}

fn without_dan(mut fixture: Fixture) -> Fixture {
    remove(&mut fixture, "dan");
    fixture
}

fn own(fixture: &mut Fixture, user: &str, kind: &str, payload: &str) -> String {
    fixture.answer(user, kind, jid(user).as_str(), payload)
}

fn subscribe(fixture: &mut Fixture, user: &str, to: &str, kind: &str) {
    fixture.say(user, "presence", &format!("to='{to}' type='{kind}'>"));
}

fn label(fixture: &mut Fixture, user: &str, contact: &str) {
    let item = format!("<item jid='{contact}' name='Boss'><group>work</group></item>");
    own(
        fixture,
        user,
        "set",
        &format!("<query xmlns='jabber:iq:roster'>{item}</query>"),
    );
}

fn queue(fixture: &Fixture, user: &str) -> String {
    fixture.harness.queue(session(user)).concat()
}

fn contacts(fixture: &Fixture, user: &str) -> Vec<String> {
    testing::roster_items(fixture.harness.router.user(user).expect("a user"))
}

fn labelled(contact: &str, subscription: &str) -> String {
    format!(
        "<item jid='{contact}' subscription='{subscription}' name='Boss'><group>work</group></item>"
    )
}

#[test]
fn contacts_get_pushes_and_keep_their_subscriptions() {
    let mut fixture = without_dan(Fixture::new());
    for (one, other) in [("ann", "bob"), ("bob", "ann")] {
        subscribe(&mut fixture, one, jid(other).as_str(), "subscribe");
        subscribe(&mut fixture, other, jid(one).as_str(), "subscribed");
        label(&mut fixture, one, jid(other).as_str());
        fixture.say(one, "presence", ">");
    }
    subscribe(&mut fixture, "ann", "cat@example.test", "subscribe");
    own(&mut fixture, "bob", "get", ROSTER);
    rename(&mut fixture, "ann", "dan");

    assert!(fixture.harness.router.session(id(session("ann"))).is_none());
    let told = queue(&fixture, "bob");
    let removal = format!("<item jid='{ANN}' subscription='remove'/>");
    for expected in ["type='unavailable'", &removal, &labelled(DAN, "both")] {
        assert!(told.contains(expected), "{expected} in {told}");
    }
    assert_eq!(contacts(&fixture, "bob"), [labelled(DAN, "both")]);
    assert_eq!(contacts(&fixture, "dan")[0], labelled(BOB, "both"));
    fixture.say("cat", "presence", ">");
    let request = queue(&fixture, "cat");
    assert!(
        request.contains(&format!("from='{DAN}'")) && !request.contains(ANN),
        "{request}"
    );

    fixture.forget();
    fixture.say(
        "bob",
        "message",
        &format!("to='{ANN}' id='m'><body>b</body>"),
    );
    assert_eq!(
        fixture.harness.waiting(session("bob")),
        ["m!service-unavailable"]
    );
    for name in ["ann", "dan"] {
        fixture.forget();
        log_in(&mut fixture, name);
        fixture.say(name, "presence", ">");
        let shown = [
            queue(&fixture, name).contains(BOB),
            queue(&fixture, "bob").contains(name),
        ];
        assert_eq!(shown, [name == "dan"; 2], "{name}");
    }
    assert!(contacts(&fixture, "ann").is_empty());
}

#[test]
fn a_bridge_is_asked_again_under_the_new_name() {
    let (mut fixture, contact) = (without_dan(Fixture::new()), "x@a.example.test");
    subscribe(&mut fixture, "ann", contact, "subscribe");
    subscribe(&mut fixture, "ann", contact, "subscribed");
    let answer = |fixture: &mut Fixture, to: &str| {
        for kind in ["subscribed", "subscribe"] {
            let presence = format!("<presence from='{contact}' to='{to}' type='{kind}'/>");
            fixture.harness.send(1, 99, fixture.bridge, &[&presence]);
        }
    };
    answer(&mut fixture, ANN);
    label(&mut fixture, "ann", contact);
    let before = fixture.harness.queue(99).len();
    rename(&mut fixture, "ann", "dan");
    let expected = [
        (ANN, "unsubscribe"),
        (ANN, "unsubscribed"),
        (DAN, "subscribe"),
    ]
    .map(|(from, kind)| {
        format!("<presence from='{from}' to='{contact}' type='{kind}'></presence>")
    });
    assert_eq!(fixture.harness.queue(99)[before..], expected);
    answer(&mut fixture, DAN);
    assert!(contacts(&fixture, "dan")[0].contains("subscription='both'"));
}

#[test]
fn colleagues_see_the_new_name() {
    let mut fixture = without_dan(Fixture::new());
    for name in ["ann", "bob"] {
        fixture
            .harness
            .propose(1, &shared_roster::set(name, &["sales"]));
    }
    own(&mut fixture, "bob", "get", ROSTER);
    rename(&mut fixture, "ann", "dan");
    let told = queue(&fixture, "bob");
    assert!(
        told.contains(&format!("<item jid='{ANN}' subscription='remove'/>")),
        "{told}"
    );
    assert!(
        told.contains(&format!("<item jid='{DAN}' subscription='both'")),
        "{told}"
    );
    log_in(&mut fixture, "ann");
    let roster = own(&mut fixture, "bob", "get", ROSTER);
    assert!(roster.contains(DAN) && !roster.contains(ANN), "{roster}");
}

#[test]
fn affiliations_bans_and_reserved_nicks_follow() {
    let mut fixture = without_dan(Fixture::with_room(&["ann", "bob"]));
    fixture.configure("ann", &[("whois", "anyone")]);
    fixture.administrate(
        "ann",
        "<item jid='cat@example.test' affiliation='outcast'><reason>spam</reason></item>",
    );
    fixture.administrate("ann", "<item jid='kit@example.test' affiliation='member'/>");
    let register = "<query xmlns='jabber:iq:register'><username>boss</username></query>";
    fixture.answer("ann", "set", ROOM, register);
    fixture.forget();
    rename(&mut fixture, "ann", "dan");
    rename(&mut fixture, "cat", "kit");

    let room = fixture.room();
    let affiliations: Vec<_> = room
        .affiliations
        .iter()
        .map(|(jid, it)| (&**jid, *it))
        .collect();
    assert_eq!(
        affiliations,
        [
            (DAN, Affiliation::Owner),
            ("kit@example.test", Affiliation::Outcast)
        ]
    );
    assert_eq!(room.reserved_nicks["boss"], DAN);
    assert_eq!(
        *room.ban_reasons(),
        [("kit@example.test".to_owned(), "spam".to_owned())].into()
    );
    let told = queue(&fixture, "bob");
    assert!(
        told.contains(&format!("affiliation='owner' role='none' jid='{DAN}'")),
        "{told}"
    );
    let created = |fixture: &Fixture, user| fixture.harness.router.rooms_created_by(user).len();
    assert_eq!([created(&fixture, ANN), created(&fixture, DAN)], [0, 1]);

    // The creator is still charged for a room that it has given away.
    log_in(&mut fixture, "dan");
    fixture.administrate("dan", &format!("<item jid='{BOB}' affiliation='owner'/>"));
    fixture.administrate("bob", &format!("<item jid='{DAN}' affiliation='none'/>"));
    rename(&mut fixture, "dan", "ann");
    assert_eq!([created(&fixture, ANN), created(&fixture, DAN)], [1, 0]);
}

#[test]
fn nodes_of_pep_and_memberships_in_them_follow() {
    const PUBSUB: &str = "http://jabber.org/protocol/pubsub";
    let mut fixture = without_dan(Fixture::new());
    fixture.harness.start_store();
    fixture
        .harness
        .propose(1, &pep::Command::Enable(true).into());
    for (owner, member) in [("ann", BOB), ("bob", ANN)] {
        let publish =
            format!("<publish node='n'><item><n xmlns='urn:n'>of {owner}</n></item></publish>");
        own(
            &mut fixture,
            owner,
            "set",
            &format!("<pubsub xmlns='{PUBSUB}'>{publish}</pubsub>"),
        );
        let admit = format!(
            "<affiliations node='n'><affiliation jid='{member}' affiliation='member'/></affiliations>"
        );
        own(
            &mut fixture,
            owner,
            "set",
            &format!("<pubsub xmlns='{PUBSUB}#owner'>{admit}</pubsub>"),
        );
    }
    rename(&mut fixture, "ann", "dan");
    log_in(&mut fixture, "dan");
    log_in(&mut fixture, "ann");
    let read = |fixture: &mut Fixture, reader, owner| {
        fixture.answer(
            reader,
            "get",
            owner,
            &format!("<pubsub xmlns='{PUBSUB}'><items node='n'/></pubsub>"),
        )
    };
    assert!(read(&mut fixture, "bob", DAN).contains("of ann"));
    assert!(read(&mut fixture, "dan", BOB).contains("of bob"));
    assert_eq!(read(&mut fixture, "bob", ANN), "item-not-found");
    assert_eq!(read(&mut fixture, "ann", BOB), "item-not-found");

    // A removal must find the membership under the new name.
    remove(&mut fixture, "bob");
    log_in(&mut fixture, "bob");
    assert_eq!(read(&mut fixture, "bob", DAN), "item-not-found");
}

#[test]
fn the_generation_and_the_occupant_id_of_each_name_are_new() {
    let mut fixture = without_dan(Fixture::with_room(&["bob"]));
    let state = |fixture: &Fixture| {
        let (router, room) = (&fixture.harness.router, BareJid::of(ROOM).expect("a room"));
        let generation = router.user("ann").expect("a user").generation();
        (generation, testing::occupant_id(router, room, ANN))
    };
    let before = state(&fixture);
    rename(&mut fixture, "ann", "dan");
    let renamed = fixture.harness.router.user("dan").expect("a user");
    assert_eq!(
        (renamed.generation(), &renamed.credentials.sealed[..]),
        (2, &b"resealed"[..])
    );
    log_in(&mut fixture, "ann");
    let after = state(&fixture);
    assert!(after.0 > before.0 && after.1 != before.1);
}

#[test]
fn each_obstacle_refuses_the_rename_and_changes_nothing() {
    let mut fixture = Fixture::new();
    let site = jitsi::Site {
        domain: DOMAIN.to_owned(),
        conferences: ROOMS.to_owned(),
        accounts: vec![BOB.to_owned()],
        ..Default::default()
    };
    let invite = invitations::Command::Create {
        hash: TokenHash::of("t"),
        address: jid("invited"),
        is_reset: false,
        seconds: 600,
    };
    for command in [
        put("focus"),
        jitsi::Command::Set(Some(site.into())).into(),
        invite.into(),
        erasure::Command::Schedule(erasure::Target::User(jid("cat")), 1 << 40).into(),
    ] {
        fixture.harness.propose(1, &command);
    }
    let free = "free@example.test";
    let users = testing::user_states(&fixture.harness.router);
    for (old, new, obstacle) in [
        ("nobody", free, RenameObstacle::Unknown),
        ("ann", "ann@other.test", RenameObstacle::OtherDomain),
        ("ann", "free@example.test/r", RenameObstacle::OtherDomain),
        ("ann", DOMAIN, RenameObstacle::OtherDomain),
        ("ann", ANN, RenameObstacle::Taken),
        ("ann", "cat@example.test", RenameObstacle::Taken),
        ("ann", "invited@example.test", RenameObstacle::Invited),
        ("cat", free, RenameObstacle::PendingErasure),
        ("focus", free, RenameObstacle::RoomService(ROOMS.to_owned())),
        ("bob", free, RenameObstacle::Jitsi),
    ] {
        let (router, wanted) = (&fixture.harness.router, Jid::parse(new).expect("a JID"));
        assert_eq!(
            incarnation::rename_obstacle(router, &jid(old), &wanted),
            Some(obstacle)
        );
        let command = command(router, old, new);
        assert!(
            run(&mut fixture, command).is_err()
                && testing::user_states(&fixture.harness.router) == users
        );
    }

    // The command has the credentials from before a change of the password.
    let late = command(&fixture.harness.router, "ann", free);
    password::replace(&mut fixture, "ann");
    assert_eq!(run(&mut fixture, late), Err(ConfigureError::Changed));
    let early = command(&fixture.harness.router, "ann", free);
    assert_eq!(
        run(&mut fixture.at_level(Level(5)), early),
        Err(ConfigureError::LevelTooLow)
    );
}
