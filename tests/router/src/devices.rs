//! Several devices of one user: copies of messages, blocked addresses, sessions that wait for long,
//! and what is in force from level 2 on.

mod blocking;
mod carbons;

use proptest::prelude::*;

use super::*;

const BRIDGE: u128 = 99;

/// A client of the user `u` or `v`.
#[derive(Debug, Clone, Copy)]
struct Client {
    session: u128,
    stream: u64,
    user: &'static str,
    resource: &'static str,
}

impl Client {
    fn bare(&self) -> String {
        format!("{}@{DOMAIN}", self.user)
    }

    fn full(&self) -> String {
        format!("{}/{}", self.bare(), self.resource)
    }
}

/// The users `u` and `v`, and the bridge `a`.
struct Fixture {
    harness: Harness,
    bridge: u64,
    clients: u128,
}

impl Fixture {
    fn new() -> Self {
        let mut fixture = Self::at_level_0();
        fixture.harness.raise();
        fixture
    }

    fn at_level_0() -> Self {
        let mut harness = Harness::new();
        let bridge = harness.bind(1, BRIDGE, "a", true);
        for name in ["u", "v"] {
            harness.propose(
                1,
                &Command::PutUser {
                    name,
                    expected: 0,
                    sealed: b"sealed",
                    max_users: 9,
                },
            );
        }
        Self {
            harness,
            bridge,
            clients: 0,
        }
    }

    /// A client with XEP-0198.
    fn client(&mut self, user: &'static str, resource: &'static str) -> Client {
        self.clients += 1;
        let session = self.clients;
        let bind = Command::BindResource {
            session: id(session),
            username: user,
            generation: 1,
            resource,
            on_conflict: OnConflict::Replace,
            max: 9,
        };
        let stream = self.harness.propose(2, &bind);
        let enable = Command::Enable {
            session: id(session),
            stream,
            written: 0,
        };
        self.harness.propose(2, &enable);
        Client {
            session,
            stream,
            user,
            resource,
        }
    }

    /// A client that is available and has read everything so far.
    fn present(&mut self, user: &'static str, resource: &'static str, priority: i8) -> Client {
        let client = self.client(user, resource);
        self.available(client, priority);
        self.got(client);
        client
    }

    fn available(&mut self, client: Client, priority: i8) {
        self.send(
            client,
            &format!("<presence><priority>{priority}</priority></presence>"),
        );
    }

    /// The client sends a stanza without `from`, as its stream passes it on.
    fn send(&mut self, client: Client, text: &str) {
        let end = text.find([' ', '>', '/']).expect("a name");
        let (name, rest) = text.split_at(end);
        let text = format!("{name} from='{}'{rest}", client.full());
        self.harness
            .send(2, client.session, client.stream, &[&text]);
    }

    /// The client sends a request to its own user. Returns the answer.
    fn ask(&mut self, client: Client, kind: &str, payload: &str) -> String {
        let to = client.bare();
        self.ask_at(client, &to, kind, payload)
    }

    fn ask_at(&mut self, client: Client, to: &str, kind: &str, payload: &str) -> String {
        self.send(
            client,
            &format!("<iq to='{to}' id='ask' type='{kind}'>{payload}</iq>"),
        );
        let answers = self.harness.queue(client.session);
        let answer = answers.iter().rfind(|text| text.contains("id='ask'"));
        answer.expect("an answer").clone()
    }

    /// Everything that waits for the client, which confirms it.
    fn got(&mut self, client: Client) -> Vec<String> {
        let found = self.harness.queue(client.session);
        let end = self.harness.session(client.session).queue.end();
        self.harness
            .acknowledge(2, client.session, client.stream, end);
        found
    }

    fn carbons(&mut self, client: Client, on: bool) {
        let name = if on { "enable" } else { "disable" };
        let request = format!("<{name} xmlns='urn:xmpp:carbons:2'/>");
        let answer = self.ask(client, "set", &request);
        assert!(answer.contains("type='result'"), "{answer}");
        self.got(client);
    }

    fn lose(&mut self, client: Client) {
        self.harness.detach(2, client.session, client.stream, false);
    }

    fn resume(&mut self, client: &mut Client, h: u32) {
        let name = client.bare();
        client.stream = self.harness.propose(
            2,
            &Command::Resume {
                session: id(client.session),
                name: &name,
                generation: 1,
                h,
            },
        );
        assert!(self.harness.is_served(client.session, 2, client.stream));
    }

