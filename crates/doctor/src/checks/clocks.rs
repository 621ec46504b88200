//! Finds wrong clocks. The time of most machines counts as correct, and this machine is one of
//! them.

use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::time::Timestamp;

use crate::code::Code;
use crate::facts::{Facts, Node};
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::steps::synchronize;

/// The largest accepted difference. Clocks with NTP differ by milliseconds.
const MAX_SKEW_MS: u64 = 2_000;

/// A node's clock.
struct Clock<'a> {
    node: &'a Node,
    name: &'a str,
    reported: Timestamp,
    /// Milliseconds by which it is ahead of this machine's clock.
    offset: i64,
}

impl Clock<'_> {
    /// The clock's difference in milliseconds from the correct time, which is `median_offset` ahead
    /// of this machine. None if the delay of the response explains the difference.
    fn skew(&self, median_offset: i64) -> Option<i64> {
        let skew = self.offset - median_offset;
        // The node read its clock at some time between request and response.
        let minimum_skew = skew.unsigned_abs().saturating_sub(self.node.took_ms / 2);
        (minimum_skew >= MAX_SKEW_MS).then_some(skew)
    }
}

/// The present time by most clocks.
pub(super) fn now(facts: &Facts) -> Timestamp {
    let now = facts.now.unix_ms();
    Timestamp::from_unix_ms(now.saturating_add_signed(median_offset(&clocks(facts))))
}

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let clocks = clocks(facts);
    let median_offset = median_offset(&clocks);
    // With only two clocks, nothing tells which one is wrong.
    let by = match clocks.len() {
        0 | 1 => "this machine's",
        _ => "most other nodes",
    };
    let mut found: Vec<Finding> = clocks
        .iter()
        .filter_map(|clock| {
            let skew = clock.skew(median_offset)?;
            let object = node_object(clock.name);
            Some(finding(&object, clock.name, skew, by, &clocks))
        })
        .collect();
    let shared = clocks.iter().any(|clock| clock.skew(0).is_none());
    if median_offset.unsigned_abs() >= MAX_SKEW_MS && !shared {
        found.push(finding(
            "this machine",
            "this machine",
            -median_offset,
            by,
            &clocks,
        ));
    }
    found.extend(rejected_nodes(facts));
    found
}

/// Nodes that could not be asked, since one side considers the other's certificate expired or not
/// yet valid.
fn rejected_nodes(facts: &Facts) -> Vec<Finding> {
    let refused = |node: &&Node| {
        let reason = node.reported.as_ref().err();
        reason.is_some_and(|reason| is_validity_error(reason))
    };
    let rejected_nodes: Vec<&Node> = facts.nodes.iter().filter(refused).collect();
    let evidence = rejected_nodes
        .iter()
        .filter_map(|node| node.reported.as_ref().err());
    let finding = |object: &str, whose: &str| {
        let what = format!(
            "the nodes reject each other's certificates as expired or not yet valid: either the \
             clock of {whose} is wrong, or a peer certificate has expired"
        );
        Finding::new(Code::ClockSkew, Severity::Warning, object, what).with_fix(
            Fix::new("compare `date -u` on the nodes")
                .then("to synchronize the clock, ")
                .and(synchronize(whose)),
        )
    };
    // Several clocks rarely fail at once, so this machine's is wrong.
    if rejected_nodes.len() > 1 {
        let evidence: Vec<String> = evidence.cloned().collect();
        return vec![finding("this machine", "this machine").with_evidence(evidence)];
    }
    let of_node = |node: &&Node| {
        let host = node.at.rsplit_once(':').map_or(&*node.at, |(host, _)| host);
        let mut members = facts.statuses().flat_map(|status| &status.peers);
        let member = members.find(|peer| peer.address.host() == host);
        let name = member.map_or(host, |peer| &peer.name);
        let reason = node.reported.as_ref().err().cloned();
        finding(&node_object(name), name).with_evidence(reason)
    };
    rejected_nodes.iter().map(of_node).collect()
}

