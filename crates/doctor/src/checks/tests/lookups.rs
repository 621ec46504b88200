//! Names that the doctor looks up besides the SRV records.

use std::net::IpAddr;

use super::*;
use crate::facts::{Port, Reach, Service};

fn address() -> Found<Vec<IpAddr>> {
    Found::Some(vec!["192.0.2.40".parse().expect("an address")])
}

fn resolver(name: &str, addresses: Found<Vec<IpAddr>>) -> Resolver {
    Resolver {
        name: "192.0.2.53:53".to_owned(),
        services: Vec::new(),
        hosts: vec![Host {
            name: name.to_owned(),
            alias: None,
            addresses,
        }],
    }
}

#[test]
fn a_name_of_the_domain_in_links_needs_an_address() {
    for (name, addresses, is_pod_view, is_missed) in [
        ("chat.example.test", Found::None, false, true),
        ("example.test", Found::None, false, true),
        ("chat.example.test", address(), false, false),
        ("chat.example.test", Found::None, true, false),
        ("chat.anexample.test", Found::None, false, false),
    ] {
        let mut status = sample(1);
        let offer = status.web_apps.get_or_insert_default();
        offer.client.get_or_insert_default().url = Some(format!("https://{name}:5443/chat/"));
        let mut facts = facts([status]);
        facts.domain = Some("example.test".to_owned());
        facts.is_pod_view = is_pod_view;
        facts.resolvers = vec![resolver(name, addresses)];

        let is_found = findings(&facts)
            .iter()
            .any(|it| it.code == Code::HttpsNameMissing.text());
        assert_eq!(is_found, is_missed, "{name}, {is_pod_view}");
    }
}

#[test]
fn a_floating_address_that_only_dns_knows_can_be_set_up_again() {
    for (name, is_floating) in [
        ("floating.example.test", true),
        ("former.example.test", false),
    ] {
        let mut facts = facts([sample(1)]);
        facts.domain = Some("example.test".to_owned());
        facts.ports = vec![Port {
            address: "192.0.2.40:5222".parse().expect("an address"),
            service: Service::Client,
            of: vec![name.to_owned()],
            reach: Reach::Closed("no route to host".to_owned()),
        }];

        let found = findings(&facts);
        let finding = found.iter().find(|it| it.object.ends_with(name));
        let fix = &finding.expect("the port is closed").fix.on_hosts;
        assert!(fix.contains("remove this record"), "{fix}");
        let has_command = fix.contains("`xmpp cluster keepalived 192.0.2.40`");
        assert_eq!(has_command, is_floating, "{fix}");
    }
}
