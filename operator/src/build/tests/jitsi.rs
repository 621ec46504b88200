//! What members and their proxy need for Jitsi. A story in `tests/k8s` runs the proxy's
//! configuration in HAProxy.

use xmpp_node_api::config::Config;

use super::*;

fn with(fields: &Value) -> Cluster {
    let mut cluster = cluster("jitsi");
    let mut spec = json!(cluster.spec);
    for (key, value) in fields.as_object().expect("fields") {
        spec[key] = value.clone();
    }
    cluster.spec = serde_json::from_value(spec).expect("a spec");
    cluster
}

fn of_kind(cluster: &Cluster, kind: &str) -> Vec<Value> {
    let mut built = objects(
        cluster,
        &Inputs {
            replicas: 3,
            outgoing: Destinations::of_members(cluster, &Secrets::default()),
            ..Inputs::default()
        },
    )
    .expect("written");
    built.retain(|one| one["kind"] == kind);
    built
}

#[test]
fn the_proxy_finds_the_members_one_port_for_plain_http() {
    for (browsers, port) in [
        (Value::Null, 5280),
        (
            json!({ "enabled": true, "plainHttp": true, "port": 8080 }),
            8080,
        ),
        (json!({ "enabled": true, "port": 5280 }), 5281),
    ] {
        let cluster = with(&json!({ "clients": { "enabled": true, "webSocket": browsers } }));
        let map = of_kind(&cluster, "ConfigMap").remove(0);
        let config: Config = toml::from_str(map["data"]["xmpp-0.toml"].as_str().expect("text"))
            .expect("its own format");
        assert_eq!(config.validation_errors(), []);
        let clients = config.clients.expect("served");
        assert_eq!(clients.http_listen.map(|it| it.port()), Some(port));
        assert!(
            !clients.anonymous
                && clients.anonymous_users == 10_000
                && !clients.trusted_proxies.is_empty()
        );
        let files = jitsi_proxy(&cluster).0.remove(1).object.expect("asked for");
        assert!(
            files
                .to_json()
                .to_string()
                .contains(&format!("cluster.local:{port} tcp-ut 4s track"))
        );
    }
}

#[test]
fn only_the_proxy_reaches_that_port_and_members_reach_the_ports_of_key_servers() {
    let tokens = |key: &str, url: &str| json!({ "name": "a.test", "tokens": { key: url } });
    let cluster = with(&json!({
        "expose": { "type": "nodePort" },
        "domains": [tokens("jwksUrl", "https://[2001:db8::1]/a:1"), tokens("keyServer", "http://keys.test:8080")],
    }));
    assert!(
        !json!(of_kind(&cluster, "Service"))
            .to_string()
            .contains("5280")
    );
    let policy = &of_kind(&cluster, "NetworkPolicy")[0]["spec"];
    let rule = &policy["ingress"][4];
    assert_eq!(rule["ports"][0]["port"], 5280);
    assert_eq!(
        rule["from"][0]["podSelector"]["matchLabels"],
        json!(cluster.names.proxy_selector())
    );
    assert_eq!(
        [2, 3].map(|at| policy["egress"][at]["ports"][0]["port"].clone()),
        [443, 8080]
    );
}

#[test]
fn domains_services_and_settings_of_jitsi_replace_no_pod() {
    let changed = with(&json!({
        "domains": [{ "name": "a.test", "tokens": { "jwksUrl": "https://keys.test" } }],
        "roomServices": [{ "domain": "rooms.a.test" }],
        "jitsi": { "release": "other", "login": "Passwords", "proxy": { "image": "mine" } },
    }));
    let set = |cluster: &Cluster| {
        let built = crate::plan::update::build(cluster, None, |it| {
            crate::build::objects(it, &Inputs::default())
        });
        built.expect("written").0.pop()
    };
    assert_eq!(set(&changed), set(&with(&json!({}))));
}

#[test]
fn a_faulty_addition_leaves_the_proxy_as_it_is_and_a_sleeping_cluster_has_none() {
    let proxy = json!({ "podTemplate": { "spec": { "nodeSelektor": {} } } });
    let (built, problem) = jitsi_proxy(&with(
        &json!({ "jitsi": { "release": "a", "proxy": proxy } }),
    ));
    assert!(
        problem
            .expect("a typo")
            .starts_with("spec.jitsi.proxy.podTemplate.spec.nodeSelektor: ")
    );
    assert!(built[4].field.is_some() && built[4].object.is_none());
    let (built, _) = jitsi_proxy(&with(&json!({ "hibernated": true })));
    let asked: Vec<bool> = built.iter().map(|it| it.field.is_some()).collect();
    assert_eq!(asked, [true, true, true, true, false]);
    let (built, _) = jitsi_proxy(&cluster("small"));
    assert!(
        built
            .iter()
            .all(|it| it.field.is_none() && it.object.is_none())
    );
}

#[test]
fn members_may_connect_to_the_ports_of_a_directory() {
    let ldap = json!({ "urls": ["ldap://a.test", "ldaps://b.test/", "ldaps://c.test:3269"], "base": "o=x" });
    let cluster =
        with(&json!({ "domains": [{ "name": "a.test", "directory": { "ldap": ldap } }] }));
    let policy = &of_kind(&cluster, "NetworkPolicy")[0]["spec"];
    assert_eq!(
        [2, 3, 4].map(|at| policy["egress"][at]["ports"][0]["port"].clone()),
        [389, 636, 3269]
    );
}

#[test]
fn clients_take_the_token_settings_of_domains() {
    let clients = |token: Value| {
        let clients = json!({ "enabled": true, "webSocket": { "enabled": true }, "anonymous": { "enabled": true }, "token": token });
        let cluster = with(&json!({ "jitsi": null, "clients": clients }));
        let map = of_kind(&cluster, "ConfigMap").remove(0);
        let text = map["data"]["xmpp-0.toml"].as_str().expect("text");
        let table: toml::Table = toml::from_str(text).expect("TOML");
        json!(table)["clients"].clone()
    };
    let older = clients(json!({ "secretName": "keys", "jwks": "set", "issuer": "app" }));
    assert_eq!(older["token"]["issuer"], "app");
    assert_eq!(
        older,
        clients(json!({ "jwksRef": { "name": "keys", "key": "set" }, "issuer": "app" }))
    );
    let by_url = json!({ "jwksUrl": "https://keys.test", "issuers": ["a", "b"] });
    assert_eq!(
        clients(by_url)["token"],
        json!({ "jwks_url": "https://keys.test", "issuers": ["a", "b"] })
    );
}
