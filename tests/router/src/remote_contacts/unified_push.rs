//! UnifiedPush at a domain that federates only for push.

use super::*;
use xmpp_core::modules::abuse;
use xmpp_core::modules::federation::Mode;

const UP: &str = "xmlns='http://gultsch.de/xmpp/drafts/unified-push'";
/// Each entry takes a second, from 1970 on.
const ACCEPTED: &str = "expiration='1970-01-08T00:00:00Z'";

fn restricted() -> Fixture {
    let mut fixture = federated();
    let change = Change::Mode(DOMAIN.to_owned(), Mode::Push);
    fixture.harness.change_federation(vec![change]);
    fixture
}

fn register(fixture: &mut Fixture, answer: &str) {
    let id = fixture.ask("ann", "set", REMOTE, &format!("<register {UP}/>"));
    assert_eq!(routed(fixture).len(), 1);
    let rest = format!("type='{answer}' id='{id}'><registered {UP} {ACCEPTED}/>");
    receive(fixture, "iq", REMOTE, &full("ann"), &rest);
    fixture.heard("ann");
}

fn registered() -> Fixture {
    let mut fixture = restricted();
    register(&mut fixture, "result");
    fixture
}

/// Whether a push of so many bytes reaches a user.
fn arrives(fixture: &mut Fixture, from: &str, user: &str, bytes: usize) -> bool {
    let rest = format!("type='set' id='p'><push {UP}>{}</push>", "A".repeat(bytes));
    receive(fixture, "iq", from, &full(user), &rest);
    !got(fixture, user).is_empty()
}

#[test]
fn only_the_pushes_of_a_provider_to_its_user_and_their_answers_pass() {
    let mut fixture = registered();
    assert!(arrives(&mut fixture, REMOTE, "ann", 5464));
    fixture.say("ann", "iq", &format!("to='{REMOTE}' type='result' id='p'>"));
    assert_eq!(
        brief(&routed(&mut fixture)),
        [format!("result {}>{REMOTE}", full("ann"))]
    );

    for (from, user) in [(REMOTE, "bob"), (FAR, "ann"), ("other.test", "ann")] {
        assert!(!arrives(&mut fixture, from, user, 4), "{from} {user}");
    }
    for (kind, rest) in [
        ("message", BODY),
        ("iq", "type='get' id='v'><query xmlns='jabber:iq:version'/>"),
    ] {
        receive(&mut fixture, kind, REMOTE, &full("ann"), rest);
        assert_eq!(got(&mut fixture, "ann").len(), 0, "{kind}");
    }
}

#[test]
fn a_refused_or_unsolicited_registration_admits_nothing() {
    let mut fixture = restricted();
    register(&mut fixture, "error");
    for user in ["ann", "bob"] {
        let rest = format!("type='result' id='other'><registered {UP} {ACCEPTED}/>");
        receive(&mut fixture, "iq", REMOTE, &full(user), &rest);
        fixture.heard(user);
        assert!(!arrives(&mut fixture, REMOTE, user, 4), "{user}");
    }
}

#[test]
fn a_provider_is_told_of_the_limits() {
    let mut fixture = registered();
    fixture.harness.stopped = Some(fixture.harness.index * 1000);
    assert!(!arrives(&mut fixture, REMOTE, "ann", 9000));
    let arrived = (0..61).filter(|_| arrives(&mut fixture, REMOTE, "ann", 4));
    assert_eq!(arrived.count(), 60);

    let error = |condition| format!("{condition} {}>{REMOTE}", full("ann"));
    assert_eq!(
        brief(&routed(&mut fixture)),
        ["not-acceptable", "resource-constraint"].map(error)
    );
}

#[test]
fn a_registration_outlasts_its_route_and_then_expires() {
    let mut fixture = registered();
    for (days, is_valid) in [(3, true), (5, false)] {
        fixture.harness.index += days * 86_400;
        fixture.harness.propose(1, &Command::Tick);
        assert!(fixture.harness.route(DOMAIN, REMOTE).is_none());
        assert_eq!(arrives(&mut fixture, REMOTE, "ann", 4), is_valid);
    }
}

#[test]
fn a_block_or_a_lock_out_ends_a_registration() {
    let mut fixture = registered();
    for is_blocked in [true, false] {
        let change = Change::Block(REMOTE.to_owned(), is_blocked);
        fixture.harness.change_federation(vec![change]);
        assert!(!arrives(&mut fixture, REMOTE, "ann", 4));
    }

    let mut fixture = registered();
    let lock_out = abuse::Command::LockOut(accounts::jid("ann"), Some(vec![1]));
    fixture.harness.propose(1, &lock_out.into());
    let rest = format!("type='set' id='p'><push {UP}/>");
    receive(&mut fixture, "iq", REMOTE, &full("ann"), &rest);
    assert_eq!(
        routed(&mut fixture).len(),
        0,
        "an admitted push would get an error"
    );
}
