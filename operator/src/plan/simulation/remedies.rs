//! The world changes under the revisions, and the operator's remedy must be no worse than none.
//!
//! That each pod has the files of its own revision is checked with real objects, in
//! `reconcile::tests::revisions`.

use super::edits::{Mishap, mishap, running};
use super::*;

/// The ticks in which the operator may notice a fault and mend it: the time to start that each of
/// the two revisions gets in an outage, and the start of a third pod.
const REACTION: u32 = 14;

/// Histories of a cluster whose size stays, with an operator that keeps running.
fn history() -> impl Strategy<Value = Vec<Mishap>> {
    let is_kept = |it: &Mishap| !matches!(it, Mishap::Want(_) | Mishap::OperatorAway(_));
    let any = prop::collection::vec(mishap(), 0..24);
    let any = any.prop_map(move |all| Vec::from_iter(all.into_iter().filter(is_kept)));
    prop_oneof![any, eventful_update()]
}

/// One update, during which the former revision loses something. Few other histories have that.
fn eventful_update() -> impl Strategy<Value = Vec<Mishap>> {
    let lost = || prop::sample::select(&[Fault::Image, Fault::Secret][..]);
    let update = prop_oneof![Just(Template::CORRECT), lost().prop_map(Template::failing)];
    let event = prop_oneof![
        3 => (0..8_usize).prop_map(Mishap::Wait),
        3 => (0..3_usize).prop_map(Mishap::Crash),
        2 => (0..3_usize).prop_map(Mishap::Delete),
        2 => Just(Mishap::Arrive(0)),
    ];
    let events = prop::collection::vec(event, 0..12);
    (update, lost(), events).prop_map(|(update, lost, events)| {
        [vec![Mishap::Edit(update), Mishap::Lose(1, lost)], events].concat()
    })
}

/// Calls `look` after each tick of a history and of its aftermath, with whether a mishap came
/// first.
fn follow<const N: usize>(
    mut models: [Model; N],
    history: &[Mishap],
    mut look: impl FnMut(&[Model; N], bool),
) {
    for mishap in history.iter().chain([&Mishap::Wait(40)]) {
        let (mishap, ticks) = match *mishap {
            Mishap::Wait(ticks) => (None, ticks),
            _ => (Some(mishap), 1),
        };
        for _ in 0..ticks {
            for model in &mut models {
                model.suffer(mishap.unwrap_or(&Mishap::Wait(0)));
            }
            look(&models, mishap.is_some());
        }
    }
}

impl Model {
    fn ready_voters(&self) -> usize {
        let slots = self.slots.iter();
        slots.filter(|it| self.is_ready(it)).count()
    }

    /// Whether the operator has a revision with which each member would run.
    fn has_remedy(&self) -> bool {
        let working = self.revisions.working.iter();
        let working = working.map(|it| it.built.parse().expect("a number"));
        let members = usize::try_from(self.desired).expect("positive");
        working.chain([self.asked]).any(|template: usize| {
            self.templates[template].fault.is_none()
                && (0..members).all(|at| self.admits(template, at))
        })
    }

