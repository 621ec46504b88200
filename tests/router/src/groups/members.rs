//! What the members of a group get and lose.

use super::*;

#[test]
fn a_member_has_the_room_until_leaving_its_last_group() {
    let mut fixture = office();
    run(&mut fixture, link("sports"));
    run(&mut fixture, set("bob", &["sales", "sports"]));
    fixture.enter("bob");
    run(&mut fixture, set("bob", &["sports"]));
    check(&mut fixture, "bob", Affiliation::Member, GIVEN);
    assert_eq!(fixture.room().occupants.len(), 1);

    run(&mut fixture, set("bob", &[]));
    assert!(queue(&fixture, "bob").contains("code='321'"));
    check(&mut fixture, "bob", Affiliation::None, "");
    assert_eq!(fixture.room().occupants.len(), 0);
}

#[test]
fn a_reverted_mistake_restores_the_users_changes() {
    let mut fixture = office();
    run(&mut fixture, set("bob", &["sales"]));
    let changed = format!("<conference jid='{ROOM}' autojoin='false'><nick>B</nick></conference>");
    store(&mut fixture, "bob", &changed);

    for _ in 0..2 {
        run(&mut fixture, remove("sales"));
        check(&mut fixture, "bob", Affiliation::None, "");
        run(&mut fixture, link("sales"));
        check(&mut fixture, "bob", Affiliation::Member, &changed);
    }
}

#[test]
fn own_bookmarks_and_affiliations_by_hand_outlast_the_group() {
    let mut fixture = office();
    let own = format!("<conference jid='{ROOM}' name='Mine' autojoin='false'></conference>");
    store(&mut fixture, "bob", &own);
    fixture.administrate("ann", "<item jid='bob@example.test' affiliation='member'/>");
    for user in rooms::USERS {
        run(&mut fixture, set(user, &["sales"]));
    }
    put_hall(&mut fixture, private(), &[("cat", Affiliation::Member)]);
    fixture.administrate("ann", "<item jid='dan@example.test' affiliation='member'/>");

    run(&mut fixture, remove("sales"));
    check(&mut fixture, "ann", Affiliation::Owner, GIVEN);
    check(&mut fixture, "bob", Affiliation::Member, &own);
    check(&mut fixture, "cat", Affiliation::Member, GIVEN);
    // An app has only repeated the list.
    check(&mut fixture, "dan", Affiliation::None, "");
}

#[test]
fn an_owner_can_ban_a_member_of_the_group_but_not_just_remove_it() {
    let mut fixture = office();
    run(&mut fixture, set("bob", &["sales"]));
    for (new, answer, after, list) in [
        ("none", "not-allowed", Affiliation::Member, GIVEN),
        ("outcast", "", Affiliation::Outcast, ""),
        ("none", "", Affiliation::Member, GIVEN),
    ] {
        let item = format!("<item jid='bob@example.test' affiliation='{new}'/>");
        assert_eq!(fixture.administrate("ann", &item), answer);
        settle(&mut fixture);
        check(&mut fixture, "bob", after, list);
    }
}

#[test]
fn only_an_untouched_bookmark_follows_the_title_and_the_password() {
    let mut fixture = office();
    for user in ["bob", "cat", "dan"] {
        run(&mut fixture, set(user, &["sales"]));
    }
    let changed = GIVEN.replace("true", "false");
    store(&mut fixture, "cat", &changed);
    store(&mut fixture, "dan", "");

    let settings = RoomSettings {
        name: "A & B".to_owned(),
        password: "p".to_owned(),
        ..private()
    };
    put_hall(&mut fixture, settings, &[]);
    let new = GIVEN
        .replace("Hall", "A &amp; B")
        .replace("><", "><password>p</password><");
    assert_eq!(
        ["bob", "cat", "dan"].map(|it| bookmarks(&mut fixture, it)),
        [new, changed, String::new()]
    );
}

#[test]
fn a_group_gives_no_voice_in_a_room_for_announcements() {
    let mut fixture = office();
    run(&mut fixture, set("bob", &["sales"]));
    put_hall(
        &mut fixture,
        RoomSettings {
            moderated: true,
            members_only: false,
            ..private()
        },
        &[],
    );
    check(&mut fixture, "bob", Affiliation::None, GIVEN);
}

#[test]
fn a_new_room_inherits_nothing_from_a_destroyed_one() {
    let mut fixture = office();
    run(&mut fixture, set("bob", &["sales"]));
    run(&mut fixture, Command::DestroyRoom { room: "hall" });
    assert_eq!(
        attempt(&mut fixture, link("sales")),
        Err(ConfigureError::Unknown)
    );
    settle(&mut fixture);
    assert_eq!(
        ["ann", "bob"].map(|it| bookmarks(&mut fixture, it)),
        ["", ""]
    );

    put_hall(&mut fixture, private(), &[]);
    assert!(groups::rooms_of(&fixture.harness.router, DOMAIN, "sales").is_empty());
    check(&mut fixture, "bob", Affiliation::None, "");
}

