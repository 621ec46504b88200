//! Wrong edits in the model: templates that fail, a quota, and the operator's revisions.
//!
//! | Rule | Checked in |
//! |---|---|
//! | A template that fails on one voter reaches no second one, if another can start. | [`Model::check_spread`] |
//! | No pod is deleted whose replacement would be refused. | [`Model::execute`] |
//! | From every state, a correct manifest leads to a ready cluster. | [`Model::settle`] |
//!
//! The last rule has one exception: a voter's pod does not fit the quota, and fewer than three
//! other voters run. The operator then stops none of them, and says so. The random histories have
//! no template so large that two pods fill the quota.

use super::*;
use crate::plan::revision::{Facts, Obstacle, Revision, oldest_running};

impl Model {
    pub(super) fn edit(&mut self, template: Template) {
        self.templates.push(template);
        self.ask_for(self.templates.len() - 1);
    }

    fn ask_for(&mut self, template: usize) {
        self.asked = template;
        self.generation += 1;
    }

    /// The checks before the deletion of a pod.
    pub(super) fn may_delete(&self, at: usize) -> bool {
        self.admits(self.present, at) && !(self.slots[at].up && self.lacks_secret(self.present))
    }

    /// Checks the template with which a pod is about to be created.
    pub(super) fn check_spread(&self, ordinal: usize) {
        let votes = |at: usize| self.group.values().any(|it| *it == (at, true));
        let is_completed = self
            .revisions
            .rollout
            .iter()
            .any(|it| it.completed.is_some());
        let mut others = self.slots.iter().enumerate();
        let has_failed = others.any(|(at, it)| {
            let fails = it.exists && it.obstacle(&self.templates).is_some();
            // Once all voters have run an update, new pods get it until one reports an error.
            let is_known = it.was_seen && (!is_completed || it.age > 2);
            fails && is_known && it.template == self.present && votes(at)
        });

        // The operator learns that an image is gone, or has returned, only by trying it.
        let working = self.revisions.working.as_ref();
        let working = working.map_or(0, |it| it.built.parse().expect("a number"));
        let has_fallback = !self.damaged.contains(&working)
            && self.templates[working].fault.is_none()
            && self.admits(working, ordinal);
        let is_news = self.changed_at + 2 * TICK as i64 > self.now;
        assert!(
            !(self.has_rules && has_failed && votes(ordinal) && has_fallback && !is_news),
            "a failed template reaches a second voter\n{self:#?}"
        );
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

        let lacking = (0..self.templates.len()).filter(|it| self.lacks_secret(*it));
        let facts = Facts {
            names: &names(),
            view,
            present: Some(&present),
            missing: &lacking.map(|it| (it.to_string(), String::new())).collect(),
            level: None,
            generation: self.generation,
            is_window_open: self.is_window_open,
            now: self.now,
        };
        let desired = revision(&self.asked.to_string());
        let mut next = known.advance(desired, facts);
        let mut slots = self.slots.iter();
        let pod = slots.rposition(|it| it.exists && it.template != self.asked);
        let is_refused = pod.is_some_and(|at| !self.admits(self.asked, at));
        let are_all_ready = (0..view.replicas).all(|it| view.pod(it).is_some_and(|it| it.ready));
        let is_checked = self.present != self.asked || are_all_ready;
        if let Some(update) = next.to_check().filter(|_| is_checked && is_refused) {
            update.obstacle = Some(Obstacle::Refused(String::new()));
        }

        let offered = next.offered().map(|it| it.built.parse().expect("a number"));
        self.present = offered.unwrap_or(self.asked);
        self.revisions = next;
        (&self.revisions, self.present) != (&before.0, before.1)
    }