    /// Whether a pod reports no error, so that only a long timeout tells it from a slow one.
    fn has_silent_fault(&self) -> bool {
        let mut faults = self.slots.iter().filter(|it| it.exists);
        faults.any(|it| {
            let fault = it.obstacle(&self.templates);
            matches!(fault, Some(Fault::Hang | Fault::Unschedulable))
        })
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    #[test]
    fn no_fewer_voters_are_ready_for_longer_than_in_a_plain_rolling_update(history in history()) {
        let operator = running(3);
        let plain = Model { has_revisions: false, has_rules: false, ..operator.clone() };

        let mut worse = 0;
        follow([operator, plain], &history, |[operator, plain], is_new| {
            // If both revisions are gone, it is luck which pods have been replaced by then.
            let is_worse = operator.ready_voters() < plain.ready_voters()
                && operator.has_remedy()
                && !operator.has_silent_fault();
            worse = if is_worse && !is_new { worse + 1 } else { 0 };
            assert!(worse <= REACTION, "worse than a plain update\n{operator:#?}\n{plain:#?}");
        });
    }

    #[test]
    fn without_a_quorum_no_window_or_pause_delays_a_repair(
        members in prop::sample::select(&[1, 3, 5][..]),
        history in history(),
    ) {
        let mut model = running(members);
        model.is_window_open = false;

        let mut outage = 0;
        follow([model], &history, |[model], is_new| {
            let is_curable = !model.quorum() && model.has_remedy() && !model.has_silent_fault();
            outage = if is_curable && !is_new { outage + 1 } else { 0 };
            assert!(outage <= REACTION, "the repair is delayed\n{model:#?}");
        });
    }
}

#[test]
fn a_former_revision_that_cannot_start_is_no_fallback() {
    for gone in [Fault::Secret, Fault::Image] {
        let mut model = running(3);
        model.is_window_open = false;
        model.edit(Template::CORRECT);
        model.templates[0].fault = Some(gone);
        while !model
            .slots
            .iter()
            .any(|it| it.template == 1 && it.caught_up)
        {
            model.run(1);
        }

        let updated = model.slots.iter().position(|it| it.template == 1);
        for _ in 0..2 {
            model.slots[updated.expect("it runs")].crash();
            model.run(5);
        }
        model.run(REACTION as usize);
        assert!(model.ready_voters() >= 2, "{gone:?}\n{model:#?}");
        model.run(120);
        assert!(model.is_whole_with(1), "{gone:?}\n{model:#?}");
    }
}

#[test]
fn an_update_waits_for_its_secret_and_then_needs_no_window() {
    for members in [1, 3] {
        let mut model = running(members);
        model.is_window_open = false;
        model.edit(Template::failing(Fault::Secret));
        model.run(100);
        assert_eq!((model.stopped_by_us, model.failures()), (0, 0));

        model.templates[1] = Template::CORRECT;
        model.run(30);
        assert!(model.is_whole_with(1), "{model:#?}");
    }
}

#[test]
fn a_late_failure_is_taken_back_and_its_retry_reaches_one_pod() {
    for ticks in [4, 12, 50] {
        let mut model = running(3);
        model.edit(Template::failing(Fault::Late(ticks)));
        while model.failures() == 0 || !model.is_whole_with(0) {
            assert!(
                model.now < 4000,
                "it is not taken back: {ticks}\n{model:#?}"
            );
            model.run(1);
        }

        for _ in 0..400 {
            model.run(1);
            let updated = model.slots.iter().filter(|it| it.template == 1);
            assert!(updated.count() <= 1, "{ticks}\n{model:#?}");
        }
        assert!(model.failures() > 1, "{ticks}\n{model:#?}");
    }
}

#[test]
fn one_restart_halts_an_update_and_lets_the_next_pod_serve_meanwhile() {
    let mut model = running(3);
    model.edit(Template::CORRECT);
    while model.stopped_by_us == 0 || !model.slots.iter().any(|it| it.hidden) {
        model.run(1);
    }

    let updated = model.slots.iter_mut().find(|it| it.template == 1);
    updated.expect("it runs").crash();
    model.run(9);
    assert_eq!((model.stopped_by_us, model.ready_voters()), (1, 3));
    assert!(model.slots.iter().all(|it| !it.hidden));

    model.run(40);
    assert!(
        model.is_whole_with(1) && model.failures() == 0,
        "{model:#?}"
    );
}

#[test]
fn a_failed_edit_does_not_undo_the_one_before() {
    let mut model = running(3);
    model.edit(Template::CORRECT);
    model.settle();
    assert!(model.revisions.rollout.is_some(), "it has yet to last");

    model.is_window_open = false;
    model.edit(Template::failing(Fault::Image));
    model.run(40);
    assert!(model.is_whole_with(1), "{model:#?}");
}

#[test]
fn a_pod_that_cannot_start_after_the_end_of_an_update_gets_the_former_revision() {
    for gone in [Fault::Secret, Fault::Image] {
        let mut model = running(1);
        model.edit(Template::CORRECT);
        model.settle();
        model.suffer(&Mishap::Lose(0, gone));
        model.suffer(&Mishap::Delete(0));
        model.run(REACTION as usize);
        assert!(model.is_whole_with(0), "{gone:?}\n{model:#?}");
    }
}

#[test]
fn an_edit_that_waits_does_not_keep_the_pod_of_a_failed_one() {
    let mut model = running(1);
    model.edit(Template::failing(Fault::Late(2)));
    while !model.is_whole_with(1) {
        model.run(1);
    }

    model.edit(Template::failing(Fault::Secret));
    model.run(30);
    assert!(model.is_whole_with(0), "{model:#?}");
}

#[test]
fn a_new_member_that_starts_late_joins_although_its_return_is_refused() {
    let mut model = Model::new(3);
    model.templates[0] = Template::sized(4);
    model.run(20);
    for mishap in [
        Mishap::Edit(Template::failing(Fault::Image)),
        Mishap::Edit(Template::failing(Fault::Image)),
        Mishap::Wait(0),
        Mishap::Crash(0),
        Mishap::OperatorAway(1),
        Mishap::Arrive(0),
    ] {
        model.suffer(&mishap);
    }
    model.settle();
}
