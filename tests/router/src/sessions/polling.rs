//! Sessions of clients that poll by HTTP: what the log records of their requests and responses.

use super::*;
use xmpp_core::router::{OnConflict, Poll};

/// A client at node 2 whose request 10 is recorded, and for which five messages wait. Returns its
/// stream.
fn polling(cluster: &mut Harness) -> u64 {
    cluster.raise();
    let (name, session) = ("u", id(1));
    cluster.propose(
        1,
        &Command::PutUser {
            name,
            expected: 0,
            sealed: b"",
            max_users: 1,
        },
    );
    let bind = Command::BindResource {
        session,
        username: name,
        generation: 1,
        resource: "r",
        on_conflict: OnConflict::Replace,
        max: 1,
    };
    let stream = cluster.propose(2, &bind);
    cluster.propose(
        2,
        &Command::Enable {
            session,
            stream,
            written: 0,
        },
    );
    poll(cluster, 2, stream, request(10));
    let bridge = cluster.bind(1, 2, "b", true);
    let message = format!("<message from='b.{DOMAIN}' to='u@{DOMAIN}/r'/>");
    cluster.send(1, 2, bridge, &[message.as_str(); 5]);
    stream
}

fn poll(cluster: &mut Harness, node: u64, stream: u64, step: Poll) {
    let session = id(1);
    cluster.propose(
        node,
        &Command::Poll {
            session,
            stream,
            step,
        },
    );
}

fn request(rid: u64) -> Poll {
    Poll::Request { rid, wait: 60 }
}

fn response(rid: u64, end: u64) -> Poll {
    Poll::Response { rid, end }
}

#[test]
fn a_response_keeps_its_stanzas_until_the_second_request_after_it() {
    let mut cluster = Harness::new();
    let stream = polling(&mut cluster);
    for (step, to_10, to_11, confirmed) in [
        (response(11, 2), None, None, 0),
        (response(10, 6), None, None, 0),
        (response(10, 0), None, None, 0),
        (response(10, 2), Some(0..2), None, 0),
        (response(10, 3), Some(0..2), None, 0),
        (request(11), Some(0..2), None, 0),
        (response(11, 2), Some(0..2), None, 0),
        (response(11, 4), Some(0..2), Some(2..4), 0),
        (request(9), Some(0..2), Some(2..4), 0),
        (request(12), None, Some(2..4), 2),
        (request(u64::MAX), None, None, 4),
    ] {
        poll(&mut cluster, 2, stream, step);
        let session = cluster.session(1);
        let found = (
            session.response_to(10),
            session.response_to(11),
            session.queue.confirmed(),
        );
        assert_eq!(found, (to_10, to_11, confirmed), "after {step:?}");
    }
    let ends = [1, usize::MAX].map(|bytes| cluster.session(1).next_response(bytes));
    assert_eq!(ends, [Some(5); 2]);
}

#[test]
fn a_response_ends_with_the_stanza_that_fills_it() {
    let mut cluster = Harness::new();
    let stream = polling(&mut cluster);
    let ends = [1, 400, usize::MAX].map(|bytes| cluster.session(1).next_response(bytes));
    assert_eq!(ends, [Some(1), Some(2), Some(5)]);
    poll(&mut cluster, 2, stream, response(10, 5));
    assert_eq!(cluster.session(1).next_response(1), None);
}

#[test]
fn another_node_finds_the_responses_and_how_much_of_a_request_was_accepted() {
    let mut cluster = Harness::new();
    let old = polling(&mut cluster);
    let sent = format!("<message from='u@{DOMAIN}/r' to='b.{DOMAIN}'/>");
    for (rid, end) in [(11, 1), (12, 3)] {
        poll(&mut cluster, 2, old, response(rid - 1, end));
        cluster.send(2, 1, old, &[&sent]);
        poll(&mut cluster, 2, old, request(rid));
    }
    cluster.send(2, 1, old, &[&sent, &sent]);
    cluster.router = restored(&snapshot(&cluster.router)).expect("readable");
    let (generation, h) = cluster.router.polling_resumption(id(1)).expect("it polls");
    let name = format!("u@{DOMAIN}");
    let new = cluster.propose(
        3,
        &Command::Resume {
            session: id(1),
            name: &name,
            generation,
            h,
        },
    );
    assert!(cluster.is_served(1, 3, new));
    poll(&mut cluster, 2, old, response(12, 5));
    poll(&mut cluster, 2, old, request(13));
    let session = cluster.session(1);
    let progress = session.polling.as_ref().expect("it polls");
    assert_eq!(
        (progress.rid, session.accepted - progress.accepted),
        (12, 2)
    );
    assert_eq!(
        (session.response_to(11), session.response_to(12)),
        (Some(1..3), None)
    );
    assert_eq!(cluster.router.polling_resumption(id(2)), None, "a bridge");
}
