//! Builds the proxy between Jitsi's pods and the members, and the ConfigMap that tells these pods
//! of it. Pure.
//!
//! jicofo and the videobridge do not notice that the host of their member has gone silent. HAProxy
//! does, and closes their connections, so that they resume their sessions at another member. A
//! proxy on a third host would bring the same fault back when that host dies. So the proxy is a
//! DaemonSet, and its Service leads each pod only to the proxy on its own Node.
//!
//! The configuration names all members that there can be, so that scaling restarts no proxy.

use std::fmt::Write as _;

use serde_json::{Value, json};

use super::network::{dns_ports, port, rules};
use super::pods::{container_security, pod_security, pull_policy};
use super::{Integration, template};
use crate::api::hash;
use crate::crd::JitsiProxy;
use crate::model::cluster::Cluster;
use crate::model::names::{CLIENT_PORTS, JITSI_HTTP_PORT, METRICS_PORT, MOST_MEMBERS};

/// The image if the spec names none.
const IMAGE: &str = "docker.io/library/haproxy:3.2-alpine";
/// Port for the kubelet's probes.
const HEALTH_PORT: u16 = 8404;
/// Port for jicofo, videobridges, jibri and jigasi: at the proxy and at the members.
const CLIENT_PORT: u16 = CLIENT_PORTS[0].1;
const CONFIG_DIR: &str = "/etc/xmpp-proxy";
/// The field that asks for all of this.
const FIELD: &str = "spec.jitsi";

/// *Pure.* The objects of the proxy in the order in which they are applied, also if the spec does
/// not ask for them, and what is wrong with the additions to its pods. With such a fault, the
/// DaemonSet stays as it is.
#[must_use]
pub fn jitsi_proxy(cluster: &Cluster) -> (Vec<Integration>, Option<String>) {
    let names = &cluster.names;
    let spec = &cluster.spec;
    let asked = spec
        .jitsi
        .as_ref()
        .map(|it| it.proxy.clone().unwrap_or_default());
    let config = configuration(cluster);
    let mut fault = None;
    let mut checked = |built: anyhow::Result<Value>| {
        let refused = |error| fault = Some(format!("{error:#}"));
        built.map_err(refused).ok()
    };
    let pods = checked(daemon_set(
        cluster,
        &asked.clone().unwrap_or_default(),
        &config,
    ));
    let host = names.jitsi_host();
    let addresses = json!({ "data": {
        "XMPP_SERVER": host,
        "XMPP_PORT": CLIENT_PORT.to_string(),
        "XMPP_BOSH_URL_BASE": format!("http://{host}:{JITSI_HTTP_PORT}"),
    } });
    let files = json!({ "data": { "haproxy.cfg": config } });
    let all = [
        ("v1", "ConfigMap", names.jitsi(), Some(addresses)),
        ("v1", "ConfigMap", names.jitsi_proxy(), Some(files)),
        ("v1", "Service", names.jitsi(), checked(service(cluster))),
        (
            "networking.k8s.io/v1",
            "NetworkPolicy",
            names.jitsi_proxy(),
            Some(policy(cluster)),
        ),
        ("apps/v1", "DaemonSet", names.jitsi_proxy(), pods),
    ];
    let all = all.map(|(version, kind, name, object)| {
        let is_asked = asked.is_some()
            && match kind {
                "DaemonSet" => !spec.hibernated,
                "NetworkPolicy" => spec.has_network_policy(),
                _ => true,
            };
        let object = object.filter(|_| is_asked).map(|mut object| {
            (object["apiVersion"], object["kind"]) = (version.into(), kind.into());
            if object["metadata"].is_null() {
                object["metadata"] = meta(cluster, &name);
            }
            object
        });
        let field = is_asked.then_some(FIELD);
        Integration {
            kind,
            name,
            field,
            object,
        }
    });
    (all.into(), fault.filter(|_| asked.is_some()))
}