    /// The state must survive a snapshot in every test.
    fn survives_a_snapshot(&self) {
        let router = &self.harness.router;
        let again = restored(&snapshot(router)).expect("whole");
        assert_eq!(&again, router);
        assert_eq!(again.digest(), router.digest());
    }
}

#[test]
fn below_level_2_nothing_changes() {
    let mut fixture = Fixture::at_level_0();
    for level in 0..2 {
        let to = Level(level);
        fixture.harness.propose(1, &Command::Raise { to });
        let client = fixture.present("u", "r", 0);
        for request in [
            "<enable xmlns='urn:xmpp:carbons:2'/>",
            "<unblock xmlns='urn:xmpp:blocking'/>",
        ] {
            let answer = fixture.ask(client, "set", request);
            assert!(answer.contains("<service-unavailable "), "{answer}");
        }
        let items = "<query xmlns='http://jabber.org/protocol/disco#items' node='x'/>";
        let answer = fixture.ask_at(client, DOMAIN, "get", items);
        assert!(answer.contains("type='result'"), "{answer}");
        fixture.got(client);
        fixture.send(client, "<presence type='unavailable'/>");
        assert_eq!(fixture.got(client), [""; 0]);
        let state = "<composing xmlns='http://jabber.org/protocol/chatstates'/>";
        let text = format!("<message from='a.{DOMAIN}' to='u@{DOMAIN}'>{state}</message>");
        fixture.harness.send(1, BRIDGE, fixture.bridge, &[&text]);
        let user = fixture.harness.router.user("u").expect("there");
        assert_eq!(user.offline.len(), 1);
        fixture
            .harness
            .detach(2, client.session, client.stream, true);
    }
}

#[test]
fn rfc_6121_4_5_2_a_client_gets_its_own_unavailable_presence() {
    let mut fixture = Fixture::new();
    let client = fixture.present("u", "r", 0);
    fixture.send(
        client,
        "<presence type='unavailable'><status>bye</status></presence>",
    );
    let full = client.full();
    let expected = format!(
        "<presence from='{full}' to='{full}' type='unavailable'><status>bye</status></presence>"
    );
    assert_eq!(fixture.got(client), [expected]);
    fixture.send(client, "<presence type='unavailable'/>");
    assert_eq!(
        fixture.got(client),
        [""; 0],
        "it was not available any more"
    );
}

#[test]
fn rfc_6121_2_3_3_a_change_of_another_roster_is_forbidden_whether_or_not_the_user_exists() {
    let mut fixture = Fixture::new();
    let client = fixture.client("u", "r");
    let change = "<query xmlns='jabber:iq:roster'><item jid='c@example.test'/></query>";
    for to in ["v@example.test", "nobody@example.test"] {
        let answer = fixture.ask_at(client, to, "set", change);
        assert!(answer.contains("<forbidden "), "{answer}");
    }
}

#[test]
fn xep_0115_7_the_domain_lists_capabilities_and_an_account_lists_items() {
    let mut fixture = Fixture::new();
    let client = fixture.client("u", "r");
    let info = "<query xmlns='http://jabber.org/protocol/disco#info'/>";
    for (to, feature) in [(DOMAIN, "caps"), ("u@example.test", "disco#items")] {
        let answer = fixture.ask_at(client, to, "get", info);
        let feature = format!("<feature var='http://jabber.org/protocol/{feature}'/>");
        assert_eq!(answer.matches(&feature).count(), 1, "{answer}");
    }
}

#[test]
fn xep_0030_3_2_nodes_that_do_not_exist_are_not_found() {
    let mut fixture = Fixture::new();
    let client = fixture.client("u", "r");
    let capabilities = fixture.harness.router.capabilities(DOMAIN);
    let known = format!("urn:xmppcluster:node#{capabilities}");
    for (to, what, node, found) in [
        (DOMAIN, "info", "x", false),
        (DOMAIN, "info", known.as_str(), true),
        (DOMAIN, "items", "x", false),
        ("u@example.test", "info", "x", false),
        ("u@example.test", "items", "x", false),
    ] {
        let query = format!("http://jabber.org/protocol/disco#{what}");
        let query = format!("<query xmlns='{query}' node='{node}'/>");
        let answer = fixture.ask_at(client, to, "get", &query);
        let expected = if found {
            "type='result'"
        } else {
            "<item-not-found "
        };
        assert!(answer.contains(expected), "{what} at {to}: {answer}");
    }
    let info = "<query xmlns='http://jabber.org/protocol/disco#info'/>";
    let answer = fixture.ask_at(client, DOMAIN, "get", info);
    for feature in [
        "msgoffline",
        "urn:xmpp:blocking",
        "urn:xmpp:carbons:2",
        "urn:xmpp:extdisco:2",
    ] {
        assert!(
            answer.contains(&format!("<feature var='{feature}'/>")),
            "{answer}"
        );
    }
}

