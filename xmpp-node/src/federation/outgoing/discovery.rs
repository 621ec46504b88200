//! Finds the addresses of a remote domain (RFC 6120, 3.2; XEP-0368; RFC 2782), and removes those
//! that are not allowed.
//!
//! | The domain has | Targets |
//! |---|---|
//! | a fixed address in the settings | that one, even if it is private |
//! | SRV records for `_xmpps-server` or `_xmpp-server` | those of both, in one order |
//! | only the SRV target `.` | none |
//! | no SRV records, or no answer for them | the domain itself, at port 5269 |
//!
//! Bounds: 8 targets, 4 addresses of each family for a target, and 5 s for each of the two rounds
//! of lookups.

use std::fmt;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures::future::join_all;
use ipnet::IpNet;
use tokio::time::timeout;
use xmpp_core::modules::federation::{Address, Settings};
use xmpp_core::router::LinkFailureKind;
use xmpp_core::srv::{self, Target};
use xmpp_core::stream::server::ascii_name;

use super::addresses::is_allowed;
use super::failure::Failure;
use super::network::Network;

/// A remote domain, with the settings that say where it may be reached.
#[derive(Debug, Clone)]
pub(super) struct Destination {
    pub(super) domain: String,
    fixed: Option<Address>,
    networks: Vec<IpNet>,
}

/// An address that may be dialled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Candidate {
    pub(super) host: String,
    pub(super) address: SocketAddr,
    pub(super) direct_tls: bool,
}

/// The candidates of a domain in the order of their attempts. There is at least one.
#[derive(Debug)]
pub(super) struct Discovered {
    pub(super) candidates: Vec<Candidate>,
    /// A lookup that has failed, so that candidates may be missing.
    pub(super) dns_error: Option<String>,
}

impl Destination {
    pub(super) fn new(settings: &Settings, domain: &str) -> Self {
        let networks = settings.networks.iter().filter_map(|it| it.parse().ok());
        Self {
            domain: domain.to_owned(),
            fixed: settings.addresses.get(domain).cloned(),
            networks: networks.collect(),
        }
    }

    /// Looks the candidates up.
    pub(super) async fn discover(&self, network: &dyn Network) -> Result<Discovered, Failure> {
        let mut dns_error = None;
        let targets = self.targets(network, &mut dns_error).await;
        let answers = join_all(targets.iter().map(|it| addresses(network, &it.host))).await;

        let mut candidates = Vec::new();
        let mut refused = None;
        for (target, answer) in targets.iter().zip(answers) {
            let found = answer.unwrap_or_else(|error| {
                dns_error = Some(error);
                Vec::new()
            });
            let (allowed, others): (Vec<_>, Vec<_>) = found
                .into_iter()
                .partition(|it| self.fixed.is_some() || is_allowed(*it, &self.networks));
            refused = refused.or_else(|| others.first().copied());
            candidates.extend(alternating(allowed).map(|ip| Candidate {
                host: target.host.trim_end_matches('.').to_owned(),
                address: SocketAddr::new(ip, target.port),
                direct_tls: target.direct_tls,
            }));
        }

        if !candidates.is_empty() {
            return Ok(Discovered {
                candidates,
                dns_error,
            });
        }

        let domain = &self.domain;
        Err(match (dns_error, refused, targets.first()) {
            (Some(error), ..) => Failure::new(LinkFailureKind::Dns, error),
            (None, Some(address), _) => Failure::new(
                LinkFailureKind::Forbidden,
                format!(
                    "{domain} resolves to {address}, which is not public and not in an allowed network"
                ),
            ),
            (None, None, Some(target)) => Failure::new(
                LinkFailureKind::NotFound,
                format!(
                    "{} has no A or AAAA record",
                    target.host.trim_end_matches('.')
                ),
            ),
            (None, None, None) => Failure::new(
                LinkFailureKind::NotFound,
                format!("according to DNS, {domain} does not accept connections from servers"),
            ),
        })
    }

    async fn targets(&self, network: &dyn Network, dns_error: &mut Option<String>) -> Vec<Address> {
        let at_default_port = |host| Address {
            host,
            port: DEFAULT_PORT,
            direct_tls: false,
        };

        if let Some(fixed) = &self.fixed {
            return vec![fixed.clone()];
        }
        if literal(&self.domain).is_some() {
            return vec![at_default_port(self.domain.clone())];
        }
        let Some(name) = ascii_name(&self.domain) else {
            return Vec::new();
        };

        let owners = ["_xmpps-server", "_xmpp-server"].map(|it| format!("{it}._tcp.{name}."));
        let (direct, starttls) = tokio::join!(
            bounded(&owners[0], network.services(&owners[0])),
            bounded(&owners[1], network.services(&owners[1]))
        );
        let [direct, starttls] = [direct, starttls].map(|answer| {
            answer.unwrap_or_else(|error| {
                *dns_error = Some(error);
                Vec::new()
            })
        });
        if direct.is_empty() && starttls.is_empty() {
            return vec![at_default_port(format!("{name}."))];
        }

        let records = direct.iter().take(MAX_RECORDS);
        let records = records.chain(starttls.iter().take(MAX_RECORDS));
        let mut records: Vec<Target> = records.filter(|it| it.host != ".").cloned().collect();
        // RFC 2782 leaves the order of records with weight 0 open.
        fastrand::shuffle(&mut records);
        let ordered = srv::order(records, &mut |max| fastrand::u32(0..=max));
        let target = |record: Target| Address {
            direct_tls: direct.contains(&record),
            port: record.port,
            host: record.host,
        };
        ordered.into_iter().take(MAX_TARGETS).map(target).collect()
    }
}

impl fmt::Display for Candidate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match literal(&self.host) {
            Some(_) => write!(f, "{}", self.address),
            None => write!(f, "{} ({})", self.host, self.address),
        }
    }
}

/// The address if `host` is one, with or without brackets.
pub(super) fn literal(host: &str) -> Option<IpAddr> {
    host.trim_matches(['[', ']']).parse().ok()
}

async fn addresses(network: &dyn Network, host: &str) -> Result<Vec<IpAddr>, String> {
    match literal(host) {
        Some(address) => Ok(vec![address]),
        None => bounded(host, network.addresses(host)).await,
    }
}

async fn bounded<T>(name: &str, lookup: impl Future<Output = io::Result<T>>) -> Result<T, String> {
    let answer = timeout(LOOKUP_TIMEOUT, lookup).await;
    answer
        .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
        .map_err(|error| format!("the DNS lookup of {name} failed: {error}"))
}

/// Some of the addresses, IPv6 and IPv4 in turn (RFC 8305, 4).
fn alternating(mut addresses: Vec<IpAddr>) -> impl Iterator<Item = IpAddr> {
    // Later attempts must also reach the others.
    fastrand::shuffle(&mut addresses);
    let (v6, v4): (Vec<_>, Vec<_>) = addresses.into_iter().partition(IpAddr::is_ipv6);
    (0..MAX_ADDRESSES)
        .flat_map(move |at| [v6.get(at).copied(), v4.get(at).copied()])
        .flatten()
}

const DEFAULT_PORT: u16 = 5269;
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
/// Ordering takes quadratic time.
const MAX_RECORDS: usize = 64;
const MAX_TARGETS: usize = 8;
const MAX_ADDRESSES: usize = 4;
