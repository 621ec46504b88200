//! Findings about incoming hooks that have refused a post, or would.

use xmpp_node_api::admin::HookRefusal;
use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::time::Timestamp;

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::steps::plugin;

/// How long a refusal is reported although the hook works again.
const SHOWN_MS: u64 = 86_400_000;

pub(super) fn findings(status: &NodeStatus, now: Timestamp) -> Vec<Finding> {
    let all = status.hook_refusals.iter();
    let without_room = status.hooks_without_room.iter().map(|it| without_room(it));
    all.filter_map(|it| finding(it, now))
        .chain(without_room)
        .collect()
}

/// The first refused post adds a warning.
fn without_room(application: &str) -> Finding {
    let what = "the incoming hook refuses posts, because its room has ended or did not exist";
    let fix = Fix::new("create the room with ")
        .and(plugin("room add <room>"))
        .and("; if somebody else has created the right room, clear the hook's recipient and set it again");

    let subject = format!("application {application}");
    Finding::new(Code::HookWithoutRoom, Severity::Notice, subject, what).with_fix(fix)
}

fn finding(refusal: &HookRefusal, now: Timestamp) -> Option<Finding> {
    let (severity, what, fix) = match refusal.recovered {
        false => (
            Severity::Warning,
            "the last post to the incoming hook was refused",
            "correct the cause, then post a test message to the hook",
        ),
        true if now.unix_ms().abs_diff(refusal.time.unix_ms()) < SHOWN_MS => (
            Severity::Notice,
            "a post to the incoming hook was refused, and a later one was accepted",
            "check in the sender's log whether it has repeated the refused post",
        ),
        true => return None,
    };

    let subject = format!("application {}", refusal.application);
    let seen = format!("at {}: {}", refusal.time.shown(), refusal.cause);
    let finding = Finding::new(Code::HookRefused, severity, subject, what.to_owned());
    Some(finding.with_evidence([seen]).with_fix(Fix::new(fix)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_a_warning_until_a_post_is_accepted() {
        for (recovered, now, severity) in [
            (false, 9 * SHOWN_MS, Some(Severity::Warning)),
            (true, 1, Some(Severity::Notice)),
            (true, SHOWN_MS, None),
        ] {
            let refusal = HookRefusal {
                application: "alerts".to_owned(),
                time: Timestamp::from_unix_ms(0),
                cause: "no_text".to_owned(),
                recovered,
            };

            let found = finding(&refusal, Timestamp::from_unix_ms(now));
            assert_eq!(found.map(|it| it.severity), severity);
        }
    }
}
