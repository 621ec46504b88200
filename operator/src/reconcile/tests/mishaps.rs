//! Reconciliations of a cluster whose objects are deleted or refused, or whose spec is not valid.

use super::*;

impl World {
    /// A cluster that has its objects and was started, and whose members do not answer.
    async fn started() -> Self {
        let mut world = Self::new();
        for _ in 0..2 {
            world.reconcile().await;
        }
        world.record("started", "true");
        world.reconcile().await;
        world
    }

    fn record(&self, key: &str, value: &str) {
        let mut record = self.server.get("configmaps", "xmpp-cluster");
        record["data"][key] = value.into();
        self.server.put("configmaps", "xmpp-cluster", record);
    }

    fn members_image(&self) -> String {
        let set = self.server.get("statefulsets", "xmpp");
        node_container(&set["spec"]["template"])["image"]
            .as_str()
            .expect("an image")
            .to_owned()
    }

    /// Spoils a certificate, and asserts that the next reconciliation renews it and reports the
    /// refusal of something else. Returns its writes.
    async fn goes_on_despite(&mut self, reason: &str) -> Vec<String> {
        let name = "xmpp-node-certificates";
        let mut secret = self.server.get("secrets", name);
        secret["data"]["xmpp-0.crt"] = "".into();
        self.server.put("secrets", name, secret);
        let outcome = self.try_reconcile().await.expect("the pass goes on");
        assert!(outcome.refused);
        assert_ne!(self.server.get("secrets", name)["data"]["xmpp-0.crt"], "");
        assert_eq!(self.condition("Reconciled").1, reason);
        assert_eq!(self.condition("Ready").1, reason);
        assert_eq!(self.condition("Available").1, "NoQuorum");
        self.server.written()
    }
}

#[tokio::test]
async fn a_spec_that_is_not_valid_stops_no_renewal_and_deletes_nothing() {
    let mut world = World::started().await;
    let template = json!({ "spec": { "restartPolicy": "Never" } });
    world.resource.spec.pod_template = serde_json::from_value(template).ok();
    let written = world.goes_on_despite("InvalidSpec").await;
    let harms = |line: &String| line.contains("delete") || line.contains("statefulsets");
    assert!(!written.iter().any(harms), "{written:?}");
}

#[tokio::test]
async fn a_claim_that_may_not_be_changed_holds_back_nothing() {
    let mut world = World::started().await;
    let claim = json!({ "metadata": { "labels": {} } });
    let claims = "persistentvolumeclaims";
    world.server.put(claims, "data-xmpp-0", claim);
    world.server.refuse(claims);
    world.goes_on_despite("Forbidden").await;
}

#[tokio::test]
async fn a_secret_of_a_bridge_that_cannot_be_created_holds_back_nothing() {
    let mut world = World::started().await;
    world.server.put("secrets", "xmpp-bridge-cb2", json!({}));
    world.resource.spec.bridges = cluster("small").spec.bridges;
    world.goes_on_despite("NameConflict").await;
}

#[tokio::test]
async fn a_statefulset_that_was_deleted_comes_back_with_the_image_that_it_had() {
    let mut world = World::started().await;
    world.image = "xmpp-node:0.10.0";
    world.server.remove("statefulsets", "xmpp");
    for _ in 0..2 {
        world.reconcile().await;
        assert_eq!(world.members_image(), "xmpp-node:0.9.0");
        assert_eq!(world.condition("UpdateAvailable").1, "WaitsForOwner");
    }
}

#[tokio::test]
async fn a_record_that_was_deleted_is_no_consent_to_an_update() {
    let mut world = World::started().await;
    world.image = "xmpp-node:0.10.0";
    world.server.remove("configmaps", "xmpp-cluster");
    world.reconcile().await;
    assert_eq!(world.members_image(), "xmpp-node:0.9.0");
}

#[tokio::test]
async fn the_level_counts_while_no_member_runs() {
    let mut world = World::started().await;
    world.record("level", "11");
    world.resource.spec.image = Some("xmpp-node:0.8.0".to_owned());
    world.reconcile().await;
    assert_eq!(world.members_image(), "xmpp-node:0.9.0");
    assert_eq!(world.condition("Reconciled").1, "ImageTooOld");
}

#[tokio::test]
async fn kubernetes_is_made_to_try_again_while_it_cannot_create_pods() {
    let mut world = World::started().await;
    let event = json!({
        "metadata": { "labels": {} },
        "type": "Warning", "reason": "FailedCreate", "note": "exceeded quota",
        "deprecatedLastTimestamp": Timestamp::now().to_string(),
    });
    world.server.put("events", "quota", event);
    world.reconcile().await;
    let set = world.server.get("statefulsets", "xmpp");
    assert!(set["metadata"]["annotations"][crate::model::names::RETRIED].is_string());
    assert_eq!(world.condition("Degraded").1, "FailedCreate");
}

#[tokio::test]
async fn a_malformed_key_url_is_refused_only_if_it_is_new() {
    let mut world = World::started().await;
    let accepted = "https://keys.example.test:84433/a";

    // Without its ConfigMap, as on retained volumes, an earlier release may have accepted the URL.
    world.server.remove("configmaps", "xmpp-config");
    for (generation, url, is_refused) in [
        (1, accepted, false),
        (2, accepted, false),
        (3, "https://keys.example.test:84433/", true),
        (4, "https://Keys.example.test:443", false),
    ] {
        let clients = world.resource.spec.clients.as_mut().expect("served");
        clients.anonymous = serde_json::from_value(json!({ "enabled": true })).expect("valid");
        clients.token = serde_json::from_value(json!({ "jwksUrl": url })).expect("a token");
        world.resource.metadata.generation = Some(generation);
        for _ in 0..3 {
            // An unrelated failure replaces the condition, which must not end the refusal.
            let status = world.resource.status.as_mut().expect("a status");
            status.conditions.retain(|it| it.type_ != "Reconciled");
            world.reconcile().await;
        }

        let (_, _, message) = world.condition("Reconciled");
        assert_eq!(message.contains("token.jwksUrl"), is_refused, "{message}");
        let map = world.server.get("configmaps", "xmpp-config");
        let file = map["data"]["xmpp-0.toml"].as_str().expect("a file");
        assert_eq!(file.contains(&format!("{url:?}")), !is_refused, "{file}");
    }
}
