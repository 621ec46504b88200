//! The objects of `prod/xmpp` are restored into the namespace `calls`.

use serde_json::Value;

use super::*;
use crate::model::names::{COPY_OF, TAKE_OVER};

const BOTH: &str = "prod/xmpp:calls/xmpp";

/// The objects of a cluster with these further fields, before an operator has seen them.
async fn restored(fields: Value) -> World {
    let mut world = World::new();
    let mut spec = json!(world.resource.spec);
    for (key, value) in fields.as_object().expect("fields") {
        spec[key] = value.clone();
    }
    world.resource.spec = serde_json::from_value(spec).expect("a spec");
    world.server.install_all_kinds();
    settle(&mut world).await;

    for (key, object) in world.server.all() {
        let (resource, name) = key.split_once(' ').expect("two words");
        let text = object.to_string().replace("calls/xmpp", "prod/xmpp");
        let object = serde_json::from_str(&text.replace(".calls.svc", ".prod.svc"));
        world.server.put(resource, name, object.expect("JSON"));
    }
    edit(&world, "configmaps", "xmpp-cluster", |it| {
        it["data"]["started"] = "true".into();
    });
    world
}

pub(super) async fn settle(world: &mut World) {
    for _ in 0..5 {
        world.reconcile().await;
    }
}

pub(super) fn edit(world: &World, resource: &str, name: &str, change: impl FnOnce(&mut Value)) {
    let mut object = world.server.get(resource, name);
    change(&mut object);
    world.server.put(resource, name, object);
}

pub(super) async fn annotate(world: &mut World, key: &str, value: &str) {
    edit(world, "xmppclusters", "xmpp", |it| {
        it["metadata"]["annotations"][key] = value.into();
    });
    settle(world).await;
}

/// The number of pods, and their arguments after the configuration file.
pub(super) fn members(world: &World) -> Value {
    let spec = &world.server.get("statefulsets", "xmpp")["spec"];
    let arguments = node_container(&spec["template"])["args"].as_array();
    json!([spec["replicas"], &arguments.expect("a list")[2..]])
}

fn isolated(replicas: i32) -> Value {
    json!([replicas, ["--copy-of=prod/xmpp", "--isolated"]])
}

#[tokio::test]
async fn a_copy_gets_its_own_addresses_and_internal_ca_whichever_object_gives_it_away() {
    for lacks in [
        &[][..],
        &["home"],
        &["home", "statefulsets xmpp"],
        &["configmaps xmpp-cluster"],
    ] {
        let mut world = restored(json!({})).await;
        for what in lacks {
            match what.split_once(' ') {
                Some((resource, name)) => world.server.remove(resource, name),
                None => edit(&world, "configmaps", "xmpp-cluster", |it| {
                    it["data"].as_object_mut().expect("keys").remove(*what);
                }),
            }
        }
        let ca = |world: &World, name| world.server.get("secrets", name)["data"]["ca.crt"].take();
        let (internal, public) = ("xmpp-node-certificates", "xmpp-certificate");
        let before = (ca(&world, internal), ca(&world, public));

        settle(&mut world).await;
        assert_eq!(members(&world), isolated(1), "{lacks:?}");
        assert_ne!(ca(&world, internal), before.0);
        assert_eq!(ca(&world, public), before.1);
        assert!(!json!(world.server.all()).to_string().contains(".prod.svc"));
        assert_eq!(world.reconcile().await.0, [""; 0]);
    }
}

