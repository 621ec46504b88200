//! Derives findings from facts. The checks do no I/O, so tests can pass them any facts.

mod authorities;
mod certificates;
mod clocks;
mod cluster;
mod complete;
mod directories;
mod dns;
mod federation;
mod floating;
mod leftovers;
mod names;
mod nodes;
mod ports;
mod rooms;
mod trial;
mod web_apps;
mod zone;

use crate::facts::Facts;
use crate::finding::Finding;

/// All findings, the worst first. Findings of several nodes about the same object are merged.
pub fn findings(facts: &Facts) -> Vec<Finding> {
    let mut found = dns::findings(facts);
    found.extend(complete::findings(facts));
    found.extend(floating::findings(facts));
    found.extend(ports::findings(facts));
    found.extend(certificates::findings(facts));
    found.extend(authorities::findings(facts));
    found.extend(directories::findings(facts));
    found.extend(federation::findings(facts));
    found.extend(nodes::findings(facts));
    found.extend(cluster::findings(facts));
    found.extend(clocks::findings(facts));
    found.extend(trial::findings(facts));
    found.extend(names::findings(facts));
    found.extend(rooms::findings(facts));
    found.extend(web_apps::findings(facts));
    found.extend(leftovers::findings(facts));
    let mut merged: Vec<Finding> = Vec::new();
    for finding in found {
        let same =
            |known: &&mut Finding| (&known.code, &known.object) == (&finding.code, &finding.object);
        match merged.iter_mut().find(same) {
            Some(known) => merge(known, finding),
            None => merged.push(finding),
        }
    }
    clocks::blame(&mut merged, facts);
    merged.sort_by_key(|finding| finding.severity);
    merged
}

fn merge(known: &mut Finding, other: Finding) {
    known.severity = known.severity.min(other.severity);
    for line in other.evidence {
        if known.evidence.len() < MAX_EVIDENCE && !known.evidence.contains(&line) {
            known.evidence.push(line);
        }
    }
    known.fix.merge(&other.fix, MAX_EVIDENCE);
    known.since = match (known.since, other.since) {
        (Some(one), Some(two)) => Some(one.min(two)),
        (one, two) => one.or(two),
    };
}

/// The most lines of evidence and of the fix in a merged finding; a cluster has no more members.
const MAX_EVIDENCE: usize = 32;

#[cfg(test)]
mod tests;
