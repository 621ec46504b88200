//! Limits, budgets and directories follow the spec, or a condition says why not.

use serde_json::Value;

use super::domains::{requests, started};
use super::*;

#[tokio::test]
async fn limits_that_the_spec_names_are_enforced_and_others_keep_their_values() {
    let (mut world, member) = started("127.88.0.27").await;
    let by_hand = [("muc".to_owned(), 7 << 20), ("roster".to_owned(), 9 << 20)];
    member.state().settings.limits.extend(by_hand);
    let before = member.state().limits();
    let asked = json!({
        "limits": { "sessionQueueStanzas": 50_000, "budgets": { "roster": "100Mi" } },
        "config": { "limits": { "state_bytes": 300 << 20 } },
    });
    requests(&mut world, &asked).await;
    let mut expected = before.clone();
    expected["session_queue_stanzas"] = 50_000.into();
    expected["state_bytes"] = (300 << 20).into();
    expected["budgets"]["roster"]["limit"] = (100 << 20).into();
    assert_eq!(member.state().limits(), expected);
    assert_eq!(world.condition("LimitsReady").0, "True");
    assert_eq!(world.reconcile().await.0, [""; 0], "it rests");

    member
        .state()
        .settings
        .limits
        .remove("session_queue_stanzas");
    requests(&mut world, &json!({})).await;
    assert_eq!(member.state().limits(), expected);

    requests(
        &mut world,
        &json!({ "limits": { "budgets": { "roster": "1Gi" } } }),
    )
    .await;
    let (_, reason, message) = world.condition("LimitsReady");
    assert!(
        reason == "ExceedsMemory" && message.contains("2648Mi"),
        "{message}"
    );
    assert_eq!(member.state().limits(), expected);

    requests(&mut world, &json!({ "limits": null, "config": null })).await;
    assert_eq!(member.state().limits(), before);
}

fn directory(url: &str, base: &str) -> Value {
    json!({ "domains": [{ "name": "staff.test", "directory": { "ldap": { "urls": [url], "base": base } } }] })
}

#[tokio::test]
async fn directory_settings_that_fail_replace_no_working_ones() {
    let (mut world, member) = started("127.88.0.28").await;
    let working = directory("ldaps://ldap.test:1636", "dc=staff");
    requests(&mut world, &working).await;
    let before = member.state().settings.domains.clone();

    requests(&mut world, &directory("ldaps://ldap.test:2636", "dc=typo")).await;
    assert_eq!(member.state().settings.domains, before);
    let (_, reason, message) = world.condition("DomainsReady");
    let begins = "spec.domains[staff.test].directory.ldap.base: no such object";
    assert!(
        reason == "DirectoryRefused" && message.starts_with(begins),
        "{message}"
    );
    assert_eq!(world.condition("Ready").0, "False");
    let policy = world.server.get("networkpolicies", "xmpp");
    assert!(policy["spec"]["egress"].to_string().contains("1636"));
    assert_eq!(
        world.reconcile().await.0,
        [""; 0],
        "the trial is not repeated at once"
    );

    requests(&mut world, &working).await;
    assert_eq!(world.condition("DomainsReady").0, "True");
    member.state().directories_fail = true;
    requests(&mut world, &working).await;
    assert_eq!(world.condition("DomainsReady").1, "DirectoryUnavailable");
    assert_ne!(world.condition("Ready").1, "DirectoryUnavailable");
}

#[tokio::test]
async fn the_archive_switch_waits_for_its_level_and_returns_to_its_default() {
    let (mut world, member) = started("127.88.2.66").await;
    for (level, asked, reason, sent) in [
        (6, Some(true), "Served", None),
        (6, Some(false), "WaitsForLevel", None),
        (7, Some(false), "Served", Some(false)),
        (7, None, "Served", Some(true)),
    ] {
        member.state().level = level;
        let service = json!({ "domain": "rooms.test", "defaults": { "archived": asked } });
        requests(&mut world, &json!({ "roomServices": [service] })).await;

        assert_eq!(world.condition("RoomServicesReady").1, reason);
        let held = member.state().settings.services["rooms.test"].clone();
        assert_eq!(held["defaults"]["archived"].as_bool(), sent);
    }
}

#[tokio::test]
async fn the_scopes_of_the_web_client_wait_for_their_level_and_return_to_their_default() {
    let (mut world, member) = started("127.88.2.196").await;
    for (level, asked, reason, scopes, secret) in [
        (8, json!([]), "Served", Value::Null, None),
        (8, json!(["email"]), "WaitsForLevel", Value::Null, None),
        (9, json!(["email"]), "Served", json!(["email"]), Some("")),
        (9, json!([]), "Served", json!([]), Some("")),
    ] {
        member.state().level = level;
        let oidc = json!({ "issuer": "https://a.test", "audiences": ["a"], "clientId": "a", "scopes": asked });
        let domain = json!({ "name": "staff.test", "directory": { "oidc": oidc } });
        requests(&mut world, &json!({ "domains": [domain] })).await;

        assert_eq!(world.condition("DomainsReady").1, reason);
        let held = member.state().settings.domains["staff.test"]["directory"]["oidc"].clone();
        assert_eq!(held["scopes"], scopes);
        assert_eq!(held["client_secret"].as_str(), secret);
    }
}

#[tokio::test]
async fn a_topic_that_keeps_failing_holds_back_no_other() {
    let (mut world, member) = started("127.88.2.67").await;
    member.state().refused = &["list_users"];
    let asked = json!({ "limits": { "sessionQueueStanzas": 50_000 } });
    assert_eq!(requests(&mut world, &asked).await, ["set_limits"]);
    for kind in ["UsersReady", "Reconciled"] {
        assert_eq!(world.condition(kind).1, "MemberRefused");
    }

    member.state().refused = &[];
    world.reconcile().await;
    assert_eq!(world.condition("UsersReady").0, "True");
}
