//! Users and their clients: delivery to them, and what happens to their queues when they go.

mod anonymous;
mod order;
mod storage;

use super::*;

/// The name of the user in these tests.
const USER: &str = "u";

fn put(expected: u32) -> Command<'static> {
    Command::PutUser {
        name: USER,
        expected,
        sealed: b"sealed",
        max_users: 2,
    }
}

fn bind<'a>(session: u128, resource: &'a str, on_conflict: OnConflict) -> Command<'a> {
    Command::BindResource {
        session: id(session),
        username: USER,
        generation: 1,
        resource,
        on_conflict,
        max: 3,
    }
}

/// A client of the user.
struct Client {
    session: u128,
    stream: u64,
    resource: &'static str,
}

impl Client {
    fn address(&self) -> String {
        format!("{USER}@{DOMAIN}/{}", self.resource)
    }
}

/// The bridge `a` and the user, who send stanzas to each other.
struct Fixture {
    harness: Harness,
    bridge: u64,
    sent: u32,
}

const BRIDGE: u128 = 99;

impl Fixture {
    fn new() -> Self {
        Self::with_limits(Limits::default())
    }

    fn with_limits(limits: Limits) -> Self {
        let mut harness = Harness::with_limits(limits);
        harness.propose(1, &put(0));
        let bridge = harness.bind(1, BRIDGE, "a", true);
        harness.take_events();
        Self {
            harness,
            bridge,
            sent: 0,
        }
    }

    fn client(&mut self, session: u128, resource: &'static str) -> Client {
        let stream = self
            .harness
            .propose(2, &bind(session, resource, OnConflict::Replace));
        assert!(self.harness.is_served(session, 2, stream));
        Client {
            session,
            stream,
            resource,
        }
    }

    fn available(&mut self, client: &Client, priority: i8) {
        let text = format!(
            "<presence from='{}'><show>chat</show><priority>{priority}</priority></presence>",
            client.address()
        );
        self.send(client, &text);
    }

    /// A client that has sent available presence.
    fn present(&mut self, session: u128, resource: &'static str, priority: i8) -> Client {
        let client = self.client(session, resource);
        self.available(&client, priority);
        client
    }

    fn send(&mut self, client: &Client, text: &str) {
        self.harness.send(2, client.session, client.stream, &[text]);
    }

    /// The bridge sends a stanza, each time from another address. Returns its `id`.
    fn hear(&mut self, to: &str, kind: &str, stanza_type: &str) -> String {
        self.sent += 1;
        let id = format!("m{}", self.sent);
        let inner = if kind == "iq" {
            "<query xmlns='urn:x'/>"
        } else {
            "<body>text</body>"
        };
        let text = format!(
            "<{kind} from='{id}@a.{DOMAIN}/r' to='{to}' id='{id}' type='{stanza_type}'>{inner}</{kind}>"
        );
        self.harness.send(1, BRIDGE, self.bridge, &[&text]);
        id
    }

    fn message(&mut self, to: &str) -> String {
        self.hear(to, "message", "chat")
    }

    fn offline(&self) -> Vec<String> {
        let user = self.harness.router.user(USER).expect("there");
        user.offline.after(0).map(short).collect()
    }

    /// The client confirms everything in its queue.
    fn read_all(&mut self, client: &Client) {
        let end = self.harness.session(client.session).queue.end();
        self.harness
            .acknowledge(2, client.session, client.stream, end);
    }

    fn drop_stream(&mut self, client: &Client) {
        self.harness.detach(2, client.session, client.stream, false);
    }

    fn is_over(&self, client: &Client) -> bool {
        self.harness.router.session(id(client.session)).is_none()
    }

    fn ledger(&self) -> Ledger {
        self.harness.router.ledger()
    }
}

fn bare() -> String {
    format!("{USER}@{DOMAIN}")
}

