//! Objects as they were read and approved: `golden/*.yaml`. `UPDATE_GOLDEN=1` writes them anew, to
//! be read again.

mod access;
mod federation;
mod files;
mod jitsi;
mod platform;

use std::path::PathBuf;

use serde_json::{Value, json};

use super::*;
use crate::crd::ClientsSpec;
use crate::crd::XmppCluster;
use crate::keyring::{Ca, Cas, Secrets};
use crate::model::cluster::Settings;
use crate::report::dns::tests::outside;

/// The cluster of an example: `small` is the minimal one, `full` has every field.
pub(crate) fn cluster(which: &str) -> Cluster {
    let text = match which {
        "small" => include_str!("../../../deploy/examples/minimal.yaml"),
        "exposed" => include_str!("../../../deploy/examples/exposed.yaml"),
        "full" => include_str!("../../../deploy/examples/full.yaml"),
        "browsers" => include_str!("../../../deploy/examples/browsers.yaml"),
        "federation" => include_str!("../../../deploy/examples/federation.yaml"),
        "jitsi" => include_str!("../../../deploy/examples/jitsi/kubernetes/xmppcluster.yaml"),
        other => panic!("no example {other}"),
    };
    let mut resource: XmppCluster = serde_saphyr::from_str(text).expect("an example");
    resource.metadata.namespace = Some("calls".to_owned());
    resource.metadata.uid = Some("11111111-2222-3333-4444-555555555555".to_owned());
    resource.metadata.generation = Some(1);
    let settings = Settings {
        image: "xmpp-node:0.9.0".to_owned(),
        zone: "cluster.local".to_owned(),
        namespace: "xmpp-operator".to_owned(),
        assigns_users: false,
        proxy_image: None,
        reads_nodes: false,
        operator: "xmpp-operator/xmpp-operator".to_owned(),
    };
    Cluster::new(&resource, &settings)
}

/// The objects of a cluster as the API server gets them.
pub(crate) fn objects(cluster: &Cluster, inputs: &Inputs) -> anyhow::Result<Vec<Value>> {
    Ok(as_json(&super::objects(cluster, inputs)?))
}

pub(crate) fn as_json(objects: &[Object]) -> Vec<Value> {
    objects.iter().map(Object::to_json).collect()
}

fn serving() -> ClientsSpec {
    ClientsSpec {
        enabled: true,
        ..ClientsSpec::default()
    }
}

fn known() -> Cas {
    let known = |pem: &str| Ca::Known(pem.to_owned());
    Cas {
        bridges: known("the CA of bridges\n"),
        clients: known("the CA of clients\n"),
        trusted: known("the CA of the company\n"),
    }
}

fn built(which: &str) -> Vec<Value> {
    let cluster = cluster(which);
    let inputs = Inputs {
        replicas: cluster.spec.replicas,
        claims: None,
        trust: Some("a certificate\n".to_owned()),
        outgoing: Destinations::of_members(&cluster, &Secrets::default()),
        cas: match which {
            "full" => known(),
            _ => Cas::default(),
        },
        ..Inputs::default()
    };
    objects(&cluster, &inputs).expect("they can be written")
}

/// The objects for other controllers, for a cluster that asks for all of them.
fn fulfilled_by_others() -> Vec<Value> {
    let mut browsers = cluster("browsers");
    let mut behind_ingress = browsers.clone();
    let clients = behind_ingress.spec.clients.as_mut().expect("the example");
    let asked = json!({ "enabled": true, "ingress": { "className": "nginx", "tlsSecretName": "meet-tls" } });
    clients.web_socket = serde_json::from_value(asked).ok();
    let mut found = integrations(&behind_ingress, true, &[]);
    let clients = browsers.spec.clients.as_mut().expect("the example");
    let asked = clients.web_socket.as_mut().expect("the example");
    let route = json!({ "parentRefs": [{ "name": "public", "sectionName": "https" }] });
    asked.http_route = serde_json::from_value(route).ok();
    let exposed = json!({ "type": "loadBalancer", "dnsEndpoint": true });
    browsers.spec.expose = serde_json::from_value(exposed).ok();
    let issued = json!({ "issuerRef": { "name": "letsencrypt", "kind": "ClusterIssuer" } });
    browsers.spec.tls = serde_json::from_value(issued).ok();
    let members = [
        outside("xmpp-0", "192.0.2.7", &[5223, 5222, 5221]),
        outside("xmpp-1", "lb.example.net", &[5223, 5222, 5221]),
    ];
    found.extend(integrations(&browsers, true, &members));
    found
        .into_iter()
        .filter_map(|one| Some(one.object?.to_json()))
        .collect()
}

