//! The rules of level 3. Each case says what happens below that level, and what from it on.

use super::*;

/// Plays a case at both levels, in a room of `ann` with `bob`.
fn before_and_after<T>(case: impl Fn(&mut Place) -> T) -> [T; 2] {
    [Level::ROOMS, Level::GUARDS].map(|level| {
        let mut place = Place::with_room(&["ann", "bob"]);
        testing::set_level(&mut place.harness.router, level);
        case(&mut place)
    })
}

fn item(user: &str, affiliation: &str) -> String {
    format!("<item affiliation='{affiliation}' jid='{user}@{DOMAIN}'/>")
}

fn own_all(place: &mut Place, user: &str) {
    *testing::service_owners_mut(&mut place.harness.router) = vec![format!("{user}@{DOMAIN}")];
}

fn tell_room(place: &mut Place, user: &str, content: &str) {
    let rest = format!("to='{ROOM}'><x xmlns='{}'>{content}</x>", ns::MUC_USER);
    place.say(user, "message", &rest);
}

#[test]
fn nobody_lowers_an_owner_of_all_rooms_or_keeps_its_nick() {
    let kick = "<item nick='bob' role='none'/>".to_owned();
    for change in [kick, item("bob", "outcast"), item("bob", "member")] {
        let answers = before_and_after(|place| {
            own_all(place, "bob");
            place.administrate("ann", &item("bob", "owner"));
            place.administrate("ann", &item("cat", "owner"));
            place.administrate("ann", &change)
        });
        assert_eq!(answers, ["", "not-allowed"], "{change}");
    }
    for (inside, content) in [(false, X), (true, X), (true, "")] {
        let holders = before_and_after(|place| {
            own_all(place, "cat");
            if inside {
                place.enter("cat");
            }
            place.presence("cat", &format!("{ROOM}/bob"), content);
            place.room().occupants["bob"].address.as_str().to_owned()
        });
        assert_eq!(holders, [full("bob"), full("cat")], "{inside}, {content}");
    }
}

#[test]
fn one_request_cannot_remove_all_owners() {
    let answers = before_and_after(|place| {
        place.administrate("ann", &item("bob", "owner"));
        place.administrate("ann", &(item("ann", "none") + &item("bob", "none")))
    });
    assert_eq!(answers, ["", "conflict"]);
}

#[test]
fn the_ban_of_a_domain_concerns_all_without_an_affiliation() {
    let occupants = before_and_after(|place| {
        let ban = format!("<item affiliation='outcast' jid='{DOMAIN}'/>");
        place.administrate("ann", &item("dan", "member"));
        place.administrate("ann", &ban);
        place.enter("dan");
        assert!(place.room().occupants.contains_key("dan"));
        place.administrate("ann", &item("dan", "none"));
        place.enter("cat");
        place.room().occupants.len()
    });
    assert_eq!(occupants, [4, 1]);
}

#[test]
fn an_invitation_does_not_lift_the_ban_of_a_domain() {
    let entered = before_and_after(|place| {
        place.administrate("ann", &item("bob", "member"));
        place.configure("ann", &[("membersonly", "1"), ("allowinvites", "1")]);
        place.administrate(
            "ann",
            &format!("<item affiliation='outcast' jid='{DOMAIN}'/>"),
        );
        tell_room(place, "bob", &format!("<invite to='cat@{DOMAIN}'/>"));
        place.enter("cat");
        place.room().occupants.contains_key("cat")
    });
    assert_eq!(entered, [true, false]);
}

#[test]
fn outsiders_get_their_part_of_a_queue_that_has_a_limit_of_its_own() {
    let heard = before_and_after(|place| {
        let bob = testing::session_mut(&mut place.harness.router, id(session("bob")));
        bob.limits.queue_stanzas = 32;
        (0..9).for_each(|_| tell_room(place, "dan", &format!("<decline to='{ROOM}/bob'/>")));
        place.heard("bob").len()
    });
    assert_eq!(heard, [9, 3]);
}

#[test]
fn outsiders_cannot_flood_an_occupant_by_declining() {
    for (affiliation, bytes, passed) in [("outcast", 1, 0), ("none", 1024, 0), ("none", 1023, 3)] {
        let reason = "x".repeat(bytes);
        let decline = format!("<decline to='{ROOM}/bob'><reason>{reason}</reason></decline>");
        let heard = before_and_after(|place| {
            testing::limits_mut(&mut place.harness.router).queue_stanzas = 32;
            place.administrate("ann", &item("dan", affiliation));
            (0..9).for_each(|_| tell_room(place, "dan", &decline));
            place.heard("bob").len()
        });
        assert_eq!(heard, [9, passed], "{affiliation}, {bytes}");
    }
}

