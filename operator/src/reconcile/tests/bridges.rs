//! `XmppBridge`s get their names and secrets, and nothing of another namespace's.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kube::runtime::{reflector, watcher};
use serde_json::Value;

use super::domains::{requests, started};
use super::member::Member;
use super::*;
use crate::model::names::{REVOKE, XMPP_BRIDGE};

/// A cluster with the bridge `cb1` that allows the namespaces `a` and `b`.
pub(super) async fn with_teams(ip: &str) -> (World, Member) {
    let (mut world, member) = started(ip).await;
    world
        .reconciler
        .bridges
        .0
        .push(("*".to_owned(), reflector::store().0));
    let allowed = json!({ "allowedNamespaces": ["a", "b"] });
    world.resource.spec.bridge_resources = serde_json::from_value(allowed).ok();
    (world, member)
}

pub(super) fn claim(world: &World, namespace: &str, name: &str, mut spec: Value) {
    spec["clusterRef"] = json!({ "name": "xmpp", "namespace": "calls" });
    let metadata = json!({ "namespace": namespace, "labels": {}, "generation": 1 });
    let claim = json!({ "metadata": metadata, "spec": spec });
    world
        .server
        .put(&format!("{namespace}/xmppbridges"), name, claim);
}

async fn settle(world: &mut World) -> Vec<String> {
    requests(world, &json!({})).await
}

pub(super) async fn assign(world: &mut World, name: &str, namespace: &str) -> Vec<String> {
    let assignments = json!([{ "name": name, "namespace": namespace }]);
    let asked = json!({ "allowedNamespaces": ["a", "b"], "assignments": assignments });
    requests(world, &json!({ "bridgeResources": asked })).await
}

/// The cluster's status. Changes of bridges alone are written with a delay, which this skips.
async fn cluster_status(world: &mut World) -> Value {
    world.reconciler.keep_only(None, &BTreeSet::new());
    world.reconcile().await;
    world.server.get("xmppclusters", "xmpp")["status"].take()
}

pub(super) fn reason(world: &World, namespace: &str, name: &str) -> Value {
    let mut claim = world.server.get(&format!("{namespace}/xmppbridges"), name);
    claim["status"]["conditions"][0]["reason"].take()
}

fn binding(world: &World, namespace: &str, name: &str) -> Value {
    world.server.get(
        &format!("{namespace}/secrets"),
        &format!("{name}-xmpp-bridge"),
    )
}

pub(super) fn secret(world: &World, namespace: &str, name: &str) -> Value {
    binding(world, namespace, name)["data"]["secret"].take()
}

#[tokio::test]
async fn members_switch_to_a_new_ca_only_after_every_team_has_it() {
    let (mut world, _member) = with_teams("127.88.41.1").await;
    claim(&world, "a", "alerts", json!({}));
    claim(&world, "b", "faulty", json!({}));
    settle(&mut world).await;
    claim(
        &world,
        "b",
        "faulty",
        json!({ "secretRef": { "name": "none" } }),
    );

    let served =
        |world: &World| world.server.get("secrets", "xmpp-certificate")["data"]["tls.crt"].take();
    let cas = |world: &World| {
        let own = world.server.get("secrets", "xmpp-bridge-cb1");
        [
            own,
            binding(world, "a", "alerts"),
            binding(world, "b", "faulty"),
        ]
        .map(|it| {
            let pem = STANDARD.decode(it["data"]["ca.crt"].as_str().expect("a CA"));
            xmpp_files::pem::certificates(&pem.expect("base64"))
                .expect("PEM")
                .len()
        })
    };
    let old = served(&world);

    world.server.remove("secrets", "xmpp-public-ca");
    world.server.refuse("a/secrets");
    settle(&mut world).await;
    world.let_kubelets_deliver_the_ca();
    world.reconcile().await;
    assert_eq!((cas(&world), &served(&world)), ([2, 1, 2], &old));

    world.server.refuse("nothing");
    world.resource.spec.paused = true;
    settle(&mut world).await;
    assert_eq!((cas(&world), &served(&world)), ([2; 3], &old));

    world.let_kubelets_deliver_the_ca();
    settle(&mut world).await;
    assert_eq!(cas(&world), [1; 3]);
    assert_ne!(served(&world), old);
}

