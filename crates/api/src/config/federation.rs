//! `[federation]`: the listeners for remote servers, and their limits.
//!
//! Other programs construct [`Config`], so it cannot gain a field. [`File`] has both.

use std::net::SocketAddr;

use serde::{Deserialize, Deserializer};

use super::check::Range;
use super::proxies::validate_networks;
use super::{
    Admin, Clients, Cluster, Component, Config, Limits, Metrics, Network, Node, Peer, Relay, Store,
    Timing, ValidationError, Web, Xmpp, listen_or_off,
};

/// The port for STARTTLS (RFC 6120, 14.7). The one for direct TLS follows it.
const PORT: u16 = 5269;

/// A node's configuration file with all sections.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "Sections")]
pub struct File {
    /// All sections but `[federation]`.
    pub config: Config,
    /// The listeners for remote servers.
    pub federation: Federation,
}

/// `[federation]`: the listeners for remote servers. They are open only while federation is enabled
/// for the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Federation {
    /// Address and port of the STARTTLS listener, or `"off"`. It is open only while
    /// [federation](../how-to/federation.md) is enabled. Default port 5269: the IP address is
    /// that of `clients.listen`, and the `--port-offset` of `xmpp init` is added to the port.
    #[serde(deserialize_with = "explicit")]
    pub listen: Option<Option<SocketAddr>>,
    /// Address and port of the direct TLS listener (XEP-0368), or `"off"`. Default port 5270: the
    /// address is chosen as for `listen`.
    #[serde(deserialize_with = "explicit")]
    pub direct_listen: Option<Option<SocketAddr>>,
    /// IP addresses and networks of the proxies that send the address of a remote server by the
    /// PROXY protocol, version 1 or 2; at most 256. Default none.
    pub trusted_proxies: Vec<Network>,
    /// Maximum number of connections from remote servers. They do not count towards
    /// `limits.connections`. At three quarters of this limit, a new stream replaces one of the
    /// domain that has the most. Default 2 048; 1 to 100 000.
    pub streams: u32,
    /// Maximum number of connections from one IP address or IPv6 /64 network. Default 256; 1 to
    /// 100 000.
    pub streams_per_address: u32,
    /// Maximum number of streams from one remote domain. At this limit, a new stream replaces the
    /// oldest. Default 128; 1 to 100 000.
    pub streams_per_domain: u32,
    /// Rate limit for one remote domain on this node, in stanzas per second. All remote domains
    /// together may send four times as many. Excess stanzas are delayed, not rejected. Default
    /// 10 000; 1 to 1 000 000.
    pub stanzas_per_second: u32,
    /// The same in bytes per second. Default 8 388 608; 1 024 to 1 073 741 824.
    pub bytes_per_second: u64,
}

impl Default for Federation {
    fn default() -> Self {
        Self {
            listen: None,
            direct_listen: None,
            trusted_proxies: Vec::new(),
            streams: 2048,
            streams_per_address: 256,
            streams_per_domain: 128,
            stanzas_per_second: 10_000,
            bytes_per_second: 8 << 20,
        }
    }
}

impl File {
    /// The addresses of the listeners for remote servers, each with whether it uses direct TLS.
    #[must_use]
    pub fn federation_listeners(&self) -> Vec<(SocketAddr, bool)> {
        let Self { config, federation } = self;
        let clients = config.clients.as_ref();
        let served = clients.and_then(|it| it.listen.or(it.direct_listen));
        let ip = served.unwrap_or(config.component.listen).ip();
        let mut all = Vec::new();
        for (set, is_direct) in [(federation.listen, false), (federation.direct_listen, true)] {
            let port = PORT + self.port_offset() + u16::from(is_direct);
            let Some(address) = set.unwrap_or_else(|| Some(SocketAddr::new(ip, port))) else {
                continue;
            };
            all.push((address, is_direct));
            if !address.ip().is_unspecified() {
                let further = config.xmpp.also_at.iter().filter(|it| **it != address.ip());
                all.extend(further.map(|it| (SocketAddr::new(*it, address.port()), is_direct)));
            }
            all.extend(
                super::floating_listeners(&config.xmpp.floating_addresses, ip, address)
                    .map(|it| (it, is_direct)),
            );
        }
        all
    }

