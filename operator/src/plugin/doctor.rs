//! `kubectl xmpp doctor`: lists the faults of a cluster, found in conditions, pods and members.
//! Each is listed once, the worst first.
//!
//! [`xmpp_doctor`] finds the faults that members report, and words their fixes for Kubernetes.

mod conditions;
mod unobserved;

use std::collections::BTreeMap;

use xmpp_doctor::finding::node_object;
use xmpp_doctor::{Platform, Severity};
use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::time::Timestamp;

use super::picture::Picture;
use super::status::unseen;
use super::{Answer, Output};
use crate::members::view::View;

type Finding = xmpp_doctor::Finding<String>;

pub(super) fn answer(picture: &Picture, output: Output) -> Answer {
    let view = picture.view();
    let found = findings(picture, &view);
    let told: Vec<Finding> = found.iter().cloned().chain(not_seen(picture)).collect();
    let answer = Answer::of(output, &told, || render(picture, &found));
    Answer {
        found: found.iter().any(|it| !conditions::is_notice(it)),
        ..answer
    }
}

/// Failed requests as findings, for JSON and YAML: without them an empty list would look like a
/// healthy cluster. The text output has a line for each instead.
fn not_seen(picture: &Picture) -> impl Iterator<Item = Finding> {
    picture.unseen.iter().map(|failure| Finding {
        code: "not_seen".to_owned(),
        severity: Severity::Notice,
        what: failure.message.clone(),
        object: format!("XmppCluster {}", picture.cluster.names.cluster),
        evidence: Vec::new(),
        fix: failure.fix.clone(),
        since: None,
    })
}

/// All findings.
pub(super) fn findings(picture: &Picture, view: &View) -> Vec<Finding> {
    let platform = Platform::Kubernetes {
        cluster: picture.cluster.names.cluster.clone(),
    };
    let now = u64::try_from(picture.now.as_millisecond()).unwrap_or_default();
    let now = Timestamp::from_unix_ms(now);
    let mut found: Vec<Finding> = conditions::findings(picture);
    found.extend(unobserved::finding(&picture.resource, picture.now));
    found.extend(pods(view));
    found.extend(
        picture
            .resource
            .status
            .iter()
            .flat_map(super::bridge::findings),
    );
    let nodes = view.pods.iter().filter_map(|pod| pod.node.as_ref());
    let generated = picture.cluster.spec.tls_secret().is_none();
    let of_nodes = nodes.flat_map(|node| {
        let found = xmpp_doctor::status::findings(node, now);
        found
            .into_iter()
            .map(|finding| finding.on(&platform))
            .filter(move |finding| !is_renewed(finding, node, generated, now))
    });
    // A member that answered speaks for itself.
    let answered = |object: &str| {
        view.pods
            .iter()
            .any(|pod| pod.node.is_some() && object == node_object(&pod.name))
    };
    let of_nodes = of_nodes.filter(|it| it.code != "member_not_ready" || !answered(&it.object));
    found.extend(of_nodes);
    conditions::add_summaries(picture, &mut found);
    merged(found)
}

/// The finding is about a certificate that the operator renews by itself, and for which there is
/// time enough left.
fn is_renewed(finding: &Finding, node: &NodeStatus, generated: bool, now: Timestamp) -> bool {
    let own = [
        generated.then_some(&node.certificate),
        Some(&node.peer_certificate),
    ];
    let own = own.into_iter().flatten();
    finding.code == "certificate_expiry"
        && own
            .filter(|one| finding.object == format!("file {}", one.certificate_file))
            .any(|one| one.not_after.unix_ms().saturating_sub(now.unix_ms()) > LATE_MS)
}

/// The operator renews a certificate ten days before its end. If one has less than nine days left,
/// the renewal has failed.
const LATE_MS: u64 = 9 * 86_400_000;

