//! The applications of one domain take as much as they can.

use xmpp_core::modules::applications::{self, Application};
use xmpp_core::modules::invitations::{self, TokenHash};
use xmpp_core::modules::muc::{self, ServicePolicy};

use super::super::any_domain::Clients;
use super::*;

const SHOP: &str = "shop.test";
/// 1/256 of the default.
const BUDGET: u64 = 1 << 20;

/// Eve is at [`SHOP`], which has the application `shop`. The first domain has no user yet.
fn shop() -> Clients {
    let mut clients = Clients::new(&[SHOP]);
    clients.harness.twins = None;
    set_budget(&mut clients.harness, "muc", BUDGET);
    clients.connect("eve@shop.test", false);

    let policy = ServicePolicy {
        unlocked: true,
        ..ServicePolicy::default()
    };
    for service in ["rooms.example.test", "rooms.shop.test"] {
        clients.serve(service, &[], policy.clone()).expect("new");
    }

    let application = Box::new(Application {
        name: "shop".to_owned(),
        domains: vec![SHOP.to_owned()],
        tokens: vec![applications::TokenHash::of("shop")],
        ..Application::default()
    });
    let put = applications::Command::Put {
        application,
        events: None,
        adopts_user: false,
        max_users: 99,
    };
    clients.configure(&put.into()).expect("new");
    clients
}

fn by_shop(command: Command<'static>) -> Command<'static> {
    let Command::Module(command) = command else {
        panic!("not the command of a module");
    };
    let name = "shop".to_owned();
    applications::Command::OnBehalf { name, command }.into()
}

fn order(number: usize) -> Command<'static> {
    let members = ["customer-123456@shop.test", "courier-123456@shop.test"];
    muc::Command::Put {
        room: format!("order-{number:06}@rooms.shop.test"),
        change: RoomChange {
            expected: None,
            settings: RoomSettings {
                persistent: true,
                members_only: true,
                ..RoomSettings::default()
            },
            affiliations: members
                .map(|it| (it.to_owned(), Affiliation::Member))
                .into(),
        },
    }
    .into()
}

/// How many rooms fit, and why the next one does not.
fn fill(
    clients: &mut Clients,
    wrap: fn(Command<'static>) -> Command<'static>,
) -> (usize, ConfigureError) {
    let attempt = |number| Some((number, clients.configure(&wrap(order(number))).err()?));
    (0..2000).find_map(attempt).expect("a limit")
}

#[test]
fn a_customer_leaves_space_for_the_others_and_is_named() {
    let mut clients = shop();
    clients.connect("ann", false);

    let (rooms, refusal) = fill(&mut clients, by_shop);
    assert_eq!(refusal, ConfigureError::Share("muc"));
    assert!(rooms * 256 > 100_000, "{rooms}");

    clients.enter("ann", "hall@rooms.example.test", "");
    assert!(clients.read("ann").contains("code='110'"));
    assert_eq!(clients.configure(&order(rooms)), Ok(()));

    let router = &clients.harness.router;
    let top = router.top_users(1, 0);
    let (_, holders) = top.iter().find(|it| it.0 == "muc").expect("a budget");
    assert_eq!(holders[0].0, SHOP);
    assert!(restored(&snapshot(router)).expect("whole") == *router);
}

#[test]
fn the_only_domain_with_users_has_the_whole_budget() {
    assert_eq!(fill(&mut shop(), by_shop), fill(&mut shop(), |it| it));
}

#[test]
fn a_domain_has_a_share_of_the_users_once_it_has_neighbours() {
    let mut clients = shop();
    for number in 0..17 {
        clients.connect(&format!("u{number}@{SHOP}"), false);
    }
    let check = |it: &Clients, domain| it.harness.router.check_user_share(domain, 21);
    assert_eq!(check(&clients, SHOP), Ok(()));

    clients.connect("guest@shop.test", true);
    assert_eq!(check(&clients, SHOP), Ok(()));

    clients.connect("ann", false);
    assert_eq!(check(&clients, SHOP), Err(ConfigureError::Share("users")));
    assert_eq!(check(&clients, DOMAIN), Ok(()));
}

#[test]
fn the_users_and_invitations_of_a_domain_are_named_once_it_has_neighbours() {
    let named = |clients: &Clients, limit: &str| {
        let top = clients.harness.router.top_users(1, 0);
        top.into_iter().find(|it| it.0 == limit).map(|it| it.1)
    };
    let mut clients = shop();
    clients.connect("fay@shop.test", false);
    let invite = Command::from(invitations::Command::Create {
        hash: TokenHash::of("gus"),
        address: Jid::parse("gus@shop.test").expect("a JID"),
        is_reset: false,
        seconds: 600,
    });
    clients.configure(&by_shop(invite)).expect("a link");
    assert_eq!(named(&clients, "users"), None);

    clients.connect("ann", false);
    for (limit, held) in [("users", 2), ("invitations", 1)] {
        assert_eq!(named(&clients, limit), Some(vec![(SHOP.to_owned(), held)]));
    }
}

#[test]
fn only_the_links_of_an_application_end_with_it() {
    let invite = |name: &str| {
        Command::from(invitations::Command::Create {
            hash: TokenHash::of(name),
            address: Jid::parse(&format!("{name}@{SHOP}")).expect("a JID"),
            is_reset: name == "eve",
            seconds: 600,
        })
    };
    let revoke = invitations::Command::RevokeOf("shop".to_owned()).into();
    let remove = applications::Command::Remove("shop".to_owned()).into();

    for (ending, later) in [(revoke, Ok(())), (remove, Err(ConfigureError::Unknown))] {
        let mut clients = shop();
        for command in [
            by_shop(invite("eve")),
            by_shop(invite("fay")),
            invite("gus"),
        ] {
            clients.configure(&command).expect("a link");
        }
        clients.harness.router = restored(&snapshot(&clients.harness.router)).expect("whole");
        clients.configure(&ending).expect("an application");

        let works = |it| invitations::find(&clients.harness.router, TokenHash::of(it), 0).is_some();
        assert_eq!(["eve", "fay", "gus"].map(works), [false, false, true]);
        assert_eq!(clients.configure(&by_shop(invite("eve"))), later);
    }
}
