//! Applications, their users and domains, and the commands that change a roster.

use super::accounts::jid;
use super::any_domain::Clients;
use super::*;
use xmpp_core::modules::applications::{self, Application, MAX_APPLICATIONS, TokenHash};
use xmpp_core::modules::muc::ServicePolicy;
use xmpp_core::modules::{incarnation, roster};

fn named(name: &str) -> Application {
    Application {
        name: name.to_owned(),
        tokens: vec![TokenHash::of(name)],
        ..Application::default()
    }
}

fn put(application: Application, adopts_user: bool) -> Command<'static> {
    let application = Box::new(application);
    applications::Command::Put {
        application,
        events: None,
        adopts_user,
        max_users: 99,
    }
    .into()
}

/// Adds an application without a user.
pub(super) fn add(name: &str) -> Command<'static> {
    put(named(name), false)
}

fn shop_as(user: &str) -> Application {
    Application {
        user: Some(jid(user)),
        ..named("shop")
    }
}

fn shop_at(domains: &[&str]) -> Application {
    Application {
        domains: domains.iter().map(|it| (*it).to_owned()).collect(),
        ..named("shop")
    }
}

fn shop(clients: &Clients) -> Option<Application> {
    applications::with_token(&clients.harness.router, TokenHash::of("shop")).cloned()
}

fn remove_shop(clients: &mut Clients) {
    let remove = applications::Command::Remove("shop".to_owned());
    clients.configure(&remove.into()).expect("it exists");
}

fn ann_and_bob() -> Clients {
    let mut clients = Clients::new(&[]);
    for name in ["ann", "bob"] {
        clients.connect(jid(name).as_str(), false);
        clients.ask(
            name,
            "get",
            jid(name).as_str(),
            "<query xmlns='jabber:iq:roster'/>",
        );
        clients.say(name, "presence", ">");
        clients.take(name);
    }
    clients
}

#[test]
fn only_the_recipient_of_a_hook_returns_a_post_and_its_erasure_removes_the_refusal() {
    let mut clients = ann_and_bob();
    let hook = Application {
        post_to: Some(jid("ann")),
        ..shop_as("bot")
    };
    clients.configure(&put(hook, false)).expect("new");
    let is_refused =
        |it: &Clients| applications::refusals::last(&it.harness.router, "shop").is_some();

    for (sender, expected) in [("bob", false), ("ann", true)] {
        clients.say(
            sender,
            "message",
            &format!("to='{}' type='error'>", jid("bot")),
        );
        assert_eq!(is_refused(&clients), expected);
    }
    let router = &clients.harness.router;
    assert_eq!(&restored(&snapshot(router)).expect("whole"), router);

    clients
        .configure(&Command::RemoveUser { name: "ann" })
        .expect("a user");
    assert!(!is_refused(&clients));
}

#[test]
fn the_user_of_an_application_has_a_higher_daily_quota_unless_one_is_set() {
    use xmpp_core::modules::{archive, store};

    let set_quota = |fixture: &mut rooms::Fixture, daily_bytes| {
        let settings = archive::Settings {
            is_on: true,
            days: None,
            daily_bytes,
        };
        fixture
            .harness
            .propose(1, &archive::Command::Set(settings).into());
    };
    let text = "x".repeat(200 << 10);
    let send = |fixture: &mut rooms::Fixture| {
        fixture
            .harness
            .propose(1, &store::Command::Trim(u64::MAX).into());
        fixture.post(&sending::author("shop"), "bob@example.test", &text)
    };

    let mut fixture = rooms::Fixture::with_limits(Limits {
        queue_stanzas: 2,
        ..Limits::default()
    });
    fixture.harness.twins = None;
    fixture.harness.start_store();
    fixture.harness.propose(1, &put(shop_as("shop"), false));
    set_quota(&mut fixture, None);

    // Both archives count, so this is more than 101 MiB.
    for _ in 0..260 {
        assert_eq!(send(&mut fixture), "sent");
    }
    set_quota(&mut fixture, Some(101 << 20));
    assert_eq!(send(&mut fixture), "resource-constraint");
}

#[test]
fn a_late_change_does_not_bring_a_revoked_token_back() {
    let mut clients = Clients::new(&[]);
    clients.configure(&add("shop")).expect("new");
    let late = put(shop(&clients).expect("added"), false);

    remove_shop(&mut clients);
    assert_eq!(clients.configure(&late), Err(ConfigureError::Changed));

    let successor = Application {
        name: "shop".to_owned(),
        ..named("successor")
    };
    clients.configure(&put(successor, false)).expect("new");
    assert_eq!(clients.configure(&late), Err(ConfigureError::Changed));
    assert_eq!(shop(&clients), None);
}

#[test]
fn applications_are_bounded_and_share_no_token() {
    let mut clients = Clients::new(&[]);
    clients.configure(&add("shop")).expect("new");
    let twin = Application {
        name: "twin".to_owned(),
        ..named("shop")
    };
    assert_eq!(
        clients.configure(&put(twin, false)),
        Err(ConfigureError::InUse)
    );

    for number in 1..MAX_APPLICATIONS {
        clients
            .configure(&add(&number.to_string()))
            .expect("within the bound");
    }
    assert_eq!(clients.configure(&add("more")), Err(ConfigureError::Full));
}

#[test]
fn an_application_gets_its_former_user_back_but_a_person_only_on_request() {
    let mut clients = ann_and_bob();
    for _ in 0..2 {
        assert_eq!(clients.configure(&put(shop_as("shop"), false)), Ok(()));
        remove_shop(&mut clients);
    }

    assert_eq!(
        clients.configure(&put(shop_as("ann"), false)),
        Err(ConfigureError::Exists)
    );
    assert_eq!(clients.configure(&put(shop_as("ann"), true)), Ok(()));
}

