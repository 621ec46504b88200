//! Subscriptions and presence (RFC 6121, 3 and 4).

use super::*;
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::transfer;

const SUBSCRIBE: &str = "type='subscribe'>";
const PROBE: &str = "type='probe'>";

fn out(kind: &str) -> String {
    format!("{kind} {ANN}>{FAR}")
}

#[test]
fn rfc_6121_3_1_subscriptions_use_bare_jids_and_bring_presence() {
    let mut fixture = federated();
    fixture.say("ann", "presence", &format!("to='{FAR_PHONE}' {SUBSCRIBE}"));
    assert_eq!(brief(&routed(&mut fixture)), [out("subscribe")]);
    receive(&mut fixture, "presence", FAR, ANN, "type='subscribed'>");
    receive(&mut fixture, "presence", FAR_PHONE, ANN, ">");
    receive(&mut fixture, "presence", FAR_PHONE, &full("ann"), SUBSCRIBE);
    let expected = [
        format!("subscribed {FAR}>{ANN}"),
        format!("available {FAR_PHONE}>{ANN}"),
        format!("subscribe {FAR}>{ANN}"),
    ];
    assert_eq!(brief(&got(&mut fixture, "ann")), expected);
    assert_eq!(
        (subscription(&fixture, FAR), routed(&mut fixture).len()),
        ("to", 0)
    );

    fixture.say("ann", "presence", &format!("to='{FAR}' type='subscribed'>"));
    let shown = format!("available {ANN}/r>{FAR}");
    assert_eq!(
        brief(&routed(&mut fixture)),
        [out("subscribed"), shown.clone()]
    );
    fixture.say("ann", "presence", "type='unavailable'>");
    assert_eq!(brief(&routed(&mut fixture)), [format!("un{shown}")]);
    fixture.say("ann", "presence", ">");
    let probe = format!("probe {ANN}/r>{FAR}");
    assert_eq!(brief(&routed(&mut fixture)), [shown, probe]);
}

#[test]
fn rfc_6121_4_3_2_only_a_subscriber_learns_presence_and_last_activity() {
    let mut fixture = federated();
    let last = "type='get' id='q'><query xmlns='jabber:iq:last'/>";
    for to in [ANN, "nobody@example.test"] {
        assert_eq!(
            answers(&mut fixture, "presence", FAR, to, PROBE),
            "unsubscribed"
        );
        assert_eq!(
            answers(&mut fixture, "iq", FAR_PHONE, to, last),
            "forbidden"
        );
    }
    befriend(&mut fixture);
    assert_eq!(
        answers(&mut fixture, "presence", FAR, ANN, PROBE),
        "available"
    );
    assert_eq!(answers(&mut fixture, "iq", FAR_PHONE, ANN, last), "result");
    // A disabled user keeps its subscriptions.
    let user = Jid::parse(ANN).expect("a JID");
    let disable = accounts::Command::Disable(user, DisabledBy::Administrator);
    fixture.harness.propose(1, &disable.into());
    assert_eq!(
        brief(&routed(&mut fixture)),
        [format!("unavailable {ANN}/r>{FAR}")]
    );
    assert_eq!(
        answers(&mut fixture, "presence", FAR, ANN, PROBE),
        "unavailable"
    );
}

#[test]
fn subscriptions_recover_after_the_other_server_has_lost_them() {
    let mut fixture = federated();
    befriend(&mut fixture);
    let again = answers(&mut fixture, "presence", FAR, ANN, SUBSCRIBE);
    assert_eq!(again, "subscribed available");
    assert_eq!(got(&mut fixture, "ann"), [""; 0]);
    // The other server answers a probe in this way.
    receive(&mut fixture, "presence", FAR, ANN, "type='unsubscribed'>");
    assert_eq!(subscription(&fixture, FAR), "from");
}

#[test]
fn rfc_6121_3_1_2_an_undelivered_request_is_reported_and_repeated_until_it_is_answered() {
    let mut fixture = federated();
    fixture.say("ann", "presence", &format!("to='{FAR}' {SUBSCRIBE}"));
    fixture.harness.give_up(DOMAIN, REMOTE);
    let [error] = &brief(&got(&mut fixture, "ann"))[..] else {
        panic!("not one error")
    };
    assert!(
        error.starts_with("remote-server-") && error.ends_with(&format!("{FAR}>{ANN}")),
        "{error}"
    );
    // The other server is back.
    receive(&mut fixture, "presence", FAR, ANN, "type='unavailable'>");
    log_in_again(&mut fixture);
    assert_eq!(brief(&routed(&mut fixture)), [out("subscribe")]);
    receive(&mut fixture, "presence", FAR, ANN, "type='unsubscribed'>");
    log_in_again(&mut fixture);
    assert_eq!(routed(&mut fixture), [""; 0]);
}

#[test]
fn a_removed_user_cancels_its_subscriptions() {
    let mut fixture = federated();
    befriend(&mut fixture);
    fixture
        .harness
        .propose(1, &Command::RemoveUser { name: "ann" });
    let told = brief(&routed(&mut fixture));
    for expected in [out("unsubscribe"), out("unsubscribed")] {
        assert!(told.contains(&expected), "{told:?}");
    }
    assert_eq!(
        answers(&mut fixture, "presence", FAR, ANN, SUBSCRIBE),
        "unsubscribed"
    );
}

