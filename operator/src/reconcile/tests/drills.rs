//! `calls/xmpp` restores a backup while `prod/chat` exists.

use super::copies::{annotate, edit, members, settle};
use super::*;
use crate::model::names::{CLUSTER_ID, TAKE_OVER};

const ID: &str = "0123456789abcdef";
const OTHER_ID: &str = "fedcba9876543210";

fn extended(mut object: Value, fields: &Value) -> Value {
    for (key, value) in fields.as_object().expect("fields") {
        object[key] = value.clone();
    }
    object
}

fn bucket() -> Value {
    json!({ "bucket": "backups" })
}

fn named() -> Value {
    json!({ "name": format!("xmpp-20261221T030000Z-{ID}.backup") })
}

/// A manifest of production with these fields of `restoreFrom`, beside a cluster with these fields
/// of its spec and its record.
fn beside(restore: &Value, spec: &Value, record: &Value) -> World {
    let mut world = World::new();
    world.reconciler.namespaces = ["gone", "prod"].map(|it| Some(it.to_owned())).into();
    world.server.hide("gone/xmppclusters", 403);
    world.server.install_all_kinds();

    let source = json!({ "passphraseRef": { "name": "users", "key": "juliet" }, "s3": bucket() });
    let fields = json!({
        "chat": { "upload": { "s3": { "bucket": "files", "credentialsRef": { "name": "s3" } } } },
        "tls": { "issuerRef": { "name": "acme" } },
        "expose": { "type": "nodePort", "clientService": { "type": "loadBalancer" } },
        "backup": extended(source.clone(), &json!({ "schedule": "0 3 * * *" })),
        "restoreFrom": extended(source, restore),
    });
    let own = extended(json!(world.resource.spec), &fields);
    world.resource.spec = serde_json::from_value(own).expect("a spec");

    let spec = extended(json!({ "domain": world.resource.spec.domain }), spec);
    let other = json!({ "metadata": { "namespace": "prod", "labels": {} }, "spec": spec });
    let record = extended(json!({ "clusterId": ID, "started": "true" }), record);
    world.server.put("prod/xmppclusters", "chat", other);
    world
        .server
        .put("prod/configmaps", "chat-cluster", json!({ "data": record }));
    world
}

async fn drill() -> World {
    let mut world = beside(&named(), &json!({}), &json!({}));
    settle(&mut world).await;
    world
}

/// Which objects of production any reconciliation writes until the cluster waits for its pod.
async fn claims(world: &mut World) -> [bool; 4] {
    let mut written = String::new();
    for _ in 0..6 {
        written += &world.reconcile().await.0.join("\n");
    }
    [
        "ingresses",
        "cronjobs",
        "certificates",
        "services xmpp-clients",
    ]
    .map(|it| written.contains(&format!("patch {it}")))
}

fn isolated() -> Value {
    json!([1, ["--isolated"]])
}

#[tokio::test]
async fn only_a_restore_beside_its_running_original_is_a_drill() {
    let backs_up = json!({ "backup": { "s3": bucket() } });
    let cases = json!([
        [named(), {}, {}, true],
        [named(), { "fieldOfLaterRelease": 1 }, {}, true],
        [named(), {}, { "clusterId": OTHER_ID, "ownIds": format!("{ID} {OTHER_ID}") }, true],
        [named(), {}, { "clusterId": OTHER_ID, "lineage": ID, "takenOver": "true" }, true],
        [named(), backs_up, { "clusterId": OTHER_ID, "lineage": ID }, true],
        [named(), {}, { "clusterId": OTHER_ID, "lineage": ID }, false],
        [named(), backs_up, { "clusterId": OTHER_ID, "restored": "true" }, true],
        [{}, backs_up, {}, true],
        [{ "isolated": true }, { "domain": "other.test" }, {}, true],
        [{}, { "domain": "other.test" }, {}, false],
        [{}, { "hibernated": true }, {}, false],
        [named(), backs_up, { "clusterId": OTHER_ID }, false],
        [named(), backs_up, { "copyOf": "lost/chat" }, false],
    ]);
    for case in cases.as_array().expect("a list") {
        let is_drill = case[3] == true;
        let mut world = beside(&case[0], &case[1], &case[2]);
        assert_eq!(claims(&mut world).await, [!is_drill; 4], "{case}");
        if is_drill {
            assert_eq!(members(&world), isolated(), "{case}");
            assert_eq!(world.condition("Isolated").1, "Drill");
        }
    }
}

#[tokio::test]
async fn nothing_is_built_until_a_job_has_read_whose_backup_it_is() {
    for maker in [ID, OTHER_ID] {
        let mut world = beside(&json!({}), &json!({}), &json!({}));
        assert_eq!(claims(&mut world).await, [false; 4]);
        assert!(world.server.get("statefulsets", "xmpp").is_null());

        let all = world.server.all();
        let job = all
            .keys()
            .find_map(|it| it.strip_prefix("jobs "))
            .expect("a Job");
        assert!(world.condition("Restored").2.contains(job));
        edit(&world, "jobs", job, |it| {
            it["status"] = json!({ "conditions": [{ "type": "Complete", "status": "True" }] });
            it["metadata"]["annotations"]["xmppcluster.dev/result"] =
                format!("a.backup, created at 03:00 UTC by cluster {maker}, has").into();
        });
        assert_eq!(claims(&mut world).await, [maker != ID; 4]);
    }
}

