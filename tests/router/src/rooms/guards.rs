//! The rules of level 3. Each case says what happens below that level, and what from it on.

use super::*;

/// Plays a case at both levels, in a room of `ann` with `bob`.
fn before_and_after<T>(case: impl Fn(&mut Fixture) -> T) -> [T; 2] {
    [Level::ROOMS, Level::GUARDS].map(|level| {
        let mut fixture = Fixture::with_room(&["ann", "bob"]);
        testing::set_level(&mut fixture.harness.router, level);
        case(&mut fixture)
    })
}

fn item(user: &str, affiliation: &str) -> String {
    format!("<item affiliation='{affiliation}' jid='{user}@{DOMAIN}'/>")
}

fn own_all(fixture: &mut Fixture, user: &str) {
    *testing::service_owners_mut(&mut fixture.harness.router) = vec![format!("{user}@{DOMAIN}")];
}

fn tell_room(fixture: &mut Fixture, user: &str, content: &str) {
    let rest = format!("to='{ROOM}'><x xmlns='{}'>{content}</x>", ns::MUC_USER);
    fixture.say(user, "message", &rest);
}

#[test]
fn nobody_lowers_an_owner_of_all_rooms_or_keeps_its_nick() {
    let kick = "<item nick='bob' role='none'/>".to_owned();
    for change in [kick, item("bob", "outcast"), item("bob", "member")] {
        let answers = before_and_after(|fixture| {
            own_all(fixture, "bob");
            fixture.administrate("ann", &item("bob", "owner"));
            fixture.administrate("ann", &item("cat", "owner"));
            fixture.administrate("ann", &change)
        });
        assert_eq!(answers, ["", "not-allowed"], "{change}");
    }
    for (inside, content) in [(false, X), (true, X), (true, "")] {
        let holders = before_and_after(|fixture| {
            own_all(fixture, "cat");
            if inside {
                fixture.enter("cat");
            }
            fixture.presence("cat", &format!("{ROOM}/bob"), content);
            fixture.room().occupants["bob"].address.as_str().to_owned()
        });
        assert_eq!(holders, [full("bob"), full("cat")], "{inside}, {content}");
    }
}

#[test]
fn one_request_cannot_remove_all_owners() {
    let answers = before_and_after(|fixture| {
        fixture.administrate("ann", &item("bob", "owner"));
        fixture.administrate("ann", &(item("ann", "none") + &item("bob", "none")))
    });
    assert_eq!(answers, ["", "conflict"]);
}

#[test]
fn the_ban_of_a_domain_concerns_all_without_an_affiliation() {
    let occupants = before_and_after(|fixture| {
        let ban = format!("<item affiliation='outcast' jid='{DOMAIN}'/>");
        fixture.administrate("ann", &item("dan", "member"));
        fixture.administrate("ann", &ban);
        fixture.enter("dan");
        assert!(fixture.room().occupants.contains_key("dan"));
        fixture.administrate("ann", &item("dan", "none"));
        fixture.enter("cat");
        fixture.room().occupants.len()
    });
    assert_eq!(occupants, [4, 1]);
}

#[test]
fn an_invitation_does_not_lift_the_ban_of_a_domain() {
    let entered = before_and_after(|fixture| {
        fixture.administrate("ann", &item("bob", "member"));
        fixture.configure("ann", &[("membersonly", "1"), ("allowinvites", "1")]);
        fixture.administrate(
            "ann",
            &format!("<item affiliation='outcast' jid='{DOMAIN}'/>"),
        );
        tell_room(fixture, "bob", &format!("<invite to='cat@{DOMAIN}'/>"));
        fixture.enter("cat");
        fixture.room().occupants.contains_key("cat")
    });
    assert_eq!(entered, [true, false]);
}

#[test]
fn outsiders_get_their_part_of_a_queue_that_has_a_limit_of_its_own() {
    let heard = before_and_after(|fixture| {
        let bob = testing::session_mut(&mut fixture.harness.router, id(session("bob")));
        bob.limits.queue_stanzas = 32;
        (0..9).for_each(|_| tell_room(fixture, "dan", &format!("<decline to='{ROOM}/bob'/>")));
        fixture.heard("bob").len()
    });
    assert_eq!(heard, [9, 3]);
}

