//! The doctor asks for nothing that the cluster does not need, or cannot do.

use xmpp_node_api::status::{ClientRefusal, ClientRefusalCause, LinkCause, LinkFailure};

use super::*;

#[test]
fn only_a_cluster_with_bridges_needs_records_for_them() {
    let misses = |has_bridges: bool| {
        let mut facts = facts((1..=3).map(sample).map(|mut status| {
            status.bridges.extend(has_bridges.then(detached_bridge));
            status
        }));
        facts.domain = Some("example.test".to_owned());
        facts.resolvers = vec![Resolver {
            name: "192.0.2.1:53".to_owned(),
            services: vec![Lookup {
                owner: "_xmpp-component._tcp.example.test".to_owned(),
                found: Found::None,
            }],
            hosts: Vec::new(),
        }];
        codes(&facts)
            .iter()
            .any(|(_, object)| object.contains("_xmpp-component"))
    };
    assert_eq!([true, false].map(misses), [true, false]);
}

#[test]
fn without_a_quorum_no_change_of_members_is_advised() {
    let advises = |has_quorum: bool| {
        let mut status = sample(2);
        status.peers[1].reachable = false;
        status.peers[1].failure = Some(LinkFailure {
            cause: LinkCause::OtherNode,
            reason: "another id".to_owned(),
        });
        if !has_quorum {
            (status.leader, status.votes_seen, status.peers[0].reachable) = (None, 1, false);
        }
        findings(&facts([status]))
            .iter()
            .any(|it| it.fix.on_hosts.contains("xmpp cluster join"))
    };
    assert_eq!([true, false].map(advises), [true, false]);
}

#[test]
fn refused_clients_are_a_warning_only_while_nobody_gets_in_or_at_a_limit() {
    for (cause, logins, severity) in [
        (ClientRefusalCause::Token, 0, Severity::Warning),
        (ClientRefusalCause::Token, 1, Severity::Notice),
        (ClientRefusalCause::UnexpectedTls, 0, Severity::Notice),
        (ClientRefusalCause::Limit, 1, Severity::Warning),
    ] {
        let facts = with(1, |status| {
            status.client_refusals = vec![ClientRefusal {
                cause,
                detail: "why".to_owned(),
                from: "192.0.2.1".to_owned(),
                since: NOW,
                at: NOW,
                count: 3,
                logins,
            }];
        });
        let finding = only(
            &facts,
            Code::ClientsRefused,
            &format!("cause {}", cause.as_str()),
        );
        assert_eq!(finding.severity, severity);
    }
}