fn pods(view: &View) -> impl Iterator<Item = Finding> {
    let wrong = view
        .pods
        .iter()
        .filter_map(|pod| Some((pod, pod.diagnosis.as_ref()?)));
    let of_pods = wrong.map(|(pod, diagnosis)| Finding {
        code: format!("pod_{}", snake(&diagnosis.reason)),
        severity: Severity::Fault,
        what: format!("{}: {}", diagnosis.reason, diagnosis.message),
        object: format!("pod {}", pod.name),
        evidence: Vec::new(),
        fix: format!(
            "follow the advice in the message; `kubectl describe pod {0}` and `kubectl logs {0}` have more details",
            word(&pod.name)
        ),
        since: None,
    });
    let unmade = view.creation_diagnosis.iter().map(|diagnosis| Finding {
        code: format!("pod_{}", snake(&diagnosis.reason)),
        severity: Severity::Fault,
        what: format!("pods cannot be created: {}", diagnosis.message),
        object: "StatefulSet".to_owned(),
        evidence: Vec::new(),
        fix: "fix the cause given in the message, such as an exceeded quota".to_owned(),
        since: None,
    });
    of_pods.chain(unmade)
}

/// Joins findings that several members report into one, with the evidence of all.
fn merged(found: Vec<Finding>) -> Vec<Finding> {
    let mut each: BTreeMap<(Severity, String, String), Finding> = BTreeMap::new();
    for finding in found {
        let key = (
            finding.severity,
            finding.code.clone(),
            finding.object.clone(),
        );
        match each.get_mut(&key) {
            Some(known) => {
                // Two conditions can have the same reason, for example for different Secrets.
                let is_other = finding.code.starts_with("condition_") && finding.what != known.what;
                let new = finding
                    .evidence
                    .into_iter()
                    .chain(is_other.then_some(finding.what));
                let new: Vec<String> = new.filter(|one| !known.evidence.contains(one)).collect();
                known.evidence.extend(new);
                known.since = known.since.into_iter().chain(finding.since).min();
            }
            None => {
                each.insert(key, finding);
            }
        }
    }
    each.into_values().collect()
}

fn render(picture: &Picture, found: &[Finding]) -> String {
    let mut text = xmpp_doctor::report::text(found);
    if found.is_empty() {
        text += &if picture.unseen.is_empty() {
            format!("{}: no problems found\n", picture.title())
        } else {
            format!(
                "{}: no problems found in the readable objects\n",
                picture.title()
            )
        };
    }
    text + &unseen(picture)
}

/// `CrashLoopBackOff` as `crash_loop_back_off`.
fn snake(word: &str) -> String {
    let mut text = String::new();
    let mut before = '_';
    for letter in word.chars() {
        if letter.is_ascii_uppercase() && before.is_ascii_lowercase() {
            text.push('_');
        }
        text.push(letter.to_ascii_lowercase());
        before = letter;
    }
    text
}

fn moment(text: &str) -> Option<Timestamp> {
    let at: jiff::Timestamp = text.parse().ok()?;
    Some(Timestamp::from_unix_ms(
        u64::try_from(at.as_millisecond()).ok()?,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(code: &str, object: &str, evidence: &str) -> Finding {
        Finding {
            code: code.to_owned(),
            severity: Severity::Fault,
            what: "it is wrong".to_owned(),
            object: object.to_owned(),
            evidence: vec![evidence.to_owned()],
            fix: "xmpp callbridge add cb9".to_owned(),
            since: None,
        }
    }

    #[test]
    fn what_several_members_find_is_one_finding_with_all_evidence() {
        let since = Some(Timestamp::from_unix_ms(1_000));
        let found = merged(vec![
            finding("unknown_bridge", "bridge cb9", "seen by xmpp-0"),
            Finding {
                since,
                ..finding("unknown_bridge", "bridge cb9", "seen by xmpp-1")
            },
            finding("unknown_bridge", "bridge cb8", "seen by xmpp-1"),
        ]);
        assert_eq!(found.len(), 2);
        assert_eq!(found[1].evidence, ["seen by xmpp-0", "seen by xmpp-1"]);
        assert_eq!(found[1].since, since);
    }

    #[test]
    fn reasons_are_codes() {
        assert_eq!(snake("CrashLoopBackOff"), "crash_loop_back_off");
        assert_eq!(snake("OOMKilled"), "oomkilled");
    }
}
