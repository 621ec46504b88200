//! This operator takes over healthy clusters of earlier releases, and changes neither their pods
//! nor `Ready`.
//!
//! The files in `upgrade/` hold what the program `xmpp-operator` of each release sent to an API
//! server. `record.py` in that folder writes such a file.

mod too_old;

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;
use xmpp_rules::Level;

use super::domains::{requests, secret};
use super::jitsi::install;
use super::member::Member;
use super::*;
use crate::crd::{UpdatePolicy, XmppClusterSpec};
use crate::model::names::UPDATE;

const IMAGE: &str = concat!("xmpp-node:", env!("CARGO_PKG_VERSION"));

#[derive(Clone, Copy, PartialEq)]
struct Release {
    image: &'static str,
    level: u16,
    written: &'static str,
}

const V0_3: Release = Release {
    image: "xmpp-node:0.3.0",
    level: 5,
    written: include_str!("upgrade/0.3.0.yaml"),
};
const V0_4: Release = Release {
    image: "xmpp-node:0.4.0",
    level: 6,
    written: include_str!("upgrade/0.4.0.yaml"),
};
const V0_5: Release = Release {
    image: "xmpp-node:0.5.0",
    level: 7,
    written: include_str!("upgrade/0.5.0.yaml"),
};
const V0_6: Release = Release {
    image: "xmpp-node:0.6.0",
    level: 8,
    written: include_str!("upgrade/0.6.0.yaml"),
};
const V0_7: Release = Release {
    image: "xmpp-node:0.7.0",
    level: 9,
    written: include_str!("upgrade/0.7.0.yaml"),
};
const V0_8: Release = Release {
    image: "xmpp-node:0.8.0",
    level: 10,
    written: include_str!("upgrade/0.8.0.yaml"),
};

impl Release {
    fn version(self) -> &'static str {
        self.image.trim_start_matches("xmpp-node:")
    }
}

/// What a release wrote for a spec.
#[derive(Deserialize)]
struct Written {
    spec: XmppClusterSpec,
    /// The file of the member.
    configuration: String,
    /// The annotations of the StatefulSet.
    annotations: Value,
    /// The template of the members' pods.
    template: Value,
    /// The template of the pods of Jitsi's proxy.
    #[serde(default)]
    proxy: Value,
}

/// A cluster that an earlier release has left at rest, and this operator before its first
/// reconciliation.
struct Upgraded {
    world: World,
    member: Member,
    ip: &'static str,
    written: Written,
}

impl Upgraded {
    async fn from(release: Release, spec: &str, ip: &'static str) -> Self {
        let mut all: BTreeMap<String, Written> =
            serde_saphyr::from_str(release.written).expect("recorded objects");
        let written = all.remove(spec).expect("a recorded spec");

        // Certificates and the state of the member are not recorded, so this operator makes them.
        let mut world = World::new();
        world.resource.spec = written.spec.clone();
        for (name, key) in [
            ("jitsi-jitsi-meet-jicofo-secret", "JICOFO_AUTH_PASSWORD"),
            ("jitsi-jitsi-meet-jvb-secret", "JVB_AUTH_PASSWORD"),
            ("tokens", "JWT_APP_SECRET"),
        ] {
            secret(&world, name, &[key]);
        }
        requests(&mut world, &json!({})).await;
        let member = member::start(&world.server, ip).await;
        member.state().level = release.level;
        world.server.run_pod("xmpp", "xmpp-0", ip);
        requests(&mut world, &json!({})).await;

        let mut upgraded = Self {
            world,
            member,
            ip,
            written,
        };
        upgraded.put_written(release);
        upgraded.member.state().release = Some(release.version());
        upgraded.restart_operator();
        upgraded.world.image = IMAGE;
        upgraded
    }

    fn restart_operator(&mut self) {
        self.world.reconciler = Reconciler::new(
            self.world.reconciler.access.clone(),
            Metrics::default(),
            Dns::default(),
            UpdateLock::default(),
        );
    }

    /// Gives the member a ready pod of the present template.
    fn start_member(&self, release: &'static str) {
        self.member.state().release = Some(release);
        self.world.server.run_pod("xmpp", "xmpp-0", self.ip);
        self.edit("pods", "xmpp-0", |it| {
            it["status"]["conditions"] = json!([{ "type": "Ready", "status": "True" }]);
        });
    }

