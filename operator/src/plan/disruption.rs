//! Decides which members Kubernetes may evict. Pure.
//!
//! A PodDisruptionBudget counts ready pods, and a member is ready long before it votes or has a
//! complete store. So the label `xmppcluster.dev/disruption` assigns each pod to one of two
//! budgets, and readiness only decides about Services:
//!
//! | Label | Budget | Eviction |
//! |---|---|---|
//! | `budgeted` | `<cluster>` | if all other members have this label and are ready |
//! | none | `<cluster>-protected` | never |
//! | `allowed` | none | always |
//!
//! A new pod has no label. So after one eviction there is no second one until the operator has
//! examined the new pod, however late that is.

use xmpp_node_api::status::{StoreBackend, StoreState};

use crate::members::view::{Group, Pod, View};
use crate::model::Problem;
use crate::model::names::{BUDGETED, EVICTABLE, Names};
use crate::plan::state_differs;

/// *Pure.* The value of [`DISRUPTION`](crate::model::names::DISRUPTION) that a pod should have.
pub fn label(names: &Names, view: &View, pod: &Pod) -> Option<&'static str> {
    let group = view.group();
    let is_reliable = |pod: &Pod| obstacle(view, group.as_ref(), pod).is_none();
    if is_reliable(pod) {
        return Some(BUDGETED);
    }
    // A broken member must not block the drain of its Node, unless it may have the only copy of
    // something.
    let members = view.desired.max(view.replicas);
    let mut others = (0..members).filter(|ordinal| *ordinal != pod.ordinal);
    let is_spare = others.all(|ordinal| view.pod(ordinal).is_some_and(is_reliable))
        && state_differs(names, view).is_none()
        && !(members == 1 && pod.claim_deleted);
    (is_spare && is_broken(pod)).then_some(EVICTABLE)
}

/// *Pure.* Why no member may be evicted now, as far as the existing pods are the cause.
pub fn first_obstacle(view: &View) -> Option<Problem> {
    let group = view.group();
    let mut pods = view.pods.iter();
    pods.find_map(|pod| obstacle(view, group.as_ref(), pod))
}

fn obstacle(view: &View, group: Option<&Group>, pod: &Pod) -> Option<Problem> {
    let name = &pod.name;
    let unready = |words: &str| Some(Problem::new("MembersNotReady", format!("{name} {words}")));

    // At most one member may stop at a time, and the operator has already chosen this one.
    if pod.terminating || pod.replace || !pod.serving || pod.ordinal >= view.desired {
        return unready("is about to be stopped");
    }

    // The node must say that it is ready, and so must Kubernetes, whose view the budget counts.
    let Some(node) = pod.node.as_ref().filter(|node| node.ready.ok && pod.ready) else {
        return unready("is not ready");
    };

    // By id: a pod with a new volume has the name of a voter before it is one.
    let mut members = group.into_iter().flat_map(|group| &group.members);
    let Some(member) = members.find(|member| member.id == node.id && member.votes) else {
        return unready("is not a voter");
    };

    // A voter that lags or cannot write would not keep up the majority during an eviction.
    if !member.is_healthy() {
        return unready(member.health_problem());
    }

    // With SQLite, the journal also needs a majority of complete stores.
    if !view.has_embedded_store() {
        return None;
    }
    let store = pod.store().filter(|it| it.backend == StoreBackend::Sqlite);
    let (reason, words) = match store.map(|it| it.state) {
        Some(StoreState::Complete) => return None,
        Some(state @ StoreState::Filling) => ("StoreFilling", state.words()),
        Some(state) => ("StoreNotComplete", state.words()),
        None => ("StoreNotComplete", "is not known to be complete"),
    };
    Some(Problem::new(reason, format!("the store of {name} {words}")))
}