/// Without other clocks, the certificates show a wrong clock: several of them are hardly all issued
/// for the future.
pub(super) fn blame(found: &mut Vec<Finding>, facts: &Facts) {
    if clocks(facts).len() > 1 {
        return;
    }
    let early = |finding: &Finding| finding.code == Code::CertificateNotYetValid.text();
    let expired = |finding: &Finding| {
        finding.code == Code::CertificateExpiry.text() && finding.severity == Severity::Fault
    };
    let evidence = |is: &dyn Fn(&Finding) -> bool| -> Vec<String> {
        let those = found.iter().filter(|finding| is(finding));
        those
            .filter_map(|finding| finding.evidence.first().cloned())
            .collect()
    };
    let early_evidence = evidence(&early);
    let expired_evidence = evidence(&expired);
    let now = facts.now.shown();
    let (severity, evidence, what) = match (early_evidence.len(), expired_evidence.len()) {
        (2.., _) => (
            Severity::Fault,
            early_evidence,
            format!(
                "the clock of this machine is behind: it shows {now}, which is before several \
                 certificates were issued"
            ),
        ),
        (_, 2..) => (
            Severity::Notice,
            expired_evidence,
            format!(
                "several certificates appear to have expired: the clock of this machine, which \
                 shows {now}, may be wrong"
            ),
        ),
        _ => return,
    };
    if severity == Severity::Fault {
        found.retain(|finding| !early(finding));
    }
    let finding = Finding::new(Code::ClockSkew, severity, "this machine", what);
    found.push(
        finding.with_evidence(evidence).with_fix(
            Fix::new("compare `date -u` with another machine")
                .then("if this machine's clock is wrong, ")
                .and(Fix::either(
                    "run `timedatectl set-ntp true`",
                    "enable NTP on the Kubernetes node of this pod",
                )),
        ),
    );
}

/// Whether a TLS error of either side complains about dates.
pub(super) fn is_validity_error(reason: &str) -> bool {
    [
        "CertificateExpired",
        "certificate expired",
        "certificate not valid yet",
    ]
    .iter()
    .any(|words| reason.contains(words))
}

fn finding(object: &str, whose: &str, skew: i64, by: &str, clocks: &[Clock<'_>]) -> Finding {
    let direction = if skew > 0 { "ahead of" } else { "behind" };
    let seconds = skew.unsigned_abs().div_ceil(1_000);
    let what = format!("the clock of {whose} is {seconds} s {direction} {by}");
    let evidence = clocks.iter().map(|clock| {
        let there = clock.reported.shown();
        let here = clock.node.asked.shown();
        format!("{}: {there}; this machine: {here}", clock.name)
    });
    Finding::new(Code::ClockSkew, Severity::Warning, object, what)
        .with_evidence(evidence)
        .with_fix(synchronize(whose).then("certificate checks and timestamps depend on the clock"))
}

fn clocks(facts: &Facts) -> Vec<Clock<'_>> {
    let answered = facts.nodes.iter().filter_map(|node| {
        let status: &NodeStatus = node.reported.as_ref().ok()?;
        Some((node, status.name.as_str(), status.now?))
    });
    let clock = |(node, name, reported): (_, _, Timestamp)| {
        let asked: &Node = node;
        let offset = i128::from(reported.unix_ms()) - i128::from(asked.asked.unix_ms());
        Clock {
            node,
            name,
            reported,
            offset: i64::try_from(offset).unwrap_or(i64::MAX),
        }
    };
    answered.map(clock).collect()
}

/// How far the correct time is ahead of this machine's clock. It is the median of the nodes'
/// clocks. With fewer than three nodes this machine's clock counts too.
fn median_offset(clocks: &[Clock<'_>]) -> i64 {
    let mut offset: Vec<i64> = clocks.iter().map(|clock| clock.offset).collect();
    match offset.len() {
        0 | 1 => return 0,
        2 => offset.push(0),
        _ => {}
    }
    offset.sort_unstable();
    let middle = offset[offset.len() / 2];
    // The delay of a response explains such a difference.
    if middle.unsigned_abs() < MAX_SKEW_MS {
        0
    } else {
        middle
    }
}
