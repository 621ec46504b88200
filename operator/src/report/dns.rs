//! Checks whether the SRV records for bridges lead to the cluster's members.
//!
//! [`Dns::look_up_targets`] reads the records, [`compare`] compares them with the members and is
//! pure. The name servers are those of the operator's own pod. A bridge outside the Kubernetes
//! cluster may use other name servers, whose answers the operator cannot see.
//!
//! Bounds: at most [`MAX_TARGETS`] targets of an answer are looked up, and all queries together
//! may take [`LOOKUP_TIMEOUT`].

use std::net::IpAddr;
use std::time::Duration;

use hickory_resolver::net::NetError;
use hickory_resolver::proto::rr::{Name, RData, RecordType};
use tokio::time::timeout;
use xmpp_net::dns::{self, Resolver};

use crate::build::zone_lines;
use crate::model::ExternalAddress;
use crate::model::cluster::Cluster;

/// Most targets of an answer that are looked up: more than any cluster has members.
const MAX_TARGETS: usize = 16;
/// Time for all queries together.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of [`compare`], as the condition `DnsPublished` shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DnsFinding {
    /// Whether the records are correct; `None` if that is not known.
    pub holds: Option<bool>,
    /// The reason in one word.
    pub reason: &'static str,
    /// The difference, and the lines for the zone that correct it.
    pub message: String,
}

/// The target of an SRV record, with its addresses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    /// The target's name, without the last dot.
    pub host: String,
    /// The target's port.
    pub port: u16,
    /// The target's addresses, which may be none.
    pub addresses: Vec<IpAddr>,
}

/// The client of the name servers.
#[derive(Clone, Debug, Default)]
pub struct Dns {
    resolver: Option<Resolver>,
}

/// Owner name of the SRV records that are checked: those of the Service, or those of the XMPP
/// domain for the first port that is exposed.
pub fn owner(cluster: &Cluster) -> String {
    match cluster.first_exposed_srv_port() {
        None => cluster.names.srv(),
        Some(port) => format!("_{port}._tcp.{}", cluster.spec.domain),
    }
}

/// *Pure.* Compares the SRV records that were found with the members' addresses.
pub fn compare(
    cluster: &Cluster,
    outside: &[ExternalAddress],
    found: &Result<Vec<Target>, String>,
) -> DnsFinding {
    let owner = owner(cluster);
    let finding = |holds, reason, message| DnsFinding {
        holds,
        reason,
        message,
    };

    let targets = match found {
        Ok(targets) => targets,
        Err(error) => {
            let message = format!("{owner}: the SRV records cannot be looked up: {error}");
            return finding(None, "NotAnswered", message);
        }
    };

    let Some(port) = cluster.first_exposed_srv_port() else {
        return match targets.len() {
            0 => finding(
                Some(false),
                "SrvMissing",
                format!(
                    "{owner} has no SRV record: check the Service {}, its EndpointSlices and the Kubernetes \
                     DNS server",
                    cluster.names.cluster()
                ),
            ),
            _ => finding(
                Some(true),
                "Published",
                format!(
                    "{owner} resolves to the members. This name and the records in status.dns.zone work only inside \
                     Kubernetes. To connect external bridges, set spec.expose"
                ),
            ),
        };
    };

    let lines = zone_lines(cluster, outside);
    let outside: Vec<_> = outside
        .iter()
        .filter(|it| it.port(port).is_some())
        .collect();
    if outside.is_empty() {
        let message = "no member has an external address yet".to_owned();
        return finding(None, "NoAddress", message);
    }
    if targets.is_empty() {
        let message = format!(
            "{owner} has no SRV record, according to the cluster's name servers: create these records in the zone of {}: {}",
            cluster.spec.domain,
            lines.join("; ")
        );
        return finding(Some(false), "SrvMissing", message);
    }

    let leads = |target: &Target, member: &ExternalAddress| {
        let host = &member.host;
        let to_host = target.host.eq_ignore_ascii_case(host.trim_end_matches('.'));
        let ip = host.parse().is_ok_and(|ip| target.addresses.contains(&ip));
        member.port(port) == Some(target.port) && (to_host || ip)
    };
    let missing: Vec<String> = outside
        .iter()
        .filter(|member| !targets.iter().any(|target| leads(target, member)))
        .map(|member| {
            let port = member.port(port).unwrap_or_default();
            format!("{} at {} port {port}", member.pod, member.host)
        })
        .collect();
    if !missing.is_empty() {
        let message = format!(
            "the SRV records of {owner} do not point to {}: the zone of {} should have these \
             records: {}",
            missing.join(", "),
            cluster.spec.domain,
            lines.join("; ")
        );
        return finding(Some(false), "SrvIncomplete", message);
    }

    let stale = targets
        .iter()
        .find(|target| !outside.iter().any(|member| leads(target, member)));
    if let Some(stale) = stale {
        let message = format!(
            "an SRV record of {owner} points to {} port {}, which is not a member: remove the \
             record from the zone of {}",
            stale.host, stale.port, cluster.spec.domain
        );
        return finding(Some(false), "SrvStale", message);
    }

    finding(
        Some(true),
        "Published",
        format!("{owner} resolves to every member"),
    )
}

impl Dns {
    /// A client of the name servers that the system is configured with.
    ///
    /// # Errors
    /// The configuration cannot be read.
    pub fn of_system() -> Result<Self, NetError> {
        Ok(Self {
            resolver: Some(dns::resolver(None, Duration::from_secs(1))?),
        })
    }

