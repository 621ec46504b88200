//! User search, deleting one's own account, and multi-use invitations.

use super::any_domain::Clients;
use super::*;
use xmpp_core::local_query::Step;
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::invitations::{self, TokenHash};
use xmpp_core::modules::shared_roster::Membership;
use xmpp_core::modules::{erasure, self_service};

const OTHER: &str = "other.test";
const SERVICE: &str = "search.example.test";

pub(super) fn allowing(domain: &str, is_on: bool) -> Command<'static> {
    self_service::Command::Set {
        domain: domain.to_owned(),
        search: Some(is_on),
        self_removal: Some(is_on),
        multi_use_invitations: Some(is_on),
    }
    .into()
}

fn jid(name: &str) -> Jid {
    Jid::parse(&format!("{name}@{DOMAIN}")).expect("a JID")
}

fn company() -> Clients {
    let mut clients = Clients::new(&[OTHER]);
    for name in ["ann", "joan", "joe", "john", "josh", "joker"] {
        clients.connect(jid(name).as_str(), name == "joker");
    }
    clients.connect("jody@other.test", false);
    clients.harness.propose(1, &allowing(DOMAIN, true));
    clients
}

fn put_user(clients: &mut Clients, name: &str) {
    let put = Command::PutUser {
        name,
        expected: clients
            .harness
            .router
            .user(name)
            .map_or(0, User::generation),
        sealed: b"new",
        max_users: 999,
    };
    clients.configure(&put).expect("stored");
}

/// Searches as a node does, and returns the reply.
fn search(clients: &mut Clients, name: &str, text: &str) -> String {
    let from = Jid::parse(&clients.jid(name)).expect("a JID");
    let mut payload = format!(
        "<query xmlns='jabber:iq:search'><x xmlns='jabber:x:data' type='submit'>\
         <field var='search'><value>{text}</value></field></x></query>"
    );
    let request = stanza(&format!(
        "<iq from='{from}' to='{SERVICE}' type='set' id='q'>{payload}</iq>"
    ));

    let router = &clients.harness.router;
    if let Some(mut query) = router.local_query(&from, &request) {
        payload = (0..9)
            .find_map(|_| match query.step(router, None) {
                Step::Done(answer) => Some(answer),
                Step::Continue | Step::Read(..) => None,
            })
            .expect("an end")
            .into();
    }
    clients.ask(name, "set", SERVICE, &payload)
}

/// The localparts that Ann finds.
fn found(clients: &mut Clients, text: &str) -> Vec<String> {
    let reply = search(clients, "ann", text);
    assert!(reply.contains("<reported>"), "{reply}");

    let values = reply.split("<value>").skip(1);
    values
        .filter_map(|it| Some(it.split_once('@')?.0.to_owned()))
        .collect()
}

fn leave(clients: &mut Clients, name: &str, to: &str, more: &str) {
    let query = format!("<query xmlns='jabber:iq:register'><remove/>{more}</query>");
    clients.say(name, "iq", &format!("to='{to}' type='set' id='q'>{query}"));
}

fn pending(clients: &Clients) -> Vec<String> {
    let all = erasure::schedule(&clients.harness.router).iter();
    let users = all.filter_map(|(target, _)| match target {
        erasure::Target::User(user) => user.local().map(str::to_owned),
        _ => None,
    });
    users.collect()
}

#[test]
fn a_search_finds_only_users_whom_the_sender_may_reach() {
    let mut clients = company();
    assert_eq!(found(&mut clients, "JO*"), ["joan", "joe", "john", "josh"]);

    let disable = accounts::Command::Disable(jid("joe"), DisabledBy::Administrator);
    clients.harness.propose(1, &disable.into());
    for (name, other) in [("ann", "john"), ("josh", "ann")] {
        let block =
            format!("<block xmlns='urn:xmpp:blocking'><item jid='{other}@{DOMAIN}'/></block>");
        clients.ask(name, "set", jid(name).as_str(), &block);
    }
    assert_eq!(found(&mut clients, "jo"), ["joan"]);

    clients
        .harness
        .propose(1, &reach::closing(DOMAIN, true, &[]));
    assert!(found(&mut clients, "jo").is_empty());
}