/// The secret that the member accepts, encoded as in a Secret.
pub(super) fn accepted(member: &Member, name: &str) -> Value {
    let settings = json!(member.state().settings);
    let secret = settings["bridges"][name]["secrets"][0]["secret"].as_str();
    STANDARD
        .encode(secret.expect("the member has the bridge"))
        .into()
}

pub(super) fn revoke(world: &World, resource: &str, name: &str) {
    let mut secret = world.server.get(resource, name);
    secret["metadata"]["annotations"][REVOKE] = "true".into();
    world.server.put(resource, name, secret);
}

#[tokio::test]
async fn a_claim_gets_a_bridge_and_a_revert_of_its_removal_restores_the_secret() {
    let (mut world, member) = with_teams("127.88.5.1").await;
    let template = json!({ "metadata": { "labels": { "team": "a" } } });
    let asked =
        json!({ "shared": true, "limits": { "queueStanzas": 5 }, "secretTemplate": template });
    claim(&world, "a", "x", asked.clone());
    assert_eq!(
        settle(&mut world).await,
        ["put_bridge x", "limit_bridge x", "share_bridge x"]
    );
    cluster_status(&mut world).await;
    assert_eq!(world.reconcile().await.0, [""; 0], "it rests");

    let first = binding(&world, "a", "x");
    let ca = world.server.get("secrets", "xmpp-public-ca");
    assert_eq!(reason(&world, "a", "x"), "Accepted");
    assert_eq!(first["data"]["ca.crt"], ca["data"]["ca.crt"]);
    assert_eq!(first["metadata"]["labels"]["team"], "a");
    assert_eq!(first["metadata"]["ownerReferences"], Value::Null);

    world.server.remove("a/xmppbridges", "x");
    assert_eq!(settle(&mut world).await, ["remove_bridge x"]);
    claim(&world, "a", "x", asked);
    settle(&mut world).await;
    assert_eq!(accepted(&member, "x"), first["data"]["secret"]);

    let allowed = world.resource.spec.bridge_resources.take();
    assert_eq!(settle(&mut world).await, ["remove_bridge x"]);
    world.resource.spec.bridge_resources = allowed;
    settle(&mut world).await;
    assert_eq!(accepted(&member, "x"), first["data"]["secret"]);

    world.server.remove("a/secrets", "x-xmpp-bridge");
    assert_eq!(settle(&mut world).await[0], "rotate_bridge x");
    assert_eq!(accepted(&member, "x"), secret(&world, "a", "x"));
}

#[tokio::test]
async fn a_name_changes_hands_without_its_secret_and_its_queue() {
    let (mut world, member) = with_teams("127.88.5.2").await;
    claim(&world, "b", "x", json!({ "deletionPolicy": "Delete" }));
    settle(&mut world).await;
    let owner = &binding(&world, "b", "x")["metadata"]["ownerReferences"][0];
    assert_eq!(owner["kind"], "XmppBridge");

    claim(&world, "a", "x", json!({}));
    assert_eq!(settle(&mut world).await, [""; 0]);
    assert_eq!(reason(&world, "a", "x"), "NameTaken");
    assert_eq!(binding(&world, "a", "x"), Value::Null);
    let status = cluster_status(&mut world).await;
    assert_eq!(status["bridges"][1]["namespace"], "b");
    assert_eq!(status["refusedBridges"][0]["namespace"], "a");

    // A rotation would keep the queue, and the former secret for ten minutes.
    world.server.remove("b/xmppbridges", "x");
    assert_eq!(
        settle(&mut world).await,
        ["remove_bridge x", "put_bridge x"]
    );
    assert_eq!(accepted(&member, "x"), secret(&world, "a", "x"));
    assert_ne!(accepted(&member, "x"), secret(&world, "b", "x"));

    // The spec does not take the name by accident.
    let listed = json!({ "bridges": [{ "name": "cb1" }, { "name": "x" }] });
    assert_eq!(requests(&mut world, &listed).await, [""; 0]);
    cluster_status(&mut world).await;
    assert!(world.condition("BridgesReady").2.contains("namespace a"));
    assert_eq!(
        assign(&mut world, "x", "calls").await,
        ["remove_bridge x", "put_bridge x"]
    );
}