    /// *Reads.* The targets of the SRV records of a name; an empty list if there are no such
    /// records.
    ///
    /// # Errors
    /// Why the name servers did not answer.
    pub async fn look_up_targets(&self, owner: &str) -> Result<Vec<Target>, String> {
        let Some(resolver) = &self.resolver else {
            return Err("no name server is configured".to_owned());
        };
        let all = timeout(LOOKUP_TIMEOUT, look_up_targets(resolver, owner)).await;
        // The exact error differs between attempts, and would change the status each time.
        all.unwrap_or(Err(()))
            .map_err(|()| "the DNS lookup timed out".to_owned())
    }
}

async fn look_up_targets(resolver: &Resolver, owner: &str) -> Result<Vec<Target>, ()> {
    let nothing = |error: &NetError| error.is_nx_domain() || error.is_no_records_found();
    let answer = match resolver.lookup(absolute(owner)?, RecordType::SRV).await {
        Ok(answer) => answer,
        Err(error) if nothing(&error) => return Ok(Vec::new()),
        Err(_) => return Err(()),
    };

    let mut targets = Vec::new();
    for record in answer.answers().iter().take(2 * MAX_TARGETS) {
        let RData::SRV(srv) = &record.data else {
            continue;
        };
        // The target `.` means that the service does not exist (RFC 2782).
        if srv.target.is_root() || targets.len() >= MAX_TARGETS {
            continue;
        }

        let addresses = match resolver.lookup_ip(srv.target.clone()).await {
            Ok(found) => found.iter().collect(),
            Err(error) if nothing(&error) => Vec::new(),
            Err(_) => return Err(()),
        };
        targets.push(Target {
            host: srv.target.to_utf8().trim_end_matches('.').to_owned(),
            port: srv.port,
            addresses,
        });
    }
    Ok(targets)
}

/// The name as a fully qualified one, so that no search domain is appended.
fn absolute(name: &str) -> Result<Name, ()> {
    let mut name = Name::from_utf8(name).map_err(|_| ())?;
    name.set_fqdn(true);
    Ok(name)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::build::tests::cluster;

    fn target(host: &str, port: u16, address: &str) -> Target {
        Target {
            host: host.to_owned(),
            port,
            addresses: address.parse().into_iter().collect(),
        }
    }

    fn told(
        which: &str,
        found: Result<Vec<Target>, String>,
    ) -> (Option<bool>, &'static str, String) {
        let outside = [
            outside("xmpp-0", "192.0.2.7", &[30123]),
            outside("xmpp-1", "lb.example.net", &[5223]),
        ];
        let found = compare(&cluster(which), &outside, &found);
        (found.holds, found.reason, found.message)
    }

    /// A member whose Service has so many ports, in the order of those that a cluster can have.
    pub(crate) fn outside(pod: &str, host: &str, ports: &[u16]) -> ExternalAddress {
        let names = ["xmpp-component", "xmpp-client", "xmpps-client"].map(str::to_owned);
        ExternalAddress {
            pod: pod.to_owned(),
            host: host.to_owned(),
            other_family: None,
            ports: names.into_iter().zip(ports.iter().copied()).collect(),
        }
    }

    #[test]
    fn a_port_cannot_be_taken_for_a_part_of_the_address() {
        for (host, server) in [
            ("lb.example.net", "lb.example.net:5223"),
            ("192.0.2.7", "192.0.2.7:5223"),
            ("2001:db8::1", "[2001:db8::1]:5223"),
        ] {
            let member = outside("xmpp-0", host, &[5223]);
            assert_eq!(member.server().as_deref(), Some(server));
        }
    }

    #[test]
    fn inside_any_record_of_the_service_will_do() {
        let one = target("a.xmpp.calls.svc.cluster.local", 5223, "10.0.0.1");
        let (_, reason, message) = told("small", Ok(vec![one]));
        assert_eq!(reason, "Published");
        for words in ["status.dns.zone", "only inside Kubernetes", "spec.expose"] {
            assert!(message.contains(words), "{message}");
        }
        let (holds, reason, message) = told("small", Ok(Vec::new()));
        assert_eq!((holds, reason), (Some(false), "SrvMissing"));
        assert!(message.contains("Service xmpp"), "{message}");
        assert_eq!(told("small", Err("late".to_owned())).0, None);
    }

    #[test]
    fn outside_each_member_must_be_led_to_and_nobody_else() {
        let one = target("xmpp-0.example.test", 30123, "192.0.2.7");
        let two = target("LB.example.net", 5223, "198.51.100.1");
        let all = vec![one, two.clone()];
        assert_eq!(told("exposed", Ok(all.clone())).0, Some(true));
        let (_, reason, message) = told("exposed", Ok(Vec::new()));
        assert_eq!(reason, "SrvMissing");
        assert!(
            message.contains("60 IN SRV 10 10 30123 xmpp-0.example.test."),
            "{message}"
        );
        let (_, reason, message) = told("exposed", Ok(vec![two.clone()]));
        assert_eq!(reason, "SrvIncomplete");
        assert!(
            message.contains("xmpp-0 at 192.0.2.7 port 30123"),
            "{message}"
        );
        // The right name, and an address that is not the member's.
        let elsewhere = target("xmpp-0.example.test", 30123, "192.0.2.8");
        assert_eq!(told("exposed", Ok(vec![elsewhere, two])).1, "SrvIncomplete");
        let old = target("xmpp-2.example.test", 30123, "192.0.2.9");
        let (_, reason, message) = told("exposed", Ok([all, vec![old]].concat()));
        assert_eq!(reason, "SrvStale");
        assert!(message.contains("xmpp-2.example.test"), "{message}");
    }
}
