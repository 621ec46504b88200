//! Decides which IP addresses a webhook may have.
//!
//! Only administrators set URLs, and most back ends are private, so private and loopback addresses
//! are allowed. A name is judged each time it is resolved, because its addresses can change.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use futures::future::BoxFuture;
use reqwest::Url;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};

use crate::federation::outgoing::addresses::{embedded, is_allowed};

/// The metadata services of clouds that are not link-local.
const METADATA: [IpAddr; 4] = [
    IpAddr::V4(Ipv4Addr::new(100, 100, 100, 200)),
    IpAddr::V4(Ipv4Addr::new(192, 0, 0, 192)),
    IpAddr::V6(Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254)),
    IpAddr::V6(Ipv6Addr::new(0xfd20, 0xce, 0, 0, 0, 0, 0, 0x254)),
];

/// Why a webhook cannot have a URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("the host or port is invalid")]
    Malformed,
    #[error(
        "{0} is a link-local, multicast, reserved or metadata address; use an ordinary address of the receiver"
    )]
    Special(IpAddr),
    #[error("{0} is a public address, so the URL must begin with https://")]
    NeedsTls(IpAddr),
}

/// Parses a URL, and judges its host if that is an address. No resolver would see such a host.
pub(crate) fn parse(url: &str) -> Result<Url, Refusal> {
    let url = Url::parse(url).map_err(|_| Refusal::Malformed)?;
    let host = url.host_str().ok_or(Refusal::Malformed)?;

    if let Ok(address) = host.trim_matches(['[', ']']).parse() {
        judge(address, may_be_public(&url))?;
    }
    Ok(url)
}

/// Some Kubernetes clusters take the addresses of their Services from a public range.
fn may_be_public(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_end_matches('.');
    url.scheme() == "https" || host.ends_with(".svc") || host.ends_with(".svc.cluster.local")
}

fn judge(address: IpAddr, may_be_public: bool) -> Result<(), Refusal> {
    if is_special(address) {
        Err(Refusal::Special(address))
    } else if !may_be_public && is_allowed(address, &[]) {
        Err(Refusal::NeedsTls(address))
    } else {
        Ok(())
    }
}

fn is_special(address: IpAddr) -> bool {
    METADATA.contains(&address)
        || match address {
            IpAddr::V4(it) => it.is_link_local() || matches!(it.octets()[0], 0 | 224..),
            IpAddr::V6(it) => match embedded(it) {
                Some(inner) => is_special(inner.into()),
                None => !(it.is_loopback() || it.is_unique_local() || is_allowed(address, &[])),
            },
        }
}

/// Finds the addresses of a name.
pub(super) type Lookup = fn(String) -> BoxFuture<'static, io::Result<Vec<IpAddr>>>;

/// The lookup of the operating system.
pub(super) fn system(name: String) -> BoxFuture<'static, io::Result<Vec<IpAddr>>> {
    Box::pin(async move {
        let found = tokio::net::lookup_host((name, 0)).await?;
        Ok(found.map(|it| it.ip()).collect())
    })
}

/// Gives the HTTP client only those addresses to which it may connect.
pub(super) struct Resolver {
    lookup: Lookup,
    may_be_public: bool,
}

impl Resolver {
    pub(super) fn new(url: &Url, lookup: Lookup) -> Self {
        Self {
            lookup,
            may_be_public: may_be_public(url),
        }
    }
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let found = (self.lookup)(name.as_str().to_owned());
        let may_be_public = self.may_be_public;

        Box::pin(async move {
            let allowed = select(found.await?, may_be_public)?.into_iter();
            let addresses: Addrs = Box::new(allowed.map(|it| SocketAddr::new(it, 0)));
            Ok(addresses)
        })
    }
}

/// The allowed addresses, or the reason why there is none.
fn select(mut found: Vec<IpAddr>, may_be_public: bool) -> Result<Vec<IpAddr>, Refusal> {
    let refusal = found.iter().find_map(|it| judge(*it, may_be_public).err());
    found.retain(|it| judge(*it, may_be_public).is_ok());

    refusal.filter(|_| found.is_empty()).map_or(Ok(found), Err)
}

/// No test here has an HTTP client, so a wrong rule cannot cause a connection.
#[cfg(test)]
mod tests {
    use super::*;

    fn verdicts(host: &str) -> [&'static str; 2] {
        ["http", "https"].map(|scheme| match parse(&format!("{scheme}://{host}/events")) {
            Ok(_) => "ok",
            Err(Refusal::Malformed) => "malformed",
            Err(Refusal::Special(_)) => "special",
            Err(Refusal::NeedsTls(_)) => "tls",
        })
    }

    #[test]
    fn an_address_in_a_url_is_judged_in_every_notation() {
        let private = "127.0.0.1:8080 10.0.0.1 172.16.0.1 192.168.1.1 100.64.0.1 [::1] [fd12::1]
            [::ffff:10.0.0.1] shop.example.test";
        let public = "192.0.2.1 3221225985 [2001:db8::1] [::ffff:192.0.2.1] [64:ff9b::192.0.2.1]";
        let special =
            "169.254.0.1 169.254.1 0xa9fe0001 0251.0376.0.1 169.254.0.1. 0.0.0.0 0 0.1.2.3
            224.0.0.1 255.255.255.255 [::] [fe80::1] [ff02::1] [::ffff:169.254.0.1] [::169.254.0.1]
            [64:ff9b::169.254.0.1] [2002:a9fe:1::1] [2001::1]";

        for (hosts, expected) in [
            (private, ["ok", "ok"]),
            (public, ["tls", "ok"]),
            (special, ["special"; 2]),
            ("example.test:70000 [::1 1.2.3.4.5", ["malformed"; 2]),
        ] {
            for host in hosts.split_whitespace() {
                assert_eq!(verdicts(host), expected, "{host}");
            }
        }
        assert!(METADATA.into_iter().all(is_special));
    }

    #[tokio::test]
    async fn the_resolver_passes_on_only_allowed_addresses() {
        let lookup: Lookup = |name| {
            let found = match name.as_str() {
                "mixed.test" => "169.254.0.1 192.0.2.1 10.0.0.1",
                "link.test" => "fe80::1",
                _ => "192.0.2.1",
            };
            let found = found.split(' ').map(|it| it.parse().expect("an address"));
            Box::pin(std::future::ready(Ok(found.collect())))
        };

        for (url, expected) in [
            ("https://mixed.test", "[192.0.2.1:0, 10.0.0.1:0]"),
            ("http://mixed.test", "[10.0.0.1:0]"),
            ("http://shop.default.svc", "[192.0.2.1:0]"),
            ("http://shop.svc.test", "192.0.2.1 is a public address"),
            ("https://link.test", "fe80::1 is a link-local"),
        ] {
            let url = parse(url).expect("a URL");
            let name = url.host_str().expect("a host").parse().expect("a name");

            let result = match Resolver::new(&url, lookup).resolve(name).await {
                Ok(addresses) => format!("{:?}", Vec::from_iter(addresses)),
                Err(error) => error.to_string(),
            };
            assert!(result.starts_with(expected), "{url}: {result}");
        }
    }
}