#[tokio::test]
async fn a_name_of_the_spec_moves_with_its_secret_to_one_assigned_namespace() {
    let (mut world, member) = with_teams("127.88.5.3").await;
    let original = accepted(&member, "cb1");
    for namespace in ["a", "b"] {
        claim(&world, namespace, "cb1", json!({}));
    }
    assert_eq!(settle(&mut world).await, [""; 0]);
    assert_eq!(reason(&world, "b", "cb1"), "NameReserved");

    assert_eq!(assign(&mut world, "cb1", "b").await, [""; 0]);
    assert_eq!(secret(&world, "b", "cb1"), original);
    assert_eq!(binding(&world, "a", "cb1"), Value::Null);
    let status = cluster_status(&mut world).await;
    assert_eq!(status["registered"], "0/1");

    // Without the claim, the entry serves the bridge again.
    world.server.remove("b/xmppbridges", "cb1");
    assert_eq!(settle(&mut world).await, [""; 0]);

    assert_eq!(
        assign(&mut world, "cb1", "a").await,
        ["remove_bridge cb1", "put_bridge cb1"]
    );
    assert_ne!(secret(&world, "a", "cb1"), original);

    requests(&mut world, &json!({ "bridgeResources": null })).await;
    assert_eq!(accepted(&member, "cb1"), original);
}

#[tokio::test]
async fn a_name_that_has_left_the_spec_moves_with_the_secret_of_its_reference() {
    let (mut world, member) = with_teams("127.88.5.4").await;
    let given = json!({ "name": "cb1", "secretRef": { "name": "users", "key": "juliet" } });
    requests(&mut world, &json!({ "bridges": [given] })).await;
    let original = accepted(&member, "cb1");

    claim(&world, "a", "cb1", json!({}));
    assert_eq!(
        requests(&mut world, &json!({ "bridges": [] })).await,
        ["remove_bridge cb1"]
    );
    assert_eq!(assign(&mut world, "cb1", "a").await, ["put_bridge cb1"]);
    assert_eq!(secret(&world, "a", "cb1"), original);
}

#[tokio::test]
async fn a_reference_reaches_only_a_labelled_secret_of_the_same_namespace() {
    let (mut world, member) = with_teams("127.88.5.5").await;
    claim(&world, "a", "x", json!({}));
    claim(&world, "b", "y", json!({}));
    settle(&mut world).await;
    let generated = accepted(&member, "x");

    let labelled = |bridge: &str| json!({ "metadata": { "labels": { XMPP_BRIDGE: bridge } }, "data": { "secret": "b3du" } });
    world.server.put("secrets", "own", labelled("x"));
    world.server.put("b/secrets", "own", labelled("x"));
    world.server.put("a/secrets", "own", labelled("other"));
    claim(&world, "a", "x", json!({ "secretRef": { "name": "own" } }));
    assert_eq!(settle(&mut world).await, [""; 0]);
    assert_eq!(reason(&world, "a", "x"), "SecretInvalid");
    cluster_status(&mut world).await;
    assert_eq!(world.condition("BridgesReady").0, "True");

    world.server.put("a/secrets", "own", labelled("x"));
    assert_eq!(settle(&mut world).await, ["rotate_bridge x"]);
    assert_eq!(secret(&world, "a", "x"), "b3du");

    claim(&world, "a", "x", json!({}));
    settle(&mut world).await;
    assert_eq!(accepted(&member, "x"), generated);
}

#[tokio::test]
async fn a_revoked_secret_ends_at_once_and_no_revert_brings_it_back() {
    let (mut world, member) = with_teams("127.88.5.6").await;
    let replaced = ["remove_bridge cb1", "put_bridge cb1"];
    let first = accepted(&member, "cb1");
    revoke(&world, "secrets", "xmpp-bridge-cb1");
    assert_eq!(settle(&mut world).await, replaced);
    let second = accepted(&member, "cb1");
    assert_ne!(second, first);

    claim(&world, "a", "cb1", json!({}));
    assign(&mut world, "cb1", "a").await;
    revoke(&world, "a/secrets", "cb1-xmpp-bridge");
    assert_eq!(settle(&mut world).await, replaced);
    assert_ne!(accepted(&member, "cb1"), second);

    requests(&mut world, &json!({ "bridgeResources": null })).await;
    assert_ne!(accepted(&member, "cb1"), second);

    // A repeated move keeps the secret that the namespace has by now.
    let third = secret(&world, "a", "cb1");
    assign(&mut world, "cb1", "a").await;
    assert_eq!(accepted(&member, "cb1"), third);
}

