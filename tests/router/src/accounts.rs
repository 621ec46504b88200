//! Users of a directory, disabled users, and users with keys for only one hash function.

mod names;
mod reasons;

use super::any_domain::Clients;
use super::*;
use xmpp_core::modules::accounts::local_accounts::{self, Mark};
use xmpp_core::modules::accounts::{self, Account, DisabledBy};
use xmpp_core::modules::{password, transfer};
use xmpp_core::scram::Hash;

pub(super) fn jid(name: &str) -> Jid {
    Jid::parse(&format!("{name}@{DOMAIN}")).expect("a JID")
}

pub(super) fn admit(name: &str, expected: Option<&str>, subject: &str) -> Command<'static> {
    accounts::Command::Admit {
        user: jid(name),
        expected: expected.map(Into::into),
        subject: subject.into(),
        max_users: 2000,
    }
    .into()
}

pub(super) fn import(name: &str, missing_hash: Option<Hash>) -> Command<'static> {
    let user = transfer::NewUser {
        sealed: vec![1],
        missing_hash,
        is_disabled: false,
        max_users: 99,
    };
    transfer::Command::User(jid(name), user.into()).into()
}

pub(super) fn mark(name: &str, mark: Mark) -> Command<'static> {
    local_accounts::Command::Mark(jid(name), mark).into()
}

fn disable(name: &str, by: DisabledBy) -> Command<'static> {
    accounts::Command::Disable(jid(name), by).into()
}

fn account(clients: &Clients, name: &str) -> Account {
    accounts::account(&clients.harness.router, jid(name).as_str())
        .expect("there")
        .clone()
}

/// A cluster that has the rules of release 0.4.
fn at_level_6() -> Clients {
    let mut clients = Clients::new(&[]);
    testing::set_level(&mut clients.harness.router, Level(6));
    clients
}

