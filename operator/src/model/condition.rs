//! What a step reports for one condition of the status, and which conditions are problems.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

/// A condition without its transition time and generation, which the report adds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    /// Its type.
    pub kind: &'static str,
    /// Whether it is true; `None` if that is unknown.
    pub holds: Option<bool>,
    /// Its reason in one word.
    pub reason: String,
    /// Its message.
    pub message: String,
}

/// Whether a condition reports a problem. A new type does so by being false, and needs no entry
/// here.
#[must_use]
pub fn is_problem(condition: &Condition) -> bool {
    let bad = match condition.type_.as_str() {
        "Progressing" | "UpdateAvailable" => return false,
        "Conflict" | "Degraded" | "ErasurePending" | "Isolated" => "True",
        _ => "False",
    };

    // The owner wants it so, and every new member fills its store.
    let is_usual = matches!(condition.reason.as_str(), "Hibernated" | "StoreFilling");
    condition.status == bad && !is_usual
}

/// The message of a condition that concerns one pod. Its event has that pod as its subject.
pub(crate) fn pod_message(pod: &str, text: &str) -> String {
    format!("{pod}: {text}")
}

/// The pod in a [`pod_message`]. For other messages, the result is not the name of a pod.
pub(crate) fn pod_in_message(message: &str) -> &str {
    message.split(':').next().unwrap_or_default()
}
