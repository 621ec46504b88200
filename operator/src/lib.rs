//! The operator: an `XmppCluster` becomes a running, resilient XMPP cluster.
//!
//! Begin with [`reconcile`]: its table lists the steps from the manifest to running members, in
//! their order, and the module of each.
//!
//! A module uses only those above it in this table, except that [`crd`] uses the names, quantities
//! and releases of [`model`]. `make verify` enforces this.
//!
//! | Module | Contains |
//! |---|---|
//! | [`crd`] | the custom resources: their spec and their status |
//! | [`model`] | names, labels and ports, and the values that the steps hand to each other |
//! | [`kubeconfig`] | the connection to the API server, with kubectl's options and proxies |
//! | [`metrics`], [`api`] | the operator's metrics and health; the only client of the API server |
//! | [`keyring`] | *pure*: the Secrets that the operator generates, and those that it is given |
//! | [`build`] | *pure*: the Kubernetes objects that there should be |
//! | [`observe`], [`members`] | *reads*: the cluster's objects; the state of its members |
//! | [`plan`] | *pure*: the next step for members, updates and evictions |
//! | [`settings`] | *pure*: the requests that bring users, domains, chat and more to the spec |
//! | [`backup`] | backups on a schedule, restores, and the recovery from the last member |
//! | [`report`] | *pure*, but for DNS lookups: what is wrong, as status and events |
//! | [`reconcile`] | one reconciliation, and all of its steps that write |
//! | [`lease`], [`controller`] | which replica of the operator reconciles, and when |
//! | [`plugin`] | a program of its own for administrators: `kubectl xmpp` |
//!
//! The pure modules know neither a client nor a clock; [`keyring`] draws random numbers for keys.
//! No module knows XML or the types of the Raft library.

pub mod api;
pub mod backup;
pub mod build;
pub mod controller;
#[expect(
    dead_code,
    unreachable_pub,
    reason = "KubeSchema repeats each type inside a function"
)]
pub mod crd;
pub mod keyring;
pub mod kubeconfig;
pub mod lease;
pub mod members;
pub mod metrics;
pub mod model;
pub mod observe;
pub mod plan;
pub mod plugin;
pub mod reconcile;
pub mod report;
pub mod settings;

use kube::CustomResourceExt as _;

/// The CRD of `XmppCluster` as YAML.
///
/// # Errors
/// It cannot be written, which a test rules out.
pub fn crd_yaml() -> anyhow::Result<String> {
    Ok(serde_saphyr::to_string(&crd::for_explain(
        crd::XmppCluster::crd(),
    ))?)
}

/// The CRD of `XmppBridge` as YAML.
///
/// # Errors
/// It cannot be written, which a test rules out.
pub fn bridge_crd_yaml() -> anyhow::Result<String> {
    Ok(serde_saphyr::to_string(&crd::for_explain(
        crd::XmppBridge::crd(),
    ))?)
}
