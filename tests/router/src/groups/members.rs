//! What the members of a group get and lose.

use super::*;

#[test]
fn a_member_has_the_room_until_leaving_its_last_group() {
    let mut place = office();
    run(&mut place, link("sports"));
    run(&mut place, set("bob", &["sales", "sports"]));
    place.enter("bob");
    run(&mut place, set("bob", &["sports"]));
    check(&mut place, "bob", Affiliation::Member, GIVEN);
    assert_eq!(place.room().occupants.len(), 1);

    run(&mut place, set("bob", &[]));
    assert!(queue(&place, "bob").contains("code='321'"));
    check(&mut place, "bob", Affiliation::None, "");
    assert_eq!(place.room().occupants.len(), 0);
}

#[test]
fn a_reverted_mistake_restores_the_users_changes() {
    let mut place = office();
    run(&mut place, set("bob", &["sales"]));
    let changed = format!("<conference jid='{ROOM}' autojoin='false'><nick>B</nick></conference>");
    store(&mut place, "bob", &changed);

    for _ in 0..2 {
        run(&mut place, remove("sales"));
        check(&mut place, "bob", Affiliation::None, "");
        run(&mut place, link("sales"));
        check(&mut place, "bob", Affiliation::Member, &changed);
    }
}

#[test]
fn own_bookmarks_and_affiliations_by_hand_outlast_the_group() {
    let mut place = office();
    let own = format!("<conference jid='{ROOM}' name='Mine' autojoin='false'></conference>");
    store(&mut place, "bob", &own);
    place.administrate("ann", "<item jid='bob@example.test' affiliation='member'/>");
    for user in rooms::USERS {
        run(&mut place, set(user, &["sales"]));
    }
    put_hall(&mut place, private(), &[("cat", Affiliation::Member)]);
    place.administrate("ann", "<item jid='dan@example.test' affiliation='member'/>");

    run(&mut place, remove("sales"));
    check(&mut place, "ann", Affiliation::Owner, GIVEN);
    check(&mut place, "bob", Affiliation::Member, &own);
    check(&mut place, "cat", Affiliation::Member, GIVEN);
    // An app has only repeated the list.
    check(&mut place, "dan", Affiliation::None, "");
}

#[test]
fn an_owner_can_ban_a_member_of_the_group_but_not_just_remove_it() {
    let mut place = office();
    run(&mut place, set("bob", &["sales"]));
    for (new, answer, after, list) in [
        ("none", "not-allowed", Affiliation::Member, GIVEN),
        ("outcast", "", Affiliation::Outcast, ""),
        ("none", "", Affiliation::Member, GIVEN),
    ] {
        let item = format!("<item jid='bob@example.test' affiliation='{new}'/>");
        assert_eq!(place.administrate("ann", &item), answer);
        settle(&mut place);
        check(&mut place, "bob", after, list);
    }
}

#[test]
fn only_an_untouched_bookmark_follows_the_title_and_the_password() {
    let mut place = office();
    for user in ["bob", "cat", "dan"] {
        run(&mut place, set(user, &["sales"]));
    }
    let changed = GIVEN.replace("true", "false");
    store(&mut place, "cat", &changed);
    store(&mut place, "dan", "");

    let settings = RoomSettings {
        name: "A & B".to_owned(),
        password: "p".to_owned(),
        ..private()
    };
    put_hall(&mut place, settings, &[]);
    let new = GIVEN
        .replace("Hall", "A &amp; B")
        .replace("><", "><password>p</password><");
    assert_eq!(
        ["bob", "cat", "dan"].map(|it| bookmarks(&mut place, it)),
        [new, changed, String::new()]
    );
}

#[test]
fn a_group_gives_no_voice_in_a_room_for_announcements() {
    let mut place = office();
    run(&mut place, set("bob", &["sales"]));
    put_hall(
        &mut place,
        RoomSettings {
            moderated: true,
            members_only: false,
            ..private()
        },
        &[],
    );
    check(&mut place, "bob", Affiliation::None, GIVEN);
}

#[test]
fn a_new_room_inherits_nothing_from_a_destroyed_one() {
    let mut place = office();
    run(&mut place, set("bob", &["sales"]));
    run(&mut place, Command::DestroyRoom { room: "hall" });
    assert_eq!(
        attempt(&mut place, link("sales")),
        Err(ConfigureError::Unknown)
    );
    settle(&mut place);
    assert_eq!(["ann", "bob"].map(|it| bookmarks(&mut place, it)), ["", ""]);

    put_hall(&mut place, private(), &[]);
    assert!(groups::rooms_of(&place.harness.router, DOMAIN, "sales").is_empty());
    check(&mut place, "bob", Affiliation::None, "");
}

