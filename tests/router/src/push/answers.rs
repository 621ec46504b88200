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
fn a_blocked_token_gets_nothing_for_eleven_minutes() {
    let (mut fixture, request) = asleep();
    refuse(&mut fixture, &request, "cancel", "policy-violation");
    write(&mut fixture, "<body>b</body>");
    write(&mut fixture, PROPOSE);
    assert_eq!(after(&mut fixture, 600).len(), 0);
    assert_eq!(after(&mut fixture, 100).len(), 1);
}

#[test]
fn a_failed_notification_is_repeated_for_a_day_or_until_it_succeeds() {
    for (kind, condition) in [
        ("wait", "recipient-unavailable"),
        ("cancel", "internal-server-error"),
        ("cancel", "bad-request"),
    ] {
        let (mut fixture, mut request) = asleep();
        for seconds in [5, 30, 120, 300, 300] {
            refuse(&mut fixture, &request, kind, condition);
            assert_eq!(after(&mut fixture, seconds - 4).len(), 0);
            request = one(after(&mut fixture, 4));
        }
        fixture.harness.index += 86_400;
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

#[test]
fn a_notification_without_an_answer_is_repeated_only_three_times() {
    let (mut fixture, _) = asleep();
    let minutes = (0..200).filter(|_| !after(&mut fixture, 58).is_empty());
    assert_eq!(minutes.count(), 3);
}

#[test]
fn failures_in_a_row_are_reported_without_secrets_until_one_succeeds() {
    let mut fixture = registered();
    enable(&mut fixture, SERVER, "a-secret-token");
    disconnect(&mut fixture, false);
    let failing = |fixture: &Fixture| {
        let [server] = push::app_servers(&fixture.harness.router) else {
            panic!("not one")
        };
        server.failing(0).and_then(|it| it.failure.clone())
    };

    let error = format!(
        "<error type='wait'><internal-server-error xmlns='{0}'/><text xmlns='{0}'>bad a-secret-token</text></error>",
        ns::STANZA_ERRORS
    );
    let test = push::Command::Test(crate::accounts::jid("bob")).into();
    for is_reported in [false, true] {
        fixture.harness.propose(1, &test);
        for request in sent(&mut fixture) {
            reply(&mut fixture, &request, "error", &error);
        }
        assert_eq!(failing(&fixture).is_some(), is_reported);
    }
    let failure = failing(&fixture).expect("a failure");
    assert_eq!(
        [failure.condition, failure.text],
        ["internal-server-error", "bad …"]
    );
    assert_eq!(after(&mut fixture, 600).len(), 0, "a test is not repeated");

    fixture.harness.propose(1, &test);
    let request = sent(&mut fixture).remove(0);
    reply(&mut fixture, &request, "result", "");
    assert_eq!(failing(&fixture), None);
}
