//! Explains an update that waits or has failed. It names fields, and never quotes their values.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde_json::Value;
use toml::Table;

use super::{Facts, Obstacle, Phase, Revision, Revisions, Rollout, health};
use crate::build::{CONFIG_VOLUME, CONFIGURATION};
use crate::members::view::{Containers, Pod, View};
use crate::model::condition::table::{UPDATE_FAILED, UPDATE_WAITS};
use crate::model::names::CONTAINER;
use crate::model::{Diagnosis, Problem, pod_message};

const CONTINUES: &str = "It continues by itself once that is corrected";

impl Revisions {
    /// Why the members do not get what the spec asks for.
    pub fn problem(&self, facts: Facts<'_>) -> Option<Problem> {
        let (working, rollout) = self.working.as_ref().zip(self.unfinished())?;
        let (reason, state, outlook) = match (&rollout.revision.obstacle, &rollout.failure) {
            (Some(Obstacle::Missing(what)), _) => (
                UPDATE_WAITS,
                format!("the update waits, because its pods could not start: {what}"),
                CONTINUES.to_owned(),
            ),
            (Some(Obstacle::Refused(why)), _) => (
                UPDATE_FAILED,
                format!("the update is refused, so no pod is stopped for it: {why}"),
                CONTINUES.to_owned(),
            ),
            (None, Some(failure)) => {
                let (state, outlook) = describe(working, rollout, &failure.message, facts);
                (UPDATE_FAILED, state, outlook)
            }
            (None, None) => return None,
        };

        let fields = working.differences(&rollout.revision).join(", ");
        let message = match fields.is_empty() || working.has_later_files {
            true => format!("{state}. {outlook}"),
            false => format!("{state}. Not in force: {fields}. {outlook}"),
        };
        Some(Problem::new(reason, message))
    }

    /// The pods that do not have the newest revision.
    pub fn lagging(&self, view: &View) -> Vec<String> {
        let newest = self.known().last().filter(|it| it.label.is_some());
        let lags = |pod: &&Pod| match newest {
            Some(newest) => !newest.is_of(pod),
            None => pod.outdated || self.rollout.is_some(),
        };
        let pods = view.pods.iter().filter(lags);
        pods.map(|it| it.name.clone()).collect()
    }
}

/// What has become of an update that has failed with `error`, and what comes next.
fn describe(
    working: &Revision,
    rollout: &Rollout,
    error: &str,
    facts: Facts<'_>,
) -> (String, String) {
    let view = facts.view;
    let updated = rollout.revision.pods(view).count();
    let mut pods = rollout.revision.pods(view);
    let still_fails = pods.any(|pod| {
        let is_broken = pod.containers == Containers::Failing || pod.diagnosis.is_some();
        is_broken || health::keeps_restarting(pod)
    });
    let no_return = |why: &str| {
        format!(
            "the update has failed: {error}. It is not taken back, because the former pods cannot \
             start either: {why}"
        )
    };

    match (&rollout.phase, &working.obstacle, &rollout.setback) {
        (Phase::TakenBack, ..) if working.has_later_files => (
            format!("the update has failed, and the former configuration is lost: {error}"),
            "Correct or revert the edit before another pod restarts".to_owned(),
        ),
        (Phase::TakenBack, obstacle, _) => {
            let result = match (obstacle, updated) {
                (Some(Obstacle::Missing(what)), _) => format!("any new pod gets it, as {what}"),
                (_, 0) => "the members keep their former pods and configuration".to_owned(),
                _ => "the members return to their former pods and configuration".to_owned(),
            };
            let at = time(rollout.since);
            (
                format!("the update has failed at {at}, and {result}. The error was: {error}"),
                format!("Correct or revert the edit; {}", next_retry(rollout, facts)),
            )
        }
        _ if rollout.is_kept_out => (
            format!("a member's pod cannot be created with either revision: {error}"),
            match health::can_make_room(view) {
                true => "The update replaces the other pods to make room".to_owned(),
                false => "Too few voters run to replace one of them, so remove the cause, as by \
                          raising the quota"
                    .to_owned(),
            },
        ),
        (_, Some(Obstacle::Missing(what)), _) if still_fails => (
            no_return(what),
            "Correct the edit, or provide what the former pods need".to_owned(),
        ),
        (_, _, Some(setback)) if still_fails => (
            no_return(&setback.message),
            format!(
                "Correct the edit; the former pods are tried again at {}",
                time(rollout.next_return(facts).unwrap_or_default())
            ),
        ),
        _ => (
            "the update has failed before, and is being retried".to_owned(),
            format!("So far {updated} of {} pods have it", view.replicas),
        ),
    }
}

