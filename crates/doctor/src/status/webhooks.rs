//! The findings about webhooks whose receivers do not accept their events.

use xmpp_admin::text::age;
use xmpp_node_api::admin::WebhookStatus;
use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::time::Timestamp;

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::steps::plugin;

/// After this wait, the oldest event expires within a day.
const NEARLY_EXPIRED_SECONDS: u64 = 6 * 86_400;
/// How long a gap is reported.
const GAP_SHOWN_MS: u64 = 86_400_000;

pub(super) fn findings(status: &NodeStatus, now: Timestamp) -> Vec<Finding> {
    let all = status.webhooks.iter();
    all.flat_map(|it| [finding(it, now), recent_gap(it, now)])
        .flatten()
        .collect()
}

/// A receiver in the format `event_sync` is not told of a gap, so only the administrator can act.
fn recent_gap(webhook: &WebhookStatus, now: Timestamp) -> Option<Finding> {
    let is_recent = |it: &Timestamp| now.unix_ms().saturating_sub(it.unix_ms()) < GAP_SHOWN_MS;
    let name = &webhook.application;
    let time = webhook.last_gap.filter(is_recent)?;

    let what = "the receiver of the webhook has not got some events".to_owned();
    let seen = format!(
        "events were last lost, skipped or declined at {}",
        time.shown()
    );
    let fix = Fix::new(
        "if the leader's log has \"declined an event\", check the path of the webhook's URL",
    )
    .below("to repeat all stored events, run ")
    .and(plugin(&format!("app seek {} --after start", word(name))));

    let subject = format!("application {name}");
    let finding = Finding::new(Code::WebhookGap, Severity::Warning, subject, what);
    Some(finding.with_evidence([seen]).with_fix(fix))
}

fn finding(webhook: &WebhookStatus, now: Timestamp) -> Option<Finding> {
    let name = &webhook.application;
    let oldest = webhook.oldest?;
    let waited = now.unix_ms().saturating_sub(oldest.unix_ms()) / 1000;
    let severity = match webhook.is_behind(now) {
        true if waited > NEARLY_EXPIRED_SECONDS => Severity::Fault,
        true => Severity::Warning,
        // Whoever has just set a webhook up should not have to wait for the cause.
        false => webhook.failure.as_ref().map(|_| Severity::Notice)?,
    };

    let backlog = format!(
        "pending events: {}; the oldest has waited for {}",
        webhook.pending,
        age(waited)
    );
    let failure = webhook.failure.iter().map(|it| {
        format!(
            "requests have failed since {}: {}",
            it.since.shown(),
            it.cause
        )
    });
    let fix = match webhook.failure {
        Some(_) => Fix::either(
            format!(
                "repair the receiver or the leader's route to it, or correct its URL with \
                 `xmpp app set {name} --webhook <url>`",
                name = word(name)
            ),
            "repair the receiver, check that NetworkPolicies let the members reach it, or correct \
             its URL in spec.applications of XmppCluster <cluster>",
        ),
        None => {
            Fix::new("make the receiver respond before it processes events, or record fewer types")
        }
    };
    let fix = fix
        .below("to skip the pending events, run ")
        .and(plugin(&format!("app seek {} --after now", word(name))));

    let what = "the webhook is behind, and its events expire after seven days".to_owned();
    let finding = Finding::new(
        Code::WebhookBehind,
        severity,
        format!("application {name}"),
        what,
    );
    Some(Finding {
        since: Some(oldest),
        ..finding
            .with_evidence([backlog].into_iter().chain(failure))
            .with_fix(fix)
    })
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::WebhookFailure;

    use super::*;

    #[test]
    fn a_gap_is_reported_for_a_day() {
        let webhook = WebhookStatus {
            last_gap: Some(Timestamp::from_unix_ms(0)),
            ..WebhookStatus::default()
        };

        let is_found = |now| recent_gap(&webhook, Timestamp::from_unix_ms(now)).is_some();
        assert_eq!([1, GAP_SHOWN_MS].map(is_found), [true, false]);
    }

    #[test]
    fn the_severity_rises_with_the_age_of_the_oldest_event() {
        let since = Timestamp::from_unix_ms(0);
        for (seconds, fails, severity) in [
            (300, false, None),
            (300, true, Some(Severity::Notice)),
            (301, false, Some(Severity::Warning)),
            (NEARLY_EXPIRED_SECONDS + 1, true, Some(Severity::Fault)),
        ] {
            let cause = "status 500".to_owned();
            let webhook = WebhookStatus {
                oldest: Some(since),
                failure: fails.then_some(WebhookFailure { since, cause }),
                ..WebhookStatus::default()
            };

            let found = finding(&webhook, Timestamp::from_unix_ms(seconds * 1000));
            assert_eq!(found.as_ref().map(|it| it.severity), severity, "{seconds}");
            assert_eq!(
                found.is_some_and(|it| it.evidence.concat().contains("status 500")),
                fails
            );
        }
    }
}
