//! Builds the objects for third-party controllers: an Ingress or a route of the Gateway API for
//! browsers, a certificate of cert-manager, and the records of ExternalDNS. Pure.
//!
//! Their CRDs may be missing, so `crate::reconcile` applies them one by one, and reports what is
//! refused.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::services::zone_lines;
use crate::crd::{HttpRouteSpec, IngressSpec, TemplateMetadata, WebSocketSpec};
use crate::model::ExternalAddress;
use crate::model::cluster::Cluster;

/// Paths that browsers ask for: the stream by WebSocket and by BOSH, and where it is (XEP-0156).
const PATHS: [&str; 4] = [
    "/xmpp-websocket",
    "/http-bind",
    "/.well-known/host-meta",
    "/.well-known/host-meta.json",
];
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
    pub object: Option<Value>,
}

/// *Pure.* All objects for third-party controllers, also those that the spec does not ask for.
/// `trusted` tells whether there is a ConfigMap with the CA of the members' certificate.
#[must_use]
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
    vec![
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
    ]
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

fn ingress_of(cluster: &Cluster, asked: &IngressSpec) -> Value {
    let name = cluster.names.web_socket();
    let host = asked.host.as_deref().unwrap_or(&cluster.spec.domain);
    let mut annotations: BTreeMap<&str, &str> = OF_NGINX.into();
    if !has_tls(cluster) {
        annotations.remove(OF_NGINX[0].0);
    }
    let has_files = cluster.spec.upload().is_some();
    annotations.extend(OF_NGINX_FOR_FILES.into_iter().filter(|_| has_files));
    let given = asked.annotations.iter();
    annotations.extend(given.map(|(key, value)| (key.as_str(), value.as_str())));
    let mut meta = cluster.owned_meta(&name);
    meta["annotations"] = json!(annotations);
    // ingress-nginx 1.12 refuses the whole Ingress if a path of another type has a dot.
    let paths = PATHS.map(|path| {
        (
            path,
            if path.contains('.') {
                "ImplementationSpecific"
            } else {
                "Exact"
            },
        )
    });
    let paths = paths
        .into_iter()
        .chain(prefixes(cluster).map(|it| (it, "Prefix")));
    let api = cluster.spec.exposed_api();
    let paths = paths.chain(api.map(|(part, _)| (part.path(), "Prefix")));
    let backend = json!({ "service": { "name": name, "port": { "number": port(cluster) } } });
    let paths: Vec<Value> = paths
        .map(|(path, kind)| json!({ "path": path, "pathType": kind, "backend": backend }))
        .collect();
    let mut ingress = json!({
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": meta,
        "spec": {
            "rules": [{ "host": host, "http": { "paths": paths } }],
            "tls": [{ "hosts": [host] }],
        },
    });
    if let Some(class) = &asked.class_name {
        ingress["spec"]["ingressClassName"] = class.as_str().into();
    }
    if let Some(secret) = &asked.tls_secret_name {
        ingress["spec"]["tls"][0]["secretName"] = secret.as_str().into();
    }
    ingress
}

fn route_of(cluster: &Cluster, asked: &HttpRouteSpec) -> Value {
    let name = cluster.names.web_socket();
    let host = asked.host.as_deref().unwrap_or(&cluster.spec.domain);
    let matches = PATHS.map(|path| json!({ "path": { "type": "Exact", "value": path } }));
    let backends = json!([{ "name": name, "port": port(cluster) }]);
    let mut rules = vec![json!({ "matches": matches, "backendRefs": backends })];
    let below: Vec<Value> = prefixes(cluster)
        .map(|it| json!({ "path": { "type": "PathPrefix", "value": it } }))
        .collect();
    if !below.is_empty() {
        rules.push(json!({
            "matches": below,
            "backendRefs": backends,
            // By default, Gateways with Envoy end a request after 15 seconds.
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
    json!({
        "apiVersion": "gateway.networking.k8s.io/v1",
        "kind": "HTTPRoute",
        "metadata": cluster.owned_meta(&name),
        "spec": {
            "parentRefs": asked.parent_refs,
            "hostnames": [host],
            "rules": rules,
        },
    })
}

/// By this policy a Gateway speaks TLS to members, and checks their certificate.
fn policy(cluster: &Cluster, trusted: bool) -> Value {
    let name = cluster.names.web_socket();
    let mut validation = json!({ "hostname": cluster.spec.domain });
    match trusted {
        true => {
            let trust = cluster.names.trust();
            let authority = json!({ "group": "", "kind": "ConfigMap", "name": trust });
            validation["caCertificateRefs"] = json!([authority]);
        }
        false => validation["wellKnownCACertificates"] = "System".into(),
    }
    json!({
        "apiVersion": "gateway.networking.k8s.io/v1",
        "kind": "BackendTLSPolicy",
        "metadata": cluster.owned_meta(&name),
        "spec": {
            "targetRefs": [{ "group": "", "kind": "Service", "name": name }],
            "validation": validation,
        },
    })
}

fn certificate(cluster: &Cluster) -> Option<Value> {
    let issuer = cluster.spec.issuer()?;
    let mut certificate = json!({
        "apiVersion": "cert-manager.io/v1",
        "kind": "Certificate",
        "metadata": cluster.owned_meta(cluster.names.cluster()),
        "spec": {
            "secretName": cluster.names.issued(),
            "dnsNames": cluster.spec.certificate_names(),
            "privateKey": { "algorithm": "ECDSA", "size": 256, "rotationPolicy": "Always" },
            "issuerRef": {
                "name": issuer.name,
                "kind": issuer.kind.as_deref().unwrap_or("Issuer"),
                "group": issuer.group.as_deref().unwrap_or("cert-manager.io"),
            },
        },
    });

    let template = super::metadata::of_secrets(cluster).unwrap_or_default();
    if template != TemplateMetadata::default() {
        certificate["spec"]["secretTemplate"] = json!(template);
    }
    Some(certificate)
}

/// The lines for the zone, as ExternalDNS wants them. `None` as long as no member has an address.
fn records(cluster: &Cluster, outside: &[ExternalAddress]) -> Option<Value> {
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
    Some(json!({
        "apiVersion": "externaldns.k8s.io/v1alpha1",
        "kind": "DNSEndpoint",
        "metadata": cluster.owned_meta(cluster.names.cluster()),
        "spec": { "endpoints": endpoints },
    }))
}

/// Whether proxies speak TLS to the members.
fn has_tls(cluster: &Cluster) -> bool {
    cluster.spec.web_socket().is_some_and(|it| !it.plain_http)
}

fn port(cluster: &Cluster) -> u16 {
    let asked = cluster.spec.web_socket();
    asked.map_or(0, WebSocketSpec::port)
}
