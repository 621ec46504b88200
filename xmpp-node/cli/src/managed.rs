//! Recognises nodes that a Kubernetes operator manages, by the variable [`VARIABLE`].
//!
//! The command line does not change what the resource of the operator declares, since the operator would undo it.

use super::Failure;
use xmpp_node_api::admin::{AdminError, ErrorCode};
use xmpp_node_client::admin::ClientError;

/// Kind and name of the resource, such as `XmppCluster chat/xmpp`.
pub(super) const VARIABLE: &str = "XMPP_MANAGED_BY";

/// Refuses a command if this field of the resource replaces it.
pub(super) fn refuse(field: &str) -> Result<(), Failure> {
    refuse_with(&format!("change {field}"))
}

/// Refuses a command on a managed node, and names the action to take in the resource instead.
pub(super) fn refuse_with(action: &str) -> Result<(), Failure> {
    match std::env::var(VARIABLE) {
        Ok(resource) if !resource.is_empty() => Err(refusal(action, &resource)),
        _ => Ok(()),
    }
}

/// The name of the resource that manages this node, if one does.
pub(super) fn name() -> Option<String> {
    let resource = std::env::var(VARIABLE).ok().filter(|it| !it.is_empty())?;
    resource.rsplit([' ', '/']).next().map(str::to_owned)
}

/// A fix that is written for hosts, as it applies to this node.
pub(super) fn advice(fix: &str) -> String {
    match name() {
        Some(name) => xmpp_doctor::manifest::advice(fix, &name),
        None => fix.to_owned(),
    }
}

/// How to start a node that does not answer.
pub(super) fn start() -> &'static str {
    match std::env::var_os(VARIABLE) {
        Some(_) => {
            "the operator starts the node; check `kubectl describe` and `kubectl logs` for this pod"
        }
        None => {
            "start the node with `xmpp enable`, or create one with `xmpp init <domain>`; to use another node, pass --socket, --node or --admin"
        }
    }
}

fn refusal(action: &str, resource: &str) -> Failure {
    let (kind, name) = resource.split_once(' ').unwrap_or(("", resource));
    let (namespace, name) = name.split_once('/').unwrap_or(("default", name));
    let edit = format!(
        "{action}: kubectl --namespace {namespace} edit {} {name}",
        kind.to_lowercase()
    );
    let error = AdminError::new(
        ErrorCode::Forbidden,
        format!("this command is not available, because {resource} manages this node"),
    );
    Failure::Client(ClientError::Refused(error.with_fix(edit)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Output;

    #[test]
    fn a_refusal_names_the_resource_and_how_to_change_it() {
        let failure = refusal("change spec.domain", "XmppCluster chat/xmpp");
        assert_eq!(failure.exit_code(), 1);
        assert_eq!(
            failure.print(Output::Text),
            "Error: this command is not available, because XmppCluster chat/xmpp manages this node\n\
             Fix: change spec.domain: kubectl --namespace chat edit xmppcluster xmpp\n"
        );
    }
}
