//! Single sign-on of the web client. The page presents a [`Message`] in place of a bearer token, so
//! the limits for logins apply, and no token that the node obtains reaches the browser.
//!
//! The tab keeps `state` and the verifier of PKCE, and a node keeps nothing between the steps, so
//! any member can finish a login. The nonce is a hash of the verifier. A stolen code is therefore
//! useless even at an issuer that ignores PKCE, and gets the same answer as an invented one.
//!
//! Bounds: [`Pacing`] limits the requests to the token endpoint.

use std::hash::BuildHasher as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use aws_lc_rs::digest::{SHA256, SHA384, SHA512, digest};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::{Map, Value};
use tokio::time::Instant;
use tracing::warn;
use xmpp_base::runtime::workers::Requester;
use xmpp_base::system::RandomState;
use xmpp_net::expiring::{Expires, Table};
use xmpp_node_api::admin::{DirectoryFault, Secret};
use xmpp_node_api::status::ClientRefusalCause;

use super::claims::{Claims, merge};
use super::client::{Client, Failure, Issued};
use super::group_claim::Lookup;
use super::pacing::Pacing;
use super::verification::{Credential, UserInfo};
use super::{Denial, Endpoints, Oidc};
use crate::auth::directory::{Person, Users, fault};

/// What precedes the JSON of a [`Message`], as in `openid.js` of the web client.
pub(super) const PREFIX: &str = "sign-on=";

/// The sign-ons of one domain at this node.
pub(super) struct SignOn {
    client: Client,
    hasher: RandomState,
    pacing: Pacing,
    /// The unfinished sign-ons, by code. A code works once, but a login is repeated while a fault
    /// lasts.
    unfinished: Mutex<Table<Redeemed, 64>>,
    /// Whether UserInfo has had a groups claim that the ID token lacked.
    lists_groups: AtomicBool,
    /// Whether the last login has failed because an endpoint did not answer.
    is_failing: AtomicBool,
}

struct Redeemed {
    at: Instant,
    /// Absent if the request has got no answer, so that the code may or may not be spent.
    issued: Option<Issued>,
}

/// What the page sends after the issuer has returned the browser.
#[derive(Deserialize)]
struct Message {
    outcome: Outcome,
    /// Whether the page has asked again without the scope `groups`, which the issuer had refused.
    #[serde(default)]
    dropped_groups: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Outcome {
    /// The client has a secret, so the node redeems the code.
    Code {
        code: Secret,
        verifier: Secret,
        redirect_uri: String,
    },
    /// The browser has redeemed the code, and has checked the nonce.
    Tokens(Issued),
    /// The error of the authorization endpoint.
    AuthorizationFailed(String),
    /// The error of the token endpoint; empty if the browser could not read its answer.
    RedemptionFailed(String),
}

/// One login.
pub(super) struct Attempt<'a> {
    oidc: &'a Oidc,
    sign_on: &'a SignOn,
    endpoints: Endpoints,
    requester: &'a Requester,
    message: Message,
}

impl SignOn {
    pub(super) fn new(client: Client) -> Self {
        Self {
            client,
            hasher: RandomState::default(),
            pacing: Pacing::default(),
            unfinished: Mutex::default(),
            lists_groups: AtomicBool::new(false),
            is_failing: AtomicBool::new(false),
        }
    }

    pub(super) fn is_failing(&self) -> bool {
        self.is_failing.load(Ordering::Relaxed)
    }

    /// The warning for a secret that the issuer does not accept.
    pub(super) async fn try_out(&self, endpoints: &Endpoints) -> Option<DirectoryFault> {
        if !self.client.has_secret() {
            return None;
        }

        let error = self.client.refusal(endpoints).await?;
        Some(fault(
            "oidc.client_secret",
            self.refused_client(&error),
            "set the ID and a current secret of the client that is registered at the issuer",
        ))
    }

    fn refused_client(&self, error: &str) -> String {
        let id = self.client.id();
        match self.client.has_secret() {
            true => format!("the issuer does not accept the client secret of {id} ({error})"),
            false => format!("the issuer demands a client secret of {id} ({error})"),
        }
    }
}

