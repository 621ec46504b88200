//! Findings from the trials of directories, and about the groups that they have left behind.

use xmpp_node_api::admin::{DirectoryFault, VacantGroup};
use xmpp_node_api::shell::word;

use crate::code::Code;
use crate::facts::{Facts, TriedDirectory};
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::former_members;
use crate::status::directory::{fails, skipped_users};
use crate::steps::plugin;

/// The worst first, since that one words the merged finding.
pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let unshared = facts.unshared_groups.iter();
    let mut found: Vec<_> = unshared.map(former_members::finding).collect();
    for tried in &facts.directories {
        found.extend(open_accounts(tried));
        let vacant = tried.report.vacant_groups.iter();
        found.extend(vacant.map(|it| vacant_group(&tried.domain, it)));
        for (faults, severity) in [
            (&tried.report.faults, Severity::Fault),
            (&tried.report.warnings, Severity::Warning),
        ] {
            found.extend(faults.iter().map(|it| {
                match it.field.as_str() {
                    "ldap.users" => skipped_users(&tried.domain)
                        .with_evidence_line(&it.what)
                        .with_fix(&it.fix),
                    "ldap.ids" => {
                        let domain = &tried.domain;
                        let code = Code::DirectoryIdsShared;
                        let what = format!("some directory users of {domain} have the same ID");
                        Finding::new(code, severity, format!("domain {domain}"), what)
                            .with_evidence_line(&it.what)
                            .with_fix(&it.fix)
                    }
                    "oidc.id_claim" | "oidc.required_claims" => {
                        let domain = &tried.domain;
                        let code = Code::OidcClaimSettings;
                        let what = format!("at {domain}, {}", it.what);
                        Finding::new(code, severity, format!("domain {domain}"), what)
                            .with_evidence_line(format!("node {}: {}", tried.node, it.field))
                            .with_fix(&it.fix)
                    }
                    "oidc.client_secret" => refused_secret(tried, it, severity),
                    _ => fails(&tried.node, &tried.domain, it, severity),
                }
            }));
        }
    }
    found.sort_by_key(|it| it.severity);
    found
}

fn refused_secret(tried: &TriedDirectory, fault: &DirectoryFault, severity: Severity) -> Finding {
    let domain = &tried.domain;
    let code = Code::WebClientSecretRefused;
    let what = format!(
        "the users of {domain} cannot log in to the web client: {}",
        fault.what
    );
    let fix = Fix::new(format!("{}: ", fault.fix)).and(Fix::either(
        format!(
            "run `xmpp domain set {domain} --oidc-client-secret-file FILE`",
            domain = word(domain)
        ),
        "update the Secret that directory.oidc.clientSecretRef names",
    ));

    Finding::new(code, severity, format!("domain {domain}"), what)
        .with_evidence_line(format!("reported by node {}", tried.node))
        .with_fix(fix)
}

/// An open group is only a notice, because rooms can be prepared for a group of the directory.
fn vacant_group(domain: &str, group: &VacantGroup) -> Finding {
    let (code, severity, what, step) = match group.has_left {
        true => (
            Code::GroupLeftDirectory,
            Severity::Warning,
            "has rooms, but has left the directory or has no members there",
            "unless the group will return, give its rooms to its successor, and remove it",
        ),
        false => (
            Code::GroupOpen,
            Severity::Notice,
            "has no members, so the directory's next new group with this name gets its rooms",
            "if you do not want that, remove the group",
        ),
    };

    let name = &group.name;
    let fix = Fix::new(format!("{step} with "))
        .and(plugin(&format!(
            "group remove {} --domain {}",
            word(name),
            word(domain)
        )))
        .and(Fix::either(
            "",
            ", or from spec.groups if it is listed there",
        ));

    let object = format!("group {name} of {domain}");
    let what = format!("the {object} {what}");
    Finding::new(code, severity, object, what)
        .with_evidence_line(format!("rooms: {}", group.rooms.join(", ")))
        .with_fix(fix)
}

/// This is a notice, because it is the normal state until each user has logged in once.
fn open_accounts(tried: &TriedDirectory) -> Option<Finding> {
    let open = tried.report.open_accounts.as_ref()?;
    let domain = &tried.domain;
    let object = format!("domain {domain}");
    let what = format!("at {domain}, {open}");
    let fix = Fix::new("disable the accounts of people who have left with ")
        .and(plugin("user disable <name>"));

    let finding = Finding::new(Code::AccountsOpen, Severity::Notice, object, what);
    Some(
        finding
            .with_evidence_line(format!("reported by node {}", tried.node))
            .with_fix(fix),
    )
}
