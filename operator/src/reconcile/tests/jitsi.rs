//! The operator follows the settings of Jitsi's Helm chart.

use serde_json::Value;

use super::domains::{requests, secret, started};
use super::member::Member;
use super::*;

const PROSODY: &str = "jitsi-jitsi-meet-prosody";
const SET: [&str; 1] = ["set_jitsi meet.jitsi"];
const NOTHING: [&str; 0] = [];

/// A cluster at level 6, and the Secrets of a release `jitsi`.
async fn beside_a_release(ip: &str) -> (World, Member) {
    let (world, member) = started(ip).await;
    member.state().level = 6;
    let mut pod = world.server.get("pods", "xmpp-0");
    pod["status"]["conditions"] = json!([{ "type": "Ready", "status": "True" }]);
    world.server.put("pods", "xmpp-0", pod);
    secret(
        &world,
        "jitsi-jitsi-meet-jicofo-secret",
        &["JICOFO_AUTH_PASSWORD"],
    );
    secret(
        &world,
        "jitsi-jitsi-meet-jvb-secret",
        &["JVB_AUTH_PASSWORD"],
    );
    secret(&world, "tokens", &["JWT_APP_SECRET"]);
    (world, member)
}

/// Installs or upgrades the release, with token login and these further variables.
pub(super) fn install(world: &World, more: &Value) {
    let common = json!({ "ENABLE_AUTH": "true", "ENABLE_GUESTS": "true", "AUTH_TYPE": "jwt", "JWT_APP_ID": "app" });
    let from = json!([
        { "secretRef": { "name": "tokens" } },
        { "configMapRef": { "name": "jitsi-jitsi-meet-common" } },
        { "configMapRef": { "name": PROSODY } },
    ]);
    let set =
        json!({ "spec": { "template": { "spec": { "containers": [{ "envFrom": from }] } } } });
    let server = &world.server;
    server.put(
        "configmaps",
        "jitsi-jitsi-meet-common",
        json!({ "data": common }),
    );
    server.put("configmaps", PROSODY, json!({ "data": more }));
    server.put("statefulsets", PROSODY, set);
}

/// The requests that follow from this `spec.jitsi`.
async fn sent(world: &mut World, jitsi: &Value) -> Vec<String> {
    requests(world, &json!({ "jitsi": jitsi })).await
}

fn in_force(member: &Member) -> Value {
    member.state().settings.jitsi.clone().unwrap_or_default()
}

#[track_caller]
fn is_reported(world: &World, reason: &str, words: &str) {
    let (status, found, message) = world.condition("JitsiReady");
    assert!(
        status == "False" && found == reason && message.contains(words),
        "{found}: {message}"
    );
}

#[track_caller]
fn is_held(world: &World, reason: &str, words: &str) {
    is_reported(world, reason, words);
    let (status, found, _) = world.condition("Ready");
    assert_eq!((&*status, &*found), ("False", reason));
}

#[tokio::test]
async fn changes_of_the_chart_are_applied_or_refused_and_no_rule_vanishes() {
    let (mut world, member) = beside_a_release("127.88.0.61").await;
    let asked = json!({ "release": "jitsi" });
    install(&world, &json!({ "JWT_ACCEPTED_AUDIENCES": "a" }));
    assert_eq!(sent(&mut world, &asked).await, SET);
    assert_eq!(world.condition("JitsiReady").1, "Served");
    let rules = |member: &Member| in_force(member)["login"]["tokens"]["tokens"].take();
    assert_eq!(rules(&member)["audiences"], json!(["a"]));
    assert_eq!(in_force(&member)["guests"], true);
    assert_eq!(world.reconcile().await.0, NOTHING, "it rests");
    let followed = world.try_reconcile().await.expect("done").followed;
    for (kind, name) in [
        ("StatefulSet", PROSODY),
        ("ConfigMap", PROSODY),
        ("Secret", "tokens"),
    ] {
        assert!(followed.contains(&(kind, name.to_owned())), "{kind} {name}");
    }

    let by_url = json!({ "JWT_ASAP_KEYSERVER": "https://keys.test:8444", "XMPP_MUC_MODULES": "lobby_autostart" });
    install(&world, &by_url);
    assert_eq!(sent(&mut world, &asked).await, SET);
    assert_eq!(in_force(&member)["features"]["lobby_autostart"], true);
    assert!(
        world
            .condition("JitsiReady")
            .2
            .contains("nobody can bypass")
    );
    let before = in_force(&member);

    install(
        &world,
        &json!({ "XMPP_MUC_MODULES": "event_sync_component" }),
    );
    assert_eq!(sent(&mut world, &asked).await, NOTHING);
    is_held(
        &world,
        "UnsupportedInChart",
        "XMPP_MUC_MODULES: event_sync_component is replaced by a webhook",
    );
    let egress = world.server.get("networkpolicies", "xmpp")["spec"]["egress"].to_string();
    assert!(
        egress.contains("8444"),
        "the keys in force stay reachable: {egress}"
    );

    for resource in ["configmaps", "statefulsets"] {
        install(&world, &by_url);
        world.server.remove(resource, PROSODY);
        assert_eq!(sent(&mut world, &asked).await, NOTHING);
        is_held(&world, "ChartIncomplete", PROSODY);
    }
    assert_eq!(in_force(&member), before);

    install(&world, &by_url);
    assert_eq!(
        sent(&mut world, &json!({ "release": "jitsi", "guests": false })).await,
        SET
    );
    assert_eq!(in_force(&member)["guests"], false);
    is_held(&world, "DiffersFromChart", "ENABLE_GUESTS");
}

