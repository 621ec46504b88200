//! Findings about the directories of domains, and about imported users who cannot log in.

use xmpp_node_api::admin::{
    DirectoryConflict, DirectoryConflictKind, DirectoryFault, DomainStatus,
};
use xmpp_node_api::status::NodeStatus;

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::steps::plugin;

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    status.domains.iter().flat_map(|domain| {
        let fault = domain.directory.as_ref().and_then(|it| it.fault.as_ref());
        let fails = fault.map(|it| fails(&status.name, &domain.name, it, Severity::Warning));
        [
            fails,
            skipped(domain),
            without_groups(domain),
            without_offer(domain),
        ]
        .into_iter()
        .flatten()
        .chain(
            domain
                .directory
                .iter()
                .flat_map(|it| &it.conflicts)
                .map(|it| conflict(&status.name, it)),
        )
    })
}

fn conflict(node: &str, conflict: &DirectoryConflict) -> Finding {
    let code = match conflict.kind {
        DirectoryConflictKind::Renamed => Code::UserRenamed,
        DirectoryConflictKind::Reused => Code::UserNameReused,
        DirectoryConflictKind::Unconfirmed => Code::UserUnconfirmed,
    };
    let object = format!("user {}", conflict.user);
    Finding::new(code, Severity::Warning, object, conflict.to_string())
        .with_evidence_line(format!("reported by node {node}"))
        .with_fix(Fix::either(
            conflict.fix(),
            conflict.fix() + " (run these commands with `kubectl xmpp`)",
        ))
}

/// The finding for a call of a node that has failed.
pub(crate) fn fails(
    node: &str,
    domain: &str,
    fault: &DirectoryFault,
    severity: Severity,
) -> Finding {
    let is_about_ids = severity != Severity::Fault && fault.field == "ldap.id_attribute";
    let code = match is_about_ids {
        true => Code::DirectoryWithoutIds,
        false => Code::DirectoryFails,
    };
    let what = match severity {
        _ if is_about_ids => format!("some users of {domain} are identified only by their names"),
        Severity::Fault => {
            format!(
                "the directory users of {domain} cannot log in; existing sessions are not affected"
            )
        }
        Severity::Warning | Severity::Notice => {
            format!("the directory of {domain} is partially unavailable")
        }
    };
    Finding::new(code, severity, format!("domain {domain}"), what)
        .with_evidence_line(format!("node {node}: {fault}"))
        .with_fix(&fault.fix)
}

fn skipped(domain: &DomainStatus) -> Option<Finding> {
    let skipped = &domain.directory.as_ref()?.skipped;
    (!skipped.is_empty()).then(|| {
        skipped_users(&domain.name)
            .with_evidence(skipped.clone())
            .with_fix("fix the listed errors; the next synchronization then updates these users")
    })
}

fn without_groups(domain: &DomainStatus) -> Option<Finding> {
    let apps = &domain.directory.as_ref()?.apps_without_groups;
    (!apps.is_empty()).then(|| {
        let what = format!(
            "users keep groups that they have left, because the issuer sends none to these apps: {}",
            apps.join(", ")
        );
        let object = format!("domain {}", domain.name);
        Finding::new(Code::GroupsClaimMissing, Severity::Notice, object, what)
            .with_fix("at the issuer, add the groups claim to the tokens of these apps")
    })
}

pub(crate) fn skipped_users(domain: &str) -> Finding {
    let what = format!(
        "some users of {domain} cannot log in, or could not be synchronized with the directory"
    );
    Finding::new(
        Code::DirectorySkipped,
        Severity::Warning,
        format!("domain {domain}"),
        what,
    )
}

fn without_offer(domain: &DomainStatus) -> Option<Finding> {
    let DomainStatus {
        name,
        lack_sha1,
        without_offer,
        ..
    } = domain;
    (!without_offer.is_empty() && domain.directory.is_none()).then(|| {
        let what = format!(
            "{name} offers only SCRAM-SHA-1, but {lack_sha1} users have no SCRAM-SHA-1 \
             credentials: they can log in only if their clients send the user's address in the \
             stream header"
        );
        Finding::new(
            Code::MechanismMissing,
            Severity::Warning,
            format!("domain {name}"),
            what,
        )
        .with_evidence(without_offer.clone())
        .with_fix(
            Fix::new("set the password of each affected user again with ")
                .and(plugin("user password <name>"))
                .and(" (the same password can be reused)"),
        )
    })
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::DirectoryStatus;
    use xmpp_node_api::testing::sample;

    use super::*;

    #[test]
    fn the_fix_of_a_rename_is_a_command_for_a_shell() {
        let found = conflict(
            "n1",
            &DirectoryConflict {
                user: "ann@a.test".to_owned(),
                kind: DirectoryConflictKind::Renamed,
                new_name: Some(r"o\27neil@a.test".to_owned()),
            },
        );
        assert_eq!(
            (&*found.code, &*found.object),
            ("user_renamed", "user ann@a.test")
        );
        let command = r#"`xmpp user rename ann@a.test "o\\27neil@a.test"`"#;
        assert!(
            found.fix.on_hosts.ends_with(command),
            "{}",
            found.fix.on_hosts
        );
    }

    #[test]
    fn a_fault_is_named_with_its_field_and_users_without_an_offer_by_their_names() {
        let fault = DirectoryFault {
            field: "ldap.base".to_owned(),
            what: "is unknown".to_owned(),
            fix: "correct it".to_owned(),
        };
        let mut status = sample(2);
        status.domains = vec![
            DomainStatus {
                directory: Some(DirectoryStatus::default()),
                lack_sha256: 9,
                ..DomainStatus::default()
            },
            DomainStatus {
                directory: Some(DirectoryStatus {
                    fault: Some(fault),
                    ..DirectoryStatus::default()
                }),
                ..DomainStatus::default()
            },
            DomainStatus {
                without_offer: vec!["ann@a.test".to_owned()],
                ..DomainStatus::default()
            },
        ];
        let found: Vec<_> = findings(&status)
            .map(|it| format!("{} {}", it.code, it.evidence.concat()))
            .collect();
        assert_eq!(
            found,
            [
                format!(
                    "directory_fails node {}: ldap.base: is unknown",
                    status.name
                ),
                "mechanism_missing ann@a.test".to_owned()
            ]
        );
    }
}