    pub(super) fn run(&mut self, ticks: usize) {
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

    pub(super) fn failures(&self) -> u32 {
        let rollout = self.revisions.rollout.as_ref();
        rollout
            .and_then(|it| it.failure.as_ref())
            .map_or(0, |it| it.count)
    }

    pub(super) fn is_whole_with(&self, template: usize) -> bool {
        let members = &self.slots[..usize::try_from(self.desired).expect("positive")];
        members.iter().all(|it| it.up && it.template == template)
    }

    /// The template of so many edits ago.
    const fn former(&self, back: usize) -> usize {
        self.templates.len().saturating_sub(1 + back)
    }

    /// The pods that run come first, so that a mishap costs two clusters the same.
    fn ranked(&self, rank: usize) -> usize {
        let mut ordinals = Vec::from_iter(0..self.slots.len());
        ordinals.sort_by_key(|at| !self.slots[*at].up);
        ordinals[rank]
    }

    pub(super) fn suffer(&mut self, mishap: &Mishap) {
        match *mishap {
            Mishap::Wait(ticks) => self.run(ticks),
            Mishap::Edit(template) => self.edit(template),
            Mishap::Revert(back) => self.ask_for(self.former(back)),
            Mishap::Lose(back, fault) => {
                let template = self.former(back);
                self.templates[template].fault.get_or_insert(fault);
                self.damaged.insert(template);
                self.changed_at = self.now;
            }
            Mishap::Arrive(back) => {
                let template = self.former(back);
                let fault = &mut self.templates[template].fault;
                fault.take_if(|it| matches!(it, Fault::Image | Fault::Secret));
            }
            Mishap::Window(is_open) => self.is_window_open = is_open,
            Mishap::Want(desired) => self.desired = desired,
            Mishap::Crash(rank) => {
                let at = self.ranked(rank);
                self.slots[at].crash();
            }
            Mishap::Delete(rank) => self.delete(self.ranked(rank)),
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

#[derive(Clone, Debug)]
pub(super) enum Mishap {
    Wait(usize),
    Edit(Template),
    /// The manifest of so many edits ago.
    Revert(usize),
    /// The Secret or the image of the manifest of so many edits ago disappears.
    Lose(usize, Fault),
    /// It appears.
    Arrive(usize),
    /// The update window opens or closes.
    Window(bool),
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

pub(super) fn mishap() -> impl Strategy<Value = Mishap> {
    prop_oneof![
        4 => (0..8_usize).prop_map(Mishap::Wait),
        1 => (8..80_usize).prop_map(Mishap::Wait),
        3 => prop::sample::select(&FAULTS[..]).prop_map(|it| Mishap::Edit(Template::failing(it))),
        2 => prop::sample::select(&[1, 2, 4, 14][..]).prop_map(|it| Mishap::Edit(Template::sized(it))),
        1 => Just(Mishap::Edit(Template::failing(Fault::Secret))),
        1 => (2..70_u64).prop_map(|it| Mishap::Edit(Template::failing(Fault::Late(it)))),
        1 => (1..3_usize).prop_map(Mishap::Revert),
        3 => (0..3_usize, prop::sample::select(&[Fault::Image, Fault::Secret][..]))
            .prop_map(|(back, fault)| Mishap::Lose(back, fault)),
        2 => (0..3_usize).prop_map(Mishap::Arrive),
        1 => any::<bool>().prop_map(Mishap::Window),
        1 => prop::sample::select(&[1, 3, 5][..]).prop_map(Mishap::Want),
        2 => (0..5_usize).prop_map(Mishap::Crash),
        2 => (0..5_usize).prop_map(Mishap::Delete),
        1 => (1..6_usize).prop_map(Mishap::OperatorAway),
        1 => Just(Mishap::OperatorKilled),
    ]
}

pub(super) fn running(members: i32) -> Model {
    let mut model = Model::new(members);
    model.settle();
    model.run(2);
    model
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    #[test]
    fn after_any_wrong_edits_a_correct_manifest_leads_to_a_ready_cluster(
        // With the largest size, only two members fit the quota.
        first in prop::sample::select(vec![
            Template::sized(1), Template::sized(2), Template::sized(4), Template::failing(Fault::Isolated),
        ]),
        mishaps in prop::collection::vec(mishap(), 0..24),
        is_edited: bool,
    ) {
        let mut model = Model::new(3);
        model.templates[0] = first;
        model.run(20);

        for mishap in &mishaps {
            model.suffer(mishap);
        }
        // A manifest that has become correct needs no further edit.
        if is_edited || model.templates[model.asked] != Template::CORRECT {
            model.edit(Template::CORRECT);
        }
        model.is_window_open = true;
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
        let is_tried = fault != Fault::Policy;
        assert_eq!(
            model.failures(),
            u32::from(is_tried),
            "{fault:?}\n{model:#?}"
        );
        assert!(model.is_whole_with(0), "{fault:?}\n{model:#?}");
    }
}

#[test]
fn an_edit_that_returns_to_a_failed_update_does_not_offer_it() {
    for fault in [Fault::Image, Fault::Hang] {
        let mut model = running(3);
        for mishap in [
            Mishap::Edit(Template::failing(fault)),
            Mishap::Delete(2),
            Mishap::Edit(Template::sized(2)),
            Mishap::Edit(Template::CORRECT),
            Mishap::Revert(2),
            Mishap::Delete(1),
        ] {
            model.suffer(&mishap);
        }
        assert_eq!(model.slots[1].template, 0, "{fault:?}\n{model:#?}");
    }
}

#[test]
fn retries_slow_down_and_succeed_once_the_image_is_there() {
    let mut model = running(3);
    model.edit(Template::failing(Fault::Image));
    model.run(360);
    assert_eq!(model.failures(), 5, "in an hour");

    model.templates[1] = Template::CORRECT;
    model.run(300);
    assert!(model.is_whole_with(1) && model.revisions.rollout.is_none());
}

#[test]
fn an_edit_makes_a_retry_due_but_the_only_voter_is_tried_seldom() {
    for (members, failures) in [(3, [2, 6]), (1, [1, 3])] {
        let mut model = running(members);
        model.edit(Template::failing(Fault::Crash));
        while model.failures() == 0 {
            model.run(1);
        }

        model.generation += 1;
        model.run(16);
        let at_once = model.failures();
        model.run(400);
        assert_eq!([at_once, model.failures()], failures, "{model:#?}");
    }
}

#[test]
fn a_refused_edit_restarts_nothing_and_applies_once_it_is_accepted() {
    for template in [Template::failing(Fault::Policy), Template::sized(14)] {
        let mut model = running(1);
        model.edit(template);
        model.run(100);
        assert_eq!((model.stopped_by_us, model.present), (0, 0));

        model.templates[1] = Template::CORRECT;
        model.run(10);
        assert!(model.is_whole_with(1));
    }
}

#[test]
fn an_update_that_has_fitted_only_while_a_pod_was_missing_is_refused_again() {
    let mut model = running(3);
    model.edit(Template::sized(10));
    model.run(4);
    model.delete(1);
    // The pod returns before the operator has written the StatefulSet.
    model.revise(&mut model.view());
    assert_eq!(std::mem::replace(&mut model.present, 0), 1);
    model.tick();
    model.present = 1;

    model.run(20);
    assert_eq!((model.stopped_by_us, model.present), (0, 0));
    assert!(model.slots.iter().all(|it| !it.hidden), "{model:#?}");
}

#[test]
fn a_correction_makes_room_for_a_voter_that_the_quota_keeps_out() {
    for missing in 0..5 {
        for is_pruned in [false, true] {
            // The pods use 4, 4, 3 and 3 of 14.
            let mut model = running(5);
            model.is_window_open = false;
            model.templates[0] = Template::sized(2);
            model.templates.push(Template::sized(3));
            for at in [1, 2] {
                model.slots[(missing + at) % 5].template = 1;
            }
            model.delete(missing);
            model.edit(Template::CORRECT);
            if is_pruned {
                model.suffer(&Mishap::Lose(2, Fault::Secret));
            }

            model.run(80);
            assert!(model.is_whole_with(2), "{missing}\n{model:#?}");
            assert_eq!((model.voters().len(), model.stopped_by_us), (5, 4));
        }
    }
}

#[test]
fn a_correction_makes_room_for_the_fourth_voter_of_a_growing_cluster() {
    // The pods use 5, 5 and 3 of 14, so that stopping one would cost the quorum.
    let mut model = running(3);
    model.desired = 5;
    while model.voters().len() < 4 {
        model.run(1);
    }
    model.templates[0] = Template::sized(4);
    model.templates.push(Template::sized(2));
    model.slots[2].template = 1;
    model.delete(3);
    model.delete(4);

    model.edit(Template::CORRECT);
    model.settle();
}

#[test]
fn neither_of_two_voters_is_stopped_to_make_room_for_the_third() {
    let mut model = running(3);
    model.templates[0] = Template::sized(6);
    model.delete(2);
    model.edit(Template::CORRECT);
    model.run(240);
    assert_eq!((model.voters().len(), model.stopped_by_us), (3, 0));

    let facts = Facts {
        names: &names(),
        view: &model.view(),
        present: None,
        missing: &BTreeMap::new(),
        level: None,
        generation: model.generation,
        is_window_open: true,
        now: model.now,
    };
    let problem = model.revisions.problem(facts).expect("it is reported");
    assert!(problem.message.contains("Too few voters"), "{problem:?}");

    model.templates[0] = Template::sized(4);
    model.settle();
}

#[test]
fn a_stranded_voter_gets_the_correction_if_new_pods_keep_the_working_revision_out() {
    let mut model = running(1);
    model.templates[0] = Template::sized(4);
    model.edit(Template::failing(Fault::Hang));
    model.run(8);
    for mishap in [Mishap::Edit(Template::sized(4)), Mishap::Want(5)] {
        model.suffer(&mishap);
    }
    model.edit(Template::CORRECT);
    model.settle();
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
    model.run(60);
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
            missing: &BTreeMap::new(),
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
