//! A change of rights applies to those who are inside, and ends with a removed user or domain.

use super::super::any_domain::Clients;
use super::*;
use xmpp_core::modules::erasure;
use xmpp_core::modules::muc::{self, RoomService, ServicePolicy};

const ANN: &str = "ann@example.test";
const BOB: &str = "bob@example.test";

fn senders(all: &[&str]) -> ServicePolicy {
    ServicePolicy {
        senders: all.iter().map(|it| (*it).to_owned()).collect(),
        unlocked: true,
        ..ServicePolicy::default()
    }
}

impl Fixture {
    /// Replaces the rules of the service. Its owners are also its creators.
    pub(crate) fn set_service(&mut self, owners: &[&str], policy: ServicePolicy) {
        let service = RoomService::new(ROOMS, 7, owners, owners);
        self.harness
            .propose(1, &muc::Command::PutService(service.into(), policy).into());
    }

    pub(super) fn set_affiliation(&mut self, jid: &str, new: &str) {
        let item = format!("<item jid='{jid}' affiliation='{new}'/>");
        assert_eq!(self.administrate("ann", &item), "");
    }

    fn role_of(&self, nick: &str) -> Role {
        self.room()
            .occupants
            .get(nick)
            .map_or(Role::None, |it| it.role)
    }
}

#[test]
fn xep_0045_5_1_2_voice_follows_the_membership_of_a_user_or_its_domain() {
    for jid in [BOB, DOMAIN] {
        let mut fixture = Fixture::with_room(&["ann"]);
        fixture.configure("ann", &[("moderatedroom", "1")]);
        fixture.enter("bob");
        fixture.set_affiliation(jid, "member");
        assert_eq!(fixture.role_of("bob"), Role::Participant, "{jid}");

        fixture.forget();
        fixture.set_affiliation(jid, "none");
        fixture.chat("bob", "tea");
        assert_eq!(
            fixture.heard("bob"),
            ["+bob none visitor bob@example.test/r 110", "room!forbidden"]
        );
    }
}

#[test]
fn moderation_silences_the_strangers_inside_until_it_ends() {
    let mut fixture = Fixture::with_room(&USERS);
    fixture.set_affiliation(BOB, "member");
    fixture.administrate("ann", "<item nick='cat' role='moderator'/>");

    for (value, stranger) in [("1", Role::Visitor), ("0", Role::Participant)] {
        fixture.configure("ann", &[("moderatedroom", value)]);
        let expected = [
            Role::Moderator,
            Role::Participant,
            Role::Moderator,
            stranger,
        ];
        assert_eq!(USERS.map(|it| fixture.role_of(it)), expected);
    }
}

#[test]
fn an_occupant_whom_the_senders_exclude_leaves_at_once_or_when_the_level_rises() {
    for level in [Level(6), Level::NEWEST] {
        let mut fixture = Fixture::with_room_at(level, &["ann", "bob"]);
        fixture.set_service(&[], senders(&[ANN]));
        if level == Level(6) {
            assert_eq!(fixture.role_of("bob"), Role::Participant);
            fixture.harness.propose(1, &Command::Raise { to: Level(7) });
        }

        fixture.chat("ann", "tea");
        let reason = "The room service no longer admits this user";
        assert_eq!(
            fixture.heard("bob"),
            [format!("-bob none none {BOB}/r '{reason}' 110 307")]
        );
        check(&fixture.harness.router);
    }
}

#[test]
fn a_former_owner_of_all_rooms_loses_its_role_its_place_and_its_nick() {
    for (members_only, role) in [("0", Role::Participant), ("1", Role::None)] {
        let mut fixture = Fixture::with_room(&["ann", "bob"]);
        fixture.set_service(&[BOB], senders(&[]));
        fixture.configure("ann", &[("membersonly", members_only)]);
        assert_eq!(fixture.role_of("bob"), Role::Moderator);
        assert_eq!(registration::register(&mut fixture, "bob", "b"), "");

        fixture.harness.propose(1, &serve(ROOMS));
        assert_eq!(fixture.role_of("bob"), role);
        assert!(fixture.room().reserved_nicks.is_empty());
    }
}

#[test]
fn a_command_changes_what_an_owner_of_all_rooms_is_afterwards() {
    for new in [Affiliation::Outcast, Affiliation::None, Affiliation::Admin] {
        for (level, expected) in [(Level(9), Affiliation::Member), (Level::NEWEST, new)] {
            let mut fixture = Fixture::with_room_at(level, &["ann", "bob"]);
            fixture.set_affiliation(BOB, "member");
            fixture.set_service(&[BOB], senders(&[]));
            fixture.forget();

            let settings = fixture.room().settings.clone();
            let change = RoomChange {
                expected: Some(settings.clone()),
                settings,
                affiliations: vec![(BOB.to_owned(), new)],
            };
            let room = "hall".to_owned();
            fixture
                .harness
                .propose(1, &muc::Command::Put { room, change }.into());
            assert_eq!(fixture.role_of("bob"), Role::Moderator);
            assert_eq!(fixture.heard("ann"), [""; 0]);

            fixture.harness.propose(1, &serve(ROOMS));
            assert_eq!(fixture.harness.router.affiliation("hall", BOB), expected);
            assert_eq!(
                fixture.role_of("bob") == Role::None,
                expected == Affiliation::Outcast
            );
            check(&fixture.harness.router);
        }
    }
}

