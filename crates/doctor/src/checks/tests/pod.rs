//! In a member's pod, what concerns only the access from outside Kubernetes is a notice.

use super::*;
use crate::facts::{Port, Reach, Service};

fn with_bridge(is_pod_view: bool) -> Facts {
    let mut facts = with(1, |status| status.bridges = vec![detached_bridge()]);
    facts.domain = Some("example.test".to_owned());
    facts.is_pod_view = is_pod_view;
    facts
}

#[test]
fn a_domain_without_records_is_no_fault_in_a_pod() {
    for (is_pod_view, severity) in [(true, Severity::Notice), (false, Severity::Fault)] {
        let mut facts = with_bridge(is_pod_view);
        let owner = facts.owner(Service::Component);
        facts.resolvers.push(Resolver {
            name: "the system's".to_owned(),
            services: vec![Lookup {
                owner,
                found: Found::None,
            }],
            hosts: Vec::new(),
        });

        let found = dns::findings(&facts).remove(0);
        assert_eq!((&*found.code, found.severity), ("srv_missing", severity));
        assert_eq!(
            found.evidence,
            ["the system's DNS server returned no record for that name"]
        );
    }
}

#[test]
fn a_pod_judges_only_its_own_public_ports() {
    for (is_pod_view, of, severity) in [
        (true, "lb.example.test", Severity::Notice),
        (true, "xmpp1", Severity::Fault),
        (false, "lb.example.test", Severity::Fault),
    ] {
        let mut facts = with_bridge(is_pod_view);
        facts.ports.push(Port {
            reach: Reach::Closed("no answer".to_owned()),
            address: "192.0.2.7:5223".parse().expect("an address"),
            service: Service::Component,
            of: vec![of.to_owned()],
        });

        assert_eq!(ports::findings(&facts)[0].severity, severity, "{of}");
    }
}