    /// All validation errors.
    #[must_use]
    pub fn validation_errors(&self) -> Vec<ValidationError> {
        let section = &self.federation;
        let mut errors = self.config.validation_errors();
        let mut note = |key: &str, reason: Option<&str>| {
            errors.extend(
                reason.map(|reason| ValidationError::new(format!("federation.{key}"), reason)),
            );
        };
        note(
            "trusted_proxies",
            validate_networks(&section.trusted_proxies),
        );
        let count = |name, value: u32, max| Range::number(name, value.into(), 1, max);
        for range in [
            count("streams", section.streams, 100_000),
            count("streams_per_address", section.streams_per_address, 100_000),
            count("streams_per_domain", section.streams_per_domain, 100_000),
            count("stanzas_per_second", section.stanzas_per_second, 1_000_000),
            Range::number("bytes_per_second", section.bytes_per_second, 1024, 1 << 30),
        ] {
            note(range.name, range.validation_error().as_deref());
        }
        // A default address is not checked: a node without federation may use that port for
        // something else.
        let explicit = [
            ("federation.listen", section.listen.flatten()),
            ("federation.direct_listen", section.direct_listen.flatten()),
        ];
        self.config
            .check_listeners(&explicit, &mut |key: &str, reason: Option<&str>| {
                if let Some(key) = key.strip_prefix("federation.") {
                    note(key, reason);
                }
            });
        errors
    }

    /// The number by which both the component port and the peer port are above their defaults, or
    /// 0.
    fn port_offset(&self) -> u16 {
        let above = |set: SocketAddr, usual: SocketAddr| set.port().checked_sub(usual.port());
        let component = above(self.config.component.listen, super::component_listen());
        let peer = above(self.config.peer.listen, super::peer_listen());
        peer.filter(|_| peer == component).unwrap_or(0)
    }
}

fn explicit<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Option<SocketAddr>>, D::Error> {
    listen_or_off::deserialize(deserializer).map(Some)
}

/// The sections as the file has them.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Sections {
    node: Node,
    xmpp: Xmpp,
    component: Component,
    clients: Option<Clients>,
    #[serde(default)]
    federation: Federation,
    peer: Peer,
    #[serde(default)]
    admin: Admin,
    #[serde(default)]
    metrics: Metrics,
    #[serde(default)]
    web: Web,
    #[serde(default)]
    cluster: Cluster,
    #[serde(default)]
    store: Store,
    #[serde(default)]
    limits: Limits,
    #[serde(default)]
    timing: Timing,
    #[serde(default)]
    relay: Vec<Relay>,
}

impl From<Sections> for File {
    fn from(sections: Sections) -> Self {
        let config = Config {
            node: sections.node,
            xmpp: sections.xmpp,
            component: sections.component,
            clients: sections.clients,
            peer: sections.peer,
            admin: sections.admin,
            metrics: sections.metrics,
            web: sections.web,
            cluster: sections.cluster,
            store: sections.store,
            limits: sections.limits,
            timing: sections.timing,
            relays: sections.relay,
        };
        let federation = sections.federation;
        Self { config, federation }
    }
}

impl<'de> Deserialize<'de> for Config {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        File::deserialize(deserializer).map(|file| file.config)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(component: u16, peer: u16, more: &str) -> File {
        let text = format!(
            "[node]\nname = 'a'\ndir = 'd'\n[xmpp]\ndomain = 'a.test'\n\
             [component]\nlisten = '192.0.2.1:{component}'\ncertificate = 'c'\nkey = 'k'\n\
             [peer]\nlisten = '192.0.2.1:{peer}'\nadvertise = 'a:1'\ncertificate = 'c'\nkey = 'k'\nca = 'c'\n{more}"
        );
        let file: File = toml::from_str(&text).expect("a file");
        assert_eq!(
            toml::from_str::<Config>(&text).expect("a file"),
            file.config
        );
        file
    }

    #[test]
    fn the_listeners_follow_the_other_ports_unless_they_are_set() {
        let clients = "[clients]\nlisten = '192.0.2.2:443'";
        let set = "[federation]\nlisten = 'off'\ndirect_listen = '[::1]:443'";
        for (component, peer, more, expected) in [
            (5223, 7222, "", "192.0.2.1:5269 false, 192.0.2.1:5270 true"),
            (5323, 7322, "", "192.0.2.1:5369 false, 192.0.2.1:5370 true"),
            (
                5347,
                7222,
                clients,
                "192.0.2.2:5269 false, 192.0.2.2:5270 true",
            ),
            (5223, 7222, set, "[::1]:443 true"),
        ] {
            let all = file(component, peer, more).federation_listeners();
            let all: Vec<_> = all
                .iter()
                .map(|(at, direct)| format!("{at} {direct}"))
                .collect();
            assert_eq!(all.join(", "), expected);
        }
    }

    #[test]
    fn only_keys_that_are_set_can_be_wrong() {
        assert_eq!(file(5269, 7222, "").validation_errors(), []);
        let wrong = file(
            5223,
            7222,
            "[federation]\nlisten = '[::]:7222'\nstreams = 0",
        );
        let errors: Vec<_> = wrong
            .validation_errors()
            .iter()
            .map(ToString::to_string)
            .collect();
        let expected = [
            "federation.streams: 0 is out of range: must be 1 to 100000",
            "federation.listen: [::]:7222 is already used by peer.listen",
        ];
        assert_eq!(errors, expected);
    }
}