#[test]
fn what_nobody_asks_for_is_not_built_for_other_programs() {
    let found = integrations(
        &cluster("small"),
        true,
        &[outside("xmpp-0", "a.test", &[1])],
    );
    assert_eq!(found.len(), 5);
    assert!(
        found
            .iter()
            .all(|one| one.field.is_none() && one.object.is_none())
    );
}

#[test]
fn objects_are_as_they_were_approved() {
    for which in ["small", "exposed", "full", "browsers", "foreign", "proxy"] {
        let mut text = String::new();
        let objects = match which {
            "foreign" => fulfilled_by_others(),
            "proxy" => {
                let all = jitsi_proxy(&cluster("jitsi")).0.into_iter();
                all.filter_map(|one| Some(one.object?.to_json())).collect()
            }
            which => built(which),
        };
        for object in objects {
            text += "---\n";
            text += &serde_saphyr::to_string(&object).expect("plain data");
        }
        let path = PathBuf::from(env!("CARGO_MANIFEST_DIR"))
            .join(format!("src/build/golden/{which}.yaml"));
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(&path, &text).expect("the source is ours");
        }
        let approved = std::fs::read_to_string(&path).expect("approved once");
        assert_eq!(
            text, approved,
            "{which}: UPDATE_GOLDEN=1 writes it anew; then read the difference"
        );
    }
}

#[test]
fn a_cluster_without_pods_keeps_its_addresses() {
    let mut cluster = cluster("exposed");
    cluster.spec.hibernated = true;
    let objects = objects(&cluster, &Inputs::default()).expect("written");
    let outside = objects.iter().filter(|one| {
        let name = one["metadata"]["name"].as_str().unwrap_or_default();
        one["kind"] == "Service" && name.ends_with("-outside")
    });
    assert_eq!(outside.count(), 3);
    assert_eq!(
        objects.last().expect("the StatefulSet")["spec"]["replicas"],
        0
    );
}

#[test]
fn pods_meet_the_restricted_profile() {
    for which in ["small", "full", "browsers"] {
        let objects = built(which);
        let set = objects
            .iter()
            .find(|object| object["kind"] == "StatefulSet")
            .expect("one");
        let pod = &set["spec"]["template"]["spec"];
        assert_eq!(pod["securityContext"]["runAsNonRoot"], true);
        assert_eq!(
            pod["securityContext"]["seccompProfile"]["type"],
            "RuntimeDefault"
        );
        assert_eq!(pod["automountServiceAccountToken"], false);
        for container in pod["containers"].as_array().expect("containers") {
            let security = &container["securityContext"];
            assert_eq!(security["allowPrivilegeEscalation"], false);
            assert_eq!(security["readOnlyRootFilesystem"], true);
            assert_eq!(security["capabilities"]["drop"], json!(["ALL"]));
        }
        for volume in pod["volumes"].as_array().expect("volumes") {
            let kinds: Vec<&String> = volume.as_object().expect("an object").keys().collect();
            assert!(
                kinds
                    .iter()
                    .all(|kind| ["name", "configMap", "secret"].contains(&kind.as_str()))
            );
        }
    }
}

#[test]
fn a_platform_that_assigns_users_gets_no_fixed_ones() {
    let mut cluster = cluster("small");
    cluster.settings.assigns_users = true;
    let template = pods::template(&cluster, &Inputs::default(), "").expect("built");
    let context = template["spec"]["securityContext"].as_object();
    let mut fields: Vec<&String> = context.expect("a context").keys().collect();
    fields.sort();
    let open = ["fsGroupChangePolicy", "runAsNonRoot", "seccompProfile"];
    assert_eq!(fields, open);
}