#[tokio::test]
async fn host_names_and_backups_are_left_to_the_original_until_the_copy_takes_over() {
    let host = "external-dns.kubernetes.io/hostname";
    let mut world = restored(json!({
        "chat": {},
        "expose": {
            "type": "nodePort",
            "members": [{ "nodePorts": { "xmpp-component": 30223 } }],
            "clientService": { "type": "loadBalancer" },
        },
        "serviceTemplate": { "metadata": { "annotations": { host: "example.test" } } },
        "backup": {
            "schedule": "0 3 * * *",
            "passphraseRef": { "name": "users", "key": "juliet" },
            "volume": { "claimName": "shared" },
        },
    }))
    .await;
    let claims = |world: &World| {
        let outside = world.server.get("services", "xmpp-0-outside");
        let port = &outside["spec"]["ports"][0]["nodePort"];
        let found = [
            json!(port.as_u64().filter(|it| *it == 30223)),
            world.server.get("services", "xmpp-clients"),
            world.server.get("ingresses", "xmpp-websocket"),
            world.server.get("cronjobs", "xmpp-backup"),
            world.server.get("services", "xmpp")["metadata"]["annotations"][host].take(),
        ];
        found.map(|it| !it.is_null())
    };
    assert_eq!(claims(&world), [true; 5]);

    annotate(&mut world, TAKE_OVER, "prod/xmpp:another/xmpp").await;
    assert_eq!(claims(&world), [false; 5]);
    assert_eq!(world.condition("BackupsReady").1, "Isolated");
    let (status, _, message) = world.condition("Isolated");
    assert!(status == "True" && message.ends_with(&format!("{TAKE_OVER}={BOTH}`")));

    // The decision outlasts its annotation.
    for value in [BOTH, ""] {
        annotate(&mut world, TAKE_OVER, value).await;
        assert_eq!(claims(&world), [true; 5]);
        assert_eq!(members(&world), json!([1, ["--copy-of=prod/xmpp"]]));
    }
}

#[tokio::test]
async fn a_copy_that_cannot_run_beside_its_original_has_no_pods_and_names_the_step() {
    let database = json!({ "postgresql": { "secretName": "db" } });
    let bucket = json!({ "bucket": "files", "credentialsRef": { "name": "s3" } });
    for fields in [
        json!({ "chat": database }),
        json!({ "chat": { "upload": { "s3": bucket } } }),
    ] {
        let mut world = restored(fields).await;
        settle(&mut world).await;
        let (_, reason, message) = world.condition("Ready");
        assert!(
            reason == "RestoredCopy" && message.contains(TAKE_OVER),
            "{message}"
        );
        assert_eq!(members(&world), isolated(0));

        annotate(&mut world, TAKE_OVER, BOTH).await;
        assert_eq!(members(&world)[0], 1);
    }
}

#[tokio::test]
async fn a_restored_pod_is_stopped_only_after_its_volume_is_filled() {
    let mut world = restored(json!({})).await;
    let mut pod = world.server.get("statefulsets", "xmpp")["spec"]["template"].take();
    pod["spec"]["initContainers"] = json!([{ "name": "restore-wait" }]);
    world.server.put("pods", "xmpp-0", pod);
    settle(&mut world).await;
    assert_eq!(members(&world), isolated(1));
    assert!(world.condition("Progressing").2.contains("init containers"));

    edit(&world, "pods", "xmpp-0", |it| {
        it["status"]["conditions"] = json!([{ "type": "Initialized", "status": "True" }]);
    });
    settle(&mut world).await;
    assert_eq!(members(&world), isolated(0));
}

#[tokio::test]
async fn the_owner_can_declare_that_volumes_are_a_copy() {
    let mut world = World::new();
    annotate(&mut world, COPY_OF, "prod/other:calls/xmpp").await;
    assert!(
        world
            .condition("Ready")
            .2
            .contains("XmppCluster named other")
    );

    annotate(&mut world, COPY_OF, BOTH).await;
    assert_eq!(members(&world), isolated(1));
}

#[tokio::test]
async fn a_member_that_finds_a_copied_volume_isolates_only_a_cluster_that_never_ran() {
    for (started, expected) in [("false", isolated(1)), ("true", json!([1, []]))] {
        let mut world = World::new();
        settle(&mut world).await;
        edit(&world, "configmaps", "xmpp-cluster", |it| {
            it["data"]["started"] = started.into();
        });

        world.server.run_pod("xmpp", "xmpp-0", "");
        edit(&world, "pods", "xmpp-0", |it| {
            it["status"]["containerStatuses"][0]["state"] = json!({ "terminated": {
                "exitCode": 1,
                "message": "the volume belongs to XmppCluster prod/xmpp: its data is untouched",
            } });
        });
        settle(&mut world).await;
        assert_eq!(members(&world), expected);
    }
}
