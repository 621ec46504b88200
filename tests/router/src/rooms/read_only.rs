//! Rooms in which only admins and owners speak.

use xmpp_core::modules::applications::{self, Application, TokenHash};
use xmpp_core::modules::muc::{self, RoomExtras};

use super::super::sending::{author, command};
use super::*;

/// Makes Bob and Cat members, and Dan an admin.
fn switch(fixture: &mut Fixture, read_only: bool) {
    let settings = fixture.room().settings.clone();
    let affiliations = [
        ("bob", Affiliation::Member),
        ("cat", Affiliation::Member),
        ("dan", Affiliation::Admin),
    ];
    let command = muc::Command::PutWithReadOnly {
        room: "hall".to_owned(),
        change: RoomChange {
            expected: Some(settings.clone()),
            settings,
            affiliations: affiliations
                .map(|(name, it)| (format!("{name}@{DOMAIN}"), it))
                .into(),
        },
        extras: RoomExtras::default(),
        bookmark: None,
        read_only,
    };
    fixture.harness.propose(1, &command.into());
    fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");
}

fn speakers(fixture: &mut Fixture) -> Vec<String> {
    fixture.forget();
    for user in ["ann", "bob", "cat", "dan"] {
        fixture.chat(user, "hi");
    }

    let heard = fixture.heard("cat");
    let names = heard.iter().filter_map(|it| it.strip_suffix(": hi"));
    names.map(str::to_owned).collect()
}

#[test]
fn members_only_read_until_an_administrator_lifts_that() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    let moderator = "<item nick='bob' role='moderator'/>";
    assert_eq!(fixture.administrate("ann", moderator), "");

    switch(&mut fixture, true);
    assert_eq!(fixture.post(&author("cat"), ROOM, "tea"), "forbidden");
    fixture.enter("cat");
    fixture.enter("dan");
    assert_eq!(speakers(&mut fixture), ["ann", "dan"]);

    for is_on in ["1", "0"] {
        let form = [("membersonly", "1"), ("moderatedroom", is_on)];
        assert_eq!(fixture.configure("ann", &form), "");
        assert_eq!(speakers(&mut fixture), ["ann", "dan"]);
    }

    switch(&mut fixture, false);
    assert_eq!(speakers(&mut fixture), ["ann", "bob", "cat", "dan"]);
}

#[test]
fn an_application_speaks_there_only_as_its_own_user() {
    let token = TokenHash::of("shop");
    let put = applications::Command::Put {
        application: Box::new(Application {
            name: "shop".to_owned(),
            user: Some(author("cat").jid),
            tokens: vec![token],
            ..Application::default()
        }),
        events: None,
        adopts_user: true,
        max_users: 99,
    };
    let mut fixture = Fixture::with_room(&["ann"]);
    fixture.harness.propose(1, &put.into());
    switch(&mut fixture, true);
    fixture.forget();

    for (user, is_sent) in [("bob", false), ("cat", true), ("dan", true)] {
        let author = Author {
            in_any_room: true,
            ..author(user)
        };
        let attempt = (fixture.harness.index, None);
        let send = command(Some(token), &author, attempt, ROOM, ("tea", ""));
        fixture.harness.propose(1, &send);
        assert_eq!(fixture.heard("ann").len(), usize::from(is_sent), "{user}");
    }
}

#[test]
fn an_earlier_level_stores_no_such_room() {
    let mut fixture = Fixture::with_room_at(Level(8), &["ann"]);
    switch(&mut fixture, true);
    assert!(!fixture.room().is_read_only());
    assert_eq!(fixture.room().affiliations.len(), 1);
}
