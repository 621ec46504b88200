//! What rooms say of themselves (XEP-0045, 6).

use super::*;

#[test]
fn rooms_are_found_from_the_domain_of_the_cluster_on() {
    let items = format!("<query xmlns='{}'/>", ns::DISCO_ITEMS);
    let info = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    fixture.configure("ann", &[("roomname", "The hall"), ("membersonly", "1")]);
    fixture.enter("ann");
    let mut hidden = |to: &str, query: &str| fixture.answer("dan", "get", to, query);
    for (to, query, parts) in [
        (
            DOMAIN,
            &items,
            vec!["<item jid='conference.example.test'/>"],
        ),
        (ROOMS, &info, vec!["category='conference'", ns::MUC]),
        (ROOMS, &items, vec![ROOM, "name='The hall'"]),
        (
            ROOM,
            &info,
            vec!["muc_membersonly", "muc_semianonymous", ns::MUC, "The hall"],
        ),
        ("tea@conference.example.test", &info, vec!["item-not-found"]),
        (
            ROOMS,
            &format!("<query xmlns='{}'/>", ns::VERSION),
            vec!["service-unavailable"],
        ),
    ] {
        let answer = hidden(to, query);
        for part in parts {
            assert!(answer.contains(part), "{to} {query}: {answer}");
        }
    }
    // A room's occupants are shown to themselves only, and a hidden room is not in the list.
    let occupant = format!("{ROOM}/ann");
    assert!(
        !fixture
            .answer("dan", "get", ROOM, &items)
            .contains(&occupant)
    );
    assert!(
        fixture
            .answer("ann", "get", ROOM, &items)
            .contains(&occupant)
    );
    fixture.configure("ann", &[("membersonly", "0"), ("publicroom", "0")]);
    assert!(!fixture.answer("dan", "get", ROOMS, &items).contains(ROOM));
}