#[test]
fn users_are_put_replaced_and_removed_by_generation() {
    let mut harness = Harness::new();
    let mut decide = |command: &Command<'_>| {
        harness.propose(1, command);
        let events = harness.take_events().pop();
        let Some(ApplyEvent::Configured { result, .. }) = events else {
            panic!("{events:?}");
        };
        (result, harness.router.user(USER).map(User::generation))
    };
    assert_eq!(decide(&put(1)), (Err(ConfigureError::Unknown), None));
    assert_eq!(decide(&put(0)), (Ok(()), Some(1)));
    assert_eq!(decide(&put(0)), (Err(ConfigureError::Exists), Some(1)));
    assert_eq!(decide(&put(1)), (Ok(()), Some(2)));
    assert_eq!(decide(&put(1)), (Err(ConfigureError::Changed), Some(2)));
    let other = |name| Command::PutUser {
        name,
        expected: 0,
        sealed: b"x",
        max_users: 2,
    };
    assert_eq!(decide(&other("v")).0, Ok(()));
    assert_eq!(decide(&other("w")).0, Err(ConfigureError::Full));
    let remove = Command::RemoveUser { name: USER };
    assert_eq!(decide(&remove), (Ok(()), None));
    assert_eq!(decide(&remove), (Err(ConfigureError::Unknown), None));
    // Credentials that were proved for the first user do not work for the next user of the same
    // name.
    assert_eq!(decide(&put(0)), (Ok(()), Some(3)));
}

#[test]
fn only_the_present_credentials_bind() {
    let mut fixture = Fixture::new();
    fixture.harness.propose(1, &put(1));
    fixture.harness.take_events();
    fixture
        .harness
        .propose(2, &bind(1, "r", OnConflict::Replace));
    assert_eq!(
        fixture.harness.refusals(),
        [(id(1), Refusal::NotAuthorized)]
    );
}

#[test]
fn rfc_6120_7_6_the_server_makes_a_resource_that_cannot_be_guessed() {
    let mut fixture = Fixture::new();
    for session in [1, 2] {
        fixture
            .harness
            .propose(2, &bind(session, "", OnConflict::Replace));
    }
    let name = |session| fixture.harness.session(session).name.clone();
    let (one, two) = (name(1), name(2));
    assert_ne!(one, two);
    let resource = one.resource().expect("a full address");
    assert_eq!(resource.len(), 12);
    assert!(!id(1).previd().contains(resource));
}

#[test]
fn rfc_6120_7_7_2_2_a_taken_resource_is_replaced_refused_or_renamed() {
    let mut fixture = Fixture::new();
    let old = fixture.client(1, "r");
    fixture
        .harness
        .propose(2, &bind(2, "r", OnConflict::Refuse));
    assert_eq!(fixture.harness.refusals(), [(id(2), Refusal::Conflict)]);
    fixture
        .harness
        .propose(2, &bind(3, "r", OnConflict::Rename));
    let renamed = fixture.harness.session(3).name.clone();
    assert!(
        renamed
            .resource()
            .is_some_and(|found| found.starts_with("r-")),
        "{renamed}"
    );
    assert!(!fixture.is_over(&old));
    let new = fixture.client(4, "r");
    assert!(fixture.is_over(&old));
    assert_eq!(fixture.harness.session(4).name.as_str(), new.address());
}

#[test]
fn a_resource_without_a_stream_is_given_away_whatever_the_policy() {
    for policy in [OnConflict::Refuse, OnConflict::Rename, OnConflict::Replace] {
        let mut fixture = Fixture::new();
        let old = fixture.client(1, "r");
        fixture.enable(&old);
        fixture.drop_stream(&old);
        assert!(!fixture.is_over(&old));
        fixture.harness.propose(2, &bind(2, "r", policy));
        assert!(fixture.is_over(&old));
        assert_eq!(fixture.harness.session(2).name.as_str(), old.address());
    }
}

