//! Words advice for a node in a pod, where the `XmppCluster` replaces the configuration file and
//! many commands.

use xmpp_doctor::{Fix, Platform};

/// The resource that manages this node, such as `XmppCluster chat/xmpp`; empty without an operator.
pub(crate) fn resource() -> String {
    std::env::var(Platform::VARIABLE).unwrap_or_default()
}

/// The advice for the platform of this process; see [`Fix::either`].
pub(crate) fn either(on_hosts: impl Into<String>, on_kubernetes: impl Into<String>) -> String {
    Fix::either(on_hosts, on_kubernetes).on(&Platform::current())
}

/// How a pod gets rid of a damaged data directory.
pub(crate) const REPLACE_MEMBER: &str = "if a majority of the other members is running, keep a copy of the volume for `xmpp rescue`, \
     then delete this pod and its PersistentVolumeClaim; the operator replaces the member";
