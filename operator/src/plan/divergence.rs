//! A member whose state differs from that of the others may hold the only copy of accepted stanzas.
//! It keeps its membership and its volume until an administrator confirms that they are saved.

use super::{Next, Step, Waiting, wait};
use crate::members::view::View;
use crate::model::names::{Names, REPLACE};

/// Turns a step that would cost a diverged member its volume into a wait.
pub(super) fn guard(names: &Names, view: &View, next: Next) -> Next {
    let (Step::Remove { name, .. } | Step::Replace { pod: name, .. }) = &next.0 else {
        return next;
    };
    let rescued = view.named(name).is_some_and(|pod| pod.rescued);
    if differing(view).any(|member| member == name) && !rescued {
        wait(Waiting::Members, advice(names, view, name))
    } else {
        next
    }
}

/// What is to be done about the first member whose state differs.
pub fn state_differs(names: &Names, view: &View) -> Option<String> {
    Some(advice(names, view, differing(view).next()?))
}

/// The members that say so, and those that the leader has found to differ.
fn differing(view: &View) -> impl Iterator<Item = &String> {
    let statuses = view.statuses().into_iter();
    let stopped = statuses.filter(|node| node.divergence.is_some());
    let peers = view.leader().into_iter().flat_map(|leader| &leader.peers);
    let found = peers.filter(|peer| peer.differs).map(|peer| &peer.name);
    stopped.map(|node| &node.name).chain(found)
}

fn advice(names: &Names, view: &View, pod: &str) -> String {
    let namespace = &names.namespace;
    let then = match view.group() {
        Some(_) => format!(
            "replace the member with `kubectl annotate pod {pod} -n {namespace} --overwrite {REPLACE}=rescued`"
        ),
        None => format!(
            "start the members that are down. If no majority agrees on the state, save the stanzas of each \
             member, choose the member to keep, and run `kubectl exec -it <pod> -n {namespace} -- xmpp \
             cluster recover --discard`"
        ),
    };
    let absent = match view.named(pod) {
        Some(_) => "",
        None => "raise spec.replicas until the member has a pod, ",
    };

    format!(
        "the state of {pod} differs from that of other members, and it may hold the only copy of \
         accepted stanzas: {absent}save the stanzas with `(umask 077; kubectl exec {pod} -n \
         {namespace} -- xmpp rescue - > {pod}.jsonl)`, then {then}"
    )
}
