//! Findings about certificates from ACME.

use xmpp_node_api::admin::AcmeName;
use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::time::Timestamp;

use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::lifetime::Lifetime;

pub(super) fn findings(status: &NodeStatus, now: Timestamp) -> Vec<Finding> {
    let Some(acme) = &status.acme else {
        return Vec::new();
    };
    let mut found: Vec<_> = acme
        .names
        .iter()
        .filter_map(|it| failing(it, now))
        .collect();
    if !acme.port_errors.is_empty() {
        let what = "the node cannot answer ACME challenges, so validations that reach it fail";
        let object = node_object(&status.name);
        let finding = Finding::new(Code::AcmePortClosed, Severity::Warning, object, what);
        found.push(
            finding
                .with_evidence(acme.port_errors.iter().cloned())
                .with_fix(Fix::either(
                    "if another web server uses the port, choose a free one with `xmpp acme enable \
                     --port PORT`, and let that server forward /.well-known/acme-challenge/ to \
                     it\nif permission is denied, give the node the capability \
                     CAP_NET_BIND_SERVICE, as the systemd service does",
                    "remove the other container of the pod that uses the port, or get the \
                     certificates from cert-manager with spec.tls.issuerRef of XmppCluster \
                     <cluster>",
                )),
        );
    }
    found
}

fn failing(name: &AcmeName, now: Timestamp) -> Option<Finding> {
    let failure = name.failure.as_ref()?;
    let lifetime = name
        .expires
        .map(|it| Lifetime::new(it, name.lifetime_seconds, now));
    let what = match lifetime {
        None => format!("{} has no public certificate yet", name.name),
        Some(it) if it.left_ms == 0 => format!(
            "the public certificate of {} has expired and cannot be renewed",
            name.name
        ),
        Some(it) => format!(
            "the public certificate of {} cannot be renewed, and expires in {}",
            name.name,
            it.left()
        ),
    };
    let severity = match lifetime {
        Some(it) if it.is_urgent() && !name.overridden => Severity::Fault,
        _ => Severity::Warning,
    };
    let finding = Finding::new(
        Code::AcmeFails,
        severity,
        format!("name {}", name.name),
        what,
    );
    let next = name
        .next_attempt
        .map(|it| format!("the next attempt is at {}", it.shown()));
    Some(Finding {
        since: Some(failure.since),
        ..finding
            .with_evidence_line(&failure.cause)
            .with_evidence(next)
            .with_fix(Fix::either(
                &failure.fix,
                "get the certificates from cert-manager with spec.tls.issuerRef of XmppCluster \
                 <cluster>",
            ))
    })
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::{AcmeFailure, AcmeStatus};
    use xmpp_node_api::testing::{NOW, sample};

    use super::*;
    use crate::lifetime::DAY_MS;

    #[test]
    fn a_failing_name_becomes_a_fault_in_the_last_week() {
        let name = |(name, days, fails): (&str, Option<u64>, bool)| AcmeName {
            name: name.to_owned(),
            expires: days.map(|it| Timestamp::from_unix_ms(NOW.unix_ms() + it * DAY_MS)),
            failure: fails.then(AcmeFailure::default),
            ..AcmeName::default()
        };
        let names = [
            ("new", None, true),
            ("late", Some(7), true),
            ("urgent", Some(6), true),
            ("short", Some(3), false),
        ];
        let mut status = sample(2);
        status.acme = Some(AcmeStatus {
            names: names.map(name).into(),
            ..AcmeStatus::default()
        });
        let found = findings(&status, NOW).into_iter();
        let found: Vec<_> = found
            .map(|it| format!("{} {:?}", it.object, it.severity))
            .collect();
        assert_eq!(
            found,
            ["name new Warning", "name late Warning", "name urgent Fault"]
        );
    }
}
