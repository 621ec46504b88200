//! Login with the token of an OpenID Connect issuer.
//!
//! The issuer cannot tell who has left. Each node fetches its keys in the background: see
//! [`issuer`]. Only the web client's logins ([`sign_on`]), and tokens with an address of unknown
//! standing ([`verification`]), ask it for more. The
//! administrator learns why a token was refused, but only claims with a valid signature are quoted,
//! and never the token.
//!
//! The crate `openidconnect` would bring a second cryptographic library and a second verifier of
//! tokens, beside [`crate::auth::jwt`].

mod claims;
mod client;
mod group_claim;
mod issuer;
mod pacing;
mod sign_on;
mod verification;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::{Map, Value};
use tokio::time::sleep;
use xmpp_base::runtime::workers::Requester;
use xmpp_base::system;
use xmpp_core::backoff;
use xmpp_core::scram::Password;
use xmpp_core::stream::Login;
use xmpp_node_api::admin::{self, DirectoryFault, DirectoryReport, Secret};
use xmpp_node_api::config::ValidationError;
use xmpp_node_api::status::ClientRefusalCause;

use self::claims::{Claims, GOOGLE, Mismatch};
use self::client::{Client, Connection};
use self::group_claim::Lookup;
pub(crate) use self::issuer::Endpoints;
use self::issuer::Issuer;
use self::sign_on::{Attempt, SignOn};
use self::verification::{Credential, UserInfo};
use super::{Directory, Kind, Person, Users, clean, fault};
use crate::auth::jwt::{TokenError, Tokens};

/// How often the keys are fetched.
const REFRESH_INTERVAL: Duration = Duration::from_secs(60);
/// The first and the longest delay after a fetch that has failed.
const MIN_RETRY: Duration = Duration::from_secs(2);
const MAX_RETRY: Duration = Duration::from_secs(30);

pub(super) struct Oidc {
    settings: admin::Oidc,
    issuer: Issuer,
    connection: Arc<Connection>,
    /// The flags, such as `email_verified`, that UserInfo has had. This counts until the cluster
    /// has recorded them, which it cannot below level 11.
    sent_flags: Mutex<BTreeSet<&'static str>>,
    /// Whether the last accepted token lacked the identifying claim, so that its user was
    /// identified by a former one.
    lacks_id: AtomicBool,
    /// Absent without a client ID.
    sign_on: Option<SignOn>,
}

/// Why a token names no person.
enum Denial {
    /// The issuer cannot answer. The text is for the administrator, unless [`Oidc::last_error`] has
    /// it.
    Unavailable(Option<String>),
    /// The login has waited too long for its turn: see [`pacing`].
    Delayed,
    Refused {
        cause: ClientRefusalCause,
        /// The text for the client.
        reason: String,
        /// The text for the administrator.
        detail: String,
    },
}

impl Denial {
    fn token(reason: &str) -> Self {
        Self::Refused {
            cause: ClientRefusalCause::OidcToken,
            reason: reason.to_owned(),
            detail: reason.to_owned(),
        }
    }

    /// Tells the user which account was refused. The issuer may have chosen it without asking.
    fn of_account(mut self, account: Option<String>) -> Self {
        if let (Self::Refused { reason, .. }, Some(account)) = (&mut self, account) {
            *reason = format!("{reason}; you are logged in at the provider as {account}");
        }
        self
    }
}

impl From<Mismatch> for Denial {
    fn from(Mismatch { reason, evidence }: Mismatch) -> Self {
        Self::Refused {
            cause: ClientRefusalCause::OidcClaims,
            detail: format!("{reason}: {evidence}"),
            reason,
        }
    }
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
        let outcome = match token.expose().strip_prefix(sign_on::PREFIX) {
            // In a box, since few logins need that memory.
            Some(message) => Box::pin(self.sign_on(oidc, &users, requester, local, message)).await,
            None => self.accept(oidc, &users, requester, local, &token).await,
        };
        self.note(oidc.last_error().as_ref());

        let domain = &self.domain;
        match outcome {
            Ok(login) => login,
            Err(Denial::Unavailable(None)) => Login::Unavailable,
            Err(Denial::Unavailable(Some(detail))) => {
                let detail = format!("{domain}: {detail}");
                report(ClientRefusalCause::OidcSignOn, &clean(&detail, 500));
                Login::Unavailable
            }
            Err(Denial::Delayed) => {
                let detail = format!("{domain}: single sign-on is delayed after too many failures");
                report(ClientRefusalCause::TooManyFailures, &detail);
                Login::Unavailable
            }
            Err(Denial::Refused {
                cause,
                reason,
                detail,
            }) => {
                report(cause, &format!("{domain}: {detail}"));
                Login::Refused(reason)
            }
        }
    }

    async fn accept(
        &self,
        oidc: &Oidc,
        users: &Users<'_>,
        requester: &Requester,
        local: &str,
        token: &Password,
    ) -> Result<Login, Denial> {
        let token = Secret::new(token.expose().to_owned());
        let claims = oidc.verify(requester, token.clone()).await?;
        let mut person = oidc.person(users, local, &claims)?;

        let user_info = UserInfo::new(oidc, *users, Credential::Bearer(token));
        // In a box, since few logins need that memory.
        Box::pin(user_info.confirm_addresses(&person, &claims)).await?;
        Box::pin(oidc.settle_groups(users, &mut person, &claims, Lookup::NotMade)).await;
        Ok(self.admit(users, person).await)
    }

    async fn sign_on(
        &self,
        oidc: &Oidc,
        users: &Users<'_>,
        requester: &Requester,
        local: &str,
        message: &str,
    ) -> Result<Login, Denial> {
        let attempt = Attempt::new(oidc, requester, message).await?;
        let outcome = match attempt.person(users, local).await {
            Ok(person) => Ok(self.admit(users, person).await),
            Err(denial) => Err(denial),
        };

        if !matches!(
            outcome,
            Ok(Login::Unavailable) | Err(Denial::Unavailable(_) | Denial::Delayed)
        ) {
            attempt.finish();
        }
        outcome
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
                sleep(REFRESH_INTERVAL).await;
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
            let sent_flags = old.sent_flags.lock().clone();
            *new.sent_flags.lock() = sent_flags;
        }
    }
}