    fn approve(&self) {
        let (_, reason, message) = self.world.condition("UpdateAvailable");
        assert_eq!(reason, "WaitsForOwner");
        let id = message.rsplit('=').next().expect("a command");
        self.edit("xmppclusters", "xmpp", |it| {
            it["metadata"]["annotations"][UPDATE] = id.trim_end_matches('`').into();
        });
    }

    /// Takes the member to this release, with a joint restart if that is needed.
    async fn update(&mut self) {
        self.world.reconcile().await;
        self.approve();
        self.world.reconcile().await;
        assert_eq!(self.world.condition("Ready").0, "False");

        self.world.server.remove("pods", "xmpp-0");
        self.world.reconcile().await;
        assert_eq!(node_container(&self.template())["image"], IMAGE);
        self.start_member(env!("CARGO_PKG_VERSION"));
    }

    fn put_written(&self, release: Release) {
        let written = &self.written;
        self.edit("statefulsets", "xmpp", |it| {
            it["metadata"]["annotations"] = written.annotations.clone();
            it["spec"]["template"] = written.template.clone();
        });
        self.edit("configmaps", "xmpp-config", |it| {
            it["data"]["xmpp-0.toml"] = written.configuration.as_str().into();
            // This key describes the template that has just been replaced.
            let keys = it["data"].as_object_mut().expect("keys");
            keys.remove("revisions.json");
        });
        self.edit("pods", "xmpp-0", |it| {
            it["spec"] = written.template["spec"].clone();
            it["status"]["conditions"] = json!([{ "type": "Ready", "status": "True" }]);
        });
        if !written.proxy.is_null() {
            self.edit("daemonsets", "xmpp-jitsi-proxy", |it| {
                it["spec"]["template"] = written.proxy.clone();
                it["status"] = json!({ "numberReady": 1, "desiredNumberScheduled": 1 });
            });
        }

        if release == V0_3 {
            let server = &self.world.server;
            server.remove("poddisruptionbudgets", "xmpp-protected");
            self.edit("configmaps", "xmpp-cluster", |it| {
                let notes = it["data"].as_object_mut().expect("keys");
                notes.remove("jitsiChart");
            });
        }
    }

    fn edit(&self, resource: &str, name: &str, change: impl FnOnce(&mut Value)) {
        let mut object = self.world.server.get(resource, name);
        change(&mut object);
        self.world.server.put(resource, name, object);
    }

    fn template(&self) -> Value {
        self.world.server.get("statefulsets", "xmpp")["spec"]["template"].take()
    }

    fn resources(&self) -> Value {
        node_container(&self.template())["resources"].clone()
    }

    /// The memory limit after a change of the spec.
    async fn limit_with(&mut self, fields: Value) -> Value {
        requests(&mut self.world, &fields).await;
        self.resources()["limits"]["memory"].take()
    }

    /// Checks after each reconciliation that the cluster is ready, and that no pod would be
    /// replaced.
    async fn settles(&mut self) {
        for _ in 0..4 {
            let (writes, _) = self.world.reconcile().await;
            let deletes = writes.iter().any(|it| it.starts_with("delete"));
            assert!(!deletes, "{writes:?}");
            let ready = self.world.condition("Ready");
            assert_eq!(ready.0, "True", "{ready:?}");

            let server = &self.world.server;
            let file = &server.get("configmaps", "xmpp-config")["data"]["xmpp-0.toml"];
            let proxy = &server.get("daemonsets", "xmpp-jitsi-proxy")["spec"]["template"];
            assert_eq!(self.template(), self.written.template);
            assert_eq!(*file, self.written.configuration);
            assert_eq!(*proxy, self.written.proxy);
        }
    }
}

