//! What a locked-down platform needs: egress to what the manifest names, and both IP families.

use super::*;
use crate::observe::Observed;

fn with(fields: &Value) -> Cluster {
    let mut cluster = cluster("small");
    let mut spec = json!(cluster.spec);
    for (name, value) in fields.as_object().expect("fields") {
        spec[name] = value.clone();
    }
    cluster.spec = serde_json::from_value(spec).expect("as in a manifest");
    cluster
}

fn secrets() -> Secrets {
    let data = |key: &str, value: &str| Some([(key.to_owned(), value.into())].into());
    let mut secrets = Secrets::default();
    secrets.given.insert(
        "pg".to_owned(),
        data("uri", "postgresql://a:b@pg-rw.db/chat"),
    );
    secrets.given.insert(
        "proxy".to_owned(),
        data("url", "http://a:b@squid.egress:3128"),
    );
    secrets.maps.insert(
        "proxy".to_owned(),
        data("https_proxy", "proxy.example.test:8080"),
    );
    secrets
}

/// The egress rules of a policy, after those for members and DNS.
fn egress(cluster: &Cluster, name: &str) -> Vec<Value> {
    let inputs = Inputs {
        outgoing: Destinations::of_members(cluster, &secrets()),
        outgoing_of_jobs: Destinations::of_jobs(cluster, &secrets()),
        ..Inputs::default()
    };
    let mut all = objects(cluster, &inputs).expect("valid");
    all.retain(|it| it["kind"] == "NetworkPolicy" && it["metadata"]["name"] == name);
    all[0]["spec"]["egress"].as_array().expect("rules").clone()
}

/// Each rule as its port or its namespace.
fn summary(rules: &[Value]) -> Value {
    let one = |rule: &Value| match &rule["to"][0]["namespaceSelector"]["matchLabels"] {
        Value::Null => rule["ports"][0]["port"].clone(),
        labels => labels["kubernetes.io/metadata.name"].clone(),
    };
    rules.iter().skip(2).map(one).collect()
}

#[test]
fn members_reach_what_the_manifest_names_and_nothing_else() {
    let bucket = json!({ "bucket": "files", "endpoint": "http://minio.files.svc", "credentialsRef": { "name": "s3" } });
    let directory = |it: Value| json!({ "domains": [{ "name": "example.test", "directory": it }] });
    let container = |name: &str, field: &str, value: Value| json!({ "podTemplate": { "spec": { "containers": [{ "name": name, field: [value] }] } } });
    let variable = |value: &str| json!({ "name": "HTTPS_PROXY", "value": value });
    let from_secret = json!({ "name": "https_proxy", "valueFrom": { "secretKeyRef": { "name": "proxy", "key": "url" } } });

    for (fields, expected) in [
        (json!({}), json!([])),
        (
            directory(
                json!({ "oidc": { "issuer": "https://keycloak.auth.svc", "audiences": ["a"] } }),
            ),
            json!([443, "auth"]),
        ),
        (
            directory(json!({ "ldap": { "urls": ["ldap://ldap.example.test"], "base": "dc=a" } })),
            json!([389]),
        ),
        (
            json!({ "chat": { "postgresql": { "secretName": "pg" }, "upload": { "s3": bucket } } }),
            json!([80, 5432, "db", "files"]),
        ),
        (
            container("xmpp-node", "env", variable("http://192.0.2.1:3128")),
            json!([3128]),
        ),
        (
            container("agent", "env", variable("http://192.0.2.1:3128")),
            json!([]),
        ),
        (
            container("xmpp-node", "env", from_secret),
            json!([3128, "egress"]),
        ),
        (
            container(
                "xmpp-node",
                "envFrom",
                json!({ "configMapRef": { "name": "proxy" } }),
            ),
            json!([8080]),
        ),
    ] {
        assert_eq!(
            summary(&egress(&with(&fields), "xmpp")),
            expected,
            "{fields}"
        );
    }
}

#[test]
fn jobs_keep_all_egress_unless_the_owner_limits_it() {
    let s3 = json!({ "bucket": "backups", "endpoint": "https://s3.files", "env": { "HTTPS_PROXY": "192.0.2.1:3128" } });
    let backup = json!({ "schedule": "@daily", "passphraseRef": { "name": "a" }, "s3": s3 });
    assert_eq!(
        egress(&with(&json!({ "backup": backup })), "xmpp.jobs"),
        [json!({})]
    );

    let rule = json!({ "to": [{ "ipBlock": { "cidr": "192.0.2.7/32" } }], "ports": [{ "port": 80, "endPort": 81 }] });
    let limited = with(&json!({ "backup": backup, "networkPolicy": { "jobEgress": [rule] } }));
    let rules = egress(&limited, "xmpp.jobs");
    assert_eq!(summary(&rules), json!([443, 3128, "files", 80]));
    assert_eq!(rules.last(), Some(&rule));
    assert_eq!(summary(&egress(&limited, "xmpp")), json!([]));
}

#[test]
fn a_load_balancer_of_both_families_gets_both_records() {
    let cluster = with(&json!({
        "expose": { "type": "loadBalancer" },
        "serviceTemplate": { "spec": { "ipFamilyPolicy": "PreferDualStack" } },
    }));
    let mut service = as_json(&external::services(&cluster, 1)).remove(0);
    assert_eq!(service["spec"]["ipFamilyPolicy"], "PreferDualStack");

    let points = json!([{ "ip": "192.0.2.7" }, { "ip": "192.0.2.8" }, { "ip": "2001:db8::7" }]);
    service["status"] = json!({ "loadBalancer": { "ingress": points } });
    let mut observed = Observed::default();
    let key = ("Service".to_owned(), "xmpp-0-outside".to_owned());
    observed.objects.insert(key, Object::from_json(service));

    assert_eq!(
        zone_lines(&cluster, &observed.outside(&cluster)),
        [
            "xmpp-0.example.test. 60 IN A 192.0.2.7",
            "xmpp-0.example.test. 60 IN AAAA 2001:db8::7",
            "_xmpp-component._tcp.example.test. 60 IN SRV 10 10 5223 xmpp-0.example.test.",
        ]
    );
}

#[test]
fn the_proxy_for_jitsi_comes_from_the_same_registry_as_the_members() {
    let pod = |proxy: Value| {
        let members = json!({ "spec": { "imagePullSecrets": [{ "name": "members" }] } });
        let mut cluster =
            with(&json!({ "podTemplate": members, "jitsi": { "release": "a", "proxy": proxy } }));
        cluster.settings.proxy_image = Some("mirror/haproxy".to_owned());

        let set = jitsi_proxy(&cluster).0.pop().and_then(|it| it.object);
        let pod = set.expect("a DaemonSet").raw_pod_template()["spec"].clone();
        json!([pod["containers"][0]["image"], pod["imagePullSecrets"]])
    };

    assert_eq!(
        pod(json!({})),
        json!(["mirror/haproxy", [{ "name": "members" }]])
    );
    let own = json!({ "spec": { "imagePullSecrets": [{ "name": "own" }] } });
    assert_eq!(
        pod(json!({ "image": "own/haproxy", "podTemplate": own })),
        json!(["own/haproxy", [{ "name": "own" }]])
    );
}
