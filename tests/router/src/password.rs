//! Users change their passwords.

use super::rooms::{Fixture, client, full, session};
use super::*;
use xmpp_core::modules::password;

fn request(content: &str) -> String {
    format!("<query xmlns='{}'>{content}</query>", ns::REGISTER)
}

fn switched_on() -> Fixture {
    let mut fixture = Fixture::new();
    assert_eq!(
        fixture.answer("ann", "get", DOMAIN, &request("")),
        "service-unavailable"
    );
    fixture
        .harness
        .propose(1, &password::Command::Enable(true).into());
    fixture
}

/// An administrator gives a user a password.
pub(super) fn replace(fixture: &mut Fixture, name: &str) {
    let expected = fixture
        .harness
        .router
        .user(name)
        .expect("there")
        .generation();
    fixture.harness.propose(
        1,
        &Command::PutUser {
            name,
            expected,
            sealed: b"replaced",
            max_users: 99,
        },
    );
}

fn set(fixture: &mut Fixture, ticket: &str) -> Vec<u8> {
    let command = password::Command::Set {
        session: id(session("ann")),
        ticket: ticket.to_owned(),
        sealed: b"new".to_vec(),
    };
    fixture.harness.propose(2, &command.into());
    fixture
        .harness
        .router
        .user("ann")
        .expect("there")
        .credentials
        .sealed
        .clone()
}

#[test]
fn no_form_of_the_request_takes_the_password_into_the_log() {
    let client = Jid::parse(&full("ann")).expect("a JID");
    let form = "<x xmlns='jabber:x:data'><field var='password'><value>s&amp;cret</value></field><field var='old_password'><value>cret</value></field></x>";
    for (to, payload, is_taken) in [
        (
            "to='example.test'",
            request("<username>Ann</username><password>s&amp;cret</password>"),
            true,
        ),
        ("", request(form), true),
        (
            "to='ann@example.test' xmlns:r='jabber:iq:register'",
            "<r:query><r:password>s&amp;cret</r:password></r:query>".to_owned(),
            true,
        ),
        (
            "to='a.example.test'",
            request("<password>s&amp;cret</password>"),
            false,
        ),
    ] {
        let mut stanza = stanza(&format!(
            "<iq from='{client}' {to} type='set' id='1'>{payload}</iq>"
        ));
        let taken = stanza.take_password(&client, || "ticket".to_owned());
        assert_eq!(
            taken.as_ref().map(|(_, it)| it.expose()),
            is_taken.then_some("s&cret"),
            "{payload}"
        );
        assert_eq!(
            String::from_utf8_lossy(stanza.content()).contains("cret"),
            !is_taken,
            "{payload}"
        );
    }
}

#[test]
fn the_keys_of_the_ticket_replace_the_old_ones_and_end_the_other_sessions() {
    let mut fixture = switched_on();
    fixture.harness.propose(2, &client("ann", 11, "s"));
    let asked = fixture.ask(
        "ann",
        "set",
        DOMAIN,
        &request("<username>ann</username><password>1</password>"),
    );
    fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");
    assert_eq!(set(&mut fixture, "2"), b"sealed");
    assert_eq!(set(&mut fixture, "1"), b"new");
    assert_eq!(fixture.harness.waiting(session("ann")), [asked]);
    let ann = fixture.harness.router.user("ann").expect("there");
    assert_eq!((ann.generation(), ann.sessions.len()), (2, 1));
}

#[test]
fn a_request_whose_node_has_failed_gets_an_error_and_changes_nothing() {
    let mut fixture = switched_on();
    fixture.ask("ann", "set", DOMAIN, &request("<password>1</password>"));
    fixture.harness.index = fixture.harness.router.deadline().expect("a deadline") / 1000;
    fixture.harness.propose(1, &Command::Tick);
    assert_eq!(fixture.heard("ann"), ["room!resource-constraint"]);
    assert_eq!(set(&mut fixture, "1"), b"sealed");
}

#[test]
fn nobody_registers_or_removes_an_account() {
    let mut fixture = switched_on();
    for (content, condition) in [
        (
            "<username>bob</username><password>1</password>",
            "not-allowed",
        ),
        ("<remove/>", "not-allowed"),
        ("<username>ann</username>", "bad-request"),
    ] {
        assert_eq!(
            fixture.answer("ann", "set", DOMAIN, &request(content)),
            condition
        );
    }
    assert!(
        fixture
            .answer("ann", "get", DOMAIN, &request(""))
            .contains("<registered/><username>ann</username>")
    );
}

#[test]
fn a_session_of_a_former_password_cannot_change_the_new_one_until_it_proves_that() {
    // From the next level on, such a session ends.
    let mut fixture = switched_on().at_level(Level(9));
    let change = request("<password>1</password>");
    fixture.ask("ann", "set", DOMAIN, &change);
    replace(&mut fixture, "ann");
    assert_eq!(set(&mut fixture, "1"), b"replaced");
    assert_eq!(fixture.heard("ann"), ["room!not-authorized"]);
    assert_eq!(
        fixture.answer("ann", "set", DOMAIN, &change),
        "not-authorized"
    );

    let ann = fixture.harness.session(session("ann"));
    let (node, h) = (ann.attached.expect("a stream").node, ann.queue.end() as u32);
    let resume = Command::Resume {
        session: id(session("ann")),
        name: "ann@example.test",
        generation: 2,
        h,
    };
    fixture.streams[0] = fixture.harness.propose(node, &resume);
    for _ in 0..2 {
        fixture.ask("ann", "set", DOMAIN, &change);
        assert_eq!(set(&mut fixture, "1"), b"new");
    }
    assert_eq!(
        fixture
            .harness
            .router
            .user("ann")
            .expect("there")
            .generation(),
        4
    );
}

#[test]
fn a_password_from_an_administrator_ends_the_sessions_of_that_user() {
    let mut fixture = Fixture::new();
    replace(&mut fixture, "ann");

    let router = &fixture.harness.router;
    let lasts = ["ann", "bob"].map(|it| router.session(id(session(it))).is_some());
    assert_eq!(lasts, [false, true]);
}

#[test]
fn a_refused_removal_names_the_administrator() {
    let mut fixture = switched_on();
    fixture.ask("ann", "set", DOMAIN, &request("<remove/>"));
    let answer = fixture.harness.queue(session("ann")).concat();
    assert!(
        answer.contains("Only an administrator can remove"),
        "{answer}"
    );
}
