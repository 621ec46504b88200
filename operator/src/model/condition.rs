//! The one model of conditions. [`table`] gives each type and reason an [`Effect`], and [`summary`]
//! derives `Healthy`, `Reconciling` and `Stalled` from the effects. kstatus, Argo CD, `kubectl
//! wait` and the alerts read these three; events, the gauge and the doctor read the effects.

pub mod summary;
pub mod table;

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

/// A condition without its transition time and generation, which the report adds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    /// The condition's type.
    pub kind: &'static str,
    /// Whether the condition is true; `None` if that is unknown.
    pub holds: Option<bool>,
    /// The condition's reason in one word.
    pub reason: String,
    /// The condition's message.
    pub message: String,
}

/// The kind of resource that has a condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// An `XmppCluster`.
    Cluster,
    /// An `XmppBridge`.
    Bridge,
}

/// What a condition means for the health of its resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Nothing is wrong.
    Fine,
    /// The owner should know it, but it is part of normal operation.
    Notice,
    /// Something needs attention, but the resource is as its spec says.
    Warning,
    /// The operator is applying the spec.
    Working,
    /// The members do not serve yet. Another condition tells if they fail.
    Unready,
    /// The spec is applied, but something fails.
    Failing,
    /// The spec cannot be applied. The resource is stalled after this grace period.
    Blocked(SignedDuration),
    /// Like [`Self::Blocked`], but a rolling update may be the remedy, so the period starts when
    /// that has ended.
    BlockedAtRest(SignedDuration),
}

impl Subject {
    /// The resource's `kind` in Kubernetes.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Cluster => "XmppCluster",
            Self::Bridge => "XmppBridge",
        }
    }

    /// The effect of one of its conditions.
    pub fn effect(self, condition: &Condition) -> Effect {
        table::row(self, &condition.type_).effect(&condition.status, &condition.reason)
    }
}

impl Effect {
    /// The effect's name in metrics and in the manual.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Fine => "none",
            Self::Notice => "notice",
            Self::Warning => "warning",
            Self::Working | Self::Unready => "progressing",
            Self::Failing => "failing",
            Self::Blocked(_) | Self::BlockedAtRest(_) => "blocked",
        }
    }

    /// The time after which it stalls the resource, if it ever does.
    pub const fn grace(self) -> Option<SignedDuration> {
        match self {
            Self::Blocked(grace) | Self::BlockedAtRest(grace) => Some(grace),
            _ => None,
        }
    }
}

/// Whether a condition of a cluster deserves an event, and a finding of the doctor.
pub fn is_problem(condition: &Condition) -> bool {
    let effect = Subject::Cluster.effect(condition);
    !matches!(effect, Effect::Fine | Effect::Working)
}

/// The conditions of a status that is being written. [`Self::finish`] returns them.
pub struct Conditions<'a> {
    subject: Subject,
    generation: Option<i64>,
    now: Timestamp,
    before: &'a [Condition],
    made: Vec<Condition>,
}

impl<'a> Conditions<'a> {
    /// An empty list that will replace `before`.
    pub const fn new(
        subject: Subject,
        generation: Option<i64>,
        before: &'a [Condition],
        now: Timestamp,
    ) -> Self {
        Self {
            subject,
            generation,
            now,
            before,
            made: Vec::new(),
        }
    }

    /// A condition of the last status.
    pub fn old(&self, kind: &str) -> Option<&'a Condition> {
        self.before.iter().find(|old| old.type_ == kind)
    }

    /// Whether a condition was true in the last status, and the spec is still the same.
    pub fn was_true(&self, kind: &str) -> bool {
        self.old(kind)
            .is_some_and(|old| old.status == "True" && old.observed_generation == self.generation)
    }

    /// A condition of the new status.
    pub fn get(&self, kind: &str) -> Option<&Condition> {
        self.made.iter().find(|it| it.type_ == kind)
    }

    /// The time since a condition's last transition.
    pub fn age(&self, condition: &Condition) -> SignedDuration {
        self.now.duration_since(condition.last_transition_time.0)
    }

    /// Adds a condition as it is, in place of any other of its type.
    pub fn keep(&mut self, condition: Condition) {
        self.made.retain(|it| it.type_ != condition.type_);
        self.made.push(condition);
    }

    /// Sets a condition, whose status is unknown if `holds` is `None`.
    pub fn set(&mut self, kind: &str, holds: Option<bool>, reason: &str, message: &str) {
        #[cfg(test)]
        assert_eq!(
            table::row(self.subject, kind).name,
            kind,
            "add the type to model/condition/table.rs"
        );

        let status = match holds {
            Some(true) => "True",
            Some(false) => "False",
            None => "Unknown",
        };
        // The API server accepts only one word as a reason.
        let word: String = reason.chars().filter(char::is_ascii_alphanumeric).collect();
        let mut new = Condition {
            type_: kind.to_owned(),
            status: status.to_owned(),
            reason: if word.is_empty() {
                "Unknown".to_owned()
            } else {
                word
            },
            message: message.chars().take(2_000).collect(),
            observed_generation: self.generation,
            last_transition_time: Time(self.now),
        };

        if let Some(old) = self.old(kind).filter(|old| self.continues(old, &new)) {
            new.last_transition_time = old.last_transition_time.clone();
        }
        self.keep(new);
    }

    /// Whether the transition time stays. Grace periods count from that time, so they survive a
    /// restart of the operator.
    fn continues(&self, old: &Condition, new: &Condition) -> bool {
        let effect = self.subject.effect(new);
        // An edit may be the correction, and what it needs may arrive a moment after it.
        let is_new_attempt = old.observed_generation != new.observed_generation
            && effect
                .grace()
                .is_some_and(|grace| old.message != new.message || self.age(old) >= grace);

        old.status == new.status
            && self.subject.effect(old).name() == effect.name()
            && !is_new_attempt
    }
}

/// The message of a condition that concerns one pod. Its event has that pod as its subject.
pub(crate) fn pod_message(pod: &str, text: &str) -> String {
    format!("{pod}: {text}")
}

/// The pod in a [`pod_message`]. For other messages, the result is not the name of a pod.
pub(crate) fn pod_in_message(message: &str) -> &str {
    message.split(':').next().unwrap_or_default()
}
