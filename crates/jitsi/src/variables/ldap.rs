//! The variables for `AUTH_TYPE=ldap`, which Jitsi's image writes into the configuration of
//! saslauthd.

use xmpp_node_api::admin::{Directory, Ldap, LdapTls, Secret};

use super::Files;
use super::reader::Reader;

pub(super) fn directory(env: &mut Reader<'_>, files: Files<'_>) -> Directory {
    env.only("LDAP_AUTH_METHOD", &["bind"]);
    env.only("LDAP_VERSION", &["3"]);
    let mut needed = |name| {
        env.text(name).unwrap_or_else(|| {
            env.refuse(name, "must be set for AUTH_TYPE=ldap");
            ""
        })
    };
    let urls = needed("LDAP_URL");
    let base = needed("LDAP_BASE");
    let urls: Vec<String> = urls
        .split([' ', ','])
        .filter(|it| !it.is_empty())
        .map(str::to_owned)
        .collect();
    // A name has no `@` here, so its user part is all of it.
    let filter = env
        .text("LDAP_FILTER")
        .unwrap_or("uid=%u")
        .replace("%U", "%u");
    if filter.replace("%u", "").contains('%') {
        env.refuse(
            "LDAP_FILTER",
            "supports only the placeholders %u and %U: write the domain or realm literally",
        );
    }
    let tls = tls(env, &urls);
    Directory::Ldap(Box::new(Ldap {
        ca: (tls == LdapTls::Verified)
            .then(|| authority(env, files))
            .flatten(),
        bind_dn: env.text("LDAP_BINDDN").map(str::to_owned),
        bind_password: env.text("LDAP_BINDPW").map(|it| Secret::new(it.to_owned())),
        base: base.to_owned(),
        urls,
        tls,
        filter,
        ..Ldap::default()
    }))
}

fn tls(env: &mut Reader<'_>, urls: &[String]) -> LdapTls {
    // saslauthd decides by the URL and by STARTTLS too: this only gives it a certificate of its
    // own.
    env.switch("LDAP_USE_TLS", false);
    if !env.switch("LDAP_START_TLS", false) && urls.iter().all(|it| it.starts_with("ldap:")) {
        env.doubt(
            "LDAP_URL",
            "has no TLS, so passwords are sent unencrypted: use ldaps://, or LDAP_START_TLS=1",
        );
        return LdapTls::Off;
    }
    if !env.is_set("LDAP_TLS_CHECK_PEER") {
        env.doubt("LDAP_TLS_CHECK_PEER", "is not set. Unlike Jitsi's image, the nodes verify the certificate by default; set this variable to 0 to disable verification");
    }
    if env.switch("LDAP_TLS_CHECK_PEER", true) {
        LdapTls::Verified
    } else {
        LdapTls::Unverified
    }
}

fn authority(env: &mut Reader<'_>, files: Files<'_>) -> Option<String> {
    if env
        .text("LDAP_TLS_CACERT_DIR")
        .is_some_and(|it| it.trim_end_matches('/') != "/etc/ssl/certs")
    {
        env.refuse("LDAP_TLS_CACERT_DIR", "cannot be read by the nodes: save the CA in a file, and set LDAP_TLS_CACERT_FILE to its path");
    }
    let file = env
        .text("LDAP_TLS_CACERT_FILE")
        .filter(|it| *it != "/etc/ssl/certs/ca-certificates.crt")?;
    files(file)
        .inspect_err(|reason| env.refuse("LDAP_TLS_CACERT_FILE", reason))
        .ok()
}

/// The variable from which a field of the request comes.
pub(crate) fn source(field: &str) -> Option<&'static str> {
    Some(match field.strip_prefix("login.directory.ldap.")? {
        "base" => "LDAP_BASE",
        "filter" => "LDAP_FILTER",
        "bind_dn" => "LDAP_BINDDN",
        "bind_password" => "LDAP_BINDPW",
        "ca" => "LDAP_TLS_CACERT_FILE",
        _ => "LDAP_URL",
    })
}
