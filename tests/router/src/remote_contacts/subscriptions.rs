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
    let mut place = federated();
    place.say("ann", "presence", &format!("to='{FAR_PHONE}' {SUBSCRIBE}"));
    assert_eq!(brief(&routed(&mut place)), [out("subscribe")]);
    receive(&mut place, "presence", FAR, ANN, "type='subscribed'>");
    receive(&mut place, "presence", FAR_PHONE, ANN, ">");
    receive(&mut place, "presence", FAR_PHONE, &full("ann"), SUBSCRIBE);
    let expected = [
        format!("subscribed {FAR}>{ANN}"),
        format!("available {FAR_PHONE}>{ANN}"),
        format!("subscribe {FAR}>{ANN}"),
    ];
    assert_eq!(brief(&got(&mut place, "ann")), expected);
    assert_eq!(
        (subscription(&place, FAR), routed(&mut place).len()),
        ("to", 0)
    );

    place.say("ann", "presence", &format!("to='{FAR}' type='subscribed'>"));
    let shown = format!("available {ANN}/r>{FAR}");
    assert_eq!(
        brief(&routed(&mut place)),
        [out("subscribed"), shown.clone()]
    );
    place.say("ann", "presence", "type='unavailable'>");
    assert_eq!(brief(&routed(&mut place)), [format!("un{shown}")]);
    place.say("ann", "presence", ">");
    let probe = format!("probe {ANN}/r>{FAR}");
    assert_eq!(brief(&routed(&mut place)), [shown, probe]);
}

#[test]
fn rfc_6121_4_3_2_only_a_subscriber_learns_presence_and_last_activity() {
    let mut place = federated();
    let last = "type='get' id='q'><query xmlns='jabber:iq:last'/>";
    for to in [ANN, "nobody@example.test"] {
        assert_eq!(
            answers(&mut place, "presence", FAR, to, PROBE),
            "unsubscribed"
        );
        assert_eq!(answers(&mut place, "iq", FAR_PHONE, to, last), "forbidden");
    }
    befriend(&mut place);
    assert_eq!(
        answers(&mut place, "presence", FAR, ANN, PROBE),
        "available"
    );
    assert_eq!(answers(&mut place, "iq", FAR_PHONE, ANN, last), "result");
    // A disabled user keeps its subscriptions.
    let user = Jid::parse(ANN).expect("a JID");
    let disable = accounts::Command::Disable(user, DisabledBy::Administrator);
    place.harness.propose(1, &disable.into());
    assert_eq!(
        brief(&routed(&mut place)),
        [format!("unavailable {ANN}/r>{FAR}")]
    );
    assert_eq!(
        answers(&mut place, "presence", FAR, ANN, PROBE),
        "unavailable"
    );
}

#[test]
fn subscriptions_recover_after_the_other_server_has_lost_them() {
    let mut place = federated();
    befriend(&mut place);
    let again = answers(&mut place, "presence", FAR, ANN, SUBSCRIBE);
    assert_eq!(again, "subscribed available");
    assert_eq!(got(&mut place, "ann"), [""; 0]);
    // That is its answer to a probe.
    receive(&mut place, "presence", FAR, ANN, "type='unsubscribed'>");
    assert_eq!(subscription(&place, FAR), "from");
}

#[test]
fn rfc_6121_3_1_2_an_undelivered_request_is_reported_and_repeated_until_it_is_answered() {
    let mut place = federated();
    place.say("ann", "presence", &format!("to='{FAR}' {SUBSCRIBE}"));
    place.harness.give_up(DOMAIN, REMOTE);
    let [error] = &brief(&got(&mut place, "ann"))[..] else {
        panic!("not one error")
    };
    assert!(
        error.starts_with("remote-server-") && error.ends_with(&format!("{FAR}>{ANN}")),
        "{error}"
    );
    // The other server is back.
    receive(&mut place, "presence", FAR, ANN, "type='unavailable'>");
    log_in_again(&mut place);
    assert_eq!(brief(&routed(&mut place)), [out("subscribe")]);
    receive(&mut place, "presence", FAR, ANN, "type='unsubscribed'>");
    log_in_again(&mut place);
    assert_eq!(routed(&mut place), [""; 0]);
}

#[test]
fn a_removed_user_cancels_its_subscriptions() {
    let mut place = federated();
    befriend(&mut place);
    place
        .harness
        .propose(1, &Command::RemoveUser { name: "ann" });
    let told = brief(&routed(&mut place));
    for expected in [out("unsubscribe"), out("unsubscribed")] {
        assert!(told.contains(&expected), "{told:?}");
    }
    assert_eq!(
        answers(&mut place, "presence", FAR, ANN, SUBSCRIBE),
        "unsubscribed"
    );
}

