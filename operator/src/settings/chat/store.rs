//! What the members say of their stores, for the conditions `StoreReady` and `Degraded`. Pure.
//!
//! The messages have no counters, since every difference would be another write of the status.

use xmpp_node_api::status::{NodeStatus, StoreBackend, StoreState, StoreStatus};

use crate::members::view::View;
use crate::model::names::{Names, REPLACE};
use crate::model::{Problem, Verdict, pod_message};

/// *Pure.* The condition `StoreReady`, if a member has a store.
pub fn store_condition(names: &Names, view: &View) -> Option<Verdict> {
    let verdict = |holds, reason: &str, message| Verdict {
        kind: "StoreReady",
        holds: Some(holds),
        reason: reason.to_owned(),
        message,
    };
    if let Some(Problem { reason, message }) =
        lasting_store_problem(names, view).or_else(|| problem(names, view, |_| true))
    {
        return Some(verdict(false, reason, message));
    }

    let own = view.leader().and_then(|it| it.store.as_ref());
    let store = own.or_else(|| Some(stores(view).next()?.1))?;
    Some(match store.moving {
        Some((to, _)) => verdict(
            true,
            "Moving",
            format!(
                "the store is moving from {} to {to}; `kubectl xmpp store show` shows the progress",
                store.backend
            ),
        ),
        None => verdict(
            true,
            "Complete",
            format!(
                "the store is in {} and is complete on every reachable member",
                store.backend
            ),
        ),
    })
}

/// *Pure.* A problem of a store that does not end by itself.
pub fn lasting_store_problem(names: &Names, view: &View) -> Option<Problem> {
    let lasting = problem(names, view, |state| {
        matches!(
            state,
            StoreState::Full | StoreState::Failed | StoreState::Gap
        )
    });
    lasting.or_else(|| {
        view.leader()?.filling_journal()?;
        let message = "writes to the store are falling behind, and the journal of pending writes \
             is half full; when the journal is full, new writes are rejected: run `kubectl xmpp \
             doctor`";
        Some(Problem::new("JournalFills", message))
    })
}

fn stores(view: &View) -> impl Iterator<Item = (&NodeStatus, &StoreStatus)> {
    view.statuses()
        .into_iter()
        .filter_map(|node| Some((node, node.store.as_ref()?)))
}

fn problem(names: &Names, view: &View, counts: impl Fn(StoreState) -> bool) -> Option<Problem> {
    stores(view).filter(|(_, store)| counts(store.state)).find_map(|(node, store)| {
        let pod = &node.name;
        let namespace = &names.namespace;
        let reason = match store.state {
            StoreState::Complete => return None,
            StoreState::Filling => "StoreFilling",
            StoreState::Slow => "StoreSlow",
            StoreState::Full => "StoreFull",
            StoreState::Failed => "StoreFailed",
            StoreState::Gap => "StoreGap",
        };

        let fix = match (store.state, store.backend) {
            (StoreState::Filling, _) => "no action is required".to_owned(),
            (StoreState::Gap, StoreBackend::Postgresql) => format!("if the database is being restored, wait for the restore to finish. Otherwise, point \
             spec.chat.postgresql to the newest copy of the database, or restore a backup (spec.restoreFrom) \
             in a new XmppCluster. As a last resort, if no copy has the missing records, accept their permanent loss with \
             `kubectl exec -it {pod} -n {namespace} -- xmpp store accept-gap`"),
            (StoreState::Gap, _) => format!("start the members that are down. If their volumes are lost, restore a backup (spec.restoreFrom) \
             in a new XmppCluster. As a last resort, if there is no backup, accept the permanent loss of the missing records with \
             `kubectl exec -it {pod} -n {namespace} -- xmpp store accept-gap`"),
            (_, StoreBackend::Postgresql) => "check the database server configured in spec.chat.postgresql".to_owned(),
            (StoreState::Full, _) => "raise spec.storage.size".to_owned(),
            (StoreState::Failed, _) => format!("if the problem persists and another member has a complete store, replace this member with \
             `kubectl annotate pod {pod} -n {namespace} {REPLACE}=volume`"),
            (StoreState::Slow | StoreState::Complete, _) => "check the pod's volume and Node".to_owned(),
        };

        let cause = store.cause.as_ref().filter(|_| store.state == StoreState::Failed);
        let cause = cause.map(|it| format!(": {it}")).unwrap_or_default();
        let text = format!("its store {}{cause}; {fix}", store.state.words());
        Some(Problem::new(reason, pod_message(pod, &text)))
    })
}
