//! Builds the objects for third-party controllers: an Ingress or a route of the Gateway API for
//! browsers, a certificate of cert-manager, and the records of ExternalDNS. Pure.
//!
//! Their CRDs may be missing, so `crate::reconcile` applies them one by one, and reports what is
//! refused.

use std::collections::BTreeMap;

use k8s_openapi::api::networking::v1::{
    HTTPIngressPath, HTTPIngressRuleValue, Ingress, IngressBackend, IngressRule,
    IngressServiceBackend, IngressSpec as KubeIngressSpec, IngressTLS, ServiceBackendPort,
};
use serde_json::{Value, json};

use super::parts::string_map;
use super::services::zone_lines;
use crate::api::Object;
use crate::crd::{HttpRouteSpec, IngressSpec, TemplateMetadata, WebSocketSpec};
use crate::model::ExternalAddress;
use crate::model::cluster::Cluster;

/// Paths that browsers ask for: the stream by WebSocket and by BOSH, and where it is (XEP-0156).
const PATHS: [&str; 4] = [
    "/xmpp-websocket",
    BOSH,
    "/.well-known/host-meta",
    "/.well-known/host-meta.json",
];
/// The path at which members hold requests for up to two minutes.
const BOSH: &str = "/http-bind";
/// Annotations by which ingress-nginx speaks TLS to members and does not end a quiet stream.
/// Members ping more often.
const OF_NGINX: [(&str, &str); 3] = [
    ("nginx.ingress.kubernetes.io/backend-protocol", "HTTPS"),
    ("nginx.ingress.kubernetes.io/proxy-read-timeout", "3600"),
    ("nginx.ingress.kubernetes.io/proxy-send-timeout", "3600"),
];
/// The path below which files are.
const UPLOAD: &str = "/upload";
/// The path below which the landing pages of invitations are. By default, their links use the URL
/// for files.
const INVITE: &str = "/invite";
/// The path below which the web client is.
const WEB_CLIENT: &str = "/chat";
/// Annotations by which ingress-nginx passes files on as they come. By default it refuses those
/// above 1 MiB; members check the size.
const OF_NGINX_FOR_FILES: [(&str, &str); 2] = [
    ("nginx.ingress.kubernetes.io/proxy-body-size", "0"),
    ("nginx.ingress.kubernetes.io/proxy-request-buffering", "off"),
];

/// An object for a third-party controller.
#[derive(Clone, Debug, PartialEq)]
pub struct Integration {
    /// The object's kind.
    pub kind: &'static str,
    /// The object's name.
    pub name: String,
    /// The field that asks for it, if one does.
    pub field: Option<&'static str>,
    /// The object, if it is known what should be in it.
    pub object: Option<Object>,
}

/// *Pure.* All objects for third-party controllers, also those that the spec does not ask for.
/// `trusted` tells whether there is a ConfigMap with the CA of the members' certificate.
pub fn integrations(
    cluster: &Cluster,
    trusted: bool,
    outside: &[ExternalAddress],
) -> Vec<Integration> {
    let names = &cluster.names;
    let web_socket = cluster.spec.web_socket();
    let ingress = web_socket.and_then(|asked| asked.ingress.as_ref());
    let route = web_socket.and_then(|asked| asked.http_route.as_ref());

    let one = |kind, name: &str, field: Option<&'static str>, object| Integration {
        kind,
        name: name.to_owned(),
        field,
        object,
    };

    let browsers = names.web_socket();
    let at = |asked: bool, field: &'static str| asked.then_some(field);
    let of_route = at(route.is_some(), "spec.clients.webSocket.httpRoute");
    let mut all = vec![
        one(
            "Ingress",
            &browsers,
            at(ingress.is_some(), "spec.clients.webSocket.ingress"),
            ingress.map(|asked| ingress_of(cluster, asked)),
        ),
        one(
            "HTTPRoute",
            &browsers,
            of_route,
            route.map(|asked| route_of(cluster, asked)),
        ),
        one(
            "BackendTLSPolicy",
            &browsers,
            of_route.filter(|_| has_tls(cluster)),
            route
                .filter(|_| has_tls(cluster))
                .map(|_| policy(cluster, trusted)),
        ),
        one(
            "Certificate",
            names.cluster(),
            at(cluster.spec.issuer().is_some(), "spec.tls.issuerRef"),
            certificate(cluster),
        ),
        one(
            "DNSEndpoint",
            names.cluster(),
            at(cluster.spec.publishes_dns(), "spec.expose.dnsEndpoint"),
            records(cluster, outside),
        ),
    ];

    let objects = all.iter_mut().filter_map(|it| it.object.as_mut());
    super::metadata::decorate(cluster, objects);
    all
}

