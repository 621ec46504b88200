//! Builds the proxy between Jitsi's pods and the members, and the ConfigMap that tells these pods
//! of it. Pure.
//!
//! jicofo and the videobridge do not notice that the host of their member has gone silent. HAProxy
//! does, and closes their connections, so that they resume their sessions at another member. A
//! proxy on a third host would bring the same problem back when that host dies. So the proxy is a
//! DaemonSet, and its Service leads each pod only to the proxy on its own Node.
//!
//! The configuration names all members that there can be, so that scaling restarts no proxy.

use std::fmt::Write as _;

use k8s_openapi::api::apps::v1::{
    DaemonSet, DaemonSetSpec, DaemonSetUpdateStrategy, RollingUpdateDaemonSet,
};
use k8s_openapi::api::core::v1::{
    Container, Lifecycle, LifecycleHandler, PodSpec, ResourceRequirements, ServiceSpec,
    SleepAction, Toleration,
};
use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::api::ObjectMeta;
use serde_json::Value;

use super::network::{dns_ports, egress_rule, ingress_rule, pods, policy_for, port, rules};
use super::parts::{
    self, config_map_volume, container_port, env_from_field, http_probe, quantities,
    read_only_mount, selector, service_port, string_map, strings,
};
use super::pods::{container_security, pod_security, pull_policy};
use super::{Integration, metadata, template};
use crate::api::{Object, hash, to_json};
use crate::crd::{JitsiProxy, PodTemplate};
use crate::model::cluster::Cluster;
use crate::model::names::{CLIENT_PORTS, JITSI_HTTP_PORT, MAX_MEMBERS, METRICS_PORT};

/// The image if neither the spec nor the operator names one.
const IMAGE: &str = "docker.io/library/haproxy:3.2-alpine";
/// Port for the kubelet's probes.
const HEALTH_PORT: u16 = 8404;
/// Port for jicofo, videobridges, jibri and jigasi: at the proxy and at the members.
const CLIENT_PORT: u16 = CLIENT_PORTS[0].1;
const CONFIG_DIR: &str = "/etc/xmpp-proxy";
const PULL_SECRETS: &str = "imagePullSecrets";
/// The field that asks for all of this.
const FIELD: &str = "spec.jitsi";

/// *Pure.* The objects of the proxy in the order in which they are applied, also if the spec does
/// not ask for them, and what is wrong with the additions to its pods. With such a problem, the
/// DaemonSet stays as it is.
pub fn jitsi_proxy(cluster: &Cluster) -> (Vec<Integration>, Option<String>) {
    let names = &cluster.names;
    let spec = &cluster.spec;
    let asked = spec
        .jitsi
        .as_ref()
        .map(|it| it.proxy.clone().unwrap_or_default());
    let config = configuration(cluster);

    let mut problem = None;
    let mut checked = |built: anyhow::Result<Object>| {
        let refused = |error| problem = Some(format!("{error:#}"));
        built.map_err(refused).ok()
    };
    let pods = checked(daemon_set(
        cluster,
        &asked.clone().unwrap_or_default(),
        &config,
    ));
    let service = checked(service(cluster));

    let host = names.jitsi_host();
    let bosh_url = format!("http://{host}:{JITSI_HTTP_PORT}");
    let addresses = string_map(&[
        ("XMPP_SERVER", &host),
        ("XMPP_PORT", &CLIENT_PORT.to_string()),
        ("XMPP_BOSH_URL_BASE", &bosh_url),
    ]);
    let addresses = parts::config_map(meta(cluster, &names.jitsi()), addresses);
    let files = string_map(&[("haproxy.cfg", &config)]);
    let files = parts::config_map(meta(cluster, &names.jitsi_proxy()), files);

    let all = [
        ("ConfigMap", names.jitsi(), Some(addresses)),
        ("ConfigMap", names.jitsi_proxy(), Some(files)),
        ("Service", names.jitsi(), service),
        ("NetworkPolicy", names.jitsi_proxy(), Some(policy(cluster))),
        ("DaemonSet", names.jitsi_proxy(), pods),
    ];
    let all = all.map(|(kind, name, object)| {
        let is_asked = asked.is_some()
            && match kind {
                "DaemonSet" => !spec.hibernated,
                "NetworkPolicy" => spec.has_network_policy(),
                _ => true,
            };
        let mut object = object.filter(|_| is_asked);
        metadata::decorate(cluster, &mut object);
        let field = is_asked.then_some(FIELD);
        Integration {
            kind,
            name,
            field,
            object,
        }
    });
    (all.into(), problem.filter(|_| asked.is_some()))
}

