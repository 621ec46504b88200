//! The way from Jitsi to the nodes: `xmpp jitsi listen` opens their ports, and `xmpp jitsi haproxy`
//! configures the proxy.
//!
//! A node knows only its own ports, so all members are expected to have the same, at the address of
//! their peer port.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use clap::Args;
use futures::future::join_all;
use serde_json::json;
use tokio::net::TcpStream;
use tokio::time::timeout;
use xmpp_node_api::address::HostPort;
use xmpp_node_api::config::Network;
use xmpp_node_api::status::NodeStatus;

use crate::configuring::success;
use crate::home::Home;
use crate::home::node_file::NodeFile;
use crate::{Answer, Failure, Output};

/// Arguments of `xmpp jitsi listen`.
#[derive(Debug, Args)]
pub(crate) struct Listen {
    /// IP addresses or networks from which Jitsi's HAProxy connects. They are added to
    /// `clients.trusted_proxies`.
    #[arg(required = true, value_name = "ADDRESS")]
    proxies: Vec<Network>,
    /// Maximum number of participants who log in without a password, across all conferences
    /// [default: the current value, or 10000]. Up to half of them can connect from a single
    /// address, such as that of a reverse proxy in front of Jitsi.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    participants: Option<u32>,
}

impl Listen {
    pub(super) fn execute(self, home: &Home, output: Output) -> Result<Answer, Failure> {
        let file = NodeFile::open(home)?;
        let mut file = file.ok_or_else(|| {
            Failure::refused(
                "no node is configured here",
                "run `xmpp domain <domain>`, then `xmpp listen <interface>`",
            )
        })?;
        let socket = |section, key| {
            file.text(section, key)
                .and_then(|it| it.parse::<SocketAddr>().ok())
        };
        let Some(own) = socket("clients", "listen")
            .or_else(|| socket("component", "listen"))
            .or_else(|| {
                // A file without these keys listens everywhere.
                file.text("peer", "advertise")
                    .and_then(|_| "[::]:0".parse().ok())
            })
        else {
            return Err(Failure::refused(
                "no interface is set",
                "run `xmpp listen <interface>`, then try again",
            ));
        };
        let mut listeners = Vec::new();
        for (section, key, port) in [
            ("clients", "listen", 5222),
            ("clients", "http_listen", 5280),
            ("metrics", "listen", 9090),
        ] {
            let now = socket(section, key);
            let is_default = key == "listen" && file.text(section, key).is_none();
            if !is_default && now.is_none_or(|now| is_hidden(now, own)) {
                listeners.push((
                    section,
                    key,
                    SocketAddr::new(own.ip(), now.map_or(port, |it| it.port())),
                ));
            }
        }
        let mut changes = Vec::new();
        let mut set = |file: &mut NodeFile, section: &str, key: &str, value: toml_edit::Value| {
            changes.push(format!("{section}.{key} = {value}"));
            file.set(section, key, value);
        };
        for (section, key, address) in listeners {
            set(&mut file, section, key, address.to_string().into());
        }
        let mut trusted = file.texts("clients", "trusted_proxies");
        let before = trusted.len();
        for proxy in self.proxies {
            if !trusted.iter().any(|it| it.parse() == Ok(proxy)) {
                trusted.push(proxy.to_string());
            }
        }
        if trusted.len() > before {
            set(
                &mut file,
                "clients",
                "trusted_proxies",
                trusted.iter().collect(),
            );
        }
        let usual = (!file.has("clients", "anonymous_users")).then_some(10_000);
        if let Some(max) = self.participants.or(usual) {
            set(
                &mut file,
                "clients",
                "anonymous_users",
                i64::from(max).into(),
            );
        }
        // No guest should send to a room faster than the others read.
        if !file.has("clients", "bytes_per_second") {
            set(&mut file, "clients", "bytes_per_second", 1_000_000.into());
        }
        file.save()?;
        Answer::of(output, &json!({ "changed": changes }), || {
            match changes.is_empty() {
                true => "Success: node.toml already has these settings\n".to_owned(),
                false => {
                    changes.join("\n")
                        + "\n"
                        + &success(
                            home,
                            "node.toml now has these settings for Jitsi; apply them on every member",
                        )
                }
            }
        })
    }
}

/// Whether only this host can reach a listener, although others reach the node.
fn is_hidden(listener: SocketAddr, node: SocketAddr) -> bool {
    listener.ip().is_loopback() && listener.ip() != node.ip()
}

/// The ports for clients, for browsers and for health checks.
///
/// # Errors
/// A sentence for each one that this node lacks.
fn ports(status: &NodeStatus) -> Result<[u16; 3], Vec<String>> {
    let serves = status.serves.as_ref();
    let listeners = [
        (
            "clients.listen",
            "jicofo and the videobridges",
            serves.and_then(|it| it.client),
        ),
        (
            "clients.http_listen",
            "browsers",
            serves.and_then(|it| it.http),
        ),
        (
            "metrics.listen",
            "HAProxy's health checks",
            serves.and_then(|it| it.metrics),
        ),
    ];
    let mut missing = Vec::new();
    let ports = listeners.map(|(key, whom, address)| {
        let reachable =
            address.filter(|address| serves.is_some_and(|it| !is_hidden(*address, it.component)));
        if reachable.is_none() {
            missing.push(format!(
                "{} has no port for {whom} that is reachable from other hosts ({key})",
                status.name
            ));
        }
        reachable.map_or(0, |it| it.port())
    });
    if missing.is_empty() {
        Ok(ports)
    } else {
        Err(missing)
    }
}

