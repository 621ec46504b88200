//! Turns the directory of a domain, with the Secrets that it names, into its settings for the
//! leader.

use xmpp_node_api::admin::{Directory, Hook, Ldap, LdapTls, Oidc};

use super::value;
use crate::crd::{DirectorySpec, LdapTlsKind, TokenKeyRef};
use crate::keyring::Secrets;
use crate::model::Problem;

pub(super) fn directory(
    at: &str,
    asked: &DirectorySpec,
    secrets: &Secrets,
) -> Result<Directory, Problem> {
    let read = |field: &str, source: &TokenKeyRef| {
        value(
            &format!("{at}.directory.{field}"),
            secrets,
            &source.name,
            &source.key,
        )
    };
    let ca = asked
        .ca_ref
        .as_ref()
        .map(|it| read("caRef", it))
        .transpose()?
        .map(|it| it.expose().to_owned());

    let DirectorySpec {
        ldap, oidc, hook, ..
    } = asked.clone();
    Ok(match (ldap, oidc, hook) {
        (Some(asked), None, None) => {
            let usual = if asked.active_directory {
                Ldap::active_directory()
            } else {
                Ldap::default()
            };
            Directory::Ldap(Box::new(Ldap {
                urls: asked.urls,
                tls: match asked.tls {
                    None | Some(LdapTlsKind::Verified) => LdapTls::Verified,
                    Some(LdapTlsKind::Unverified) => LdapTls::Unverified,
                    Some(LdapTlsKind::Disabled) => LdapTls::Off,
                },
                ca,
                bind_dn: asked.bind_dn,
                bind_password: asked
                    .bind_password_ref
                    .map(|it| read("ldap.bindPasswordRef", &it))
                    .transpose()?,
                base: asked.base,
                filter: asked.filter.unwrap_or(usual.filter),
                id_attribute: asked.id_attribute.or(usual.id_attribute),
                group_base: asked.group_base,
                login_groups: asked.login_groups,
                shared_groups: asked.shared_groups,
                sync_seconds: asked
                    .sync_seconds
                    .map_or(usual.sync_seconds, i32::unsigned_abs),
            }))
        }
        (None, Some(asked), None) => {
            let usual = Oidc::default();
            Directory::Oidc(Box::new(Oidc {
                issuer: asked.issuer,
                audiences: asked.audiences,
                ca,
                name_claim: asked.name_claim.unwrap_or(usual.name_claim),
                display_claim: asked.display_claim.unwrap_or(usual.display_claim),
                groups_claim: asked.groups_claim.unwrap_or(usual.groups_claim),
                id_claim: asked.id_claim.filter(|it| it != "sub"),
                name_domains: asked.name_domains,
                required_claims: asked.required_claims,
                clear_groups_without_claim: asked.clear_groups_without_claim,
                client_id: asked.client_id,
                client_secret: asked
                    .client_secret_ref
                    .map(|it| read("oidc.clientSecretRef", &it))
                    .transpose()?,
                scopes: (!asked.scopes.is_empty()).then_some(asked.scopes),
                login_groups: asked.login_groups,
                shared_groups: asked.shared_groups,
            }))
        }
        (None, None, Some(asked)) => Directory::Hook(Box::new(Hook {
            secret: read("hook.secretRef", &asked.secret_ref)?,
            url: asked.url,
            ca,
        })),
        _ => {
            return Err(Problem::new(
                "InvalidSpec",
                format!("{at}.directory: must have exactly one of ldap, oidc and hook"),
            ));
        }
    })
}