#[test]
fn a_renamed_user_subscribes_again_and_approves_its_former_subscribers() {
    let mut fixture = federated();
    befriend(&mut fixture);
    renames::rename(&mut fixture, "ann", "annabel");
    let expected = [
        format!("unavailable {ANN}/r>{FAR}"),
        out("unsubscribe"),
        out("unsubscribed"),
        format!("subscribe annabel@{DOMAIN}>{FAR}"),
    ];
    assert_eq!(brief(&routed(&mut fixture)), expected);
    let new = "annabel@example.test";
    assert_eq!(
        answers(&mut fixture, "presence", FAR, new, SUBSCRIBE),
        "subscribed"
    );
}

#[test]
fn imported_contacts_work_without_a_new_request() {
    let mut fixture = federated();
    let contact = |to, pending_out| {
        let mut contact = Contact::default();
        contact.listed = true;
        contact.to = to;
        contact.from = to;
        contact.pending_out = pending_out;
        contact
    };
    let contacts = vec![
        (FAR.to_owned(), contact(true, false)),
        (format!("bob@{REMOTE}"), contact(false, true)),
    ];
    let user = Jid::parse(ANN).expect("a JID");
    let import = transfer::Command::Add(user, transfer::Part::Contacts(contacts));
    fixture.harness.propose(1, &import.into());
    let presence = format!("available {ANN}/r>{FAR}");
    assert_eq!(brief(&routed(&mut fixture)), [presence]);
    log_in_again(&mut fixture);
    let expected = [
        format!("available {ANN}/r>{FAR}"),
        format!("probe {ANN}/r>{FAR}"),
        format!("subscribe {ANN}>bob@{REMOTE}"),
    ];
    assert_eq!(brief(&routed(&mut fixture)), expected);
}

#[test]
fn a_domain_that_was_blocked_by_mistake_keeps_its_contacts_and_requests() {
    let mut fixture = federated();
    befriend(&mut fixture);
    receive(&mut fixture, "presence", "eve@remote.test", ANN, SUBSCRIBE);
    let request = format!("subscribe eve@{REMOTE}>{ANN}");
    block_domain(&mut fixture, REMOTE, true);
    log_in_again(&mut fixture);
    assert_eq!(routed(&mut fixture), [""; 0]);
    assert!(!brief(&got(&mut fixture, "ann")).contains(&request));
    fixture.say("ann", "presence", &format!("to='new@{REMOTE}' {SUBSCRIBE}"));
    assert!(brief(&got(&mut fixture, "ann"))[0].starts_with("not-allowed"));
    assert_eq!(subscription(&fixture, "new@remote.test"), "absent");

    block_domain(&mut fixture, REMOTE, false);
    log_in_again(&mut fixture);
    assert_eq!(
        (subscription(&fixture, FAR), routed(&mut fixture).len()),
        ("both", 2)
    );
    assert!(brief(&got(&mut fixture, "ann")).contains(&request));
}

#[test]
fn xep_0191_a_blocked_domain_gets_no_presence_and_reaches_nothing() {
    let mut fixture = federated();
    befriend(&mut fixture);
    block(&mut fixture, "block", REMOTE);
    assert_eq!(
        brief(&routed(&mut fixture)),
        [format!("unavailable {ANN}/r>{FAR}")]
    );
    log_in_again(&mut fixture);
    got(&mut fixture, "ann");
    assert_eq!(answers(&mut fixture, "presence", FAR, ANN, PROBE), "");
    assert_eq!(
        answers(&mut fixture, "presence", "eve@remote.test", ANN, SUBSCRIBE),
        ""
    );
    assert_eq!(
        answers(&mut fixture, "message", FAR_PHONE, ANN, BODY),
        "service-unavailable"
    );
    let invitation = format!(
        "><x xmlns='{}'><invite from='{FAR_PHONE}'/></x>",
        ns::MUC_USER
    );
    let answer = answers(
        &mut fixture,
        "message",
        "den@rooms.other.test",
        ANN,
        &invitation,
    );
    assert_eq!(answer, "service-unavailable");
    assert_eq!(got(&mut fixture, "ann"), [""; 0]);
    block(&mut fixture, "unblock", REMOTE);
    let expected = ["available", "probe"].map(|it| format!("{it} {ANN}/r>{FAR}"));
    assert_eq!(brief(&routed(&mut fixture)), expected);
}

#[test]
fn xep_0379_a_token_from_another_server_approves_its_sender_once() {
    let mut fixture = federated();
    let hash = xmpp_core::modules::invitations::TokenHash::of("t").0;
    let command = format!(
        "<command xmlns='{}' node='urn:xmpp:invite#invite'><ticket nonce='1' hash='{hash}' registration='false'/></command>",
        ns::COMMANDS
    );
    let forged = format!("type='set' id='q'>{command}");
    assert_eq!(
        answers(&mut fixture, "iq", FAR_PHONE, DOMAIN, &forged),
        "forbidden"
    );
    assert!(
        fixture
            .answer("ann", "set", DOMAIN, &command)
            .contains("completed")
    );
    let request = format!("{SUBSCRIBE}<preauth xmlns='{}' token='t'/>", ns::PREAUTH);
    let first = answers(&mut fixture, "presence", FAR, ANN, &request);
    assert_eq!(first, "subscribe subscribed available");
    assert_eq!(
        answers(&mut fixture, "presence", "eve@remote.test", ANN, &request),
        ""
    );
}