#[tokio::test]
async fn an_upgrade_of_the_operator_changes_nobodys_access_without_approval() {
    let (mut world, member) = beside_a_release("127.88.0.62").await;
    let key = json!({ "keyRef": { "name": "tokens", "key": "JWT_APP_SECRET" } });
    let asked = json!({ "release": "jitsi", "login": "Tokens", "tokens": key });
    let forget_note = |world: &World| {
        let mut record = world.server.get("configmaps", "xmpp-cluster");
        let data = record["data"].as_object_mut().expect("keys");
        data.remove("jitsiChart").expect("a note");
        world.server.put("configmaps", "xmpp-cluster", record);
    };
    // Release 0.3.0 set Jitsi up from the spec alone, and wrote no note.
    assert_eq!(sent(&mut world, &asked).await, SET);
    let before = in_force(&member);

    forget_note(&world);
    install(
        &world,
        &json!({ "ENABLE_GUESTS": "0", "JWT_ACCEPTED_ISSUERS": "*" }),
    );
    sent(&mut world, &asked).await;
    assert_eq!(
        world.condition("JitsiReady").1,
        "Served",
        "the chart adds nothing"
    );

    forget_note(&world);
    install(&world, &json!({ "XMPP_MUC_MODULES": "own_check" }));
    assert_eq!(sent(&mut world, &asked).await, NOTHING);
    is_reported(&world, "UnsupportedInChart", "own_check");
    install(&world, &json!({ "XMPP_MUC_MODULES": "token_lobby_bypass" }));
    assert_eq!(sent(&mut world, &asked).await, NOTHING);
    is_reported(
        &world,
        "ChartNotApplied",
        "ENABLE_GUESTS, JWT_APP_ID, XMPP_MUC_MODULES",
    );

    member.state().level = 5;
    let mut resource = world.server.get("xmppclusters", "xmpp");
    resource["metadata"]["annotations"]["xmppcluster.dev/apply-jitsi-chart"] = "true".into();
    world.server.put("xmppclusters", "xmpp", resource);
    assert_eq!(sent(&mut world, &asked).await, NOTHING);
    is_held(
        &world,
        "WaitsForLevel",
        "features.tokenLobbyBypass (from XMPP_MUC_MODULES",
    );
    assert_eq!(in_force(&member), before);

    member.state().level = 6;
    assert_eq!(sent(&mut world, &asked).await, SET);
    assert_eq!(in_force(&member)["features"]["token_lobby_bypass"], true);
    assert_eq!(world.condition("JitsiReady").1, "Served");
}

#[tokio::test]
async fn the_filter_modules_are_accepted_once_the_members_enforce_them() {
    let (mut world, member) = beside_a_release("127.88.7.61").await;
    let asked = json!({ "release": "jitsi" });
    install(
        &world,
        &json!({ "XMPP_MODULES": "filter_iq_jibri,filter_iq_rayo" }),
    );
    assert_eq!(sent(&mut world, &asked).await, NOTHING);
    is_held(
        &world,
        "WaitsForLevel",
        "XMPP_MODULES requires cluster level 7",
    );

    member.state().level = 7;
    assert_eq!(sent(&mut world, &asked).await, SET);
    assert_eq!(world.condition("JitsiReady").1, "Served");
}

#[tokio::test]
async fn a_chart_of_an_earlier_release_stays_ready_and_only_new_options_wait_for_the_level() {
    let (mut world, member) = beside_a_release("127.88.9.161").await;
    let asked = json!({ "release": "jitsi" });
    let earlier = json!({ "XMPP_MODULES": "presence_identity", "ENABLE_MESSAGE_MODERATION": "1", "PROSODY_NEW": "1" });
    member.state().level = 8;
    install(&world, &earlier);
    assert_eq!(sent(&mut world, &asked).await, SET);
    let (_, reason, message) = world.condition("JitsiReady");
    assert!(
        reason == "Served" && message.contains("PROSODY_NEW"),
        "{message}"
    );
    assert!(in_force(&member)["features"]["message_moderation"].is_null());

    let private = json!({ "release": "jitsi", "features": { "storeMessages": false } });
    assert_eq!(sent(&mut world, &private).await, NOTHING);
    is_held(&world, "WaitsForLevel", "features.storeMessages");

    member.state().level = 9;
    assert_eq!(sent(&mut world, &private).await, SET);
    let features = in_force(&member)["features"].take();
    assert_eq!(features["store_messages"], false);
    assert_eq!(features["message_moderation"], true);
    assert_eq!(features["presence_identity"], true);
}