#[tokio::test]
async fn pods_stay_until_the_owner_approves_the_new_image_and_then_keep_their_resources() {
    for (release, spec, ip) in [
        (V0_3, "bridges", "127.88.0.81"),
        (V0_3, "jitsi", "127.88.0.82"),
        (V0_4, "bridges", "127.88.0.83"),
        (V0_4, "jitsi", "127.88.0.84"),
        (V0_5, "bridges", "127.88.63.2"),
        (V0_5, "jitsi", "127.88.63.3"),
        (V0_6, "bridges", "127.88.63.6"),
        (V0_6, "jitsi", "127.88.63.7"),
        (V0_7, "bridges", "127.88.63.10"),
        (V0_7, "jitsi", "127.88.63.11"),
        (V0_8, "bridges", "127.88.63.12"),
        (V0_8, "jitsi", "127.88.63.13"),
    ] {
        let mut cluster = Upgraded::from(release, spec, ip).await;
        let before = cluster.resources();
        cluster.settles().await;

        cluster.update().await;
        assert_eq!(cluster.resources(), before, "{} {spec}", release.image);

        cluster.member.state().level = Level::NEWEST.0;
        requests(&mut cluster.world, &json!({})).await;
        assert_eq!(cluster.resources(), before);
        assert_eq!(cluster.world.condition("Ready").0, "True");
    }
}

#[tokio::test]
async fn with_the_same_image_even_automatic_updates_replace_no_pod() {
    for (release, spec, ip, reason) in [
        (V0_3, "jitsi", "127.88.0.86", "ReleaseTooOld"),
        (V0_7, "bridges", "127.88.63.8", "ReleaseTooOld"),
        (V0_8, "bridges", "127.88.63.4", "UpToDate"),
        (V0_8, "jitsi", "127.88.63.5", "UpToDate"),
    ] {
        let mut cluster = Upgraded::from(release, spec, ip).await;
        cluster.world.image = release.image;
        cluster.world.resource.spec.update_policy = Some(UpdatePolicy::Automatic);
        cluster.settles().await;
        assert_eq!(cluster.world.condition("UpdateAvailable").1, reason);
    }
}

#[tokio::test]
async fn without_stored_revisions_the_template_of_a_running_member_is_the_working_one() {
    const MISTYPED: &str = "xmpp-node:mistyped";

    let mut cluster = Upgraded::from(V0_8, "bridges", "127.88.63.14").await;
    let former = json!({ "data": { "spec": { "template": cluster.written.template } } });
    let server = &cluster.world.server;
    server.put("controllerrevisions", "r1", former);
    cluster.edit("statefulsets", "xmpp", |it| {
        it["spec"]["template"]["spec"]["containers"][0]["image"] = MISTYPED.into();
        it["metadata"]["annotations"]["xmppcluster.dev/built"] = "of the update".into();
        it["status"]["updateRevision"] = "r2".into();
    });
    cluster.world.resource.spec.image = Some(MISTYPED.to_owned());
    cluster.world.reconcile().await;

    let files = cluster.world.server.get("configmaps", "xmpp-config")["data"].take();
    let text = files["revisions.json"].as_str().expect("stored");
    let stored: Value = serde_json::from_str(text).expect("JSON");
    assert_eq!(stored["working"]["template"], cluster.written.template);
    assert_eq!(stored["working"]["has_later_files"], false);
}

#[tokio::test]
async fn the_former_memory_limit_stays_until_the_spec_asks_for_another_one() {
    let mut cluster = Upgraded::from(V0_3, "jitsi", "127.88.0.89").await;
    cluster.update().await;
    assert_eq!(cluster.limit_with(json!({})).await, "1Gi");

    // The operator deletes the StatefulSet without its pods when the claims change.
    cluster.world.server.remove("statefulsets", "xmpp");
    assert_eq!(cluster.limit_with(json!({})).await, "1Gi");

    let budget = json!({ "limits": { "budgets": { "roster": "600Mi" } } });
    cluster.limit_with(budget).await;
    let (_, reason, message) = cluster.world.condition("LimitsReady");
    assert!(
        reason == "ExceedsMemory" && message.contains("memory is 1Gi"),
        "{message}"
    );

    let named = json!({ "limits": null, "resources": { "limits": { "memory": "1Gi" } } });
    assert_eq!(cluster.limit_with(named).await, "1Gi");
    let unset = json!({ "resources": null });
    assert_eq!(cluster.limit_with(unset).await, "1900Mi");

    let mut cluster = Upgraded::from(V0_3, "jitsi", "127.88.0.90").await;
    cluster.update().await;
    let sized = json!({ "expectedUsers": 10_000 });
    assert_eq!(cluster.limit_with(sized).await, "1900Mi");

    let mut cluster = Upgraded::from(V0_4, "bridges", "127.88.0.91").await;
    cluster.update().await;
    let clients = json!({ "clients": { "enabled": true } });
    assert_eq!(cluster.limit_with(clients).await, "1900Mi");
}