#[test]
fn outsiders_cannot_flood_an_occupant_by_declining() {
    for (affiliation, bytes, passed) in [("outcast", 1, 0), ("none", 1024, 0), ("none", 1023, 3)] {
        let reason = "x".repeat(bytes);
        let decline = format!("<decline to='{ROOM}/bob'><reason>{reason}</reason></decline>");
        let heard = before_and_after(|fixture| {
            testing::limits_mut(&mut fixture.harness.router).queue_stanzas = 32;
            fixture.administrate("ann", &item("dan", affiliation));
            (0..9).for_each(|_| tell_room(fixture, "dan", &decline));
            fixture.heard("bob").len()
        });
        assert_eq!(heard, [9, passed], "{affiliation}, {bytes}");
    }
}

#[test]
fn nobody_becomes_a_member_without_the_password() {
    let answers = before_and_after(|fixture| {
        fixture.configure("ann", &[("roomsecret", "s")]);
        let query = format!(
            "<query xmlns='{}'><username>c</username></query>",
            ns::REGISTER
        );
        fixture.answer("cat", "set", ROOM, &query)
    });
    assert_eq!(answers, ["", "not-allowed"]);
}

#[test]
fn an_empty_room_ends_when_it_is_no_longer_persistent() {
    let mut fixture = Fixture::with_room(&["ann"]);
    fixture.configure("ann", &[("persistentroom", "1")]);
    fixture.leave("ann");
    assert_eq!(fixture.configure("ann", &[("persistentroom", "0")]), "");
    assert_eq!(fixture.harness.router.rooms().count(), 0);
}

#[test]
fn a_client_that_enters_again_is_told_everything_under_any_nick() {
    for nick in ["bob", "rob"] {
        let told = before_and_after(|fixture| {
            fixture.configure("ann", &[("whois", "anyone"), ("enablelogging", "1")]);
            fixture.forget();
            fixture.presence("bob", &format!("{ROOM}/{nick}"), X);
            let heard = fixture.heard("bob").concat();
            heard.contains("+ann") && heard.contains("110 100 170")
        });
        assert_eq!(told, [false, true], "{nick}");
    }
}

#[test]
fn a_client_takes_place_and_role_of_a_detached_one_in_a_full_room() {
    let holders = before_and_after(|fixture| {
        fixture.configure("ann", &[("maxusers", "2")]);
        fixture.administrate("ann", "<item nick='bob' role='visitor'/>");
        let lost = Command::Detach {
            session: id(session("bob")),
            stream: fixture.streams[1],
            closed: false,
        };
        fixture.harness.propose(2, &lost);
        let stream = fixture.harness.propose(2, &client("bob", 50, "new"));
        let enter = format!("<presence from='bob@{DOMAIN}/new' to='{ROOM}/bob'>{X}</presence>");
        fixture.harness.send(2, 50, stream, &[&enter]);
        let bob = &fixture.room().occupants["bob"];
        (bob.session, bob.role)
    });
    assert_eq!(holders, [2, 50].map(|it| (Some(id(it)), Role::Visitor)));
}

#[test]
fn a_blocked_room_passes_nothing_private_on_and_can_be_left() {
    let seen = before_and_after(|fixture| {
        let block = format!(
            "<block xmlns='{}'><item jid='{ROOM}'/></block>",
            ns::BLOCKING
        );
        fixture.answer("bob", "set", &format!("bob@{DOMAIN}"), &block);
        fixture.say("ann", "message", &format!("to='{ROOM}/bob'><body/>"));
        let heard = fixture.heard("bob").len();
        fixture.leave("bob");
        (heard, fixture.room().occupants.len())
    });
    assert_eq!(seen, [(1, 2), (0, 1)]);
}

#[test]
fn an_invitation_reaches_the_client_that_it_names() {
    let heard = before_and_after(|fixture| {
        tell_room(fixture, "ann", &format!("<invite to='{}'/>", full("cat")));
        fixture.heard("cat").len()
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
    let occupants = before_and_after(|fixture| {
        testing::limits_mut(&mut fixture.harness.router).queue_stanzas = 8;
        (0..9).for_each(|_| fixture.say("dan", "message", &format!("to='{}'>", full("bob"))));
        fixture.chat("ann", "hi");
        fixture.room().occupants.len()
    });
    assert_eq!(occupants, [1, 2]);
}

#[test]
fn a_look_for_outdated_presences_ends_at_long_start_tags() {
    let long = format!("to='{}' id='{}'>", full("bob"), "x".repeat(100_000));
    let heard = before_and_after(|fixture| {
        fixture.presence("ann", &format!("{ROOM}/ann"), "");
        (0..3).for_each(|_| fixture.say("dan", "message", &long));
        (0..3).for_each(|_| fixture.presence("ann", &format!("{ROOM}/ann"), ""));
        testing::condense(&mut fixture.harness.router, id(session("bob")));
        fixture.heard("bob").len()
    });
    assert_eq!(heard, [4, 5]);
}
