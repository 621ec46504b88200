//! What `spec.federation` adds to the objects.

use super::*;

fn of_kind(cluster: &Cluster, kind: &str) -> Vec<Value> {
    let inputs = Inputs {
        replicas: 3,
        ..Inputs::default()
    };
    let all = objects(cluster, &inputs).expect("valid").into_iter();
    all.filter(|it| it["kind"] == kind).collect()
}

#[test]
fn federation_adds_ports_and_rules_but_changes_no_pod() {
    let mut with = cluster("federation");
    let further = json!({ "allowedNetworks": ["10.1.2.3/16"], "addresses": [{ "domain": "b.test", "host": "b", "port": 15269 }] });
    with.spec.federation = serde_json::from_value(further).expect("a spec");
    let mut without = with.clone();
    without.spec.federation = None;
    for kind in ["StatefulSet", "ConfigMap"] {
        assert_eq!(of_kind(&with, kind), of_kind(&without, kind));
    }
    let port =
        json!({ "name": "xmpp-server", "port": 5269, "protocol": "TCP", "targetPort": 5269 });
    let services = of_kind(&with, "Service").into_iter();
    let serving = services.filter(|it| {
        it["spec"]["ports"]
            .as_array()
            .is_some_and(|it| it.contains(&port))
    });
    let serving: Vec<_> = serving.map(|it| it["metadata"]["name"].clone()).collect();
    assert_eq!(
        serving,
        ["xmpp", "xmpp-0-outside", "xmpp-1-outside", "xmpp-2-outside"]
    );

    let rules = |cluster, direction: &str| {
        let all = of_kind(cluster, "NetworkPolicy")[0]["spec"][direction].clone();
        all.as_array().cloned().expect("rules")
    };
    let tcp = |port: u16| json!({ "protocol": "TCP", "port": port });
    assert!(
        rules(&with, "ingress")[0]["ports"]
            .as_array()
            .is_some_and(|it| it.ends_with(&[tcp(5269), tcp(5270)]))
    );
    let added = rules(&with, "egress").split_off(rules(&without, "egress").len());
    assert_eq!(
        added[0],
        json!({ "ports": [tcp(5269), tcp(5270), tcp(15269)] })
    );
    let blocks = &added[1]["to"];
    assert!(
        blocks[0]["ipBlock"]["except"]
            .as_array()
            .is_some_and(|it| it.contains(&json!("169.254.0.0/16")))
    );
    assert_eq!(blocks[2], json!({ "ipBlock": { "cidr": "10.1.0.0/16" } }));
}

#[test]
fn the_section_of_the_node_file_is_checked() {
    for (section, expected) in [
        (json!({ "streams": 10 }), ""),
        (json!({ "streams": 0 }), "spec.config.federation.streams"),
        (json!({ "listen": "off" }), "spec.config.federation.listen"),
    ] {
        let mut cluster = cluster("federation");
        cluster.spec.config = json!({ "federation": section }).as_object().cloned();
        let error = objects(&cluster, &Inputs::default())
            .err()
            .map(|it| it.to_string());
        assert_eq!(error.unwrap_or_default().split(':').next(), Some(expected));
    }
}

#[test]
fn each_federated_name_gets_srv_records_and_a_place_in_the_certificate() {
    let mut cluster = cluster("federation");
    let mut member = outside("xmpp-0", "lb.example.net", &[]);
    member.ports.push(("xmpp-server".to_owned(), 30269));
    member.ports.push(("xmpps-server".to_owned(), 30270));
    assert_eq!(
        zone_lines(&cluster, &[member]),
        [
            "_xmpp-server._tcp.conference.example.test. 60 IN SRV 10 10 30269 lb.example.net.",
            "_xmpps-server._tcp.conference.example.test. 60 IN SRV 20 10 30270 lb.example.net.",
            "_xmpp-server._tcp.example.test. 60 IN SRV 10 10 30269 lb.example.net.",
            "_xmpps-server._tcp.example.test. 60 IN SRV 20 10 30270 lb.example.net.",
        ]
    );
    let certified = |cluster: &Cluster| {
        let found = integrations(cluster, false, &[])
            .into_iter()
            .find(|it| it.kind == "Certificate");
        found
            .and_then(|it| Some(it.object?.to_json()))
            .expect("it has an issuer")["spec"]["dnsNames"]
            .clone()
    };
    assert_eq!(
        certified(&cluster),
        json!(["example.test", "conference.example.test"])
    );

    let further = json!({
        "domains": [{ "name": "a.test" }, { "name": "own.test" }, { "name": "off.test", "mode": "Disabled" }],
        "roomServices": ["rooms.own.test"],
        "bridges": ["cb1"],
    });
    cluster.spec.federation = serde_json::from_value(further).expect("a spec");
    let own = json!([{ "name": "own.test", "tls": { "secretRef": { "name": "own" } } }]);
    cluster.spec.domains = serde_json::from_value(own).expect("domains");
    assert_eq!(
        certified(&cluster),
        json!(["example.test", "a.test", "cb1.example.test"])
    );
}