#[test]
fn messages_wait_for_a_user_who_is_away_unless_that_is_not_wanted() {
    let hint = |name: &str| format!("<body>b</body><{name} xmlns='urn:xmpp:hints'/>");
    let state = "<paused xmlns='http://jabber.org/protocol/chatstates'/>".to_owned();
    for (content, waits, answer) in [
        // XEP-0160, 3.
        ("<body>b</body>".to_owned(), 1, None),
        (format!("{state}<body>b</body>"), 1, None),
        (state, 0, None),
        // XEP-0334, 4.2, and RFC 6121, 8.5.2.2.1: what is not stored is answered.
        (hint("no-store"), 0, Some("m!service-unavailable")),
        // XEP-0334, 3.3 and 4.1: only archives are meant.
        (hint("no-permanent-store"), 1, None),
    ] {
        let mut fixture = Fixture::new();
        let text = format!("<message from='a.{DOMAIN}' to='u@{DOMAIN}' id='m'>{content}</message>");
        fixture.harness.send(1, BRIDGE, fixture.bridge, &[&text]);
        let waiting =
            |fixture: &Fixture| fixture.harness.router.user("u").expect("u").offline.len();
        assert_eq!(waiting(&fixture), waits, "{content}");
        assert_eq!(
            fixture.harness.waiting(BRIDGE).first().map(String::as_str),
            answer
        );
        // What a session leaves behind when it ends is treated like such a message.
        let mut fixture = Fixture::new();
        let client = fixture.present("u", "r", 0);
        fixture.harness.send(1, BRIDGE, fixture.bridge, &[&text]);
        fixture.lose(client);
        fixture.harness.expire(client.session, 1);
        assert_eq!(waiting(&fixture), waits, "{content}");
        assert_eq!(
            fixture.harness.waiting(BRIDGE).first().map(String::as_str),
            answer
        );
    }
}

#[test]
fn the_time_that_a_session_waits_is_part_of_it() {
    let mut fixture = Fixture::new();
    let mut client = fixture.client("u", "r");
    let before = fixture.harness.router.digest();
    let wait = |stream| Command::DetachTimeout {
        session: id(1),
        stream,
        seconds: 7200,
    };
    fixture.harness.propose(2, &wait(client.stream + 1));
    let seconds = |fixture: &Fixture| fixture.harness.session(1).detach_seconds;
    assert_eq!(seconds(&fixture), 0, "another stream has no say");
    fixture.harness.propose(2, &wait(client.stream));
    assert_eq!(seconds(&fixture), 7200);
    assert_ne!(fixture.harness.router.digest(), before);
    fixture.lose(client);
    fixture.survives_a_snapshot();
    fixture.resume(&mut client, 0);
    assert_eq!(seconds(&fixture), 7200);
}

/// The senders and ids of everything in the queue of a session.
fn shown(fixture: &Fixture, client: Client) -> Vec<String> {
    let items = fixture.harness.session(client.session).queue.after(0);
    items.map(short).collect()
}

#[test]
fn of_the_presences_that_a_client_has_not_been_sent_the_newest_are_left() {
    let mut fixture = Fixture::new();
    let mut client = fixture.present("u", "r", 0);
    let start = fixture.harness.session(1).queue.end();
    let say = |fixture: &mut Fixture, kind: &str, from: &str, id: &str| {
        let to = client.full();
        let text = format!("<{kind} from='{from}@a.{DOMAIN}/x' to='{to}' id='{id}'/>");
        fixture.harness.send(1, BRIDGE, fixture.bridge, &[&text]);
    };
    for (kind, from, id) in [
        ("presence", "x", "1"),
        ("presence", "y", "2"),
        ("presence", "x", "3"),
        ("message", "x", "4"),
        ("presence", "x", "5"),
    ] {
        say(&mut fixture, kind, from, id);
    }
    // Presence 1 was written, so it has to keep its position.
    let condense = |written| Command::Condense {
        session: id(1),
        stream: client.stream,
        written,
    };
    let command = condense(start + 1);
    fixture.harness.propose(2, &command);
    assert_eq!(shown(&fixture, client), ["1", "2", "4", "5"]);
    assert_eq!(fixture.harness.router.ledger().discarded, 1);
    say(&mut fixture, "presence", "y", "6");
    fixture.lose(client);
    say(&mut fixture, "presence", "y", "7");
    fixture.survives_a_snapshot();
    // The client has received up to presence 2.
    let handled = fixture.harness.session(1).queue.confirmed() + 2;
    fixture.resume(&mut client, handled as u32);
    assert_eq!(shown(&fixture, client), ["4", "5", "7"]);
}

