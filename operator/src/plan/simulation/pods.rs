//! What the StatefulSet's controller and the kubelets make of a template in the model.

use super::*;
use crate::model::Diagnosis;

/// Seconds between two ticks.
pub(super) const TICK: u64 = 10;
/// The sum of the sizes of all pods. Seven of the smallest fit.
const QUOTA: u32 = 14;
/// What a RuntimeClass adds to the size of each pod.
const OVERHEAD: u32 = 1;
/// The kubelet pauses before a restart unless the container has run for so many ticks.
const FORGIVEN: u64 = 60;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Template {
    pub(super) fault: Option<Fault>,
    /// The template's share of the quota.
    size: u32,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Fault {
    Image,
    /// A Secret or ConfigMap is missing. This is the only fault that the operator can look up.
    Secret,
    Crash,
    /// A container crashes so many ticks after each start.
    Late(u64),
    Unschedulable,
    Policy,
    /// The template's pods report no error, as with a volume that does not attach.
    Hang,
    /// The pod's member runs, but reaches no other one.
    Isolated,
}

impl Template {
    pub(super) const CORRECT: Self = Self::sized(1);

    pub(super) const fn sized(size: u32) -> Self {
        Self { fault: None, size }
    }

    pub(super) const fn failing(fault: Fault) -> Self {
        Self {
            fault: Some(fault),
            size: 1,
        }
    }
}

impl Slot {
    pub(super) const fn crash(&mut self) {
        if self.up {
            self.is_looping = self.restarts > 0 && self.ran < FORGIVEN;
            (self.up, self.caught_up, self.away) = (false, false, 3);
        }
    }

    /// What keeps the pod's containers from starting now.
    pub(super) fn obstacle(&self, templates: &[Template]) -> Option<Fault> {
        templates[self.template].fault.filter(|fault| match fault {
            _ if self.up => false,
            Fault::Secret | Fault::Crash => true,
            Fault::Image | Fault::Unschedulable | Fault::Hang => !self.has_started,
            Fault::Late(_) | Fault::Policy | Fault::Isolated => false,
        })
    }
}

impl Model {
    /// Whether the API server accepts a pod of the template, in place of any at this ordinal.
    pub(super) fn admits(&self, template: usize, ordinal: usize) -> bool {
        let size = |template: usize| self.templates[template].size + OVERHEAD;
        let others = self.slots.iter().enumerate();
        let others = others.filter(|(at, it)| *at != ordinal && it.exists);
        let used: u32 = others.map(|(_, it)| size(it.template)).sum();
        self.templates[template].fault != Some(Fault::Policy) && used + size(template) <= QUOTA
    }

    pub(super) fn lacks_secret(&self, template: usize) -> bool {
        self.templates[template].fault == Some(Fault::Secret)
    }

    pub(super) fn is_isolated(&self, slot: &Slot) -> bool {
        self.templates[slot.template].fault == Some(Fault::Isolated)
    }

    /// The StatefulSet's controller tries to create a pod.
    pub(super) fn create(&mut self, ordinal: usize) {
        if self.admits(self.present, ordinal) {
            self.check_spread(ordinal);
            let slot = &mut self.slots[ordinal];
            *slot = Slot {
                exists: true,
                away: 1,
                id: slot.id,
                template: self.present,
                ..Slot::default()
            };
        }
    }

    /// The kubelet looks after a pod.
    pub(super) fn run_pod(&mut self, ordinal: usize) {
        let slot = &mut self.slots[ordinal];
        slot.age += 1;
        slot.found = slot.found.saturating_sub(1);

        if let Some(fault) = slot.obstacle(&self.templates) {
            slot.restarts += u32::from(fault == Fault::Crash);
        } else if slot.away > 0 {
            slot.away -= 1;
        } else if !slot.up {
            slot.restarts += u32::from(slot.has_started);
            (slot.up, slot.has_started, slot.ran) = (true, true, 0);
            if slot.id.is_none() {
                slot.id = Some(self.next_id);
                self.next_id += 1;
            }
        } else {
            (slot.caught_up, slot.ran) = (true, slot.ran + 1);
            let fault = self.templates[slot.template].fault;
            if matches!(fault, Some(Fault::Late(ticks)) if slot.ran >= ticks) {
                slot.crash();
            }
        }
    }

    /// What Kubernetes says about a pod.
    pub(super) fn describe(&self, slot: &Slot, pod: &mut Pod) {
        let fault = slot.obstacle(&self.templates);
        let has_crashed = !slot.up && slot.has_started;
        let (containers, reason) = match fault.filter(|_| slot.age > 1) {
            Some(Fault::Image) => (Containers::Failing, Some("ImagePullBackOff")),
            Some(Fault::Secret) => (Containers::Failing, Some("CreateContainerConfigError")),
            Some(Fault::Crash) => (Containers::Failing, Some("CrashLoopBackOff")),
            Some(Fault::Unschedulable) => (Containers::Sound, Some("Unschedulable")),
            // The kubelet's first pause is as long as a tick.
            None if has_crashed && slot.is_looping && slot.away > 1 => {
                (Containers::Failing, Some("CrashLoopBackOff"))
            }
            None if has_crashed => (Containers::Crashed, Some("CrashLoopBackOff")),
            _ => (Containers::Sound, None),
        };

        let time = |ticks: u64| Duration::from_secs(ticks * TICK);
        pod.containers = containers;
        pod.diagnosis = reason.map(diagnosis);
        pod.machine = (fault != Some(Fault::Unschedulable)).then(|| "node".to_owned());
        pod.age = time(slot.age);
        pod.restarts = slot.restarts;
        pod.since_restart = (slot.restarts > 0).then(|| time(slot.ran * u64::from(slot.up)));
        pod.unready_for = time(slot.unready);
        pod.revision = Some(slot.template.to_string());
        pod.outdated = slot.template != self.present;
    }

    pub(super) fn creation_diagnosis(&self) -> Option<Diagnosis> {
        let mut desired = 0..usize::try_from(self.replicas).expect("positive");
        let is_refused = desired.any(|at| !self.slots[at].exists && !self.admits(self.present, at));
        is_refused.then(|| diagnosis("FailedCreate"))
    }
}

fn diagnosis(reason: &str) -> Diagnosis {
    Diagnosis {
        reason: reason.to_owned(),
        message: String::new(),
    }
}
