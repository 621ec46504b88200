//! Invitations and password resets.

mod handover;
mod revoked_devices;

use super::any_domain::Clients;
use super::rooms::Fixture;
use super::*;
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::invitations::{self, Command as Invite, Kind as Permits, TokenHash};
use xmpp_core::modules::muc::ServicePolicy;

const ANN: &str = "ann@example.test";
const BOB: &str = "bob@example.test";
const EVE: &str = "eve@example.test";
const OTHER: &str = "other.test";

/// Ann may invite new users, and has a pending reset.
pub(super) fn use_invitations(fixture: &mut Fixture) {
    for command in [create("t", ANN, true), inviters(&[ANN])] {
        fixture.harness.propose(1, &command);
    }
}

fn jid(text: &str) -> Jid {
    Jid::parse(text).expect("a JID")
}

fn create(token: &str, address: &str, is_reset: bool) -> Command<'static> {
    Invite::Create {
        hash: TokenHash::of(token),
        address: jid(address),
        is_reset,
        seconds: 600,
    }
    .into()
}

fn redeem(token: &str, user: &str) -> Command<'static> {
    Invite::Redeem {
        hash: TokenHash::of(token),
        user: jid(user),
        sealed: token.into(),
        max_users: 4,
    }
    .into()
}

fn inviters(all: &[&str]) -> Command<'static> {
    Invite::SetInviters(all.iter().map(|it| (*it).to_owned()).collect()).into()
}

fn new_password(clients: &Clients) -> Command<'static> {
    Command::PutUser {
        name: "ann",
        expected: clients
            .harness
            .router
            .user("ann")
            .map_or(0, User::generation),
        sealed: b"other",
        max_users: 99,
    }
}

fn ann_and_bob() -> Clients {
    let mut clients = Clients::new(&[OTHER]);
    for (name, user) in [("ann", ANN), ("bob", BOB)] {
        clients.connect(user, false);
        clients.say(name, "presence", ">");
    }
    clients
}