#[test]
fn what_waits_for_a_sleeping_client_does_not_grow_with_every_presence() {
    let mut fixture = Fixture::new();
    let client = fixture.present("u", "r", 0);
    fixture.lose(client);
    let to = client.full();
    for number in 0..2000 {
        let from = format!("{}@a.{DOMAIN}/x", number % 20);
        let text = format!("<presence from='{from}' to='{to}' id='{number}'/>");
        fixture.harness.send(1, BRIDGE, fixture.bridge, &[&text]);
    }
    let waits = shown(&fixture, client);
    assert!(waits.len() < 20 + 4 * 64, "{}", waits.len());
    assert_eq!(waits.last().map(String::as_str), Some("1999"));
}

/// A step of a history of three clients of one user, all of which get copies.
#[derive(Debug, Clone, Copy)]
enum Step {
    /// Somebody sends a message to the user (0), or to one of the clients.
    Receive(usize),
    /// A client sends a message to somebody else, to its own user, or to another client.
    Send(usize, usize),
    Available(usize, i8),
    /// A client loses its stream, or gets a new one.
    Toggle(usize),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        (0..4_usize).prop_map(Step::Receive),
        (0..3_usize, 0..5_usize).prop_map(|(from, to)| Step::Send(from, to)),
        (0..3_usize, 0..3_i8).prop_map(|(client, priority)| Step::Available(client, priority)),
        (0..3_usize).prop_map(Step::Toggle),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    /// XEP-0280, 7 and 8: whoever sends a message to whomever, and whichever clients sleep.
    #[test]
    fn each_client_sees_each_message_once(steps in prop::collection::vec(step(), 1..40)) {
        let mut fixture = Fixture::new();
        let mut clients = ["x", "y", "z"].map(|resource| fixture.client("u", resource));
        for client in clients {
            fixture.carbons(client, true);
            fixture.available(client, 0);
        }
        let mut awake = [true; 3];
        let mut senders = Vec::new();
        let addresses: Vec<String> = [clients[0].bare()]
            .into_iter()
            .chain(clients.iter().map(Client::full))
            .chain([format!("a.{DOMAIN}")])
            .collect();
        for step in steps {
            let number = senders.len();
            let message = |to: usize| {
                let to = &addresses[to];
                format!("<message to='{to}' id='m{number}' type='chat'><body>b</body></message>")
            };
            match step {
                Step::Receive(to) => {
                    let text = message(to).replacen("<message", &format!("<message from='a.{DOMAIN}'"), 1);
                    fixture.harness.send(1, BRIDGE, fixture.bridge, &[&text]);
                    senders.push(None);
                }
                Step::Send(from, to) if awake[from] => {
                    fixture.send(clients[from], &message(to));
                    senders.push(Some(from));
                }
                Step::Available(client, priority) if awake[client] => {
                    fixture.available(clients[client], priority);
                }
                Step::Send(..) | Step::Available(..) => {}
                Step::Toggle(client) => {
                    match awake[client] {
                        true => fixture.lose(clients[client]),
                        false => {
                            let h = fixture.harness.session(clients[client].session).queue.confirmed();
                            fixture.resume(&mut clients[client], h as u32);
                        }
                    }
                    awake[client] = !awake[client];
                }
            }
        }
        fixture.survives_a_snapshot();
        for (at, client) in clients.into_iter().enumerate() {
            let seen = fixture.harness.queue(client.session).concat();
            for (number, sender) in senders.iter().enumerate() {
                let times = seen.matches(&format!("id='m{number}'")).count();
                // The sender may be the best recipient of a message to its own user.
                let right = times == 1 || (times == 0 && *sender == Some(at));
                prop_assert!(right, "client {at} sees message {number} {times} times");
            }
        }
    }
}

#[test]
fn a_request_for_relays_comes_back_as_its_node_has_filled_it_in() {
    let mut fixture = Fixture::new();
    let client = fixture.client("u", "r");
    for version in [1, 2] {
        let filled =
            format!("<services xmlns='urn:xmpp:extdisco:{version}'><service host='h'/></services>");
        let answer = fixture.ask_at(client, DOMAIN, "get", &filled);
        assert!(
            answer.contains("type='result'") && answer.contains(&filled),
            "{answer}"
        );
    }
}