/// The labels are not those of the members, so that the other steps leave these objects alone.
fn meta(cluster: &Cluster, name: &str) -> Value {
    let mut meta = cluster.owned_meta(name);
    meta["labels"] = json!(cluster.names.proxy_labels());
    meta
}

fn configuration(cluster: &Cluster) -> String {
    let servers = |port: u16, option: &dyn Fn(&str) -> String| {
        (0..MOST_MEMBERS).fold(String::new(), |mut lines, ordinal| {
            let pod = cluster.names.pod(ordinal);
            let host = cluster.names.host(&pod);
            let _ = writeln!(
                lines,
                "    server {pod} {host}:{port} tcp-ut 4s {}",
                option(&pod)
            );
            lines
        })
    };
    let track = |pod: &str| format!("track members/{pod} on-marked-down shutdown-sessions");
    let members = servers(METRICS_PORT, &|_| "check inter 1s fall 6 rise 1".to_owned());
    let programs = servers(CLIENT_PORT, &track);
    let browsers = servers(cluster.jitsi_port().unwrap_or(JITSI_HTTP_PORT), &track);
    format!(
        r#"global
    nbthread 2
    # 20 000 connections. Some runtimes allow a billion files, for which HAProxy would reserve memory.
    fd-hard-limit 40100
    # Streams do not end by themselves. Their clients resume them through the next proxy.
    hard-stop-after 2s

resolvers kubernetes
    parse-resolv-conf
    timeout resolve 2s
    hold nx 30s
    # The name server may have been on the host that died, and that must not end the connections to the other members.
    hold timeout 24h
    hold refused 24h
    hold other 24h

defaults
    balance leastconn
    option redispatch 1
    timeout connect 1s
    # The members close silent streams themselves, after 24h at most.
    timeout client 25h
    timeout server 25h
    # The kernel of a member answers these probes however busy it is. With `tcp-ut`, which has no effect on `default-server`, a silent host
    # loses its idle and its busy connections within 5 s.
    option srvtcpka
    srvtcpka-idle 1s
    srvtcpka-intvl 1s
    srvtcpka-cnt 3
    default-server resolvers kubernetes resolve-prefer ipv4 init-addr none

# Members are not ready during an election. Six failed checks take at least 5 s, which is as long as a member without a majority
# keeps its streams, and at most 9 s if its host is silent.
backend members
    option httpchk GET /readyz
    timeout connect 500ms
    timeout check 1s
{members}
listen programs
    bind "${{POD_IP}}:{CLIENT_PORT}"
    bind 127.0.0.1:{CLIENT_PORT}
{programs}
listen browsers
    mode http
    bind "${{POD_IP}}:{JITSI_HTTP_PORT}"
    bind 127.0.0.1:{JITSI_HTTP_PORT}
    option forwardfor
    timeout http-request 30s
{browsers}
frontend health
    mode http
    bind "${{POD_IP}}:{HEALTH_PORT}"
    timeout http-request 5s
    http-request return status 200 if {{ path /livez }} || {{ nbsrv(programs) gt 0 }}
    http-request return status 503
"#
    )
}

fn service(cluster: &Cluster) -> anyhow::Result<Value> {
    let port = |name: &str, number: u16| json!({ "name": name, "port": number, "protocol": "TCP", "targetPort": number });
    let mut meta = meta(cluster, &cluster.names.jitsi());
    let given = cluster.spec.service_template.as_ref();
    let given = given.and_then(|template| template.metadata.as_ref());
    template::merge_metadata(&mut meta, given, "spec.serviceTemplate")?;
    Ok(json!({ "metadata": meta, "spec": {
        "selector": cluster.names.proxy_selector(),
        "internalTrafficPolicy": "Local",
        "ports": [port("xmpp-client", CLIENT_PORT), port("xmpp-http", JITSI_HTTP_PORT)],
    } }))
}

