//! Decides when the next reconciliation is due.

use crate::model::Verdict;
use crate::model::condition::{Subject, table};
use crate::model::{Step, Waiting};
use crate::reconcile::Requeue;
use crate::reconcile::write::route;
use crate::reconcile::write::settings::applications_wait;
use crate::report::Findings;

/// *Pure.* Decides when the next reconciliation is due. `complete` tells whether everything was
/// reported.
pub(in crate::reconcile) fn requeue(
    found: &Findings<'_>,
    changed: bool,
    complete: bool,
) -> Requeue {
    match for_work(found, changed) {
        Requeue::Slowly | Requeue::Rest if !complete => Requeue::Later,
        due => due,
    }
}

fn for_work(found: &Findings<'_>, changed: bool) -> Requeue {
    let pods = || found.view.pods.iter();
    let starting = pods().any(|pod| pod.running && pod.node.is_none());
    let ending = pods().any(|pod| pod.terminating);
    let dns = found.dns.as_ref();
    // The operator watches neither routes, whose kind may be missing, nor DaemonSets, nor the users
    // of a domain.
    let is_unwatched = |it: &Verdict| {
        it.kind == route::KIND
            || applications_wait(it)
            || (table::row(Subject::Cluster, it.kind).is_service && it.holds == Some(false))
    };
    // The steps that take an update back, or retry it, are due as usual.
    let is_refused = (found.refused_object.as_ref())
        .is_some_and(|it| !table::is_about_update(&it.0) || found.plan.step == Step::Rest);

    match &found.plan.step {
        _ if changed => Requeue::Soon,
        // No watch reports that kubelets have delivered a CA.
        Step::Rest | Step::Wait(Waiting::Paused) if found.certificates.progress.is_some() => {
            Requeue::Later
        }
        // Two operators must keep noticing each other, or else one of them is gone.
        _ if found.conflicts.iter().any(|it| it.operator.is_some()) => Requeue::Later,
        _ if is_refused || !found.conflicts.is_empty() => Requeue::Slowly,
        // A pod that is starting or ending gets a diagnosis after a timeout, which no watch
        // reports.
        Step::Rest | Step::Wait(Waiting::Paused) if starting || ending => Requeue::Later,
        Step::Wait(Waiting::Paused) => Requeue::Rest,
        Step::Wait(Waiting::Hibernated) if found.view.pods.is_empty() => Requeue::Rest,
        Step::Rest if found.backup_findings.may_change => Requeue::Later,
        // No watch reports that the window opens, or that another cluster's update ends.
        Step::Rest if found.waits_for_time() => Requeue::Slowly,
        Step::Rest if !found.rotating.is_empty() => Requeue::Later,
        Step::Rest if dns.is_some_and(|dns| dns.holds != Some(true)) => Requeue::Slowly,
        Step::Rest if found.backup_findings.conditions.iter().any(is_unwatched) => Requeue::Slowly,
        Step::Rest if found.claims.is_unfinished => Requeue::Slowly,
        Step::Rest => Requeue::Rest,
        Step::Wait(Waiting::Drain | Waiting::Controllers) => Requeue::Soon,
        Step::Wait(_) if starting => Requeue::Soon,
        _ => Requeue::Later,
    }
}
