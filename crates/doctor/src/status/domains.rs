//! Findings about the certificates of domains, and about the keys of their tokens.

use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::time::Timestamp;

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::lifetime::Lifetime;
use crate::steps::{ANY_POD, command};

/// A warning, since the keys that the node got earlier may still serve.
pub(super) fn keys(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    status.domains.iter().filter_map(|domain| {
        let name = &domain.name;
        let fault = domain.keys_fault.as_ref()?;
        let what = format!(
            "the token verification keys of {name} cannot be fetched, so tokens signed with a new \
             key are rejected"
        );
        let finding = Finding::new(
            Code::TokenKeysUnavailable,
            Severity::Warning,
            format!("domain {name}"),
            what,
        );
        Some(
            finding.with_evidence_line(fault).with_fix(
                Fix::new(
                    "check that every node can reach the key URL and trusts its certificate, or \
                     correct the URL",
                )
                .then(command(ANY_POD, "domain list"))
                .and(" shows the URL"),
            ),
        )
    })
}

/// Only domains for the ports of clients count: a browser checks the name in its URL, and Jitsi's
/// programs have their own settings.
pub(super) fn certificates(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    let has_port = status
        .serves
        .as_ref()
        .is_some_and(|it| it.client.or(it.client_direct).is_some());
    let lacking = status
        .chat_domains()
        .filter(move |it| has_port && it.lacks_certificate);
    lacking.map(|domain| {
        let name = &domain.name;
        let what = format!(
            "the node's certificate is not valid for {name}, so clients of this domain reject it"
        );
        Finding::new(
            Code::WrongName,
            Severity::Warning,
            format!("domain {name}"),
            what,
        )
        .with_fix(Fix::either(
            format!(
                "install a certificate for the domain with `xmpp domain set {name} \
                 --certificate-file <file> --key-file <file>`",
                name = word(name)
            ),
            format!(
                "add {name} to the certificate of spec.tls, or set tls.secretRef in the domain's \
                 entry of spec.domains of XmppCluster <cluster>"
            ),
        ))
    })
}

pub(super) fn expiry(status: &NodeStatus, now: Timestamp) -> impl Iterator<Item = Finding> {
    status.domains.iter().filter_map(move |domain| {
        let name = &domain.name;
        let end = domain.certificate_expires?;
        let lifetime = Lifetime::new(end, domain.certificate_lifetime_seconds, now);
        let left = lifetime.left_ms;
        let (severity, what) = match left {
            0 => (
                Severity::Fault,
                format!("the certificate of {name} has expired"),
            ),
            _ if lifetime.ends_soon() => (
                Severity::Warning,
                format!("the certificate of {name} expires in {}", lifetime.left()),
            ),
            _ => return None,
        };
        let finding = Finding::new(
            Code::CertificateExpiry,
            severity,
            format!("domain {name}"),
            what,
        )
        .with_evidence_line(format!("valid until {}", end.shown()))
        .with_fix(Fix::either(
            format!(
                "install a renewed certificate with `xmpp domain set {name} --certificate-file \
                 <file> --key-file <file>`",
                name = word(name)
            ),
            format!(
                "put a renewed certificate into the Secret that tls.secretRef names in the entry \
                 {name} of spec.domains of XmppCluster <cluster>"
            ),
        ));
        Some(Finding {
            since: (left == 0).then_some(end),
            ..finding
        })
    })
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::{DomainStatus, JitsiStatus};
    use xmpp_node_api::status::ServiceStatus;
    use xmpp_node_api::testing::{NOW, sample};

    use super::*;
    use crate::lifetime::DAY_MS;

    #[test]
    fn a_domain_of_people_needs_a_certificate() {
        let mut status = sample(2);
        let port = ([127, 0, 0, 1], 5222).into();
        status.serves = Some(ServiceStatus {
            domain: "a.test".to_owned(),
            component: port,
            client: Some(port),
            client_direct: None,
            peer: port,
            admin: None,
            http: None,
            metrics: None,
        });
        status.jitsi = Some(JitsiStatus {
            domain: "meet.test".to_owned(),
            ..JitsiStatus::default()
        });
        for (name, passwords, lacks_certificate) in [
            ("people.test", true, true),
            ("certified.test", true, false),
            ("guests.test", false, true),
            ("auth.meet.test", true, true),
        ] {
            status.domains.push(DomainStatus {
                name: name.to_owned(),
                passwords,
                lacks_certificate,
                ..DomainStatus::default()
            });
        }
        let found: Vec<_> = certificates(&status).map(|it| it.object).collect();
        assert_eq!(found, ["domain people.test"]);
    }

    #[test]
    fn a_certificate_is_named_in_time_and_so_are_missing_keys() {
        let mut status = sample(2);
        for (name, days) in [("old", 0), ("soon", 5), ("fresh", 15)] {
            status.domains.push(DomainStatus {
                name: name.to_owned(),
                certificate_expires: Some(Timestamp::from_unix_ms(NOW.unix_ms() + days * DAY_MS)),
                certificate_lifetime_seconds: Some(45 * 86_400),
                keys_fault: (name == "fresh").then(|| "HTTP 404".to_owned()),
                ..DomainStatus::default()
            });
        }
        let found = crate::status::findings(&status, NOW)
            .into_iter()
            .filter(|it| it.object.starts_with("domain "));
        assert_eq!(
            found
                .map(|it| format!("{} {} {:?}", it.object, it.code, it.severity))
                .collect::<Vec<_>>(),
            [
                "domain old certificate_expiry Fault",
                "domain fresh token_keys_unavailable Warning",
                "domain soon certificate_expiry Warning"
            ]
        );
    }
}
