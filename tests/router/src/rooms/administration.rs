//! An administrator creates and changes rooms.

use super::*;

fn put(
    fixture: &mut Fixture,
    expected: Option<RoomSettings>,
    affiliations: &[(&str, Affiliation)],
) -> Result<(), ConfigureError> {
    let settings = RoomSettings {
        persistent: true,
        members_only: true,
        ..RoomSettings::default()
    };
    let affiliations = affiliations
        .iter()
        .map(|(user, new)| (format!("{user}@{DOMAIN}"), *new));
    let change = Box::new(RoomChange {
        expected,
        settings,
        affiliations: affiliations.collect(),
    });
    fixture.harness.take_events();
    fixture.harness.propose(
        1,
        &xmpp_core::modules::muc::Command::Put {
            room: "hall".to_owned(),
            change: *change,
        }
        .into(),
    );
    let mut results = fixture
        .harness
        .take_events()
        .into_iter()
        .filter_map(|events| match events {
            ApplyEvent::Configured { result, .. } => Some(result),
            _ => None,
        });
    results.next_back().expect("an outcome")
}

#[test]
fn a_new_room_is_open_to_its_members_at_once() {
    let mut fixture = Fixture::new();
    assert_eq!(
        put(&mut fixture, None, &[("ann", Affiliation::Member)]),
        Ok(())
    );
    fixture.enter("ann");
    fixture.enter("bob");
    assert_eq!(
        fixture.heard("ann")[0],
        "+ann member participant ann@example.test/r 110"
    );
    assert_eq!(fixture.heard("bob"), ["bob!registration-required"]);
}

#[test]
fn occupants_are_told_of_a_change_and_new_members_stay() {
    let mut fixture = Fixture::with_room(&["ann", "bob", "cat", "dan"]);
    let now = Some(fixture.room().settings.clone());
    let changes = [("bob", Affiliation::Member), ("cat", Affiliation::Outcast)];
    assert_eq!(put(&mut fixture, now, &changes), Ok(()));
    assert_eq!(
        fixture.room().occupants.keys().collect::<Vec<_>>(),
        ["ann", "bob"]
    );
    assert!(
        fixture
            .heard("cat")
            .contains(&"-cat outcast none cat@example.test/r 110 301".to_owned())
    );
    assert!(
        fixture
            .heard("dan")
            .contains(&"-dan none none dan@example.test/r 110 322".to_owned())
    );
}

#[test]
fn a_refused_change_changes_nothing() {
    let other = RoomSettings {
        moderated: true,
        ..RoomSettings::default()
    };
    let room = || Fixture::with_room(&["ann"]);
    for (mut fixture, expected, error) in [
        (room(), None, ConfigureError::Exists),
        (room(), Some(other.clone()), ConfigureError::Changed),
        (Fixture::new(), Some(other), ConfigureError::Unknown),
        (
            Fixture::new().at_level(Level::CONFORMANCE),
            None,
            ConfigureError::LevelTooLow,
        ),
    ] {
        let before = testing::module_states(&fixture.harness.router);
        assert_eq!(
            put(&mut fixture, expected, &[("bob", Affiliation::Owner)]),
            Err(error)
        );
        assert!(testing::module_states(&fixture.harness.router) == before);
    }
}
