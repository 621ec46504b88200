//! What follows a renamed user, and what a newcomer with the old name does not get.
//! `archive::renames` has the messages.
//!
//! The harness knows four names, so these tests remove Dan and give his name to Ann.

mod sweep;

use super::accounts::jid;
use super::rooms::{Place, ROOM, ROOMS, session};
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

fn run(place: &mut Place, command: incarnation::Command) -> Result<(), ConfigureError> {
    place.harness.take_events();
    place.harness.propose(1, &command.into());
    let mut events = place.harness.take_events().into_iter();
    let decided = events.find_map(|event| match event {
        ApplyEvent::Configured { result, .. } => Some(result),
        _ => None,
    });
    decided.expect("a decision")
}

/// Renames a user, and continues with a snapshot of the result.
pub(super) fn rename(place: &mut Place, old: &str, new: &str) {
    let command = command(&place.harness.router, old, jid(new).as_str());
    run(place, command).expect("no obstacle");
    let again = restored(&snapshot(&place.harness.router)).expect("whole");
    assert!(again == place.harness.router);
    place.harness.router = again;
}

pub(super) fn remove(place: &mut Place, name: &str) {
    place.harness.propose(1, &Command::RemoveUser { name });
}

fn put(name: &str) -> Command<'_> {
    Command::PutUser {
        name,
        expected: 0,
        sealed: b"sealed",
        most: u32::MAX,
    }
}

/// Begins the session of a user, who is added if it does not exist.
pub(super) fn log_in(place: &mut Place, name: &str) {
    if place.harness.router.user(name).is_none() {
        place.harness.propose(1, &put(name));
    }
    let bind = Command::BindResource {
        session: id(session(name)),
        username: name,
        generation: place.harness.router.user(name).map_or(0, User::generation),
        resource: "r",
        on_conflict: OnConflict::Replace,
        most: 9,
    };
    let stream = place.harness.propose(2, &bind);
    let enable = Command::Enable {
        session: id(session(name)),
        stream,
        written: 0,
    };
    place.harness.propose(2, &enable);
    place.streams[session(name) as usize - 1] = stream;
}

fn without_dan(mut place: Place) -> Place {
    remove(&mut place, "dan");
    place
}

fn own(place: &mut Place, user: &str, kind: &str, payload: &str) -> String {
    place.answer(user, kind, jid(user).as_str(), payload)
}

fn subscribe(place: &mut Place, user: &str, to: &str, kind: &str) {
    place.say(user, "presence", &format!("to='{to}' type='{kind}'>"));
}

fn label(place: &mut Place, user: &str, contact: &str) {
    let item = format!("<item jid='{contact}' name='Boss'><group>work</group></item>");
    own(
        place,
        user,
        "set",
        &format!("<query xmlns='jabber:iq:roster'>{item}</query>"),
    );
}

fn queue(place: &Place, user: &str) -> String {
    place.harness.queue(session(user)).concat()
}

fn contacts(place: &Place, user: &str) -> Vec<String> {
    testing::roster_items(place.harness.router.user(user).expect("a user"))
}

fn labelled(contact: &str, subscription: &str) -> String {
    format!(
        "<item jid='{contact}' subscription='{subscription}' name='Boss'><group>work</group></item>"
    )
}

