//! Routes to other servers. The tests of each subject are in the files of this folder.

mod bounces;
mod eviction;
mod links;
mod policy;
mod senders;
mod shares;
mod state;

use super::remote::REMOTE;
use super::rooms::{Fixture, ROOMS, full, session};
use super::*;
use xmpp_core::modules::federation::{self, Access, Change, Mode};

const BOB: &str = "bob@remote.test";
const PING: &str = "<ping xmlns='urn:xmpp:ping'/>";
const NONE: [&str; 0] = [];

/// A cluster that federates with all, and whose clock stands still.
fn open() -> Fixture {
    open_with(Limits::default())
}

fn open_with(limits: Limits) -> Fixture {
    let mut fixture = Fixture::with_limits(limits);
    fixture.harness.federate();
    fixture.harness.wait(0);
    fixture
}

/// The route from [`DOMAIN`] to [`REMOTE`].
fn route_id() -> SessionId {
    SessionId::of_route(DOMAIN, REMOTE)
}

fn route(fixture: &Fixture) -> (&Session, &Route) {
    let session = fixture.harness.route(DOMAIN, REMOTE).expect("a route");
    (session, session.route().expect("a route"))
}

fn chat(from: &str, to: &str, id: &str) -> String {
    format!("<message from='{from}' to='{to}' id='{id}' type='chat'><body>{id}</body></message>")
}

/// Ann writes to an address.
fn write(fixture: &mut Fixture, to: &str, id: &str) {
    fixture.send("ann", &chat(&full("ann"), to, id));
}

/// A user sends many stanzas in one command.
fn send_all(fixture: &mut Fixture, user: &str, texts: impl Iterator<Item = String>) {
    let texts: Vec<String> = texts.collect();
    let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
    let stream = fixture.streams[session(user) as usize - 1];
    fixture.harness.send(2, session(user), stream, &texts);
}

/// The ids of the stanzas that wait for a remote domain.
fn queued(fixture: &Fixture, remote: &str) -> Vec<String> {
    let sessions = fixture.harness.route(DOMAIN, remote).into_iter();
    let items = sessions.flat_map(|it| it.queue.after(0));
    items.map(short).collect()
}

/// What Ann has got since the last call.
fn returned(fixture: &mut Fixture) -> Vec<String> {
    let found = fixture.harness.waiting(session("ann"));
    fixture.heard("ann");
    found
}

/// The text of the last stanza for a user.
fn last_text(fixture: &Fixture, user: &str) -> String {
    fixture
        .harness
        .queue(session(user))
        .pop()
        .unwrap_or_default()
}

#[test]
fn a_stanza_for_another_server_opens_a_route_and_asks_for_a_link_once() {
    let mut fixture = open();
    fixture.harness.take_events();
    write(&mut fixture, BOB, "1");
    write(&mut fixture, "cat@remote.test/phone", "2");
    assert_eq!(queued(&fixture, REMOTE), ["1", "2"]);
    assert_eq!(route(&fixture).0.kind(), SessionKind::Route);
    assert_eq!(route(&fixture).0.wants_link(), Some(0));
    let events = fixture.harness.take_events().into_iter();
    assert_eq!(events.filter(|it| *it == ApplyEvent::RouteWaits).count(), 1);
}

#[test]
fn a_remote_stanza_is_delivered_and_dials_only_if_it_is_answered() {
    let mut fixture = open();
    fixture.harness.receive(&[&chat(BOB, &full("ann"), "1")]);
    assert_eq!(returned(&mut fixture), ["1"]);
    assert_eq!(route(&fixture).0.wants_link(), None);
    let nobody = format!("nobody@{DOMAIN}");
    fixture.harness.receive(&[&chat(BOB, &nobody, "2")]);
    assert_eq!(queued(&fixture, REMOTE), ["2!service-unavailable"]);
}

#[test]
fn a_stanza_that_does_not_belong_to_its_pair_is_discarded() {
    let mut fixture = open();
    let texts = [
        chat("eve@other.test", &full("ann"), "forged"),
        chat(&full("bob"), &full("ann"), "local"),
        chat(BOB, "eve@other.test", "relayed"),
        chat(BOB, "a.example.test", "bridge"),
        chat(BOB, &full("ann"), "right"),
    ];
    let texts = texts.each_ref().map(String::as_str);
    fixture.harness.receive_on(1, (DOMAIN, REMOTE), &texts);
    assert_eq!(returned(&mut fixture), ["right"]);
    let totals = federation::totals(&fixture.harness.router);
    assert_eq!((totals.received, totals.refused), (1, 4));
    assert_eq!(fixture.harness.router.route_count(), 1);
    assert_eq!(queued(&fixture, REMOTE), NONE);
}

#[test]
fn a_module_cannot_put_a_stanza_on_the_link_of_another_pair() {
    let mut fixture = open();
    let open_rooms = Change::Service(ROOMS.to_owned(), true);
    fixture.harness.change_federation(vec![open_rooms]);
    fixture.harness.receive(&[&chat(BOB, &full("ann"), "1")]);
    let mut context = testing::EntryContext::new(1000, 0);
    let mut send = |from: &str, to: &str| {
        let attributes = [("from", from), ("to", to)];
        let stanza = xmpp_core::stanza::RoutedStanza::made(Kind::Message, &attributes, "");
        context.send(&mut fixture.harness.router, route_id(), stanza)
    };
    assert!(send(ROOMS, BOB));
    assert!(!send("a.example.test", BOB), "the bridge does not federate");
    assert!(!send(DOMAIN, "eve@other.test"));
    assert_eq!(fixture.harness.routed(ROOMS, REMOTE).len(), 1);
    assert_eq!(queued(&fixture, REMOTE), NONE);
    check(&fixture.harness.router);
}

#[test]
fn an_error_reaches_another_client_if_the_sender_is_gone() {
    let mut fixture = open();
    write(&mut fixture, BOB, "1");
    fixture
        .harness
        .propose(2, &rooms::client("ann", 50, "phone"));
    let stream = fixture.streams[0];
    fixture.harness.detach(2, session("ann"), stream, true);
    fixture.harness.give_up(DOMAIN, REMOTE);
    assert_eq!(fixture.harness.waiting(50), ["1!remote-server-not-found"]);
    assert!(fixture.harness.queue(50)[0].contains("to='ann@example.test/phone'"));
}
