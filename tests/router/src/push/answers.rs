//! Errors of app servers.

use super::*;

fn refuse(fixture: &mut Fixture, request: &str, kind: &str, condition: &str) {
    let condition = format!("<{condition} xmlns='{}'/>", ns::STANZA_ERRORS);
    reply(
        fixture,
        request,
        "error",
        &format!("<error type='{kind}'>{condition}</error>"),
    );
}

/// Bob sleeps, and this is the request for a message to him.
fn asleep() -> (Fixture, String) {
    let mut fixture = registered();
    disconnect(&mut fixture, false);
    write(&mut fixture, "<body>b</body>");
    let request = one(sent(&mut fixture));
    (fixture, request)
}

fn is_registered(fixture: &Fixture) -> bool {
    testing::has_push(&fixture.harness.router, id(session("bob")))
}

#[test]
fn a_dead_token_ends_the_registration_at_once() {
    for (kind, condition) in [("cancel", "item-not-found"), ("auth", "forbidden")] {
        let (mut fixture, request) = asleep();
        assert!(is_registered(&fixture));
        refuse(&mut fixture, &request, kind, condition);
        assert!(!is_registered(&fixture), "{condition}");
    }
}

#[test]
fn a_blocked_token_gets_nothing_for_half_an_hour() {
    let (mut fixture, request) = asleep();
    refuse(&mut fixture, &request, "cancel", "policy-violation");
    write(&mut fixture, "<body>b</body>");
    write(&mut fixture, PROPOSE);
    assert_eq!(after(&mut fixture, 1700).len(), 0);
    assert_eq!(after(&mut fixture, 100).len(), 1);
}

#[test]
fn a_failed_notification_is_repeated_three_times_or_until_it_succeeds() {
    for (kind, condition) in [
        ("wait", "recipient-unavailable"),
        ("cancel", "internal-server-error"),
        ("cancel", "bad-request"),
    ] {
        let (mut fixture, mut request) = asleep();
        for seconds in [5, 30, 120] {
            refuse(&mut fixture, &request, kind, condition);
            assert_eq!(after(&mut fixture, seconds - 4).len(), 0);
            request = one(after(&mut fixture, 4));
        }
        refuse(&mut fixture, &request, kind, condition);
        assert_eq!(notified(&mut fixture).len(), 0);
        write(&mut fixture, "<body>b</body>");
        let request = one(sent(&mut fixture));
        refuse(&mut fixture, &request, kind, condition);
        let request = one(after(&mut fixture, 5));
        reply(&mut fixture, &request, "result", "");
        assert_eq!(notified(&mut fixture).len(), 0);
    }
}

#[test]
fn only_errors_that_last_for_days_and_are_not_temporary_end_a_registration() {
    for (condition, recovers, stays) in [
        ("bad-request", false, false),
        ("bad-request", true, true),
        ("remote-server-timeout", false, true),
    ] {
        let (mut fixture, request) = asleep();
        for _ in 0..20 {
            refuse(&mut fixture, &request, "cancel", condition);
        }
        assert!(is_registered(&fixture));
        if recovers {
            reply(&mut fixture, &request, "result", "");
        }
        fixture.harness.index += 3 * 86_400;
        refuse(&mut fixture, &request, "cancel", condition);
        assert_eq!(is_registered(&fixture), stays, "{condition}");
    }
}
