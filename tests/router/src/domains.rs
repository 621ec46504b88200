//! Several domains and room services. `second_domain` shows that a further domain behaves like the
//! first.

use super::any_domain::Clients;
use super::*;
use xmpp_core::modules::muc::{self, RoomService, ServicePolicy};

fn tenants(wildcard: &str) -> ServicePolicy {
    ServicePolicy {
        wildcard: Some(wildcard.to_owned()),
        unlocked: true,
        ..ServicePolicy::default()
    }
}

#[test]
fn users_of_two_domains_write_to_each_other_until_one_domain_is_removed() {
    let mut clients = Clients::new(&["other.test"]);
    clients.connect("ann", false);
    clients.connect("bob@other.test", false);
    clients.connect("guest@other.test", true);
    clients.say(
        "ann",
        "message",
        "to='bob@other.test/r' type='chat'><body>hello</body>",
    );
    assert_eq!(clients.heard("bob"), ["r: hello"]);
    assert_eq!(
        restored(&snapshot(&clients.harness.router)).expect("whole"),
        clients.harness.router
    );

    let remove = Command::PutDomain {
        ends_anonymous: false,
        name: "other.test",
        settings: None,
    };
    assert_eq!(clients.configure(&remove), Err(ConfigureError::InUse));
    assert_eq!(
        clients.configure(&Command::RemoveUser {
            name: "bob@other.test"
        }),
        Ok(())
    );
    assert_eq!(clients.configure(&remove), Ok(()));
    assert_eq!(
        clients
            .harness
            .router
            .users()
            .map(|(name, _)| name)
            .collect::<Vec<_>>(),
        ["ann"]
    );
    clients.say(
        "ann",
        "message",
        "to='bob@other.test' type='chat'><body>gone</body>",
    );
    assert_eq!(clients.heard("ann"), ["room!remote-server-not-found"]);
    let put = Command::PutUser {
        name: "bob@other.test",
        expected: 0,
        sealed: b"sealed",
        max_users: 9,
    };
    assert_eq!(clients.configure(&put), Err(ConfigureError::Unknown));
}

#[test]
fn a_domain_has_one_purpose() {
    let mut clients = Clients::new(&["other.test", "rooms.x.taken.test"]);
    assert_eq!(
        clients.serve("rooms.test", &[], tenants("rooms.*.example.test")),
        Ok(())
    );
    for name in ["a.example.test", "rooms.test", "rooms.tenant.example.test"] {
        assert_eq!(
            clients.put_domain(name),
            Err(ConfigureError::Exists),
            "{name}"
        );
    }
    for name in [
        DOMAIN,
        "other.test",
        "a.example.test",
        "rooms.tenant.example.test",
    ] {
        assert_eq!(
            clients.serve(name, &[], ServicePolicy::default()),
            Err(ConfigureError::Exists),
            "{name}"
        );
    }
    for wildcard in ["rooms.*.taken.test", "a.*.test", "rooms.tenant.*.test"] {
        assert_eq!(
            clients.serve("more.test", &[], tenants(wildcard)),
            Err(ConfigureError::Exists),
            "{wildcard}"
        );
    }
    assert_eq!(
        clients.configure(&Command::PutBridge {
            domain: "other.test",
            sealed: b"sealed"
        }),
        Err(ConfigureError::NameOfService)
    );
}

#[test]
fn below_level_5_there_is_one_domain() {
    let mut clients = Clients {
        harness: Harness::new(),
        all: BTreeMap::new(),
    };
    assert_eq!(
        clients.put_domain("other.test"),
        Err(ConfigureError::LevelTooLow)
    );
    assert_eq!(
        clients.serve("rooms.test", &[], ServicePolicy::default()),
        Err(ConfigureError::LevelTooLow)
    );
}

#[test]
fn rooms_of_one_name_are_apart_in_each_service_and_tenant_and_end_with_them() {
    let mut clients = Clients::new(&[]);
    clients.configure(&rooms::serve(rooms::ROOMS)).expect("new");
    clients
        .serve("rooms.test", &[], tenants("rooms.*.test"))
        .expect("new");
    let people = [
        ("ann", rooms::ROOM),
        ("bob", "hall@rooms.test"),
        ("cat", "hall@rooms.one.test"),
        ("dan", "hall@rooms.two.test"),
    ];
    for (name, room) in people {
        clients.connect(name, false);
        clients.enter(name, room, "");
        clients.say(
            name,
            "message",
            &format!("to='{room}' type='groupchat'><body>here</body>"),
        );
    }
    for (name, _) in people {
        assert_eq!(
            clients.heard(name)[1..],
            ["room: ".to_owned(), format!("{name}: here")]
        );
    }
    let listed = clients.ask(
        "bob",
        "get",
        "rooms.one.test",
        &format!("<query xmlns='{}'/>", ns::DISCO_ITEMS),
    );
    assert!(
        listed.contains("hall@rooms.one.test") && listed.matches("<item").count() == 1,
        "{listed}"
    );
    assert_eq!(
        restored(&snapshot(&clients.harness.router)).expect("whole"),
        clients.harness.router
    );

    let names = |clients: &Clients| {
        clients
            .harness
            .router
            .rooms()
            .map(|(name, _)| name.to_owned())
            .collect::<Vec<_>>()
    };
    clients
        .serve("rooms.test", &[], ServicePolicy::default())
        .expect("changed");
    assert_eq!(names(&clients), ["hall", "hall@rooms.test"]);
    assert_eq!(clients.heard("cat"), ["-cat none none 110 332"]);
    clients
        .configure(&muc::Command::RemoveService("rooms.test".to_owned()).into())
        .expect("there");
    assert_eq!(names(&clients), ["hall"]);
}

