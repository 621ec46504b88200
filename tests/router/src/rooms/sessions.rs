//! Occupants belong to sessions, and not to connections.

use super::*;

#[test]
fn a_dead_node_changes_no_room_and_a_client_that_resumes_misses_nothing() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    let stream = fixture.harness.bind(3, 98, "c", true);
    let run = fixture.harness.at(2).run;
    fixture
        .harness
        .propose(1, &Command::NodeDown { node: 2, run });
    assert_eq!(fixture.room().occupants.len(), 2);
    let enter = format!("<presence from='x@c.{DOMAIN}' to='{ROOM}/x'>{X}</presence>");
    let say = |id: &str| {
        format!(
            "<message from='x@c.{DOMAIN}' to='{ROOM}' type='groupchat' id='{id}'><body>{id}</body></message>"
        )
    };
    fixture
        .harness
        .send(3, 98, stream, &[&enter, &say("m1"), &say("m2")]);
    let resumed = fixture.harness.propose(
        3,
        &Command::Resume {
            session: id(session("bob")),
            name: &format!("bob@{DOMAIN}"),
            generation: 1,
            h: fixture.harness.session(session("bob")).queue.confirmed() as u32,
        },
    );
    assert!(fixture.harness.is_served(session("bob"), 3, resumed));
    let queue = fixture.harness.session(session("bob")).queue.after(0);
    let heard: Vec<String> = queue.map(|item| told(&item.stanza)).collect();
    assert_eq!(heard, ["+x none participant", "x: m1", "x: m2"]);
}

#[test]
fn a_session_that_ends_leaves_its_rooms_once() {
    for how in ["closed", "expired", "unavailable", "replaced"] {
        let mut fixture = Fixture::with_room(&["ann", "bob"]);
        let stream = fixture.streams[1];
        match how {
            "closed" => fixture.harness.detach(2, session("bob"), stream, true),
            "expired" => {
                fixture.harness.detach(2, session("bob"), stream, false);
                assert_eq!(fixture.heard("ann"), [""; 0]);
                fixture.harness.expire(session("bob"), 1);
            }
            "unavailable" => fixture.say("bob", "presence", "type='unavailable'>"),
            _ => {
                fixture.harness.propose(3, &client("bob", 60, "r"));
            }
        }
        assert_eq!(
            fixture.heard("ann"),
            ["-bob none none bob@example.test/r"],
            "{how}"
        );
        assert_eq!(fixture.room().occupants.len(), 1);
    }
}

#[test]
fn addresses_of_a_bridge_are_occupants_until_its_last_session_ends() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    let bridge = fixture.bridge;
    for name in ["x", "y"] {
        let enter =
            format!("<presence from='{name}@a.{DOMAIN}/r' to='{ROOM}/{name}'>{X}</presence>");
        fixture.harness.send(1, BRIDGE, bridge, &[&enter]);
    }
    let end = fixture.harness.session(BRIDGE).queue.end();
    fixture.harness.acknowledge(1, BRIDGE, bridge, end);
    fixture.forget();
    fixture.chat("ann", "hi");
    fixture.ask("ann", "get", &format!("{ROOM}/y"), "<q xmlns='urn:q'/>");
    let queue: Vec<Item> = fixture
        .harness
        .session(BRIDGE)
        .queue
        .after(0)
        .cloned()
        .collect();
    let to: Vec<String> = queue
        .iter()
        .map(|it| it.stanza.to().expect("set").into_owned())
        .collect();
    let [x, y] = ["x", "y"].map(|name| format!("{name}@a.{DOMAIN}/r"));
    assert_eq!(to, [&x, &y, &y].map(String::clone));
    assert!(
        queue[0].offset != queue[1].offset,
        "each has an id of its own"
    );
    fixture.forget();
    fixture.harness.detach(1, BRIDGE, bridge, false);
    assert_eq!(fixture.heard("bob"), [""; 0]);
    fixture.harness.expire(BRIDGE, 1);
    assert_eq!(
        fixture.heard("ann"),
        [
            "y!remote-server-timeout",
            "-x none none x@a.example.test/r",
            "-y none none y@a.example.test/r"
        ]
    );
}

#[test]
fn an_occupant_without_space_leaves_the_room() {
    let limits = Limits {
        queue_stanzas: 10,
        ..Limits::default()
    };
    let mut fixture = Fixture::with_limits(limits);
    for user in ["ann", "bob", "cat"] {
        fixture.enter(user);
        fixture.configure("ann", &[]);
        fixture.forget();
    }
    // Bob's client reads nothing any more.
    for number in 0..16 {
        fixture.chat("cat", &format!("m{number}"));
        fixture.heard("cat");
        let heard = fixture.heard("ann");
        match number {
            15 => assert_eq!(heard.len(), 2, "{heard:?}"),
            _ => assert_eq!(heard.len(), 1),
        }
    }
    assert_eq!(fixture.room().occupants.len(), 2);
    let got = fixture.heard("bob");
    assert_eq!(got.len(), 16);
    assert_eq!(got[14], "cat: m14");
    assert_eq!(
        got[15],
        "-bob none none bob@example.test/r 'too much waits for this occupant' 110 333"
    );
}

#[test]
fn rooms_take_no_more_space_than_they_may() {
    let limits = Limits {
        state_bytes: 40_000,
        ..Limits::default()
    };
    let mut fixture = Fixture::with_limits(limits).at_level(Level(5));
    let mut refused = 0;
    for number in 0..30 {
        let room = format!("r{number}@{ROOMS}");
        let status = format!("{X}<status>{}</status>", "x".repeat(500));
        fixture.presence("ann", &format!("{room}/ann"), &status);
        refused += usize::from(fixture.heard("ann")[0] == "ann!resource-constraint");
    }
    assert!((5..25).contains(&refused), "{refused}");
    assert!(fixture.harness.router.persistent_bytes() < 10_000 + 3000);
}
