//! What the members say of their stores, for the conditions `StoreReady` and `Degraded`. Pure.
//!
//! The messages have no counters, since every difference would be another write of the status.

use xmpp_node_api::status::{NodeStatus, StoreBackend, StoreState, StoreStatus};

use crate::backup::Told;
use crate::names::{Names, REPLACE};
use crate::view::View;

/// *Pure.* The condition `StoreReady`, if a member has a store.
#[must_use]
pub fn store_condition(names: &Names, view: &View) -> Option<Told> {
    let told = |holds, reason: &str, message| Told {
        kind: "StoreReady",
        holds: Some(holds),
        reason: reason.to_owned(),
        message,
    };
    if let Some((reason, message)) =
        store_trouble(names, view).or_else(|| fault(names, view, |_| true))
    {
        return Some(told(false, reason, message));
    }
    let own = view.leader().and_then(|it| it.store.as_ref());
    let store = own.or_else(|| Some(stores(view).next()?.1))?;
    Some(match store.moving {
        Some((to, _)) => told(
            true,
            "Moving",
            format!(
                "the store moves from {} to {to}; `xmpp store status` shows how far it is",
                store.backend
            ),
        ),
        None => told(
            true,
            "Complete",
            format!(
                "the store is in {}, and complete at each member that answers",
                store.backend
            ),
        ),
    })
}

/// *Pure.* A fault of a store that does not end by itself: a reason in one word, and a message.
#[must_use]
pub fn store_trouble(names: &Names, view: &View) -> Option<(&'static str, String)> {
    let lasting = fault(names, view, |state| {
        matches!(
            state,
            StoreState::Full | StoreState::Failed | StoreState::Gap
        )
    });
    lasting.or_else(|| {
        view.leader()?.filling_journal()?;
        let message = "the stores do not keep up, and half of the journal waits for them; when it is full, what would be stored is refused: see `kubectl xmpp doctor`";
        Some(("JournalFills", message.to_owned()))
    })
}

fn stores(view: &View) -> impl Iterator<Item = (&NodeStatus, &StoreStatus)> {
    view.statuses()
        .into_iter()
        .filter_map(|node| Some((node, node.store.as_ref()?)))
}

fn fault(
    names: &Names,
    view: &View,
    counts: impl Fn(StoreState) -> bool,
) -> Option<(&'static str, String)> {
    stores(view).filter(|(_, store)| counts(store.state)).find_map(|(node, store)| {
        let (pod, namespace) = (&node.name, &names.namespace);
        let reason = match store.state {
            StoreState::Complete => return None,
            StoreState::Filling => "StoreFilling",
            StoreState::Slow => "StoreSlow",
            StoreState::Full => "StoreFull",
            StoreState::Failed => "StoreFailed",
            StoreState::Gap => "StoreGap",
        };
        let fix = match (store.state, store.backend) {
            (StoreState::Filling, _) => "this ends by itself".to_owned(),
            (StoreState::Gap, StoreBackend::Postgresql) => format!("if a restore of the database is running, wait for it; otherwise name its newest copy in spec.chat.postgresql, or restore a backup (spec.restoreFrom) in a new XmppCluster; only if no copy has the records, give them up for good with `kubectl exec -it {pod} -n {namespace} -- xmpp store accept-gap`"),
            (StoreState::Gap, _) => format!("start the members that are away; if their volumes are lost, restore a backup (spec.restoreFrom) in a new XmppCluster; only if there is none, give the records up for good with `kubectl exec -it {pod} -n {namespace} -- xmpp store accept-gap`"),
            (_, StoreBackend::Postgresql) => "look at the server of spec.chat.postgresql".to_owned(),
            (StoreState::Full, _) => "raise spec.storage.size".to_owned(),
            (StoreState::Failed, _) => format!("if it lasts and the store of another member is complete, have the member replaced with `kubectl annotate pod {pod} -n {namespace} {REPLACE}=volume`"),
            (StoreState::Slow | StoreState::Complete, _) => "look at its volume and its machine".to_owned(),
        };
        let cause = store.cause.as_ref().filter(|_| store.state == StoreState::Failed);
        let cause = cause.map(|it| format!(": {it}")).unwrap_or_default();
        Some((reason, format!("{pod}: its store {}{cause}; {fix}", store.state.words())))
    })
}
