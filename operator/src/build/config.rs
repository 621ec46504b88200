//! Builds the ConfigMap of the members' configuration: one file for each member, named after its
//! pod, and the CAs of bridges and clients.
//!
//! Members read their file only when they start, but a changed CA at once. The hash by which pods
//! are restarted therefore covers the files alone.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use xmpp_node_api::config::{
    Admin, Clients, Component, Config, Limits, Metrics, Node, Peer, Timing, Web, Xmpp,
};

use super::parts::{self, StringMap};
use super::pods::{CERTIFICATE_DIR, CONFIG_DIR, DATA_DIR, NODE_CERTIFICATE_DIR};
use super::{browsers, overrides};
use crate::api::{Object, hash, to_json};
use crate::keyring::Cas;
use crate::model::cluster::Cluster;
use crate::model::names::{
    ADMIN_PORT, COMPONENT_PORT, MAX_MEMBERS, METRICS_PORT, PEER_PORT, WEB_PORT,
};

/// Key of the CAs of bridges' certificates.
pub const BRIDGES_CA: &str = "bridges-ca.crt";
/// Key of the CAs of users' certificates.
pub const CLIENTS_CA: &str = "clients-ca.crt";
/// Key of the CAs that members add to those of the system.
pub const TRUSTED_CA: &str = "trusted-ca.crt";

/// The ConfigMap with a file for each of [`MAX_MEMBERS`], and the hash of these files.
pub(super) fn config_map(cluster: &Cluster, cas: &Cas) -> anyhow::Result<(Object, String)> {
    let mut files = files(cluster, cas.trusted.pem())?;
    let read_once = hash(&to_json(&files));
    for (key, ca) in [(BRIDGES_CA, &cas.bridges), (CLIENTS_CA, &cas.clients)] {
        if let Some(pem) = ca.pem() {
            files.insert(key.to_owned(), pem.into());
        }
    }

    let metadata = cluster.owned_meta(&cluster.names.config());
    Ok((parts::config_map(metadata, files), read_once))
}

/// The files that a member reads only when it starts.
fn files(cluster: &Cluster, trusted_cas: Option<&str>) -> anyhow::Result<StringMap> {
    let mut files = StringMap::new();
    for ordinal in 0..MAX_MEMBERS {
        let pod = cluster.names.pod(ordinal);
        let mut text = browsers::written(cluster, &node(cluster, &pod)?)?;
        let unset = unset_keys(cluster);
        if !unset.is_empty() {
            text = without(&text, &unset)?;
        }
        let text = overrides::applied(cluster, text)?;
        files.insert(format!("{pod}.toml"), text);
    }

    files.extend(trusted_cas.map(|it| (TRUSTED_CA.to_owned(), it.to_owned())));
    Ok(files)
}

/// The keys that must be left out, because a node treats even a default value in its file as the
/// owner's choice.
fn unset_keys(cluster: &Cluster) -> Vec<(&'static str, &'static str)> {
    let spec = &cluster.spec;
    let mut keys = Vec::new();
    if leaves_detach_timeout_unset(cluster) {
        keys.push(("timing", "detach_timeout"));
    }

    // This does not depend on `spec.chat`, so that enabling chat replaces no pod.
    if spec.serves_clients() {
        keys.push(("timing", "idle_timeout"));
    }

    // Where the size has no effect, the files keep its keys, so that no pod is replaced for them.
    if spec.serves_clients() || spec.expected_users.is_some() {
        keys.extend([("clients", "users"), ("limits", "state_bytes")]);
        if spec
            .limits
            .as_ref()
            .is_none_or(|it| it.connections.is_none())
        {
            keys.push(("limits", "connections"));
        }
    }
    keys
}

/// Whether `timing.detach_timeout` must be left out. A node takes that key for a time that the
/// owner has set, and then lets no session wait longer after a node has failed. Where that makes no
/// difference, the files keep the key, so that no pod is replaced for it.
fn leaves_detach_timeout_unset(cluster: &Cluster) -> bool {
    let spec = &cluster.spec;
    let for_all = spec
        .limits
        .as_ref()
        .and_then(|it| it.detach_timeout_seconds);
    let for_clients = spec
        .clients
        .as_ref()
        .and_then(|it| it.detach_timeout_seconds);
    spec.serves_clients() && for_all.is_none() && for_clients.is_none()
}

fn without(text: &str, keys: &[(&str, &str)]) -> anyhow::Result<String> {
    let mut all: toml::Table = toml::from_str(text)?;
    for (section, key) in keys {
        if let Some(toml::Value::Table(section)) = all.get_mut(*section) {
            section.remove(*key);
        }
    }
    Ok(toml::to_string(&all)?)
}

