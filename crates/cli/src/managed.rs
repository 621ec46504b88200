//! Recognises nodes that a Kubernetes operator manages, by the variable [`Platform::VARIABLE`].
//!
//! The command line does not change what the resource of the operator declares, since the operator
//! would undo it.

use super::Failure;
use xmpp_admin::connection::ClientError;
use xmpp_doctor::{Fix, Platform};
use xmpp_node_api::admin::{AdminError, ErrorCode};
use xmpp_node_api::shell::word;

/// Refuses a command if this field of the resource replaces it.
pub(super) fn refuse(field: &str) -> Result<(), Failure> {
    refuse_with(&format!("change {field}"))
}

/// Refuses a command on a managed node, and names the action to take in the resource instead.
pub(super) fn refuse_with(action: &str) -> Result<(), Failure> {
    match std::env::var(Platform::VARIABLE) {
        Ok(resource) if !resource.is_empty() => Err(refusal(action, &resource)),
        _ => Ok(()),
    }
}

/// The advice for the platform of this process; see [`Fix::either`].
pub(super) fn either(on_hosts: impl Into<String>, on_kubernetes: impl Into<String>) -> String {
    Fix::either(on_hosts, on_kubernetes).on(&Platform::current())
}

/// A text outside of a fix, with its commands as they are run here; see [`Platform::runnable`].
pub(super) fn runnable(text: &str) -> String {
    Platform::current().runnable(text)
}

fn refusal(action: &str, resource: &str) -> Failure {
    let (kind, name) = resource.split_once(' ').unwrap_or(("", resource));
    let (namespace, name) = name.split_once('/').unwrap_or(("default", name));
    let edit = format!(
        "{action}: kubectl --namespace {namespace} edit {} {name}",
        word(kind.to_lowercase()),
        name = word(name)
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