impl<'a> Attempt<'a> {
    pub(super) async fn new(
        oidc: &'a Oidc,
        requester: &'a Requester,
        message: &str,
    ) -> Result<Self, Denial> {
        let (Ok(message), Some(sign_on)) = (serde_json::from_str(message), &oidc.sign_on) else {
            return Err(Denial::token(
                "the request for single sign-on is malformed, or the domain has no client ID",
            ));
        };

        if oidc.endpoints().is_none() {
            let fetched = oidc.issuer.fetch().await;
            fetched.map_err(|_| Denial::Unavailable(None))?;
        }
        let endpoints = oidc.endpoints().ok_or_else(|| {
            refused("the issuer publishes no authorization_endpoint and token_endpoint".to_owned())
        })?;

        Ok(Self {
            oidc,
            sign_on,
            endpoints,
            requester,
            message,
        })
    }

    /// The person who has logged in at the issuer. `local` is the name that the client has given,
    /// if any.
    pub(super) async fn person(&self, users: &Users<'_>, local: &str) -> Result<Person, Denial> {
        let outcome = self.identify(users, local).await;

        // Anybody can cause a refusal or a delay, so they say nothing about the endpoints.
        if !matches!(outcome, Err(Denial::Refused { .. } | Denial::Delayed)) {
            let is_failing = &self.sign_on.is_failing;
            is_failing.store(outcome.is_err(), Ordering::Relaxed);
        }
        outcome
    }

    async fn identify(&self, users: &Users<'_>, local: &str) -> Result<Person, Denial> {
        let (claims, access_token) = match &self.message.outcome {
            Outcome::Code {
                code,
                verifier,
                redirect_uri,
            } => {
                let issued = self.redeem(code, verifier, redirect_uri).await?;
                let claims = self.oidc.verify(self.requester, issued.id_token).await?;
                if claims.get("nonce").and_then(Value::as_str) != Some(&nonce_of(verifier)) {
                    let detail = "the ID token does not have the nonce of this browser's login";
                    return Err(refused(detail.to_owned()));
                }
                (claims, issued.access_token)
            }
            Outcome::Tokens(issued) => {
                let Issued {
                    id_token,
                    access_token,
                } = issued.clone();
                let claims = self.oidc.verify(self.requester, id_token).await?;
                let access_token = access_token.filter(|it| were_issued_together(&claims, it));
                (claims, access_token)
            }
            Outcome::AuthorizationFailed(error) => return Err(self.failed_authorization(error)),
            Outcome::RedemptionFailed(error) => return Err(self.failed_redemption(error).await),
        };

        let settings = &self.oidc.settings;
        let own = Claims {
            settings,
            all: &claims,
        };
        let account = own.account();
        let outcome = self.completed(users, local, claims, access_token).await;
        outcome.map_err(|denial| denial.of_account(account))
    }

    /// Forgets the tokens of a login that will not be repeated.
    pub(super) fn finish(&self) {
        if let Outcome::Code { code, .. } = &self.message.outcome {
            let key = self.sign_on.hasher.hash_one(code.expose());
            self.sign_on.unfinished.lock().remove(key);
        }
    }

