//! Claims follow the spec.

use serde_json::Value;

use super::*;

const CLAIMS: &str = "persistentvolumeclaims";

async fn with(fields: &Value) -> World {
    let mut world = World::new();
    for _ in 0..2 {
        change(&mut world, fields).await;
    }
    world
}

async fn change(world: &mut World, fields: &Value) -> Vec<String> {
    let mut spec = json!(world.resource.spec);
    for (key, value) in fields.as_object().expect("fields") {
        spec[key] = value.clone();
    }
    world.resource.spec = serde_json::from_value(spec).expect("a spec");
    world.reconcile().await.0
}

fn template(world: &World) -> Value {
    world.server.get("statefulsets", "xmpp")["spec"]["volumeClaimTemplates"][0]["spec"].clone()
}

#[tokio::test]
async fn new_claims_get_the_corrected_size_and_class() {
    let mut world = with(&json!({ "storage": { "size": "20Ti" } })).await;
    let corrected = json!({ "storage": { "size": "20Gi", "storageClassName": "fast" } });
    for _ in 0..2 {
        change(&mut world, &corrected).await;
    }
    let template = template(&world);
    assert_eq!(template["resources"]["requests"]["storage"], "20Gi");
    assert_eq!(template["storageClassName"], "fast");
}

#[tokio::test]
async fn a_webhook_that_sets_the_class_does_not_get_the_stateful_set_deleted() {
    let mut world = World::new();
    world.server.install(|set| {
        set["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"] = "policy".into();
    });
    for _ in 0..4 {
        let (written, _) = world.reconcile().await;
        assert!(!written.contains(&"delete statefulsets xmpp".to_owned()));
    }
}

#[tokio::test]
async fn the_claim_for_backups_grows_or_the_condition_says_why_not() {
    let backup = |size: &str| {
        let passphrase = json!({ "name": "users" });
        json!({ "backup": { "schedule": "0 3 * * *", "passphraseRef": passphrase, "volume": { "size": size } } })
    };
    let mut world = with(&backup("2Gi")).await;
    let mut claim = world.server.get(CLAIMS, "xmpp-backups");
    claim["status"] = json!({ "phase": "Bound", "capacity": { "storage": "2Gi" } });
    // This server ignores selectors, and would list it among the claims of members.
    claim["metadata"]["labels"] = Value::Null;
    world.server.put(CLAIMS, "xmpp-backups", claim);
    change(&mut world, &backup("50Gi")).await;
    let claim = world.server.get(CLAIMS, "xmpp-backups");
    assert_eq!(claim["spec"]["resources"]["requests"]["storage"], "50Gi");
    assert_eq!(world.condition("VolumesReady").1, "VolumeGrowing");

    world.server.refuse(CLAIMS);
    change(&mut world, &backup("60Gi")).await;
    let (_, reason, message) = world.condition("VolumesReady");
    assert_eq!(reason, "VolumeNotGrown");
    assert!(message.contains("spec.backup.volume.size"), "{message}");
}
