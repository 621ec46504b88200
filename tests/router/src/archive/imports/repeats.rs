//! What a further import replaces, merges and keeps.

use super::*;
use xmpp_core::modules::shared_roster::{self, Membership};
use xmpp_rules::limits::MAX_GROUP_MEMBERS;

#[test]
fn an_import_replaces_its_own_until_the_user_binds_a_resource() {
    let mut chat = Chat::new();
    chat.import_user(EVE, b"rehearsal", "Old");
    chat.import_user(EVE, b"move", "New");
    chat.import_user(EVE, b"", "New");
    let moved = (b"move".to_vec(), vec!["New".to_owned()]);
    assert_eq!(chat.account_data(EVE), moved);
    let generation = chat.harness.router.user(EVE).expect("a user").generation();
    let bind = Command::BindResource {
        session: id(20),
        username: "eve",
        generation,
        resource: "r",
        on_conflict: OnConflict::Replace,
        max: 9,
    };
    chat.harness.propose(2, &bind);
    chat.import_user(EVE, b"late", "Late");
    assert_eq!(chat.account_data(EVE), moved);
    chat.import_user(ANN, b"foreign", "Missing");
    assert_eq!(
        chat.account_data(ANN),
        (b"sealed".to_vec(), vec!["Missing".to_owned()])
    );
}

#[test]
fn an_imported_subscriber_gets_the_presence_of_a_user_who_is_online() {
    let mut chat = Chat::new();
    for user in ["ann", "cat"] {
        chat.say(user, "presence", ">");
    }
    chat.take("cat");

    let mut contact = Contact::default();
    contact.listed = true;
    contact.from = true;
    let contacts = vec![(format!("cat@{DOMAIN}"), contact)];
    chat.import(Import::Add(jid(ANN), Part::Contacts(contacts)));

    let kinds: Vec<_> = chat.take("cat").iter().map(|it| it.kind).collect();
    assert_eq!(kinds, [Kind::Presence]);
}

#[test]
fn a_repeated_import_needs_no_more_space_and_keeps_what_was_published_here() {
    let mut chat = Chat::new();
    chat.harness.propose(1, &pep::Command::Enable(true).into());
    let list = |room: &str| {
        format!("<storage xmlns='storage:bookmarks'><conference jid='{room}@a.test'/></storage>")
    };
    let card = "<vCard xmlns='vcard-temp'><FN>Old</FN><PHOTO><TYPE>image/png</TYPE><BINVAL>AAAA</BINVAL></PHOTO></vCard>";
    let node = |name: &str, payload: String| {
        Part::Node(PepNode {
            name: name.to_owned(),
            items: vec![("current".to_owned(), payload)],
            ..PepNode::default()
        })
    };
    let parts = [
        Part::Private(list("private")),
        node("storage:bookmarks", list("published")),
        Part::Private("<a xmlns='urn:a'/>".to_owned()),
        Part::Vcard(card.to_owned()),
        Part::Waiting(vec![stored("", 5, BOB, "<body>waits</body>")]),
    ];
    let exported = |chat: &Chat, user| {
        format!(
            "{:?}",
            transfer::export(
                &chat.harness.router,
                BareJid::of(user).expect("bare"),
                &transfer::StoredRows::default()
            )
        )
    };
    chat.import_user(EVE, b"move", "New");
    for part in &parts {
        let cost = |chat: &Chat| {
            let (_, memory, stored) =
                part.cost(&chat.harness.router, BareJid::of(EVE).expect("bare"));
            memory + stored
        };
        assert!(cost(&chat) > 0, "{part:?}");
        chat.import(Import::Add(jid(EVE), part.clone()));
        assert!(
            cost(&chat) == 0 || matches!(part, Part::Node(_)),
            "{part:?}"
        );
    }
    let all = exported(&chat, EVE);
    assert!(
        all.contains("private@a.test") && all.contains("published@a.test"),
        "{all}"
    );

    let avatar = "<metadata xmlns='urn:xmpp:avatar:metadata'><info id='newer' type='image/png' bytes='1'/></metadata>";
    chat.import(Import::Add(
        jid(ANN),
        node("urn:xmpp:avatar:metadata", avatar.to_owned()),
    ));
    chat.import(Import::Add(jid(ANN), Part::Vcard(card.to_owned())));
    let all = exported(&chat, ANN);
    assert!(all.contains("newer") && all.contains("Old"), "{all}");
}

