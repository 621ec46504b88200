//! vCards and avatars of users, of rooms and of their occupants.

use super::*;
use crate::rooms::ROOM;

const DATA: &str = "urn:xmpp:avatar:data";
const METADATA: &str = "urn:xmpp:avatar:metadata";
const GET: &str = "<vCard xmlns='vcard-temp'/>";
/// The bytes `abc`, and their SHA-1.
const PHOTO: &str = "<PHOTO><TYPE>image/png</TYPE><BINVAL>YWJj</BINVAL></PHOTO>";
const HASH: &str = "a9993e364706816aba3e25717850c26c9cd0d89d";

fn card(content: &str) -> String {
    format!("<vCard xmlns='vcard-temp'>{content}</vCard>")
}

fn publish_avatar(world: &mut World, hash: &str, base64: &str, options: &[(&str, &str)]) {
    assert_eq!(
        world.publish(
            DATA,
            hash,
            &format!("<data xmlns='{DATA}'>{base64}</data>"),
            options
        ),
        ""
    );
    let metadata = format!(
        "<metadata xmlns='{METADATA}'><info id='{hash}' type='image/png' bytes='3'/></metadata>"
    );
    assert_eq!(world.publish(METADATA, hash, &metadata, options), "");
}

/// The sender and the hash of each presence with a photo that a user has got.
fn hashes(world: &mut World, user: &str) -> Vec<String> {
    let hash = |it: &RoutedStanza| {
        let mut all = it.children().filter(|it| it.is("x", "vcard-temp:x:update"));
        let (hash, more) = (all.next()?.text_of("photo")?, all.count());
        assert_eq!(more, 0);
        Some(format!("{} {hash}", it.from()?))
    };
    world.got(user).iter().filter_map(hash).collect()
}

#[test]
fn a_profile_reaches_contacts_once_and_keeps_the_rest_of_the_vcard() {
    let mut world = World::new();
    world.request("ann", "set", ANN, &card("<FN>Ann</FN>"));
    world.befriend("bob");
    world.log_in("bob", &[METADATA, ns::NICK]);
    world.got("bob");

    let named = "<NICKNAME>A &amp; B</NICKNAME>";
    for (nickname, picture, events, content) in [
        (Some("A & B"), Some("YWJj"), 2, [named, PHOTO]),
        (Some("A & B"), Some("YWJj"), 0, [named, PHOTO]),
        (Some("Refused"), Some("?"), 0, [named, PHOTO]),
        (Some(""), None, 1, ["", PHOTO]),
        (None, Some(""), 1, ["", ""]),
    ] {
        let command = pep::Command::SetProfile(Box::new(pep::profile::Change {
            user: accounts::jid("ann"),
            nickname: nickname.map(str::to_owned),
            avatar: picture.map(|it| ("image/png".to_owned(), it.to_owned())),
        }));
        world.harness.propose(1, &command.into());

        assert_eq!(world.events("bob").len(), events, "{nickname:?}");
        let expected = card(&format!("<FN>Ann</FN>{}", content.concat()));
        assert_eq!(world.request("bob", "get", ANN, GET), expected);
    }
}

#[test]
fn xep_0398_3_2_the_photo_of_a_vcard_becomes_the_avatar() {
    let mut world = World::new();
    assert_eq!(world.request("ann", "get", ANN, GET), card(""));
    world.befriend("bob");
    world.log_in("bob", &[METADATA]);
    let folded = card(&format!("{}<FN>Ann</FN>", PHOTO.replace("YWJj", "YW\n Jj")));
    for _ in 0..2 {
        assert_eq!(world.request("ann", "set", ANN, &folded), "");
    }
    assert_eq!(world.events("bob"), [format!("ann {METADATA} +{HASH}")]);
    assert_eq!(
        world.request("dan", "get", ANN, GET),
        card(&format!("<FN>Ann</FN>{PHOTO}"))
    );
    assert!(
        world
            .pubsub(
                "dan",
                "get",
                ANN,
                &format!("<items node='{DATA}'><item id='{HASH}'/></items>")
            )
            .contains(">YWJj</data>")
    );

    assert_eq!(
        world.request("ann", "set", ANN, &card(&PHOTO.replace("YWJj", "?"))),
        "bad-request"
    );
    assert_eq!(world.request("ann", "set", ANN, &card("<FN>A</FN>")), "");
    assert!(
        world
            .got("bob")
            .iter()
            .any(|it| content(it).contains(&format!("<metadata xmlns='{METADATA}'/>")))
    );
    assert_eq!(world.request("dan", "get", ANN, GET), card("<FN>A</FN>"));
    assert_eq!(world.ids("dan", DATA), "", "a removed photo is gone");
}

