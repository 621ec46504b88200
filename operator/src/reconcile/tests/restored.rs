//! Lost Secrets are filled from a restore, and rotations keep their effect.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kube::runtime::reflector;
use xmpp_node_api::status::HeldBack;

use super::applications::{key, let_overlap_pass, shop, spec, tokens};
use super::bridges::{accepted, assign, claim, revoke, secret, with_teams};
use super::copies::annotate;
use super::domains::{requests, set_fields};
use super::member::Member;
use super::*;
use crate::keyring::applications::RESTORED_TOKENS;
use crate::model::names::COPY_OF;

const CA: &str = "xmpp-public-ca";
const BRIDGE: &str = "xmpp-bridge-cb1";
const APPLICATION: &str = "xmpp-app-shop";
const BINDING: &str = "x-xmpp-bridge";

/// A cluster with the bridge `cb1`, the bridge `x` of the namespace `a`, and an application.
async fn original(ip: &str) -> (World, Member) {
    let (mut world, member) = with_teams(ip).await;
    member.state().level = 8;
    claim(&world, "a", "x", json!({}));
    requests(&mut world, &spec(&shop())).await;
    (world, member)
}

/// The manifest of `old` with `restoreFrom`, in an empty Kubernetes.
fn lose(old: &World) -> World {
    let mut world = World::new();
    world.image = old.image;
    world.resource.spec = old.resource.spec.clone();
    let watch = ("*".to_owned(), reflector::store().0);
    world.reconciler.bridges.0.push(watch);

    domains::secret(&world, "passphrase", &["secret"]);
    let from = json!({ "passphraseRef": { "name": "passphrase" }, "volume": { "claimName": "b" } });
    set_fields(&mut world, &json!({ "restoreFrom": from }));
    world
}

/// Starts a member with a backup of `source`, as the Job leaves it.
async fn run_job(world: &mut World, (old, source): &(World, Member), ip: &str) -> Member {
    settle(world).await;
    let member = member::start(&world.server, ip).await;
    world.server.run_pod("xmpp", "xmpp-0", ip);

    let pem = |key: &str| {
        let bytes = STANDARD.decode(data(old, CA)[key].as_str().expect("a CA"));
        String::from_utf8(bytes.expect("base64")).expect("text")
    };
    let record = world.server.get("configmaps", "xmpp-cluster");
    let mut state = source.state().clone();
    state.cluster_id = record["data"]["clusterId"].as_str().map(str::to_owned);
    state.restored_ca = Some(json!({ "chain": pem("ca.crt"), "key": pem("ca.key") }));
    *member.state() = state;
    member
}

async fn restore(old: &(World, Member), ip: &str) -> (World, Member) {
    let mut world = lose(&old.0);
    let member = run_job(&mut world, old, ip).await;
    finish(&mut world).await;
    (world, member)
}

async fn settle(world: &mut World) -> Vec<String> {
    requests(world, &json!({})).await
}

async fn finish(world: &mut World) -> Vec<String> {
    [settle(world).await, settle(world).await].concat()
}

fn data(world: &World, name: &str) -> Value {
    world.server.get("secrets", name)["data"].clone()
}

#[tokio::test]
async fn a_restored_cluster_replaces_its_original_unless_it_is_isolated() {
    let held = HeldBack {
        deletions: Some(1),
        webhooks: true,
        ..HeldBack::default()
    };
    let (mut world, member) = original("127.88.71.201").await;
    member.state().awaits_takeover = Some(held.clone());
    assert_eq!(settle(&mut world).await, ["take_over"]);

    member.state().awaits_takeover = Some(HeldBack {
        requests: vec!["remove_domain a.test".to_owned()],
        ..held.clone()
    });
    assert_eq!(settle(&mut world).await, ["drop_held", "take_over"]);

    annotate(&mut world, COPY_OF, "prod/xmpp:calls/xmpp").await;
    member.state().awaits_takeover = Some(held.clone());
    settle(&mut world).await;
    assert_eq!(world.condition("Isolated").0, "True");
    assert_eq!(member.state().awaits_takeover, Some(held));
}