#[test]
fn no_link_of_a_drill_leads_to_the_original() {
    let mut cluster = cluster("small");
    let own = format!("https://{}:5443", cluster.names.service_host());
    let forwarded = "https://localhost:5443";

    for (upload, expected) in [
        (json!({}), Some(own.as_str())),
        (
            json!({ "url": "https://localhost.test" }),
            Some(own.as_str()),
        ),
        (json!({ "url": forwarded }), Some(forwarded)),
        (json!({ "enabled": false }), None),
    ] {
        let port =
            json!({ "enabled": true, "ingress": {}, "exposeApi": crate::crd::ExposedApi::All });
        let fields = json!({
            "chat": { "upload": upload },
            "clients": { "enabled": true, "webSocket": port },
        });
        let spec = extended(json!(cluster.spec), &fields);
        cluster.spec = serde_json::from_value(spec).expect("a spec");

        let [drill, successor] = [false, true].map(|has_taken_over| {
            let origin = crate::model::origin::Origin {
                original: "prod/chat".to_owned(),
                is_drill: true,
                has_taken_over,
            };
            cluster.with_origin(Some(origin)).spec
        });
        assert_eq!(drill.upload_url().as_deref(), expected);
        assert!(drill.exposed_api().is_none());
        assert_eq!(json!(successor), json!(cluster.spec));
    }
}

#[tokio::test]
async fn chat_waits_for_the_last_isolated_member() {
    let ip = "127.88.42.9";
    let (mut world, _member) = domains::started(ip).await;
    domains::set_fields(&mut world, &json!({ "chat": {} }));
    settle(&mut world).await;

    for (arguments, reason) in [(json!(["--isolated"]), "Changing"), (json!([]), "Served")] {
        world.server.run_pod("xmpp", "xmpp-0", ip);
        edit(&world, "pods", "xmpp-0", |it| {
            it["spec"]["containers"][0]["args"] = arguments.clone()
        });
        // A take-over changes the record.
        edit(&world, "configmaps", "xmpp-cluster", |it| {
            it["data"]["takenOver"] = "true".into()
        });
        settle(&mut world).await;
        assert_eq!(world.condition("ChatReady").1, reason);
    }
}

#[tokio::test]
async fn only_a_take_over_ends_a_drill() {
    let mut world = drill().await;
    world.server.remove("prod/xmppclusters", "chat");
    assert_eq!(claims(&mut world).await, [false; 4]);

    world.resource.spec.restore_from = None;
    world.server.remove("configmaps", "xmpp-cluster");
    assert_eq!(claims(&mut world).await, [false; 4]);
    assert_eq!(members(&world), isolated());

    for value in ["prod/chat:calls/xmpp", ""] {
        annotate(&mut world, TAKE_OVER, value).await;
        assert_eq!(world.condition("Isolated").1, "TakenOver");
    }
    assert!(world.server.get("configmaps", "xmpp-cluster")["data"]["copyOf"].is_null());
}

#[tokio::test]
async fn a_cluster_with_data_or_with_its_own_backup_is_not_isolated() {
    for (key, value) in [("started", "true"), ("lineage", ID)] {
        let successor = json!({ "clusterId": OTHER_ID, "lineage": ID, "takenOver": "true" });
        let mut world = beside(&named(), &json!({}), &successor);
        world.reconcile().await;
        edit(&world, "configmaps", "xmpp-cluster", |it| {
            it["data"][key] = value.into();
        });
        assert_eq!(claims(&mut world).await, [true; 4], "{key}");
    }
}

#[tokio::test]
async fn an_earlier_restore_does_not_hide_the_running_original() {
    let mut world = beside(&named(), &json!({}), &json!({}));
    world.reconcile().await;
    edit(&world, "configmaps", "xmpp-cluster", |it| {
        it["data"]["lineage"] = ID.into();
    });
    assert_eq!(claims(&mut world).await, [false; 4]);
}

#[tokio::test]
async fn isolation_can_be_reverted_until_the_drill_has_had_data() {
    for has_run in [false, true] {
        let asked = json!({ "isolated": true });
        let mut world = beside(&asked, &json!({ "hibernated": true }), &json!({}));
        settle(&mut world).await;
        for started in [has_run, false] {
            edit(&world, "configmaps", "xmpp-cluster", |it| {
                it["data"]["lineage"] = ID.into();
                it["data"]["started"] = started.to_string().into();
            });
            settle(&mut world).await;
        }

        world.server.remove("statefulsets", "xmpp");
        let restore = world.resource.spec.restore_from.as_mut();
        restore.expect("a source").isolated = None;
        settle(&mut world).await;
        let record = world.server.get("configmaps", "xmpp-cluster");
        assert_eq!(record["data"]["drillOf"].is_string(), has_run);
    }
}

#[tokio::test]
async fn a_manifest_from_kubectl_get_is_a_drill_too() {
    let mut world = beside(&named(), &json!({}), &json!({}));
    annotate(&mut world, CLUSTER_ID, ID).await;
    assert_eq!(members(&world), isolated());
}

#[tokio::test]
async fn a_pod_that_is_not_isolated_never_gets_the_backup() {
    let mut world = drill().await;
    world.server.run_pod("xmpp", "xmpp-0", "");
    edit(&world, "pods", "xmpp-0", |it| {
        it["spec"]["containers"][0]["env"] = json!([]);
    });
    settle(&mut world).await;
    assert_eq!(members(&world)[0], 0);
}