/// Whether a pod has a fault that does not end by itself.
fn is_broken(pod: &Pod) -> bool {
    let hangs = pod
        .node
        .as_ref()
        .is_some_and(|node| node.health().hanging().is_some());
    let store = pod.store().map(|it| it.state);
    pod.diagnosis.is_some()
        || hangs
        || matches!(
            store,
            Some(StoreState::Full | StoreState::Failed | StoreState::Gap)
        )
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::StoreState::{Complete, Failed, Filling, Full, Slow};
    use xmpp_node_api::status::{MemberRole, NodeId, NodeStatus};

    use super::*;
    use crate::model::Diagnosis;
    use crate::plan::tests::{names, stores::with};

    /// One letter for each pod: `b` budgeted, `a` allowed, `-` protected.
    fn labels(view: &View) -> String {
        let labels = view.pods.iter().map(|pod| label(&names(), view, pod));
        labels.map(|it| &it.unwrap_or("-")[..1]).collect()
    }

    fn node(view: &mut View, ordinal: usize) -> &mut NodeStatus {
        view.pods[ordinal].node.as_mut().expect("it answers")
    }

    fn crash(view: &mut View, ordinal: usize) {
        view.pods[ordinal].node = None;
        view.pods[ordinal].diagnosis = Some(Diagnosis {
            reason: "CrashLoopBackOff".to_owned(),
            message: String::new(),
        });
    }

    #[test]
    fn only_complete_stores_count_unless_they_are_in_postgresql() {
        for (states, expected) in [
            ([Complete; 3], "bbb"),
            ([Complete, Filling, Complete], "b-b"),
            ([Complete, Complete, Slow], "bb-"),
            ([Complete, Complete, Failed], "bba"),
            ([Complete, Filling, Failed], "b--"),
            ([Full; 3], "---"),
        ] {
            let mut view = with(states);
            assert_eq!(labels(&view), expected, "{states:?}");
            assert_eq!(first_obstacle(&view).is_none(), expected == "bbb");
            for ordinal in 0..3 {
                let store = node(&mut view, ordinal).store.as_mut().expect("a store");
                store.backend = StoreBackend::Postgresql;
            }
            assert_eq!(labels(&view), "bbb", "{states:?} in PostgreSQL");
        }
    }

    #[test]
    fn only_voters_that_stay_and_have_caught_up_count() {
        type Change = fn(&mut View);
        let cases: [(Change, &str); 12] = [
            (|it| node(it, 2).store = None, "bb-"),
            (|it| node(it, 2).id = NodeId(99), "bb-"),
            (|it| node(it, 2).ready.ok = false, "bb-"),
            (|it| node(it, 0).peers[1].role = MemberRole::Learner, "bb-"),
            (|it| node(it, 0).peers[1].caught_up = Some(false), "bb-"),
            (|it| it.pods[2].serving = false, "bb-"),
            (|it| it.pods[2].replace = true, "bb-"),
            (|it| it.desired = 1, "b--"),
            (|it| crash(it, 0), "---"),
            (|it| crash(it, 2), "bba"),
            (
                |it| {
                    crash(it, 2);
                    it.pods.remove(1);
                },
                "b-",
            ),
            (
                |it| {
                    crash(it, 2);
                    node(it, 0).peers[1].differs = true;
                },
                "bb-",
            ),
        ];
        for (number, (change, expected)) in cases.into_iter().enumerate() {
            let mut view = with([Complete; 3]);
            change(&mut view);
            assert_eq!(labels(&view), expected, "case {number}");
        }
    }

    #[test]
    fn a_single_member_may_be_evicted_unless_that_deletes_its_volume() {
        let mut view = with([Complete; 3]);
        view.pods.truncate(1);
        node(&mut view, 0).peers.clear();
        view.desired = 1;
        view.replicas = 1;
        assert_eq!(labels(&view), "b");
        crash(&mut view, 0);
        assert_eq!(labels(&view), "a");
        (view.pods[0].claim_deleted, view.pods[0].replace) = (true, true);
        assert_eq!(labels(&view), "-");
    }
}
