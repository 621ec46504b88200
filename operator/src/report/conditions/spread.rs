//! The condition `MembersSpread`: whether the cluster outlives the loss of any one machine or zone.

use std::collections::BTreeMap;

use super::Conditions;
use crate::model::names::REPLACE;
use crate::report::Findings;

const KIND: &str = "MembersSpread";

/// The names of the pods at each machine, or in each zone.
type Places<'a> = BTreeMap<&'a str, Vec<&'a str>>;

/// Names the machine or zone without which there is no majority.
pub(super) fn set_condition(found: &Findings<'_>, conditions: &mut Conditions<'_>) {
    let desired = found.cluster.spec.replicas;
    if desired == 1 {
        return conditions.set(KIND, None, "OneMember", "spec.replicas is 1");
    }
    if found.cluster.spec.hibernated {
        let (reason, message) = found.leaderless();
        return conditions.set(KIND, None, reason, message);
    }

    let mut machines = Places::new();
    let mut zones = Some(Places::new());
    for ordinal in 0..desired {
        let pod = found.view.pod(ordinal);
        let Some((pod, machine)) = pod.and_then(|pod| Some((pod, pod.machine.as_ref()?))) else {
            // The last finding stays while a pod is replaced, or each restart would repeat its
            // event.
            return match conditions.old(KIND).filter(|old| old.status != "Unknown") {
                Some(old) => conditions.keep(old.clone()),
                None => conditions.set(KIND, None, "NotScheduled", "a pod is not scheduled yet"),
            };
        };
        machines.entry(machine).or_default().push(&pod.name);
        match (&mut zones, &pod.zone) {
            (Some(zones), Some(zone)) => zones.entry(zone).or_default().push(&pod.name),
            _ => zones = None,
        }
    }

    if let Some((machine, pods)) = indispensable(&machines) {
        let message = format!(
            "{pods} run on {machine}, so the cluster loses quorum if that Node fails: free up capacity on \
             another Node, then delete one of these pods. If the pod's volume cannot move to another Node, annotate the pod \
             with {REPLACE}=volume instead"
        );
        return conditions.set(KIND, Some(false), "SharedMachine", &message);
    }

    let holds = "the cluster keeps its quorum if any single Node";
    let message = match zones.as_ref().map(|it| (it.len(), indispensable(it))) {
        None => format!("{holds} fails; the zones of the members are unknown"),
        Some((_, None)) => format!("{holds} or zone fails"),
        // Many Kubernetes clusters have only one zone, and their owners know it.
        Some((1, Some((zone, _)))) => format!("{holds} fails; all members run in zone {zone}"),
        Some((_, Some((zone, pods)))) => {
            let message = format!(
                "{pods} run in zone {zone}, so the cluster loses quorum if that zone fails: provide Nodes in \
                 three zones, then move one of these members by annotating its pod with {REPLACE}=volume"
            );
            return conditions.set(KIND, Some(false), "SharedZone", &message);
        }
    };
    conditions.set(KIND, Some(true), "Spread", &message);
}

/// The place without which there is no majority, and its pods.
fn indispensable<'a>(places: &Places<'a>) -> Option<(&'a str, String)> {
    let all: usize = places.values().map(Vec::len).sum();
    let (place, pods) = places.iter().find(|(_, pods)| 2 * pods.len() >= all)?;
    Some((*place, pods.join(", ")))
}
