//! The DNS records that lead clients, bridges, browsers and remote servers to all members, as lines
//! of a zone file.
//!
//! A node knows all of its own ports, but only one of each other member. So it takes the others to
//! differ from its own by as much as that one, as they do with `--port-offset`.
//!
//! Floating addresses get the preferred SRV records. The members keep theirs, because the host of a
//! crashed node refuses connections for up to a second before the address moves, and ejabberd would
//! then bounce stanzas for minutes.

mod acme;

use std::net::{IpAddr, SocketAddr};

use serde::Serialize;
use xmpp_admin::connection::AdminClient;
use xmpp_doctor::records::{FLOATING, TTL, https_host};
use xmpp_node_api::admin::{FederationState, call};
use xmpp_node_api::status::{FederationPort, NodeStatus};

use crate::{Answer, Failure, Output};

/// The records of a cluster.
#[derive(Debug, Serialize)]
pub(crate) struct Records {
    /// The lines. One that begins with `;` is a comment on what cannot be known here.
    records: Vec<String>,
}

/// The domain, and the ports of the node that was asked.
struct Served<'a> {
    domain: &'a str,
    /// The other domains at which people log in.
    further: Vec<&'a str>,
    /// The name and the port of each service with SRV records.
    services: Vec<(&'static str, u16)>,
    /// The host and port of the URL for files, if that leads to the nodes themselves and not to a
    /// proxy.
    browsers: Option<(String, u16)>,
    /// The ports that are confined to another network, and therefore closed on the floating
    /// addresses.
    internal_ports: Vec<u16>,
}

struct Member<'a> {
    name: &'a str,
    host: &'a str,
    /// How much higher its ports are.
    offset: i32,
    /// Whether this is a floating address, which stands for whichever member holds it.
    is_floating_address: bool,
}

/// Runs `xmpp cluster dns`.
pub(crate) async fn show(client: &AdminClient, output: Output) -> Result<Answer, Failure> {
    let records = Records::of(client).await?;
    Answer::of(output, &records, || records.lines())
}

impl Records {
    pub(crate) async fn of(client: &AdminClient) -> Result<Self, Failure> {
        let url = client
            .request(call::ShowChat {})
            .await?
            .upload
            .map(|it| it.url);
        let status = client.status().await?;
        let serves = status.serves.as_ref();
        let serves =
            serves.ok_or_else(|| Failure::Local("the node reports no ports".to_owned()))?;
        let port = |it: Option<SocketAddr>| it.map(|it| it.port());
        let services = [
            ("_xmpp-client", serves.client),
            ("_xmpps-client", serves.client_direct),
            ("_xmpp-component", Some(serves.component)),
        ];
        let websocket = status.web_apps.as_ref().and_then(|it| it.websocket);
        let browsers = url.as_deref().and_then(https_host);
        let main = serves
            .client
            .or(serves.client_direct)
            .unwrap_or(serves.component);
        let internal_ports = services.iter().filter_map(|(_, at)| *at).chain(websocket);
        let internal_ports =
            internal_ports.filter(|it| it.ip() != main.ip() && !it.ip().is_unspecified());
        let internal_ports = internal_ports.map(|it| it.port()).collect();
        let served = Served {
            domain: &serves.domain,
            further: status
                .chat_domains()
                .filter(|it| !it.first)
                .map(|it| it.name.as_str())
                .collect(),
            services: services
                .into_iter()
                .filter_map(|(name, at)| Some((name, port(at)?)))
                .collect(),
            browsers: browsers.filter(|(_, at)| Some(*at) == port(websocket)),
            internal_ports,
        };
        let own = serves.client.unwrap_or(serves.component).port();
        let floating = floating_hosts(&status);
        let members = members(&status, own, &floating);
        let domains = [&[served.domain], &served.further[..]].concat();
        let mut all =
            Self::new(&served, &members).with_acme(status.acme.as_ref(), &domains, &members);
        if status.federation.is_some() {
            let state = client.request(call::ShowFederation {}).await?;
            all.add_servers(&serves.domain, &members, &state);
        }
        Ok(all)
    }

