//! Names the operator's NetworkPolicy in conditions that report a timeout. A policy drops packets
//! without an answer, so nothing else tells the owner of it.

use xmpp_node_api::wire_text::is_timeout;

use crate::members::view::View;
use crate::model::Verdict;
use crate::model::cluster::Cluster;

/// The conditions about the connections of members.
const OF_MEMBERS: [&str; 4] = ["ChatReady", "DomainsReady", "JitsiReady", "StoreReady"];
/// The conditions about the connections of Jobs.
const OF_JOBS: [&str; 3] = ["BackupsReady", "BackupsVerified", "Restored"];

/// *Pure.* Adds the policy to the message, if it may be the cause.
pub fn name_policy(cluster: &Cluster, view: &View, verdict: &mut Verdict) {
    if !cluster.spec.has_network_policy() {
        return;
    }

    let names = &cluster.names;
    // `NoAnswer` concerns the operator's own connection to a member.
    let has_timed_out =
        verdict.holds != Some(true) && verdict.reason != "NoAnswer" && is_timeout(&verdict.message);
    let advice = match verdict.kind {
        kind if has_timed_out && OF_MEMBERS.contains(&kind) => advice(names.cluster(), "egress"),
        kind if has_timed_out && OF_JOBS.contains(&kind) && cluster.spec.job_egress().is_some() => {
            advice(&names.jobs_policy(), "jobEgress")
        }
        // A receiver that is down is no fault of the cluster, so the status stays.
        "ApplicationsReady" => match silent_webhook(view) {
            Some(name) => format!(
                "the webhook of {name} does not answer; {}",
                advice(names.cluster(), "egress")
            ),
            None => return,
        },
        _ => return,
    };

    // Some conditions repeat their last message.
    if !verdict.message.contains(&advice) {
        verdict.message = format!("{}; {advice}", verdict.message);
    }
}

fn advice(policy: &str, field: &str) -> String {
    format!(
        "the NetworkPolicy {policy} may block the connection, for example if it leads to another \
         port of a pod: allow it in spec.networkPolicy.{field}"
    )
}

/// An application whose webhook times out.
fn silent_webhook(view: &View) -> Option<&str> {
    let mut webhooks = view.leader()?.webhooks.iter();
    let silent = webhooks.find(|it| it.failure.as_ref().is_some_and(|it| is_timeout(&it.cause)))?;
    Some(&silent.application)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::build::tests::cluster;

    #[test]
    fn only_a_policy_that_limits_the_connection_is_named() {
        let timed_out = "issuer: operation timed out";
        let of_members = Some("NetworkPolicy xmpp may");
        for (policy, kind, message, expected) in [
            (json!(null), "DomainsReady", timed_out, of_members),
            (
                json!(null),
                "StoreReady",
                "db: no answer within 5 s",
                of_members,
            ),
            (json!(null), "DomainsReady", "issuer: status 404", None),
            (json!({ "enabled": false }), "DomainsReady", timed_out, None),
            (json!(null), "BackupsReady", timed_out, None),
            (
                json!({ "jobEgress": [] }),
                "BackupsReady",
                timed_out,
                Some("xmpp.jobs may"),
            ),
        ] {
            let mut cluster = cluster("small");
            cluster.spec.network_policy = serde_json::from_value(policy).expect("a manifest");
            let mut verdict = Verdict {
                kind,
                holds: Some(false),
                reason: "Refused".to_owned(),
                message: message.to_owned(),
            };
            for _ in 0..2 {
                name_policy(&cluster, &View::default(), &mut verdict);
            }

            match expected {
                Some(words) => assert_eq!(verdict.message.matches(words).count(), 1, "{verdict:?}"),
                None => assert_eq!(verdict.message, message),
            }
        }
    }
}
