//! Routes to other servers. The tests of each subject are in the files of this folder.

mod bounces;
mod eviction;
mod links;
mod policy;
mod senders;
mod shares;
mod state;

use super::remote::REMOTE;
use super::rooms::{Place, ROOMS, full, session};
use super::*;
use xmpp_core::modules::federation::{self, Access, Change, Mode};

const BOB: &str = "bob@remote.test";
const PING: &str = "<ping xmlns='urn:xmpp:ping'/>";
const NONE: [&str; 0] = [];

/// A cluster that federates with all, and whose clock stands still.
fn open() -> Place {
    open_with(Limits::default())
}

fn open_with(limits: Limits) -> Place {
    let mut place = Place::with_limits(limits);
    place.harness.federate();
    place.harness.wait(0);
    place
}

/// The route from [`DOMAIN`] to [`REMOTE`].
fn route_id() -> SessionId {
    SessionId::of_route(DOMAIN, REMOTE)
}

fn route(place: &Place) -> (&Session, &Route) {
    let session = place.harness.route(DOMAIN, REMOTE).expect("a route");
    (session, session.route().expect("a route"))
}

fn chat(from: &str, to: &str, id: &str) -> String {
    format!("<message from='{from}' to='{to}' id='{id}' type='chat'><body>{id}</body></message>")
}

/// Ann writes to an address.
fn write(place: &mut Place, to: &str, id: &str) {
    place.send("ann", &chat(&full("ann"), to, id));
}

/// A user sends many stanzas in one command.
fn send_all(place: &mut Place, user: &str, texts: impl Iterator<Item = String>) {
    let texts: Vec<String> = texts.collect();
    let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
    let stream = place.streams[session(user) as usize - 1];
    place.harness.send(2, session(user), stream, &texts);
}

/// The ids of the stanzas that wait for a remote domain.
fn queued(place: &Place, remote: &str) -> Vec<String> {
    let sessions = place.harness.route(DOMAIN, remote).into_iter();
    let items = sessions.flat_map(|it| it.queue.after(0));
    items.map(short).collect()
}

/// What Ann has got since the last call.
fn returned(place: &mut Place) -> Vec<String> {
    let found = place.harness.waiting(session("ann"));
    place.heard("ann");
    found
}

/// The text of the last stanza for a user.
fn last_text(place: &Place, user: &str) -> String {
    place.harness.queue(session(user)).pop().unwrap_or_default()
}

#[test]
fn a_stanza_for_another_server_opens_a_route_and_asks_for_a_link_once() {
    let mut place = open();
    place.harness.take_events();
    write(&mut place, BOB, "1");
    write(&mut place, "cat@remote.test/phone", "2");
    assert_eq!(queued(&place, REMOTE), ["1", "2"]);
    assert_eq!(route(&place).0.kind(), SessionKind::Route);
    assert_eq!(route(&place).0.wants_link(), Some(0));
    let events = place.harness.take_events().into_iter();
    assert_eq!(events.filter(|it| *it == ApplyEvent::RouteWaits).count(), 1);
}

#[test]
fn a_remote_stanza_is_delivered_and_dials_only_if_it_is_answered() {
    let mut place = open();
    place.harness.receive(&[&chat(BOB, &full("ann"), "1")]);
    assert_eq!(returned(&mut place), ["1"]);
    assert_eq!(route(&place).0.wants_link(), None);
    let nobody = format!("nobody@{DOMAIN}");
    place.harness.receive(&[&chat(BOB, &nobody, "2")]);
    assert_eq!(queued(&place, REMOTE), ["2!service-unavailable"]);
}

#[test]
fn a_stanza_that_does_not_belong_to_its_pair_is_discarded() {
    let mut place = open();
    let texts = [
        chat("eve@other.test", &full("ann"), "forged"),
        chat(&full("bob"), &full("ann"), "local"),
        chat(BOB, "eve@other.test", "relayed"),
        chat(BOB, "a.example.test", "bridge"),
        chat(BOB, &full("ann"), "right"),
    ];
    let texts = texts.each_ref().map(String::as_str);
    place.harness.receive_on(1, (DOMAIN, REMOTE), &texts);
    assert_eq!(returned(&mut place), ["right"]);
    let totals = federation::totals(&place.harness.router);
    assert_eq!((totals.received, totals.refused), (1, 4));
    assert_eq!(place.harness.router.route_count(), 1);
    assert_eq!(queued(&place, REMOTE), NONE);
}

#[test]
fn a_module_cannot_put_a_stanza_on_the_link_of_another_pair() {
    let mut place = open();
    let open_rooms = Change::Service(ROOMS.to_owned(), true);
    place.harness.change_federation(vec![open_rooms]);
    place.harness.receive(&[&chat(BOB, &full("ann"), "1")]);
    let mut context = testing::EntryContext::new(1000, 0);
    let mut send = |from: &str, to: &str| {
        let attributes = [("from", from), ("to", to)];
        let stanza = xmpp_core::stanza::RoutedStanza::made(Kind::Message, &attributes, "");
        context.send(&mut place.harness.router, route_id(), stanza)
    };
    assert!(send(ROOMS, BOB));
    assert!(!send("a.example.test", BOB), "the bridge does not federate");
    assert!(!send(DOMAIN, "eve@other.test"));
    assert_eq!(place.harness.routed(ROOMS, REMOTE).len(), 1);
    assert_eq!(queued(&place, REMOTE), NONE);
    check(&place.harness.router);
}

#[test]
fn an_error_reaches_another_client_if_the_sender_is_gone() {
    let mut place = open();
    write(&mut place, BOB, "1");
    place.harness.propose(2, &rooms::client("ann", 50, "phone"));
    let stream = place.streams[0];
    place.harness.detach(2, session("ann"), stream, true);
    place.harness.give_up(DOMAIN, REMOTE);
    assert_eq!(place.harness.waiting(50), ["1!remote-server-not-found"]);
    assert!(place.harness.queue(50)[0].contains("to='ann@example.test/phone'"));
}