#[test]
fn nobody_becomes_a_member_without_the_password() {
    let answers = before_and_after(|place| {
        place.configure("ann", &[("roomsecret", "s")]);
        let query = format!(
            "<query xmlns='{}'><username>c</username></query>",
            ns::REGISTER
        );
        place.answer("cat", "set", ROOM, &query)
    });
    assert_eq!(answers, ["", "not-allowed"]);
}

#[test]
fn an_empty_room_ends_when_it_is_no_longer_persistent() {
    let mut place = Place::with_room(&["ann"]);
    place.configure("ann", &[("persistentroom", "1")]);
    place.leave("ann");
    assert_eq!(place.configure("ann", &[("persistentroom", "0")]), "");
    assert_eq!(place.harness.router.rooms().count(), 0);
}

#[test]
fn a_client_that_enters_again_is_told_everything_under_any_nick() {
    for nick in ["bob", "rob"] {
        let told = before_and_after(|place| {
            place.configure("ann", &[("whois", "anyone"), ("enablelogging", "1")]);
            place.forget();
            place.presence("bob", &format!("{ROOM}/{nick}"), X);
            let heard = place.heard("bob").concat();
            heard.contains("+ann") && heard.contains("110 100 170")
        });
        assert_eq!(told, [false, true], "{nick}");
    }
}

#[test]
fn a_client_takes_place_and_role_of_a_detached_one_in_a_full_room() {
    let holders = before_and_after(|place| {
        place.configure("ann", &[("maxusers", "2")]);
        place.administrate("ann", "<item nick='bob' role='visitor'/>");
        let lost = Command::Detach {
            session: id(session("bob")),
            stream: place.streams[1],
            closed: false,
        };
        place.harness.propose(2, &lost);
        let stream = place.harness.propose(2, &client("bob", 50, "new"));
        let enter = format!("<presence from='bob@{DOMAIN}/new' to='{ROOM}/bob'>{X}</presence>");
        place.harness.send(2, 50, stream, &[&enter]);
        let bob = &place.room().occupants["bob"];
        (bob.session, bob.role)
    });
    assert_eq!(holders, [2, 50].map(|it| (Some(id(it)), Role::Visitor)));
}

#[test]
fn a_blocked_room_passes_nothing_private_on_and_can_be_left() {
    let seen = before_and_after(|place| {
        let block = format!(
            "<block xmlns='{}'><item jid='{ROOM}'/></block>",
            ns::BLOCKING
        );
        place.answer("bob", "set", &format!("bob@{DOMAIN}"), &block);
        place.say("ann", "message", &format!("to='{ROOM}/bob'><body/>"));
        let heard = place.heard("bob").len();
        place.leave("bob");
        (heard, place.room().occupants.len())
    });
    assert_eq!(seen, [(1, 2), (0, 1)]);
}

#[test]
fn an_invitation_reaches_the_client_that_it_names() {
    let heard = before_and_after(|place| {
        tell_room(place, "ann", &format!("<invite to='{}'/>", full("cat")));
        place.heard("cat").len()
    });
    assert_eq!(heard, [0, 1]);
}

#[test]
fn discovery_names_self_pings_and_occupant_ids() {
    let query = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
    for (to, feature) in [(ROOM, ns::MUC_SELF_PING), (ROOMS, ns::OCCUPANT_ID)] {
        let named = before_and_after(|it| it.answer("cat", "get", to, &query).contains(feature));
        assert_eq!(named, [false, true], "{feature}");
    }
}

#[test]
fn an_occupant_whose_queue_others_have_filled_stays() {
    let occupants = before_and_after(|place| {
        testing::limits_mut(&mut place.harness.router).queue_stanzas = 8;
        (0..9).for_each(|_| place.say("dan", "message", &format!("to='{}'>", full("bob"))));
        place.chat("ann", "hi");
        place.room().occupants.len()
    });
    assert_eq!(occupants, [1, 2]);
}

#[test]
fn a_look_for_outdated_presences_ends_at_long_start_tags() {
    let long = format!("to='{}' id='{}'>", full("bob"), "x".repeat(100_000));
    let heard = before_and_after(|place| {
        place.presence("ann", &format!("{ROOM}/ann"), "");
        (0..3).for_each(|_| place.say("dan", "message", &long));
        (0..3).for_each(|_| place.presence("ann", &format!("{ROOM}/ann"), ""));
        testing::condense(&mut place.harness.router, id(session("bob")));
        place.heard("bob").len()
    });
    assert_eq!(heard, [4, 5]);
}