/// The labels are not those of the members, so that the other steps leave these objects alone.
fn meta(cluster: &Cluster, name: &str) -> ObjectMeta {
    ObjectMeta {
        labels: Some(cluster.names.proxy_labels()),
        ..cluster.owned_meta(name)
    }
}

fn configuration(cluster: &Cluster) -> String {
    let servers = |port: u16, option: &dyn Fn(&str) -> String| {
        (0..MAX_MEMBERS).fold(String::new(), |mut lines, ordinal| {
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

fn service(cluster: &Cluster) -> anyhow::Result<Object> {
    let mut meta = meta(cluster, &cluster.names.jitsi());
    let given = cluster.spec.service_template.as_ref();
    let given = given.and_then(|template| template.metadata.as_ref());
    template::merge_metadata(&mut meta, given, "spec.serviceTemplate")?;
    if let Some(annotations) = &mut meta.annotations {
        annotations.retain(|key, _| !cluster.withholds_annotation(key));
    }

    let spec = ServiceSpec {
        selector: Some(cluster.names.proxy_selector()),
        internal_traffic_policy: Some("Local".to_owned()),
        ports: Some(vec![
            service_port("xmpp-client", CLIENT_PORT),
            service_port("xmpp-http", JITSI_HTTP_PORT),
        ]),
        ..Default::default()
    };
    Ok(parts::service(meta, spec))
}

/// Videobridges often use the network of their Node, so their port is open to the same peers as the
/// members' ports for clients. Whoever reaches the other one can claim any address, so that is open
/// only to the namespace.
fn policy(cluster: &Cluster) -> Object {
    let asked = cluster.spec.network_policy.clone().unwrap_or_default();
    let mut ingress = rules(&[
        (CLIENT_PORT, asked.client_peers.as_deref()),
        (HEALTH_PORT, asked.metrics_peers.as_deref()),
    ]);
    let mut for_jitsi = vec![port(JITSI_HTTP_PORT)];
    if asked.client_peers.is_some() {
        for_jitsi.push(port(CLIENT_PORT));
    }
    let same_namespace = NetworkPolicyPeer {
        pod_selector: Some(LabelSelector::default()),
        ..Default::default()
    };
    ingress.push(ingress_rule(for_jitsi, Some(vec![same_namespace])));

    let names = &cluster.names;
    let http = cluster.jitsi_port().unwrap_or(JITSI_HTTP_PORT);
    let member_ports = vec![port(CLIENT_PORT), port(http), port(METRICS_PORT)];
    let egress = vec![
        egress_rule(member_ports, Some(vec![pods(names.selector())])),
        egress_rule(dns_ports(), None),
    ];

    let metadata = meta(cluster, &names.jitsi_proxy());
    policy_for(metadata, names.proxy_selector(), ingress, egress)
}

fn daemon_set(cluster: &Cluster, asked: &JitsiProxy, config: &str) -> anyhow::Result<Object> {
    // A Node keeps its proxy until the next one reaches a member.
    let strategy = DaemonSetUpdateStrategy {
        type_: Some("RollingUpdate".to_owned()),
        rolling_update: Some(RollingUpdateDaemonSet {
            max_surge: Some(IntOrString::String("25%".to_owned())),
            max_unavailable: Some(IntOrString::Int(0)),
        }),
    };

    let mut set = Object::new(&DaemonSet {
        metadata: meta(cluster, &cluster.names.jitsi_proxy()),
        spec: Some(DaemonSetSpec {
            selector: selector(cluster.names.proxy_selector()),
            update_strategy: Some(strategy),
            ..Default::default()
        }),
        status: None,
    });
    set.set_raw_pod_template(pod_template(cluster, asked, config)?);
    Ok(set)
}

fn pod_template(cluster: &Cluster, asked: &JitsiProxy, config: &str) -> anyhow::Result<Value> {
    let names = &cluster.names;
    let annotations = string_map(&[("xmppcluster.dev/configuration", &hash(&config.into()))]);
    let mut metadata = ObjectMeta {
        labels: Some(names.proxy_labels()),
        annotations: Some(annotations),
        ..Default::default()
    };
    let spec = PodSpec {
        automount_service_account_token: Some(false),
        enable_service_links: Some(false),
        termination_grace_period_seconds: Some(10),
        security_context: Some(pod_security(cluster)),
        node_selector: Some(string_map(&[("kubernetes.io/os", "linux")])),
        // Videobridges often have tainted Nodes to themselves, and would find no proxy there.
        tolerations: Some(vec![Toleration {
            operator: Some("Exists".to_owned()),
            ..Default::default()
        }]),
        containers: vec![container(cluster, asked)],
        volumes: Some(vec![config_map_volume(
            "config",
            &names.jitsi_proxy(),
            None,
        )]),
        ..Default::default()
    };

    let at = "spec.jitsi.proxy.podTemplate";
    let mut spec = to_json(&spec);
    inherit_pull_secrets(cluster, asked, &mut spec);
    template::merge_overlay(&mut metadata, &mut spec, asked.pod_template.as_ref(), at)?;

    // A mistake must not restart the proxies without the entry.
    metadata::common(cluster)?;
    metadata::add_common(cluster, &mut metadata);

    let mut merged = template::raw_template(&metadata, &spec);
    template::own_service_account_alias(&mut merged);
    Ok(merged)
}

/// The pull Secrets of the members apply, unless the proxy has its own.
fn inherit_pull_secrets(cluster: &Cluster, asked: &JitsiProxy, spec: &mut Value) {
    let of = |given: Option<&PodTemplate>| given?.spec.as_ref()?.get(PULL_SECRETS).cloned();
    if of(asked.pod_template.as_ref()).is_none()
        && let Some(secrets) = of(cluster.spec.pod_template.as_ref())
    {
        spec[PULL_SECRETS] = secrets;
    }
}

fn container(cluster: &Cluster, asked: &JitsiProxy) -> Container {
    let image = asked
        .image
        .as_ref()
        .or(cluster.settings.proxy_image.as_ref());
    let file = format!("{CONFIG_DIR}/haproxy.cfg");
    // The Service takes a moment to forget a pod.
    let pre_stop = LifecycleHandler {
        sleep: Some(SleepAction { seconds: 3 }),
        ..Default::default()
    };

    Container {
        name: "haproxy".to_owned(),
        image: Some(image.map_or(IMAGE, String::as_str).to_owned()),
        image_pull_policy: Some(pull_policy(cluster).to_owned()),
        command: Some(strings(&["haproxy", "-W", "-db", "-f", &file])),
        termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
        env: Some(vec![env_from_field("POD_IP", "status.podIP", None)]),
        ports: Some(vec![
            container_port("xmpp-client", CLIENT_PORT),
            container_port("xmpp-http", JITSI_HTTP_PORT),
            container_port("health", HEALTH_PORT),
        ]),
        lifecycle: Some(Lifecycle {
            pre_stop: Some(pre_stop),
            ..Default::default()
        }),
        liveness_probe: Some(http_probe("health", "/livez", 10, 6)),
        readiness_probe: Some(http_probe("health", "/readyz", 2, 6)),
        resources: Some(ResourceRequirements {
            requests: Some(quantities(&[("cpu", "10m"), ("memory", "48Mi")])),
            limits: Some(quantities(&[("memory", "512Mi")])),
            claims: None,
        }),
        security_context: Some(container_security()),
        volume_mounts: Some(vec![read_only_mount("config", CONFIG_DIR)]),
        ..Default::default()
    }
}
