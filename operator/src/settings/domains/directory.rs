//! Turns the directory of a domain, with the Secrets that it names, into its settings for the
//! leader.

use xmpp_node_api::admin::{Directory, Hook, JitsiLogin, Ldap, LdapTls, Oidc, Request, Secret};
use xmpp_rules::Level;

use super::value;
use crate::crd::{DirectorySpec, LdapTlsKind, TokenKeyRef};
use crate::keyring::Secrets;
use crate::model::Problem;
use crate::settings::level::ClusterLevel;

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
            let has_options = asked.client_secret_ref.is_some() || !asked.scopes.is_empty();
            if has_options && asked.client_id.is_none() {
                let text = "directory.oidc.clientId: is required with clientSecretRef or scopes";
                return Err(Problem::new("InvalidSpec", format!("{at}.{text}")));
            }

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

/// The settings of OpenID Connect in a request.
pub(super) fn oidc_of(request: &mut Request) -> Option<&mut Oidc> {
    let directory = match request {
        Request::PutDomain { domain, .. } => domain.directory.as_mut()?,
        Request::SetJitsi(jitsi) => match &mut jitsi.login {
            JitsiLogin::Directory(it) => it,
            _ => return None,
        },
        _ => return None,
    };
    match directory {
        Directory::Oidc(it) => Some(it),
        Directory::Ldap(_) | Directory::Hook(_) => None,
    }
}

/// Lower levels lack a client secret and scopes. At higher ones, members keep omitted values.
pub(super) fn fit_sign_on(
    at: &str,
    oidc: &mut Oidc,
    level: ClusterLevel<'_>,
) -> Result<(), Problem> {
    let needed = Level::NODE_SIGN_ON;
    if level.has(needed) {
        let none = || Secret::new(String::new());
        oidc.client_secret.get_or_insert_with(none);
        oidc.scopes.get_or_insert_default();
        return Ok(());
    }

    let field = match (&oidc.client_secret, &oidc.scopes) {
        (Some(_), _) => "clientSecretRef",
        (None, Some(_)) => "scopes",
        (None, None) => return Ok(()),
    };
    Err(level.too_low(&format!("{at}.directory.oidc.{field}"), needed))
}
