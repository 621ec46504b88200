//! A closed domain and its contacts at other servers.

use super::*;
use crate::reach::{closing, opening};

#[test]
fn a_subscription_rests_while_the_domain_is_closed() {
    let mut fixture = federated();
    befriend(&mut fixture);
    receive(&mut fixture, "presence", FAR_PHONE, ANN, ">");
    fixture.say(
        "ann",
        "presence",
        &format!("to='max@{REMOTE}' type='subscribe'>"),
    );
    routed(&mut fixture);
    let ann = full("ann");

    fixture.harness.propose(1, &closing(DOMAIN, false, &[]));
    assert_eq!(
        brief(&routed(&mut fixture)),
        [format!("unavailable {ann}>{FAR}")]
    );
    assert!(brief(&got(&mut fixture, "ann")).contains(&format!("unavailable {FAR_PHONE}>{ann}")));

    assert_eq!(
        answers(&mut fixture, "message", FAR, ANN, BODY),
        "policy-violation"
    );
    assert_eq!(
        answers(&mut fixture, "presence", FAR, ANN, "type='probe'>"),
        ""
    );
    log_in_again(&mut fixture);
    assert!(routed(&mut fixture).is_empty());

    fixture.harness.propose(1, &opening(DOMAIN));
    let resumed = ["available", "probe"].map(|it| format!("{it} {ann}>{FAR}"));
    assert_eq!(brief(&routed(&mut fixture)), resumed);
    assert_eq!(subscription(&fixture, FAR), "both");
}
