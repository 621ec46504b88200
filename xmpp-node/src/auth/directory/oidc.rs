//! Login with the token of an OpenID Connect issuer.
//!
//! The issuer is asked only for keys, so it cannot tell who has left. Each node fetches them in the
//! background: see [`issuer`]. The administrator learns why a token was refused, but only claims
//! with a valid signature are quoted, and never the token.

mod claims;
mod issuer;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use serde_json::{Map, Value};
use tokio::time::sleep;
use xmpp_base::runtime::workers::Requester;
use xmpp_base::system;
use xmpp_core::backoff;
use xmpp_core::scram::Password;
use xmpp_core::stream::Login;
use xmpp_node_api::admin::{self, DirectoryFault, DirectoryReport};
use xmpp_node_api::config::Fault;
use xmpp_node_api::status::ClientRefusalCause;

use self::claims::{Claims, GOOGLE, Mismatch};
pub(crate) use self::issuer::Endpoints;
use self::issuer::Issuer;
use super::{Directory, Kind, Person, Users, fault};
use crate::auth::jwt::{TokenError, Tokens};

/// How often the keys are fetched.
const REFRESH: Duration = Duration::from_secs(60);
/// The first and the longest delay after a fetch that has failed.
const MIN_RETRY: Duration = Duration::from_secs(2);
const MAX_RETRY: Duration = Duration::from_secs(30);

pub(super) struct Oidc {
    settings: admin::Oidc,
    issuer: Issuer,
    /// Whether the last accepted token lacked the identifying claim, so that its user was
    /// identified by a former one.
    lacks_id: AtomicBool,
}

impl Directory {
    /// Calls `report` with the cause if the token is refused.
    pub(super) async fn log_in_with_token(
        &self,
        oidc: &Oidc,
        users: Users<'_>,
        requester: &Requester,
        (local, token): (&str, Password),
        report: impl FnOnce(ClientRefusalCause, &str),
    ) -> Login {
        let keys = oidc.issuer.keys_for(token.expose()).await;
        self.note(oidc.fault().as_ref());
        let Ok(keys) = keys else {
            return Login::Unavailable;
        };

        let token = Arc::new(token);
        let verify = |keys: Arc<Tokens>| {
            let token = Arc::clone(&token);
            requester.run(move || keys.verified(token.expose(), system::system_time()))
        };
        let mut verified = verify(Arc::clone(&keys)).await;
        if matches!(verified, Err(TokenError::Signature(_)))
            && let Some(keys) = oidc.issuer.successors(&keys).await
        {
            verified = verify(keys).await;
        }

        let domain = &self.domain;
        let claims = match verified {
            Ok(claims) => claims,
            Err(error) => {
                report(ClientRefusalCause::OidcToken, &format!("{domain}: {error}"));
                return Login::Refused(error.to_string());
            }
        };
        match oidc.person(&users, local, &claims) {
            Ok(person) => self.admit(&users, person).await,
            Err(Mismatch { reason, evidence }) => {
                let detail = format!("{domain}: {reason}: {evidence}");
                report(ClientRefusalCause::OidcClaims, &detail);
                Login::Refused(reason)
            }
        }
    }

    /// Fetches the keys now, and keeps them current. Never returns.
    pub(super) async fn refresh_keys(&self, oidc: &Oidc) {
        let mut failures = 0;
        loop {
            let fault = oidc.issuer.fetch().await.err();
            self.note(fault.as_ref());
            if fault.is_some() {
                sleep(backoff::delay(MIN_RETRY, MAX_RETRY, failures)).await;
                failures = failures.saturating_add(1);
            } else {
                failures = 0;
                sleep(REFRESH).await;
            }
        }
    }

    /// Keeps the keys across a change of the domain's settings, during which the issuer may be
    /// down.
    pub(crate) fn inherit_keys(&self, former: &Self) {
        if let (Kind::Oidc(new), Kind::Oidc(old)) = (&self.kind, &former.kind)
            && new.settings.issuer == old.settings.issuer
            && new.settings.ca == old.settings.ca
        {
            new.issuer.inherit_keys(&old.issuer);
        }
    }
}

impl Oidc {
    pub(super) fn new(settings: &admin::Oidc) -> Result<Self, Fault> {
        Ok(Self {
            settings: settings.clone(),
            issuer: Issuer::new(settings)?,
            lacks_id: AtomicBool::new(false),
        })
    }

    pub(super) fn discovery(&self) -> String {
        self.issuer.discovery()
    }

    pub(super) fn shares(&self, group: &str) -> bool {
        let mut shared = self.settings.shared_groups.iter();
        shared.any(|it| it == group || it == "*")
    }

    pub(super) fn endpoints(&self) -> Option<Endpoints> {
        self.issuer.endpoints()
    }

