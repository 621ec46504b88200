//! The operator: an `XmppCluster` becomes a running, resilient XMPP cluster.
//!
//! Begin with [`reconcile`]: its table lists the steps from the manifest to running members, in their order, and the module of each.
//!
//! | Modules | Contain |
//! |---|---|
//! | [`crd`] | the resource `XmppCluster`: its spec and its status |
//! | [`names`], [`cluster`], [`release`] | names, labels and ports; the resource with the operator's settings; releases of members |
//! | [`model`] | the values that the steps hand to each other |
//! | [`observe`], [`members`] | *reads*: the cluster's objects, the members' status |
//! | [`jitsi_chart`] | *pure*: the variables that Jitsi's Helm chart gives to Prosody |
//! | [`view`], [`plan`], [`build`], [`keyring`], [`bridges`], [`users`], [`domains`], [`chat`], [`limits`], `web` | *pure*: the state of the members, the next step, and everything that there should be |
//! | [`erasure`], [`timeline`] | *pure*: how something is removed without losing its data; whether the state has gone back in time |
//! | [`backup`] | backups on a schedule, a cluster that begins with one, and the recovery from the last member that is left |
//! | [`pod_diagnosis`], [`refusals`], [`dns`], [`report`] | *pure*, but for the look-up of SRV records: everything that is wrong, and the status that reports it |
//! | [`reconcile`] | one reconciliation, and all of its steps that write |
//! | [`controller`], [`lease`] | when a reconciliation is due, and which replica of the operator makes it |
//! | [`api`], [`metrics`] | the only client of the API server; the operator's own metrics and health |
//! | [`plugin`] | a program of its own for administrators: `kubectl xmpp` |
//!
//! The pure modules know neither a client nor a clock; [`keyring`] draws random numbers for keys. No module knows XML or the types of the Raft library.

pub mod api;
pub mod backup;
pub mod bridges;
pub mod build;
pub mod chat;
pub mod cluster;
pub mod controller;
#[expect(
    unreachable_pub,
    reason = "KubeSchema repeats each type inside a function"
)]
pub mod crd;
pub mod disruption;
pub mod dns;
pub mod domains;
pub mod erasure;
mod federation;
pub mod jitsi_chart;
pub mod keyring;
pub mod lease;
pub mod limits;
pub mod members;
pub mod metrics;
pub mod model;
pub mod names;
pub mod observe;
pub mod plan;
pub mod plugin;
pub mod pod_diagnosis;
pub mod reconcile;
pub mod refusals;
pub mod release;
pub mod report;
pub mod timeline;
pub mod update;
pub mod users;
pub mod view;
pub mod volumes;
mod web;

use kube::CustomResourceExt as _;

/// The CRD as YAML.
///
/// # Errors
/// It cannot be written, which a test rules out.
pub fn crd_yaml() -> anyhow::Result<String> {
    Ok(serde_saphyr::to_string(&crd::XmppCluster::crd())?)
}