/// A member's configuration.
pub(super) fn node(cluster: &Cluster, pod: &str) -> anyhow::Result<Config> {
    let listen = |port| (std::net::Ipv6Addr::UNSPECIFIED, port).into();
    let advertise = cluster.names.address(pod, PEER_PORT);
    let (limits, timing) = limits(cluster);

    Ok(Config {
        store: Default::default(),
        node: Node {
            name: pod.to_owned(),
            dir: format!("{DATA_DIR}/node").into(),
        },
        xmpp: Xmpp {
            domain: cluster.spec.domain.clone(),
            also_at: Vec::new(),
            floating_addresses: Vec::new(),
        },
        clients: clients(cluster),
        component: Component {
            trusted_proxies: Vec::new(),
            listen: listen(COMPONENT_PORT),
            certificate: format!("{CERTIFICATE_DIR}/tls.crt").into(),
            key: format!("{CERTIFICATE_DIR}/tls.key").into(),
            chain: None,
            plain_listen: None,
            client_ca: cluster.spec.bridge_ca().map(|_| ca_file(BRIDGES_CA)),
        },
        peer: Peer {
            listen: listen(PEER_PORT),
            advertise: advertise.context("metadata.name: the member's name is too long for DNS")?,
            certificate: format!("{NODE_CERTIFICATE_DIR}/{pod}.crt").into(),
            key: format!("{NODE_CERTIFICATE_DIR}/{pod}.key").into(),
            ca: Some(format!("{NODE_CERTIFICATE_DIR}/ca.crt").into()),
            trust: None,
            trust_names: Vec::new(),
        },
        admin: Admin {
            listen: Some(listen(ADMIN_PORT)),
            socket: None,
        },
        metrics: Metrics {
            listen: Some(listen(METRICS_PORT)),
        },
        // Only a port forward reaches the loopback address, so Kubernetes authorises each
        // connection.
        web: Web {
            listen: cluster
                .spec
                .web
                .as_ref()
                .map(|_| (std::net::Ipv4Addr::LOCALHOST, WEB_PORT).into()),
            ..Web::default()
        },
        // There are neither seeds nor an id: the operator lets members join, and an empty member
        // takes the id that it is given.
        cluster: xmpp_node_api::config::Cluster::default(),
        limits,
        timing,
        relays: Vec::new(),
    })
}

fn clients(cluster: &Cluster) -> Option<Clients> {
    let asked = cluster.spec.clients.as_ref().filter(|one| one.enabled)?;
    let listen = |port| (std::net::Ipv6Addr::UNSPECIFIED, port).into();
    let time = |seconds: Option<i64>| u64::try_from(seconds?).ok().map(Duration::from_secs);
    let for_browsers = |plain: bool| {
        let asked = cluster
            .spec
            .web_socket()
            .filter(|it| it.plain_http == plain);
        asked.map(|it| listen(it.port()))
    };

    Some(Clients {
        websocket_listen: for_browsers(false),
        http_listen: for_browsers(true).or_else(|| cluster.jitsi_port().map(listen)),
        plain: asked.plain,
        idle_timeout: time(asked.idle_timeout_seconds),
        detach_timeout: time(asked.detach_timeout_seconds),
        client_ca: asked.client_ca.as_ref().map(|_| ca_file(CLIENTS_CA)),
        ..Clients::default()
    })
}

fn ca_file(key: &str) -> PathBuf {
    format!("{CONFIG_DIR}/{key}").into()
}

fn limits(cluster: &Cluster) -> (Limits, Timing) {
    let mut limits = Limits::default();
    let mut timing = Timing::default();
    let Some(asked) = &cluster.spec.limits else {
        return (limits, timing);
    };

    let set = |value: &mut usize, asked: Option<i64>| {
        // The bounds of the CRD rule out a number that does not fit.
        if let Some(asked) = asked.and_then(|asked| usize::try_from(asked).ok()) {
            *value = asked;
        }
    };
    set(&mut limits.max_stanza_bytes, asked.max_stanza_bytes);
    set(&mut limits.connections, asked.connections);
    set(
        &mut limits.session_queue_stanzas,
        asked.session_queue_stanzas,
    );
    set(&mut limits.session_queue_bytes, asked.session_queue_bytes);

    if let Some(seconds) = asked
        .detach_timeout_seconds
        .and_then(|s| u64::try_from(s).ok())
    {
        timing.detach_timeout = Duration::from_secs(seconds);
    }
    (limits, timing)
}