#[test]
fn a_renamed_user_subscribes_again_and_approves_its_former_subscribers() {
    let mut place = federated();
    befriend(&mut place);
    renames::rename(&mut place, "ann", "annabel");
    let expected = [
        format!("unavailable {ANN}/r>{FAR}"),
        out("unsubscribe"),
        out("unsubscribed"),
        format!("subscribe annabel@{DOMAIN}>{FAR}"),
    ];
    assert_eq!(brief(&routed(&mut place)), expected);
    let new = "annabel@example.test";
    assert_eq!(
        answers(&mut place, "presence", FAR, new, SUBSCRIBE),
        "subscribed"
    );
}

#[test]
fn imported_contacts_work_without_a_new_request() {
    let mut place = federated();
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
    place.harness.propose(1, &import.into());
    assert_eq!(routed(&mut place), [""; 0]);
    log_in_again(&mut place);
    let expected = [
        format!("available {ANN}/r>{FAR}"),
        format!("probe {ANN}/r>{FAR}"),
        format!("subscribe {ANN}>bob@{REMOTE}"),
    ];
    assert_eq!(brief(&routed(&mut place)), expected);
}

#[test]
fn a_domain_that_was_blocked_by_mistake_keeps_its_contacts_and_requests() {
    let mut place = federated();
    befriend(&mut place);
    receive(&mut place, "presence", "eve@remote.test", ANN, SUBSCRIBE);
    let request = format!("subscribe eve@{REMOTE}>{ANN}");
    block_domain(&mut place, REMOTE, true);
    log_in_again(&mut place);
    assert_eq!(routed(&mut place), [""; 0]);
    assert!(!brief(&got(&mut place, "ann")).contains(&request));
    place.say("ann", "presence", &format!("to='new@{REMOTE}' {SUBSCRIBE}"));
    assert!(brief(&got(&mut place, "ann"))[0].starts_with("not-allowed"));
    assert_eq!(subscription(&place, "new@remote.test"), "absent");

    block_domain(&mut place, REMOTE, false);
    log_in_again(&mut place);
    assert_eq!(
        (subscription(&place, FAR), routed(&mut place).len()),
        ("both", 2)
    );
    assert!(brief(&got(&mut place, "ann")).contains(&request));
}

#[test]
fn xep_0191_a_blocked_domain_gets_no_presence_and_reaches_nothing() {
    let mut place = federated();
    befriend(&mut place);
    block(&mut place, "block", REMOTE);
    assert_eq!(
        brief(&routed(&mut place)),
        [format!("unavailable {ANN}/r>{FAR}")]
    );
    log_in_again(&mut place);
    got(&mut place, "ann");
    assert_eq!(answers(&mut place, "presence", FAR, ANN, PROBE), "");
    assert_eq!(
        answers(&mut place, "presence", "eve@remote.test", ANN, SUBSCRIBE),
        ""
    );
    assert_eq!(
        answers(&mut place, "message", FAR_PHONE, ANN, BODY),
        "service-unavailable"
    );
    let invitation = format!(
        "><x xmlns='{}'><invite from='{FAR_PHONE}'/></x>",
        ns::MUC_USER
    );
    let answer = answers(
        &mut place,
        "message",
        "den@rooms.other.test",
        ANN,
        &invitation,
    );
    assert_eq!(answer, "service-unavailable");
    assert_eq!(got(&mut place, "ann"), [""; 0]);
    block(&mut place, "unblock", REMOTE);
    let expected = ["available", "probe"].map(|it| format!("{it} {ANN}/r>{FAR}"));
    assert_eq!(brief(&routed(&mut place)), expected);
}

#[test]
fn xep_0379_a_token_from_another_server_approves_its_sender_once() {
    let mut place = federated();
    let hash = xmpp_core::modules::invitations::TokenHash::of("t").0;
    let command = format!(
        "<command xmlns='{}' node='urn:xmpp:invite#invite'><ticket nonce='1' hash='{hash}' registration='false'/></command>",
        ns::COMMANDS
    );
    let forged = format!("type='set' id='q'>{command}");
    assert_eq!(
        answers(&mut place, "iq", FAR_PHONE, DOMAIN, &forged),
        "forbidden"
    );
    assert!(
        place
            .answer("ann", "set", DOMAIN, &command)
            .contains("completed")
    );
    let request = format!("{SUBSCRIBE}<preauth xmlns='{}' token='t'/>", ns::PREAUTH);
    let first = answers(&mut place, "presence", FAR, ANN, &request);
    assert_eq!(first, "subscribe subscribed available");
    assert_eq!(
        answers(&mut place, "presence", "eve@remote.test", ANN, &request),
        ""
    );
}
