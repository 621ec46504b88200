//! The sources of memberships, the IDs of a directory's groups, and renames.

use xmpp_core::modules::groups::DirectoryGroup;
use xmpp_core::modules::shared_roster::{MAX_GROUPS_PER_USER, Source, grants};

use super::personal::{invite_dan, redeem};
use super::*;
use crate::accounts::admit;

/// Gives a user these groups of LDAP, each with its ID and its name.
fn sync(fixture: &mut Fixture, user: &str, given: &[(&str, &str)]) {
    let reported = given.iter().map(|&(id, name)| DirectoryGroup {
        id: id.to_owned(),
        label: name.to_owned(),
        name: name.to_owned(),
    });
    let reported: Vec<_> = reported.collect();
    let command = groups::Command::Sync {
        user: jid(user),
        source: Source::Ldap,
        name: None,
        groups: Some(reported.clone()),
    };
    run(fixture, command);

    let router = &fixture.harness.router;
    assert!(groups::is_synced(
        router,
        jid(user).as_str(),
        Source::Ldap,
        None,
        Some(&reported)
    ));
}

fn grant(user: &str, source: Source) -> groups::Command {
    groups::Command::Grant {
        user: jid(user),
        group: "sales".to_owned(),
        source,
    }
}

fn rename(old: &str, new: &str) -> groups::Command {
    groups::Command::Rename {
        domain: DOMAIN.to_owned(),
        name: old.to_owned(),
        new_name: new.to_owned(),
    }
}

fn held(fixture: &Fixture, user: &str) -> String {
    let all = grants(&fixture.harness.router, jid(user).as_str());
    let texts = all
        .iter()
        .map(|(group, sources)| format!("{group} {sources:?}"));
    texts.collect::<Vec<_>>().join(", ")
}

#[test]
fn a_membership_ends_with_its_last_source() {
    let mut fixture = office();
    sync(&mut fixture, "bob", &[("1", "sales")]);
    for listed in [&["board", "sales"][..], &["board"]] {
        run(&mut fixture, set("bob", listed));
        assert_eq!(held(&fixture, "bob"), "board {Hand}, sales {Ldap}");
    }

    run(&mut fixture, grant("bob", Source::Manifest));
    sync(&mut fixture, "bob", &[]);
    check(&mut fixture, "bob", Affiliation::Member, GIVEN);
    renames::rename(&mut fixture, "bob", "rob");
    assert_eq!(held(&fixture, "rob"), "board {Hand}, sales {Manifest}");

    let revoke = groups::Command::Revoke {
        user: jid("rob"),
        group: "sales".to_owned(),
        sources: [Source::Manifest].into(),
    };
    run(&mut fixture, revoke);
    assert_eq!(affiliation(&fixture, "rob"), Affiliation::None);
}

#[test]
fn rooms_follow_the_id_and_not_the_name() {
    let mut fixture = office();
    sync(&mut fixture, "bob", &[("1", "sales")]);
    sync(&mut fixture, "bob", &[("1", "trade")]);
    assert_eq!(held(&fixture, "bob"), "trade {Ldap}");
    check(&mut fixture, "bob", Affiliation::Member, GIVEN);

    sync(&mut fixture, "bob", &[]);
    sync(&mut fixture, "cat", &[("2", "trade"), ("3", "trade")]);
    assert!(groups::is_abandoned(
        &fixture.harness.router,
        DOMAIN,
        "trade"
    ));
    assert_eq!(held(&fixture, "cat"), "trade (2) {Ldap}, trade (3) {Ldap}");
    check(&mut fixture, "cat", Affiliation::None, "");

    run(&mut fixture, remove("trade"));
    sync(&mut fixture, "cat", &[("2", "trade")]);
    assert_eq!(held(&fixture, "cat"), "trade {Ldap}");
    run(&mut fixture, rename("trade", "chosen"));
    sync(&mut fixture, "cat", &[("2", "other")]);
    assert_eq!(held(&fixture, "cat"), "chosen {Ldap}");

    renames::remove(&mut fixture, "cat");
    for id in ["1", "2", "3"] {
        assert_eq!(groups::by_id(&fixture.harness.router, DOMAIN, id), None);
    }
}

#[test]
fn a_directory_does_not_get_a_group_that_is_in_use() {
    let uses: [fn(&mut Fixture); 3] = [
        |it| run(it, set("cat", &["sales"])),
        |it| invite_dan(it, "sales").expect("invited"),
        |it| {
            run(
                it,
                groups::Command::Put(Change {
                    everyone: Some(true),
                    ..group("sales")
                }),
            )
        },
    ];
    for prepare in uses {
        let mut fixture = office();
        prepare(&mut fixture);
        sync(&mut fixture, "bob", &[("1", "sales")]);
        assert_eq!(held(&fixture, "bob"), "sales (2) {Ldap}");
    }
}