fn expect(clients: &mut Clients, steps: &[(Command<'_>, Result<(), ConfigureError>)]) {
    for (number, (command, expected)) in steps.iter().enumerate() {
        assert_eq!(clients.configure(command), *expected, "step {number}");
    }
}

fn permits(clients: &Clients, token: &str) -> Option<Permits> {
    invitations::find(&clients.harness.router, TokenHash::of(token), 0).map(|it| it.kind)
}

/// Executes a command as its node would propose it, and returns the answer as a node would deliver
/// it.
fn execute(clients: &mut Clients, name: &str, command: &str, token: &str, open: bool) -> String {
    let (from, (session, stream)) = (clients.jid(name), clients.all[name]);
    let mut request = stanza(&format!(
        "<iq from='{from}' to='{DOMAIN}' type='set' id='q'><command xmlns='{}' node='urn:xmpp:invite#{command}'>\
         <ticket nonce='1' hash='1' registration='true'/></command></iq>",
        ns::COMMANDS
    ));
    request.put_invitation_ticket(&jid(&from), || Some((7, TokenHash::of(token).0, open)));
    let request = request.to_routed().bytes;
    clients.take(name);
    let request = String::from_utf8_lossy(&request);
    clients.harness.send(2, session, stream, &[&request]);
    let stored = snapshot(&clients.harness.router);
    assert!(!String::from_utf8_lossy(&stored).contains(token));
    let reply = clients.take(name).remove(0);
    let delivered = invitations::with_token(&reply, |it| (it == 7).then(|| token.to_owned()));
    String::from_utf8_lossy(&delivered.unwrap_or(reply).bytes).into_owned()
}

fn subscribe(clients: &mut Clients, name: &str, to: &str, token: &str) {
    let preauth = format!("<preauth xmlns='{}' token='{token}'/>", ns::PREAUTH);
    clients.say(
        name,
        "presence",
        &format!("to='{to}' type='subscribe'>{preauth}"),
    );
}

/// Whether Ann sees a contact, and whether the contact sees her.
fn subscriptions(clients: &Clients, contact: &str) -> (bool, bool) {
    let ann = clients.harness.router.user("ann").expect("there");
    let contact = testing::contact(ann, contact).unwrap_or_default();
    (contact.to, contact.from)
}

#[test]
fn a_token_creates_one_user_and_a_refusal_does_not_spend_it() {
    use ConfigureError::{Changed, Exists, Full, Unknown};
    let mut clients = ann_and_bob();
    let rooms = clients.serve(
        "rooms.test",
        &["boss@example.test"],
        ServicePolicy::default(),
    );
    assert_eq!(rooms, Ok(()));
    expect(
        &mut clients,
        &[
            (create("any", DOMAIN, false), Ok(())),
            (create("old", EVE, false), Ok(())),
            (create("named", EVE, false), Ok(())),
            (create("x", ANN, false), Err(Exists)),
            (create("x", "unknown.test", false), Err(Unknown)),
            (redeem("old", EVE), Err(Unknown)),
            (redeem("any", ANN), Err(Exists)),
            (redeem("any", EVE), Err(Exists)),
            (redeem("any", "boss@example.test"), Err(Exists)),
            (redeem("any", "cat@other.test"), Err(Changed)),
            (redeem("named", "cat@example.test"), Err(Changed)),
            (redeem("any", "cat@example.test"), Ok(())),
            (redeem("any", "dan@example.test"), Err(Unknown)),
            (redeem("named", EVE), Ok(())),
            (redeem("named", EVE), Err(Unknown)),
            (create("late", OTHER, false), Ok(())),
            (redeem("late", "ann@other.test"), Err(Full)),
            (Command::RemoveUser { name: "eve" }, Ok(())),
            (redeem("late", "ann@other.test"), Ok(())),
        ],
    );
    let sealed = |name| {
        &clients
            .harness
            .router
            .user(name)
            .expect(name)
            .credentials
            .sealed
    };
    assert_eq!([sealed("ann"), sealed("cat")], [&b"sealed"[..], b"any"]);
}

#[test]
fn only_an_administrator_assigns_the_name_of_a_removed_user() {
    expect(
        &mut ann_and_bob(),
        &[
            (Command::RemoveUser { name: "bob" }, Ok(())),
            (create("any", DOMAIN, false), Ok(())),
            (redeem("any", BOB), Err(ConfigureError::Exists)),
            (create("named", BOB, false), Ok(())),
            (redeem("named", BOB), Ok(())),
        ],
    );
}

#[test]
fn an_invitation_cannot_take_over_a_user_who_was_added_meanwhile() {
    let mut clients = Clients::new(&[]);
    let add = new_password(&clients);
    expect(
        &mut clients,
        &[
            (create("t", ANN, false), Ok(())),
            (add, Ok(())),
            (redeem("t", ANN), Err(ConfigureError::Unknown)),
        ],
    );
}

#[test]
fn an_invitation_ends_with_its_time_its_revocation_or_its_domain() {
    let mut clients = Clients::new(&[OTHER]);
    let remove = Command::PutDomain {
        ends_anonymous: false,
        name: OTHER,
        settings: None,
    };
    expect(
        &mut clients,
        &[
            (create("expires", DOMAIN, false), Ok(())),
            (create("revoked", DOMAIN, false), Ok(())),
            (create("other", OTHER, false), Ok(())),
            (Invite::Revoke(TokenHash::of("revoked")).into(), Ok(())),
            (remove, Ok(())),
        ],
    );
    let left =
        |clients: &Clients| Vec::from_iter(invitations::table(&clients.harness.router).hashes());
    assert_eq!(left(&clients), [TokenHash::of("expires")]);
    clients.harness.index += 600;
    let late = clients.configure(&redeem("expires", EVE));
    assert_eq!(late, Err(ConfigureError::Unknown));
    clients.harness.index = clients.harness.router.deadline().expect("a deadline") / 1000;
    clients.harness.propose(1, &Command::Tick);
    assert_eq!(
        (left(&clients), clients.harness.router.deadline()),
        (vec![], None)
    );
}

#[test]
fn a_restore_ends_all_invitations_and_resets() {
    let mut clients = ann_and_bob();
    let setup = [create("new", DOMAIN, false), create("reset", ANN, true)];
    expect(&mut clients, &setup.map(|it| (it, Ok(()))));
    clients.harness.router.restore("another", 1000, 7);
    assert_eq!(["new", "reset"].map(|it| permits(&clients, it)), [None; 2]);
}

#[test]
fn a_reset_replaces_the_password_once_and_ends_all_sessions() {
    let mut clients = ann_and_bob();
    expect(
        &mut clients,
        &[
            (create("t", EVE, true), Err(ConfigureError::Unknown)),
            (create("t", ANN, true), Ok(())),
            (redeem("t", BOB), Err(ConfigureError::Changed)),
        ],
    );
    let ann = |clients: &Clients| {
        let ann = clients.harness.router.user("ann").expect("there");
        (ann.credentials.sealed.clone(), ann.sessions.len())
    };
    assert_eq!(ann(&clients), (b"sealed".to_vec(), 1));
    let twice = [Ok(()), Err(ConfigureError::Unknown)];
    expect(&mut clients, &twice.map(|it| (redeem("t", ANN), it)));
    assert_eq!(ann(&clients), (b"t".to_vec(), 0));
}

#[test]
fn a_new_password_disabling_or_removal_ends_what_could_create_or_open_an_account() {
    let disable = accounts::Command::Disable(jid(ANN), DisabledBy::Administrator);
    let add_again = new_password(&Clients::new(&[]));
    for (changes, contact) in [
        (vec![new_password(&ann_and_bob())], Some(Permits::Contact)),
        (vec![disable.clone().into()], None),
        (
            vec![disable.into(), accounts::Command::Enable(jid(ANN)).into()],
            Some(Permits::Contact),
        ),
        (vec![Command::RemoveUser { name: "ann" }, add_again], None),
    ] {
        let mut clients = ann_and_bob();
        let setup = [inviters(&[DOMAIN]), create("reset", ANN, true)];
        expect(&mut clients, &setup.map(|it| (it, Ok(()))));
        execute(&mut clients, "ann", "invite", "t0ken-1", true);
        execute(&mut clients, "ann", "create-account", "t0ken-2", true);
        let all =
            |clients: &Clients| ["reset", "t0ken-1", "t0ken-2"].map(|it| permits(clients, it));
        let before = [Permits::Reset, Permits::ContactOrAccount, Permits::Account];
        assert_eq!(all(&clients), before.map(Some));
        for change in &changes {
            assert_eq!(clients.configure(change), Ok(()));
        }
        assert_eq!(all(&clients), [None, contact, None], "{changes:?}");
    }
}

#[test]
fn xep_0401_users_invite_contacts_and_only_inviters_create_accounts() {
    let mut clients = ann_and_bob();
    clients.connect("guest@example.test", true);
    clients.connect("zoe@other.test", false);
    let url = Invite::SetUrl(Some("https://chat.test".to_owned())).into();
    expect(&mut clients, &[(inviters(&[ANN]), Ok(())), (url, Ok(()))]);
    let list = format!(
        "<query xmlns='{}' node='{}'/>",
        ns::DISCO_ITEMS,
        ns::COMMANDS
    );
    for (name, count) in [("ann", 2), ("bob", 1), ("guest", 0), ("zoe", 0)] {
        let items = clients.ask(name, "get", DOMAIN, &list);
        assert!(items.contains("type='result'"), "{items}");
        assert_eq!(items.matches("<item ").count(), count, "{name}");
    }
    for (number, (name, command, open, expected)) in [
        (
            "bob",
            "invite",
            true,
            ">xmpp:bob@example.test?roster;preauth=t0ken0<",
        ),
        (
            "ann",
            "invite",
            true,
            ">xmpp:ann@example.test?roster;preauth=t0ken1;ibr=y<",
        ),
        (
            "ann",
            "invite",
            false,
            ">xmpp:ann@example.test?roster;preauth=t0ken2<",
        ),
        (
            "ann",
            "create-account",
            true,
            ">xmpp:example.test?register;preauth=t0ken3<",
        ),
        ("bob", "invite", true, ">https://chat.test/invite/t0ken4<"),
        ("ann", "create-account", false, "uses a directory"),
        ("bob", "create-account", true, "Only administrators"),
        ("guest", "invite", true, "<forbidden "),
        ("zoe", "invite", true, "<forbidden "),
        ("ann", "other", true, "<item-not-found "),
        ("ann", "invite' action='cancel", true, "<bad-request "),
    ]
    .into_iter()
    .enumerate()
    {
        let answer = execute(&mut clients, name, command, &format!("t0ken{number}"), open);
        assert!(answer.contains(expected), "{answer}");
    }
    assert_eq!(
        invitations::table(&clients.harness.router).hashes().count(),
        5
    );
    expect(
        &mut clients,
        &[
            (redeem("t0ken0", EVE), Err(ConfigureError::Unknown)),
            (inviters(&[]), Ok(())),
            (redeem("t0ken1", EVE), Err(ConfigureError::Unknown)),
            (redeem("t0ken3", EVE), Err(ConfigureError::Unknown)),
        ],
    );
}

#[test]
fn xep_0401_an_invited_user_is_a_contact_of_the_inviter_who_is_not_asked() {
    let mut clients = ann_and_bob();
    assert_eq!(clients.configure(&inviters(&[ANN])), Ok(()));
    execute(&mut clients, "ann", "invite", "t0ken", true);
    assert_eq!(clients.configure(&redeem("t0ken", EVE)), Ok(()));
    assert_eq!(subscriptions(&clients, EVE), (true, true));
    assert!(!clients.read("ann").contains("type='subscribe'"));
}

#[test]
fn xep_0379_a_token_approves_one_request_to_its_inviter() {
    let mut clients = ann_and_bob();
    clients.connect("cat@example.test", false);
    clients.connect("dan@example.test", false);
    execute(&mut clients, "ann", "invite", "t0ken", true);
    let block = "<block xmlns='urn:xmpp:blocking'><item jid='dan@example.test'/></block>";
    clients.ask("ann", "set", ANN, block);
    subscribe(&mut clients, "dan", ANN, "t0ken");
    subscribe(&mut clients, "cat", BOB, "t0ken");
    assert!(clients.read("bob").contains("token='t0ken'"));

    subscribe(&mut clients, "bob", ANN, "t0ken");
    assert!(!clients.read("ann").contains("type='subscribe'"));
    let got = clients.read("bob");
    assert!(
        got.contains("type='subscribed'") && got.contains("type='subscribe'"),
        "{got}"
    );
    subscribe(&mut clients, "cat", ANN, "t0ken");
    assert!(clients.read("ann").contains("type='subscribe'"));
    let all = [BOB, "cat@example.test", "dan@example.test"].map(|it| subscriptions(&clients, it).1);
    assert_eq!(all, [true, false, false]);
}

#[test]
fn a_request_enters_the_log_without_its_token_and_a_hash_is_no_token() {
    let mut clients = ann_and_bob();
    execute(&mut clients, "ann", "invite", "t0ken", true);
    let forged = format!("hash='{}' token='own'", TokenHash::of("t0ken").0);
    for (attributes, is_valid) in [(forged.as_str(), false), ("token='t0ken'", true)] {
        let (from, (session, stream)) = (clients.jid("bob"), clients.all["bob"]);
        let mut request = stanza(&format!(
            "<presence from='{from}' to='{ANN}' type='subscribe'><a/><preauth xmlns='{}' {attributes}/><b/></presence>",
            ns::PREAUTH
        ));
        invitations::hide_tokens(&clients.harness.router, &mut request);
        let logged = String::from_utf8_lossy(&request.to_routed().bytes).into_owned();
        assert!(!logged.contains("t0ken") && logged.ends_with("/><b/></presence>"));
        assert_eq!(logged.contains("token='own'"), !is_valid);
        clients.harness.send(2, session, stream, &[&logged]);
        assert_eq!(subscriptions(&clients, BOB).1, is_valid);
    }
}

#[test]
fn xep_0379_a_contact_at_a_bridge_is_approved_too() {
    let mut clients = ann_and_bob();
    execute(&mut clients, "ann", "invite", "t0ken", true);
    let stream = clients.harness.bind(1, 99, "a", true);
    let request = format!(
        "<presence from='far@a.{DOMAIN}' to='{ANN}' type='subscribe'><preauth xmlns='{}' token='t0ken'/></presence>",
        ns::PREAUTH
    );
    clients.harness.send(1, 99, stream, &[&request]);
    assert_eq!(subscriptions(&clients, "far@a.example.test"), (false, true));
    assert_eq!(permits(&clients, "t0ken"), None);
}

#[test]
fn a_link_escapes_its_user_and_leads_back_to_its_token() {
    let mut clients = Clients::new(&[]);
    let created = clients.configure(&create("t", "\u{fc}?#%;@example.test", false));
    assert_eq!(created, Ok(()));
    let found = invitations::find(&clients.harness.router, TokenHash::of("t"), 0);
    let uri = found.expect("valid").uri("t");
    assert_eq!(
        uri,
        "xmpp:%C3%BC%3F%23%25%3B@example.test?register;preauth=t"
    );
    for link in [
        &uri,
        "xmpp:a@b?roster;preauth=t;ibr=y",
        "https://a.test/invite/t?from=mail",
        "https://a.test/invite/t/",
        "(https://a.test/invite/t),",
    ] {
        assert_eq!(TokenHash::of_link(link), Some(TokenHash::of("t")), "{link}");
    }
}
