//! Follows one manifest through its reconciliations, from the first one to a cluster at rest, with
//! everything that each reconciliation writes.
//!
//! The API server is [`server`], a map in memory. The one member is [`member`], a TLS server on
//! loopback.

#[cfg(target_os = "linux")]
mod applications;
#[cfg(target_os = "linux")]
mod bridges;
#[cfg(target_os = "linux")]
mod chat;
mod copies;
#[cfg(target_os = "linux")]
mod creation;
#[cfg(target_os = "linux")]
mod domains;
mod drills;
#[cfg(target_os = "linux")]
mod erasure;
#[cfg(target_os = "linux")]
mod federation;
#[cfg(target_os = "linux")]
mod fields;
#[cfg(target_os = "linux")]
mod gaps;
#[cfg(target_os = "linux")]
mod going_back;
#[cfg(target_os = "linux")]
mod grants;
#[cfg(target_os = "linux")]
mod groups;
#[cfg(target_os = "linux")]
mod health;
#[cfg(target_os = "linux")]
mod jitsi;
#[cfg(target_os = "linux")]
mod member;
mod mishaps;
mod node_ports;
#[cfg(target_os = "linux")]
mod records;
#[cfg(target_os = "linux")]
mod restored;
#[cfg(target_os = "linux")]
mod reverts;
#[cfg(target_os = "linux")]
mod revisions;
mod server;
#[cfg(target_os = "linux")]
mod settings;
#[cfg(target_os = "linux")]
mod signals;
#[cfg(target_os = "linux")]
mod size;
mod templates;
mod trust;
#[cfg(target_os = "linux")]
mod upgrade;
mod volumes;
#[cfg(target_os = "linux")]
mod web;

use serde_json::{Value, json};
use xmpp_net::tls::install_provider;

use self::server::Server;
use super::*;
use crate::build::tests::cluster;
use crate::model::cluster::Settings;

/// The smallest example, with one member, one bridge and the users of a Secret.
fn manifest() -> XmppCluster {
    let small = cluster("small");
    let mut resource = XmppCluster::new("xmpp", small.spec);
    resource.metadata.namespace = Some("calls".to_owned());
    resource.metadata.uid = Some(small.uid);
    resource.metadata.generation = Some(1);
    resource.spec.replicas = 1;
    resource.spec.bridges.truncate(1);
    resource.spec.clients = serde_json::from_value(json!({
        "enabled": true,
        "usersFrom": { "secretRef": { "name": "users" } },
    }))
    .expect("as in a manifest");
    resource
}

/// An operator and its API server.
struct World {
    server: Server,
    reconciler: Reconciler,
    resource: XmppCluster,
    /// The operator's default image.
    image: &'static str,
}

impl World {
    fn new() -> Self {
        install_provider();
        let (server, resource) = (Server::default(), manifest());
        server.put("xmppclusters", "xmpp", json!(resource));
        let password = "czNjcjN0";
        server.put(
            "secrets",
            "users",
            json!({ "data": { "juliet": password } }),
        );
        let metrics = Metrics::default();
        let access = Access::new(server.client(), "test".to_owned(), metrics.clone());
        Self {
            server,
            reconciler: Reconciler::new(access, metrics, Dns::default(), UpdateLock::default()),
            resource,
            image: "xmpp-node:0.9.0",
        }
    }

    /// Runs one reconciliation. Returns everything that it wrote, in order, and when the next one
    /// is due.
    async fn reconcile(&mut self) -> (Vec<String>, Requeue) {
        let outcome = self.try_reconcile().await.expect("the pass succeeds");
        (self.server.written(), outcome.requeue)
    }

    async fn try_reconcile(&mut self) -> Result<Outcome, ReconcileError> {
        let found = self.server.get("xmppclusters", "xmpp");
        self.resource.status = serde_json::from_value(found["status"].clone()).expect("a status");
        let annotations = found["metadata"]["annotations"].clone();
        self.resource.metadata.annotations = serde_json::from_value(annotations).expect("a map");
        let settings = Settings {
            image: self.image.to_owned(),
            zone: "cluster.local".to_owned(),
            namespace: "xmpp-operator".to_owned(),
            assigns_users: false,
            proxy_image: None,
            reads_nodes: false,
            operator: "xmpp-operator/xmpp-operator".to_owned(),
        };
        let cluster = Cluster::new(&self.resource, &settings);
        // The future is so large that a test with many reconciliations would overflow its stack.
        Box::pin(self.reconciler.run(&self.resource, &cluster)).await
    }

