//! Budgets for the work of one message or presence. They are counts, so they hold on every machine.

mod joining;

use allocation_counter::measure;
use xmpp_core::modules::{archive, store};
use xmpp_core::router::testing::take_lookups;

use super::rooms::{Fixture, ROOM, USERS, X, full, session};
use super::*;

/// Containers that grow now and then are averaged over this many messages.
const MESSAGES: u64 = 64;

/// The work for one message.
#[derive(Debug, Default)]
struct Cost {
    /// Allocations on the sender's node, from the stream's bytes to the command.
    reading: u64,
    /// Allocations on each member, to apply the message and its acknowledgements.
    applying: u64,
    /// Records for each store.
    records: u64,
    /// Look-ups of sessions and of users, to apply the message.
    lookups: (u64, u64),
}

#[test]
fn a_direct_message_stays_within_its_budget() {
    let budget = Cost {
        reading: 8,
        applying: 1,
        records: 0,
        lookups: (3, 1),
    };
    cost_of(Fixture::new(), &full("bob"), "chat").assert_within(&budget);
}

#[test]
fn an_archived_message_stays_within_its_budget() {
    let budget = Cost {
        reading: 8,
        applying: 7,
        records: 2,
        lookups: (3, 4),
    };
    cost_of(with_archives(Fixture::new()), &full("bob"), "chat").assert_within(&budget);
}

#[test]
fn a_room_message_stays_within_its_budget() {
    let budget = Cost {
        reading: 8,
        applying: 25,
        records: 1,
        lookups: (7, 5),
    };
    let room = with_archives(Fixture::with_room(&USERS));
    cost_of(room, ROOM, "groupchat").assert_within(&budget);
}

#[test]
fn both_archives_share_the_text_of_a_message() {
    let Fixture {
        mut harness,
        streams,
        ..
    } = with_archives(Fixture::new());
    let (from, to) = (full("ann"), full("bob"));
    for body in ["a", "b"] {
        let message = format!("<message from='{from}' to='{to}'><body>{body}</body></message>");
        harness.send(2, session("ann"), streams[0], &[&message]);
    }

    let records = store::journal(&harness.router).after(0);
    let texts = records.filter_map(|it| match &it.change {
        store::Change::Put(_, row) => Some(row.data.0.as_ptr()),
        _ => None,
    });
    let texts: Vec<_> = texts.collect();
    assert_eq!(texts, [texts[0], texts[0], texts[2], texts[2]]);
    assert_ne!(texts[0], texts[2]);
}

#[test]
fn a_sender_is_told_only_of_acceptance_unless_it_gets_a_reply() {
    let mut fixture = Fixture::new();
    let ann = id(session("ann"));

    for (to, has_reply) in [("bob", false), ("ann", true), ("nobody", true)] {
        let (from, to) = (full("ann"), full(to));
        let message = format!("<message from='{from}' to='{to}'><body>a</body></message>");
        let harness = &mut fixture.harness;
        harness.take_events();
        harness.send(2, session("ann"), fixture.streams[0], &[&message]);

        let events = harness.take_events();
        assert!(events.contains(&ApplyEvent::Accepted(ann)));
        assert_eq!(events.contains(&ApplyEvent::Session(ann)), has_reply);
    }
}

impl Cost {
    fn assert_within(&self, budget: &Self) {
        println!("{self:?}");
        assert!(
            self.reading <= budget.reading
                && self.applying <= budget.applying
                && self.lookups.0 <= budget.lookups.0
                && self.lookups.1 <= budget.lookups.1
                && self.records == budget.records,
            "a message takes {self:?}, and its budget is {budget:?}"
        );
    }
}

fn with_archives(mut fixture: Fixture) -> Fixture {
    let settings = archive::Settings {
        is_on: true,
        days: None,
        daily_bytes: None,
    };
    let harness = &mut fixture.harness;
    harness.start_store();
    harness.propose(1, &archive::Command::Set(settings).into());
    fixture
}

/// The average cost of Ann's messages to an address.
fn cost_of(mut fixture: Fixture, to: &str, kind: &str) -> Cost {
    let message = format!("<message to='{to}' type='{kind}' id='m'><body>Lunch?</body></message>");
    let header =
        "<stream:stream xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams'>";
    let mut framer = Framer::new(xmpp_core::framer::Limits::default());
    framer.buffer().extend_from_slice(header.as_bytes());
    framer.next_frame().expect("a header");

    // The first message also creates archives and queues.
    send(&mut fixture, &mut framer, &message, &mut Cost::default());
    let mut total = Cost::default();
    for _ in 0..MESSAGES {
        send(&mut fixture, &mut framer, &message, &mut total);
    }
    check(&fixture.harness.router);

    Cost {
        reading: total.reading / MESSAGES,
        applying: total.applying / MESSAGES,
        records: total.records / MESSAGES,
        lookups: (total.lookups.0 / MESSAGES, total.lookups.1 / MESSAGES),
    }
}

/// Sends a message as Ann, lets its recipients confirm it, and adds the work to `total`.
fn send(fixture: &mut Fixture, framer: &mut Framer, message: &str, total: &mut Cost) {
    let (harness, streams) = (&mut fixture.harness, &fixture.streams);
    let sender = harness.session(session("ann")).name.clone();

    let mut command = <[Bytes; 2]>::default();
    let reading = measure(|| {
        framer.buffer().extend_from_slice(message.as_bytes());
        let Ok(Some(Frame::Element(element))) = framer.next_frame() else {
            panic!("no element: {message}");
        };
        framer.release();

        let parsed = Stanza::parse(&element, None, ns::CLIENT, DOMAIN);
        let mut stanza = parsed.expect("valid").expect("a stanza");
        stanza.from = Some(sender);
        let domain = stanza.to.as_ref().map_or(DOMAIN, Jid::domain);
        let mut packer = StanzaPacker::default();
        packer.push(&stanza, domain, stanza.reject());
        command = packer.finish(id(session("ann")), streams[0]).into();
    });
    total.reading += reading.count_total;

    apply_counting_lookups(harness, &command, total);
    assert_eq!(harness.waiting(session("bob")), ["m"]);

    for (user, stream) in USERS.into_iter().zip(streams) {
        let acknowledge = Command::Acknowledge {
            session: id(session(user)),
            stream: *stream,
            upto: harness.session(session(user)).queue.end(),
        };
        apply(harness, &[acknowledge.encode()], total);
    }
}

fn apply_counting_lookups(harness: &mut Harness, command: &[Bytes], total: &mut Cost) {
    let _ = take_lookups();
    apply(harness, command, total);
    let (sessions, users) = take_lookups();
    total.lookups = (total.lookups.0 + sessions, total.lookups.1 + users);
}

/// Applies a command of the clients' node without the checks of the harness, which allocate.
fn apply(harness: &mut Harness, command: &[Bytes], total: &mut Cost) {
    let request = harness.next_request(2);
    harness.requests.insert(harness.at(2), request);
    harness.index += 1;
    let mut batch = BatchBuilder::new(harness.index * 1000, 64);
    batch.chunk(harness.header(2, request, 1), command);

    // A node shares these among many messages. The first clone of a batch allocates its counter.
    let batch = batch.finish().slice(..);
    let mut events = Vec::with_capacity(64);

    let before = store::journal(&harness.router).last();
    let applying = measure(|| {
        let applied = harness.router.apply(harness.index, &batch, &mut events);
        applied.expect("readable");
    });
    total.applying += applying.count_total;
    total.records += store::journal(&harness.router).last() - before;
}
