//! An administrator creates and changes rooms.

use super::*;

fn put(
    place: &mut Place,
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
    place.harness.take_events();
    place.harness.propose(
        1,
        &xmpp_core::modules::muc::Command::Put {
            room: "hall".to_owned(),
            change: *change,
        }
        .into(),
    );
    let mut results = place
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
    let mut place = Place::new();
    assert_eq!(
        put(&mut place, None, &[("ann", Affiliation::Member)]),
        Ok(())
    );
    place.enter("ann");
    place.enter("bob");
    assert_eq!(
        place.heard("ann")[0],
        "+ann member participant ann@example.test/r 110"
    );
    assert_eq!(place.heard("bob"), ["bob!registration-required"]);
}

#[test]
fn occupants_are_told_of_a_change_and_new_members_stay() {
    let mut place = Place::with_room(&["ann", "bob", "cat", "dan"]);
    let now = Some(place.room().settings.clone());
    let changes = [("bob", Affiliation::Member), ("cat", Affiliation::Outcast)];
    assert_eq!(put(&mut place, now, &changes), Ok(()));
    assert_eq!(
        place.room().occupants.keys().collect::<Vec<_>>(),
        ["ann", "bob"]
    );
    assert!(
        place
            .heard("cat")
            .contains(&"-cat outcast none cat@example.test/r 110 301".to_owned())
    );
    assert!(
        place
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
    let room = || Place::with_room(&["ann"]);
    for (mut place, expected, error) in [
        (room(), None, ConfigureError::Exists),
        (room(), Some(other.clone()), ConfigureError::Changed),
        (Place::new(), Some(other), ConfigureError::Unknown),
        (
            Place::new().at_level(Level::CONFORMANCE),
            None,
            ConfigureError::LevelTooLow,
        ),
    ] {
        let before = testing::module_states(&place.harness.router);
        assert_eq!(
            put(&mut place, expected, &[("bob", Affiliation::Owner)]),
            Err(error)
        );
        assert!(testing::module_states(&place.harness.router) == before);
    }
}
