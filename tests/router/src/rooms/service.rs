//! The domain of the rooms: who may choose it, and what happens when it changes.

use super::*;

fn decided(harness: &mut Harness, command: &Command<'_>) -> Result<(), ConfigureError> {
    harness.take_events();
    harness.propose(1, command);
    let decision = harness
        .take_events()
        .into_iter()
        .find_map(|events| match events {
            ApplyEvent::Configured { result, .. } => Some(result),
            _ => None,
        });
    decision.expect("a decision")
}

#[test]
fn there_are_no_rooms_below_level_2() {
    let mut cluster = Harness::new();
    raise(&mut cluster, 1);
    assert_eq!(
        decided(&mut cluster, &serve(ROOMS)),
        Err(ConfigureError::LevelTooLow)
    );
    assert_eq!(cluster.router.room_service(), None);
    raise(&mut cluster, 2);
    assert_eq!(decided(&mut cluster, &serve(ROOMS)), Ok(()));
    assert_eq!(cluster.router.room_service().expect("on").domain, ROOMS);
}

#[test]
fn rooms_and_bridges_cannot_have_the_same_name() {
    let mut cluster = Fixture::new().harness;
    for (command, expected) in [
        (serve("a.example.test"), Err(ConfigureError::Exists)),
        (serve(DOMAIN), Err(ConfigureError::Exists)),
        (
            Command::PutBridge {
                domain: ROOMS,
                sealed: b"s",
            },
            Err(ConfigureError::NameOfService),
        ),
        (serve(""), Ok(())),
        (
            Command::PutBridge {
                domain: ROOMS,
                sealed: b"s",
            },
            Ok(()),
        ),
        (serve(ROOMS), Err(ConfigureError::Exists)),
    ] {
        assert_eq!(decided(&mut cluster, &command), expected, "{command:?}");
    }
}

#[test]
fn all_rooms_end_when_their_domain_changes() {
    for domain in ["", "rooms.example.test"] {
        let mut fixture = Fixture::with_room(&["ann", "bob"]);
        assert_eq!(decided(&mut fixture.harness, &serve(domain)), Ok(()));
        assert_eq!(fixture.harness.router.rooms().count(), 0);
        assert_eq!(fixture.heard("ann"), ["-ann none none 110 332"]);
        assert_eq!(fixture.heard("bob"), ["-bob none none 110 332"]);
    }
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    assert_eq!(decided(&mut fixture.harness, &serve(ROOMS)), Ok(()));
    assert_eq!(fixture.room().occupants.len(), 2);
    assert_eq!(fixture.heard("ann"), [""; 0]);
}

#[test]
fn an_administrator_destroys_a_room() {
    let mut fixture = Fixture::with_room(&["ann"]);
    let destroy = |room| Command::DestroyRoom { room };
    assert_eq!(
        decided(&mut fixture.harness, &destroy("hal")),
        Err(ConfigureError::Unknown)
    );
    assert_eq!(decided(&mut fixture.harness, &destroy("hall")), Ok(()));
    assert_eq!(fixture.heard("ann"), ["-ann none none 110"]);
    assert_eq!(fixture.harness.router.rooms().count(), 0);
}

#[test]
fn only_configured_creators_create_rooms_and_owners_of_all_configure_every_room() {
    let mut fixture = Fixture::new();
    let (ann, bob) = (format!("ann@{DOMAIN}"), format!("bob@{DOMAIN}"));
    let mut command = serve(ROOMS);
    if let Command::ServeRooms {
        creators, owners, ..
    } = &mut command
    {
        creators.push(&ann);
        owners.push(&bob);
    }
    assert_eq!(decided(&mut fixture.harness, &command), Ok(()));
    fixture.enter("cat");
    assert_eq!(fixture.heard("cat"), ["cat!not-allowed"]);
    fixture.enter("ann");
    fixture.configure("ann", &[("persistentroom", "1"), ("roomsecret", "s")]);
    fixture.leave("ann");
    fixture.enter("bob");
    assert_eq!(
        fixture.heard("bob")[0],
        "+bob owner moderator bob@example.test/r 110"
    );
    assert_eq!(fixture.configure("bob", &[("whois", "anyone")]), "");
}
