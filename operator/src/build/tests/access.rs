//! The owner chooses who reaches which port, from inside and outside Kubernetes.

use super::*;
use crate::api::Object;
use crate::observe::Observed;
use crate::report::dns;

fn exposed(asked: Value) -> Cluster {
    let mut cluster = cluster("small");
    cluster.spec.clients = Some(serving());
    cluster.spec.expose = serde_json::from_value(asked).expect("as in a manifest");
    cluster
}

fn numbers(holder: &Value) -> Vec<&Value> {
    let ports = holder["ports"].as_array().expect("ports");
    ports.iter().map(|it| &it["port"]).collect()
}

/// The `from` lists of the rules for a port. `null` stands for all sources.
fn sources(policy: &Value, port: u16) -> Value {
    let rules = policy["spec"]["ingress"].as_array().expect("rules").iter();
    let rules = rules.filter(|it| numbers(it).contains(&&json!(port)));
    rules.map(|it| it["from"].clone()).collect()
}

fn policies(example: &str, asked: Value) -> Vec<Value> {
    let mut cluster = cluster(example);
    cluster.spec.network_policy = serde_json::from_value(asked).expect("as in a manifest");

    let mut all = objects(&cluster, &Inputs::default()).expect("valid");
    all.extend(
        jitsi_proxy(&cluster)
            .0
            .into_iter()
            .filter_map(|it| Some(it.object?.to_json())),
    );
    all.retain(|it| it["kind"] == "NetworkPolicy");
    all
}

#[test]
fn bridges_and_clients_can_have_separate_load_balancers() {
    let cluster = exposed(json!({
        "type": "loadBalancer",
        "loadBalancerClass": "example.test/internal",
        "loadBalancerSourceRanges": ["192.0.2.0/24"],
        "clientService": { "type": "loadBalancer" },
    }));

    let summary = |service: &Value| {
        let spec = &service["spec"];
        let pod = &spec["selector"]["statefulset.kubernetes.io/pod-name"];
        json!([
            pod,
            numbers(spec),
            spec["loadBalancerClass"],
            spec["loadBalancerSourceRanges"]
        ])
    };
    let found: Value = as_json(&external::services(&cluster, 1))
        .iter()
        .map(summary)
        .collect();
    let expected = json!([
        ["xmpp-0", [5223], "example.test/internal", ["192.0.2.0/24"]],
        [null, [5222, 5221], null, null],
    ]);
    assert_eq!(found, expected);
}

#[test]
fn the_records_of_a_single_service_are_published_and_checked() {
    let mut cluster =
        exposed(json!({ "type": "none", "clientService": { "type": "loadBalancer" } }));
    let mut service = as_json(&external::services(&cluster, 3)).remove(0);
    service["status"] = json!({ "loadBalancer": { "ingress": [{ "hostname": "lb.test" }] } });
    let mut observed = Observed::default();
    let key = ("Service".to_owned(), "xmpp-clients".to_owned());
    observed.objects.insert(key, Object::from_json(service));

    let addresses = observed.outside(&cluster);
    assert_eq!(
        zone_lines(&cluster, &addresses),
        [
            "_xmpp-client._tcp.example.test. 60 IN SRV 10 10 5222 lb.test.",
            "_xmpps-client._tcp.example.test. 60 IN SRV 10 10 5221 lb.test.",
        ]
    );
    assert_eq!(dns::owner(&cluster), "_xmpp-client._tcp.example.test");
    let target = dns::Target {
        host: "lb.test".to_owned(),
        port: 5222,
        addresses: Vec::new(),
    };
    let finding = dns::compare(&cluster, &addresses, &Ok(vec![target]));
    assert_eq!(finding.holds, Some(true));

    cluster.spec.clients = None;
    assert!(as_json(&external::services(&cluster, 3)).is_empty());
    let problem = cluster.exposure_problem().expect("no port is left");
    assert!(
        problem.starts_with("spec.expose.clientService: "),
        "{problem}"
    );
}

#[test]
fn each_list_of_peers_narrows_its_ports_and_an_empty_one_closes_them() {
    let peers = json!([{ "namespaceSelector": { "matchLabels": { "team": "a" } } }]);
    for (field, ports) in [
        ("bridgePeers", &[5223][..]),
        ("clientPeers", &[5222, 5221, 5443]),
        ("serverPeers", &[5269, 5270]),
        ("metricsPeers", &[9090]),
    ] {
        for (listed, narrowed) in [(&peers, json!([peers])), (&json!([]), json!([]))] {
            let policy = policies("federation", json!({ field: listed })).remove(0);
            for port in [5221, 5222, 5223, 5269, 5270, 5443, 9090] {
                let open = json!([null]);
                let expected = if ports.contains(&port) {
                    &narrowed
                } else {
                    &open
                };
                assert_eq!(sources(&policy, port), *expected, "{field} {port}");
            }
        }
    }
}

#[test]
fn the_proxy_for_jitsi_keeps_working_and_admits_no_other_namespace() {
    let found = policies("jitsi", json!({ "clientPeers": [], "metricsPeers": [] }));
    let proxies = json!([[{ "podSelector": found[1]["spec"]["podSelector"] }]]);
    for port in [5222, 5280, 9090] {
        assert_eq!(sources(&found[0], port), proxies, "{port}");
    }
    assert_eq!(sources(&found[1], 5222), json!([[{ "podSelector": {} }]]));

    assert!(policies("jitsi", json!({ "enabled": false })).is_empty());
}