fn run<const N: usize>(clients: &mut Clients, commands: [Command<'_>; N]) {
    for command in commands {
        assert_eq!(clients.configure(&command), Ok(()), "{command:?}");
    }
}

fn give_password(clients: &mut Clients, name: &str) {
    let expected = clients
        .harness
        .router
        .user(name)
        .expect("there")
        .generation();
    clients
        .configure(&Command::PutUser {
            name,
            expected,
            sealed: b"new",
            max_users: 99,
        })
        .expect("done");
}

#[test]
fn a_user_is_admitted_once_and_no_other_person_takes_its_name_unseen() {
    let mut clients = Clients::new(&[]);
    clients.connect("guest@example.test", true);
    for (command, expected) in [
        (admit("ann", None, "one"), Ok(())),
        (admit("ann", None, "one"), Ok(())),
        (admit("ann", None, "other"), Err(ConfigureError::Changed)),
        (admit("ann", Some("one"), "other"), Ok(())),
        (admit("guest", None, "one"), Err(ConfigureError::Exists)),
        (
            disable("guest", DisabledBy::Directory),
            Err(ConfigureError::Unknown),
        ),
        (
            accounts::Command::Admit {
                user: jid("bob"),
                expected: None,
                subject: "s".into(),
                max_users: 1,
            }
            .into(),
            Err(ConfigureError::Full),
        ),
    ] {
        assert_eq!(clients.configure(&command), expected, "{command:?}");
    }
    assert_eq!(account(&clients, "ann").subject.as_deref(), Some("other"));
    assert!(
        clients
            .harness
            .router
            .user("ann")
            .expect("there")
            .credentials
            .sealed
            .is_empty()
    );
}

#[test]
fn a_disabled_user_loses_its_sessions_and_its_proofs_but_gets_messages() {
    let mut clients = Clients::new(&[]);
    clients.connect("ann@example.test", false);
    clients.connect("bob@example.test", false);
    clients
        .configure(&disable("ann", DisabledBy::Administrator))
        .expect("done");
    clients.harness.propose(2, &rooms::client("ann", 9, "late"));
    assert_eq!(
        clients.harness.refusals(),
        [(id(9), Refusal::NotAuthorized)]
    );
    clients.say(
        "bob",
        "message",
        "to='ann@example.test' type='chat'><body>b</body>",
    );
    let ann = clients.harness.router.user("ann").expect("there");
    assert_eq!((ann.sessions.len(), ann.offline.items().count()), (0, 1));
}

#[test]
fn the_directory_enables_only_whom_it_has_disabled() {
    let mut clients = Clients::new(&[]);
    let (directory, administrator) = (Some(DisabledBy::Directory), Some(DisabledBy::Administrator));
    for (command, expected) in [
        (admit("ann", None, "s"), None),
        (disable("ann", DisabledBy::Directory), directory),
        (admit("ann", Some("s"), "s"), None),
        (disable("ann", DisabledBy::Administrator), administrator),
        (disable("ann", DisabledBy::Directory), administrator),
        (admit("ann", Some("s"), "s"), administrator),
        (accounts::Command::Enable(jid("ann")).into(), None),
        (disable("ann", DisabledBy::Directory), directory),
    ] {
        clients.configure(&command).expect("done");
        assert_eq!(account(&clients, "ann").disabled, expected, "{command:?}");
    }
    give_password(&mut clients, "ann");
    let ann = account(&clients, "ann");
    assert_eq!((ann.disabled, ann.subject), (None, None));
}

#[test]
fn a_local_password_survives_only_the_first_link_of_an_ordinary_account() {
    for (before, expected, survives) in [
        (import("ann", None), None, true),
        (disable("ann", DisabledBy::Administrator), None, false),
        (mark("ann", Mark::Local), None, false),
        (admit("ann", None, "former"), Some("former"), false),
    ] {
        let mut clients = Clients::new(&[]);
        run(
            &mut clients,
            [import("ann", None), before, admit("ann", expected, "s")],
        );

        let ann = clients.harness.router.user("ann").expect("there");
        assert_eq!(!ann.credentials.sealed.is_empty(), survives);
    }
}

#[test]
fn a_user_of_the_directory_cannot_set_a_password_here() {
    let mut clients = Clients::new(&[]);
    clients.connect("ann@example.test", false);
    for command in [
        password::Command::Enable(true).into(),
        admit("ann", None, "s"),
    ] {
        clients.configure(&command).expect("done");
    }
    let bind = Command::BindResource {
        session: id(9),
        username: "ann",
        generation: 2,
        resource: "r",
        on_conflict: OnConflict::Refuse,
        max: 1,
    };
    let stream = clients.harness.propose(2, &bind);
    clients.all.insert("ann".to_owned(), (9, stream));

    let answer = clients.ask(
        "ann",
        "set",
        DOMAIN,
        &format!(
            "<query xmlns='{}'><password>1</password></query>",
            ns::REGISTER
        ),
    );
    assert!(answer.contains("<not-allowed "), "{answer}");
}

#[test]
fn the_first_mark_of_a_local_account_outlasts_a_new_password() {
    let mut clients = Clients::new(&[]);
    clients.connect("ann@example.test", false);
    for new in [Mark::Local, Mark::Reserved("s".into())] {
        clients.configure(&mark("ann", new)).expect("done");
    }
    give_password(&mut clients, "ann");
    assert_eq!(
        local_accounts::mark(&clients.harness.router, "ann@example.test"),
        Some(&Mark::Local)
    );
    assert_eq!(
        clients.configure(&mark("nobody", Mark::Local)),
        Err(ConfigureError::Unknown)
    );
}

#[test]
fn one_session_can_be_ended() {
    let mut clients = Clients::new(&[]);
    clients.connect("ann@example.test", false);
    let end = accounts::Command::EndSession(Jid::parse(&clients.jid("ann")).expect("a JID")).into();
    assert_eq!(
        [(); 2].map(|()| clients.configure(&end)),
        [Ok(()), Err(ConfigureError::Unknown)]
    );
}

#[test]
fn users_lack_keys_until_they_get_a_password_or_go() {
    let mut clients = Clients::new(&[]);
    let lacking = |clients: &Clients| {
        Hash::ALL.map(|hash| accounts::lacking(&clients.harness.router, DOMAIN, hash))
    };
    for (name, hash) in [
        ("ann", Hash::Sha1),
        ("ann", Hash::Sha256),
        ("bob", Hash::Sha256),
        ("cat", Hash::Sha1),
    ] {
        clients.configure(&import(name, Some(hash))).expect("done");
    }
    assert_eq!(lacking(&clients), [2, 1]);
    give_password(&mut clients, "ann");
    clients
        .configure(&Command::RemoveUser { name: "cat" })
        .expect("done");
    assert_eq!(lacking(&clients), [1, 0]);
}