    async fn redeem(
        &self,
        code: &Secret,
        verifier: &Secret,
        redirect_uri: &str,
    ) -> Result<Issued, Denial> {
        let SignOn {
            client,
            hasher,
            pacing,
            unfinished,
            ..
        } = self.sign_on;
        if !client.has_secret() {
            return Err(Denial::token("the domain has no client secret"));
        }

        let key = hasher.hash_one(code.expose());
        let earlier = {
            let table = unfinished.lock();
            let recent = table.get(key).filter(|it| it.at.elapsed() < TOKEN_LIFETIME);
            recent.map(|it| it.issued.clone())
        };
        let may_be_spent = earlier.is_some();
        if let Some(issued) = earlier.flatten() {
            return Ok(issued);
        }

        let allowance = pacing.admit(self.requester).await;
        let allowance = allowance.map_err(|_| Denial::Delayed)?;
        let answer = client.redeem(&self.endpoints, code, verifier, redirect_uri);
        let answer = answer.await;
        if answer.is_ok() {
            allowance.refund();
        }

        if matches!(answer, Ok(_) | Err(Failure::Unavailable(_))) {
            let redeemed = Redeemed {
                at: Instant::now(),
                issued: answer.as_ref().ok().cloned(),
            };
            let mut table = unfinished.lock();
            table.remove(key);
            table.entry(key, redeemed);
        }

        answer.map_err(|failure| match failure {
            Failure::Refused(_) if may_be_spent => {
                let detail = "the token endpoint has failed, and has refused the code afterwards";
                Denial::Unavailable(Some(detail.to_owned()))
            }
            Failure::Unavailable(error) => {
                Denial::Unavailable(Some(format!("the token endpoint fails: {error}")))
            }
            Failure::ClientRefused(error) => Denial::Refused {
                cause: ClientRefusalCause::OidcSignOn,
                reason: "the provider does not accept this chat server; tell your administrator"
                    .to_owned(),
                detail: self.sign_on.refused_client(&error),
            },
            Failure::Refused(error) => refused(format!("the issuer has refused a code ({error})")),
        })
    }

    /// Reads the person from the claims of the ID token, and from UserInfo if they lack any.
    async fn completed(
        &self,
        users: &Users<'_>,
        local: &str,
        mut all: Map<String, Value>,
        access_token: Option<Secret>,
    ) -> Result<Person, Denial> {
        let settings = &self.oidc.settings;
        let lists_groups = &self.sign_on.lists_groups;

        let own = Claims {
            settings,
            all: &all,
        };
        // The access token of another client would yield the claims of that client.
        let is_ours = own.is_for(self.sign_on.client.id());
        let credential = Credential::OfSignOn {
            access_token: access_token.filter(|_| is_ours),
            subject: all.get("sub").cloned().unwrap_or_default(),
        };
        let user_info = UserInfo::new(self.oidc, *users, credential);

        let token_has_groups = own.has_groups();
        let mut failure = None;
        if is_ours && !own.is_complete() {
            match user_info.claims().await {
                Ok(more) => merge(&mut all, more.clone()),
                Err(error) => failure = Some(error),
            }
        }

        let claims = Claims {
            settings,
            all: &all,
        };
        lists_groups.fetch_or(claims.has_groups() && !token_has_groups, Ordering::Relaxed);

        let is_passing = matches!(failure, Some(Failure::Unavailable(_)));
        match (self.oidc.person(users, local, &all), claims.missing()) {
            (Ok(mut person), _) => {
                user_info.confirm_addresses(&person, &all).await?;

                // A fault must not remove a user from groups that only UserInfo lists. Otherwise
                // the absent claim counts, since it may be that of somebody who has
                // left all groups.
                if let Some(Failure::Unavailable(error) | Failure::Refused(error)) = failure
                    && !claims.has_groups()
                    && (lists_groups.load(Ordering::Relaxed)
                        || self.oidc.has_groups_in_user_info(users, &claims))
                {
                    warn!(%error, "UserInfo fails, so a user keeps the groups of the last login");
                    person.groups = None;
                }

                let lookup = match failure {
                    Some(Failure::Unavailable(_)) => Lookup::Failed,
                    _ if failure.is_some() || !is_ours || token_has_groups => Lookup::NotMade,
                    _ if claims.has_groups() => Lookup::WithGroups,
                    _ => Lookup::WithoutGroups,
                };
                self.oidc
                    .settle_groups(users, &mut person, &all, lookup)
                    .await;
                Ok(person)
            }
            (Err(mismatch), _) if !is_ours => Err(mismatch.into()),
            (Err(_), Some(claim)) if is_passing => {
                Err(Denial::Unavailable(Some(self.why_missing(claim, failure))))
            }
            (Err(mut mismatch), Some(claim)) => {
                let why = self.why_missing(claim, failure);
                mismatch.evidence = format!("{}; {why}", mismatch.evidence);
                Err(mismatch.into())
            }
            (Err(mismatch), None) => Err(mismatch.into()),
        }
    }

