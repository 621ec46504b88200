//! Derives `Healthy`, `Reconciling` and `Stalled` from all other conditions.
//!
//! The last two follow kstatus. They exclude each other, since it obeys the first that it finds.
//! They are absent unless true.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::table::{SPEC_NOT_APPLIED, STARTING};
use super::{Conditions, Effect, Subject};

/// The types that this module derives.
pub const DERIVED: [&str; 3] = ["Healthy", "Reconciling", "Stalled"];

/// Whether the owner wants the cluster to run and to follow its spec.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// The cluster runs.
    Running,
    /// The cluster runs, but edits wait.
    Paused,
    /// The cluster has no pods.
    Hibernated,
}

impl Conditions<'_> {
    /// The conditions with their summary, which ignores those for which `counts` is false.
    pub fn finish(mut self, mode: Mode, counts: impl Fn(&Condition) -> bool) -> Vec<Condition> {
        let mut causes: Vec<_> = self
            .made
            .iter()
            .filter(|it| counts(it))
            .map(|it| (it.clone(), self.subject.effect(it)))
            .filter(|(it, effect)| mode.heeds(it, *effect))
            .collect();
        causes.sort_by_key(|(it, _)| (it.type_ != "Reconciled", it.type_ != "Ready"));

        let first = |test: &dyn Fn(&Condition, Effect) -> bool| {
            causes.iter().find(|it| test(&it.0, it.1)).map(|it| &it.0)
        };
        let stalled = first(&|it, effect| self.is_overdue(it, effect));
        let degraded = first(&|it, _| it.type_ == "Degraded" && it.status == "True");
        let failing = stalled
            .or(degraded)
            .or_else(|| first(&|_, effect| effect == Effect::Failing));
        let pending = first(&|_, effect| effect.grace().is_some())
            .or_else(|| first(&|_, effect| matches!(effect, Effect::Working | Effect::Unready)));

        if let Some(cause) = stalled {
            self.set("Stalled", Some(true), &cause.reason, &cause.message);
            if self.subject == Subject::Cluster && degraded.is_none() {
                self.set("Degraded", Some(true), SPEC_NOT_APPLIED, &cause.message);
            }
        } else if let Some(cause) = pending {
            self.set("Reconciling", Some(true), &cause.reason, &cause.message);
        }

        let (holds, reason, message) = match (failing, pending, mode) {
            (Some(cause), ..) => (Some(false), cause.reason.as_str(), cause.message.as_str()),
            (_, Some(cause), _) => (None, cause.reason.as_str(), cause.message.as_str()),
            (.., Mode::Paused) => (None, "Paused", "the cluster is paused, so edits wait"),
            (.., Mode::Hibernated) => (Some(true), "Hibernated", "the cluster is hibernated"),
            (.., Mode::Running) => (Some(true), "AsDesired", "the spec is applied"),
        };
        self.set("Healthy", holds, reason, message);
        self.made
    }

    fn is_overdue(&self, condition: &Condition, effect: Effect) -> bool {
        // The clock of the previous operator may have been ahead.
        let has_lasted = |it: &Condition| {
            let grace = effect.grace();
            grace.is_some_and(|grace| grace.is_zero() || self.age(it) >= grace)
        };
        let change = self
            .get("Progressing")
            .filter(|_| matches!(effect, Effect::BlockedAtRest(_)));

        has_lasted(condition) && change.is_none_or(|it| it.status == "False" && has_lasted(it))
    }
}

impl Mode {
    /// A suspended cluster makes no progress, so nobody should wait for any. Its spec can still be
    /// refused.
    fn heeds(self, condition: &Condition, effect: Effect) -> bool {
        let is_expiry = matches!(
            condition.reason.as_str(),
            "CaExpired" | "CertificateExpired"
        );
        match (self, effect) {
            // Nobody has edited anything, and no client sees the certificate.
            (Self::Hibernated, _) if is_expiry => false,
            (Self::Running, _) | (_, Effect::Blocked(_)) | (Self::Paused, Effect::Failing) => true,
            (Self::Paused, _) => false,
            (Self::Hibernated, _) => matches!(condition.type_.as_str(), "Degraded" | "Progressing"),
        }
    }
}

/// Whether a grace period is running. No watch reports its end.
pub fn is_timed(subject: Subject, conditions: &[Condition]) -> bool {
    let waits = |it: &Condition| it.reason == STARTING || subject.effect(it).grace().is_some();
    conditions.iter().any(|it| it.type_ == "Reconciling") && conditions.iter().any(waits)
}