#[test]
fn a_removed_user_leaves_the_lists_of_a_service_which_stay_closed() {
    for level in [Level(6), Level::NEWEST] {
        let mut fixture = Fixture::new().at_level(level);
        fixture.set_service(&[BOB], senders(&[BOB]));
        fixture
            .harness
            .propose(1, &Command::RemoveUser { name: "bob" });
        fixture.harness.propose(1, &Command::Raise { to: Level(7) });

        let service = fixture.harness.router.room_service().expect("there");
        assert!(service.owners.is_empty());
        assert_eq!(service.creators, ["nobody.invalid"]);
        assert_eq!(service.policy.senders, ["nobody.invalid"]);
        fixture.enter("ann");
        assert_eq!(fixture.heard("ann"), ["ann!forbidden"]);
    }
}

#[test]
fn a_removed_domain_leaves_nothing_to_its_next_tenant() {
    let mut clients = Clients::new(&["t.test", "sub.t.test"]);
    let wildcard = Some("chat.*.test".to_owned());
    for (domain, policy) in [
        ("own.t.test", senders(&[])),
        ("shared.t.test", senders(&["t.test", DOMAIN])),
        ("own.sub.t.test", senders(&[])),
        (
            "chat.test",
            ServicePolicy {
                wildcard,
                ..senders(&[])
            },
        ),
    ] {
        clients.serve(domain, &[], policy).expect("new");
    }
    for domain in ["own.t", "shared.t", "own.sub.t", "chat.t", "chat.u"] {
        let members = ["t.test", "future@t.test", ANN];
        let change = RoomChange {
            expected: None,
            settings: RoomSettings {
                persistent: true,
                ..RoomSettings::default()
            },
            affiliations: members
                .map(|it| (it.to_owned(), Affiliation::Member))
                .into(),
        };
        let room = format!("r@{domain}.test");
        clients
            .configure(&muc::Command::Put { room, change }.into())
            .expect("new");
    }

    let remove = Command::PutDomain {
        name: "t.test",
        settings: None,
        ends_anonymous: true,
    };
    clients.configure(&remove).expect("without users");
    let router = &clients.harness.router;
    assert!(erasure::is_suspended(router, "own.t.test") && router.room("r@own.t.test").is_some());

    clients.put_domain("t.test").expect("free");
    assert_eq!(
        clients.serve("own.t.test", &[], senders(&[])),
        Err(ConfigureError::InUse)
    );
    assert_eq!(
        clients.configure(&serve("own.t.test")),
        Err(ConfigureError::InUse)
    );
    let target = erasure::Target::RoomService("own.t.test".to_owned());
    clients
        .configure(&erasure::Command::Erase(target).into())
        .expect("pending");

    let router = &clients.harness.router;
    let rooms: Vec<&str> = router.rooms().map(|(name, _)| name).collect();
    assert_eq!(
        rooms,
        ["r@chat.u.test", "r@own.sub.t.test", "r@shared.t.test"]
    );
    assert!(
        router
            .rooms()
            .all(|(_, it)| it.affiliations.keys().eq([ANN]))
    );
    assert_eq!(router.room_service_at("own.t.test"), None);
    let shared = router.room_service_at("shared.t.test").expect("kept");
    assert_eq!(shared.policy.senders, [DOMAIN]);
    assert_eq!(erasure::schedule(router).count(), 0);
    check(router);
}

#[test]
fn the_room_of_another_domains_user_and_its_ban_outlast_a_removed_domain() {
    let mut clients = Clients::new(&["t.test"]);
    clients
        .serve("rooms.t.test", &[], senders(&[]))
        .expect("new");
    let change = RoomChange {
        expected: None,
        settings: RoomSettings {
            persistent: true,
            ..RoomSettings::default()
        },
        affiliations: vec![
            (ANN.to_owned(), Affiliation::Owner),
            ("t.test".to_owned(), Affiliation::Outcast),
        ],
    };
    let room = "r@rooms.t.test".to_owned();
    clients
        .configure(&muc::Command::Put { room, change }.into())
        .expect("new");

    let remove = Command::PutDomain {
        name: "t.test",
        settings: None,
        ends_anonymous: true,
    };
    clients.configure(&remove).expect("without users");
    let router = &clients.harness.router;
    assert!(!erasure::is_suspended(router, "rooms.t.test"));
    assert_eq!(
        router.affiliation("r@rooms.t.test", "t.test"),
        Affiliation::Outcast
    );
}