#[test]
fn a_user_whom_a_directory_has_added_gets_the_newer_data_but_no_password() {
    let mut chat = Chat::new();
    chat.harness.propose(1, &accounts::admit("eve", None, "s"));
    chat.import_user(EVE, b"rehearsal", "Old");
    chat.import_user(EVE, b"move", "New");
    assert_eq!(chat.account_data(EVE), (Vec::new(), vec!["New".to_owned()]));

    chat.say("bob", "presence", &format!("to='{EVE}' type='subscribe'>"));
    chat.import_user(EVE, b"move", "Newer");
    let all = transfer::export(
        &chat.harness.router,
        BareJid::of(EVE).expect("bare"),
        &transfer::StoredRows::default(),
    );
    assert!(format!("{all:?}").contains("pending_in: true"), "{all:?}");
}

#[test]
fn lists_of_bookmarks_are_merged_and_none_removes_anything() {
    let list = |entries: &str| format!("<storage xmlns='storage:bookmarks'>{entries}</storage>");
    let node = |name: &str, id: &str, payload: String| {
        Part::Node(PepNode {
            name: name.to_owned(),
            items: vec![(id.to_owned(), payload)],
            ..PepNode::default()
        })
    };
    let published = |entries: &str| node("storage:bookmarks", "current", list(entries));
    let parts = [
        node(
            "urn:xmpp:bookmarks:1",
            "item@a.test",
            "<conference xmlns='urn:xmpp:bookmarks:1'/>".to_owned(),
        ),
        Part::Private(list(
            "<conference jid='gone@a.test'/><url url='https://one.test'/>",
        )),
        published("<conference jid='both@a.test' name='Old'/><url url='https://two.test'/>"),
        Part::Private(list("")),
        published("<conference jid='both@a.test' name='New'/><url url='https://two.test'/>"),
    ];
    for (user, kept, dropped) in [(EVE, "New", "Old"), (ANN, "Old", "New")] {
        let mut chat = Chat::new();
        chat.harness.propose(1, &pep::Command::Enable(true).into());
        chat.import_user(user, b"move", "Bob");
        for part in &parts {
            chat.import(Import::Add(jid(user), part.clone()));
        }
        let all = transfer::export(
            &chat.harness.router,
            BareJid::of(user).expect("bare"),
            &transfer::StoredRows::default(),
        );
        let list = all.into_iter().flatten().find_map(|it| match it {
            Part::Private(list) => Some(list),
            _ => None,
        });
        let list = list.expect("there is a list");
        for once in ["item@", "gone@", "both@", "one.test", "two.test", kept] {
            assert_eq!(list.matches(once).count(), 1, "{once} in {list}");
        }
        assert!(!list.contains(dropped), "{list}");
    }
}

#[test]
fn a_full_group_costs_a_user_none_of_its_other_groups() {
    let mut chat = Chat::new();
    let mut imports = Vec::new();
    for number in 0..=MAX_GROUP_MEMBERS {
        let user = jid(&format!("u{number}@example.test"));
        let new = NewUser {
            sealed: Vec::new(),
            missing_hash: None,
            is_disabled: false,
            max_users: 2000,
        };
        imports.push(Import::User(user.clone(), new.into()));
        let groups = ["all".to_owned(), format!("own{number}")];
        imports.push(Import::Add(
            user,
            Part::Groups(Membership::new("", groups).expect("in bounds")),
        ));
    }

    // All commands go into one entry, because the harness checks every user after each entry.
    let encode = |import: Import| Command::from(import).encode();
    let commands: Vec<Bytes> = imports.into_iter().map(encode).collect();
    let first = chat.harness.next_request(1);
    let header = chat.harness.header(1, first, commands.len() as u32);
    chat.harness.chunk(header, &commands);

    let last = shared_roster::membership(&chat.harness.router, "u1000@example.test");
    assert_eq!(last.expect("it has groups").groups, ["own1000"]);
}