#[test]
fn a_new_group_displaces_no_membership() {
    let mut fixture = office();
    let names: Vec<String> = (1..MAX_GROUPS_PER_USER)
        .map(|it| format!("g{it}"))
        .collect();
    run(
        &mut fixture,
        set("bob", &Vec::from_iter(names.iter().map(String::as_str))),
    );
    sync(&mut fixture, "bob", &[("1", "sales")]);

    let before = held(&fixture, "bob");
    sync(&mut fixture, "bob", &[("2", "audit"), ("1", "sales")]);
    assert_eq!(held(&fixture, "bob"), before);
}

#[test]
fn a_directory_adopts_only_what_it_has_set_before_the_upgrade() {
    for (source, synced, left) in [
        (Some(Source::Ldap), "sales {Ldap}", ""),
        (None, "sales {Earlier}, sales (2) {Ldap}", "sales {Earlier}"),
    ] {
        let mut fixture = Fixture::new().at_level(Level(7));
        run(&mut fixture, admit("new", None, "subject"));
        for user in ["new", "cat"] {
            run(&mut fixture, set(user, &["sales"]));
        }
        assert_eq!(
            attempt(&mut fixture, rename("sales", "trade")),
            Err(ConfigureError::LevelTooLow)
        );

        fixture.harness.raise();
        assert!(groups::awaits_adoption(&fixture.harness.router, DOMAIN));
        let domain = DOMAIN.to_owned();
        run(&mut fixture, groups::Command::Adopt { domain, source });
        sync(&mut fixture, "new", &[("1", "sales")]);
        assert_eq!(held(&fixture, "new"), synced);
        sync(&mut fixture, "new", &[]);
        assert_eq!(held(&fixture, "new"), left);

        assert_eq!(held(&fixture, "cat"), "sales {Earlier}");
        run(&mut fixture, grant("cat", Source::Manifest));
        assert_eq!(held(&fixture, "cat"), "sales {Manifest}");
    }
}

#[test]
fn a_renamed_group_keeps_its_members_rooms_and_invitations() {
    let mut fixture = office();
    run(&mut fixture, set("bob", &["board"]));
    run(&mut fixture, grant("bob", Source::Import));
    run(&mut fixture, set("cat", &["sales"]));
    invite_dan(&mut fixture, "sales").expect("invited");
    fixture.answer(
        "bob",
        "get",
        jid("bob").as_str(),
        "<query xmlns='jabber:iq:roster'/>",
    );

    assert_eq!(
        attempt(&mut fixture, rename("sales", "board")),
        Err(ConfigureError::Exists)
    );
    run(&mut fixture, rename("sales", "agents"));
    settle(&mut fixture);
    assert_eq!(
        queue(&fixture, "bob")
            .matches("<group>agents</group>")
            .count(),
        1
    );
    assert_eq!(held(&fixture, "bob"), "agents {Import}, board {Hand}");
    assert!(!groups::exists(&fixture.harness.router, DOMAIN, "sales"));
    check(&mut fixture, "bob", Affiliation::Member, GIVEN);

    redeem(&mut fixture);
    assert_eq!(held(&fixture, "dan"), "agents {Invitation}");
}

#[test]
fn a_rename_does_not_separate_a_group_without_an_id_from_its_directory() {
    for (source, result, found) in [
        (Source::Oidc, Ok(()), Some("trade")),
        (Source::Ldap, Err(ConfigureError::Changed), None),
    ] {
        let mut fixture = office();
        run(&mut fixture, grant("bob", source));

        assert_eq!(attempt(&mut fixture, rename("sales", "trade")), result);
        assert_eq!(
            groups::by_id(&fixture.harness.router, DOMAIN, "sales"),
            found
        );
    }
}

#[test]
fn an_invitation_does_not_lead_into_a_later_group_of_the_same_name() {
    let mut fixture = office();
    invite_dan(&mut fixture, "sales").expect("invited");
    run(&mut fixture, remove("sales"));
    run(&mut fixture, link("sales"));

    assert!(redeem(&mut fixture).is_empty());
}

#[test]
fn a_group_of_the_manifest_keeps_its_name() {
    let mut fixture = office();
    let listed = groups::Command::SetListed {
        domain: DOMAIN.to_owned(),
        name: "sales".to_owned(),
        is_listed: true,
    };
    run(&mut fixture, listed);

    sync(&mut fixture, "bob", &[("1", "sales")]);
    sync(&mut fixture, "bob", &[("1", "trade")]);
    assert_eq!(held(&fixture, "bob"), "sales {Ldap}");
    assert_eq!(
        attempt(&mut fixture, rename("sales", "trade")),
        Err(ConfigureError::Changed)
    );
}
