//! When a user's members-only room is persistent without being asked to be.

use super::*;

fn outlasts_its_owner(mut fixture: Fixture) -> bool {
    fixture.leave("ann");
    fixture.harness.router.room("hall").is_some()
}

#[test]
fn a_members_only_room_lasts_unless_its_owner_asks_for_a_temporary_one() {
    let (closed, temporary) = (("membersonly", "1"), ("persistentroom", "0"));
    for (forms, lasts) in [
        (&[&[closed][..]][..], true),
        (&[&[], &[closed]], true),
        (&[&[]], false),
        (&[&[closed, temporary]], false),
        (&[&[closed], &[temporary]], false),
        (&[&[closed, temporary], &[closed, ("roomname", "a")]], false),
    ] {
        let mut fixture = Fixture::new();
        fixture.enter("ann");
        for form in forms {
            assert_eq!(fixture.configure("ann", form), "");
        }
        assert_eq!(outlasts_its_owner(fixture), lasts, "{forms:?}");
    }
}

#[test]
fn an_earlier_members_only_room_lasts_once_the_level_has_risen() {
    for (to, lasts) in [(9, false), (10, true)] {
        let mut fixture = Fixture::with_room_at(Level(9), &["ann"]);
        fixture.configure("ann", &[("membersonly", "1")]);
        raise(&mut fixture.harness, to);
        assert_eq!(outlasts_its_owner(fixture), lasts, "level {to}");
    }
}
