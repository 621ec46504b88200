//! Breakout rooms.

use super::lobby::{admit, knock, with_lobby};
use super::*;

fn order(action: &str, attributes: &str) -> String {
    format!("<breakout_rooms type='features/breakout-rooms/{action}' {attributes}/>")
}

/// Ann adds a room, the focus enters it, and everybody's news are forgotten.
pub(super) fn add(meet: &mut Meet) -> String {
    meet.command(
        "ann",
        "breakout",
        &order("add", "subject='Side &amp; more'"),
    );
    meet.wait(1);
    let update = meet.notices("ann").pop().expect("an update");
    let added = update["rooms"]
        .as_object()
        .expect("rooms")
        .values()
        .find(|it| it["name"] == "Side & more")
        .expect("added");
    let room = added["jid"].as_str().expect("a JID").to_owned();
    meet.enter("focus", &room, "");
    meet.forget();
    room
}

pub(super) fn go(meet: &mut Meet, name: &str, from: &str, to: &str) {
    meet.leave(name, from);
    meet.join(name, to);
}

#[test]
fn a_participant_is_sent_to_a_room_and_all_learn_who_is_where() {
    let mut meet = Meet::with(&["bob"]);
    let side = add(&mut meet);
    let payload = order(
        "move-to-room",
        &format!("participantJid='{}' roomJid='{side}'", meet.jid("bob")),
    );
    meet.command("ann", "breakout", &payload);
    assert_eq!(
        meet.notices("bob"),
        [
            json!({ "type": "breakout_rooms", "event": "features/breakout-rooms/move-to-room", "roomJid": side })
        ]
    );
    go(&mut meet, "bob", ROOM, &side);
    assert_eq!(
        meet.heard("bob").last().expect("the subject"),
        "room: (late) Side & more"
    );
    let info = meet.info("bob", &side);
    assert!(
        info.contains("muc#roominfo_isbreakout") && info.contains(ROOM),
        "{info}"
    );

    meet.wait(1);
    let (id, updates) = (side.split('@').next().expect("an id"), meet.notices("ann"));
    let person = |name: &str, role| json!({ "jid": meet.jid(name), "role": role, "displayName": name.to_uppercase() });
    let rooms = json!({
        "hall": { "id": "hall", "jid": ROOM, "name": "", "isMainRoom": true, "participants": { format!("{ROOM}/ann"): person("ann", "moderator") } },
        id: { "id": id, "jid": side, "name": "Side & more", "participants": { format!("{side}/bob"): person("bob", "participant") } },
    });
    assert_eq!(
        updates,
        [
            json!({ "type": "breakout_rooms", "event": "features/breakout-rooms/update", "roomCounter": 1, "rooms": rooms })
        ]
    );
    assert_eq!(
        (meet.notices("bob"), meet.notices("focus")),
        (updates, vec![])
    );

    meet.command(
        "ann",
        "breakout",
        &order("rename", &format!("breakoutRoomJid='{side}' subject='New'")),
    );
    assert_eq!(meet.heard("bob"), ["room: New"]);
    meet.command(
        "ann",
        "breakout",
        &order("remove", &format!("breakoutRoomJid='{side}'")),
    );
    has(&meet.read("bob"), &format!("<destroy jid='{ROOM}'>"));
    meet.enter("focus", &side, "");
    assert_eq!(meet.nicks(&side), None);
}

#[test]
fn only_moderators_command_and_only_their_own_rooms_and_people() {
    let mut meet = Meet::with(&["bob"]);
    let side = add(&mut meet);
    meet.enter("focus", "other@muc.meet.test", "");
    meet.connect("eve@meet.test", true);
    meet.join("eve", "other@muc.meet.test");
    meet.administer(
        "focus",
        "other@muc.meet.test",
        "<item nick='eve' affiliation='owner'/>",
    );
    let moving = |name, room: &str| {
        order(
            "move-to-room",
            &format!("participantJid='{}' roomJid='{room}'", meet.jid(name)),
        )
    };
    let cases = [
        ("bob", order("add", "subject='x'")),
        (
            "ann",
            order("add", &format!("subject='{}'", "x".repeat(257))),
        ),
        ("ann", order("other", "")),
        ("eve", order("remove", &format!("breakoutRoomJid='{side}'"))),
        ("ann", order("remove", &format!("breakoutRoomJid='{ROOM}'"))),
        ("ann", moving("eve", &side)),
        ("ann", moving("bob", "other@muc.meet.test")),
    ];
    for (name, payload) in cases {
        meet.refuses(name, "breakout", &payload);
    }
    meet.join("eve", &side);
    assert_eq!(meet.heard("eve"), ["eve!not-allowed"]);
}

