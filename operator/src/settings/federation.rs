//! Turns `spec.federation` into the settings of the cluster, and judges what the members report.
//! Pure.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{
    Federation, FederationChange, FederationMode, FederationPolicy, RemoteAddress,
};
use xmpp_node_api::status::NodeStatus;
use xmpp_protocol::jid::Jid;
use xmpp_rules::Level;

use super::level::ClusterLevel;
use super::sources;
use crate::crd::{Expose, FederatedDomain, FederationModeKind};
use crate::keyring::Secrets;
use crate::model::cluster::Cluster;
use crate::model::{Problem, network};

/// What the operator has set among the settings that administrators can also change. It removes
/// nothing else.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Record {
    pub(crate) blocked: BTreeSet<String>,
    pub(crate) abuse_address: bool,
}

/// The settings that the spec asks for. An entry with a problem is left out, and a faulty CA leaves
/// the one in `actual`.
pub(crate) fn desired(
    cluster: &Cluster,
    secrets: &Secrets,
    actual: &Federation,
    level: ClusterLevel<'_>,
) -> (Federation, Vec<Problem>) {
    let spec = &cluster.spec;
    let mut problems = Vec::new();
    let Some(asked) = &spec.federation else {
        return (Federation::default(), problems);
    };

    let domains = spec.federated_domains().into_iter();
    let mut desired = Federation {
        domains: domains.map(|it| (it.name.clone(), policy(it))).collect(),
        room_services: asked.room_services.iter().cloned().collect(),
        bridges: asked
            .bridges
            .iter()
            .map(|it| format!("{it}.{}", spec.domain))
            .collect(),
        ..Federation::default()
    };

    if let Some(ca) = &asked.ca {
        desired.ca = sources::ca("spec.federation.ca", ca, secrets).unwrap_or_else(|problem| {
            problems.push(problem);
            actual.ca.clone()
        });
    }

    for entry in &asked.trusted {
        if let Err(problem) = level.require("spec.federation.trusted", Level::DOMAIN_TRUST) {
            problems.push(problem);
            break;
        }

        let domain = remote(&entry.domain);
        let at = format!("spec.federation.trusted: {domain}");
        let pem = sources::ca(&at, &entry.ca, secrets).map_err(|it| problems.push(it));
        let pem = pem.ok().or_else(|| actual.trusted.get(&domain).cloned());
        desired.trusted.extend(pem.map(|it| (domain, it)));
    }

    for text in &asked.allowed_networks {
        match network(text) {
            Some(network) => drop(desired.allowed_networks.insert(network)),
            None => problems.push(Problem::new(
                "InvalidSpec",
                format!(
                    "spec.federation.allowedNetworks: {text} is not a network such as 10.0.0.0/8"
                ),
            )),
        }
    }

    for entry in &asked.addresses {
        let domain = remote(&entry.domain);
        let direct_tls = entry.direct_tls;
        match HostPort::new(&entry.host.to_ascii_lowercase(), entry.port()) {
            Ok(address) => drop(desired.addresses.insert(
                domain,
                RemoteAddress {
                    address,
                    direct_tls,
                },
            )),
            Err(error) => problems.push(Problem::new(
                "InvalidSpec",
                format!("spec.federation.addresses: the host of {domain}: {error}"),
            )),
        }
    }
    (desired, problems)
}

fn policy(domain: FederatedDomain) -> FederationPolicy {
    FederationPolicy {
        mode: match domain.mode {
            Some(FederationModeKind::Disabled) => FederationMode::Off,
            Some(FederationModeKind::Push) => FederationMode::Push,
            Some(FederationModeKind::List) => FederationMode::List,
            Some(FederationModeKind::Open) | None => FederationMode::Open,
        },
        allow: domain.allow.iter().map(|it| remote(it)).collect(),
        push: domain.push,
        reject_strangers: domain.reject_strangers,
    }
}

/// A remote domain as members store it, which is with Unicode labels. Otherwise the settings would
/// never equal the spec.
pub(crate) fn remote(name: &str) -> String {
    Jid::parse(name).map_or_else(|_| name.to_owned(), |it| it.domain().to_owned())
}

/// Splits a change that was refused as a whole, so that one wrong name does not keep the rest, such
/// as a stricter mode, from taking effect.
pub(crate) fn parts(change: FederationChange) -> Vec<FederationChange> {
    let none = FederationChange::default;
    let mut all = vec![
        FederationChange {
            ca: change.ca,
            ..none()
        },
        FederationChange {
            allowed_networks: change.allowed_networks,
            ..none()
        },
    ];
    all.extend(change.trusted.into_iter().map(|it| FederationChange {
        trusted: [it].into(),
        ..none()
    }));
    all.extend(change.addresses.into_iter().map(|it| FederationChange {
        addresses: [it].into(),
        ..none()
    }));
    all.extend(change.domains.into_iter().map(|it| FederationChange {
        domains: [it].into(),
        ..none()
    }));
    all.extend(change.room_services.into_iter().map(|it| FederationChange {
        room_services: [it].into(),
        ..none()
    }));
    all.extend(change.bridges.into_iter().map(|it| FederationChange {
        bridges: [it].into(),
        ..none()
    }));

    all.retain(|it| *it != none());
    all
}