#[test]
fn a_service_has_its_own_senders_creators_defaults_and_fixed_settings() {
    let mut clients = Clients::new(&["other.test", "third.test"]);
    let policy = ServicePolicy {
        defaults: RoomSettings {
            shows_addresses: true,
            public: false,
            ..RoomSettings::default()
        },
        fixed: vec!["publicroom".to_owned()],
        senders: vec![DOMAIN.to_owned(), "other.test".to_owned()],
        ..tenants("rooms.*.test")
    };
    clients
        .configure(
            &muc::Command::PutService(
                RoomService::new("rooms.test", 7, &["other.test"], &[]).into(),
                policy,
            )
            .into(),
        )
        .expect("new");
    for (jid, answer) in [
        ("ann", "ann!not-allowed"),
        (
            "bob@other.test",
            "+bob owner moderator bob@other.test/r 110 100 201",
        ),
        ("cat@third.test", "cat!forbidden"),
    ] {
        clients.connect(jid, false);
        clients.enter(&jid[..3], "hall@rooms.test", "");
        assert_eq!(clients.heard(&jid[..3])[0], answer);
    }
    let field =
        |name, value| format!("<field var='muc#roomconfig_{name}'><value>{value}</value></field>");
    let form = format!(
        "<query xmlns='{}'><x xmlns='jabber:x:data' type='submit'>{}{}</x></query>",
        ns::MUC_OWNER,
        field("publicroom", "1"),
        field("roomname", "Hall")
    );
    clients.ask("bob", "set", "hall@rooms.test", &form);
    let settings = &clients
        .harness
        .router
        .room("hall@rooms.test")
        .expect("there")
        .settings;
    assert_eq!((settings.public, &*settings.name), (false, "Hall"));
}

#[test]
fn a_sender_cannot_forge_the_stanza_id_of_another_domain() {
    let id = |by| format!("<stanza-id xmlns='{}' id='x' by='{by}'/>", ns::STANZA_ID);
    let mut message = stanza(&format!(
        "<message to='bob@other.test'>{}<body/>{}</message>",
        id("bob@OTHER.test"),
        id("far.test")
    ));
    message.remove_stanza_ids(|domain| domain == "other.test");
    assert!(
        String::from_utf8_lossy(&message.to_routed().bytes)
            .ends_with(&format!("><body/>{}</message>", id("far.test")))
    );
}

#[test]
fn a_domain_goes_out_of_service_after_its_users_and_is_erased_with_them() {
    use xmpp_core::modules::erasure::{self, Command as Erasure, Target};

    let mut clients = Clients::new(&["other.test"]);
    clients.connect("bob@other.test", false);
    clients.connect("guest@other.test", true);
    let domain = || Target::Domain("other.test".to_owned());
    let bob = || Target::User(Jid::parse("bob@other.test").expect("a JID"));
    let first = Target::Domain(DOMAIN.to_owned());
    for (command, result, is_suspended) in [
        (
            Erasure::Schedule(first, 0),
            Err(ConfigureError::Unknown),
            false,
        ),
        (
            Erasure::Schedule(domain(), 0),
            Err(ConfigureError::InUse),
            false,
        ),
        (Erasure::Schedule(bob(), 100_000), Ok(()), false),
        (Erasure::Schedule(domain(), 0), Ok(()), true),
        (Erasure::Erase(domain()), Err(ConfigureError::InUse), true),
        (Erasure::Cancel(bob()), Ok(()), false),
        (Erasure::Schedule(bob(), 100_000), Ok(()), false),
        (Erasure::Schedule(domain(), 0), Ok(()), true),
    ] {
        assert_eq!(
            clients.configure(&command.clone().into()),
            result,
            "{command:?}"
        );
        let router = &clients.harness.router;
        assert_eq!(
            erasure::is_suspended(router, "other.test"),
            is_suspended,
            "{command:?}"
        );
    }
    assert_eq!(clients.harness.router.temporary_users(), 0);
    for (seconds, exists) in [(0, true), (100, false)] {
        clients.harness.index += seconds;
        clients.harness.propose(1, &Command::Tick);
        assert_eq!(clients.harness.router.is_local("other.test"), exists);
    }
    assert_eq!(
        (
            clients.harness.router.user_count(),
            clients.harness.router.deadline()
        ),
        (0, None)
    );
}

#[test]
fn a_domain_without_a_room_service_lists_one_that_its_users_may_use() {
    let mut clients = Clients::new(&["other.test", "third.test"]);
    clients.connect("bob@other.test", false);
    // The result depends on which domain is the first.
    clients.harness.twins = None;
    let only = |domain: &str| ServicePolicy {
        senders: vec![domain.to_owned()],
        ..ServicePolicy::default()
    };
    for (service, policy, expected) in [
        ("rooms.third.test", ServicePolicy::default(), ""),
        ("closed.example.test", only(DOMAIN), ""),
        (
            "open.example.test",
            ServicePolicy::default(),
            "open.example.test",
        ),
        (
            "partners.third.test",
            only("other.test"),
            "partners.third.test",
        ),
        (
            "rooms.other.test",
            ServicePolicy::default(),
            "rooms.other.test",
        ),
    ] {
        assert_eq!(clients.serve(service, &[], policy), Ok(()));
        let query = format!("<query xmlns='{}'/>", ns::DISCO_ITEMS);
        let answer = clients.ask("bob", "get", "other.test", &query);
        let items = answer.split("<item jid='").skip(1);
        let items: String = items.filter_map(|it| it.split('\'').next()).collect();
        assert_eq!(items, expected, "after {service}");
    }
}