#[tokio::test]
async fn lost_secrets_appear_only_with_their_restored_values_and_only_once() {
    let old = original("127.88.71.1").await;
    let mut world = lose(&old.0);
    claim(&world, "a", "x", json!({}));
    let member = run_job(&mut world, &old, "127.88.71.2").await;
    for name in [CA, BRIDGE, APPLICATION] {
        assert_eq!(data(&world, name), Value::Null, "{name}");
    }
    assert_eq!(secret(&world, "a", "x"), Value::Null);
    assert_eq!(world.server.get("configmaps", "xmpp-trust"), Value::Null);

    // A failure is reported, and is no reason to generate other values.
    member.state().refused = &["list_bridges"];
    settle(&mut world).await;
    assert_eq!(world.condition("Reconciled").0, "False");
    assert_eq!(data(&world, BRIDGE), Value::Null);

    member.state().refused = &[];
    let sent = finish(&mut world).await;
    assert!(!sent.iter().any(|it| it.contains("_bridge")), "{sent:?}");
    for name in [CA, BRIDGE] {
        assert_eq!(data(&world, name), data(&old.0, name), "{name}");
    }
    for name in ["signing-secret", "ca.crt"] {
        assert_eq!(key(&world, name), key(&old.0, name), "{name}");
    }
    assert_eq!(secret(&world, "a", "x"), secret(&old.0, "a", "x"));
    assert_eq!(member.state().restored_ca, None);
    assert_eq!(world.condition("SecretsRestored").0, "True");

    world.server.remove("secrets", CA);
    world.server.remove("secrets", BRIDGE);
    world.server.remove("a/secrets", BINDING);
    settle(&mut world).await;
    assert_ne!(data(&world, CA), data(&old.0, CA));
    for name in ["cb1", "x"] {
        assert_ne!(accepted(&member, name), accepted(&old.1, name));
    }
}

#[tokio::test]
async fn a_late_claim_gets_the_secret_only_in_the_namespace_that_held_it() {
    let old = original("127.88.71.3").await;
    for (namespace, ip) in [("a", "127.88.71.4"), ("b", "127.88.71.5")] {
        let (mut world, member) = restore(&old, ip).await;
        claim(&world, namespace, "x", json!({}));
        assign(&mut world, "x", namespace).await;

        let given = secret(&world, namespace, "x");
        assert_eq!(given, accepted(&member, "x"));
        assert_eq!(given == secret(&old.0, "a", "x"), namespace == "a");
    }
}

#[tokio::test]
async fn secrets_that_were_not_lost_end_the_restored_ones_at_once() {
    let old = original("127.88.71.6").await;
    let mut world = lose(&old.0);
    let newer = "n".repeat(32);
    for (resource, name, key) in [
        ("secrets", BRIDGE, "secret"),
        ("secrets", APPLICATION, "token"),
        ("a/secrets", BINDING, "secret"),
    ] {
        let mut rotated = old.0.server.get(resource, name);
        rotated["data"][key] = STANDARD.encode(&newer).into();
        world.server.put(resource, name, rotated);
    }
    claim(&world, "a", "x", json!({}));

    let member = run_job(&mut world, &old, "127.88.71.7").await;
    assert_eq!(key(&world, "ca.crt"), key(&old.0, "ca.crt"));
    world.server.remove("secrets", APPLICATION);
    let sent = finish(&mut world).await;

    assert_eq!(tokens(&member), [key(&world, "token")]);
    for (name, request) in [("cb1", "retire_secret cb1"), ("x", "remove_bridge x")] {
        assert_eq!(accepted(&member, name), STANDARD.encode(&newer));
        assert!(sent.iter().any(|it| it == request), "{sent:?}");
    }
}

#[tokio::test]
async fn restored_tokens_outlast_a_second_restore_and_end_with_a_rotation() {
    let first = original("127.88.71.8").await;
    let second = restore(&first, "127.88.71.9").await;
    let restored = [key(&first.0, "token"), key(&second.0, "token")];
    assert_eq!(tokens(&second.1), restored);
    assert_eq!(second.0.condition("ApplicationsReady").1, "RestoredTokens");

    for (how, host) in [("delete", 10), ("revoke", 11), ("annotate", 12)] {
        let (mut world, member) = restore(&second, &format!("127.88.71.{host}")).await;
        assert_eq!(tokens(&member)[..2], restored);

        match how {
            "delete" => {
                world.server.remove("secrets", APPLICATION);
                settle(&mut world).await;
                assert_eq!(tokens(&member).len(), 4);
                let_overlap_pass(&world);
            }
            "revoke" => revoke(&world, "secrets", APPLICATION),
            _ => {
                let mut found = world.server.get("secrets", APPLICATION);
                let annotations = found["metadata"]["annotations"].as_object_mut();
                annotations.expect("a map").remove(RESTORED_TOKENS);
                world.server.put("secrets", APPLICATION, found);
            }
        }
        settle(&mut world).await;
        assert_eq!(tokens(&member), [key(&world, "token")], "{how}");
        assert_eq!(world.condition("ApplicationsReady").1, "Applied", "{how}");
    }
}