    /// Only the records that remote servers need.
    pub(crate) fn of_federation(status: &NodeStatus, state: &FederationState) -> Self {
        let served = Served {
            domain: status.serves.as_ref().map_or("", |it| &it.domain),
            further: Vec::new(),
            services: Vec::new(),
            internal_ports: Vec::new(),
            browsers: None,
        };
        let floating = floating_hosts(status);
        let members = members(status, 0, &floating);
        let mut all = Self::new(&served, &members);
        all.add_servers(served.domain, &members, state);
        all
    }

    /// Adds the SRV records for remote servers. Each member has reported its own ports for them.
    fn add_servers(&mut self, domain: &str, members: &[Member<'_>], state: &FederationState) {
        let is_floating = |ip| {
            members
                .iter()
                .any(|it| it.is_floating_address && it.host.parse() == Ok(ip))
        };
        let mut lines = Vec::new();
        for member in members {
            let reported = state
                .members
                .iter()
                .find(|it| match member.is_floating_address {
                    true => it.status.iter().flat_map(|it| &it.ports).any(|port| {
                        is_floating(port.address.ip()) || port.address.ip().is_unspecified()
                    }),
                    false => it.name == member.name,
                });
            let Some(status) = reported.and_then(|it| it.status.as_ref()) else {
                self.records.push(format!("; the records of {} for remote servers are missing, because it has not reported its ports", member.name));
                continue;
            };
            for port in &status.ports {
                let ip = port.address.ip();
                if member.is_floating_address && !is_floating(ip) && !ip.is_unspecified() {
                    continue;
                }

                if !member.is_floating_address && !is_floating(ip) {
                    lines.extend(member.other_family(domain, ip));
                }
                let priority = member.priority(FederationPort::srv_priority(port.direct_tls));
                let number = port.address.port();
                let target = member.target(domain);
                let data = format!("{priority} 50 {number} {target}.");
                let owners = status
                    .names
                    .iter()
                    .map(|it| format!("{}._tcp.{}", port.service(), it.name));
                lines.extend(owners.map(|owner| line(domain, &owner, "SRV", &data)));
            }
        }
        lines.sort();
        // A member with several IP addresses reports each port once for each.
        lines.dedup();
        self.records.extend(lines);
    }

    fn new(served: &Served<'_>, members: &[Member<'_>]) -> Self {
        let domain = served.domain;
        let line = |name: &str, kind: &str, data: &str| line(domain, name, kind, data);
        let address = |name: &str, member: &Member<'_>| match member.host.parse() {
            Ok(IpAddr::V4(_)) => Some(line(name, "A", member.host)),
            Ok(IpAddr::V6(_)) => Some(line(name, "AAAA", member.host)),
            Err(_) => None,
        };
        let mut records: Vec<String> = members
            .iter()
            .filter_map(|it| address(&it.target(domain), it))
            .collect();
        let first = served.services.iter().map(|it| (domain, it));
        let of_clients = || {
            served
                .services
                .iter()
                .filter(|(service, _)| service.ends_with("-client"))
        };
        let further = served
            .further
            .iter()
            .flat_map(|name| of_clients().map(move |it| (*name, it)));
        for (name, (service, port)) in first.chain(further) {
            let serving = members
                .iter()
                .filter(|it| !it.is_floating_address || !served.internal_ports.contains(port));
            records.extend(serving.map(|it| {
                let port = i32::from(*port) + it.offset;
                let data = format!("{} 50 {port} {}.", it.priority(10), it.target(domain));
                line(&format!("{service}._tcp.{name}"), "SRV", &data)
            }));
        }
        // All floating addresses have one name.
        records.dedup();

        if let Some((name, port)) = &served.browsers {
            let internal_ports = served.internal_ports.contains(port);
            // A URL has one port, so members with another one are left out.
            for member in for_browsers(members, internal_ports).filter(|it| it.offset == 0) {
                let unknown =
                    || format!("; {name}. also needs an address record for {}", member.host);
                let record = address(name, member).unwrap_or_else(unknown);
                if !records.contains(&record) {
                    records.push(record);
                }
            }
        }
        Self { records }
    }

    /// The records after a sentence about them.
    pub(crate) fn text(&self) -> String {
        format!("Publish these DNS records:\n{}", self.lines())
    }

    fn lines(&self) -> String {
        self.records.iter().map(|it| format!("{it}\n")).collect()
    }
}