#[test]
fn only_registered_users_of_the_domain_search_while_it_is_allowed() {
    let mut clients = company();
    for (name, text, condition) in [
        ("joker", "jo", "forbidden"),
        ("jody", "jo", "forbidden"),
        ("ann", "j*", "not-acceptable"),
    ] {
        let reply = search(&mut clients, name, text);
        assert!(
            reply.contains(condition) && !reply.contains("joan"),
            "{reply}"
        );
    }
    assert!(clients.put_domain(SERVICE).is_err());

    clients.harness.propose(1, &allowing(DOMAIN, false));
    assert!(search(&mut clients, "ann", "jo").contains("<error"));
    assert_eq!(clients.put_domain(SERVICE), Ok(()));
    assert_eq!(
        clients.configure(&allowing(DOMAIN, true)),
        Err(ConfigureError::Exists)
    );
}

#[test]
fn a_search_misses_nobody_between_its_steps_and_says_when_it_is_cut() {
    let mut clients = company();
    let names: Vec<String> = (0..300).map(|it| format!("u{it:03}")).collect();
    for name in &names {
        put_user(&mut clients, name);
    }

    let by_tens = (0..30).flat_map(|it| found(&mut clients, &format!("u{it:02}")));
    assert_eq!(by_tens.collect::<Vec<_>>(), names);
    assert_eq!(found(&mut clients, "u1"), names[100..150]);
    assert!(search(&mut clients, "ann", "u1").contains("More users match"));
}

#[test]
fn an_account_is_disabled_once_its_client_has_the_result_or_stays_silent() {
    let mut clients = company();
    clients.harness.wait(0);
    for name in ["ann", "joe", "josh"] {
        leave(&mut clients, name, DOMAIN, "");
    }

    // The next holder of a name has asked for nothing.
    clients
        .harness
        .propose(1, &Command::RemoveUser { name: "josh" });
    put_user(&mut clients, "josh");
    clients.harness.wait(1);
    assert!(pending(&clients).is_empty());

    assert!(clients.read("ann").contains("result"));
    clients.harness.wait(0);
    assert_eq!(pending(&clients), ["ann"]);

    clients.harness.wait(3);
    assert_eq!(pending(&clients), ["ann", "joe"]);
    assert!(
        clients
            .harness
            .router
            .session(id(clients.all["joe"].0))
            .is_none()
    );
}

#[test]
fn nobody_else_deletes_an_account() {
    // At this level, Joe's session outlasts his password.
    let mut clients = company();
    testing::set_level(&mut clients.harness.router, Level(9));
    put_user(&mut clients, "joe");

    for (name, to, more) in [
        ("joe", DOMAIN, ""),
        ("joker", DOMAIN, ""),
        ("jody", DOMAIN, ""),
        ("jody", OTHER, ""),
        ("ann", "joan@example.test", ""),
        ("ann", DOMAIN, "<username>joan</username>"),
    ] {
        leave(&mut clients, name, to, more);
        assert!(clients.read(name).contains("<error"), "{name} to {to}");
    }
    clients.harness.wait(5);
    assert!(pending(&clients).is_empty());
}

#[test]
fn an_invitation_creates_exactly_its_number_of_accounts_while_that_is_allowed() {
    let hash = TokenHash::of("t");
    let create = |address: &str| {
        Command::from(invitations::Command::CreateMultiUse {
            hash,
            address: Jid::parse(address).expect("a JID"),
            seconds: 600,
            membership: Membership::default(),
            rooms: Vec::new(),
            uses: 2,
        })
    };
    let redeem = |name: &str| {
        Command::from(invitations::Command::Redeem {
            hash,
            user: jid(name),
            sealed: vec![1],
            max_users: 99,
        })
    };

    let mut clients = company();
    for (command, expected) in [
        (create(OTHER), Err(ConfigureError::Changed)),
        (create("eve@example.test"), Err(ConfigureError::Changed)),
        (create(DOMAIN), Ok(())),
        (redeem("one"), Ok(())),
        (redeem("one"), Err(ConfigureError::Exists)),
        (allowing(DOMAIN, false), Ok(())),
        (redeem("two"), Err(ConfigureError::Unknown)),
        (allowing(DOMAIN, true), Ok(())),
        (redeem("two"), Ok(())),
        (redeem("three"), Err(ConfigureError::Unknown)),
    ] {
        assert_eq!(clients.configure(&command), expected, "{command:?}");
    }
}