#[test]
fn a_user_has_no_more_resources_than_may_be() {
    let mut fixture = Fixture::new();
    for (session, resource) in [(1, "x"), (2, "y"), (3, "z")] {
        fixture.client(session, resource);
    }
    fixture.harness.take_events();
    fixture
        .harness
        .propose(2, &bind(4, "w", OnConflict::Replace));
    assert_eq!(
        fixture.harness.refusals(),
        [(id(4), Refusal::TooManyResources)]
    );
    // A client that replaces another one needs no space of its own.
    fixture.client(5, "x");
}

#[test]
fn rfc_6121_8_5_2_1_1_a_message_goes_to_the_highest_priority_and_of_equals_to_the_latest() {
    let mut fixture = Fixture::new();
    let low = fixture.present(1, "low", 1);
    let high = fixture.present(2, "high", 5);
    let silent = fixture.client(3, "silent");
    let first = fixture.message(&bare());
    fixture.available(&low, 5);
    let second = fixture.message(&bare());
    fixture.available(&low, -1);
    let third = fixture.message(&bare());
    assert_eq!(fixture.harness.waiting(high.session), [first, third]);
    assert_eq!(fixture.harness.waiting(low.session), [second]);
    assert_eq!(fixture.harness.waiting(silent.session), [""; 0]);
}

#[test]
fn rfc_6121_8_5_3_1_a_resource_gets_what_is_sent_to_it_whatever_its_priority() {
    let mut fixture = Fixture::new();
    let negative = fixture.present(1, "negative", -1);
    let silent = fixture.client(2, "silent");
    for client in [&negative, &silent] {
        let mut expected = Vec::new();
        for (kind, stanza_type) in [
            ("message", "chat"),
            ("message", "headline"),
            ("iq", "get"),
            ("presence", "unavailable"),
        ] {
            expected.push(fixture.hear(&client.address(), kind, stanza_type));
        }
        assert_eq!(fixture.harness.waiting(client.session), expected);
    }
}

#[test]
fn rfc_6121_8_5_what_finds_no_resource_is_stored_answered_or_passes_in_silence() {
    let gone = format!("{}/gone", bare());
    let nobody = format!("nobody@{DOMAIN}");
    #[derive(Debug, PartialEq)]
    enum Outcome {
        Store,
        Bounce,
        Silent,
    }
    use Outcome::{Bounce, Silent, Store};
    for (kind, stanza_type, to, expected) in [
        ("message", "chat", bare(), Store),
        ("message", "normal", bare(), Store),
        ("message", "unheard-of", bare(), Store),
        ("message", "chat", gone.clone(), Store),
        ("message", "groupchat", bare(), Bounce),
        ("message", "groupchat", gone.clone(), Bounce),
        ("message", "headline", bare(), Silent),
        ("message", "headline", gone.clone(), Silent),
        ("message", "error", bare(), Silent),
        ("message", "chat", nobody.clone(), Bounce),
        ("presence", "unavailable", bare(), Silent),
        ("presence", "unavailable", gone.clone(), Silent),
        ("presence", "unavailable", nobody.clone(), Silent),
        ("iq", "get", bare(), Bounce),
        ("iq", "get", gone.clone(), Bounce),
        ("iq", "set", nobody.clone(), Bounce),
        ("iq", "result", gone, Silent),
        ("iq", "error", nobody, Silent),
    ] {
        let mut fixture = Fixture::new();
        let sent = fixture.hear(&to, kind, stanza_type);
        let answers = fixture.harness.waiting(BRIDGE);
        let outcome = match (fixture.offline().as_slice(), answers.as_slice()) {
            ([id], []) if *id == sent => Store,
            ([], [answer]) if *answer == format!("{sent}!service-unavailable") => Bounce,
            ([], []) if fixture.ledger().discarded == 1 => Silent,
            other => panic!("{kind} {stanza_type} to {to}: {other:?}"),
        };
        assert_eq!(outcome, expected, "{kind} {stanza_type} to {to}");
    }
}