fn next_retry(rollout: &Rollout, facts: Facts<'_>) -> String {
    let due = rollout.next_retry(facts);
    if !facts.is_window_open && !health::has_lost_quorum(facts) {
        format!(
            "the next attempt is in the first update window after {}",
            time(due)
        )
    } else if due > facts.now {
        format!("the next attempt is at {}", time(due))
    } else {
        "the next attempt begins once all voters are ready".to_owned()
    }
}

fn time(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap_or_default()
}

/// Why a pod in doubt halts the update.
pub(super) fn doubt(name: &str, pod: Option<&Pod>) -> String {
    match pod {
        Some(pod) if pod.ready && health::has_just_restarted(pod) => {
            format!("{name} has restarted since it was updated, and must first run for a while")
        }
        Some(pod) if pod.ready => {
            format!("{name} is updated, and must first run for longer than in the last attempt")
        }
        _ => format!("{name} is updated, but not ready yet"),
    }
}

pub(super) fn explain(pod: &str, diagnosis: Option<&Diagnosis>, otherwise: &str) -> String {
    match diagnosis {
        Some(it) => format!("{}: {}", it.reason, pod_message(pod, &it.message)),
        None => pod_message(pod, &format!("{otherwise}; see `kubectl get events`")),
    }
}

impl Revision {
    /// All fields of the pods, and then all settings, in which another revision differs.
    fn differences(&self, other: &Self) -> Vec<String> {
        let mut names = differing(&self.fields(), &other.fields());
        names.extend(differing(&self.settings(), &other.settings()));
        names
    }

    /// The parts of the template. A field of the pod and one of the member's container may share a
    /// name.
    fn fields(&self) -> BTreeSet<(String, String)> {
        let mut fields = BTreeSet::new();
        let mut add = |name: String, place: &str, value: &Value| {
            fields.insert((name, format!("{place}={value}")));
        };

        for (name, value) in entries(&self.template["spec"]) {
            let items = value.as_array().into_iter().flatten();
            let named = items.map(|it| (it["name"].as_str().unwrap_or_default(), it));
            match name.as_str() {
                // This repeats `serviceAccountName`.
                "serviceAccount" => {}
                "containers" | "volumes" => {
                    // The settings stand for the volume of the configuration.
                    let is_apart = |item: &str| match name.as_str() {
                        "containers" => item == CONTAINER,
                        _ => item == CONFIG_VOLUME,
                    };
                    for (item, value) in named.filter(|it| !is_apart(it.0)) {
                        add(format!("{name}.{item}"), "pod", value);
                    }
                }
                _ => add(name.clone(), "pod", value),
            }
        }
        for (name, value) in entries(self.container()) {
            add(name.clone(), "container", value);
        }
        for (name, map) in entries(&self.template["metadata"]) {
            for (key, value) in entries(map).filter(|it| it.0 != CONFIGURATION) {
                add(name.clone(), key, value);
            }
        }
        if let Some(hash) = &self.trusted_cas {
            add("trustedCA".to_owned(), "file", &hash.as_str().into());
        }
        fields
    }

    /// The keys of the first member's configuration, with their values as text.
    fn settings(&self) -> BTreeSet<(String, String)> {
        let text = self.files.values().next();
        let all: Table = text.and_then(|it| it.parse().ok()).unwrap_or_default();

        let mut settings = BTreeSet::new();
        for (section, content) in all {
            match content.as_table() {
                Some(keys) => settings.extend(
                    keys.iter()
                        .map(|(key, value)| (format!("{section}.{key}"), value.to_string())),
                ),
                None => settings.extend([(section, content.to_string())]),
            }
        }
        settings
    }
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

/// The names that have other values on the two sides, or only one side.
fn differing(one: &BTreeSet<(String, String)>, other: &BTreeSet<(String, String)>) -> Vec<String> {
    let names = one.symmetric_difference(other).map(|it| it.0.clone());
    let mut names: Vec<String> = names.collect();
    names.dedup();
    names
}