/// Videobridges often use the network of their Node, so their port is open to the same peers as the
/// members' ports for clients. Whoever reaches the other one can claim any address, so that is open
/// only to the namespace.
fn policy(cluster: &Cluster) -> Value {
    let asked = cluster.spec.network_policy.clone().unwrap_or_default();
    let mut ingress = rules(&[
        (CLIENT_PORT, asked.client_peers.as_deref()),
        (HEALTH_PORT, asked.metrics_peers.as_deref()),
    ]);
    let mut for_jitsi = vec![port(JITSI_HTTP_PORT)];
    if asked.client_peers.is_some() {
        for_jitsi.push(port(CLIENT_PORT));
    }
    ingress.push(json!({ "ports": for_jitsi, "from": [{ "podSelector": {} }] }));

    let members = json!([{ "podSelector": { "matchLabels": cluster.names.selector() } }]);
    let http = cluster.jitsi_port().unwrap_or(JITSI_HTTP_PORT);
    json!({ "spec": {
        "podSelector": { "matchLabels": cluster.names.proxy_selector() },
        "policyTypes": ["Ingress", "Egress"],
        "ingress": ingress,
        "egress": [
            { "ports": [port(CLIENT_PORT), port(http), port(METRICS_PORT)], "to": members },
            { "ports": dns_ports() },
        ],
    } })
}

fn daemon_set(cluster: &Cluster, asked: &JitsiProxy, config: &str) -> anyhow::Result<Value> {
    let names = &cluster.names;
    let port = |name: &str, number: u16| json!({ "name": name, "containerPort": number, "protocol": "TCP" });
    let probe = |path: &str, period: i32| json!({ "httpGet": { "path": path, "port": "health" }, "periodSeconds": period, "timeoutSeconds": 2, "failureThreshold": 6 });
    let pods = json!({
        "metadata": {
            "labels": names.proxy_labels(),
            "annotations": { "xmppcluster.dev/configuration": hash(&config.into()) },
        },
        "spec": {
            "automountServiceAccountToken": false,
            "enableServiceLinks": false,
            "terminationGracePeriodSeconds": 10,
            "securityContext": pod_security(cluster),
            "nodeSelector": { "kubernetes.io/os": "linux" },
            // Videobridges often have tainted Nodes to themselves, and would find no proxy there.
            "tolerations": [{ "operator": "Exists" }],
            "containers": [{
                "name": "haproxy",
                "image": asked.image.as_deref().unwrap_or(IMAGE),
                "imagePullPolicy": pull_policy(cluster),
                "command": ["haproxy", "-W", "-db", "-f", format!("{CONFIG_DIR}/haproxy.cfg")],
                "terminationMessagePolicy": "FallbackToLogsOnError",
                "env": [{ "name": "POD_IP", "valueFrom": { "fieldRef": { "fieldPath": "status.podIP" } } }],
                "ports": [port("xmpp-client", CLIENT_PORT), port("xmpp-http", JITSI_HTTP_PORT), port("health", HEALTH_PORT)],
                // The Service takes a moment to forget a pod.
                "lifecycle": { "preStop": { "sleep": { "seconds": 3 } } },
                "livenessProbe": probe("/livez", 10),
                "readinessProbe": probe("/readyz", 2),
                "resources": { "requests": { "cpu": "10m", "memory": "48Mi" }, "limits": { "memory": "512Mi" } },
                "securityContext": container_security(),
                "volumeMounts": [{ "name": "config", "mountPath": CONFIG_DIR, "readOnly": true }],
            }],
            "volumes": [{ "name": "config", "configMap": { "name": names.jitsi_proxy() } }],
        },
    });
    let at = "spec.jitsi.proxy.podTemplate";
    let mut pods = template::merge_other(pods, asked.pod_template.as_ref(), at)?;
    template::own_service_account_alias(&mut pods);

    Ok(json!({ "spec": {
        "selector": { "matchLabels": names.proxy_selector() },
        // A Node keeps its proxy until the next one reaches a member.
        "updateStrategy": { "type": "RollingUpdate", "rollingUpdate": { "maxSurge": "25%", "maxUnavailable": 0 } },
        "template": pods,
    } }))
}
