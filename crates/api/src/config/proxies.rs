//! Trusted proxies: whose word for a peer's address a node takes.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use ipnet::IpNet;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Clients;

/// Maximum number of networks; sufficient for the list of a large proxy provider.
const MAX_NETWORKS: usize = 256;

/// An IP address, or a network such as `192.0.2.0/24`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Network(IpNet);

impl Network {
    /// Whether an address is in the network, even if a dual-stack socket reports it as IPv6.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.contains(&address.to_canonical())
    }

    /// Whether all addresses of `other` are in this network.
    #[must_use]
    pub fn covers(&self, other: &Self) -> bool {
        self.0.contains(&other.0)
    }
}

impl FromStr for Network {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let address = text.parse().map(|it: IpAddr| it.to_canonical().into());
        address.or_else(|_| text.parse()).map(Self).map_err(|_| {
            format!("{text:?} is neither an IP address nor a network such as \"192.0.2.0/24\"")
        })
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Serialize for Network {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Network {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?
            .parse()
            .map_err(D::Error::custom)
    }
}

/// A listener of `[clients]`, by its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Listener {
    /// STARTTLS.
    #[serde(rename = "listen")]
    StartTls,
    /// Direct TLS.
    #[serde(rename = "direct_listen")]
    Direct,
    /// WebSocket inside TLS.
    #[serde(rename = "websocket_listen")]
    WebSocket,
    /// WebSocket without TLS.
    #[serde(rename = "http_listen")]
    Http,
}

impl Clients {
    /// The validation errors of the proxy keys, as key and reason.
    pub(super) fn validate_proxies(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let alone = self.trusted_proxies.is_empty();
        let rules = [
            (
                "http_listen",
                alone && self.http_listen.is_some(),
                "needs clients.trusted_proxies: without TLS, only trusted proxies may connect",
            ),
            (
                "proxy_protocol",
                alone && !self.proxy_protocol.is_empty(),
                "needs clients.trusted_proxies: only trusted proxies may send a PROXY header",
            ),
        ];
        let broken = rules.into_iter().filter(|(_, broken, _)| *broken);
        let many = validate_networks(&self.trusted_proxies);
        broken
            .map(|(key, _, reason)| (key, reason))
            .chain(many.map(|reason| ("trusted_proxies", reason)))
    }
}

/// Validates a list of trusted proxies.
pub(super) fn validate_networks(networks: &[Network]) -> Option<&'static str> {
    (networks.len() > MAX_NETWORKS).then_some("must not list more than 256 addresses and networks")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_is_an_address_or_a_prefix() {
        for (network, inside, outside) in [
            ("192.0.2.7", "::ffff:192.0.2.7", "192.0.2.8"),
            ("::ffff:192.0.2.7", "192.0.2.7", "::1"),
            ("192.0.2.9/24", "192.0.2.200", "192.0.3.1"),
            ("2001:db8::/32", "2001:db8:1::1", "2001:db9::1"),
        ] {
            let network: Network = network.parse().expect("a network");
            let found =
                [inside, outside].map(|it| network.contains(it.parse().expect("an address")));
            assert_eq!(found, [true, false], "{network}");
        }
        for bad in ["", "proxy.example.test", "192.0.2.0/33", "192.0.2.1:80"] {
            assert!(bad.parse::<Network>().is_err(), "{bad}");
        }
    }

    #[test]
    fn plain_http_and_the_proxy_protocol_need_trusted_proxies() {
        let keys = |text: &str| {
            let clients: Clients = toml::from_str(text).expect("a section");
            clients
                .validate_proxies()
                .map(|(key, _)| key)
                .collect::<Vec<_>>()
        };
        let both = "http_listen = '[::]:5280'\nproxy_protocol = ['listen']";
        assert_eq!(keys(both), ["http_listen", "proxy_protocol"]);
        assert!(keys(&format!("{both}\ntrusted_proxies = ['::1']")).is_empty());
    }
}
