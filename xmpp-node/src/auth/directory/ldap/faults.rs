//! Says for an error of LDAP which setting is wrong, and what to do (RFC 4511, A).

use ldap3::LdapError;
use xmpp_node_api::admin::DirectoryFault;

use crate::auth::directory::fault;

const REACH: &str = "check that the server runs, and that every node can reach its host and port";
const SCHEME: &str =
    "ldaps:// is for the port with TLS, usually 636, and ldap:// for the other one, usually 389";

pub(super) fn silent(url: &str) -> DirectoryFault {
    fault("ldap.urls", format!("{url} does not answer in time"), REACH)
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
            "shows a certificate that is not trusted",
            "give the CA that has issued it, and name the server as its certificate does",
        ),
        (_, Some(_)) => said("ldap.urls", "fails in the handshake of TLS", SCHEME),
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
            said("ldap.urls", "has closed the connection", SCHEME)
        }
        (LdapError::Io { .. }, _) => said("ldap.urls", "cannot be reached", REACH),
        (LdapError::LdapResult { result }, _) => match result.rc {
            _ if field == "ldap.urls" => said(
                "ldap.tls",
                "refuses STARTTLS",
                "give the server a certificate, or use ldaps://, or switch TLS off on a network that you trust",
            ),
            49 => said(
                "ldap.bind_password",
                "refuses the account that searches",
                "correct its DN or its password, or unlock it",
            ),
            8 | 13 => said("ldap.tls", "demands TLS", "switch TLS on"),
            1 | 48 | 50 => said(
                "ldap.bind_dn",
                "does not allow the search",
                "name an account that may read the users and the groups",
            ),
            4 | 11 => said(
                "ldap.bind_dn",
                "ends a listing at its limit",
                "raise the limit for this account; in OpenLDAP: olcLimits: * size.prtotal=unlimited",
            ),
            10 | 32 | 34 => said(field, "does not know this DN", "correct it"),
            _ => said(field, "refuses", "look into the log of the server"),
        },
        (LdapError::UrlParsing { .. } | LdapError::DNSName { .. }, _) => {
            said("ldap.urls", "cannot be used", "correct it")
        }
        _ => fault(
            "ldap.urls",
            format!("{url} has closed the connection"),
            SCHEME,
        ),
    }
}