impl Member<'_> {
    /// The priority of its SRV record for a service whose members have the `usual` one.
    const fn priority(&self, usual: u16) -> u16 {
        if self.is_floating_address {
            usual - 5
        } else {
            usual
        }
    }

    /// The record for an address at which it listens, if it advertises an address of the other IP
    /// version.
    fn other_family(&self, domain: &str, ip: IpAddr) -> Option<String> {
        let kind = match (self.host.parse().ok()?, ip) {
            _ if ip.is_unspecified() || ip.is_loopback() => return None,
            (IpAddr::V4(_), IpAddr::V6(_)) => "AAAA",
            (IpAddr::V6(_), IpAddr::V4(_)) => "A",
            _ => return None,
        };
        Some(line(domain, &self.target(domain), kind, &ip.to_string()))
    }

    /// The name of its host in DNS.
    fn target(&self, domain: &str) -> String {
        if self.host.parse::<IpAddr>().is_err() {
            return self.host.trim_end_matches('.').to_owned();
        }
        let suffix = format!(".{domain}");
        format!("{}{suffix}", self.name.trim_end_matches(&suffix))
    }
}

/// A record, aligned with those of `domain`.
fn line(domain: &str, name: &str, kind: &str, data: &str) -> String {
    let width = domain.len() + "_xmpp-component._tcp..".len();
    format!("{:width$} {TTL} IN {kind} {data}", format!("{name}."))
}

/// Where a name without SRV records should lead. Browsers would wait for a silent member, so
/// floating addresses replace the members, unless the port is among the `internal_ports` of another
/// network.
fn for_browsers<'a>(
    members: &'a [Member<'a>],
    internal_ports: bool,
) -> impl Iterator<Item = &'a Member<'a>> {
    let is_floating_address = !internal_ports && members.iter().any(|it| it.is_floating_address);
    members
        .iter()
        .filter(move |it| it.is_floating_address == is_floating_address)
}

fn floating_hosts(status: &NodeStatus) -> Vec<String> {
    let addresses = status.floating_addresses();
    addresses.iter().map(ToString::to_string).collect()
}