impl Oidc {
    pub(super) fn new(settings: &admin::Oidc) -> Result<Self, ValidationError> {
        let connection = Arc::new(Connection::new(settings)?);
        Ok(Self {
            settings: settings.clone(),
            issuer: Issuer::new(settings)?,
            lacks_id: AtomicBool::new(false),
            sent_flags: Mutex::default(),
            sign_on: Client::new(settings, &connection).map(SignOn::new),
            connection,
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
    pub(super) fn last_error(&self) -> Option<DirectoryFault> {
        self.issuer.last_error()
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
        if let Some(sign_on) = self.sign_on.as_ref().filter(|_| !report.found.is_empty()) {
            report.warnings.extend(match self.endpoints() {
                Some(endpoints) => sign_on.try_out(&endpoints).await,
                None => Some(fault(
                    "oidc.client_id",
                    "the issuer publishes no authorization_endpoint and token_endpoint with HTTPS, so the web client cannot log in",
                    "enable the authorization code flow at the issuer",
                )),
            });
        }
        if self.lacks_id.load(Ordering::Relaxed) {
            let claim = self.settings.id_claim.as_deref().unwrap_or("sub");
            report.warnings.push(fault(
                "oidc.id_claim",
                format!("tokens lack the claim {claim}, so only users who are linked by a former claim can log in"),
                "correct the name of the claim, or configure the issuer to send it",
            ));
        }
        report.warnings.extend(admitted_outsiders(&self.settings));
        report
    }

    /// Whether the login with this token needs a part of the issuer that fails. A token with a
    /// known key needs none.
    pub(super) fn is_failing_for(&self, token: &str) -> bool {
        let lacks_keys = self.last_error().is_some() && self.issuer.cached_for(token).is_none();
        let sign_on = self.sign_on.as_ref();
        lacks_keys
            || sign_on.is_some_and(|it| token.starts_with(sign_on::PREFIX) && it.is_failing())
    }

    /// The claims of a current token that the issuer has signed.
    async fn verify(
        &self,
        requester: &Requester,
        token: Secret,
    ) -> Result<Map<String, Value>, Denial> {
        let keys = self.issuer.keys_for(token.expose()).await;
        let keys = keys.map_err(|_| Denial::Unavailable(None))?;

        let token = Arc::new(token);
        let verify = |keys: Arc<Tokens>| {
            let token = Arc::clone(&token);
            requester.run(move || keys.verified(token.expose(), system::system_time()))
        };
        let mut verified = verify(Arc::clone(&keys)).await;
        if matches!(verified, Err(TokenError::Signature(_)))
            && let Some(keys) = self.issuer.successors(&keys).await
        {
            verified = verify(keys).await;
        }
        verified.map_err(|error| Denial::token(&error.to_string()))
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

/// How people from outside the organisation can log in with these settings, if they can.
pub(crate) fn admitted_outsiders(settings: &admin::Oidc) -> Option<DirectoryFault> {
    personal_accounts(settings).or_else(|| unverified_addresses(settings))
}

/// Anybody can register a personal Google account with a company's address, and keeps it after
/// leaving the company.
fn personal_accounts(settings: &admin::Oidc) -> Option<DirectoryFault> {
    let has_decided = ["hd", "email_verified"]
        .iter()
        .any(|it| settings.required_claims.contains_key(*it));
    (settings.issuer == GOOGLE && !has_decided).then(|| {
        fault(
            "oidc.required_claims",
            "personal Google accounts with an address in your domain can log in",
            "require the claim hd with the domain of your Google Workspace organization; to admit personal accounts, require email_verified with the value true",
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
    fn the_email_of_entra_admits_outsiders() {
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
    fn google_without_the_claim_of_the_organization_admits_outsiders() {
        let mut settings = admin::Oidc::default();
        assert!(personal_accounts(&settings).is_none());
        settings.issuer = GOOGLE.to_owned();
        assert!(personal_accounts(&settings).is_some());
        settings.required_claims = [("hd".to_owned(), vec!["a.test".to_owned()])].into();
        assert!(personal_accounts(&settings).is_none());
    }
}
