//! Pods, Secrets and claims follow their templates.

use serde_json::Value;

use super::*;

fn set_templates(world: &mut World, metadata: &Value) {
    let spec = &mut world.resource.spec;
    spec.secret_template = serde_json::from_value(json!({ "metadata": metadata })).ok();
    spec.volume_claim_template.clone_from(&spec.secret_template);
}

/// Checks the label `team` and the annotation `note` of all generated Secrets and claims.
fn assert_all_have(world: &World, expected: &Value) {
    let mut all = world.server.all();
    all.retain(|it, _| it.starts_with("secrets xmpp-") || it.starts_with("persistentvolumeclaims"));
    let set = world.server.get("statefulsets", "xmpp");
    all.insert(
        "template".to_owned(),
        set["spec"]["volumeClaimTemplates"][0].clone(),
    );

    for (name, object) in all {
        let meta = &object["metadata"];
        let found = json!([meta["labels"]["team"], meta["annotations"]["note"]]);
        assert_eq!(found, *expected, "{name}");
    }
}

#[tokio::test]
async fn new_and_existing_objects_follow_the_templates_and_pods_stay() {
    let mut world = World::new();
    let backup = json!({ "schedule": "0 3 * * *", "passphraseRef": { "name": "users", "key": "juliet" }, "volume": { "size": "1Gi" } });
    world.resource.spec.backup = serde_json::from_value(backup).expect("as in a manifest");
    set_templates(&mut world, &json!({ "labels": { "team": "a" } }));
    world.reconcile().await;
    let authority = world.server.get("secrets", "xmpp-public-ca");
    assert_eq!(authority["metadata"]["labels"]["team"], "a");
    world.reconcile().await;
    assert_all_have(&world, &json!(["a", null]));

    let set = world.server.get("statefulsets", "xmpp");
    let mut claim = set["spec"]["volumeClaimTemplates"][0].clone();
    claim["metadata"]["labels"]["foreign"] = "kept".into();
    world
        .server
        .put("persistentvolumeclaims", "data-xmpp-0", claim);
    for (metadata, expected) in [
        (
            json!({ "annotations": { "note": "b" } }),
            json!([null, "b"]),
        ),
        (Value::Null, json!([null, null])),
    ] {
        set_templates(&mut world, &metadata);
        for _ in 0..3 {
            world.reconcile().await;
        }
        assert_all_have(&world, &expected);
        assert_eq!(world.reconcile().await.0, [""; 0]);
        let now = world.server.get("statefulsets", "xmpp");
        assert_eq!(now["spec"]["template"], set["spec"]["template"]);
    }

    let claim = world.server.get("persistentvolumeclaims", "data-xmpp-0");
    assert_eq!(claim["metadata"]["labels"]["foreign"], "kept");
}

#[tokio::test]
async fn a_faulty_template_is_named_and_changes_nothing() {
    let mut world = World::new();
    set_templates(&mut world, &json!({ "labels": { "team": "a" } }));
    for _ in 0..2 {
        world.reconcile().await;
    }

    for (key, value, fault) in [
        ("app.kubernetes.io/instance", "b", "managed by the operator"),
        ("xmppcluster.dev/bridge", "b", "managed by the operator"),
        ("a,b", "b", "invalid key"),
        ("Example.test/team", "b", "invalid key"),
        ("team", "a b", "invalid value"),
    ] {
        set_templates(&mut world, &json!({ "labels": { key: value } }));
        world.reconcile().await;

        let (_, _, message) = world.condition("Reconciled");
        let expected = format!("spec.secretTemplate.metadata.labels.{key}: {fault}");
        assert!(message.contains(&expected), "{message}");
        assert_all_have(&world, &json!(["a", null]));
    }
}

