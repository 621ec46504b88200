//! Compares the releases that the members run.

use std::collections::BTreeMap;

use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::version::TooOld;

use super::cluster;
use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::steps::PLAN;

/// Finds members of different releases, or of a release that is too old for this program.
pub(super) fn skew(all: &[&NodeStatus]) -> Option<Finding> {
    let releases = releases(all);
    let lines = releases
        .iter()
        .map(|(name, version)| format!("{name}: {version}"));

    let mut versions = releases.iter();
    if let Some(too_old) = versions.find_map(|(name, version)| TooOld::of(name, version)) {
        let (object, what) = (cluster(all.first()?), too_old.to_string());
        let finding = Finding::new(Code::VersionSkew, Severity::Warning, object, what);
        return Some(finding.with_evidence(lines).with_fix(TooOld::FIX));
    }

    let newest = releases.values().max_by_key(|version| by_age(version))?;
    if releases.values().all(|version| version == newest) {
        return None;
    }
    let finding = Finding::new(
        Code::VersionSkew,
        Severity::Notice,
        cluster(all.first()?),
        "the nodes run different releases, which is expected only during an upgrade",
    );
    Some(finding.with_evidence(lines).with_fix(Fix::either(
        format!("upgrade the other nodes to {newest}, one at a time, with the leader last"),
        format!("the operator replaces one pod at a time: {PLAN}"),
    )))
}

/// The release of each node by its name, also of members that only other members could ask.
fn releases<'a>(all: &[&'a NodeStatus]) -> BTreeMap<&'a str, &'a str> {
    let peers = all.iter().flat_map(|status| &status.peers);
    let told = peers.filter_map(|peer| {
        let version = peer.build.as_ref()?.version.as_deref();
        Some((peer.name.as_str(), version.unwrap_or("0.1.0")))
    });
    let own = all
        .iter()
        .map(|node| (node.name.as_str(), node.version.as_str()));
    // What a node says of itself comes last, and counts.
    told.chain(own).collect()
}

/// The sort key of a version: its numbers, then pre-releases before the release.
fn by_age(version: &str) -> (Vec<u64>, bool) {
    // `0.2.0 (1a2b3c4)` has the commit behind the version.
    let version = version.split(' ').next().unwrap_or(version);
    let (numbers, before) = version.split_once('-').unwrap_or((version, ""));
    let numbers = numbers.split('.').map(|part| part.parse().unwrap_or(0));
    (numbers.collect(), before.is_empty())
}
