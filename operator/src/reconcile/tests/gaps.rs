//! A resource that is unreadable or was pruned loses nothing, and its status says what to do.

use kube::runtime::reflector;

use super::copies::{edit, settle};
use super::domains::{requests, started};
use super::*;
use crate::crd::{ACCEPT_PRUNED, Tolerant};

/// Stores the resource and lets the operator read it. Returns what it writes beside its report.
async fn writes_for(world: &mut World, stored: &Value) -> Vec<String> {
    world.server.put("xmppclusters", "xmpp", stored.clone());
    let read: Tolerant<XmppCluster> = serde_json::from_value(stored.clone()).expect("never fails");
    world.resource = read.0;

    let mut written = Vec::new();
    for _ in 0..3 {
        written.extend(world.reconcile().await.0);
    }
    written.retain(|it| !it.starts_with("event") && !it.contains("/status"));
    written
}

#[tokio::test]
async fn an_incomplete_spec_changes_nothing_until_it_is_complete_or_accepted() {
    let (mut world, member) = started("127.88.78.31").await;
    member.state().level = 7;
    let fields = json!({
        "groups": [{ "name": "Sales", "members": ["juliet"] }],
        "networkPolicy": { "serverPeers": [] },
    });
    requests(&mut world, &fields).await;
    let whole = json!(world.resource);

    let mut stored = whole.clone();
    stored["spec"]["bridges"][0]["name"] = json!({ "next": true });
    assert_eq!(writes_for(&mut world, &stored).await, [""; 0]);
    assert_eq!(world.condition("Ready").1, "Unreadable");

    for field in ["clients", "bridges", "networkPolicy", "groups"] {
        stored.clone_from(&whole);
        stored["spec"]
            .as_object_mut()
            .expect("a spec")
            .remove(field);
        let managed = json!({ "f:spec": { "f:domain": {}, format!("f:{field}"): {} } });
        stored["metadata"]["managedFields"] = json!([{ "fieldsV1": managed }]);
        stored["metadata"]["generation"] = 2.into();
        stored["metadata"]["annotations"][ACCEPT_PRUNED] = "1".into();

        assert_eq!(writes_for(&mut world, &stored).await, [""; 0]);
        let (_, reason, message) = world.condition("Ready");
        assert_eq!(reason, "FieldsPruned");
        assert!(message.contains(field) && message.contains("accept-pruned=2"));
    }

    stored["metadata"]["annotations"][ACCEPT_PRUNED] = "2".into();
    writes_for(&mut world, &stored).await;
    assert!(member.state().settings.groups.is_empty());
    let left = world.server.get("xmppclusters", "xmpp")["metadata"].to_string();
    assert!(left.contains("f:domain"), "{left}");
    assert!(!left.contains("f:groups") && !left.contains(ACCEPT_PRUNED));
}

#[tokio::test]
async fn a_held_cluster_renews_certificates_and_a_held_copy_gives_up_host_names() {
    let mut world = World::new();
    let backup = json!({ "schedule": "0 3 * * *", "passphraseRef": { "name": "users", "key": "juliet" }, "volume": { "claimName": "shared" } });
    world.server.install_all_kinds();
    requests(&mut world, &json!({ "chat": {}, "backup": backup })).await;
    let mut stored = json!(world.resource);
    stored["spec"]["next"] = true.into();

    edit(&world, "secrets", "xmpp-backup-certificate", |it| {
        it["data"]["tls.crt"] = "".into()
    });
    assert_eq!(
        writes_for(&mut world, &stored).await,
        ["patch secrets xmpp-backup-certificate"]
    );

    let exist = |world: &World| {
        [("ingresses", "xmpp-websocket"), ("cronjobs", "xmpp-backup")]
            .map(|(kind, name)| world.server.get(kind, name).is_object())
    };
    assert_eq!(exist(&world), [true; 2]);
    edit(&world, "configmaps", "xmpp-cluster", |it| {
        it["data"]["home"] = "prod/xmpp".into();
        it["data"]["started"] = "true".into();
    });
    settle(&mut world).await;
    assert_eq!(exist(&world), [false; 2]);
}

#[tokio::test]
async fn an_unreadable_cluster_is_not_created() {
    let mut world = World::new();
    let mut stored = json!(world.resource);
    stored["spec"]["next"] = true.into();
    world.server.put("xmppclusters", "xmpp", stored.clone());
    let read: Tolerant<XmppCluster> = serde_json::from_value(stored).expect("never fails");
    world.resource = read.0;

    world.try_reconcile().await.expect_err("it is held");
    let reported = ["patch xmppclusters/status xmpp", "event Unreadable"];
    assert_eq!(world.server.written(), reported);
}

#[tokio::test]
async fn an_unreadable_claim_keeps_its_bridge_and_the_others_are_served() {
    let (mut world, _member) = started("127.88.78.32").await;
    let watched = ("*".to_owned(), reflector::store().0);
    world.reconciler.bridges.0.push(watched);
    let allowed = json!({ "bridgeResources": { "allowedNamespaces": ["a"] } });
    let server = world.server.clone();
    let claim = |name: &str, mut spec: Value| {
        spec["clusterRef"] = json!({ "name": "xmpp", "namespace": "calls" });
        let metadata = json!({ "namespace": "a", "labels": {}, "generation": 1 });
        server.put(
            "a/xmppbridges",
            name,
            json!({ "metadata": metadata, "spec": spec }),
        );
    };
    claim("x", json!({ "shared": true }));
    requests(&mut world, &allowed).await;

    claim("x", json!({ "shared": "next" }));
    claim("y", json!({}));
    claim("z", json!({ "next": true }));
    let mut sent = requests(&mut world, &allowed).await;
    sent.retain(|it| it.contains("_bridge"));
    assert_eq!(sent, ["put_bridge y"]);
    for name in ["x", "z"] {
        let status = &server.get("a/xmppbridges", name)["status"];
        assert_eq!(status["conditions"][0]["reason"], "Unreadable");
    }
}