#[test]
fn rfc_6121_8_5_2_1_1_a_headline_and_presence_go_to_all_that_are_available() {
    let mut fixture = Fixture::new();
    let one = fixture.present(1, "one", 0);
    let two = fixture.present(2, "two", 3);
    let negative = fixture.present(3, "negative", -1);
    let headline = fixture.hear(&bare(), "message", "headline");
    let presence = fixture.hear(&bare(), "presence", "unavailable");
    let both = [headline, presence.clone()];
    assert_eq!(fixture.harness.waiting(one.session), both);
    assert_eq!(fixture.harness.waiting(two.session), both);
    assert_eq!(fixture.harness.waiting(negative.session), [presence]);
    assert_eq!(fixture.harness.router.queued(), 2, "each counts once");
}

#[test]
fn what_waited_for_the_user_comes_first_in_order_and_delayed() {
    let mut fixture = Fixture::new();
    let early: Vec<String> = (0..3).map(|_| fixture.message(&bare())).collect();
    let negative = fixture.present(1, "negative", -1);
    assert_eq!(fixture.harness.waiting(negative.session), [""; 0]);
    let client = fixture.present(2, "r", 0);
    let carried = fixture.harness.session(client.session).carried;
    let late = fixture.message(&bare());
    let expected: Vec<String> = early.into_iter().chain([late]).collect();
    assert_eq!(fixture.harness.waiting(client.session), expected);
    assert_eq!(
        carried, 3,
        "those that waited are told from those that did not"
    );
    assert_eq!(fixture.offline(), [""; 0]);
}

#[test]
fn what_does_not_fit_at_once_comes_later_and_nothing_overtakes_it() {
    let limits = Limits {
        queue_stanzas: 3,
        ..Limits::default()
    };
    let mut fixture = Fixture::with_limits(limits);
    let client = fixture.client(1, "r");
    let direct = fixture.message(&client.address());
    let early: Vec<String> = (0..3).map(|_| fixture.message(&bare())).collect();
    let refused = fixture.message(&bare());
    assert_eq!(
        fixture.harness.waiting(BRIDGE),
        [format!("{refused}!resource-constraint")]
    );
    fixture.available(&client, 0);
    assert_eq!(
        fixture.harness.waiting(client.session),
        [&direct, &early[0], &early[1]].map(Clone::clone)
    );
    let late = fixture.message(&bare());
    assert_eq!(fixture.offline(), [early[2].clone(), late.clone()]);
    // The two earlier messages, and the client's own presence.
    fixture
        .harness
        .acknowledge(2, client.session, client.stream, 4);
    assert_eq!(
        fixture.harness.waiting(client.session),
        [early[2].clone(), late]
    );
}

#[test]
fn a_client_without_xep_0198_loses_its_session_with_its_stream_and_nothing_else() {
    let mut fixture = Fixture::new();
    let (first, second) = (
        fixture.present(1, "first", 5),
        fixture.present(2, "second", 0),
    );
    let chat = fixture.message(&bare());
    let iq = fixture.hear(&first.address(), "iq", "get");
    fixture.hear(&first.address(), "iq", "result");
    let group = fixture.hear(&first.address(), "message", "groupchat");
    fixture.drop_stream(&first);
    assert!(fixture.is_over(&first));
    assert_eq!(
        fixture.harness.waiting(second.session),
        std::slice::from_ref(&chat)
    );
    let found = fixture.harness.session(second.session);
    assert_eq!(found.carried, found.queue.end(), "it was delayed");
    let answers = [&iq, &group].map(|id| format!("{id}!service-unavailable"));
    assert_eq!(fixture.harness.waiting(BRIDGE), answers);
    fixture
        .harness
        .detach(2, second.session, second.stream, true);
    assert_eq!(fixture.offline(), [chat]);
    let ledger = fixture.ledger();
    assert_eq!((ledger.expired, ledger.discarded), (2, 1));
}

impl Fixture {
    fn enable(&mut self, client: &Client) {
        let written = self.harness.session(client.session).queue.end();
        self.harness.propose(
            2,
            &Command::Enable {
                session: id(client.session),
                stream: client.stream,
                written,
            },
        );
    }

