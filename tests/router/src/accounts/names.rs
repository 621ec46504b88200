//! What comes with a name, and which names can exist together.

use super::*;
use xmpp_core::modules::contact_addresses::{self, Addresses};
use xmpp_core::modules::incarnation;
use xmpp_core::modules::invitations::{self, TokenHash};

fn add(name: &str) -> Command<'_> {
    Command::PutUser {
        name,
        expected: 0,
        sealed: b"sealed",
        max_users: 99,
    }
}

fn rename(clients: &mut Clients, old: &str, new: &str) -> Result<(), ConfigureError> {
    let command = incarnation::Command::Rename {
        user: jid(old),
        new: jid(new),
        expected: clients.harness.router.user(old).expect(old).generation(),
        sealed: vec![1],
    };
    clients.configure(&command.into())
}

fn invite(address: Jid) -> Command<'static> {
    invitations::Command::Create {
        hash: TokenHash(1),
        address,
        is_reset: false,
        seconds: 600,
    }
    .into()
}

fn set_contacts(uris: &[&str]) -> Command<'static> {
    let uris = uris.iter().map(|it| (*it).to_owned()).collect();
    contact_addresses::Command::Set(Addresses([("admin".to_owned(), uris)].into())).into()
}

fn contacts(clients: &Clients) -> Vec<String> {
    let Addresses(all) = contact_addresses::addresses(&clients.harness.router);
    all.values().flatten().cloned().collect()
}

#[test]
fn no_path_creates_a_name_that_apps_confuse_with_an_existing_one() {
    let refused = Err(ConfigureError::Confusable);
    for (existing, new) in [("weiß", "weiss"), ("weiss", "weiß")] {
        let mut clients = Clients::new(&[]);
        run(&mut clients, [add(existing), add("bob")]);

        for command in [
            add(new),
            admit(new, None, "s"),
            import(new, None),
            invite(jid(new)),
        ] {
            assert_eq!(clients.configure(&command), refused, "{command:?}");
        }
        assert_eq!(rename(&mut clients, "bob", new), refused);
        assert_eq!(rename(&mut clients, existing, new), Ok(()));
    }
}

#[test]
fn confusable_users_of_an_earlier_level_can_still_be_changed() {
    let mut clients = at_level_6();
    run(&mut clients, [add("maßss"), add("massß")]);
    clients.harness.raise();

    give_password(&mut clients, "maßss");
    for old in ["maßss", "massß"] {
        assert_eq!(
            rename(&mut clients, old, "massss"),
            Err(ConfigureError::Confusable)
        );
    }
    assert_eq!(rename(&mut clients, "maßss", "ann"), Ok(()));
}

#[test]
fn an_invitee_gets_only_a_name_that_apps_can_use_and_that_has_no_rights() {
    let mut clients = Clients::new(&[]);
    run(
        &mut clients,
        [
            add("weiß"),
            set_contacts(&["xmpp:help@example.test"]),
            invitations::Command::SetInviters(["host@example.test".to_owned()].into()).into(),
            invite(Jid::parse(DOMAIN).expect("a JID")),
        ],
    );

    for (name, expected) in [
        ("groß", Err(ConfigureError::Confusable)),
        ("weiss", Err(ConfigureError::Exists)),
        ("help", Err(ConfigureError::Exists)),
        ("host", Err(ConfigureError::Exists)),
        ("müller", Ok(())),
    ] {
        let redeem = invitations::Command::Redeem {
            hash: TokenHash(1),
            user: jid(name),
            sealed: vec![1],
            max_users: 99,
        };
        assert_eq!(clients.configure(&redeem.into()), expected, "{name}");
    }
}

#[test]
fn a_contact_address_follows_a_rename_and_ends_with_its_user_or_domain() {
    let mut clients = Clients::new(&["other.test"]);
    let mail = "mailto:ann@example.test";
    run(
        &mut clients,
        [
            add("ann"),
            set_contacts(&["xmpp:Ann@example.test?message", "xmpp:bob@other.test", mail]),
            invitations::Command::SetInviters(["bob@other.test".to_owned()].into()).into(),
            Command::PutDomain {
                name: "other.test",
                settings: None,
                ends_anonymous: false,
            },
        ],
    );
    assert!(
        invitations::table(&clients.harness.router)
            .inviters
            .is_empty()
    );

    assert_eq!(rename(&mut clients, "ann", "änne"), Ok(()));
    assert_eq!(
        contacts(&clients),
        ["xmpp:%c3%a4nne@example.test?message", mail]
    );

    run(&mut clients, [Command::RemoveUser { name: "änne" }]);
    assert_eq!(contacts(&clients), [mail]);
}

#[test]
fn raising_the_level_removes_the_contact_addresses_of_former_users() {
    let mut clients = at_level_6();
    let uris = ["xmpp:ann@example.test", "xmpp:future@example.test"];
    run(
        &mut clients,
        [
            add("ann"),
            set_contacts(&uris),
            Command::RemoveUser { name: "ann" },
        ],
    );
    assert_eq!(contacts(&clients), uris);

    clients.harness.raise();
    assert_eq!(contacts(&clients), uris[1..]);
}
