//! What the page must know of how the users of its domain log in.

use serde::Serialize;
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::{Directory, Oidc};

use crate::auth::directory::Endpoints;
use crate::connection::StreamContext;
use crate::ports::page::origin_of;

/// `settings.login` of the page.
#[derive(Serialize)]
pub(super) struct Login {
    kind: &'static str,
    /// Whether the domain has local passwords.
    passwords: bool,
    /// Whether all members accept the token of a browser.
    tokens: bool,
    /// Absent without a client ID, and until this node has reached the issuer.
    openid: Option<OpenId>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct OpenId {
    client: String,
    authorization: String,
    /// Absent if the client has a secret, so that the node redeems the code.
    token: Option<String>,
    scope: String,
    /// What to request if the issuer refuses `scope`.
    fallback_scope: Option<String>,
    /// Whether all members read the messages of `auth::directory::oidc::sign_on`.
    messages: bool,
}

impl Login {
    pub(super) fn of(context: &StreamContext, router: &Router, domain: &str) -> Self {
        let served = context.domains.get(router, domain).unwrap_or_default();
        let endpoints = served.directory.as_ref().and_then(|it| it.endpoints());
        let (kind, openid) = match &served.settings.directory {
            None => ("password", None),
            Some(Directory::Ldap(_) | Directory::Hook(_)) => ("directory", None),
            Some(Directory::Oidc(oidc)) => (
                "openid",
                endpoints.and_then(|it| OpenId::new(oidc, it, router.level())),
            ),
        };

        Self {
            kind,
            passwords: served.settings.passwords,
            tokens: router.level() >= Level::BROWSER_LOGINS,
            openid,
        }
    }

    /// The origin at which the page redeems its code; empty if there is none.
    pub(super) fn issuer_origin(&self) -> String {
        let origin = self
            .openid
            .as_ref()
            .and_then(|it| origin_of(it.token.as_ref()?));
        origin.unwrap_or_default()
    }
}

impl OpenId {
    fn new(settings: &Oidc, endpoints: Endpoints, level: Level) -> Option<Self> {
        let scopes = endpoints.scopes_for(settings);
        Some(Self {
            client: settings.client_id.clone()?,
            authorization: endpoints.authorization,
            token: settings.client_secret.is_none().then_some(endpoints.token),
            scope: scopes.first,
            fallback_scope: scopes.fallback,
            messages: level >= Level::NODE_SIGN_ON,
        })
    }
}

/// The domains that use OpenID Connect, but have no client ID for the page.
pub(super) fn without_client_id(context: &StreamContext, router: &Router) -> Vec<String> {
    let lacks_id = |name: &&String| {
        context.domains.get(router, name).is_some_and(|served| {
            matches!(&served.settings.directory, Some(Directory::Oidc(it)) if it.client_id.is_none())
        })
    };
    router.domains().keys().filter(lacks_id).cloned().collect()
}