#[test]
fn a_member_is_reached_as_its_owner_says() {
    let mut cluster = cluster("exposed");
    cluster.spec.expose = serde_json::from_value(json!({
        "type": "nodePort",
        "annotations": { "a": "all" },
        "members": [{}, { "host": "one.example.net", "annotations": { "b": "one" } }],
    }))
    .ok();
    let services = as_json(&external::services(&cluster, 3));
    let annotations = |at: usize| services[at]["metadata"]["annotations"].clone();
    assert_eq!(annotations(0), json!({ "a": "all" }));
    assert_eq!(annotations(1), json!({ "a": "all", "b": "one" }));
    assert_eq!(annotations(2), json!({ "a": "all" }));
    let mut observed = crate::observe::Observed::default();
    for mut service in services {
        let name = service["metadata"]["name"].as_str().expect("a name");
        let key = ("Service".to_owned(), name.to_owned());
        service["spec"]["ports"][0]["nodePort"] = 30123.into();
        observed.objects.insert(key, Object::from_json(service));
    }
    let outside = observed.outside(&cluster);
    let hosts: Vec<&str> = outside.iter().map(|member| member.host.as_str()).collect();
    assert_eq!(hosts, ["one.example.net"], "the others have no pods yet");
}

#[test]
fn defaults_never_put_a_request_above_its_limit() {
    for (asked, request, limit) in [
        (json!({ "requests": { "memory": "2Gi" } }), "2Gi", "2Gi"),
        (json!({ "requests": { "memory": "512Mi" } }), "512Mi", "1Gi"),
        (json!({ "limits": { "memory": "100Mi" } }), "100Mi", "100Mi"),
    ] {
        let mut cluster = cluster("small");
        cluster.spec.resources = serde_json::from_value(asked).expect("as in a manifest");
        let template = pods::template(&cluster, &Inputs::default(), "").expect("written");
        let found = &template["spec"]["containers"][0]["resources"];
        assert_eq!(found["requests"]["memory"], request);
        assert_eq!(found["limits"]["memory"], limit);
    }
}

#[test]
fn other_volumes_in_the_spec_do_not_touch_the_claim_template() {
    let cluster = cluster("full");
    let inputs = Inputs {
        replicas: 5,
        claims: Some(ClaimTemplate {
            size: "1Gi".to_owned(),
            class: None,
            metadata: crate::crd::TemplateMetadata::default(),
        }),
        cas: known(),
        ..Inputs::default()
    };
    let objects = objects(&cluster, &inputs).expect("written");
    let set = objects.last().expect("the StatefulSet is last");
    let claim = &set["spec"]["volumeClaimTemplates"][0]["spec"];
    assert_eq!(claim["resources"]["requests"]["storage"], "1Gi");
    assert!(claim["storageClassName"].is_null(), "the spec has another");
}

#[test]
fn zone_lines_are_what_a_zone_takes() {
    assert_eq!(
        zone_lines(&cluster("small"), &[]),
        [
            "_xmpp-component._tcp.example.test. 60 IN CNAME _xmpp-component._tcp.xmpp.calls.svc.cluster.local."
        ]
    );
    let outside = [
        outside("xmpp-0", "192.0.2.7", &[30123]),
        outside("xmpp-1", "lb.example.net", &[5223]),
    ];
    assert_eq!(
        zone_lines(&cluster("exposed"), &outside),
        [
            "xmpp-0.example.test. 60 IN A 192.0.2.7",
            "_xmpp-component._tcp.example.test. 60 IN SRV 10 10 30123 xmpp-0.example.test.",
            "_xmpp-component._tcp.example.test. 60 IN SRV 10 10 5223 lb.example.net.",
        ]
    );
}

#[test]
fn clients_have_their_own_lines_where_they_are_served() {
    let mut inside = cluster("small");
    inside.spec.clients = Some(serving());
    assert_eq!(
        zone_lines(&inside, &[])[1..],
        [
            "_xmpp-client._tcp.example.test. 60 IN CNAME _xmpp-client._tcp.xmpp.calls.svc.cluster.local.",
            "_xmpps-client._tcp.example.test. 60 IN CNAME _xmpps-client._tcp.xmpp.calls.svc.cluster.local.",
        ]
    );
    let mut exposed = cluster("exposed");
    exposed.spec.clients = Some(serving());
    assert_eq!(
        zone_lines(
            &exposed,
            &[outside("xmpp-0", "2001:db8::7", &[30123, 30124, 30125])]
        ),
        [
            "xmpp-0.example.test. 60 IN AAAA 2001:db8::7",
            "_xmpp-component._tcp.example.test. 60 IN SRV 10 10 30123 xmpp-0.example.test.",
            "_xmpp-client._tcp.example.test. 60 IN SRV 10 10 30124 xmpp-0.example.test.",
            "_xmpps-client._tcp.example.test. 60 IN SRV 10 10 30125 xmpp-0.example.test.",
        ]
    );
}