#[test]
fn a_renamed_member_still_loses_the_room_with_the_group() {
    let mut place = office();
    run(&mut place, set("bob", &["sales"]));
    renames::remove(&mut place, "dan");
    renames::rename(&mut place, "bob", "dan");
    renames::log_in(&mut place, "dan");
    settle(&mut place);
    check(&mut place, "dan", Affiliation::Member, GIVEN);

    run(&mut place, set("dan", &[]));
    check(&mut place, "dan", Affiliation::None, "");
}

#[test]
fn without_pep_the_bookmark_is_in_private_storage() {
    let mut place = Place::new();
    let page = "<url name='Page' url='https://example.test/'/>";
    put_hall(&mut place, private(), &[]);
    run(&mut place, link("sales"));
    for user in ["bob", "cat"] {
        store(&mut place, user, page);
        run(&mut place, set(user, &["sales"]));
        assert_eq!(bookmarks(&mut place, user), format!("{page}{GIVEN}"));
    }

    run(&mut place, set("bob", &[]));
    enable_pep(&mut place);
    assert!(pubsub(&mut place, "cat", "get", &format!("<items node='{NODE}'/>")).contains(ROOM));
    run(&mut place, set("cat", &[]));
    assert_eq!(
        ["bob", "cat"].map(|it| bookmarks(&mut place, it)),
        [page, page]
    );
}

#[test]
fn what_has_lacked_space_is_reported_and_given_at_a_later_login() {
    let mut place = office();
    let limit = |bytes| {
        let budgets = vec![("pep".to_owned(), bytes)];
        Command::SetLimits(Box::new(LimitChange {
            budgets,
            ..LimitChange::default()
        }))
    };
    let is_unserved =
        |place: &Place| groups::unserved(&place.harness.router, ROOM, "bob@example.test");
    run(&mut place, limit(Some(1)));
    run(&mut place, set("bob", &["sales"]));
    check(&mut place, "bob", Affiliation::Member, "");
    assert!(is_unserved(&place));

    run(&mut place, limit(None));
    place.harness.propose(2, &rooms::client("bob", 77, "phone"));
    settle(&mut place);
    check(&mut place, "bob", Affiliation::Member, GIVEN);
    assert!(!is_unserved(&place));
}

#[test]
fn a_pending_request_is_not_repeated_between_colleagues() {
    for (level, groups, is_repeated) in [
        (Level::NEWEST, &["sales"][..], false),
        (Level::NEWEST, &[], true),
        (Level(6), &["sales"], true),
    ] {
        let mut place = Place::new().at_level(level);
        place.say("ann", "presence", "to='bob@example.test' type='subscribe'>");
        for command in [
            set("ann", &["sales"]),
            set("bob", &["sales"]),
            set("bob", groups),
        ] {
            run(&mut place, command);
        }

        place.say("bob", "presence", ">");
        assert_eq!(
            queue(&place, "bob").contains("type='subscribe'"),
            is_repeated
        );
    }
}

#[test]
fn members_return_when_the_service_admits_them_again() {
    let mut place = office();
    run(&mut place, set("bob", &["sales"]));
    let service = place.harness.router.room_service().expect("served").clone();

    for (sender, wanted, list) in [
        ("typo.test", Affiliation::None, ""),
        (DOMAIN, Affiliation::Member, GIVEN),
    ] {
        let policy = muc::ServicePolicy {
            senders: vec![sender.to_owned()],
            ..muc::ServicePolicy::default()
        };
        run(
            &mut place,
            muc::Command::PutService(service.clone().into(), policy),
        );
        settle(&mut place);
        check(&mut place, "bob", wanted, list);
    }
}

#[test]
fn a_user_who_has_blocked_the_room_gets_no_bookmark() {
    let mut place = office();
    let block = format!("<block xmlns='urn:xmpp:blocking'><item jid='{ROOM}'/></block>");
    assert_eq!(place.answer("bob", "set", "bob@example.test", &block), "");

    run(&mut place, set("bob", &["sales"]));
    check(&mut place, "bob", Affiliation::Member, "");
}