#[test]
fn an_application_follows_a_renamed_user_and_forgets_a_removed_one() {
    let mut clients = ann_and_bob();
    let hook = Application {
        post_to: Some(jid("ann")),
        ..shop_as("ann")
    };
    clients.configure(&put(hook, true)).expect("new");
    let names = |clients: &Clients| shop(clients).map(|it| [it.user, it.post_to]);

    let rename = incarnation::Command::Rename {
        user: jid("ann"),
        new: jid("anna"),
        expected: clients
            .harness
            .router
            .user("ann")
            .map_or(0, User::generation),
        sealed: b"resealed".to_vec(),
    };
    clients.configure(&rename.into()).expect("no obstacle");
    assert_eq!(
        names(&clients),
        Some([Some(jid("anna")), Some(jid("anna"))])
    );

    clients
        .configure(&Command::RemoveUser { name: "anna" })
        .expect("she exists");
    assert_eq!(names(&clients), Some([None, None]));
}

#[test]
fn messages_wait_for_the_user_of_an_application_only_if_somebody_can_log_in() {
    let mut clients = ann_and_bob();
    clients.say("bob", "presence", "type='unavailable'>");

    for (user, waiting) in [("shop", 0), ("bob", 1)] {
        clients.configure(&put(shop_as(user), true)).expect("new");
        clients.say(
            "ann",
            "message",
            &format!("to='{}' type='chat'><body>b</body>", jid(user)),
        );

        let account = clients.harness.router.user(user).expect("there");
        assert_eq!(account.offline_messages(), waiting, "{user}");
        assert_eq!(clients.read("ann"), "");
        remove_shop(&mut clients);
    }
}

#[test]
fn the_default_domains_are_the_first_one_and_its_rooms() {
    let all = [
        DOMAIN,
        "rooms.example.test",
        "sub.example.test",
        "rooms.sub.example.test",
        "far.test",
    ];
    let mut clients = Clients::new(&[all[2]]);
    for service in [all[1], all[3]] {
        clients
            .serve(service, &[], ServicePolicy::default())
            .expect("new");
    }
    clients.connect("ann@example.test", false);
    clients.connect("guest@example.test", true);

    let router = &clients.harness.router;
    for (domains, covered, users) in [
        (&all[..0], &all[..2], 1),
        (&all[..1], &all[..1], 1),
        (&all[2..], &all[2..4], 0),
    ] {
        let shop = shop_at(domains);
        let found = all.into_iter().filter(|it| shop.covers(router, it));
        assert_eq!(found.collect::<Vec<_>>(), covered);
        assert_eq!(shop.user_domain(router), covered[0]);
        assert_eq!(shop.room_domain(router), covered.get(1).copied());
        assert_eq!(shop.user_count(router), users);
    }
}

#[test]
fn an_application_loses_a_removed_domain_and_ends_with_its_last_one() {
    let mut clients = Clients::new(&["a.test", "b.test"]);
    let both = shop_at(&["a.test", "rooms.a.test", "b.test"]);
    clients.configure(&put(both, false)).expect("new");

    for (name, rest) in [
        ("a.test", Some(vec!["b.test".to_owned()])),
        ("b.test", None),
    ] {
        let remove = Command::PutDomain {
            ends_anonymous: true,
            name,
            settings: None,
        };
        clients.configure(&remove).expect("no users");
        assert_eq!(shop(&clients).map(|it| it.domains), rest);
    }
}

fn befriend(name: Option<&str>) -> Command<'static> {
    roster::Command::Put {
        user: jid("ann"),
        contact: jid("bob"),
        name: name.map(str::to_owned),
        groups: None,
        is_mutual: true,
    }
    .into()
}

/// The name of each contact, and the subscriptions to and from it.
fn contacts_of(clients: &Clients, user: &str) -> Vec<(String, bool, bool)> {
    let all = roster::listed(&clients.harness.router, &jid(user)).into_iter();
    all.map(|(_, it)| (it.name, it.to, it.from)).collect()
}

#[test]
fn mutual_contacts_see_each_other_without_being_asked_until_one_is_removed() {
    let mut clients = ann_and_bob();
    for name in [Some("Bob"), None] {
        clients.configure(&befriend(name)).expect("done");
        assert_eq!(
            contacts_of(&clients, "ann"),
            [("Bob".to_owned(), true, true)]
        );
    }
    for (name, other) in [("ann", "bob"), ("bob", "ann")] {
        let got = clients.read(name);
        assert!(
            got.contains("subscription='both'") && got.contains(&clients.jid(other)),
            "{got}"
        );
        assert!(!got.contains("type='subscribe'"), "{got}");
    }

    for _ in 0..2 {
        let remove = roster::Command::Remove {
            user: jid("ann"),
            contact: jid("bob"),
        };
        clients.configure(&remove.into()).expect("repeatable");
    }
    assert_eq!(contacts_of(&clients, "ann"), []);
    assert_eq!(
        contacts_of(&clients, "bob"),
        [(String::new(), false, false)]
    );
}

#[test]
fn a_blocklist_prevents_mutual_contacts_and_nothing_changes() {
    let mut clients = ann_and_bob();
    let block = "<block xmlns='urn:xmpp:blocking'><item jid='ann@example.test'/></block>";
    clients.ask("bob", "set", jid("bob").as_str(), block);

    assert_eq!(
        clients.configure(&befriend(None)),
        Err(ConfigureError::InUse)
    );
    assert_eq!(contacts_of(&clients, "ann"), []);
}
