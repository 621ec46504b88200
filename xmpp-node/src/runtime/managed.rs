//! Adapts advice to a node in a pod, where the `XmppCluster` manifest replaces the configuration file.

/// The operator sets this variable to the kind and name of its resource, such as `XmppCluster chat/xmpp`.
const VARIABLE: &str = "XMPP_MANAGED_BY";

/// The resource that manages this node; empty without an operator.
pub(crate) fn resource() -> String {
    std::env::var(VARIABLE).unwrap_or_default()
}

/// The name of the `XmppCluster` in a [`resource`].
pub(crate) fn name(resource: &str) -> Option<&str> {
    resource
        .rsplit([' ', '/'])
        .next()
        .filter(|it| !it.is_empty())
}

/// Translates a fix that is written for hosts, if this node runs in a pod.
pub(crate) fn advice(fix: &str) -> String {
    name(&resource()).map_or_else(
        || fix.to_owned(),
        |it| xmpp_doctor::manifest::advice(fix, it),
    )
}

/// The fix for a damaged data directory.
pub(crate) fn replace_member(on_host: &'static str) -> &'static str {
    match name(&resource()) {
        Some(_) => {
            "if a majority of the other members is running, keep a copy of the volume for `xmpp rescue`, then delete this pod and its PersistentVolumeClaim; the operator replaces the member"
        }
        None => on_host,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_managed_node_has_a_resource_name() {
        assert_eq!(name("XmppCluster chat/xmpp"), Some("xmpp"));
        assert_eq!(name(""), None);
    }
}
