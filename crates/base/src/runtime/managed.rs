//! What differs for a node in a pod: its advice, because the `XmppCluster` replaces the
//! configuration file and many commands, and whether it is an isolated copy of another cluster.

use std::sync::atomic::{AtomicBool, Ordering};

use xmpp_admin::fix::{Fix, Platform};

/// The resource that manages this node, such as `XmppCluster chat/xmpp`; empty without an operator.
pub fn resource() -> String {
    std::env::var(Platform::VARIABLE).unwrap_or_default()
}

/// The advice for the platform of this process; see [`Fix::either`].
pub fn either(on_hosts: impl Into<String>, on_kubernetes: impl Into<String>) -> String {
    Fix::either(on_hosts, on_kubernetes).on(&Platform::current())
}

/// Keeps this process away from the database, the bucket and the remote servers in its state.
pub fn isolate() {
    IS_ISOLATED.store(true, Ordering::Release);
}

/// Fails with an explanation if this process must not use external services.
pub fn check_not_isolated() -> Result<(), String> {
    if IS_ISOLATED.load(Ordering::Acquire) {
        return Err(ISOLATED.to_owned());
    }
    Ok(())
}

/// Whether the operator says that this cluster was restored from a backup as a drill. Its volumes
/// and its database are then its own.
pub fn is_drill() -> bool {
    std::env::var_os("XMPP_NODE_DRILL_OF").is_some_and(|it| !it.is_empty())
}

static IS_ISOLATED: AtomicBool = AtomicBool::new(false);

const ISOLATED: &str = "this cluster is an isolated copy, which connects to no bucket, hook or \
     remote server, nor to its original's database: see the condition Isolated of the XmppCluster";

/// How a pod gets rid of a damaged data directory.
pub const REPLACE_MEMBER: &str = "if a majority of the other members is running, keep a copy of the volume for `xmpp rescue`, \
     then delete this pod and its PersistentVolumeClaim; the operator replaces the member";
