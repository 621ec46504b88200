//! Says for an error of LDAP which setting is wrong, and what to do (RFC 4511, A).

use std::collections::HashSet;

use ldap3::LdapError;
use xmpp_node_api::admin::DirectoryFault;
use xmpp_node_api::wire_text::TIMED_OUT;

use crate::auth::directory::fault;

const REACH: &str = "check that the server is running and reachable from every node";
const TRUST: &str = "specify the CA that issued the certificate, or the certificate itself, and use a host name that the certificate lists";
/// The maximum number of servers that one fault describes.
const MAX_DESCRIBED_SERVERS: usize = 8;
const SCHEME: &str = "use ldaps:// for the TLS port (usually 636) and ldap:// for the plain or STARTTLS port (usually 389)";

pub(super) fn silent(url: &str) -> DirectoryFault {
    fault("ldap.urls", format!("{url} {TIMED_OUT}"), REACH)
}

pub(super) fn unresolved(url: &str, reason: &str) -> DirectoryFault {
    fault(
        "ldap.urls",
        format!("the host of {url} cannot be resolved: {reason}"),
        "correct the host name, or check the DNS of the nodes",
    )
}

/// Whether the server was reached.
pub(super) fn is_refusal(fault: &DirectoryFault) -> bool {
    fault.field != "ldap.urls"
}

/// One fault for those of several servers. A refusal comes first and determines the field, because
/// it says more about the settings.
pub(super) fn combined(mut all: Vec<DirectoryFault>) -> DirectoryFault {
    all.sort_by_key(|it| !is_refusal(it));
    let joined = |part: fn(&DirectoryFault) -> &str| {
        let mut seen = HashSet::new();
        let distinct = all.iter().map(part).filter(|it| seen.insert(*it));
        distinct
            .take(MAX_DESCRIBED_SERVERS)
            .collect::<Vec<_>>()
            .join("; ")
    };
    DirectoryFault {
        field: all.first().map(|it| it.field.clone()).unwrap_or_default(),
        what: joined(|it| &it.what),
        fix: joined(|it| &it.fix),
    }
}

/// `field` is the setting that the failed step has used.
pub(super) fn of(url: &str, field: &str, error: &LdapError) -> DirectoryFault {
    let said = |field, what: &str, fix| fault(field, format!("{url} {what}: {error}"), fix);
    let tls = match error {
        LdapError::Io { source } => source
            .get_ref()
            .and_then(|it| it.downcast_ref::<rustls::Error>()),
        _ => None,
    };
    match (error, tls) {
        (_, Some(rustls::Error::InvalidCertificate(_))) => said(
            "ldap.ca",
            "presented a certificate that is not trusted",
            TRUST,
        ),
        (_, Some(rustls::Error::General(reason))) => {
            fault("ldap.ca", format!("{url}: {reason}"), TRUST)
        }
        (_, Some(_)) => said("ldap.urls", "failed the TLS handshake", SCHEME),
        (LdapError::Timeout { .. }, _) if field == "ldap.urls" => DirectoryFault {
            fix: format!("{REACH}; {SCHEME}"),
            ..silent(url)
        },
        (LdapError::Timeout { .. }, _) => silent(url),
        (LdapError::Io { source }, _)
            if matches!(
                source.kind(),
                std::io::ErrorKind::UnexpectedEof | std::io::ErrorKind::ConnectionReset
            ) =>
        {
            said("ldap.urls", "closed the connection", SCHEME)
        }
        (LdapError::Io { .. }, _) => said("ldap.urls", "cannot be reached", REACH),
        (LdapError::LdapResult { result }, _) => match result.rc {
            _ if field == "ldap.urls" => said(
                "ldap.tls",
                "rejected STARTTLS",
                "install a certificate on the server, use ldaps://, or disable TLS if you trust the network",
            ),
            49 => said(
                "ldap.bind_password",
                "rejected the bind account",
                "correct the bind DN or password, or unlock the account",
            ),
            8 | 13 => said("ldap.tls", "requires TLS", "enable TLS"),
            1 | 48 | 50 => said(
                "ldap.bind_dn",
                "does not allow the search",
                "use a bind account with permission to read users and groups",
            ),
            4 | 11 => said(
                "ldap.bind_dn",
                "truncated the search results at its size limit",
                "raise the limit for this account; in OpenLDAP: olcLimits: * size.prtotal=unlimited",
            ),
            10 | 32 | 34 => said(field, "has no entry with this DN", "correct the DN"),
            _ => said(field, "refuses", "check the LDAP server's log"),
        },
        (LdapError::UrlParsing { .. } | LdapError::DNSName { .. }, _) => {
            said("ldap.urls", "cannot be used", "correct the URL")
        }
        _ => fault("ldap.urls", format!("{url} closed the connection"), SCHEME),
    }
}
