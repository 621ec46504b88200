//! Findings about members that have stopped because their states differ. The members find that out
//! themselves, so the status of any one of them is enough.

use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;

use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::steps::{command, rescue_pod};

/// This node, if it has stopped; otherwise the members that it knows to differ.
pub(super) fn findings(status: &NodeStatus) -> Vec<Finding> {
    let finding = |name: &str| {
        let what = format!(
            "the state of {name} has diverged from the other members, and {name} may hold the only \
             copy of some accepted stanzas"
        );
        Finding::new(Code::StateDiffers, Severity::Fault, node_object(name), what)
    };
    let Some(divergence) = &status.divergence else {
        let differing = status.peers.iter().filter(|peer| peer.differs);
        let found = differing.map(|peer| {
            finding(&peer.name)
                .with_evidence_line(format!("{} is treated as unavailable", peer.name))
                .with_fix(match status.ready.ok {
                    true => removal(&peer.name),
                    false => Fix::either(
                        format!("run `xmpp doctor` on {} for instructions", peer.name),
                        format!(
                            "save the member's stanzas with {}, then follow the instructions in \
                             the condition Degraded of XmppCluster <cluster>",
                            rescue_pod(&peer.name)
                        ),
                    ),
                })
        });
        return found.collect();
    };
    let name = &status.name;
    let recover = Fix::new("choose the state to keep, and run ")
        .and(command("<pod>", "cluster recover --discard"))
        .and(" on the member with that state");
    let fix = match divergence.decided {
        true => removal(name)
            .below("if no member is serving, ")
            .and(recover),
        false => rescue(name)
            .below(
                "start the members that are down, so that a majority can determine the correct \
                 state",
            )
            .below("if that fails, ")
            .and(recover),
    };
    let found = finding(name).with_evidence_line(divergence.to_string());
    vec![Finding {
        since: Some(divergence.since),
        ..found.with_fix(fix)
    }]
}

/// The fix that removes a member. Each member words it alike, so that a report with several of them
/// has it once.
fn removal(name: &str) -> Fix {
    rescue(name)
        .below("if the other members are serving, ")
        .and(Fix::either(
            format!(
                "on one of them: xmpp cluster remove {name}; then on {name}: xmpp cluster join <a \
                 member>",
                name = word(name)
            ),
            replace_rescued(name),
        ))
}

/// The steps by which a member gives up its state, and joins again through the member at this
/// address.
pub(crate) fn replacement(name: &str, address: &str) -> Fix {
    rescue(name).then("then ").and(Fix::either(
        format!(
            "on another member: xmpp cluster remove {name}; then on {name}: xmpp cluster join \
             {address}",
            name = word(name),
            address = word(address)
        ),
        replace_rescued(name),
    ))
}

fn rescue(name: &str) -> Fix {
    Fix::either(
        format!("on {name}: xmpp rescue <file>"),
        format!("save the member's stanzas with {}", rescue_pod(name)),
    )
}

fn replace_rescued(pod: &str) -> String {
    format!(
        "replace the member with `kubectl annotate pod {pod} --overwrite \
         xmppcluster.dev/replace=rescued`"
    )
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::Divergence;
    use xmpp_node_api::testing::sample;
    use xmpp_node_api::time::Timestamp;

    use super::*;

    #[test]
    fn each_advice_saves_the_stanzas_before_it_gives_a_state_up() {
        let mut healthy = sample(1);
        assert_eq!(findings(&healthy), []);
        healthy.peers[0].differs = true;
        let mut statuses = vec![(healthy.peers[0].name.clone(), healthy.clone())];
        for decided in [true, false] {
            let mut stopped = healthy.clone();
            stopped.divergence = Some(Divergence {
                from: vec![stopped.peers[0].name.clone()],
                index: 9,
                since: Timestamp::from_unix_ms(0),
                decided,
            });
            statuses.push((stopped.name.clone(), stopped));
        }
        for (name, status) in statuses {
            let found = findings(&status);
            assert_eq!(found.len(), 1, "{found:?}");
            assert_eq!(found[0].object, format!("node {name}"));
            let first = format!("on {name}: xmpp rescue <file>");
            assert!(
                found[0].fix.on_hosts.starts_with(&first),
                "{}",
                found[0].fix.on_hosts
            );
            let in_pod = &found[0].fix.on_kubernetes;
            assert!(
                in_pod
                    .lines()
                    .next()
                    .is_some_and(|it| it.contains(&rescue_pod(&name))),
                "{in_pod}"
            );
        }
    }
}
