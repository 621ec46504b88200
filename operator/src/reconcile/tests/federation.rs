//! Federation follows `spec.federation`, restarts no pod, and leaves alone what administrators have
//! blocked.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use xmpp_net::issue::Facts;
use xmpp_node_api::admin::{Federation, FederationMode};

use super::domains::{requests, started};
use super::member::Member;
use super::*;

async fn edit(world: &mut World, federation: Value) -> Vec<String> {
    let all = requests(world, &json!({ "federation": federation })).await;
    all.iter().map(|it| it.trim_end().to_owned()).collect()
}

fn mode(member: &Member) -> Option<FederationMode> {
    let state = member.state();
    state
        .settings
        .federation
        .domains
        .get("example.test")
        .map(|it| it.mode)
}

#[tokio::test]
async fn the_field_switches_federation_on_and_off() {
    let (mut world, member) = started("127.88.0.151").await;
    let pods = |world: &World| world.server.get("statefulsets", "xmpp")["spec"].clone();
    let before = pods(&world);
    let asked = json!({ "blocked": ["spam.test", "manual.test"], "abuseAddress": "mailto:abuse@example.test" });
    assert_eq!(edit(&mut world, asked.clone()).await, [""; 0]);
    assert_eq!(world.condition("FederationReady").1, "WaitsForLevel");

    member.state().level = 6;
    member
        .state()
        .settings
        .blocked
        .insert("manual.test".to_owned());
    assert_eq!(
        edit(&mut world, asked).await,
        ["block_domains", "change_federation", "set_contacts"]
    );
    assert_eq!(mode(&member), Some(FederationMode::Open));
    assert_eq!(
        member.state().settings.contacts["abuse"],
        ["mailto:abuse@example.test"]
    );
    let (status, _, message) = world.condition("FederationReady");
    assert!(
        status == "True" && message.contains("spec.expose"),
        "{message}"
    );
    assert_eq!(pods(&world), before);

    assert_eq!(
        edit(&mut world, Value::Null).await,
        ["change_federation", "set_contacts", "unblock_domains"]
    );
    let left = member.state().settings.clone();
    assert_eq!(left.federation, Federation::default());
    assert!(left.blocked.iter().eq(["manual.test"]) && left.contacts.is_empty());
    assert!(world.server.get("configmaps", "xmpp-cluster")["data"]["federation"].is_null());
}

#[tokio::test]
async fn the_generated_certificate_follows_the_opened_room_services() {
    let (mut world, member) = started("127.88.0.153").await;
    member.state().level = 6;
    for services in [vec!["rooms.test"], Vec::new()] {
        edit(&mut world, json!({ "roomServices": services })).await;
        let secret = world.server.get("secrets", "xmpp-certificate");
        let pem = STANDARD.decode(secret["data"]["tls.crt"].as_str().expect("a certificate"));
        let facts = Facts::read(pem.expect("base64").as_slice()).expect("a certificate");
        assert_eq!(facts.covers("rooms.test"), !services.is_empty());
    }
}

#[tokio::test]
async fn a_wrong_entry_is_reported_and_does_not_hold_back_a_stricter_mode() {
    let (mut world, member) = started("127.88.0.152").await;
    member.state().level = 6;
    edit(&mut world, json!({})).await;
    edit(
        &mut world,
        json!({ "mode": "Push", "roomServices": ["typo.example.test"] }),
    )
    .await;
    assert_eq!(mode(&member), Some(FederationMode::Push));
    assert_eq!(world.condition("FederationReady").1, "Refused");

    member.state().settings.federation.ca = "the last valid CA".to_owned();
    edit(
        &mut world,
        json!({ "mode": "List", "ca": { "configMapRef": { "name": "gone" } } }),
    )
    .await;
    assert_eq!(mode(&member), Some(FederationMode::List));
    assert_eq!(world.condition("FederationReady").1, "ConfigMapMissing");
    assert_eq!(member.state().settings.federation.ca, "the last valid CA");
}

#[tokio::test]
async fn trust_for_a_domain_waits_for_its_level_and_ends_only_with_its_entry() {
    let (mut world, member) = started("127.88.0.247").await;
    let trusted = |member: &Member| member.state().settings.federation.trusted.len();
    let entry = json!({ "domain": "b.test", "ca": { "configMapRef": { "name": "gone" } } });
    member.state().level = 6;
    edit(&mut world, json!({ "mode": "List", "trusted": [entry] })).await;
    assert_eq!(mode(&member), Some(FederationMode::List));
    assert_eq!(world.condition("FederationReady").1, "WaitsForLevel");

    member.state().level = 7;
    member.state().settings.federation.trusted = [("b.test".to_owned(), "PEM".to_owned())].into();
    edit(&mut world, json!({ "trusted": [entry] })).await;
    assert_eq!(world.condition("FederationReady").1, "ConfigMapMissing");
    assert_eq!(trusted(&member), 1);

    edit(&mut world, json!({ "trusted": [] })).await;
    assert_eq!(trusted(&member), 0);
}

#[tokio::test]
async fn a_missing_bridge_is_no_fault_if_its_name_is_assigned_to_an_application() {
    let (mut world, member) = started("127.88.0.233").await;
    member.state().level = 6;
    edit(&mut world, json!({ "bridges": ["typo"] })).await;
    assert_eq!(world.condition("FederationReady").0, "False");

    let assigned = json!({ "assignments": [{ "name": "typo", "namespace": "team-a" }] });
    requests(&mut world, &json!({ "bridgeResources": assigned })).await;
    assert_eq!(world.condition("FederationReady").0, "True");
}
