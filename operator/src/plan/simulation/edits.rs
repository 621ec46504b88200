//! Wrong edits in the model: templates that fail, a quota, and the operator's revisions.
//!
//! | Rule | Checked in |
//! |---|---|
//! | A template that fails on one voter reaches no second one. | [`Model::create`] |
//! | No pod is deleted whose replacement would be refused. | [`Model::execute`] |
//! | A correct manifest leads to a ready cluster. | [`Model::settle`] |

use super::*;
use crate::model::Diagnosis;
use crate::plan::revision::{Facts, Phase, Revision, oldest_running};

/// Seconds between two ticks.
pub(super) const TICK: u64 = 10;
/// The sum of the sizes of all pods.
const QUOTA: u32 = 8;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Template {
    pub(super) fault: Option<Fault>,
    /// The template's share of the quota.
    size: u32,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Fault {
    Image,
    Crash,
    Unschedulable,
    Policy,
    /// The template's pods report no error, as with a volume that does not attach.
    Hang,
}

impl Template {
    pub(super) const CORRECT: Self = Self::sized(1);

    const fn sized(size: u32) -> Self {
        Self { fault: None, size }
    }

    const fn failing(fault: Fault) -> Self {
        Self {
            fault: Some(fault),
            size: 1,
        }
    }
}

impl Model {
    pub(super) fn edit(&mut self, template: Template) {
        self.templates.push(template);
        self.ask_for(self.templates.len() - 1);
    }

    fn ask_for(&mut self, template: usize) {
        self.asked = template;
        self.generation += 1;
    }

    /// Whether the API server accepts a pod of the template, in place of any at this ordinal.
    pub(super) fn admits(&self, template: usize, ordinal: usize) -> bool {
        let others = self.slots.iter().enumerate();
        let others = others.filter(|(at, it)| *at != ordinal && it.exists);
        let used: u32 = others.map(|(_, it)| self.templates[it.template].size).sum();
        let Template { fault, size } = self.templates[template];
        fault != Some(Fault::Policy) && used + size <= QUOTA
    }

    /// The StatefulSet's controller tries to create a pod.
    pub(super) fn create(&mut self, ordinal: usize) {
        if !self.admits(self.present, ordinal) {
            return;
        }

        let votes = |at: usize| self.group.values().any(|it| *it == (at, true));
        let mut others = self.slots.iter().enumerate();
        let has_failed = others.any(|(at, it)| {
            let fails = it.exists && !it.up && self.templates[it.template].fault.is_some();
            fails && it.was_seen && it.template == self.present && votes(at)
        });
        assert!(
            !(has_failed && votes(ordinal)),
            "a failed template reaches a second voter\n{self:#?}"
        );

        let slot = &mut self.slots[ordinal];
        *slot = Slot {
            exists: true,
            away: 1,
            id: slot.id,
            template: self.present,
            ..Slot::default()
        };
    }

    /// What Kubernetes says about a pod.
    pub(super) fn describe(&self, slot: &Slot, pod: &mut Pod) {
        let fault = self.templates[slot.template].fault.filter(|_| !slot.up);
        let (containers, reason) = match fault.filter(|_| slot.age > 1) {
            Some(Fault::Image) => (Containers::Failing, Some("ImagePullBackOff")),
            Some(Fault::Crash) => (Containers::Failing, Some("CrashLoopBackOff")),
            Some(Fault::Unschedulable) => (Containers::Sound, Some("Unschedulable")),
            None if !slot.up && slot.age > 2 => (Containers::Crashed, Some("CrashLoopBackOff")),
            _ => (Containers::Sound, None),
        };

        pod.containers = containers;
        pod.diagnosis = reason.map(diagnosis);
        pod.machine = (fault != Some(Fault::Unschedulable)).then(|| "node".to_owned());
        pod.age = Duration::from_secs(slot.age * TICK);
        pod.revision = Some(slot.template.to_string());
        pod.outdated = slot.template != self.present;
    }

    pub(super) fn creation_diagnosis(&self) -> Option<Diagnosis> {
        let mut desired = 0..usize::try_from(self.replicas).expect("positive");
        let is_refused = desired.any(|at| !self.slots[at].exists && !self.admits(self.present, at));
        is_refused.then(|| diagnosis("FailedCreate"))
    }

    /// The steps *recall* and *revise*. Returns whether they have changed an object.
    pub(super) fn revise(&mut self, view: &mut View) -> bool {
        let before = (self.revisions.clone(), self.present);
        if !self.has_revisions {
            self.present = self.asked;
            return self.present != before.1;
        }

        let revision = |template: &str| Revision {
            built: template.to_owned(),
            ..Revision::default()
        };
        let mut known = self.revisions.clone();
        if known.working.is_none() {
            known.working = oldest_running(view).map(revision);
        }
        let present = self.present.to_string();
        known.restrain(view, Some(&present));

        let facts = Facts {
            names: &names(),
            view,
            present: Some(&present),
            level: None,
            generation: self.generation,
            is_window_open: self.is_window_open,
            now: self.now,
        };
        let desired = revision(&self.asked.to_string());
        let mut next = known.clone().advance(desired, facts);
        let is_offered = next.rollout.iter().any(|it| it.phase == Phase::Offered);
        let mut slots = self.slots.iter();
        let pod = slots.rposition(|it| it.exists && it.template != self.asked);
        let is_refused = pod.is_some_and(|at| !self.admits(self.asked, at));
        if is_offered && self.present != self.asked && is_refused {
            next.refuse(&known, "refused".to_owned(), facts);
        }

        let offered = next.offered().map(|it| it.built.parse().expect("a number"));
        self.present = offered.unwrap_or(self.asked);
        self.revisions = next;
        (&self.revisions, self.present) != (&before.0, before.1)
    }

    fn run(&mut self, ticks: usize) {
        for _ in 0..ticks {
            self.tick();
            self.reconcile();
        }
    }

    /// The pod ends, by whatever hand.
    fn delete(&mut self, at: usize) {
        self.slots[at] = Slot {
            id: self.slots[at].id,
            ..Slot::default()
        };
    }

    fn failures(&self) -> u32 {
        let rollout = self.revisions.rollout.as_ref();
        rollout
            .and_then(|it| it.failure.as_ref())
            .map_or(0, |it| it.count)
    }

    fn is_whole_with(&self, template: usize) -> bool {
        let members = &self.slots[..usize::try_from(self.desired).expect("positive")];
        members.iter().all(|it| it.up && it.template == template)
    }

    fn suffer(&mut self, mishap: &Mishap) {
        match *mishap {
            Mishap::Wait(ticks) => self.run(ticks),
            Mishap::Edit(template) => self.edit(template),
            Mishap::Revert(back) => self.ask_for(self.templates.len().saturating_sub(1 + back)),
            Mishap::Want(desired) => self.desired = desired,
            Mishap::Crash(at) => self.crash(at),
            Mishap::Delete(at) => self.delete(at),
            Mishap::OperatorAway(ticks) => (0..ticks).for_each(|_| self.tick()),
            Mishap::OperatorKilled => {
                let present = self.present;
                self.revise(&mut self.view());
                self.present = present;
            }
        }
        self.run(1);
    }
}

fn diagnosis(reason: &str) -> Diagnosis {
    Diagnosis {
        reason: reason.to_owned(),
        message: String::new(),
    }
}

#[derive(Clone, Debug)]
enum Mishap {
    Wait(usize),
    Edit(Template),
    /// The manifest of so many edits ago.
    Revert(usize),
    Want(i32),
    Crash(usize),
    /// A deletion or an eviction.
    Delete(usize),
    OperatorAway(usize),
    /// Between its writes of the ConfigMap and of the StatefulSet.
    OperatorKilled,
}

const FAULTS: [Fault; 5] = [
    Fault::Image,
    Fault::Crash,
    Fault::Unschedulable,
    Fault::Policy,
    Fault::Hang,
];

fn mishap() -> impl Strategy<Value = Mishap> {
    prop_oneof![
        4 => (0..8_usize).prop_map(Mishap::Wait),
        1 => (8..80_usize).prop_map(Mishap::Wait),
        3 => prop::sample::select(&FAULTS[..]).prop_map(|it| Mishap::Edit(Template::failing(it))),
        2 => prop::sample::select(&[1, 2, 3, 9][..]).prop_map(|it| Mishap::Edit(Template::sized(it))),
        1 => (1..3_usize).prop_map(Mishap::Revert),
        1 => prop::sample::select(&[1, 3, 5][..]).prop_map(Mishap::Want),
        2 => (0..5_usize).prop_map(Mishap::Crash),
        2 => (0..5_usize).prop_map(Mishap::Delete),
        1 => (1..6_usize).prop_map(Mishap::OperatorAway),
        1 => Just(Mishap::OperatorKilled),
    ]
}

fn running(members: i32) -> Model {
    let mut model = Model::new(members);
    model.settle();
    model.run(2);
    model
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    #[test]
    fn after_any_wrong_edits_a_correct_manifest_leads_to_a_ready_cluster(
        first_size in 1..4_u32,
        mishaps in prop::collection::vec(mishap(), 0..24),
    ) {
        // With the largest size, only two members fit the quota.
        let mut model = Model::new(3);
        model.templates[0] = Template::sized(first_size);
        model.run(20);

        for mishap in &mishaps {
            model.suffer(mishap);
        }
        model.edit(Template::CORRECT);
        model.settle();
    }
}

#[test]
fn a_failed_update_is_taken_back_although_another_pod_ends_meanwhile() {
    for (fault, members) in FAULTS
        .into_iter()
        .flat_map(|it| [(it, 1), (it, 3), (it, 5)])
    {
        let mut model = running(members);
        model.is_window_open = false;
        model.edit(Template::failing(fault));
        model.run(8);
        if members > 1 {
            model.delete(1);
        }

        model.run(80);
        assert_eq!(model.failures(), 1, "{fault:?}\n{model:#?}");
        assert!(model.is_whole_with(0), "{fault:?}\n{model:#?}");
    }
}

#[test]
fn retries_slow_down_and_succeed_once_the_image_is_there() {
    let mut model = running(3);
    model.edit(Template::failing(Fault::Image));
    model.run(360);
    assert_eq!(model.failures(), 5, "in an hour");

    model.templates[1] = Template::CORRECT;
    model.run(240);
    assert!(model.is_whole_with(1) && model.revisions.rollout.is_none());
}

#[test]
fn an_edit_makes_a_retry_due_but_the_only_voter_is_never_spared() {
    for (members, failures) in [(3, 2), (1, 1)] {
        let mut model = running(members);
        model.edit(Template::failing(Fault::Crash));
        while model.failures() == 0 {
            model.run(1);
        }

        model.generation += 1;
        model.run(16);
        assert_eq!(model.failures(), failures, "{model:#?}");
        model.run(400);
        assert_eq!(model.failures() == 1, members == 1);
    }
}

#[test]
fn a_refused_edit_restarts_nothing_and_applies_once_it_is_accepted() {
    for template in [Template::failing(Fault::Policy), Template::sized(9)] {
        let mut model = running(1);
        model.edit(template);
        model.run(100);
        assert_eq!((model.stopped_by_us, model.failures()), (0, 1));

        model.templates[1] = Template::CORRECT;
        model.run(10);
        assert!(model.is_whole_with(1));
    }
}

#[test]
fn an_update_is_retried_on_the_member_that_cannot_return() {
    let mut model = running(3);
    model.templates[0] = Template::failing(Fault::Crash);
    model.edit(Template::failing(Fault::Crash));
    model.run(10);
    assert_eq!(model.failures(), 1);

    let update = model.asked;
    model.templates[update] = Template::CORRECT;
    model.run(120);
    assert!(model.is_whole_with(update), "{model:#?}");
}

#[test]
fn an_update_that_starts_late_goes_on_if_its_return_is_refused() {
    let mut model = running(3);
    model.edit(Template::failing(Fault::Crash));
    while model.failures() == 0 {
        model.run(1);
    }

    model.templates[1] = Template::CORRECT;
    model.templates[0] = Template::failing(Fault::Policy);
    model.run(120);
    assert!(model.is_whole_with(1), "{model:#?}");
}

#[test]
fn a_template_that_fits_no_node_stops_no_voter_while_the_cluster_grows() {
    for (before, after) in [(1, 3), (3, 5)] {
        let mut model = running(before);
        model.is_window_open = false;
        model.edit(Template::failing(Fault::Unschedulable));
        model.desired = after;
        model.run(120);
        assert!(model.is_whole_with(0), "{model:#?}");
        assert_eq!((model.stopped_by_us, model.failures()), (0, 1));
    }
}

#[test]
fn no_retry_begins_while_the_cluster_shrinks_to_one_member() {
    let mut model = running(3);
    model.edit(Template::failing(Fault::Image));
    model.run(10);
    (model.desired, model.generation) = (1, model.generation + 1);
    model.run(120);
    assert!(
        model.is_whole_with(0) && model.failures() == 1,
        "{model:#?}"
    );
}

#[test]
fn the_working_revision_is_not_started_after_the_level_has_risen() {
    let mut model = running(1);
    model.delete(0);
    let known = Revisions {
        level: Some(9),
        ..model.revisions.clone()
    };

    for (level, is_kept) in [(9, true), (10, false)] {
        let facts = Facts {
            names: &names(),
            view: &model.view(),
            present: None,
            level: Some(level),
            generation: 0,
            is_window_open: true,
            now: 0,
        };
        let next = known.clone().advance(Revision::default(), facts);
        assert_eq!(next.working.is_some(), is_kept);
    }
}

#[test]
#[should_panic(expected = "a failed template reaches a second voter")]
fn without_revisions_a_deleted_pod_gets_the_failed_template() {
    let mut model = running(3);
    model.has_revisions = false;
    model.edit(Template::failing(Fault::Image));
    model.run(10);
    model.delete(0);
    model.run(1);
}

#[test]
#[should_panic(expected = "its replacement is refused")]
fn without_dry_runs_a_policy_costs_a_pod() {
    let mut model = running(3);
    model.has_revisions = false;
    model.edit(Template::failing(Fault::Policy));
    model.run(10);
}