    fn resume(&mut self, client: &Client, h: u32) -> u64 {
        let name = bare();
        self.harness.propose(
            3,
            &Command::Resume {
                session: id(client.session),
                name: &name,
                generation: 1,
                h,
            },
        )
    }
}

#[test]
fn xep_0198_counters_of_a_client_begin_where_it_enabled_them() {
    let mut fixture = Fixture::new();
    let client = fixture.present(1, "r", 0);
    fixture.message(&bare());
    fixture.enable(&client);
    assert_eq!(fixture.harness.session(1).handled(), 0);
    fixture.available(&client, 1);
    assert_eq!(fixture.harness.session(1).handled(), 1);
    let (counter_base, lost) = (fixture.message(&bare()), fixture.message(&bare()));
    fixture.drop_stream(&client);
    let late = fixture.message(&bare());
    fixture.harness.take_events();
    // The client's own presence is one of them.
    fixture.resume(&client, 5);
    let refused = [(id(1), Refusal::HandledTooHigh { h: 5, sent: 4 })];
    assert_eq!(fixture.harness.refusals(), refused);
    let stream = fixture.resume(&client, 2);
    assert!(fixture.harness.is_served(1, 3, stream));
    // Earlier stanzas are confirmed too, because the client read `<enabled/>`, which came after
    // them.
    assert_eq!(fixture.harness.waiting(1), [lost, late]);
    assert_ne!(fixture.harness.waiting(1)[0], counter_base);
}

#[test]
fn a_session_is_resumed_only_by_its_own_user_with_the_present_password() {
    let mut fixture = Fixture::new();
    let client = fixture.client(1, "r");
    fixture.enable(&client);
    fixture.drop_stream(&client);
    fixture.harness.take_events();
    let mut refuse = |name: &str, generation| {
        let command = Command::Resume {
            session: id(1),
            name,
            generation,
            h: 0,
        };
        fixture.harness.propose(2, &command);
        fixture.harness.refusals().pop().map(|(_, refusal)| refusal)
    };
    let address = bare();
    assert_eq!(refuse(&address, 2), Some(Refusal::NotAuthorized));
    assert_eq!(refuse("u@elsewhere.test", 1), Some(Refusal::NotAuthorized));
    assert_eq!(
        refuse(&format!("a.{DOMAIN}"), 1),
        Some(Refusal::ItemNotFound)
    );
    assert_eq!(
        refuse(&format!("{address}/r"), 1),
        Some(Refusal::NotAuthorized)
    );
    assert_eq!(refuse(&address, 1), None);
}

#[test]
fn xep_0198_5_a_session_that_is_not_resumed_gives_back_what_it_did_not_confirm() {
    let mut fixture = Fixture::new();
    let client = fixture.present(1, "r", 0);
    fixture.enable(&client);
    fixture.drop_stream(&client);
    let (chat, iq) = (
        fixture.message(&bare()),
        fixture.hear(&client.address(), "iq", "set"),
    );
    assert_eq!(fixture.harness.waiting(1), [chat.clone(), iq.clone()]);
    fixture.harness.expire(1, 1);
    assert!(fixture.is_over(&client));
    assert_eq!(fixture.offline(), [chat]);
    assert_eq!(
        fixture.harness.waiting(BRIDGE),
        [format!("{iq}!service-unavailable")]
    );
}

#[test]
fn a_user_who_is_removed_takes_everything_along_and_senders_learn_it() {
    let mut fixture = Fixture::new();
    let stored = fixture.message(&bare());
    let client = fixture.client(1, "r");
    let queued = fixture.message(&client.address());
    fixture
        .harness
        .propose(1, &Command::RemoveUser { name: USER });
    assert!(fixture.is_over(&client));
    let answers = [&queued, &stored].map(|id| format!("{id}!service-unavailable"));
    assert_eq!(fixture.harness.waiting(BRIDGE), answers);
    assert_eq!(fixture.harness.router.queued(), 0);
}