    /// Why the last request to the issuer has failed. A login with cached keys says nothing about
    /// that.
    pub(super) fn fault(&self) -> Option<DirectoryFault> {
        self.issuer.fault()
    }

    pub(super) async fn try_out(&self) -> DirectoryReport {
        let mut report = DirectoryReport::default();
        match self.issuer.fetch().await {
            Ok(_) => report.found.push(format!(
                "{} serves its OpenID configuration and keys",
                self.settings.issuer
            )),
            Err(mut fault) if self.issuer.cached().is_some() => {
                fault
                    .what
                    .push_str("; logins continue with the cached keys");
                report.warnings.push(fault);
            }
            Err(fault) => report.faults.push(fault),
        }
        if self.settings.client_id.iter().any(|it| !it.is_empty())
            && !report.found.is_empty()
            && self.endpoints().is_none()
        {
            report.warnings.push(fault(
                "oidc.client_id",
                "the issuer publishes no authorization_endpoint and token_endpoint with HTTPS, so the web client cannot log in",
                "enable the authorization code flow at the issuer",
            ));
        }
        if self.lacks_id.load(Ordering::Relaxed) {
            let claim = self.settings.id_claim.as_deref().unwrap_or("sub");
            report.warnings.push(fault(
                "oidc.id_claim",
                format!("tokens lack the claim {claim}, so only users who are linked by a former claim can log in"),
                "correct the name of the claim, or configure the issuer to send it",
            ));
        }
        report.warnings.extend(personal_accounts(&self.settings));
        report.warnings.extend(unverified_addresses(&self.settings));
        report
    }

    /// `local` is the name that the client has given, if any.
    fn person(
        &self,
        users: &Users<'_>,
        local: &str,
        all: &Map<String, Value>,
    ) -> Result<Person, Mismatch> {
        let settings = &self.settings;
        let claims = Claims { settings, all };
        let name = claims.user(users.domain)?;
        if !local.is_empty() && local != name {
            return Err(Mismatch {
                reason: format!("the token is for the user {name}"),
                evidence: "the client gave another user name".to_owned(),
            });
        }
        let linked = users.subject(&name);
        let person = claims
            .person(name.clone(), linked.as_deref())
            .map_err(|it| Mismatch {
                evidence: format!("{} (user {name})", it.evidence),
                ..it
            })?;
        self.lacks_id.store(!claims.has_id(), Ordering::Relaxed);
        Ok(person)
    }
}

/// Anybody can register a personal Google account with a company's address, and keeps it after
/// leaving the company.
fn personal_accounts(settings: &admin::Oidc) -> Option<DirectoryFault> {
    (settings.issuer == GOOGLE && !settings.required_claims.contains_key("hd")).then(|| {
        fault(
            "oidc.required_claims",
            "personal Google accounts with an address in your domain can log in",
            "require the claim hd with the domain of your Google Workspace organization",
        )
    })
}

/// Entra does not verify the claim `email`, and sends no `email_verified`. Its optional claim
/// `xms_edov` takes that place.
fn unverified_addresses(settings: &admin::Oidc) -> Option<DirectoryFault> {
    let is_entra = ["https://login.microsoftonline.", "https://sts.windows.net/"]
        .iter()
        .any(|it| settings.issuer.starts_with(it));
    let uses_email =
        settings.name_claim == "email" || settings.id_claim.as_deref() == Some("email");
    (is_entra && uses_email && !settings.required_claims.contains_key("xms_edov")).then(|| {
        fault(
            "oidc.required_claims",
            "Microsoft Entra ID does not verify the claim email, so a guest can have another user's address",
            "use the claims preferred_username and oid, or require the optional claim xms_edov with the value true",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_email_of_entra_gets_a_warning() {
        let mut settings = admin::Oidc {
            issuer: "https://login.microsoftonline.com/1/v2.0".to_owned(),
            ..admin::Oidc::default()
        };
        assert!(unverified_addresses(&settings).is_none());
        settings.name_claim = "email".to_owned();
        assert!(unverified_addresses(&settings).is_some());
        settings.required_claims = [("xms_edov".to_owned(), vec!["true".to_owned()])].into();
        assert!(unverified_addresses(&settings).is_none());
    }

    #[test]
    fn google_without_the_claim_of_the_organization_gets_a_warning() {
        let mut settings = admin::Oidc::default();
        assert!(personal_accounts(&settings).is_none());
        settings.issuer = GOOGLE.to_owned();
        assert!(personal_accounts(&settings).is_some());
        settings.required_claims = [("hd".to_owned(), vec!["a.test".to_owned()])].into();
        assert!(personal_accounts(&settings).is_none());
    }
}