    /// Status, reason and message of a condition.
    fn condition(&self, kind: &str) -> (String, String, String) {
        let status = &self.server.get("xmppclusters", "xmpp")["status"];
        let mut all = status["conditions"].as_array().expect("a list").iter();
        let found = all.find(|one| one["type"] == kind).expect("a condition");
        let text = |key: &str| found[key].as_str().expect("text").to_owned();
        (text("status"), text("reason"), text("message"))
    }
}

#[tokio::test]
async fn a_webhook_that_changes_an_object_is_named_and_costs_no_endless_writes() {
    let mut world = World::new();
    world.server.install(|set| {
        set["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = 60.into();
    });
    let mut written = Vec::new();
    for _ in 0..8 {
        written.extend(world.reconcile().await.0);
    }
    let sets = written.iter().filter(|line| line.contains("statefulsets"));
    assert_eq!(sets.count(), 3, "{written:?}");
    let (status, reason, message) = world.condition("Conflict");
    assert_eq!(
        (status.as_str(), reason.as_str()),
        ("True", "ChangedByOthers")
    );
    let field = "spec.template.spec.terminationGracePeriodSeconds";
    assert!(
        message.contains(field) && message.contains("webhook"),
        "{message}"
    );
    assert_eq!(world.condition("Reconciled").0, "True");
}

#[tokio::test]
async fn an_object_that_is_refused_holds_back_no_other() {
    let mut world = World::new();
    world.reconcile().await;
    world.server.refuse("networkpolicies");
    let (written, requeue) = world.reconcile().await;
    assert!(written.contains(&"patch statefulsets xmpp".to_owned()));
    assert_eq!(requeue, Requeue::Soon);
    assert_eq!(world.condition("Ready").1, "Forbidden");
    let (status, _, message) = world.condition("Reconciled");
    assert!(status == "False" && message.contains("NetworkPolicy xmpp: denied by a policy"));

    // Pods would mount what is not theirs.
    let mut world = World::new();
    world.reconcile().await;
    world.server.refuse("configmaps");
    let (written, _) = world.reconcile().await;
    assert!(!written.contains(&"patch statefulsets xmpp".to_owned()));
}

#[tokio::test]
async fn a_resource_that_comes_back_without_its_data_does_not_start_empty_in_silence() {
    let mut world = World::new();
    let id = "0123456789abcdef";
    let mut restored = json!(world.resource);
    restored["metadata"]["annotations"] = json!({ "xmppcluster.dev/cluster-id": id });
    world.server.put("xmppclusters", "xmpp", restored);
    world.reconcile().await;
    let record = world.server.get("configmaps", "xmpp-cluster")["data"].clone();
    assert_eq!(
        (&record["clusterId"], &record["started"]),
        (&json!(id), &json!("true"))
    );
}

#[tokio::test]
async fn kept_volumes_of_another_domain_are_not_touched_and_explained() {
    let mut world = World::new();
    let data = json!({ "clusterId": "0123456789abcdef", "started": "true", "domain": "old.test" });
    let record = json!({ "metadata": { "labels": {} }, "data": data });
    world.server.put("configmaps", "xmpp-cluster", record);
    let error = world.try_reconcile().await.expect_err("it does not fit");
    assert!(error.to_string().contains("old.test"), "{error}");
    assert_eq!(
        world.server.written(),
        ["patch xmppclusters/status xmpp", "event OtherDomain"]
    );
    assert_eq!(world.condition("Ready").1, "OtherDomain");
}

#[tokio::test]
async fn a_cluster_that_is_paused_gets_new_certificates() {
    let mut world = World::new();
    for _ in 0..2 {
        world.reconcile().await;
    }
    world.resource.spec.paused = true;
    let mut secret = world.server.get("secrets", "xmpp-node-certificates");
    secret["data"]["xmpp-0.crt"] = "".into();
    let name = "xmpp-node-certificates";
    world.server.put("secrets", name, secret);
    let (written, _) = world.reconcile().await;
    assert_eq!(
        written,
        [
            "patch secrets xmpp-node-certificates",
            "patch xmppclusters/status xmpp"
        ]
    );
}

#[tokio::test]
async fn a_paused_cluster_gets_a_status_and_nothing_else() {
    let mut world = World::new();
    for _ in 0..2 {
        world.reconcile().await;
    }
    world.resource.spec.paused = true;
    world.resource.spec.image = Some("xmpp-node:new".to_owned());
    world.resource.spec.bridges.clear();
    let (written, requeue) = world.reconcile().await;
    assert_eq!(written, ["patch xmppclusters/status xmpp"]);
    assert_eq!(requeue, Requeue::Rest);
}

#[tokio::test]
async fn backups_have_their_objects_as_long_as_the_spec_asks_for_them() {
    let mut world = World::new();
    for _ in 0..2 {
        world.reconcile().await;
    }
    let text = include_str!("../../../deploy/examples/backup.yaml");
    let example: XmppCluster = serde_saphyr::from_str(text).expect("an example");
    let secret = json!({ "data": { "secret": "czNjcjN0" } });
    world.server.put("secrets", "backup-passphrase", secret);
    world.resource.spec.backup = example.spec.backup;
    let status = "patch xmppclusters/status xmpp";
    let (written, _) = world.reconcile().await;
    let made = [
        "patch secrets xmpp-backup-certificate",
        "patch networkpolicies xmpp",
        "patch networkpolicies xmpp.jobs",
        "create persistentvolumeclaims xmpp-backups",
        "patch cronjobs xmpp-backup",
        status,
    ];
    assert_eq!(written, made);
    assert_eq!(world.reconcile().await.0, [""; 0]);
    world.resource.spec.backup = None;
    let (written, _) = world.reconcile().await;
    let gone = [
        "patch networkpolicies xmpp",
        "delete networkpolicies xmpp.jobs",
        "patch secrets xmpp-backup-certificate",
        "delete cronjobs xmpp-backup",
        status,
    ];
    assert_eq!(written, gone);
}

#[tokio::test]
async fn objects_of_other_programs_come_and_go_with_the_spec_and_a_missing_kind_is_named() {
    let mut world = World::new();
    for _ in 0..2 {
        world.reconcile().await;
    }
    let asked = json!({
        "enabled": true,
        "usersFrom": { "secretRef": { "name": "users" } },
        "webSocket": { "enabled": true, "ingress": { "className": "nginx" } },
    });
    let before = world.resource.spec.clients.clone();
    world.resource.spec.clients = serde_json::from_value(asked).ok();
    let (written, _) = world.reconcile().await;
    assert!(
        written.contains(&"patch ingresses xmpp-websocket".to_owned()),
        "{written:?}"
    );
    assert!(
        !world
            .reconcile()
            .await
            .0
            .iter()
            .any(|line| line.contains("ingresses"))
    );
    world.resource.spec.clients = before;
    let (written, _) = world.reconcile().await;
    assert!(
        written.contains(&"delete ingresses xmpp-websocket".to_owned()),
        "{written:?}"
    );

    world.resource.spec.tls =
        serde_json::from_value(json!({ "issuerRef": { "name": "own" } })).ok();
    world.reconcile().await;
    let (status, reason, message) = world.condition("Reconciled");
    assert_eq!((status.as_str(), reason.as_str()), ("False", "KindMissing"));
    for word in ["spec.tls.issuerRef", "Certificate", "install cert-manager"] {
        assert!(message.contains(word), "{message}");
    }
    assert_eq!(world.condition("CertificatesReady").1, "NotIssued");
}

/// The container of the node in a pod template.
fn node_container(template: &Value) -> &Value {
    let containers = template["spec"]["containers"].as_array().expect("a list");
    containers
        .iter()
        .find(|it| it["name"] == "xmpp-node")
        .expect("the node")
}
