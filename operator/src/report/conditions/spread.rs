//! The condition `MembersSpread`: whether the cluster outlives the loss of any one machine.

use std::collections::BTreeMap;

use super::Conditions;
use crate::model::names::REPLACE;
use crate::report::Findings;

const KIND: &str = "MembersSpread";

/// Names the machine without which there is no majority.
pub(super) fn set_condition(found: &Findings<'_>, conditions: &mut Conditions<'_>) {
    let wanted = found.cluster.spec.replicas;
    if wanted == 1 {
        return conditions.set(KIND, None, "OneMember", "spec.replicas is 1");
    }
    if found.cluster.spec.hibernated {
        let (reason, message) = found.leaderless();
        return conditions.set(KIND, None, reason, message);
    }

    let mut machines: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for ordinal in 0..wanted {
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
    }

    let all: usize = machines.values().map(Vec::len).sum();
    match machines.iter().find(|(_, pods)| 2 * pods.len() >= all) {
        Some((machine, pods)) => {
            let message = format!(
                "{} run on {machine}, so the cluster loses quorum if that Node fails: free up capacity on \
                 another Node, then delete one of these pods. If the pod's volume cannot move to another Node, annotate the pod \
                 with {REPLACE}=volume instead",
                pods.join(", ")
            );
            conditions.set(KIND, Some(false), "SharedMachine", &message);
        }
        None => {
            let message = "the cluster keeps its quorum if any single Node fails";
            conditions.set(KIND, Some(true), "Spread", message);
        }
    }
}