/// What keeps other servers from connecting to a member.
pub(crate) fn member_problem(cluster: &Cluster, members: &[&NodeStatus]) -> Option<Problem> {
    members.iter().find_map(|node| {
        let member = &node.name;
        let status = node.federation.as_ref()?;
        let mut closed = status
            .ports
            .iter()
            .filter_map(|it| Some((it.address, it.failure()?)));
        if let Some((address, error)) = closed.next() {
            let message = format!(
                "{member} cannot listen on {address}: {error}; check that no sidecar uses this port"
            );
            return Some(Problem::new("PortClosed", message));
        }

        let name = &status.names.iter().find(|it| it.lacks_certificate)?.name;
        let spec = &cluster.spec;
        let fix = match (
            spec.certificate_names().contains(name),
            spec.issuer(),
            spec.tls_secret(),
        ) {
            (false, ..) => {
                "add the name to the certificate of its domain in spec.domains".to_owned()
            }
            (true, Some(_), _) => format!(
                "wait for cert-manager, or check the Certificate {}",
                cluster.names.cluster()
            ),
            (true, None, Some(secret)) => {
                format!("add the name to the certificate in Secret {secret}")
            }
            (true, None, None) => {
                "the operator has issued one, which the kubelet delivers within two minutes"
                    .to_owned()
            }
        };
        Some(Problem::new(
            "CertificateWrongName",
            format!("{member} has no certificate for {name}: {fix}"),
        ))
    })
}

/// The message of the condition if nothing fails, with what public servers would still need.
pub(crate) fn summary(cluster: &Cluster) -> String {
    let spec = &cluster.spec;
    let names = Vec::from_iter(spec.federated_names());
    if names.is_empty() {
        return "federation is disabled for all domains".to_owned();
    }

    let mut message = format!("federation is enabled for {}", names.join(", "));
    if spec.exposed() == Expose::None && spec.client_service().is_none() {
        message += "; servers outside Kubernetes can connect only if you set spec.expose";
    } else if !cluster
        .server_ports()
        .iter()
        .any(|it| cluster.exposes(it.0))
    {
        message += "; servers outside Kubernetes can connect only if you add xmpp-server to the ports in spec.expose";
    }
    if spec.tls_secret().is_none() {
        message += "; public servers do not trust the operator's CA, so set spec.tls.issuerRef or spec.tls.secretRef for them";
    }
    message
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::{FederatedName, FederationPort, FederationStatus};

    use super::*;
    use crate::build::tests::cluster;
    use crate::plan::tests::node;

    #[test]
    fn an_internationalised_domain_is_compared_in_its_stored_form() {
        let mut cluster = cluster("federation");
        let asked = serde_json::json!({ "mode": "List", "allow": ["xn--bcher-kva.test"] });
        cluster.spec.federation = serde_json::from_value(asked).expect("a spec");
        let (desired, _) = desired(
            &cluster,
            &Secrets::default(),
            &Federation::default(),
            ClusterLevel {
                names: &cluster.names,
                leader: &node("xmpp-0", 1, true, true, &[]),
            },
        );
        assert!(
            desired.domains["example.test"]
                .allow
                .iter()
                .eq(["b\u{fc}cher.test"])
        );
    }

    #[test]
    fn a_network_has_one_form() {
        for (text, expected) in [
            ("10.1.2.3/8", Some("10.0.0.0/8")),
            ("10.1.2.3/32", Some("10.1.2.3/32")),
            ("10.1.2.3/0", Some("0.0.0.0/0")),
            ("FD00:0::1/8", Some("fd00::/8")),
            ("10.1.2.3/33", None),
            ("::ffff:10.0.0.0/104", None),
            ("10.1/8", None),
        ] {
            assert_eq!(network(text).as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn a_missing_name_or_a_closed_port_names_its_member() {
        let (cluster, mut member) = (cluster("federation"), node("xmpp-0", 1, true, true, &[]));
        assert_eq!(member_problem(&cluster, &[&member]), None);
        let mut status = FederationStatus::default();
        status.names.push(FederatedName {
            name: "conference.example.test".to_owned(),
            lacks_certificate: true,
            ..FederatedName::default()
        });
        member.federation = Some(Box::new(status.clone()));
        let message = "xmpp-0 has no certificate for conference.example.test: wait for cert-manager, or check the Certificate xmpp";
        assert_eq!(
            member_problem(&cluster, &[&member]),
            Some(Problem::new("CertificateWrongName", message))
        );
        status.ports.push(FederationPort {
            address: ([0, 0, 0, 0], 5269).into(),
            direct_tls: false,
            error: Some("in use".to_owned()),
        });
        member.federation = Some(Box::new(status));
        assert_eq!(
            member_problem(&cluster, &[&member]).map(|it| it.reason),
            Some("PortClosed")
        );
    }
}
