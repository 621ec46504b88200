//! The members' configuration files.

use super::*;

#[test]
fn every_configuration_is_one_that_a_node_takes() {
    for which in ["small", "full", "browsers"] {
        let cluster = cluster(which);
        let map = config::config_map(&cluster, &Cas::default())
            .expect("written")
            .0
            .to_json();
        let files = map["data"].as_object().expect("files");
        assert_eq!(files.len(), 7);
        for (file, text) in files {
            let text = text.as_str().expect("text");
            let config: xmpp_node_api::config::Config =
                toml::from_str(text).expect("its own format");
            assert_eq!(config.validation_errors(), [], "{file}");
            assert_eq!(format!("{}.toml", config.node.name), *file);
        }
    }
}

#[test]
fn members_add_the_trusted_ca_to_the_public_ones_and_restart_when_it_changes() {
    let mut cluster = cluster("small");
    let named = serde_json::json!({ "configMapRef": { "name": "company" } });
    cluster.spec.trusted_ca = serde_json::from_value(named).expect("a CA");
    let made = |trusted: Ca, kind: &str| {
        let inputs = Inputs {
            replicas: 3,
            cas: Cas {
                trusted,
                ..Cas::default()
            },
            ..Inputs::default()
        };
        let all = objects(&cluster, &inputs).expect("written");
        all.into_iter().find(|it| it["kind"] == kind)
    };
    let known = |pem: &str, kind| made(Ca::Known(pem.to_owned()), kind).expect(kind);

    let set = known("one", "StatefulSet");
    let variables = set["spec"]["template"]["spec"]["containers"][0]["env"].to_string();
    for value in ["/etc/xmpp/config/trusted-ca.crt", "/etc/ssl/certs"] {
        assert!(variables.contains(value), "{variables}");
    }
    assert_eq!(known("one", "ConfigMap")["data"]["trusted-ca.crt"], "one");
    assert_ne!(set, known("two", "StatefulSet"));
    assert_eq!(made(Ca::Unknown, "StatefulSet"), None);
}

#[test]
fn another_ca_restarts_no_pod_and_without_one_members_stay_as_they_are() {
    let cluster = cluster("full");
    let made = |bridges: Ca| {
        let inputs = Inputs {
            replicas: 5,
            cas: Cas { bridges, ..known() },
            ..Inputs::default()
        };
        objects(&cluster, &inputs).expect("written")
    };
    let of = |objects: &[Value], kind: &str| -> Option<Value> {
        let mut found = objects.iter().filter(|one| one["kind"] == kind);
        found
            .find(|one| one["data"]["xmpp-0.toml"].is_string() || kind == "StatefulSet")
            .cloned()
    };
    let (one, other) = (
        made(Ca::Known("one".to_owned())),
        made(Ca::Known("two".to_owned())),
    );
    assert_ne!(of(&one, "ConfigMap"), of(&other, "ConfigMap"));
    assert_eq!(of(&one, "StatefulSet"), of(&other, "StatefulSet"));
    let without = made(Ca::Unknown);
    assert!(of(&without, "ConfigMap").is_none() && of(&without, "StatefulSet").is_none());
    assert!(of(&without, "NetworkPolicy").is_none() && without.len() == one.len() - 2);
}

#[test]
fn proxies_are_trusted_and_plain_http_is_spoken_only_where_asked_for() {
    let route = json!({ "parentRefs": [{ "name": "public" }] });
    for (asked, trusts, plain) in [
        (json!({}), false, false),
        (json!({ "ingress": {} }), true, false),
        (json!({ "httpRoute": route }), true, false),
        (json!({ "httpRoute": route, "plainHttp": true }), true, true),
    ] {
        let (mut cluster, mut asked) = (cluster("browsers"), asked);
        asked["enabled"] = true.into();
        let clients = cluster.spec.clients.as_mut().expect("served");
        clients.web_socket = serde_json::from_value(asked.clone()).expect("of the CRD");
        let built = objects(&cluster, &Inputs::default()).expect("written");
        let text = built[0]["data"]["xmpp-0.toml"].as_str().expect("text");
        let config: xmpp_node_api::config::Config = toml::from_str(text).expect("its own format");
        assert_eq!(config.validation_errors(), []);
        let clients = config.clients.expect("served");
        let pod = "10.244.3.7".parse().expect("an address");
        let found = (
            clients.trusted_proxies.iter().any(|it| it.contains(pod)),
            clients.http_listen.is_some(),
            clients.websocket_listen.is_none(),
            json!(built).to_string().contains("\"kubernetes.io/ws\""),
        );
        assert_eq!(found, (trusts, plain, plain, plain), "{asked}");
    }
}

#[test]
fn a_detach_timeout_that_nobody_has_set_is_left_out_only_where_that_matters() {
    let (clients, set) = (
        json!({ "enabled": true }),
        json!({ "detachTimeoutSeconds": 30 }),
    );
    let own = json!({ "enabled": true, "detachTimeoutSeconds": 30 });
    for (clients, limits, written) in [
        (&clients, &Value::Null, false),
        (&clients, &set, true),
        (&own, &Value::Null, true),
        (&Value::Null, &Value::Null, true),
    ] {
        let mut cluster = cluster("small");
        cluster.spec.clients = serde_json::from_value(clients.clone()).expect("of the CRD");
        cluster.spec.limits = serde_json::from_value(limits.clone()).expect("of the CRD");
        let (map, _) = config::config_map(&cluster, &Cas::default()).expect("written");
        let text = map.text("xmpp-0.toml").expect("text");
        let file: toml::Table = toml::from_str(text).expect("its own format");
        let found = file["timing"].get("detach_timeout").is_some();
        assert_eq!(found, written, "{clients}, {limits}");
        let has_idle_timeout = file["timing"].get("idle_timeout").is_some();
        assert_eq!(has_idle_timeout, clients.is_null(), "{clients}");
    }
}