#[test]
fn xep_0398_3_1_the_avatar_is_the_photo_for_those_who_may_read_it() {
    let mut world = World::new();
    world.befriend("bob");
    let (long, large) = (
        format!("<DESC>{}</DESC>", "d".repeat(9000)),
        "YWJj".repeat(64_000),
    );
    world.request("ann", "set", ANN, &card(&long));
    publish_avatar(&mut world, "h", &large, &[]);
    assert_eq!(
        world.request("bob", "get", ANN, GET),
        card(&format!("{long}{}", PHOTO.replace("YWJj", &large)))
    );
    assert_eq!(world.request("dan", "get", ANN, GET), card(&long));
}

#[test]
fn xep_0398_4_presences_carry_the_present_hash() {
    let mut world = World::of(Fixture::with_room(&["cat"]));
    world.befriend("bob");
    world.say("bob", "presence", ">");
    publish_avatar(&mut world, "one", "YWJj", OPEN);
    world.say("ann", "presence", "><x xmlns='vcard-temp:x:update'/>");
    world.enter("ann");
    publish_avatar(&mut world, "two", "YWJk", OPEN);
    world.publish(
        METADATA,
        "none",
        &format!("<metadata xmlns='{METADATA}'/>"),
        &[],
    );
    publish_avatar(&mut world, "three", "YWJl", OPEN);
    let of = |from: &str| ["one", "two", "", "three"].map(|it| format!("{from} {it}"));
    assert_eq!(hashes(&mut world, "bob"), of(&full("ann")));
    assert_eq!(hashes(&mut world, "cat"), of(&format!("{ROOM}/ann")));

    world.presence(
        "ann",
        &format!("{ROOM}/ann"),
        "<x xmlns='vcard-temp:x:update'><photo/></x>",
    );
    publish_avatar(&mut world, "four", "YWJm", OPEN);
    assert_eq!(
        hashes(&mut world, "cat"),
        [format!("{ROOM}/ann ")],
        "the client hides its avatar there"
    );
}

#[test]
fn occupants_see_a_public_avatar_through_the_room_and_nothing_else() {
    let mut world = World::of(Fixture::with_room(&["ann", "bob"]));
    world.befriend("bob");
    let ann = format!("{ROOM}/ann");
    let items = |node: &str| format!("<items node='{node}'/>");
    publish_avatar(&mut world, "private", "YWJk", &[]);
    world.presence("ann", &ann, "");
    assert_eq!(hashes(&mut world, "bob"), [""; 0]);
    assert_eq!(world.request("bob", "get", &ann, GET), card(""));
    assert_eq!(
        world.pubsub("bob", "get", &ann, &items(DATA)),
        "item-not-found"
    );

    let large = card(&PHOTO.replace("YWJj", &"YWJj".repeat(2000)));
    world.request("ann", "set", ANN, &large);
    world.forget();
    assert_eq!(world.request("bob", "get", &ann, GET), large);
    assert_eq!(world.got("bob")[0].from().as_deref(), Some(ann.as_str()));
    assert_eq!(
        ids(&world.pubsub("bob", "get", &ann, &items(METADATA))).len(),
        40
    );
    assert_eq!(world.request("dan", "get", &ann, GET), "not-acceptable");

    world.publish("urn:xmpp:omemo:2:devices", "i", "<p/>", OPEN);
    let id = world.ask(
        "bob",
        "get",
        &ann,
        &format!(
            "<pubsub xmlns='{PUBSUB}'>{}</pubsub>",
            items("urn:xmpp:omemo:2:devices")
        ),
    );
    assert_eq!(
        world.answer_to("bob", &id),
        None,
        "that is for her client to answer"
    );
}

#[test]
fn xep_0486_an_owner_gives_a_room_an_avatar_which_ends_with_the_room() {
    let mut world = World::of(Fixture::with_room(&["ann", "bob"]));
    let info = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
    assert!(
        world
            .request("dan", "get", rooms::ROOMS, &info)
            .contains("'vcard-temp'")
    );
    assert_eq!(world.request("bob", "set", ROOM, &card(PHOTO)), "forbidden");
    world.forget();
    assert_eq!(world.request("ann", "set", ROOM, &card(PHOTO)), "");
    assert_eq!(world.heard("bob"), ["room:  104", "+room"]);
    assert_eq!(world.request("dan", "get", ROOM, GET), card(PHOTO));
    assert!(
        world
            .request("dan", "get", ROOM, &info)
            .contains(&format!("<value>{HASH}</value>"))
    );
    world.enter("cat");
    assert_eq!(hashes(&mut world, "cat"), [format!("{ROOM} {HASH}")]);

    for user in ["ann", "bob", "cat"] {
        world.leave(user);
    }
    assert_eq!(world.request("dan", "get", ROOM, GET), "item-not-found");
    world.enter("dan");
    assert_eq!(
        (
            world.request("dan", "get", ROOM, GET),
            world.model.rows.len()
        ),
        (GET.to_owned(), 0)
    );
}