#[test]
fn contacts_get_pushes_and_keep_their_subscriptions() {
    let mut place = without_dan(Place::new());
    for (one, other) in [("ann", "bob"), ("bob", "ann")] {
        subscribe(&mut place, one, jid(other).as_str(), "subscribe");
        subscribe(&mut place, other, jid(one).as_str(), "subscribed");
        label(&mut place, one, jid(other).as_str());
        place.say(one, "presence", ">");
    }
    subscribe(&mut place, "ann", "cat@example.test", "subscribe");
    own(&mut place, "bob", "get", ROSTER);
    rename(&mut place, "ann", "dan");

    assert!(place.harness.router.session(id(session("ann"))).is_none());
    let told = queue(&place, "bob");
    let removal = format!("<item jid='{ANN}' subscription='remove'/>");
    for expected in ["type='unavailable'", &removal, &labelled(DAN, "both")] {
        assert!(told.contains(expected), "{expected} in {told}");
    }
    assert_eq!(contacts(&place, "bob"), [labelled(DAN, "both")]);
    assert_eq!(contacts(&place, "dan")[0], labelled(BOB, "both"));
    place.say("cat", "presence", ">");
    let request = queue(&place, "cat");
    assert!(
        request.contains(&format!("from='{DAN}'")) && !request.contains(ANN),
        "{request}"
    );

    place.forget();
    place.say(
        "bob",
        "message",
        &format!("to='{ANN}' id='m'><body>b</body>"),
    );
    assert_eq!(
        place.harness.waiting(session("bob")),
        ["m!service-unavailable"]
    );
    for name in ["ann", "dan"] {
        place.forget();
        log_in(&mut place, name);
        place.say(name, "presence", ">");
        let shown = [
            queue(&place, name).contains(BOB),
            queue(&place, "bob").contains(name),
        ];
        assert_eq!(shown, [name == "dan"; 2], "{name}");
    }
    assert!(contacts(&place, "ann").is_empty());
}

#[test]
fn a_bridge_is_asked_again_under_the_new_name() {
    let (mut place, contact) = (without_dan(Place::new()), "x@a.example.test");
    subscribe(&mut place, "ann", contact, "subscribe");
    subscribe(&mut place, "ann", contact, "subscribed");
    let answer = |place: &mut Place, to: &str| {
        for kind in ["subscribed", "subscribe"] {
            let presence = format!("<presence from='{contact}' to='{to}' type='{kind}'/>");
            place.harness.send(1, 99, place.bridge, &[&presence]);
        }
    };
    answer(&mut place, ANN);
    label(&mut place, "ann", contact);
    let before = place.harness.queue(99).len();
    rename(&mut place, "ann", "dan");
    let expected = [
        (ANN, "unsubscribe"),
        (ANN, "unsubscribed"),
        (DAN, "subscribe"),
    ]
    .map(|(from, kind)| {
        format!("<presence from='{from}' to='{contact}' type='{kind}'></presence>")
    });
    assert_eq!(place.harness.queue(99)[before..], expected);
    answer(&mut place, DAN);
    assert!(contacts(&place, "dan")[0].contains("subscription='both'"));
}

#[test]
fn colleagues_see_the_new_name() {
    let mut place = without_dan(Place::new());
    for name in ["ann", "bob"] {
        place
            .harness
            .propose(1, &shared_roster::set(name, &["sales"]));
    }
    own(&mut place, "bob", "get", ROSTER);
    rename(&mut place, "ann", "dan");
    let told = queue(&place, "bob");
    assert!(
        told.contains(&format!("<item jid='{ANN}' subscription='remove'/>")),
        "{told}"
    );
    assert!(
        told.contains(&format!("<item jid='{DAN}' subscription='both'")),
        "{told}"
    );
    log_in(&mut place, "ann");
    let roster = own(&mut place, "bob", "get", ROSTER);
    assert!(roster.contains(DAN) && !roster.contains(ANN), "{roster}");
}

#[test]
fn affiliations_bans_and_reserved_nicks_follow() {
    let mut place = without_dan(Place::with_room(&["ann", "bob"]));
    place.configure("ann", &[("whois", "anyone")]);
    place.administrate(
        "ann",
        "<item jid='cat@example.test' affiliation='outcast'><reason>spam</reason></item>",
    );
    place.administrate("ann", "<item jid='kit@example.test' affiliation='member'/>");
    let register = "<query xmlns='jabber:iq:register'><username>boss</username></query>";
    place.answer("ann", "set", ROOM, register);
    place.forget();
    rename(&mut place, "ann", "dan");
    rename(&mut place, "cat", "kit");

    let room = place.room();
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
    let told = queue(&place, "bob");
    assert!(
        told.contains(&format!("affiliation='owner' role='none' jid='{DAN}'")),
        "{told}"
    );
    let created = |place: &Place, user| place.harness.router.rooms_created_by(user).len();
    assert_eq!([created(&place, ANN), created(&place, DAN)], [0, 1]);

    // The creator is still charged for a room that it has given away.
    log_in(&mut place, "dan");
    place.administrate("dan", &format!("<item jid='{BOB}' affiliation='owner'/>"));
    place.administrate("bob", &format!("<item jid='{DAN}' affiliation='none'/>"));
    rename(&mut place, "dan", "ann");
    assert_eq!([created(&place, ANN), created(&place, DAN)], [1, 0]);
}

