//! Anonymous users: they end with their sessions, and the id of a session is their only secret.

use proptest::prelude::*;

use super::*;

const A: &str = "a.example.test";

fn name(session: u128) -> String {
    format!("t{session}")
}

fn address(session: u128) -> String {
    format!("t{session}@{DOMAIN}")
}

/// A cluster with two anonymous users at most from one address, and three in all.
struct Guests {
    harness: Harness,
}

impl Guests {
    fn new() -> Self {
        let mut harness = Harness::new();
        harness.raise();
        Self { harness }
    }

    fn admit(&mut self, session: u128, claims: AnonymousClaims<'_>) -> u64 {
        let username = name(session);
        let command = Command::BindTemporary {
            session: id(session),
            username: &username,
            claims,
            max: 3,
            max_per_origin: 2,
        };
        self.harness.propose(2, &command)
    }

    fn come(&mut self, session: u128, origin: u64) -> u64 {
        let claims = AnonymousClaims {
            origin,
            ..AnonymousClaims::default()
        };
        self.admit(session, claims)
    }

    /// A user whose session can be resumed.
    fn come_to_stay(&mut self, session: u128, origin: u64) -> u64 {
        let stream = self.come(session, origin);
        let command = Command::Enable {
            session: id(session),
            stream,
            written: 0,
        };
        self.harness.propose(2, &command);
        stream
    }

    fn resume(&mut self, node: u64, session: u128, name: &str, generation: u32) -> Option<Refusal> {
        self.harness.take_events();
        let command = Command::Resume {
            session: id(session),
            name,
            generation,
            h: 0,
        };
        self.harness.propose(node, &command);
        self.harness.refusals().pop().map(|(_, refusal)| refusal)
    }

    fn is_there(&self, session: u128) -> bool {
        let there = self.harness.router.user(&name(session)).is_some();
        assert_eq!(self.harness.router.session(id(session)).is_some(), there);
        there
    }

    /// Sends a request, and returns the last stanza that waits for the user.
    fn ask(&mut self, session: u128, stream: u64, text: &str) -> String {
        let from = self.harness.session(session).name.as_str().to_owned();
        let text = text.replacen(' ', &format!(" from='{from}' "), 1);
        self.harness.send(2, session, stream, &[&text]);
        self.harness.queue(session).pop().expect("an answer")
    }
}

#[test]
fn a_temporary_user_ends_with_its_session_and_is_no_part_of_the_configuration() {
    let mut guests = Guests::new();
    let configured = guests.harness.router.configuration_digest();
    let stream = guests.come(1, 7);
    assert!(guests.is_there(1));
    assert_eq!(guests.harness.router.temporary_users(), 1);
    assert_eq!(guests.harness.router.configuration_digest(), configured);
    let router = &guests.harness.router;
    let again = restored(&snapshot(router)).expect("whole");
    assert_eq!(&again, router);
    assert_eq!(again.digest(), router.digest());

    // What waits for it comes back.
    let bridge = guests.harness.bind(1, BRIDGE, "a", true);
    let text = format!(
        "<message from='{A}' to='{}' id='m'><body/></message>",
        address(1)
    );
    guests.harness.send(1, BRIDGE, bridge, &[&text]);
    guests.harness.detach(2, 1, stream, false);
    assert!(!guests.is_there(1));
    assert_eq!(guests.harness.waiting(BRIDGE), ["m!service-unavailable"]);
    assert_eq!(guests.harness.router.users().count(), 0);
}

#[test]
fn its_session_is_resumed_by_its_id_alone_at_any_node_and_no_other_session_is() {
    let mut guests = Guests::new();
    guests.harness.propose(1, &put(0));
    let own = guests
        .harness
        .propose(2, &bind(9, "r", OnConflict::Replace));
    let enable = Command::Enable {
        session: id(9),
        stream: own,
        written: 0,
    };
    guests.harness.propose(2, &enable);
    guests.harness.bind(2, 8, "a", true);
    guests.come_to_stay(1, 7);
    // The guest's node dies.
    guests.harness.restart(2);
    guests.harness.propose(2, &Command::NodeUp);
    assert!(guests.is_there(1));
    let not_found = Some(Refusal::ItemNotFound);
    assert_eq!(guests.resume(3, 9, "", 0), not_found, "that of a user");
    assert_eq!(guests.resume(3, 8, "", 0), not_found, "that of a bridge");
    assert_eq!(guests.resume(3, 5, "", 0), not_found, "none");
    let user = format!("{USER}@{DOMAIN}");
    assert_eq!(guests.resume(3, 1, &user, 1), not_found, "by a user");
    assert_eq!(guests.resume(3, 1, "", 0), None);
    assert_eq!(guests.harness.session(1).name.bare_str(), address(1));
    assert_eq!(
        guests.harness.session(1).attached,
        Some(guests.harness.at(3))
    );
}