/// The paths below which members serve files and pages.
fn prefixes(cluster: &Cluster) -> impl Iterator<Item = &'static str> {
    let has_files = cluster.spec.upload().is_some();
    let has_client = cluster.spec.has_web_client();
    let paths = [
        has_files.then_some(UPLOAD),
        (has_files || has_client).then_some(INVITE),
        has_client.then_some(WEB_CLIENT),
    ];
    paths.into_iter().flatten()
}

fn ingress_of(cluster: &Cluster, asked: &IngressSpec) -> Object {
    let mut annotations = string_map(&OF_NGINX);
    if !has_tls(cluster) {
        annotations.remove(OF_NGINX[0].0);
    }
    if cluster.spec.upload().is_some() {
        annotations.extend(string_map(&OF_NGINX_FOR_FILES));
    }
    annotations.extend(asked.annotations.clone());
    let mut metadata = cluster.owned_meta(&cluster.names.web_socket());
    metadata.annotations = Some(annotations);

    let host = asked.host.as_deref().unwrap_or(&cluster.spec.domain);
    let spec = KubeIngressSpec {
        ingress_class_name: asked.class_name.clone(),
        rules: Some(vec![IngressRule {
            host: Some(host.to_owned()),
            http: Some(HTTPIngressRuleValue {
                paths: ingress_paths(cluster),
            }),
        }]),
        tls: Some(vec![IngressTLS {
            hosts: Some(vec![host.to_owned()]),
            secret_name: asked.tls_secret_name.clone(),
        }]),
        default_backend: None,
    };
    Object::new(&Ingress {
        metadata,
        spec: Some(spec),
        status: None,
    })
}

fn ingress_paths(cluster: &Cluster) -> Vec<HTTPIngressPath> {
    let service = IngressServiceBackend {
        name: cluster.names.web_socket(),
        port: Some(ServiceBackendPort {
            number: Some(port(cluster).into()),
            name: None,
        }),
    };
    let entry = |path: &str, path_type: &str| HTTPIngressPath {
        path: Some(path.to_owned()),
        path_type: path_type.to_owned(),
        backend: IngressBackend {
            service: Some(service.clone()),
            resource: None,
        },
    };

    let mut paths = Vec::new();
    for path in PATHS {
        // ingress-nginx 1.12 refuses the whole Ingress if a path of another type has a dot.
        let path_type = if path.contains('.') {
            "ImplementationSpecific"
        } else {
            "Exact"
        };
        paths.push(entry(path, path_type));
    }

    let api = cluster.spec.exposed_api().map(|(part, _)| part.path());
    paths.extend(prefixes(cluster).chain(api).map(|it| entry(it, "Prefix")));
    paths
}