/// Name and peer address of each member, sorted by name.
fn members(status: &NodeStatus) -> Vec<(&str, &HostPort)> {
    let peers = status.peers.iter().map(|peer| (&*peer.name, &peer.address));
    let mut members: Vec<_> = peers.chain([(&*status.name, &status.address)]).collect();
    members.sort_by_key(|(name, _)| *name);
    members
}

/// The listeners that HAProxy will need and that do not answer, each as a sentence.
pub(super) async fn missing(status: &NodeStatus) -> Vec<String> {
    let ports = match ports(status) {
        Ok(ports) => ports,
        Err(missing) => return missing,
    };
    let all = members(status)
        .into_iter()
        .flat_map(|(name, peer)| ports.map(|port| (name, peer.with_port(port))));
    let probes = all.map(async |(name, address)| {
        let connected = timeout(
            PROBE_TIMEOUT,
            TcpStream::connect((address.host(), address.port())),
        )
        .await;
        (!matches!(connected, Ok(Ok(_))))
            .then(|| format!("{name} is unreachable from this host at {address}"))
    });
    join_all(probes).await.into_iter().flatten().collect()
}

/// Runs `xmpp jitsi haproxy`.
pub(super) fn haproxy(
    status: &NodeStatus,
    bind: Option<IpAddr>,
    output: Output,
) -> Result<Answer, Failure> {
    let ports = ports(status).map_err(|missing| Failure::refused(missing.join("; "), LISTEN))?;
    let text = configuration(&members(status), ports, bind);
    Answer::of(output, &json!({ "configuration": text }), || text.clone())
}

fn configuration(
    members: &[(&str, &HostPort)],
    [client, http, check]: [u16; 3],
    bind: Option<IpAddr>,
) -> String {
    let mut clients = String::new();
    let mut browsers = String::new();
    for (name, peer) in members {
        clients += &format!(
            "    server {name} {} tcp-ut 4s check\n",
            peer.with_port(client)
        );
        browsers += &format!(
            "    server {name} {} tcp-ut 4s track programs/{name}\n",
            peer.with_port(http)
        );
    }
    let bind = bind.map(|it| it.to_string()).unwrap_or_default();
    format!(
        r#"# HAProxy (2.6 or newer) replaces Jitsi's Prosody. jicofo and the videobridges do not detect the failure of their node's host.
# HAProxy detects it and closes their connections, so that they resume their sessions on another node.
# `xmpp jitsi haproxy` prints this file with the members of your cluster.
global
    maxconn 9000
    log stdout format short daemon notice

defaults
    mode tcp
    log global
    balance leastconn
    timeout connect 1s
    option redispatch 1
    # The nodes close unresponsive streams themselves.
    timeout client 25h
    timeout server 25h
    # The kernel answers keepalive probes even if the node is busy. Together with `tcp-ut`, which must be set on each server line,
    # they close all connections to an unreachable host within 5 s.
    option srvtcpka
    srvtcpka-idle 1s
    srvtcpka-intvl 1s
    srvtcpka-cnt 3

    # A node is marked down after three failed checks. That takes 5 s if it reports not ready, which is longer than an election,
    # and 8 to 9 s if it is unreachable. If the round-trip time between members exceeds 150 ms, set `fall 5`.
    option httpchk GET /readyz
    default-server port {check} inter 1s fastinter 2500ms fall 3 rise 1 on-marked-down shutdown-sessions

# jicofo, the videobridges, jibri and jigasi. TLS terminates at the nodes.
listen programs
    bind "{bind}:${{XMPP_PORT-5222}}"
{clients}
# WebSocket and BOSH from Jitsi's nginx. Any node can handle any request of a BOSH session. The nodes trust the
# X-Forwarded-For header on this port, so only nginx should be able to reach it.
listen browsers
    bind "{bind}:${{PROSODY_HTTP_PORT-5280}}"
{browsers}"#
    )
}

/// How to open the ports.
pub(super) const LISTEN: &str = "on one member at a time, run `xmpp jitsi listen <address of Jitsi's host>`, `xmpp disable` and `xmpp enable`";
/// How long a member may take to accept a connection.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::home::node_file::NAME;

    #[test]
    fn the_example_is_what_the_command_prints() {
        let names = ["xmpp1", "xmpp2", "xmpp3"];
        let peers = names
            .map(|name| HostPort::new(&format!("{name}.example.test"), 7222).expect("an address"));
        let members: Vec<_> = names.into_iter().zip(&peers).collect();
        let example = include_str!("../../../../../deploy/examples/jitsi/haproxy.cfg");
        assert_eq!(configuration(&members, [5222, 5280, 9090], None), example);
    }

    #[test]
    fn listening_for_jitsi_keeps_what_an_administrator_has_set() {
        let dir = tempfile::tempdir().expect("a directory");
        let home = Home::new(dir.path().to_owned());
        let own = "[clients]\nlisten = \"192.0.2.30:5222\"\ntrusted_proxies = [\"192.0.2.7\"]\nbytes_per_second = 5000\n\
                   [metrics]\nlisten = \"127.0.0.1:9100\"\n";
        home.write(NAME, own).expect("written");
        let listen = || {
            let proxies = ["192.0.2.7", "10.0.0.0/8"]
                .map(|it| it.parse().expect("a network"))
                .to_vec();
            Listen {
                proxies,
                participants: None,
            }
            .execute(&home, Output::Text)
            .expect("done")
            .text
        };
        let changes = "clients.http_listen = \"192.0.2.30:5280\"\nmetrics.listen = \"192.0.2.30:9100\"\n\
                       clients.trusted_proxies = [\"192.0.2.7\", \"10.0.0.0/8\"]\nclients.anonymous_users = 10000\nSuccess";
        let told = listen();
        assert!(told.starts_with(changes), "{told}");
        assert!(listen().contains("already"));
    }
}
