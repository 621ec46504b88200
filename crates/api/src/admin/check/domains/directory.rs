//! Checks of a directory's settings. The node checks the syntax of filters, and the certificates.

use std::net::IpAddr;

use super::{MAX_ROOM_LISTS, require, validate_secret, without};
use crate::admin::{Directory, Ldap, LdapTls, Oidc};
use crate::config::ValidationError;
use crate::url_text::UrlText;

pub(in crate::admin::check) fn directory(
    field: &str,
    directory: &Directory,
) -> Result<(), ValidationError> {
    let (kind, ca, checked) = match directory {
        Directory::Ldap(it) => ("ldap", &it.ca, ldap(it)),
        Directory::Oidc(it) => ("oidc", &it.ca, oidc(it)),
        Directory::Hook(it) => {
            let is_header = it.secret.expose().bytes().all(|it| it.is_ascii_graphic());
            let checked = web_url("url", &it.url)
                .and_then(|()| without("secret", validate_secret(&it.secret)))
                .and_then(|()| {
                    require(
                        is_header,
                        "secret",
                        "must be ASCII without spaces, because it is sent in an HTTP header",
                    )
                });
            ("hook", &it.ca, checked)
        }
    };
    checked
        .and_then(|()| crate::admin::check::ca("ca", ca.as_deref()).map_or(Ok(()), Err))
        .map_err(|error| {
            ValidationError::new(format!("{field}.{kind}.{}", error.key), error.reason)
        })
}

fn ldap(ldap: &Ldap) -> Result<(), ValidationError> {
    require(
        (1..=8).contains(&ldap.urls.len()),
        "urls",
        "must be 1 to 8 URLs",
    )?;
    for url in &ldap.urls {
        let is_server = server_url(url).is_some_and(|it| {
            matches!(it.scheme, "ldap" | "ldaps") && it.path.is_none_or(str::is_empty)
        });
        require(
            is_server,
            "urls",
            "each must be ldaps://HOST[:PORT] or ldap://HOST[:PORT], without a DN or a password",
        )?;
        require(
            ldap.tls != LdapTls::Off || url.starts_with("ldap:"),
            "tls",
            "cannot be off for ldaps:// URLs",
        )?;
    }
    require(
        ldap.ca.is_none() || ldap.tls == LdapTls::Verified,
        "ca",
        "has no effect unless certificates are verified",
    )?;
    // A name without a password is an anonymous bind (RFC 4513, 5.1.2).
    require(
        ldap.bind_dn.is_some() == ldap.bind_password.is_some(),
        "bind_password",
        "must be set together with bind_dn",
    )?;
    without(
        "bind_password",
        ldap.bind_password.as_ref().and_then(validate_secret),
    )?;
    let texts = [
        ("base", Some(&ldap.base)),
        ("filter", Some(&ldap.filter)),
        ("bind_dn", ldap.bind_dn.as_ref()),
        ("id_attribute", ldap.id_attribute.as_ref()),
        ("group_base", ldap.group_base.as_ref()),
        ("login_groups", ldap.login_groups.as_ref()),
        ("shared_groups", ldap.shared_groups.as_ref()),
    ];
    texts
        .into_iter()
        .try_for_each(|(field, value)| value.map_or(Ok(()), |it| text(field, it)))?;
    require(
        ldap.filter.contains("%u"),
        "filter",
        "must contain %u as a placeholder for the user name, as in (uid=%u)",
    )?;
    require(
        ldap.sync_seconds <= 86_400,
        "sync_seconds",
        "must be 0 to 86400",
    )
}

fn oidc(oidc: &Oidc) -> Result<(), ValidationError> {
    web_url("issuer", &oidc.issuer)?;
    require(
        !oidc.issuer.contains(['?', '#']) && !oidc.issuer.contains("/.well-known/"),
        "issuer",
        "must be the value of the claim iss, without a query and without /.well-known",
    )?;
    let is_named = !oidc.audiences.is_empty() && !oidc.audiences.iter().any(|it| it == "*");
    require(
        is_named,
        "audiences",
        "must name the audience of this service; otherwise tokens for other services would be accepted",
    )?;
    for (field, list) in [
        ("audiences", &oidc.audiences),
        ("login_groups", &oidc.login_groups),
        ("shared_groups", &oidc.shared_groups),
        ("name_domains", &oidc.name_domains),
    ] {
        require(
            list.len() <= MAX_ROOM_LISTS,
            field,
            "must have at most 100 entries",
        )?;
        list.iter().try_for_each(|it| text(field, it))?;
    }
    web_client(oidc)?;
    text("name_claim", &oidc.name_claim)?;
    text("display_claim", &oidc.display_claim)?;
    text("groups_claim", &oidc.groups_claim)?;
    identity_rules(oidc)
}

fn web_client(oidc: &Oidc) -> Result<(), ValidationError> {
    require(
        oidc.client_id
            .iter()
            .all(|it| it.is_empty() || oidc.audiences.contains(it)),
        "client_id",
        "must also be one of the audiences, because it is the audience of the web client's tokens",
    )?;

    let secret = oidc.client_secret.as_ref();
    let secret = secret.filter(|it| !it.expose().is_empty());
    without("client_secret", secret.and_then(validate_secret))?;

    // RFC 6749, 3.3
    let is_allowed = |it: u8| it.is_ascii_graphic() && !matches!(it, b'"' | b'\\');
    let is_scope = |it: &String| (1..=256).contains(&it.len()) && it.bytes().all(is_allowed);
    let scopes = oidc.scopes.as_deref().unwrap_or_default();
    require(
        scopes.len() <= 16 && scopes.iter().all(is_scope),
        "scopes",
        "must be at most 16 scopes of 1 to 256 ASCII characters, without spaces, quotes or backslashes",
    )
}

