//! Findings about the clocks that the members report to each other. Unlike a comparison with this
//! machine's clock, they need the status of only one member.

use xmpp_admin::text::age;
use xmpp_node_api::status::{ExpiryHold, HoldCause, MemberClock, NodeStatus};

use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::steps::synchronize;

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    let wrong = members(status).filter(|it| it.wrong);
    wrong.map(|it| wrong_clock(it, status)).chain(held(status))
}

pub(super) fn rows(status: &NodeStatus) -> impl Iterator<Item = (&'static str, String)> {
    let wrong = members(status).filter(|it| it.wrong);
    let hold = status.clocks.as_ref().and_then(|it| it.hold);
    wrong
        .map(|it| ("Wrong clock", clock_text(it)))
        .chain(hold.map(|it| ("Erasure by age", hold_text(it))))
}

pub(super) fn members(status: &NodeStatus) -> impl Iterator<Item = &MemberClock> {
    status.clocks.iter().flat_map(|it| &it.members)
}

fn wrong_clock(clock: &MemberClock, status: &NodeStatus) -> Finding {
    let what = format!("the clock of {}", clock_text(clock));
    let fix =
        synchronize(&clock.name).then("certificate checks and timestamps depend on the clock");

    Finding::new(
        Code::ClockSkew,
        Severity::Warning,
        node_object(&clock.name),
        what,
    )
    .with_evidence_line(offsets(status))
    .with_fix(fix)
}

fn held(status: &NodeStatus) -> Option<Finding> {
    let hold = status.clocks.as_ref()?.hold?;
    let fix = match hold.cause {
        // A node without a quorum cannot know enough clocks, and has another finding.
        HoldCause::NoMajority if !status.ready.ok => return None,
        HoldCause::NoMajority | HoldCause::Other => {
            Fix::new("start the members that are down, and compare `date -u` on all members")
        }
        HoldCause::Jump => Fix::new(
            "check `date -u` on all members before erasure resumes; if the time is correct, no \
             action is required",
        ),
    };
    let fix = fix
        .then("to correct a clock, ")
        .and(synchronize("that member"));

    let object = format!("cluster {}", status.cluster_id.as_ref()?);
    let what = format!("erasure by age is {}", hold_text(hold));
    let finding = Finding::new(Code::ExpiryHeld, Severity::Warning, object, what);
    Some(finding.with_evidence_line(offsets(status)).with_fix(fix))
}

fn offsets(status: &NodeStatus) -> String {
    let offsets: Vec<String> = members(status)
        .map(|it| format!("{} {:+} s", it.name, it.offset_ms / 1000))
        .collect();
    format!("offsets from the cluster's time: {}", offsets.join(", "))
}

fn clock_text(clock: &MemberClock) -> String {
    let direction = if clock.offset_ms > 0 {
        "ahead of"
    } else {
        "behind"
    };
    // Without rounding, the delay of a report would turn "2 days" into "1 day, 23 hours".
    let offset = age((clock.offset_ms.unsigned_abs() + 500) / 1000);
    format!("{} is {offset} {direction} the cluster's time", clock.name)
}

fn hold_text(hold: ExpiryHold) -> String {
    let cause = match hold.cause {
        HoldCause::NoMajority => "no majority of the members agrees on the time",
        HoldCause::Jump => {
            "the time has jumped by more than a day, or the cluster was down that long"
        }
        HoldCause::Other => "the time is not trusted",
    };
    match hold.remaining_seconds {
        Some(seconds) => format!("suspended for {}, because {cause}", age(seconds)),
        None => format!("suspended, because {cause}"),
    }
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::{ClockStatus, StoreCheck, StoreStatus};
    use xmpp_node_api::testing::{NOW, sample};

    use super::*;

    #[test]
    fn each_member_names_the_wrong_clock() {
        for (asked, offset_ms, text) in [
            (
                1,
                2 * 86_400_000 - 3,
                "xmpp3 is 2 days ahead of the cluster's time",
            ),
            (3, -3_600_000, "xmpp3 is 1 hour behind the cluster's time"),
        ] {
            let clock = |name: &str, offset_ms, wrong| MemberClock {
                name: name.to_owned(),
                offset_ms,
                wrong,
            };
            let mut status = sample(asked);
            // The wrong clock also makes its member's last pass seem old.
            let check = Some(StoreCheck {
                overdue: asked == 3,
                ..StoreCheck::default()
            });
            status.store = Some(StoreStatus {
                check,
                ..StoreStatus::default()
            });
            status.clocks = Some(ClockStatus {
                members: vec![clock("xmpp1", 40, false), clock("xmpp3", offset_ms, true)],
                hold: None,
            });

            let found = crate::status::findings(&status, NOW);
            let named: Vec<_> = found.iter().map(|it| (&*it.code, &*it.object)).collect();
            assert_eq!(named, [("clock_skew", "node xmpp3")]);
            assert_eq!(
                crate::status::rows(&status)[1..],
                [("Wrong clock", text.to_owned())]
            );
        }
    }

    #[test]
    fn a_hold_is_reported_unless_an_outage_explains_it() {
        for (cause, is_ready, is_reported) in [
            (HoldCause::NoMajority, true, true),
            (HoldCause::NoMajority, false, false),
            (HoldCause::Jump, false, true),
        ] {
            let mut status = sample(1);
            status.ready.ok = is_ready;
            status.clocks = Some(ClockStatus {
                members: Vec::new(),
                hold: Some(ExpiryHold {
                    cause,
                    remaining_seconds: None,
                }),
            });

            let found = crate::status::findings(&status, NOW);
            assert_eq!(
                found.iter().any(|it| it.code == "expiry_held"),
                is_reported,
                "{found:?}"
            );
        }
    }
}