    fn why_missing(&self, claim: &str, user_info: Option<&Failure>) -> String {
        if let Some(failure) = user_info {
            return format!("the ID token lacks {claim}, and UserInfo fails: {failure}");
        }

        let refusal = match self.message.dropped_groups {
            true => " (the issuer refuses the scope groups)",
            false => "",
        };
        format!(
            "neither the ID token nor UserInfo has {claim} with the scopes \"{}\"{refusal}, so the \
             client lacks a mapper or a scope, or the user has no value",
            self.scopes()
        )
    }

    fn scopes(&self) -> String {
        let scopes = self.endpoints.scopes_for(&self.oidc.settings);
        let fallback = scopes.fallback.filter(|_| self.message.dropped_groups);
        fallback.unwrap_or(scopes.first)
    }

    fn failed_authorization(&self, error: &str) -> Denial {
        let id = self.sign_on.client.id();
        let what = match error {
            "invalid_scope" => format!("refuses one of the scopes \"{}\" to {id}", self.scopes()),
            "access_denied" => format!("has denied a user access to {id}"),
            _ => format!("has refused to log a user in to {id}"),
        };
        let error = standard(error);
        refused(format!(
            "a browser reports that the issuer {what} ({error})"
        ))
    }

    /// A browser often cannot read why the issuer refuses the client, so the node asks itself.
    async fn failed_redemption(&self, error: &str) -> Denial {
        if self.sign_on.pacing.admit(self.requester).await.is_err() {
            return Denial::Delayed;
        }

        refused(match self.sign_on.client.refusal(&self.endpoints).await {
            Some(error) => self.sign_on.refused_client(&error),
            None if error.is_empty() => "a browser reports that it cannot reach the token \
                 endpoint, or that the issuer does not allow the origin of the page"
                .to_owned(),
            None => format!(
                "a browser reports that the issuer has refused its code ({})",
                standard(error)
            ),
        })
    }
}

impl Expires for Redeemed {
    fn expires(&self) -> impl Ord {
        self.at
    }
}

/// The client learns nothing of the cause.
fn refused(detail: String) -> Denial {
    Denial::Refused {
        cause: ClientRefusalCause::OidcSignOn,
        reason: "the provider has not confirmed this login; try again".to_owned(),
        detail,
    }
}

/// The nonce of a verifier, as in `openid.js`.
fn nonce_of(verifier: &Secret) -> String {
    let text = format!("nonce {}", verifier.expose());
    BASE64_URL_SAFE_NO_PAD.encode(digest(&SHA256, text.as_bytes()))
}

/// False if the ID token names another access token (OpenID Connect Core, 3.1.3.8). With the user's
/// token for another client, UserInfo would return the claims of that client.
fn were_issued_together(id_token: &Map<String, Value>, access_token: &Secret) -> bool {
    let Some(expected) = id_token.get("at_hash").and_then(Value::as_str) else {
        return true;
    };

    [&SHA256, &SHA384, &SHA512].into_iter().any(|algorithm| {
        let hash = digest(algorithm, access_token.expose().as_bytes());
        let half = &hash.as_ref()[..algorithm.output_len() / 2];
        BASE64_URL_SAFE_NO_PAD.encode(half) == expected.trim_end_matches('=')
    })
}

/// Anybody can report an error, so only the codes of RFC 6749 (4.1.2.1 and 5.2) are quoted.
fn standard(error: &str) -> &str {
    const CODES: [&str; 10] = [
        "access_denied",
        "invalid_client",
        "invalid_grant",
        "invalid_request",
        "invalid_scope",
        "server_error",
        "temporarily_unavailable",
        "unauthorized_client",
        "unsupported_grant_type",
        "unsupported_response_type",
    ];
    match CODES.contains(&error) {
        true => error,
        false => "its page shows the error",
    }
}

/// How long the tokens of an unfinished login can be used.
const TOKEN_LIFETIME: Duration = Duration::from_secs(60);
