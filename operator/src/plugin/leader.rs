//! `kubectl xmpp transfer-leader`: runs `xmpp cluster transfer-leader` in a member's pod.

use serde::Serialize;
use xmpp_node_api::admin::AdminError;
use xmpp_node_api::status::NodeStatus;

use super::access::Access;
use super::failure::Failure;
use super::picture::unknown_settings;
use super::{Answer, Output};
use crate::model::cluster::Cluster;

#[derive(Serialize)]
struct Transferred {
    before: Option<String>,
    leader: Option<String>,
}

pub(super) async fn transfer(
    access: &Access,
    name: &str,
    to: Option<&str>,
    output: Output,
) -> Result<Answer, Failure> {
    let resource = access.cluster(Some(name)).await?;
    let names = Cluster::new(&resource, &unknown_settings()).names;
    let members = resource.status.iter().flat_map(|status| &status.members);
    let members: Vec<&str> = members.map(|member| member.name.as_str()).collect();
    if let Some(to) = to.filter(|to| !members.contains(to)) {
        return Err(Failure::usage(
            format!("--to: {to} is not a member of XmppCluster {name}"),
            format!("specify one of {}", members.join(", ")),
        ));
    }
    let before = resource.status.as_ref().and_then(|one| one.leader.clone());
    // Every member forwards the request to the leader. The pod that led last is the most likely one
    // to run.
    let pod = before.clone().unwrap_or_else(|| names.pod(0));
    let mut arguments = vec!["cluster", "transfer-leader"];
    arguments.extend(to.map(|to| ["--to", to]).into_iter().flatten());
    let answer = access.xmpp(&pod, &arguments).await?;
    if !answer.succeeded {
        return Err(refusal(&pod, &answer.stderr));
    }
    let status: NodeStatus = access.ask(&pod, &["status"]).await?;
    let leader = status.leader.map(|leader| leader.name);
    let outcome = Transferred { before, leader };
    Ok(Answer::of(output, &outcome, || match &outcome.leader {
        Some(leader) => format!("Success: {leader} is now the leader\n"),
        None => "Success: leadership was transferred; the new leader is not known yet\n".to_owned(),
    }))
}

/// The error that the command line printed in the pod: JSON of the admin API, or plain text of the
/// shell.
fn refusal(pod: &str, err: &str) -> Failure {
    match serde_json::from_str::<AdminError>(err) {
        Ok(error) => Failure::refused(
            format!("pod {pod}: {}", error.message),
            error.fix.unwrap_or_default(),
        ),
        Err(_) => Failure::refused(
            format!("pod {pod}: {}", err.trim()),
            format!("see `kubectl describe pod {pod}`"),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_member_refuses_is_told_with_what_to_do() {
        let json =
            r#"{"code":"not_leader","message":"xmpp-2 does not vote","fix":"wait until it does"}"#;
        let failure = refusal("xmpp-0", json);
        assert_eq!(failure.message, "pod xmpp-0: xmpp-2 does not vote");
        assert_eq!(failure.fix, "wait until it does");
        assert_eq!(failure.exit_code(), 1);
        assert_eq!(
            refusal("xmpp-0", "no such file\n").message,
            "pod xmpp-0: no such file"
        );
    }
}