#[tokio::test]
async fn trouble_in_a_namespace_disturbs_neither_its_bridges_nor_the_cluster() {
    let (mut world, _member) = with_teams("127.88.5.7").await;
    claim(&world, "a", "x", json!({ "shared": true }));
    claim(&world, "b", "y", json!({}));
    world.server.put(
        "b/secrets",
        "y-xmpp-bridge",
        json!({ "data": { "secret": "b3du" } }),
    );
    world.reconcile().await;
    assert_eq!(reason(&world, "b", "y"), "SecretNotWritten");

    // The bridge of `a` was added only in the last reconciliation.
    world.server.put("namespaces", "a", json!({}));
    world.server.hide("a/xmppbridges", 403);
    let key = format!("xmppcluster.dev/{}", "x".repeat(50_000));
    let template = json!({ "metadata": { "labels": { key: "" } } });
    claim(&world, "b", "y", json!({ "secretTemplate": template }));
    world.reconcile().await;
    assert_eq!(reason(&world, "b", "y"), "SecretInvalid");
    assert!(cluster_status(&mut world).await.to_string().len() < 50_000);

    let more = json!({ "bridges": [{ "name": "cb1" }, { "name": "cb2" }] });
    assert_eq!(requests(&mut world, &more).await, ["put_bridge cb2"]);
    assert_eq!(
        world.condition("BridgeResourcesReady").1,
        "NamespaceUnreadable"
    );

    world.server.remove("namespaces", "a");
    assert_eq!(settle(&mut world).await, ["remove_bridge x"]);

    world.server.put("namespaces", "a", json!({}));
    world.server.hide("a/xmppbridges", 404);
    world.reconcile().await;
    assert_eq!(world.condition("BridgeResourcesReady").1, "KindMissing");
    assert_eq!(world.condition("Reconciled").0, "True");
}

#[tokio::test]
async fn a_secret_that_another_bridge_has_too_does_not_move() {
    let (mut world, member) = with_teams("127.88.5.8").await;
    let same = json!({ "data": { "cb1": "b3du", "cb2": "b3du" } });
    world.server.put("secrets", "same", same);
    let entry = |name: &str| json!({ "name": name, "secretRef": { "name": "same", "key": name } });
    requests(
        &mut world,
        &json!({ "bridges": [entry("cb1"), entry("cb2")] }),
    )
    .await;

    claim(&world, "a", "cb1", json!({}));
    assert_eq!(assign(&mut world, "cb1", "a").await, [""; 0]);
    assert_eq!(reason(&world, "a", "cb1"), "SecretShared");
    assert_eq!(binding(&world, "a", "cb1"), Value::Null);

    requests(
        &mut world,
        &json!({ "bridges": [{ "name": "cb1" }, entry("cb2")] }),
    )
    .await;
    assert_eq!(secret(&world, "a", "cb1"), accepted(&member, "cb1"));
    assert_ne!(secret(&world, "a", "cb1"), "b3du");
}

#[tokio::test]
async fn a_revoked_reference_keeps_its_bridge_out_until_the_owner_replaces_it() {
    let (mut world, _member) = with_teams("127.88.5.9").await;
    let put = |world: &World, resource: &str, value: &str| {
        let metadata = json!({ "labels": { XMPP_BRIDGE: "x" } });
        let secret = json!({ "metadata": metadata, "data": { "secret": value } });
        world.server.put(resource, "own", secret);
    };
    put(&world, "secrets", "b3du");
    put(&world, "a/secrets", "b3du");
    claim(&world, "a", "x", json!({ "secretRef": { "name": "own" } }));
    let entry = json!({ "name": "cb1", "secretRef": { "name": "own" } });
    requests(&mut world, &json!({ "bridges": [entry] })).await;

    for (resource, name, bridge, new) in [
        ("secrets", "own", "cb1", "b25l"),
        ("a/secrets", "own", "x", "b25l"),
        ("a/secrets", "x-xmpp-bridge", "x", "dHdv"),
    ] {
        revoke(&world, resource, name);
        assert_eq!(
            settle(&mut world).await,
            [format!("remove_bridge {bridge}")]
        );
        let status = cluster_status(&mut world).await.to_string();
        assert!(status.contains("is locked out"), "{status}");

        put(&world, resource, new);
        assert_eq!(settle(&mut world).await, [format!("put_bridge {bridge}")]);
    }
}