#[tokio::test]
async fn the_memory_of_release_0_4_stays_until_the_size_changes() {
    let mut cluster = Upgraded::from(V0_4, "jitsi", "127.88.63.1").await;
    cluster.update().await;
    let sized = json!({ "expectedUsers": 10_000 });
    assert_eq!(cluster.limit_with(sized).await, "2251Mi");

    // The request stays while the owner sets and removes a limit.
    let named = json!({ "resources": { "limits": { "memory": "4Gi" } } });
    assert_eq!(cluster.limit_with(named).await, "4Gi");
    assert_eq!(cluster.resources()["requests"]["memory"], "1896Mi");
    let unset = json!({ "resources": null });
    assert_eq!(cluster.limit_with(unset).await, "2251Mi");

    let larger = json!({ "expectedUsers": 20_000 });
    assert_eq!(cluster.limit_with(larger).await, "3443Mi");

    // Release 0.4.0 has accepted this budget with its default limit.
    let budget = json!({ "limits": { "budgets": { "roster": "2000Mi" } } });
    assert_eq!(cluster.limit_with(budget).await, "4146Mi");
}

#[tokio::test]
async fn the_memory_request_of_release_0_6_stays_until_the_size_changes() {
    let mut cluster = Upgraded::from(V0_6, "jitsi", "127.88.63.21").await;
    // Release 0.6 writes this request for 20 000 users.
    let container = &mut cluster.written.template["spec"]["containers"][0];
    container["resources"]["requests"]["memory"] = "2796Mi".into();
    cluster.put_written(V0_6);

    cluster.world.resource.spec.expected_users = Some(20_000);
    cluster.update().await;
    assert_eq!(cluster.limit_with(json!({})).await, "3443Mi");
    assert_eq!(cluster.resources()["requests"]["memory"], "2796Mi");

    let smaller = json!({ "expectedUsers": 10_000 });
    assert_eq!(cluster.limit_with(smaller).await, "1900Mi");
    assert_eq!(cluster.resources()["requests"]["memory"], "784Mi");
}

#[tokio::test]
async fn a_chart_that_release_0_3_ignored_is_reported_only_in_jitsi_ready() {
    let mut cluster = Upgraded::from(V0_3, "jitsi", "127.88.0.92").await;
    let in_force = cluster.member.state().settings.jitsi.clone();
    assert!(in_force.is_some());

    for (variables, reason) in [
        (json!({}), "ChartNotApplied"),
        (json!({ "XMPP_MUC_MODULES": "own" }), "UnsupportedInChart"),
        (json!({ "XMPP_DOMAIN": "other.test" }), "DiffersFromChart"),
    ] {
        install(&cluster.world, &variables);
        cluster.settles().await;
        let (status, found, _) = cluster.world.condition("JitsiReady");
        assert_eq!((&*status, &*found), ("False", reason));
    }
    assert_eq!(cluster.member.state().settings.jitsi, in_force);

    // Now the cluster is not as its spec says, since the chart holds this change back.
    let changed = json!({ "jitsi": { "release": "jitsi", "admins": ["ann@example.test"] } });
    requests(&mut cluster.world, &changed).await;
    let (status, reason, _) = cluster.world.condition("Ready");
    assert_eq!((&*status, &*reason), ("False", "DiffersFromChart"));
}

#[tokio::test]
async fn a_spec_of_release_0_3_may_contradict_the_chart_until_that_is_fixed_once() {
    let mut cluster = Upgraded::from(V0_3, "jitsi", "127.88.0.93").await;
    let asked = json!({ "release": "jitsi", "features": { "polls": false } });
    cluster.world.resource.spec.jitsi = serde_json::from_value(asked).expect("a spec");

    for (disables_polls, jitsi, ready) in [
        ("0", "DiffersFromChart", "True"),
        ("1", "Served", "True"),
        ("0", "DiffersFromChart", "False"),
    ] {
        let variables = json!({ "ENABLE_AUTH": "0", "DISABLE_POLLS": disables_polls });
        install(&cluster.world, &variables);
        requests(&mut cluster.world, &json!({})).await;
        assert_eq!(cluster.world.condition("JitsiReady").1, jitsi);
        assert_eq!(cluster.world.condition("Ready").0, ready, "{jitsi}");
    }
}