fn route_of(cluster: &Cluster, asked: &HttpRouteSpec) -> Object {
    let name = cluster.names.web_socket();
    let host = asked.host.as_deref().unwrap_or(&cluster.spec.domain);
    let exact = |path: &str| json!({ "path": { "type": "Exact", "value": path } });
    let brief: Vec<Value> = PATHS
        .into_iter()
        .filter(|it| *it != BOSH)
        .map(exact)
        .collect();
    let backends = json!([{ "name": name, "port": port(cluster) }]);
    let mut rules = vec![
        json!({ "matches": brief, "backendRefs": backends }),
        json!({
            "matches": [exact(BOSH)],
            "backendRefs": backends,
            // By default, Gateways with Envoy end a request after 15 seconds.
            "timeouts": { "request": "3m" },
        }),
    ];

    let below: Vec<Value> = prefixes(cluster)
        .map(|it| json!({ "path": { "type": "PathPrefix", "value": it } }))
        .collect();
    if !below.is_empty() {
        rules.push(json!({
            "matches": below,
            "backendRefs": backends,
            // A large file takes long on a slow link.
            "timeouts": { "request": "1h" },
        }));
    }

    if let Some((part, _)) = cluster.spec.exposed_api() {
        rules.push(json!({
            "matches": [{ "path": { "type": "PathPrefix", "value": part.path() } }],
            "backendRefs": backends,
            // `read_events` waits for up to a minute.
            "timeouts": { "request": "2m" },
        }));
    }

    let spec = json!({
        "parentRefs": asked.parent_refs,
        "hostnames": [host],
        "rules": rules,
    });
    let metadata = cluster.owned_meta(&name);
    Object::third_party("HTTPRoute", metadata, &spec)
}

/// By this policy a Gateway speaks TLS to members, and checks their certificate.
fn policy(cluster: &Cluster, trusted: bool) -> Object {
    let name = cluster.names.web_socket();
    let mut validation = json!({ "hostname": cluster.spec.domain });
    if trusted {
        let trust = cluster.names.trust();
        let authority = json!({ "group": "", "kind": "ConfigMap", "name": trust });
        validation["caCertificateRefs"] = json!([authority]);
    } else {
        validation["wellKnownCACertificates"] = "System".into();
    }

    let spec = json!({
        "targetRefs": [{ "group": "", "kind": "Service", "name": name }],
        "validation": validation,
    });
    let metadata = cluster.owned_meta(&name);
    Object::third_party("BackendTLSPolicy", metadata, &spec)
}

fn certificate(cluster: &Cluster) -> Option<Object> {
    let issuer = cluster.spec.issuer()?;
    let mut spec = json!({
        "secretName": cluster.names.issued(),
        "dnsNames": cluster.spec.certificate_names(),
        "privateKey": { "algorithm": "ECDSA", "size": 256, "rotationPolicy": "Always" },
        "issuerRef": {
            "name": issuer.name,
            "kind": issuer.kind.as_deref().unwrap_or("Issuer"),
            "group": issuer.group.as_deref().unwrap_or("cert-manager.io"),
        },
    });

    let template = super::metadata::of_secrets(cluster).unwrap_or_default();
    if template != TemplateMetadata::default() {
        spec["secretTemplate"] = json!(template);
    }

    let metadata = cluster.owned_meta(cluster.names.cluster());
    Some(Object::third_party("Certificate", metadata, &spec))
}

/// The lines for the zone, as ExternalDNS wants them. `None` as long as no member has an address.
fn records(cluster: &Cluster, outside: &[ExternalAddress]) -> Option<Object> {
    if !cluster.spec.publishes_dns() || outside.is_empty() {
        return None;
    }

    let mut records: BTreeMap<(String, String), Vec<String>> = BTreeMap::new();
    for line in zone_lines(cluster, outside) {
        // `<owner>. <ttl> IN <type> <data>`
        let mut words = line.splitn(5, ' ');
        let (Some(owner), Some(kind), Some(value)) = (words.next(), words.nth(2), words.next())
        else {
            continue;
        };
        let key = (owner.trim_end_matches('.').to_owned(), kind.to_owned());
        records.entry(key).or_default().push(value.to_owned());
    }

    let endpoints = records.into_iter().map(|((name, kind), targets)| {
        json!({ "dnsName": name, "recordType": kind, "recordTTL": 60, "targets": targets })
    });
    let endpoints: Vec<Value> = endpoints.collect();

    let spec = json!({ "endpoints": endpoints });
    let metadata = cluster.owned_meta(cluster.names.cluster());
    Some(Object::third_party("DNSEndpoint", metadata, &spec))
}

/// Whether proxies speak TLS to the members.
fn has_tls(cluster: &Cluster) -> bool {
    cluster.spec.web_socket().is_some_and(|it| !it.plain_http)
}

fn port(cluster: &Cluster) -> u16 {
    let asked = cluster.spec.web_socket();
    asked.map_or(0, WebSocketSpec::port)
}
