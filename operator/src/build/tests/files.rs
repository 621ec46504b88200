//! The members' configuration files.

use super::*;

#[test]
fn every_configuration_is_one_that_a_node_takes() {
    for which in ["small", "full", "browsers"] {
        let cluster = cluster(which);
        let map = config::config_map(&cluster, &Cas::default(), None)
            .expect("written")
            .0
            .to_json();
        let files = map["data"].as_object().expect("files");
        assert_eq!(files.len(), 7);
        for (file, text) in files {
            let text = text.as_str().expect("text");
            let config: xmpp_node_api::config::Config =
                toml::from_str(text).expect("its own format");
            assert_eq!(config.faults(), [], "{file}");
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
fn members_of_an_older_release_get_no_keys_that_they_do_not_know() {
    let text = |image: &str, running: &str| {
        let mut cluster = cluster("browsers");
        cluster.spec.image = Some(image.to_owned());
        let run = Release::of_version(running).map(|release| (image.to_owned(), release));
        let inputs = Inputs {
            releases: run.into_iter().collect(),
            ..Inputs::default()
        };
        let objects = objects(&cluster, &inputs).expect("written");
        let release = inputs.release(image);
        assert_eq!(
            unknown_field(&cluster, release).is_some(),
            release < Some(Release::BROWSERS) && release.is_some()
        );
        objects[0]["data"]["xmpp-0.toml"]
            .as_str()
            .expect("text")
            .to_owned()
    };
    for (image, running, knows) in [
        ("xmpp-node:0.2.0", "", true),
        ("xmpp-node:0.1.0", "", false),
        ("xmpp-node:mine", "0.1.0 (751e93e)", false),
        ("xmpp-node:mine", "0.2.0", true),
        ("xmpp-node:mine", "", true),
    ] {
        let text = text(image, running);
        for key in ["websocket_listen", "anonymous", "[[relay]]"] {
            assert_eq!(text.contains(key), knows, "{image} {running}: {key}");
        }
    }
}

#[test]
fn proxies_are_trusted_and_plain_http_is_spoken_only_where_asked_for_and_known() {
    let route = json!({ "parentRefs": [{ "name": "public" }] });
    for (tag, asked, trusts, plain) in [
        ("0.3.0", json!({}), false, false),
        ("0.3.0", json!({ "ingress": {} }), true, false),
        ("mine", json!({ "httpRoute": route }), true, false),
        (
            "0.3.0",
            json!({ "httpRoute": route, "plainHttp": true }),
            true,
            true,
        ),
        (
            "0.2.0",
            json!({ "httpRoute": route, "plainHttp": true }),
            false,
            false,
        ),
    ] {
        let (mut cluster, mut asked) = (cluster("browsers"), asked);
        asked["enabled"] = true.into();
        cluster.spec.image = Some(format!("xmpp-node:{tag}"));
        let clients = cluster.spec.clients.as_mut().expect("served");
        clients.web_socket = serde_json::from_value(asked.clone()).expect("of the CRD");
        let built = objects(&cluster, &Inputs::default()).expect("written");
        let text = built[0]["data"]["xmpp-0.toml"].as_str().expect("text");
        let config: xmpp_node_api::config::Config = toml::from_str(text).expect("its own format");
        assert_eq!(config.faults(), []);
        let clients = config.clients.expect("served");
        let pod = "10.244.3.7".parse().expect("an address");
        let found = (
            clients.trusted_proxies.iter().any(|it| it.contains(pod)),
            clients.http_listen.is_some(),
            clients.websocket_listen.is_none(),
            json!(built).to_string().contains("\"kubernetes.io/ws\""),
        );
        assert_eq!(found, (trusts, plain, plain, plain), "{tag} {asked}");
    }
}

#[test]
fn a_detach_timeout_that_nobody_has_set_is_left_out_only_where_that_matters() {
    let (clients, set) = (
        json!({ "enabled": true }),
        json!({ "detachTimeoutSeconds": 30 }),
    );
    let own = json!({ "enabled": true, "detachTimeoutSeconds": 30 });
    for (tag, clients, limits, written) in [
        ("0.3.0", &clients, &Value::Null, false),
        ("mine", &clients, &Value::Null, false),
        ("0.3.0", &clients, &set, true),
        ("0.3.0", &own, &Value::Null, true),
        ("0.3.0", &Value::Null, &Value::Null, true),
        ("0.2.0", &clients, &Value::Null, true),
    ] {
        let mut cluster = cluster("small");
        cluster.spec.image = Some(format!("xmpp-node:{tag}"));
        cluster.spec.clients = serde_json::from_value(clients.clone()).expect("of the CRD");
        cluster.spec.limits = serde_json::from_value(limits.clone()).expect("of the CRD");
        let (map, _) = config::config_map(&cluster, &Cas::default(), None).expect("written");
        let text = map.text("xmpp-0.toml").expect("text");
        let file: toml::Table = toml::from_str(text).expect("its own format");
        let found = file["timing"].get("detach_timeout").is_some();
        assert_eq!(found, written, "{tag}, {clients}, {limits}");
        let has_idle_timeout = file["timing"].get("idle_timeout").is_some();
        assert_eq!(has_idle_timeout, tag != "mine", "{tag}");
    }
}