/// The `floating` addresses, and all members by their names. `own` is the port of this node that
/// corresponds to `served_port` of the others.
fn members<'a>(status: &'a NodeStatus, own: u16, floating: &'a [String]) -> Vec<Member<'a>> {
    let others = status.peers.iter().map(|peer| {
        let peer_ports = (peer.address.port(), status.address.port());
        let (theirs, ours) = peer.served_port.map_or(peer_ports, |port| (port, own));
        Member {
            name: &peer.name,
            host: peer.address.host(),
            offset: i32::from(theirs) - i32::from(ours),
            is_floating_address: false,
        }
    });
    let itself = Member {
        name: &status.name,
        host: status.address.host(),
        offset: 0,
        is_floating_address: false,
    };
    let floating = floating.iter().map(|host| Member {
        name: FLOATING,
        host,
        offset: 0,
        is_floating_address: true,
    });
    let mut all: Vec<_> = floating.chain(others).chain([itself]).collect();
    all.sort_by_key(|it| (!it.is_floating_address, it.name));
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_address_gets_its_records() {
        let served = Served {
            domain: "a.test",
            further: Vec::new(),
            internal_ports: Vec::new(),
            services: vec![("_xmpp-client", 5222)],
            browsers: Some(("chat.a.test".to_owned(), 5443)),
        };
        let srv = "_xmpp-client._tcp.a.test. SRV 10 50";
        for (name, host, offset, expected) in [
            (
                "one",
                "192.0.2.1",
                0,
                format!("one.a.test. A 192.0.2.1|{srv} 5222 one.a.test.|chat.a.test. A 192.0.2.1"),
            ),
            (
                "one.a.test",
                "2001:db8::1",
                0,
                format!(
                    "one.a.test. AAAA 2001:db8::1|{srv} 5222 one.a.test.|chat.a.test. AAAA 2001:db8::1"
                ),
            ),
            (
                "chat",
                "192.0.2.1",
                0,
                format!("chat.a.test. A 192.0.2.1|{srv} 5222 chat.a.test."),
            ),
            (
                "one",
                "192.0.2.1",
                -100,
                format!("one.a.test. A 192.0.2.1|{srv} 5122 one.a.test."),
            ),
            (
                "one",
                "b.test",
                0,
                format!(
                    "{srv} 5222 b.test.|; chat.a.test. also needs an address record for b.test"
                ),
            ),
        ] {
            let lines = Records::new(
                &served,
                &[Member {
                    name,
                    host,
                    offset,
                    is_floating_address: false,
                }],
            )
            .records;
            let found = lines.join("|").replace(" 3600 IN", "");
            assert_eq!(
                found.split_whitespace().collect::<Vec<_>>().join(" "),
                expected
            );
        }
    }

    #[test]
    fn floating_addresses_are_preferred_and_replace_the_members_for_browsers() {
        let served = Served {
            domain: "a.test",
            further: Vec::new(),
            internal_ports: Vec::new(),
            services: vec![("_xmpp-client", 5222)],
            browsers: Some(("chat.a.test".to_owned(), 5443)),
        };
        let members = [
            (FLOATING, "192.0.2.100"),
            (FLOATING, "2001:db8::100"),
            ("one", "192.0.2.1"),
        ];
        let members = members.map(|(name, host)| Member {
            name,
            host,
            offset: 0,
            is_floating_address: name == FLOATING,
        });

        let found = Records::new(&served, &members).records.join("|");
        let found = found.replace(" 3600 IN", "");
        assert_eq!(
            found.split_whitespace().collect::<Vec<_>>().join(" "),
            "floating.a.test. A 192.0.2.100|floating.a.test. AAAA 2001:db8::100|one.a.test. A 192.0.2.1|\
             _xmpp-client._tcp.a.test. SRV 5 50 5222 floating.a.test.|_xmpp-client._tcp.a.test. SRV 10 50 5222 one.a.test.|\
             chat.a.test. A 192.0.2.100|chat.a.test. AAAA 2001:db8::100"
        );

        // A port that is confined to another network is closed on the floating addresses.
        let served = Served {
            internal_ports: vec![5443],
            ..served
        };
        let records = Records::new(&served, &members).records;
        let targets = records.iter().filter(|it| it.starts_with("chat."));
        let targets = targets.filter_map(|it| it.split_whitespace().last());
        assert_eq!(targets.collect::<Vec<_>>(), ["192.0.2.1"]);
    }

    #[test]
    fn a_member_with_both_ip_versions_gets_a_second_address_record() {
        for (host, listening, expected) in [
            ("192.0.2.1", "2001:db8::1", Some("AAAA 2001:db8::1")),
            ("2001:db8::1", "192.0.2.1", Some("A 192.0.2.1")),
            ("192.0.2.1", "10.0.0.1", None),
            ("192.0.2.1", "::", None),
            ("192.0.2.1", "::1", None),
            ("b.test", "2001:db8::1", None),
        ] {
            let member = Member {
                name: "one",
                host,
                offset: 0,
                is_floating_address: false,
            };
            let record = member.other_family("a.test", listening.parse().expect("an address"));
            let data = record.as_deref().and_then(|it| it.split(" IN ").nth(1));
            assert_eq!(data, expected, "{host} at {listening}");
        }
    }

    #[test]
    fn a_further_domain_leads_its_clients_to_the_same_hosts() {
        let served = Served {
            domain: "a.test",
            further: vec!["b.test"],
            internal_ports: Vec::new(),
            services: vec![("_xmpp-client", 5222), ("_xmpp-component", 5347)],
            browsers: None,
        };
        let member = Member {
            name: "one",
            host: "192.0.2.1",
            offset: 0,
            is_floating_address: false,
        };
        let records = Records::new(&served, &[member]).records;
        let further = records
            .iter()
            .filter(|it| it.contains("b.test"))
            .flat_map(|it| it.split_whitespace());
        assert_eq!(
            further.collect::<Vec<_>>().join(" "),
            "_xmpp-client._tcp.b.test. 3600 IN SRV 10 50 5222 one.a.test."
        );
    }
}