#[test]
fn what_is_asked_of_a_user_is_answered_to_the_own_clients_alone() {
    let mut fixture = Fixture::new();
    let client = fixture.client(1, "r");
    let ask = |payload: &str, kind: &str| {
        format!(
            "<iq from='{}' to='{}' id='q' type='{kind}'>{payload}</iq>",
            client.address(),
            bare()
        )
    };
    for (payload, kind, answered) in [
        ("<ping xmlns='urn:xmpp:ping'/>", "get", true),
        (
            "<query xmlns='http://jabber.org/protocol/disco#info'/>",
            "get",
            true,
        ),
        (
            "<session xmlns='urn:ietf:params:xml:ns:xmpp-session'/>",
            "set",
            true,
        ),
        ("<query xmlns='jabber:iq:roster'/>", "get", true),
        ("<query xmlns='jabber:iq:private'/>", "get", false),
        ("<ping xmlns='urn:xmpp:ping'/>", "set", false),
    ] {
        fixture.send(&client, &ask(payload, kind));
        let answer = fixture.harness.waiting(1).pop();
        let expected = if answered {
            "q"
        } else {
            "q!service-unavailable"
        };
        assert_eq!(answer.as_deref(), Some(expected), "{payload}");
    }
    let answer = &fixture.harness.queue(1)[0];
    assert!(answer.contains(&format!("from='{}'", bare())), "{answer}");
}

#[test]
fn client_and_bridge_talk_both_ways_and_each_error_comes_back() {
    let mut fixture = Fixture::new();
    let client = fixture.present(1, "r", 0);
    let say = |to: &str, id: &str| {
        format!(
            "<message from='{}' to='{to}' id='{id}'><body>text</body></message>",
            client.address()
        )
    };
    fixture.send(&client, &say(&format!("bot@a.{DOMAIN}"), "1"));
    assert_eq!(fixture.harness.waiting(BRIDGE), ["1"]);
    fixture.send(&client, &say("elsewhere.test", "2"));
    fixture.send(&client, &say(&format!("b.{DOMAIN}"), "3"));
    let answers = ["2!remote-server-not-found", "3!remote-server-timeout"];
    assert_eq!(fixture.harness.waiting(1), answers);
    fixture.harness.detach(1, BRIDGE, fixture.bridge, false);
    fixture.harness.expire(BRIDGE, 1);
    assert_eq!(fixture.harness.waiting(1)[2..], ["1!remote-server-timeout"]);
}

#[test]
fn clients_users_and_what_waits_for_them_survive_a_snapshot() {
    let mut fixture = Fixture::new();
    let client = fixture.present(1, "r", -3);
    fixture.enable(&client);
    fixture.message(&bare());
    fixture.message(&client.address());
    let router = &fixture.harness.router;
    let again = restored(&snapshot(router)).expect("whole");
    assert_eq!(&again, router);
    assert_eq!(again.digest(), router.digest());
    assert_eq!(again.configuration_digest(), router.configuration_digest());
}

#[test]
fn what_waits_behind_a_full_resource_goes_to_another_when_that_one_ends() {
    let limits = Limits {
        queue_stanzas: 3,
        ..Limits::default()
    };
    let mut fixture = Fixture::with_limits(limits);
    let first = fixture.client(1, "first");
    let direct = [0, 1].map(|_| fixture.message(&first.address()));
    fixture.hear(&first.address(), "iq", "get");
    let stored = fixture.message(&bare());
    fixture.available(&first, 5);
    let second = fixture.present(2, "second", 0);
    fixture.read_all(&second);
    assert_eq!(fixture.offline(), std::slice::from_ref(&stored));
    // The unavailable presence of the first client takes one of three places, and its waiting
    // messages take the others.
    fixture.drop_stream(&first);
    assert_eq!(fixture.harness.waiting(second.session), direct);
    assert_eq!(fixture.offline(), std::slice::from_ref(&stored));
    fixture.read_all(&second);
    assert_eq!(fixture.harness.waiting(second.session), [stored]);
}