#[test]
fn nodes_of_pep_and_memberships_in_them_follow() {
    const PUBSUB: &str = "http://jabber.org/protocol/pubsub";
    let mut place = without_dan(Place::new());
    place.harness.start_store();
    place.harness.propose(1, &pep::Command::Enable(true).into());
    for (owner, member) in [("ann", BOB), ("bob", ANN)] {
        let publish =
            format!("<publish node='n'><item><n xmlns='urn:n'>of {owner}</n></item></publish>");
        own(
            &mut place,
            owner,
            "set",
            &format!("<pubsub xmlns='{PUBSUB}'>{publish}</pubsub>"),
        );
        let admit = format!(
            "<affiliations node='n'><affiliation jid='{member}' affiliation='member'/></affiliations>"
        );
        own(
            &mut place,
            owner,
            "set",
            &format!("<pubsub xmlns='{PUBSUB}#owner'>{admit}</pubsub>"),
        );
    }
    rename(&mut place, "ann", "dan");
    log_in(&mut place, "dan");
    log_in(&mut place, "ann");
    let read = |place: &mut Place, reader, owner| {
        place.answer(
            reader,
            "get",
            owner,
            &format!("<pubsub xmlns='{PUBSUB}'><items node='n'/></pubsub>"),
        )
    };
    assert!(read(&mut place, "bob", DAN).contains("of ann"));
    assert!(read(&mut place, "dan", BOB).contains("of bob"));
    assert_eq!(read(&mut place, "bob", ANN), "item-not-found");
    assert_eq!(read(&mut place, "ann", BOB), "item-not-found");

    // A removal must find the membership under the new name.
    remove(&mut place, "bob");
    log_in(&mut place, "bob");
    assert_eq!(read(&mut place, "bob", DAN), "item-not-found");
}

#[test]
fn the_generation_and_the_occupant_id_of_each_name_are_new() {
    let mut place = without_dan(Place::with_room(&["bob"]));
    let state = |place: &Place| {
        let (router, room) = (&place.harness.router, BareJid::of(ROOM).expect("a room"));
        let generation = router.user("ann").expect("a user").generation();
        (generation, testing::occupant_id(router, room, ANN))
    };
    let before = state(&place);
    rename(&mut place, "ann", "dan");
    let renamed = place.harness.router.user("dan").expect("a user");
    assert_eq!(
        (renamed.generation(), &renamed.credentials.sealed[..]),
        (2, &b"resealed"[..])
    );
    log_in(&mut place, "ann");
    let after = state(&place);
    assert!(after.0 > before.0 && after.1 != before.1);
}

#[test]
fn each_obstacle_refuses_the_rename_and_changes_nothing() {
    let mut place = Place::new();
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
        place.harness.propose(1, &command);
    }
    let free = "free@example.test";
    let users = testing::user_states(&place.harness.router);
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
        let (router, wanted) = (&place.harness.router, Jid::parse(new).expect("a JID"));
        assert_eq!(
            incarnation::rename_obstacle(router, &jid(old), &wanted),
            Some(obstacle)
        );
        let command = command(router, old, new);
        assert!(
            run(&mut place, command).is_err()
                && testing::user_states(&place.harness.router) == users
        );
    }

    // The command has the credentials from before a change of the password.
    let late = command(&place.harness.router, "ann", free);
    password::replace(&mut place, "ann");
    assert_eq!(run(&mut place, late), Err(ConfigureError::Changed));
    let early = command(&place.harness.router, "ann", free);
    assert_eq!(
        run(&mut place.at_level(Level(5)), early),
        Err(ConfigureError::LevelTooLow)
    );
}
