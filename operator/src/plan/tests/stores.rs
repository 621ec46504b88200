//! No step costs the cluster a store that it still needs.

use xmpp_node_api::status::StoreState::{Complete, Failed, Filling, Full, Gap};
use xmpp_node_api::status::{StoreBackend, StoreState, StoreStatus};

use super::*;
use crate::settings::chat::store_condition;

pub(crate) fn with(states: [StoreState; 3]) -> View {
    let mut view = three();
    for (pod, state) in view.pods.iter_mut().zip(states) {
        let store = StoreStatus {
            state,
            ..StoreStatus::default()
        };
        pod.node.as_mut().expect("it answers").store = Some(store);
    }
    view
}

/// The step and its pod, or what is waited for, for a pod that serves and for one that is drained.
fn next(mut view: View, change: impl Fn(&mut View)) -> [String; 2] {
    change(&mut view);
    let told = |view: &View| match plan(&names(), view) {
        Plan {
            step: Step::Wait(Waiting::Stores),
            why,
            ..
        } => why.to_string(),
        Plan { step, .. } => format!("{} {}", step.name(), step.pod().unwrap_or_default()),
    };
    let first = told(&view);
    for pod in view
        .pods
        .iter_mut()
        .filter(|it| it.replace || it.outdated || it.ordinal >= view.desired)
    {
        (pod.serving, pod.drained) = (false, true);
    }
    [first, told(&view)]
}

#[test]
fn a_member_is_replaced_only_when_the_others_have_what_it_has() {
    let replace = |view: &mut View| view.pods[2].replace = true;
    for states in [[Complete; 3], [Complete, Filling, Failed]] {
        assert_eq!(
            next(with(states), replace),
            ["DrainPod xmpp-2", "RemoveMember xmpp-2"],
            "{states:?}"
        );
    }
    for (states, why) in [
        (
            [Complete, Filling, Complete],
            "the store of xmpp-1 is catching up",
        ),
        (
            [Gap, Complete, Complete],
            "the store of xmpp-0 is missing records",
        ),
        (
            [Full; 3],
            "the store of xmpp-0 is full, and the store of xmpp-1 is full",
        ),
    ] {
        let told = next(with(states), replace);
        assert!(told.iter().all(|it| it.contains(why)), "{told:?}");
    }
    let both = |view: &mut View| (view.pods[1].replace, view.pods[2].replace) = (true, true);
    assert_eq!(
        next(with([Complete, Complete, Failed]), both)[0],
        "DrainPod xmpp-2"
    );
}

#[test]
fn a_cluster_shrinks_only_to_complete_stores_unless_they_are_in_postgresql() {
    let shrink = |view: &mut View| view.desired = 1;
    assert_eq!(
        next(with([Complete, Filling, Failed]), shrink)[1],
        "ChangeVoters "
    );
    let mut view = with([Failed, Complete, Complete]);
    let told = next(view.clone(), shrink);
    assert!(
        told.iter()
            .all(|it| it.contains("the store of xmpp-0 has failed")),
        "{told:?}"
    );
    for store in view
        .pods
        .iter_mut()
        .filter_map(|it| it.node.as_mut()?.store.as_mut())
    {
        store.backend = StoreBackend::Postgresql;
    }
    assert_eq!(next(view, shrink)[1], "ChangeVoters ");
}

#[test]
fn an_update_begins_with_a_store_that_is_not_complete_and_waits_for_one_that_fills() {
    let all = |view: &mut View| view.pods.iter_mut().for_each(|it| it.outdated = true);
    assert_eq!(
        next(with([Complete, Filling, Complete]), all)[0],
        "DrainPod xmpp-1"
    );
    let told = next(with([Complete, Filling, Complete]), |view| {
        view.pods[2].outdated = true
    });
    assert_eq!(
        told,
        ["xmpp-2 needs a restart, but the store of xmpp-1 is catching up"; 2]
    );
}

#[test]
fn the_volume_of_a_former_member_stays_until_all_stores_are_complete() {
    let left = |view: &mut View| {
        view.volumes.push(Volume {
            ordinal: 3,
            claim: "data-xmpp-3".to_owned(),
            uid: String::new(),
        })
    };
    assert_eq!(next(with([Complete; 3]), left)[0], "DeleteVolume xmpp-3");
    assert!(
        next(with([Gap; 3]), left)[0]
            .starts_with("PersistentVolumeClaim data-xmpp-3 of a removed member is kept")
    );
}

#[test]
fn the_condition_names_the_worst_store() {
    assert_eq!(store_condition(&names(), &three()), None);
    let told = |states| store_condition(&names(), &with(states)).expect("there are stores");
    let gap = told([Gap; 3]).message;
    let before = gap.split("accept-gap").next().unwrap_or_default();
    assert!(before.contains("restore a backup"), "{gap}");
    assert_eq!(told([Complete; 3]).holds, Some(true));
    assert_eq!(told([Complete, Filling, Complete]).reason, "StoreFilling");
    assert_eq!(
        told([Complete, Filling, Full]).message,
        "xmpp-2: its store is full; raise spec.storage.size"
    );
}