#[test]
fn a_renamed_member_still_loses_the_room_with_the_group() {
    let mut fixture = office();
    run(&mut fixture, set("bob", &["sales"]));
    renames::remove(&mut fixture, "dan");
    renames::rename(&mut fixture, "bob", "dan");
    renames::log_in(&mut fixture, "dan");
    settle(&mut fixture);
    check(&mut fixture, "dan", Affiliation::Member, GIVEN);

    run(&mut fixture, set("dan", &[]));
    check(&mut fixture, "dan", Affiliation::None, "");
}

#[test]
fn without_pep_the_bookmark_is_in_private_storage() {
    let mut fixture = Fixture::new();
    let page = "<url name='Page' url='https://example.test/'/>";
    put_hall(&mut fixture, private(), &[]);
    run(&mut fixture, link("sales"));
    for user in ["bob", "cat"] {
        store(&mut fixture, user, page);
        run(&mut fixture, set(user, &["sales"]));
        assert_eq!(bookmarks(&mut fixture, user), format!("{page}{GIVEN}"));
    }

    run(&mut fixture, set("bob", &[]));
    enable_pep(&mut fixture);
    assert!(
        pubsub(
            &mut fixture,
            "cat",
            "get",
            &format!("<items node='{NODE}'/>")
        )
        .contains(ROOM)
    );
    run(&mut fixture, set("cat", &[]));
    assert_eq!(
        ["bob", "cat"].map(|it| bookmarks(&mut fixture, it)),
        [page, page]
    );
}

#[test]
fn what_has_lacked_space_is_reported_and_given_at_a_later_login() {
    let mut fixture = office();
    let limit = |bytes| {
        let budgets = vec![("pep".to_owned(), bytes)];
        Command::SetLimits(Box::new(LimitChange {
            budgets,
            ..LimitChange::default()
        }))
    };
    let is_unserved =
        |fixture: &Fixture| groups::unserved(&fixture.harness.router, ROOM, "bob@example.test");
    run(&mut fixture, limit(Some(1)));
    run(&mut fixture, set("bob", &["sales"]));
    check(&mut fixture, "bob", Affiliation::Member, "");
    assert!(is_unserved(&fixture));

    run(&mut fixture, limit(None));
    fixture
        .harness
        .propose(2, &rooms::client("bob", 77, "phone"));
    settle(&mut fixture);
    check(&mut fixture, "bob", Affiliation::Member, GIVEN);
    assert!(!is_unserved(&fixture));
}

#[test]
fn a_pending_request_is_not_repeated_between_colleagues() {
    for (level, groups, is_repeated) in [
        (Level::NEWEST, &["sales"][..], false),
        (Level::NEWEST, &[], true),
        (Level(6), &["sales"], true),
    ] {
        let mut fixture = Fixture::new().at_level(level);
        fixture.say("ann", "presence", "to='bob@example.test' type='subscribe'>");
        for command in [
            set("ann", &["sales"]),
            set("bob", &["sales"]),
            set("bob", groups),
        ] {
            run(&mut fixture, command);
        }

        fixture.say("bob", "presence", ">");
        assert_eq!(
            queue(&fixture, "bob").contains("type='subscribe'"),
            is_repeated
        );
    }
}

#[test]
fn members_return_when_the_service_admits_them_again() {
    let mut fixture = office();
    run(&mut fixture, set("bob", &["sales"]));
    let service = fixture
        .harness
        .router
        .room_service()
        .expect("served")
        .clone();

    for (sender, wanted, list) in [
        ("typo.test", Affiliation::None, ""),
        (DOMAIN, Affiliation::Member, GIVEN),
    ] {
        let policy = muc::ServicePolicy {
            senders: vec![sender.to_owned()],
            ..muc::ServicePolicy::default()
        };
        run(
            &mut fixture,
            muc::Command::PutService(service.clone().into(), policy),
        );
        settle(&mut fixture);
        check(&mut fixture, "bob", wanted, list);
    }
}

#[test]
fn a_user_who_has_blocked_the_room_gets_no_bookmark() {
    let mut fixture = office();
    let block = format!("<block xmlns='urn:xmpp:blocking'><item jid='{ROOM}'/></block>");
    assert_eq!(fixture.answer("bob", "set", "bob@example.test", &block), "");

    run(&mut fixture, set("bob", &["sales"]));
    check(&mut fixture, "bob", Affiliation::Member, "");
}
