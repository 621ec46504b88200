//! Errors of app servers.

use super::*;

fn refuse(place: &mut Place, request: &str, kind: &str, condition: &str) {
    let condition = format!("<{condition} xmlns='{}'/>", ns::STANZA_ERRORS);
    reply(
        place,
        request,
        "error",
        &format!("<error type='{kind}'>{condition}</error>"),
    );
}

/// Bob sleeps, and this is the request for a message to him.
fn asleep() -> (Place, String) {
    let mut place = registered();
    disconnect(&mut place, false);
    write(&mut place, "<body>b</body>");
    let request = one(sent(&mut place));
    (place, request)
}

fn is_registered(place: &Place) -> bool {
    testing::has_push(&place.harness.router, id(session("bob")))
}

#[test]
fn a_dead_token_ends_the_registration_at_once() {
    for (kind, condition) in [("cancel", "item-not-found"), ("auth", "forbidden")] {
        let (mut place, request) = asleep();
        assert!(is_registered(&place));
        refuse(&mut place, &request, kind, condition);
        assert!(!is_registered(&place), "{condition}");
    }
}

#[test]
fn a_blocked_token_gets_nothing_for_half_an_hour() {
    let (mut place, request) = asleep();
    refuse(&mut place, &request, "cancel", "policy-violation");
    write(&mut place, "<body>b</body>");
    write(&mut place, PROPOSE);
    assert_eq!(after(&mut place, 1700).len(), 0);
    assert_eq!(after(&mut place, 100).len(), 1);
}

#[test]
fn a_failed_notification_is_repeated_three_times_or_until_it_succeeds() {
    for (kind, condition) in [
        ("wait", "recipient-unavailable"),
        ("cancel", "internal-server-error"),
        ("cancel", "bad-request"),
    ] {
        let (mut place, mut request) = asleep();
        for seconds in [5, 30, 120] {
            refuse(&mut place, &request, kind, condition);
            assert_eq!(after(&mut place, seconds - 4).len(), 0);
            request = one(after(&mut place, 4));
        }
        refuse(&mut place, &request, kind, condition);
        assert_eq!(notified(&mut place).len(), 0);
        write(&mut place, "<body>b</body>");
        let request = one(sent(&mut place));
        refuse(&mut place, &request, kind, condition);
        let request = one(after(&mut place, 5));
        reply(&mut place, &request, "result", "");
        assert_eq!(notified(&mut place).len(), 0);
    }
}

#[test]
fn only_errors_that_last_for_days_and_are_not_temporary_end_a_registration() {
    for (condition, recovers, stays) in [
        ("bad-request", false, false),
        ("bad-request", true, true),
        ("remote-server-timeout", false, true),
    ] {
        let (mut place, request) = asleep();
        for _ in 0..20 {
            refuse(&mut place, &request, "cancel", condition);
        }
        assert!(is_registered(&place));
        if recovers {
            reply(&mut place, &request, "result", "");
        }
        place.harness.index += 3 * 86_400;
        refuse(&mut place, &request, "cancel", condition);
        assert_eq!(is_registered(&place), stays, "{condition}");
    }
}