#[test]
fn a_nick_and_an_affiliation_hold_in_all_rooms_of_a_conference() {
    let mut meet = with_lobby();
    let side = add(&mut meet);
    go(&mut meet, "ann", ROOM, &side);
    knock(&mut meet, "cat");
    admit(&mut meet, "ann", &["cat"]);
    meet.take("cat");
    meet.say(
        "cat",
        "presence",
        &format!("to='{ROOM}/ann'><x xmlns='{}'/>", ns::MUC),
    );
    assert_eq!(meet.heard("cat"), ["ann!conflict"]);

    meet.join("cat", ROOM);
    go(&mut meet, "cat", ROOM, &side);
    meet.administer("ann", &side, "<item nick='cat' role='none'/>");
    meet.take("cat");
    meet.join("cat", &side);
    meet.join("cat", ROOM);
    assert_eq!(
        meet.heard("cat"),
        ["cat!not-allowed", "cat!registration-required"]
    );
}

#[test]
fn the_main_room_stays_while_anybody_is_in_a_breakout_room() {
    let mut meet = Meet::with(&[]);
    let side = add(&mut meet);
    go(&mut meet, "ann", ROOM, &side);
    meet.leave("focus", ROOM);
    meet.wait(600);
    assert_eq!(meet.nicks(ROOM), Some(vec![]));
    meet.leave("ann", &side);
    meet.wait(1);
    assert!(meet.nicks(ROOM).is_some());
    meet.wait(5);
    assert_eq!(
        (
            meet.harness.router.rooms().count(),
            testing::module_summary(&meet.harness.router, "jitsi").size
        ),
        (0, 0)
    );
}

#[test]
fn breakout_rooms_end_with_their_feature() {
    let mut meet = Meet::with(&[]);
    add(&mut meet);
    let mut site = jitsi::site(&meet.harness.router).expect("set up").clone();
    site.features.breakout_rooms = false;
    meet.configure(&xmpp_core::modules::muc::Command::RemoveService(site.breakout_rooms()).into())
        .expect("there");
    meet.configure(&jitsi::Command::Set(Some(site.into())).into())
        .expect("changed");
    meet.wait(1);
    let update = meet.notices("ann").pop().expect("an update");
    assert_eq!(update["rooms"].as_object().expect("rooms").len(), 1);
}

#[test]
fn a_large_conference_is_told_in_steps_and_again_if_it_changes_meanwhile() {
    let names: Vec<String> = (0..150).map(|it| format!("p{it:03}")).collect();
    let mut meet = Meet::with(&names.iter().map(String::as_str).collect::<Vec<_>>());
    let step = |meet: &mut Meet| {
        meet.wait(1);
        ["p000", "p149"].map(|name| {
            meet.notices(name)
                .iter()
                .map(|it| it["roomCounter"].as_u64().expect("a number"))
                .collect::<Vec<_>>()
        })
    };
    meet.command("ann", "breakout", &order("add", "subject='One'"));
    assert_eq!(step(&mut meet), [vec![1], vec![]]);
    meet.command("ann", "breakout", &order("add", "subject='Two'"));
    let later: Vec<_> = (0..8).map(|_| step(&mut meet)).collect();
    let got = |at: usize| {
        later
            .iter()
            .flat_map(|it| it[at].clone())
            .collect::<Vec<_>>()
    };
    assert_eq!([got(0), got(1)], [vec![2], vec![2, 2]]);
    assert_eq!(meet.harness.router.deadline(), None);
}

#[test]
fn events_name_the_conference_of_a_breakout_room_and_omit_lobby_and_focus() {
    use xmpp_core::modules::events::Subject;

    let mut meet = Meet::with(&["bob"]);
    let mut shop = events::Shop::new(&mut meet.harness, "*");
    let domains = ["muc.meet.test", "lobby.meet.test", "breakout.meet.test"];
    events::subscribe(&mut meet.harness, "shop", "*", &domains);
    meet.set("ann", "membersonly", "1");
    let news = shop.news(&mut meet.harness);
    assert!(
        news.iter().all(|it| it == "member.added member"),
        "{news:?}"
    );
    knock(&mut meet, "cat");
    assert_eq!(shop.news(&mut meet.harness), [""; 0]);

    let side = add(&mut meet);
    let created = shop.batch(&mut meet.harness, 9).events;
    let Subject::Room(room) = &created[0].1.subject else {
        panic!("{created:?}");
    };
    assert_eq!((created.len(), room.jid.as_str()), (1, side.as_str()));
    assert_eq!(room.parent, ROOM.parse().ok());

    go(&mut meet, "bob", ROOM, &side);
    assert_eq!(
        shop.news(&mut meet.harness),
        ["room.left bob 1", "room.joined bob 1"]
    );
}