#[test]
fn there_are_no_more_than_may_be_in_all_and_from_one_address() {
    let mut guests = Guests::new();
    let refused = |guests: &mut Guests, session, origin| {
        guests.harness.take_events();
        guests.come(session, origin);
        guests.harness.refusals() == [(id(session), Refusal::TooManyUsers)]
    };
    let first = guests.come_to_stay(1, 7);
    let second = guests.come_to_stay(2, 7);
    assert!(refused(&mut guests, 3, 7), "two of one address");
    assert!(!refused(&mut guests, 4, 8));
    assert!(refused(&mut guests, 5, 9), "three in all");
    // Guests who wait for a stream give way to others from their address, the longest first.
    guests.harness.detach(2, 2, second, false);
    guests.harness.detach(2, 1, first, false);
    assert!(refused(&mut guests, 5, 9), "not to those from elsewhere");
    assert!(!refused(&mut guests, 6, 7));
    assert_eq!(
        [1, 2, 4, 6].map(|session| guests.is_there(session)),
        [true, false, true, true]
    );
    // Guests take no place of users who last.
    for (name, expected) in [
        ("v", Ok(())),
        ("w", Ok(())),
        ("x", Err(ConfigureError::Full)),
        ("t1", Err(ConfigureError::Exists)),
    ] {
        let put = Command::PutUser {
            name,
            expected: 0,
            sealed: b"s",
            max_users: 2,
        };
        guests.harness.propose(1, &put);
        let events = guests.harness.take_events().pop();
        assert!(
            matches!(events, Some(ApplyEvent::Configured { result, .. }) if result == expected),
            "{name}: {events:?}"
        );
    }
}

#[test]
fn xep_0175_3_it_has_no_lasting_relations() {
    let mut guests = Guests::new();
    let stream = guests.come(1, 7);
    let own = address(1);
    for request in [
        format!(
            "<iq type='set' id='q' to='{own}'><query xmlns='jabber:iq:roster'><item jid='b@{A}'/></query></iq>"
        ),
        format!(
            "<iq type='set' id='q' to='{own}'><block xmlns='urn:xmpp:blocking'><item jid='b@{A}'/></block></iq>"
        ),
        format!(
            "<iq type='set' id='q' to='{own}'><query xmlns='jabber:iq:private'><a xmlns='urn:a'/></query></iq>"
        ),
        format!("<presence type='subscribe' id='q' to='b@{A}'/>"),
    ] {
        let answer = guests.ask(1, stream, &request);
        assert!(answer.contains("<not-allowed "), "{request}: {answer}");
    }
    let info = "<query xmlns='http://jabber.org/protocol/disco#info'/>";
    let answer = guests.ask(
        1,
        stream,
        &format!("<iq type='get' id='q' to='{own}'>{info}</iq>"),
    );
    assert!(
        answer.contains("category='account' type='anonymous'"),
        "{answer}"
    );
    // Others who want to subscribe to a guest learn at once that they cannot.
    guests.harness.propose(1, &put(0));
    let client = guests
        .harness
        .propose(2, &bind(9, "r", OnConflict::Replace));
    let subscribe = format!("<presence from='{USER}@{DOMAIN}/r' type='subscribe' to='{own}'/>");
    guests.harness.send(2, 9, client, &[&subscribe]);
    let user = guests.harness.router.user(USER).expect("there");
    assert!(!testing::contact(user, &own).is_some_and(|contact| contact.pending_out));
}

#[test]
fn below_level_2_there_are_none() {
    let mut guests = Guests {
        harness: Harness::new(),
    };
    guests.harness.take_events();
    guests.come(1, 7);
    assert_eq!(guests.harness.refusals(), [(id(1), Refusal::NotAuthorized)]);
}

#[test]
fn a_restored_cluster_has_none() {
    let mut guests = Guests::new();
    guests.come_to_stay(1, 7);
    guests.harness.router.restore("another", 1000, 7);
    check(&guests.harness.router);
    assert_eq!(guests.harness.router.users().count(), 0);
}

proptest! {
    /// Whatever happens to their streams and nodes, each of them has its session, and there are
    /// never too many. The harness checks the whole state after each step.
    #[test]
    fn they_are_as_many_as_their_sessions(steps in prop::collection::vec((0_u8..6, 1_u128..7, 1_u64..3), 1..40)) {
        let mut guests = Guests::new();
        for (what, session, origin) in steps {
            let found = guests.harness.router.session(id(session));
            let found = found.map(|found| (found.stream, found.epoch, found.attached.map(|at| at.node)));
            match (what, found) {
                (0, _) => { guests.come(session, origin); }
                (1, _) => { guests.come_to_stay(session, origin); }
                (2, _) => { guests.resume(3, session, "", 0); }
                (3, Some((stream, _, Some(node)))) => guests.harness.detach(node, session, stream, origin == 1),
                (4, Some((_, epoch, _))) => guests.harness.expire(session, epoch),
                (5, _) => {
                    guests.harness.restart(2);
                    guests.harness.propose(2, &Command::NodeUp);
                }
                _ => {}
            }
            let router = &guests.harness.router;
            prop_assert_eq!(router.temporary_users(), router.sessions().count());
            prop_assert!(router.temporary_users() <= 3);
        }
    }
}
