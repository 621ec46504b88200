//! Every condition against the derived conditions, the gauge and the doctor. The table names the
//! tests of the other consumers.

use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, ObjectMeta};
use serde_json::json;

use super::picture;
use crate::metrics::Metrics;
use crate::model::condition::summary::{DERIVED, Mode};
use crate::model::condition::{Conditions, Subject, table};
use crate::plugin::doctor;

const TABLE: &str = include_str!("../../../../tests/monitoring/conditions.txt");
const MANUAL: &str = include_str!("../../../../docs/reference/conditions.md");
const SUBJECTS: [Subject; 2] = [Subject::Cluster, Subject::Bridge];

/// The other columns of the lines that begin with this word.
fn lines(first: &'static str) -> impl Iterator<Item = [&'static str; 7]> {
    let found = TABLE.lines().filter_map(move |it| it.strip_prefix(first));
    found.map(|it| {
        Vec::from_iter(it.split_whitespace())
            .try_into()
            .expect("seven columns")
    })
}

/// The conditions after the condition of a line has lasted so many seconds.
fn after(subject: Subject, line: [&str; 7], reason: &str, seconds: i64) -> Vec<Condition> {
    let [kind, status, _, state, ..] = line;
    let mode = match state {
        "hibernated" => Mode::Hibernated,
        "paused" => Mode::Paused,
        _ => Mode::Running,
    };
    let pass = |before: &[Condition], second| {
        let now = Timestamp::from_second(second).expect("a time");
        let mut conditions = Conditions::new(subject, Some(1), before, now);
        conditions.set(
            "Ready",
            Some((kind, status) != ("Degraded", "True")),
            reason,
            "why",
        );
        conditions.set(kind, status.to_lowercase().parse().ok(), reason, "why");

        // The status of a cluster has this order.
        let mut all = conditions.finish(mode, |_| true);
        all.sort_by(|a, b| a.type_.cmp(&b.type_));
        all
    };

    let found = pass(&pass(&[], 0), seconds);
    assert_eq!(pass(&found, seconds), found, "{line:?}");
    found
}

fn assert_state(found: &[Condition], state: &str, reason: &str) {
    let [_, healthy, also, ..] = lines("state").find(|it| it[0] == state).expect("a state");
    let summary = match state {
        "healthy" => "AsDesired",
        "hibernated" => "Hibernated",
        "paused" => "Paused",
        _ => reason,
    };
    let mut desired = BTreeSet::from([("Healthy", healthy, summary)]);
    desired.extend((also != "-").then_some((also, "True", reason)));

    let derived = found.iter().filter(|it| DERIVED.contains(&&*it.type_));
    let derived = derived.map(|it| (&*it.type_, &*it.status, &*it.reason));
    assert_eq!(derived.collect::<BTreeSet<_>>(), desired, "{found:#?}");
}

fn gauge(subject: Subject, found: &[Condition]) -> String {
    let metrics = Metrics::default();
    let none = BTreeSet::new();
    if subject == Subject::Cluster {
        metrics.conditions.observe(&ObjectMeta::default(), found);
    } else {
        let spec = json!({ "clusterRef": { "name": "xmpp" } });
        let bridge = json!({ "metadata": {}, "spec": spec, "status": { "conditions": found } });
        let bridge = serde_json::from_value(bridge).expect("a bridge");
        metrics.conditions.refresh(None, &none, &[Arc::new(bridge)]);
    }

    // Only the controller of its own namespace removes the series of a deleted resource.
    metrics.conditions.refresh(Some("other"), &none, &[]);
    let text = metrics.text();
    metrics.conditions.refresh(None, &none, &[]);
    assert!(!metrics.text().contains("xmpp_operator_condition{"));
    text
}

#[test]
fn each_condition_means_the_same_to_each_consumer() {
    let mut picture = picture();
    let view = picture.view();

    for subject in SUBJECTS {
        for line @ [kind, status, reasons, state, stalls, effect, severity] in lines(subject.name())
        {
            for reason in reasons.split(',') {
                let last = after(subject, line, reason, stalls.parse().unwrap_or(86_400));
                assert_state(&last, if stalls == "-" { state } else { "stalled" }, reason);
                let earlier = stalls.parse().map_or(0, |it: i64| it - 1);
                assert_state(&after(subject, line, reason, earlier), state, reason);

                let series = format!(
                    r#"type="{kind}",status="{status}",reason="{reason}",effect="{effect}"}} 1"#
                );
                assert!(gauge(subject, &last).contains(&series), "{series}");

                if subject == Subject::Cluster {
                    picture.resource.status.as_mut().expect("made").conditions = last;
                    let found = doctor::findings(&picture, &view);
                    let found: Vec<_> = found.iter().map(|it| json!(it.severity)).collect();
                    let desired = Vec::from_iter((severity != "-").then_some(severity));
                    assert_eq!(found, desired, "{line:?}");
                }
            }
        }
    }
}

#[test]
fn the_table_and_the_manual_have_each_type_and_each_exception() {
    for subject in SUBJECTS {
        let has = |kind: Option<&str>, status: &str, reason: &str| {
            lines(subject.name()).any(|it| {
                kind.is_none_or(|kind| it[0] == kind)
                    && it[1] == status
                    && it[2].split(',').any(|it| it == reason)
            })
        };

        for row in table::rows(subject) {
            let name = row.name;
            let is_listed = lines(subject.name()).any(|it| it[0] == name);
            assert!(
                is_listed || DERIVED.contains(&name),
                "add {name} to conditions.txt"
            );
            assert!(
                MANUAL.contains(&format!("`{name}`")),
                "add {name} to conditions.md"
            );

            for &(status, reason, _) in row.exceptions {
                let is_listed =
                    has(Some(name), status, reason) || reason == table::SPEC_NOT_APPLIED;
                assert!(is_listed, "add {name} with {reason} to conditions.txt");
                assert!(
                    MANUAL.contains(&format!("`{reason}`")),
                    "add {reason} to conditions.md"
                );
            }
        }
        for &(status, reason, _) in table::COMMON {
            assert!(
                subject == Subject::Bridge || has(None, status, reason),
                "{reason}"
            );
        }
    }
}