#[tokio::test]
async fn both_fields_of_a_service_account_are_set_and_removed() {
    let mut world = World::new();
    for name in [json!("calls"), Value::Null] {
        let template = json!({ "spec": { "serviceAccountName": name } });
        let jitsi = json!({ "release": "jitsi", "proxy": { "podTemplate": template } });
        world.resource.spec.jitsi = serde_json::from_value(jitsi).expect("as in a manifest");
        world.resource.spec.pod_template = serde_json::from_value(template).expect("a template");
        for _ in 0..2 {
            world.reconcile().await;
        }

        for (resource, object) in [("statefulsets", "xmpp"), ("daemonsets", "xmpp-jitsi-proxy")] {
            let found = world.server.get(resource, object);
            let pod = &found["spec"]["template"]["spec"];
            assert_eq!(pod["serviceAccountName"], name, "{resource}");
            assert_eq!(pod["serviceAccount"], name, "{resource}");
        }
    }
}

#[tokio::test]
async fn one_field_labels_every_object_from_its_first_write_and_can_be_removed() {
    let mut world = World::new();
    world.server.install_all_kinds();
    let mut spec = json!(world.resource.spec);
    spec["commonMetadata"] = json!({ "labels": { "team": "a" }, "annotations": { "note": "b" } });
    spec["backup"] = json!({ "schedule": "0 3 * * *", "passphraseRef": { "name": "users", "key": "juliet" }, "volume": { "size": "1Gi" } });
    spec["jitsi"] = json!({ "release": "jitsi" });
    spec["chat"] = json!({});
    spec["expose"] = json!({ "type": "nodePort" });
    spec["podTemplate"] = json!({ "metadata": { "labels": { "team": "own" } } });
    world.resource.spec = serde_json::from_value(spec).expect("as in a manifest");

    let before = world.server.all();
    let check = |world: &World, expected: Value| {
        let mut all = world.server.all();
        all.retain(|name, _| !before.contains_key(name) && !name.starts_with("xmppclusters"));
        for (name, object) in &all {
            for at in [
                "",
                "/spec/template",
                "/spec/volumeClaimTemplates/0",
                "/spec/jobTemplate",
                "/spec/jobTemplate/spec/template",
            ] {
                let Some(meta) = object.pointer(&format!("{at}/metadata")) else {
                    continue;
                };
                let is_member = (name.as_str(), at) == ("statefulsets xmpp", "/spec/template");
                let team = if is_member {
                    &json!("own")
                } else {
                    &expected[0]
                };
                assert_eq!(meta["labels"]["team"], *team, "{name}{at}");
                assert_eq!(meta["annotations"]["note"], expected[1], "{name}{at}");
            }
            assert!(
                !object["spec"]["selector"].to_string().contains("team"),
                "{name}"
            );
        }
        all
    };

    for _ in 0..3 {
        world.reconcile().await;
        check(&world, json!(["a", "b"]));
    }
    let all = check(&world, json!(["a", "b"]));
    for name in [
        "cronjobs xmpp-backup",
        "daemonsets xmpp-jitsi-proxy",
        "ingresses xmpp-websocket",
    ] {
        assert!(all.contains_key(name), "{name}: {:?}", all.keys());
    }

    let reconciled = world.condition("Reconciled");
    assert_eq!(reconciled.0, "True", "{reconciled:?}");

    world.resource.spec.common_metadata = None;
    for _ in 0..4 {
        world.reconcile().await;
    }
    check(&world, json!([null, null]));
}

#[tokio::test]
async fn a_running_pod_gets_common_entries_before_it_is_drained() {
    let (mut world, _member) = domains::started("127.88.95.1").await;
    let common = json!({ "labels": { "team": "a" }, "annotations": { "note": "b" } });
    world.resource.spec.common_metadata = serde_json::from_value(common).expect("a manifest");
    // The StatefulSet is created anew, for its template of claims.
    for _ in 0..3 {
        world.reconcile().await;
    }

    let mut set = world.server.get("statefulsets", "xmpp");
    set["status"] =
        json!({ "observedGeneration": set["metadata"]["generation"], "updateRevision": "r2" });
    world.server.put("statefulsets", "xmpp", set);
    world.reconcile().await;

    let meta = world.server.get("pods", "xmpp-0")["metadata"].take();
    assert_eq!(
        [&meta["labels"]["team"], &meta["annotations"]["note"]],
        ["a", "b"]
    );
}