#[tokio::test]
async fn a_gateway_waits_for_its_level_and_then_follows_the_spec() {
    let (mut world, member) = started("127.88.5.10").await;
    let spec = |gateway| json!({ "bridges": [{ "name": "cb1", "gateway": gateway }] });

    member.state().level = 6;
    assert_eq!(requests(&mut world, &spec(true)).await, [""; 0]);
    let status = world.server.get("xmppclusters", "xmpp")["status"].to_string();
    assert!(
        status.contains("gateway requires cluster level 7"),
        "{status}"
    );

    member.state().level = 7;
    for gateway in [true, false] {
        assert_eq!(
            requests(&mut world, &spec(gateway)).await,
            ["set_gateway cb1"]
        );
    }
}

#[tokio::test]
async fn a_selector_follows_labels_and_removes_nothing_that_it_cannot_see() {
    let (mut world, _member) = started("127.88.5.41").await;
    let label = |world: &World, team: &str| {
        let namespace = json!({ "metadata": { "labels": { "team": team } } });
        world.server.put("namespaces", "a", namespace);
    };
    claim(&world, "a", "x", json!({}));
    let mut seen = world.server.get("a/xmppbridges", "x");
    seen["apiVersion"] = "xmppcluster.dev/v1alpha1".into();
    seen["kind"] = "XmppBridge".into();
    let (cache, mut writer) = reflector::store();
    writer.apply_watcher_event(&watcher::Event::Apply(
        serde_json::from_value(seen).expect("a claim"),
    ));
    world.reconciler.bridges.0.push(("*".to_owned(), cache));

    label(&world, "no");
    let asked = json!({ "namespaceSelector": { "matchLabels": { "team": "yes" } } });
    assert_eq!(
        requests(&mut world, &json!({ "bridgeResources": asked })).await,
        [""; 0]
    );
    assert_eq!(reason(&world, "a", "x"), "NamespaceNotAllowed");

    label(&world, "yes");
    let selector = serde_json::from_value(json!({ "matchLabels": { "other": "" } }));
    world.reconciler.bridge_scope = Some(BridgeScope {
        listed: Vec::new(),
        selector: selector.expect("a selector"),
    });
    assert_eq!(settle(&mut world).await, [""; 0]);
    assert_eq!(reason(&world, "a", "x"), "NamespaceNotWatched");

    world.reconciler.bridge_scope = None;
    assert_eq!(settle(&mut world).await, ["put_bridge x"]);
    let mut events = world.server.all();
    events.retain(|name, it| name.starts_with("a/events ") && it["reason"] == "Accepted");
    assert_eq!(events.len(), 1);

    // The operator has restarted, and its cache is still empty.
    world.reconciler.bridges.0[0].1 = reflector::store().0;
    for hidden in ["namespaces", "a/secrets", "a/xmppbridges"] {
        world.server.hide(hidden, 403);
        assert_eq!(settle(&mut world).await, [""; 0]);
        assert_eq!(
            world.condition("BridgeResourcesReady").1,
            "NamespaceUnreadable"
        );
    }

    label(&world, "no");
    assert_eq!(settle(&mut world).await, ["remove_bridge x"]);
}

#[tokio::test]
async fn a_rotation_keeps_its_start_and_the_next_one_gets_its_own() {
    let ip = "127.88.5.42";
    let (mut world, member) = started(ip).await;
    let rotate = |generation: u64| {
        let mut state = member.state();
        let secrets = &mut state.settings.bridges.get_mut("cb1").expect("a bridge")["secrets"];
        let mut new = secrets.as_array_mut().and_then(Vec::pop).expect("a secret");
        new["generation"] = generation.into();
        *secrets = json!([{ "generation": generation - 1, "secret": "old" }, new]);
    };
    let since =
        async |world: &mut World| cluster_status(world).await["bridges"][0]["rotatingSince"].take();

    rotate(2);
    let start = since(&mut world).await;
    assert!(start.is_string());

    world.server.remove("pods", "xmpp-0");
    assert_eq!(since(&mut world).await, start);
    world.server.run_pod("xmpp", "xmpp-0", ip);
    world.resource.spec.paused = true;
    since(&mut world).await;
    world.resource.spec.paused = false;
    assert_eq!(since(&mut world).await, start);

    rotate(3);
    assert_ne!(since(&mut world).await, start);
}
