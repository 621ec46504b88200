//! Errors of the plugin's commands. Each names the request, its object and the cause, and says what
//! to do next.

use std::fmt;

use kube::client::UpgradeConnectionError;
use serde::Serialize;

/// Why a command failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Failure {
    #[serde(skip)]
    kind: Kind,
    /// The request with its object, and the cause.
    pub(super) message: String,
    /// The remedy; empty if none is known.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) fix: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Refused,
    Forbidden,
    /// The API server or a member answered with an error.
    Failed,
    Usage,
    Unreachable,
}

impl Failure {
    pub(super) const USAGE_EXIT_CODE: u8 = 2;

    /// The request was refused, or its object does not exist.
    pub(super) fn refused(message: impl Into<String>, fix: impl Into<String>) -> Self {
        Self::new(Kind::Refused, message, fix)
    }

    /// The command line cannot be used.
    pub(super) fn usage(message: impl Into<String>, fix: impl Into<String>) -> Self {
        Self::new(Kind::Usage, message, fix)
    }

    /// The API server does not answer.
    pub(super) fn unreachable(message: impl Into<String>, fix: impl Into<String>) -> Self {
        Self::new(Kind::Unreachable, message, fix)
    }

    fn new(kind: Kind, message: impl Into<String>, fix: impl Into<String>) -> Self {
        Self {
            kind,
            message: message.into(),
            fix: fix.into(),
        }
    }

    /// The API server's answer to the request `what`, such as `get XmppCluster xmpp in namespace
    /// calls`.
    pub(super) fn of(what: &str, error: &kube::Error) -> Self {
        use kube::Error;
        const ROLE: &str = "ask an administrator for this permission; the Helm value `plugin.role` creates a ClusterRole for the plugin";
        let code = match error {
            Error::Api(status) => Some(status.code),
            Error::UpgradeConnection(UpgradeConnectionError::ProtocolSwitch(code)) => {
                Some(code.as_u16())
            }
            _ => None,
        };
        let said = match error {
            Error::Api(status) => status.message.clone(),
            other => other.to_string(),
        };
        match code {
            Some(401) => Self::new(
                Kind::Failed,
                format!("{what}: authentication failed: {said}"),
                "log in again, or select another context with --context",
            ),
            Some(403) => Self::new(Kind::Forbidden, format!("{what}: forbidden: {said}"), ROLE),
            Some(404) => Self::new(
                Kind::Failed,
                format!("{what}: not found: {said}"),
                "run `kubectl get xmc --all-namespaces` to list all clusters, and use -n to \
                 select a namespace",
            ),
            Some(_) => Self::new(Kind::Failed, format!("{what}: {said}"), ""),
            None => Self::unreachable(
                format!("{what}: the API server is unreachable: {}", chain(error)),
                "check that `kubectl get xmc` works with the same --context and --kubeconfig",
            ),
        }
    }

    pub(super) const fn exit_code(&self) -> u8 {
        match self.kind {
            Kind::Refused | Kind::Forbidden | Kind::Failed => 1,
            Kind::Usage => Self::USAGE_EXIT_CODE,
            Kind::Unreachable => 3,
        }
    }

    /// A member did not answer in time.
    pub(super) fn late(message: impl Into<String>, fix: impl Into<String>) -> Self {
        Self::new(Kind::Failed, message, fix)
    }

    /// Replaces the remedy by one for a pod, if the pod may be the cause.
    pub(super) fn of_pod(self, pod: &str) -> Self {
        let fix = format!(
            "see `kubectl describe pod {pod}`, and check that the pod's Kubernetes node is running"
        );
        match self.kind {
            Kind::Failed => Self { fix, ..self },
            _ => self,
        }
    }

    /// The member was not reached, so the error says nothing about the member itself.
    pub(super) const fn is_of_the_way(&self) -> bool {
        matches!(
            self.kind,
            Kind::Forbidden | Kind::Failed | Kind::Unreachable
        )
    }

    /// The user lacks a permission.
    pub(super) fn is_forbidden(&self) -> bool {
        self.kind == Kind::Forbidden
    }

    pub(super) fn is_unreachable(&self) -> bool {
        self.kind == Kind::Unreachable
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "Error: {}", self.message)?;
        if self.fix.is_empty() {
            Ok(())
        } else {
            writeln!(f, "Fix: {}", self.fix)
        }
    }
}

/// An error with all its causes, which are more precise than the error itself.
fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(one) = cause {
        let said = one.to_string();
        if !text.contains(&said) {
            text = format!("{text}: {said}");
        }
        cause = one.source();
    }
    text
}
