//! A step that keeps failing does not hold back its correction.

use xmpp_node_api::status::OUTDATED;

use super::*;
use crate::backup::recovery::lost;

fn restart(ordinal: i32, ask: bool) -> Step {
    let Pod { name, uid, .. } = pod(ordinal);
    Step::Restart {
        pod: name,
        uid,
        ask,
    }
}

/// Lets the next step fail until the plan would prefer another one, and returns it.
fn keeps_failing(view: &mut View) -> Step {
    let failing = step(view);
    while !view.failures.persist(&failing) {
        assert_eq!(step(view), failing);
        view.failures.failed(&failing);
    }
    failing
}

#[test]
fn a_corrected_template_reaches_those_who_cannot_join_and_then_the_only_voter() {
    let mut view = three();
    view.pods[0].node = Some(node("xmpp-0", 1, true, true, &[]));
    (view.pods[1], view.pods[2]) = (empty(1), pod(2));
    view.pods.iter_mut().for_each(|it| it.outdated = true);

    assert_eq!(step(&view), restart(1, false));
    view.pods[1] = empty(1);
    assert_eq!(step(&view), restart(2, false));
    view.pods[2] = empty(2);

    let join = keeps_failing(&mut view);
    assert_eq!((join.name(), step(&view)), ("Join", restart(0, true)));
    view.pods[0].outdated = false;
    assert_eq!(step(&view), join, "nothing else is left to do");
}

#[test]
fn a_learner_that_is_slow_to_catch_up_costs_no_restart_of_the_only_voter() {
    let mut view = three();
    let learner = [("xmpp-1".to_owned(), 2, false, true, false)];
    view.pods[0].node = Some(node("xmpp-0", 1, true, true, &learner));
    view.pods[0].outdated = true;
    view.pods[2] = empty(2);

    let join = keeps_failing(&mut view);
    assert_eq!(step(&view), join);
}

#[test]
fn a_step_that_is_always_refused_takes_turns_with_a_rolling_update() {
    let mut view = three();
    view.volumes = (0..4).map(volume).collect();
    view.pods[1].outdated = true;

    let deletion = keeps_failing(&mut view);
    let drain = step(&view);
    assert_eq!(
        [deletion.name(), drain.name()],
        ["DeleteVolume", "DrainPod"]
    );

    view.failures.passed(&drain);
    assert_eq!(step(&view), deletion);
}

#[test]
fn members_that_cannot_elect_a_leader_get_the_corrected_template_one_by_one() {
    let mut view = three();
    view.pods[0].node = Some(node("xmpp-0", 1, true, false, &[]));
    view.pods.iter_mut().for_each(|it| it.outdated = true);
    assert_eq!(step(&view), Step::Wait(Waiting::Quorum), "an election");

    view.pods.iter_mut().for_each(|it| it.ready = false);
    assert_eq!(step(&view), restart(0, false));

    view.pods[0].outdated = false;
    assert_eq!(step(&view), restart(1, false));
    view.pods[0].node = None;
    assert_eq!(step(&view), Step::Wait(Waiting::Quorum));

    view.record = Record::New("c1".to_owned());
    view.pods.truncate(1);
    view.pods[0].outdated = true;
    assert_eq!(step(&view), restart(0, false));
}

#[test]
fn snapshots_of_different_ages_can_cost_the_majority() {
    let mut view = three();
    let mut outdate = |ordinal: usize| {
        let node = view.pods[ordinal].node.as_mut().expect("it answers");
        node.role = NodeRole::Follower;
        node.ready.reason = OUTDATED.to_owned();
        lost(&view).map(|it| it.join(" "))
    };

    assert_eq!(outdate(0), None);
    assert_eq!(outdate(2).as_deref(), Some("xmpp-0 xmpp-2"));
}

#[test]
fn what_does_not_run_anyway_is_mended_first_whatever_the_quorum() {
    let mut view = three();
    for at in [1, 2] {
        view.pods[at].outdated = true;
        view.pods[at].running = false;
        view.pods[at].node = None;
        view.pods[at].diagnosis = Some(Diagnosis {
            reason: "ImagePullBackOff".to_owned(),
            message: String::new(),
        });
    }
    view.pods[0].node = None;
    let first = Step::Restart {
        pod: "xmpp-1".to_owned(),
        uid: "uid-1".to_owned(),
        ask: false,
    };
    assert_eq!(step(&view), first);
}
