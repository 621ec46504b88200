//! Confirms that the issuer has verified an address that decides a login, if the token does not say
//! so itself.
//!
//! Users choose their own `email` and `phone_number`. Some issuers, such as Okta, put the address
//! into the token and its flag only into UserInfo. Others, such as Entra ID, have no flag at all.
//! An absent flag admits a user only with the second kind.

use serde_json::{Map, Value};
use tokio::sync::OnceCell;
use xmpp_core::modules::groups::flags::{self, Flag};
use xmpp_node_api::admin::Secret;

use super::claims::{Claims, Verifiable};
use super::client::Failure;
use super::{Denial, Oidc};
use crate::auth::directory::{Person, Users};

/// The answer of UserInfo for one login. The issuer is asked at most once.
pub(super) struct UserInfo<'a> {
    oidc: &'a Oidc,
    users: Users<'a>,
    credential: Credential,
    answer: OnceCell<Result<Map<String, Value>, Failure>>,
}

/// What a login has for asking UserInfo.
pub(super) enum Credential {
    /// The access token of a single sign-on, which UserInfo must accept. A browser can withhold it.
    OfSignOn {
        access_token: Option<Secret>,
        subject: Value,
    },
    /// The token that an app has presented. UserInfo refuses ID tokens, and often those that are
    /// meant for another service.
    Bearer(Secret),
}

impl<'a> UserInfo<'a> {
    pub(super) fn new(oidc: &'a Oidc, users: Users<'a>, credential: Credential) -> Self {
        Self {
            oidc,
            users,
            credential,
            answer: OnceCell::new(),
        }
    }

    /// The claims about the user of this login.
    pub(super) async fn claims(&self) -> Result<&Map<String, Value>, &Failure> {
        let answer = self.answer.get_or_init(|| self.ask()).await;
        if let Ok(claims) = answer {
            for name in Vec::from_iter(Verifiable::flags_in(claims)) {
                self.oidc.sent_flags.lock().insert(name);
                self.users.note_flag(self.flag(name)).await;
            }
        }
        answer.as_ref()
    }

    async fn ask(&self) -> Result<Map<String, Value>, Failure> {
        let refused = |text: &str| Failure::ClientRefused(text.to_owned());
        let url = self.oidc.endpoints().and_then(|it| it.user_info);
        let url = url.ok_or_else(|| refused("the issuer has no such endpoint"))?;

        match &self.credential {
            Credential::Bearer(token) => self.oidc.connection.user_info(&url, token).await,
            Credential::OfSignOn {
                access_token,
                subject,
            } => {
                let token = access_token.as_ref();
                let token = token.ok_or_else(|| refused("the login has no access token"))?;
                let claims = self.oidc.connection.user_info(&url, token).await?;
                // OpenID Connect Core, 5.3.2.
                match !subject.is_null() && claims.get("sub") == Some(subject) {
                    true => Ok(claims),
                    false => Err(refused("it describes another user (sub)")),
                }
            }
        }
    }

    /// Confirms each address in the claims `all` that decides the login of `person` and has no
    /// flag.
    pub(super) async fn confirm_addresses(
        &self,
        person: &Person,
        all: &Map<String, Value>,
    ) -> Result<(), Denial> {
        let settings = &self.oidc.settings;
        let claims = Claims { settings, all };
        let linked = self.users.subject(&person.local);

        for address in claims.without_flag(linked.as_deref()) {
            // The account already belongs to this person, so the name proves nothing new.
            let is_settled = linked.as_deref() == Some(person.subject.as_str())
                && !claims.grants_more_than_name(address, linked.as_deref());
            self.confirm(&claims, address, is_settled).await?;
        }
        Ok(())
    }

    async fn confirm(
        &self,
        claims: &Claims<'_>,
        address: Verifiable,
        is_settled: bool,
    ) -> Result<(), Denial> {
        let flag = address.flag;
        let is_bearer = matches!(self.credential, Credential::Bearer(_));
        let has_endpoint = self
            .oidc
            .endpoints()
            .is_some_and(|it| it.user_info.is_some());

        let why_unknown = match self.claims().await {
            Ok(user_info) if address.has_flag(user_info) => {
                return Ok(claims.require_verified_by(address, user_info)?);
            }
            // Some issuers omit a flag that is false.
            Ok(_) => format!("UserInfo has no {flag} either"),
            Err(_) if is_bearer && is_settled => return Ok(()),
            Err(failure) => {
                let detail = format!("the token lacks {flag}, and UserInfo fails: {failure}");
                let could_answer = match failure {
                    Failure::Unavailable(_) => true,
                    Failure::ClientRefused(_) | Failure::Refused(_) => has_endpoint && !is_bearer,
                };
                if could_answer {
                    return Err(Denial::Unavailable(Some(detail)));
                }
                // Whoever is refused in the web client can present the ID token like an app.
                if has_endpoint && claims.is_id_token() && !self.oidc.lists_claims() {
                    return Err(claims.unverified(address, &detail).into());
                }
                detail
            }
        };

        match self.is_sent(flag) && !is_settled {
            true => Err(claims.unverified(address, &why_unknown).into()),
            false => Ok(()),
        }
    }

    /// Whether the issuer is known to verify addresses.
    fn is_sent(&self, name: &str) -> bool {
        let is_listed = |it: super::Endpoints| it.claims.iter().any(|it| it == name);
        let is_recorded = flags::is_sent(&self.users.applied.router(), &self.flag(name));
        let was_seen = self.oidc.sent_flags.lock().contains(name);
        is_recorded || was_seen || self.oidc.endpoints().is_some_and(is_listed)
    }

    fn flag(&self, name: &str) -> Flag {
        Flag {
            domain: self.users.domain.to_owned(),
            issuer: self.oidc.settings.issuer.clone(),
            name: name.to_owned(),
        }
    }
}

impl Oidc {
    /// Whether the issuer says which claims it has.
    fn lists_claims(&self) -> bool {
        self.endpoints().is_some_and(|it| !it.claims.is_empty())
    }
}
