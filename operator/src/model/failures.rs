//! Counts the failures of planned steps, so that a step that keeps failing lets later ones pass.

use std::collections::BTreeMap;

use super::Step;

/// Consecutive failures, by kind of step and pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Failures(BTreeMap<(&'static str, Option<String>), u32>);

impl Failures {
    /// How often the step has failed.
    pub fn count(&self, step: &Step) -> u32 {
        self.0.get(&key(step)).copied().unwrap_or(0)
    }

    /// Whether the step has failed too often for a race to explain it.
    pub fn persist(&self, step: &Step) -> bool {
        self.count(step) >= MAX_ATTEMPTS
    }

    /// Counts a failure.
    pub fn failed(&mut self, step: &Step) {
        let count = self.0.entry(key(step)).or_default();
        *count = count.saturating_add(1);
    }

    /// The step has not failed. It may have been the correction, so each other one is tried again.
    pub fn passed(&mut self, step: &Step) {
        if *step == Step::Rest {
            self.0.clear();
        }
        self.0.remove(&key(step));

        for count in self.0.values_mut() {
            *count = (*count).min(MAX_ATTEMPTS - 1);
        }
    }
}

fn key(step: &Step) -> (&'static str, Option<String>) {
    (step.name(), step.pod().map(str::to_owned))
}

const MAX_ATTEMPTS: u32 = 3;