fn identity_rules(oidc: &Oidc) -> Result<(), ValidationError> {
    if let Some(claim) = &oidc.id_claim {
        require(
            (1..=255).contains(&claim.len()) && claim.bytes().all(|it| it.is_ascii_graphic()),
            "id_claim",
            "must have 1 to 255 ASCII characters, without spaces",
        )?;
    }
    require(
        !oidc
            .name_domains
            .iter()
            .any(|it| it.contains(['@', '*', '/', ',', ' '])),
        "name_domains",
        "each must be one domain, such as corp.example.test, without @ or a wildcard",
    )?;
    require(
        oidc.required_claims.len() <= 16,
        "required_claims",
        "must have at most 16 claims",
    )?;
    for (claim, values) in &oidc.required_claims {
        text("required_claims", claim)?;
        require(
            (1..=MAX_ROOM_LISTS).contains(&values.len()),
            "required_claims",
            "each claim must have 1 to 100 values",
        )?;
        values
            .iter()
            .try_for_each(|it| text("required_claims", it))?;
    }
    Ok(())
}

fn text(field: &str, text: &str) -> Result<(), ValidationError> {
    require(
        (1..=2048).contains(&text.len()) && !text.contains(char::is_control),
        field,
        "must have 1 to 2048 bytes, and no control characters",
    )
}

/// Forged responses would allow a login as any user, so TLS is required except for the local host.
fn web_url(field: &str, url: &str) -> Result<(), ValidationError> {
    let is_loopback = |authority: &str| {
        let host = authority
            .strip_prefix('[')
            .map_or_else(|| authority.split(':').next(), |it| it.split(']').next())
            .unwrap_or_default();
        host == "localhost" || host.parse::<IpAddr>().is_ok_and(|it| it.is_loopback())
    };
    let is_safe = server_url(url).is_some_and(|it| {
        it.scheme == "https" || it.scheme == "http" && is_loopback(it.before_path)
    });
    require(
        is_safe,
        field,
        "must be an https URL without a password; http is allowed only for localhost",
    )
}

/// The URL of a server, if only a host and a port precede its path.
fn server_url(url: &str) -> Option<UrlText<'_>> {
    let is_allowed = |it: u8| it.is_ascii_alphanumeric() || b".-_:[]".contains(&it);
    UrlText::split(url).filter(|it| it.before_path.bytes().all(is_allowed))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn unsafe_or_incomplete_settings_are_refused_by_their_field() {
        let oidc = |field: &str, value| json!({ "oidc": { "issuer": "https://a.test", "audiences": ["x"], field: value } });
        let hook = |url| json!({ "hook": { "url": url, "secret": "s" } });
        for (settings, expected) in [
            (
                json!({ "ldap": { "urls": ["ldaps://a.test:636/", "ldap://[::1]"], "base": "o=x" } }),
                "",
            ),
            (
                json!({ "ldap": { "urls": ["ldap://a.test/o=x"], "base": "o=x" } }),
                "d.ldap.urls",
            ),
            (
                json!({ "ldap": { "urls": ["ldap://a.test"] } }),
                "d.ldap.base",
            ),
            (
                json!({ "ldap": { "urls": ["ldaps://a.test"], "base": "o=x", "tls": "off" } }),
                "d.ldap.tls",
            ),
            (
                json!({ "ldap": { "urls": ["ldap://a.test"], "base": "o=x", "bind_dn": "cn=a" } }),
                "d.ldap.bind_password",
            ),
            (
                json!({ "ldap": { "urls": ["ldap://a.test"], "base": "o=x", "filter": "(uid=*)" } }),
                "d.ldap.filter",
            ),
            (
                json!({ "oidc": { "issuer": "https://a.test" } }),
                "d.oidc.audiences",
            ),
            (
                json!({ "oidc": { "issuer": "https://a.test", "audiences": ["*"] } }),
                "d.oidc.audiences",
            ),
            (
                json!({ "oidc": { "issuer": "http://a.test", "audiences": ["x"] } }),
                "d.oidc.issuer",
            ),
            (oidc("id_claim", json!("https://a.test/id")), ""),
            (oidc("id_claim", json!("o id")), "d.oidc.id_claim"),
            (
                oidc("name_domains", json!(["@a.test"])),
                "d.oidc.name_domains",
            ),
            (
                oidc("required_claims", json!({ "hd": [] })),
                "d.oidc.required_claims",
            ),
            (
                oidc("required_claims", json!({ "hd": [""] })),
                "d.oidc.required_claims",
            ),
            (oidc("scopes", json!(["api://a/b.c"])), ""),
            (oidc("scopes", json!(["a b"])), "d.oidc.scopes"),
            (hook("http://[::1]:80/x"), ""),
            (hook("http://localhost.a.test/x"), "d.hook.url"),
            (hook("http://localhost:1@a.test/x"), "d.hook.url"),
        ] {
            let fault = super::directory(
                "d",
                &serde_json::from_value(settings.clone()).expect("settings"),
            )
            .err();
            assert_eq!(
                fault.map(|it| it.key).unwrap_or_default(),
                expected,
                "{settings}"
            );
        }
    }
}
